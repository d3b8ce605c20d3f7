//! The public API of the `news` service: its endpoints, error reasons, requests and responses.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { news [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Headlines(HeadlinesRequest) -> HeadlinesResponse;
    [Grantable] reads Handler TopStories(TopStoriesRequest) -> TopStoriesResponse;
}

/// The countries that can be asked for.
pub const LOCALES: &[&str] = &[
    "am", "ar", "at", "au", "be", "bg", "bo", "br", "by", "ca", "ch", "cl", "cn", "co", "cz", "de", "ec", "eg", "es",
    "fr", "gb", "gr", "hk", "hn", "hr", "id", "ie", "il", "in", "ir", "it", "jp", "kr", "mx", "ni", "nl", "nz", "pa",
    "pe", "pk", "pl", "pt", "qa", "ro", "ru", "sa", "sy", "th", "tr", "tw", "ua", "us", "uy", "ve", "za",
];

/// A locale is not one of [`LOCALES`].
pub const INVALID_LOCALE: Reason = Reason::bad_request("invalid_locale");
/// A language is not a code of two letters.
pub const INVALID_LANGUAGE: Reason = Reason::bad_request("invalid_language");
/// The date is not `YYYY-MM-DD`, or is in the future.
pub const INVALID_DATE: Reason = Reason::bad_request("invalid_date");

const CODES: Bound = Bound::bytes(0, 256);
const DATE: Bound = Bound::bytes(0, 32);

api_types! {
    /// Get the headlines of a day, grouped by category.
    pub struct HeadlinesRequest {
        /// Language codes separated by commas, such as `en,es`. The default is `en`.
        #[schemars(transform = CODES.on())]
        pub language: String,
        /// Country codes separated by commas, such as `us,ca`. The default is `us`.
        #[schemars(transform = CODES.on())]
        pub locale: String,
        /// The day of publication as YYYY-MM-DD. The default is today in UTC.
        #[schemars(transform = DATE.on())]
        pub date: String,
    }

    /// The headlines of a day.
    pub struct HeadlinesResponse {
        /// The articles by category, newest first within each.
        pub articles: Vec<Article>,
        /// The provider: `feeds` or `thenewsapi`.
        pub source: String,
        /// When the oldest part of this reply was fetched.
        pub updated: Rfc3339,
        /// Whether a source has failed, so that articles may be missing.
        pub stale: bool,
    }

    /// Get the most prominent stories of a day.
    pub struct TopStoriesRequest {
        /// Language codes separated by commas, such as `en,es`. The default is `en`.
        #[schemars(transform = CODES.on())]
        pub language: String,
        /// Country codes separated by commas, such as `us,ca`. The default is `us`.
        #[schemars(transform = CODES.on())]
        pub locale: String,
        /// The day of publication as YYYY-MM-DD. The default is today in UTC.
        #[schemars(transform = DATE.on())]
        pub date: String,
    }

    /// The top stories of a day.
    pub struct TopStoriesResponse {
        /// The articles, in the order of their sources.
        pub articles: Vec<Article>,
        /// The provider: `feeds` or `thenewsapi`.
        pub source: String,
        /// When the oldest part of this reply was fetched.
        pub updated: Rfc3339,
        /// Whether a source has failed, so that articles may be missing.
        pub stale: bool,
    }

    /// A news article. Its text has no HTML.
    pub struct Article {
        /// The article's id.
        pub id: String,
        /// The headline.
        pub title: String,
        /// A short description.
        pub description: String,
        /// Keywords, separated by commas.
        pub keywords: String,
        /// The first words of the text.
        pub snippet: String,
        /// The URL of the article.
        pub url: String,
        /// The URL of its picture, if it has one.
        pub image_url: String,
        /// The time of publication in UTC, such as `2021-11-24T08:58:18.000000Z`.
        pub published_at: String,
        /// The publisher's domain.
        pub source: String,
        /// Categories such as `general` or `business`.
        pub categories: Vec<String>,
        /// The language code.
        pub language: String,
        /// The country code.
        pub locale: String,
    }
}
