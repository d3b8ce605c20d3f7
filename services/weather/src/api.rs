//! The API of `weather`: endpoints, request and response types, and error reasons.

use sdk::public::Served;
use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { weather [BuiltIn]:
    [Grantable, SpendsMoney] reads Handler Now(NowRequest) -> NowResponse;
    [Grantable, SpendsMoney] reads Handler Forecast(ForecastRequest) -> ForecastResponse;
    internal reads Handler Icon(IconRequest) -> Served;
}

/// The location is blank, or its coordinates are out of range.
pub const INVALID_LOCATION: Reason = Reason::bad_request("invalid_location");
/// No place has this name.
pub const LOCATION_NOT_FOUND: Reason = Reason::not_found("location_not_found");

/// The most days in a forecast.
pub const DAYS_MAX: i64 = 10;

const PLACE: Bound = Bound::bytes(1, 256).missing(INVALID_LOCATION, "invalid location");
const FILE: Bound = Bound::bytes(0, 2048);
const DAYS: Bound = Bound::up_to(DAYS_MAX);

api_types! {
    /// Gets the current weather at a place.
    pub struct NowRequest {
        /// A city, a region, a country, `lat,lng`, a postcode, an address or an IP address.
        #[schemars(transform = PLACE.on())]
        pub location: String,
    }

    /// The place and its weather.
    pub struct NowResponse {
        /// The name of the place. For coordinates it is the nearest city within 50 km, if there is one.
        pub location: String,
        /// The first-level division, such as England or Texas.
        pub region: String,
        /// The country in English.
        pub country: String,
        /// The latitude of the place.
        pub latitude: f64,
        /// The longitude of the place.
        pub longitude: f64,
        /// The time zone, such as `Europe/London`.
        pub timezone: String,
        /// The time at the place, as YYYY-MM-DD HH:MM.
        pub local_time: String,
        /// The temperature in °C.
        pub temp_c: f64,
        /// The temperature in °F.
        pub temp_f: f64,
        /// The apparent temperature in °C.
        pub feels_like_c: f64,
        /// The apparent temperature in °F.
        pub feels_like_f: f64,
        /// The relative humidity in percent.
        pub humidity: i32,
        /// The cloud cover in percent.
        pub cloud: i32,
        /// Whether the sun is up.
        pub daytime: bool,
        /// A description, such as `Light rain`.
        pub condition: String,
        /// The URL of an icon, without a scheme.
        pub icon_url: String,
        /// The wind speed in miles per hour.
        pub wind_mph: f64,
        /// The wind speed in km/h.
        pub wind_kph: f64,
        /// Where the wind comes from, as one of 16 compass points such as `WSW`.
        pub wind_direction: String,
        /// Where the wind comes from, in degrees clockwise from north.
        pub wind_degree: i32,
        /// The provider.
        pub source: String,
        /// When the provider answered.
        pub updated: Time,
        /// Whether this is an old, cached reply that is served because the provider has failed.
        pub stale: bool,
        /// Other places that match the location, and the other time zones of a country or a region. It is empty if the
        /// location is not ambiguous.
        pub alternatives: Vec<String>,
    }

    /// Gets the daily forecast for a place.
    pub struct ForecastRequest {
        /// A city, a region, a country, `lat,lng`, a postcode, an address or an IP address.
        #[schemars(transform = PLACE.on())]
        pub location: String,
        /// The number of days, starting with today at the place. The default is 1.
        #[schemars(transform = DAYS.on())]
        pub days: i32,
    }

    /// The place and its forecast.
    pub struct ForecastResponse {
        /// The name of the place. For coordinates it is the nearest city within 50 km, if there is one.
        pub location: String,
        /// The first-level division, such as England or Texas.
        pub region: String,
        /// The country in English.
        pub country: String,
        /// The latitude of the place.
        pub latitude: f64,
        /// The longitude of the place.
        pub longitude: f64,
        /// The time zone, such as `Europe/London`.
        pub timezone: String,
        /// The time at the place, as YYYY-MM-DD HH:MM.
        pub local_time: String,
        /// The days in order.
        pub forecast: Vec<Forecast>,
        /// The provider.
        pub source: String,
        /// When the provider answered.
        pub updated: Time,
        /// Whether this is an old, cached reply that is served because the provider has failed.
        pub stale: bool,
        /// Other places that match the location, and the other time zones of a country or a region. It is empty if the
        /// location is not ambiguous.
        pub alternatives: Vec<String>,
    }

    /// The forecast for one day.
    pub struct Forecast {
        /// The day, as YYYY-MM-DD.
        pub date: String,
        /// The highest temperature in °C.
        pub max_temp_c: f64,
        /// The highest temperature in °F.
        pub max_temp_f: f64,
        /// The lowest temperature in °C.
        pub min_temp_c: f64,
        /// The lowest temperature in °F.
        pub min_temp_f: f64,
        /// The mean of the hourly temperatures in °C.
        pub avg_temp_c: f64,
        /// The mean of the hourly temperatures in °F.
        pub avg_temp_f: f64,
        /// Whether the chance of rain is at least 50 percent. If the chance is unknown, it is true when `condition` is
        /// a kind of precipitation.
        pub will_it_rain: bool,
        /// The day's highest hourly chance of rain or snow in percent, if the provider has one.
        pub chance_of_rain: Option<i32>,
        /// A description of the day's worst weather, such as `Light rain`.
        pub condition: String,
        /// The URL of an icon, without a scheme.
        pub icon_url: String,
        /// The local time of sunrise, such as `06:45 AM`. It is empty during polar day and night.
        pub sunrise: String,
        /// The local time of sunset, in the same form.
        pub sunset: String,
        /// The highest wind speed in miles per hour.
        pub max_wind_mph: f64,
        /// The highest wind speed in km/h.
        pub max_wind_kph: f64,
    }

    /// Serves the icon of a condition.
    pub struct IconRequest {
        /// The file name, such as `rain.svg`.
        #[schemars(transform = FILE.on())]
        pub name: String,
    }
}
