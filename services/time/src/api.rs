//! The public API of the `time` service: its endpoints, error reasons, requests and responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::limits::Bound;
use wire::{Reason, api_types, endpoints};

endpoints! { time [BuiltIn]:
    [Grantable] reads Handler Now(NowRequest) -> NowResponse;
    [Grantable] reads Handler Zone(ZoneRequest) -> ZoneResponse;
    [Grantable] reads Handler Convert(ConvertRequest) -> ConvertResponse;
    [Grantable] Local List(ListRequest) -> ListResponse;
    [Grantable] reads Handler Batch(BatchRequest) -> BatchResponse;
}

/// The location is blank, an ambiguous abbreviation, or coordinates or an offset out of range.
pub const INVALID_LOCATION: Reason = Reason::bad_request("invalid_location");
/// The text is not a time, or the time is before 1900 or after 9999-12-30.
pub const INVALID_TIME: Reason = Reason::bad_request("invalid_time");
/// `pick` is not `earlier`, `later` or `reject`.
pub const INVALID_PICK: Reason = Reason::bad_request("invalid_pick");
/// The clocks skip this local time, and `pick` is `reject`.
pub const NO_SUCH_TIME: Reason = Reason::bad_request("no_such_time");
/// The clocks show this local time twice, and `pick` is `reject`.
pub const AMBIGUOUS_TIME: Reason = Reason::bad_request("ambiguous_time");
/// No place has this name. The detail says if the text looks like a postcode or an IP address.
pub const LOCATION_NOT_FOUND: Reason = Reason::not_found("location_not_found");
/// A place lies in a zone that the IANA database lacks. A test checks that the built-in data has no such place.
pub const NO_ZONE: Reason = Reason::internal("no_zone");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (INVALID_LOCATION, "Set `location` to a city or to a time zone such as Europe/London."),
    (LOCATION_NOT_FOUND, "Use a larger city nearby, or a time zone such as Europe/London."),
];

/// The most locations in a [`BatchRequest`].
pub const LOCATIONS_MAX: usize = 100;

const PLACE: Bound = Bound::bytes(0, 256);
const SOME_PLACE: Bound = Bound::bytes(1, 256).missing(INVALID_LOCATION, "invalid location");
const PLACES: Bound = Bound::items(1, LOCATIONS_MAX).each(&PLACE);
const MOMENT: Bound = Bound::bytes(0, 64);
const WORD: Bound = Bound::bytes(0, 64);

