//! The catalogue: every service of Commons, re-exported from its own crate in `services/NAME`.
//!
//! Each service has a feature of the same name, which provides its API types. The feature `implementation` adds the rules, data
//! sets and heavy dependencies of the enabled services. All features are on by default. A client that only calls `wallet` needs
//! `default-features = false, features = ["wallet"]`.
//!
//! A service uses no locks, clocks, files, sockets or account names, and does not know where its rows are stored.
//! `docs/writing-a-service.md` explains how to add one.

/// Re-exports and lists the services. Each line names a feature, a crate and the module that the crate appears as.
macro_rules! catalogue {
    ($($feature:literal => $package:ident as $service:ident,)*) => {
        $(
            #[cfg(feature = $feature)]
            #[doc(inline)]
            pub use $package as $service;
        )*

        /// Returns the enabled services, ordered by name.
        #[cfg(feature = "implementation")]
        pub fn all() -> Vec<sdk::Service> {
            vec![$(#[cfg(feature = $feature)] $service::service()),*]
        }

        /// Returns each enabled service with the endpoint table of its `api.rs`.
        #[cfg(feature = "implementation")]
        pub fn tables() -> Vec<(sdk::Service, Vec<sdk::Endpoint>)> {
            vec![$(#[cfg(feature = $feature)] ($service::service(), $service::endpoints())),*]
        }
    };
}

/// Returns the data sets that an operator can add for the enabled services.
#[cfg(feature = "implementation")]
pub fn data_sets() -> Vec<&'static service_support_data::DataSet> {
    vec![
        #[cfg(feature = "address")]
        &address::DATA,
        #[cfg(feature = "evchargers")]
        &evchargers::DATA,
        #[cfg(feature = "ip")]
        &ip::ASN_DATA,
        #[cfg(feature = "ip")]
        &ip::CITY_DATA,
        #[cfg(feature = "postcode")]
        &postcode::DATA,
        #[cfg(feature = "sunnah")]
        &sunnah::DATA,
    ]
}

catalogue! {
    "actor" => service_actor as actor,
    "address" => service_address as address,
    "ai" => service_ai as ai,
    "analytics" => service_analytics as analytics,
    "answer" => service_answer as answer,
    "app" => service_app as app,
    "avatar" => service_avatar as avatar,
    "bitcoin" => service_bitcoin as bitcoin,
    "cache" => service_cache as cache,
    "carbon" => service_carbon as carbon,
    "chat" => service_chat as chat,
    "comments" => service_comments as comments,
    "contact" => service_contact as contact,
    "cron" => service_cron as cron,
    "crypto" => service_crypto as crypto,
    "currency" => service_currency as currency,
    "db" => service_db as db,
    "dns" => service_dns as dns,
    "email" => service_email as email,
    "emoji" => service_emoji as emoji,
    "ethereum" => service_ethereum as ethereum,
    "evchargers" => service_evchargers as evchargers,
    "event" => service_event as event,
    "file" => service_file as file,
    "forex" => service_forex as forex,
    "function" => service_function as function,
    "geocoding" => service_geocoding as geocoding,
    "gifs" => service_gifs as gifs,
    "github" => service_github as github,
    "google" => service_google as google,
    "helloworld" => service_helloworld as helloworld,
    "holidays" => service_holidays as holidays,
    "id" => service_id as id,
    "image" => service_image as image,
    "ip" => service_ip as ip,
    "joke" => service_joke as joke,
    "lists" => service_lists as lists,
    "location" => service_location as location,
    "memegen" => service_memegen as memegen,
    "minecraft" => service_minecraft as minecraft,
    "movie" => service_movie as movie,
    "mq" => service_mq as mq,
    "news" => service_news as news,
    "nft" => service_nft as nft,
    "notes" => service_notes as notes,
    "otp" => service_otp as otp,
    "package" => service_package as package,
    "password" => service_password as password,
    "ping" => service_ping as ping,
    "place" => service_place as place,
    "postcode" => service_postcode as postcode,
    "prayer" => service_prayer as prayer,
    "price" => service_price as price,
    "qr" => service_qr as qr,
    "quran" => service_quran as quran,
    "routing" => service_routing as routing,
    "rss" => service_rss as rss,
    "search" => service_search as search,
    "secret" => service_secret as secret,
    "sentiment" => service_sentiment as sentiment,
    "sms" => service_sms as sms,
    "space" => service_space as space,
    "spam" => service_spam as spam,
    "stock" => service_stock as stock,
    "stream" => service_stream as stream,
    "sunnah" => service_sunnah as sunnah,
    "thumbnail" => service_thumbnail as thumbnail,
    "time" => service_time as time,
    "translate" => service_translate as translate,
    "tunnel" => service_tunnel as tunnel,
    "twitter" => service_twitter as twitter,
    "url" => service_url as url,
    "user" => service_user as user,
    "vehicle" => service_vehicle as vehicle,
    "wallet" => service_wallet as wallet,
    "weather" => service_weather as weather,
    "wordle" => service_wordle as wordle,
    "workflow" => service_workflow as workflow,
    "youtube" => service_youtube as youtube,
}
