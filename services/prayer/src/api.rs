//! The API of `prayer`: its endpoint, request and response types, and error reasons.

use wire::limits::Bound;
use wire::{Reason, api_types, endpoints};

endpoints! { prayer [BuiltIn]:
    [Grantable] reads Handler Times(TimesRequest) -> TimesResponse;
}

/// There is neither a location nor coordinates, or the location is out of range.
pub const INVALID_LOCATION: Reason = Reason::bad_request("invalid_location");
/// No place has this name.
pub const LOCATION_NOT_FOUND: Reason = Reason::not_found("location_not_found");
/// The date is not YYYY-MM-DD, or not from 1900 to 2199.
pub const INVALID_DATE: Reason = Reason::bad_request("invalid_date");
/// `method` or `asr` is unknown. The detail lists the choices.
pub const UNKNOWN_METHOD: Reason = Reason::bad_request("unknown_method");

const WORD: Bound = Bound::bytes(0, 32);
const PLACE: Bound = Bound::bytes(0, 256);
const DAYS: Bound = Bound::up_to(366);

api_types! {
    /// Computes the Islamic prayer times at a place.
    pub struct TimesRequest {
        /// The first day, as YYYY-MM-DD. The default is today at the place.
        #[schemars(transform = WORD.on())]
        pub date: String,
        /// The number of days. The default is 1.
        #[schemars(transform = DAYS.on())]
        pub days: i32,
        /// A city, a region, a country, an address or a postcode. If it is given, the coordinates are ignored.
        #[schemars(transform = PLACE.on())]
        pub location: String,
        /// The latitude in degrees north.
        #[schemars(range(min = -90, max = 90))]
        pub latitude: f64,
        /// The longitude in degrees east.
        #[schemars(range(min = -180, max = 180))]
        pub longitude: f64,
        /// The convention: `kemenag` (the default), `mwl`, `isna`, `egypt`, `karachi`, `umm-al-qura`, `dubai`, `qatar`,
        /// `kuwait`, `singapore`, `turkey`, `tehran` or `moonsighting`.
        #[schemars(transform = WORD.on())]
        pub method: String,
        /// The school for Asr: `shafi` (the default) or `hanafi`.
        #[schemars(transform = WORD.on())]
        pub asr: String,
    }

    /// A timetable.
    pub struct TimesResponse {
        /// The first day, as YYYY-MM-DD.
        pub date: String,
        /// The number of days.
        pub days: i32,
        /// The location as it was given.
        pub location: String,
        /// The latitude that was used.
        pub latitude: f64,
        /// The longitude that was used.
        pub longitude: f64,
        /// The days in order.
        pub times: Vec<PrayerTime>,
        /// The time zone of the times, such as `Europe/London`.
        pub timezone: String,
        /// The place that was chosen for `location`, with its region and country.
        pub place: String,
        /// Other places that match `location`, and the other time zones of a country or a region. It is empty if the
        /// location is not ambiguous.
        pub alternatives: Vec<String>,
    }

    /// The times of one day, each as local HH:MM. A time that does not occur is empty.
    pub struct PrayerTime {
        /// The day, as YYYY-MM-DD.
        pub date: String,
        /// The dawn prayer.
        pub fajr: String,
        /// Sunrise, which ends the time for Fajr.
        pub sunrise: String,
        /// The noon prayer.
        pub zuhr: String,
        /// The afternoon prayer.
        pub asr: String,
        /// The sunset prayer.
        pub maghrib: String,
        /// The night prayer. It can be after midnight.
        pub isha: String,
        /// An explanation of why times are missing or estimated, which can happen at high latitudes.
        pub note: String,
    }
}