api_types! {
    /// Get the time at a place, now or at another instant.
    pub struct NowRequest {
        /// A location, written as for Zone. The default is UTC.
        #[schemars(transform = PLACE.on())]
        pub location: String,
        /// An instant to use instead of now, in RFC 3339, such as `2026-07-01T12:00:00Z`. The year must be from 1900 to
        /// 9999.
        #[schemars(transform = MOMENT.on())]
        pub at: String,
    }

    /// The time at the place.
    pub struct NowResponse {
        /// The local time, as HH:MM:SS.
        pub localtime: String,
        /// The local time with its offset from UTC, in RFC 3339 with nanoseconds.
        pub timestamp: String,
        /// The zone's IANA name, or a fixed offset such as `UTC+02:00`. It is `Prime Meridian` if no location was given.
        pub location: String,
        /// The abbreviation in effect, such as BST.
        pub timezone: String,
        /// The instant in Unix seconds.
        pub unix: i64,
        /// The place that was chosen, with its region and country, such as `Paris, Texas, United States`.
        pub place: String,
        /// Other places that the location may mean, and the other time zones of a country or a region. It is empty if
        /// the location is not ambiguous.
        pub alternatives: Vec<String>,
    }

    /// Get a place's time zone, with its offset, daylight saving time and next clock change.
    pub struct ZoneRequest {
        /// A city (`Paris, TX 75460`), a region, a country, a street address, `lat,lng`, a UK postcode, an IP address,
        /// or a zone given as an IANA name (`Europe/London`), an abbreviation (`JST`), an offset (`UTC+2`) or a Windows
        /// name (`Tokyo Standard Time`).
        #[schemars(transform = SOME_PLACE.on())]
        pub location: String,
        /// An instant to use instead of now, in RFC 3339, such as `2026-07-01T12:00:00Z`. The year must be from 1900 to
        /// 9999.
        #[schemars(transform = MOMENT.on())]
        pub at: String,
    }

    /// The place found and its time zone.
    pub struct ZoneResponse {
        /// The name of the place. For coordinates it is the nearest city within 50 km, or empty if there is none.
        pub location: String,
        /// The first-level division, such as England or Texas.
        pub region: String,
        /// The name of the country in English.
        pub country: String,
        /// The coordinate in degrees. If the request gave coordinates, it is the given one.
        pub latitude: f64,
        /// The coordinate in degrees. If the request gave coordinates, it is the given one.
        pub longitude: f64,
        /// The zone's IANA name, such as Europe/London, or a fixed offset such as `UTC+02:00`. At sea it is Etc/GMT±n.
        pub timezone: String,
        /// The abbreviation in effect, such as BST, or digits such as +0545 if the zone has none.
        pub abbreviation: String,
        /// The local time, as YYYY-MM-DD HH:MM.
        pub localtime: String,
        /// Whether daylight saving time is in effect.
        pub dst: bool,
        /// The offset from UTC in whole hours, rounded towards zero. India's 5:30 gives 5.
        pub offset: i32,
        /// The exact offset from UTC, in seconds.
        pub offset_seconds: i32,
        /// Whether it is Saturday or Sunday at the place.
        pub is_weekend: bool,
        /// The time of the next clock change, in RFC 3339 and UTC. It is empty if no change is known.
        pub next_change: String,
        /// The offset from UTC after that change, in seconds.
        pub next_offset_seconds: i32,
        /// The abbreviation after that change.
        pub next_abbreviation: String,
        /// The place that was chosen, with its region and country, such as `Paris, Texas, United States`.
        pub place: String,
        /// Other places that the location may mean, and the other time zones of a country or a region. It is empty if
        /// the location is not ambiguous.
        pub alternatives: Vec<String>,
    }

    /// Convert a time from one time zone to another.
    pub struct ConvertRequest {
        /// A local time at `from`, such as `2026-07-01 12:00`, or an RFC 3339 time with an offset. The default is now.
        #[schemars(transform = MOMENT.on())]
        pub time: String,
        /// The location to convert from, written as for Zone. The default is UTC.
        #[schemars(transform = PLACE.on())]
        pub from: String,
        /// The location to convert to, written as for Zone. The default is UTC.
        #[schemars(transform = PLACE.on())]
        pub to: String,
        /// How to read a local time that the clocks skip or repeat: `earlier`, `later` or `reject`. By default a repeated
        /// time is the first of the two, and a skipped time is read as if the clocks had not gone forward.
        #[schemars(transform = WORD.on())]
        pub pick: String,
    }

    /// The same instant in both zones.
    pub struct ConvertResponse {
        /// The time in the zone converted from.
        pub from: Moment,
        /// The time in the zone converted to.
        pub to: Moment,
        /// The instant in Unix seconds.
        pub unix: i64,
        /// How far `to` is ahead of `from`, in seconds.
        pub difference_seconds: i32,
        /// It is `gap` if the clocks at `from` skip the given time, `fold` if they repeat it, and otherwise empty.
        pub ambiguity: String,
        /// The place that was chosen for `from`, with its region and country.
        pub from_place: String,
        /// The place that was chosen for `to`.
        pub to_place: String,
        /// Other places and time zones that `from` may mean. It is empty if `from` is not ambiguous.
        pub from_alternatives: Vec<String>,
        /// Other places and time zones that `to` may mean.
        pub to_alternatives: Vec<String>,
    }
}

/// An instant in the local time of a zone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Moment {
    /// The zone's IANA name, or a fixed offset such as `UTC+02:00`.
    pub timezone: String,
    /// The abbreviation in effect.
    pub abbreviation: String,
    /// The local time, as YYYY-MM-DD HH:MM:SS.
    pub localtime: String,
    /// The local time in RFC 3339, with nanoseconds and the offset.
    pub timestamp: String,
    /// The offset from UTC, in seconds.
    pub offset_seconds: i32,
    /// Whether daylight saving time is in effect.
    pub dst: bool,
}

/// List the IANA time zones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListRequest {
    /// List only zones whose names begin with this text, such as `Europe/`.
    #[schemars(transform = WORD.on())]
    pub prefix: String,
    /// An instant to use instead of now, in RFC 3339, such as `2026-07-01T12:00:00Z`. The year must be from 1900 to
    /// 9999.
    #[schemars(transform = MOMENT.on())]
    pub at: String,
}

/// Zones in the order of their names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {
    /// Each zone with its local time.
    pub zones: Vec<Moment>,
}

api_types! {
    /// Get the time zones of several places at once.
    pub struct BatchRequest {
        /// The locations, each written as for Zone.
        #[schemars(transform = PLACES.on())]
        pub locations: Vec<String>,
        /// An instant to use instead of now, in RFC 3339, such as `2026-07-01T12:00:00Z`. The year must be from 1900 to
        /// 9999.
        #[schemars(transform = MOMENT.on())]
        pub at: String,
    }

    /// The locations that were found and those that were not, both in the order of the request.
    pub struct BatchResponse {
        /// The locations that were found.
        pub zones: Vec<BatchZone>,
        /// The locations that were not found.
        pub failed: Vec<BatchFailure>,
    }

    /// A location that was found.
    pub struct BatchZone {
        /// The location as it was given.
        pub query: String,
        /// The reply that Zone gives for it.
        pub zone: ZoneResponse,
    }
}

/// A location that Zone would have refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BatchFailure {
    /// The location as it was given.
    pub query: String,
    /// The error's reason, for programs.
    pub reason: String,
    /// The error's detail, for people.
    pub detail: String,
}
