//! The API of `geocoding`: endpoints, request and response types, and error reasons.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { geocoding [BuiltIn]:
    [Grantable] reads sensitive Handler Lookup(LookupRequest) -> LookupResponse;
    [Grantable] reads sensitive Handler Reverse(ReverseRequest) -> LookupResponse;
}

/// Every part of the address is blank.
pub const MISSING_ADDRESS: Reason = Reason::bad_request("missing_address");
/// The request has no latitude.
pub const MISSING_LATITUDE: Reason = Reason::bad_request("missing_latitude");
/// The request has no longitude.
pub const MISSING_LONGITUDE: Reason = Reason::bad_request("missing_longitude");
/// The map has no such address, or nothing at this point.
pub const NO_RESULTS: Reason = Reason::bad_request("no_results");

const LINE: Bound = Bound::bytes(0, 256);
const NAME: Bound = Bound::bytes(0, 100);

api_types! {
    /// Finds the coordinates of an address. At least one field must be given.
    pub struct LookupRequest {
        /// The house number and street, or a whole address.
        #[schemars(transform = LINE.on())]
        pub address: String,
        /// The city, town or village.
        #[schemars(transform = NAME.on())]
        pub city: String,
        /// The postcode.
        #[schemars(transform = NAME.on())]
        pub postcode: String,
        /// The name or code of the country.
        #[schemars(transform = NAME.on())]
        pub country: String,
    }

    /// Finds the address at a point.
    pub struct ReverseRequest {
        /// The latitude in degrees north. It is required.
        #[schemars(range(min = -90, max = 90))]
        pub latitude: Option<f64>,
        /// The longitude in degrees east. It is required.
        #[schemars(range(min = -180, max = 180))]
        pub longitude: Option<f64>,
    }

    /// The best match.
    pub struct LookupResponse {
        /// Its address.
        pub address: Address,
        /// Its position, which can differ from the point that was asked for.
        pub location: Location,
        /// How exact the match is: `house`, `street`, or `area`. From the built-in data it is `city`, `region` or `country`.
        pub precision: String,
        /// `nominatim`, or `geonames` for the built-in list.
        pub source: String,
        /// When the provider answered, or the built-in list was made.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
        /// Other places that the name may mean. It is empty if the name is not ambiguous.
        pub alternatives: Vec<String>,
    }

    /// A postal address. Parts that are unknown are empty.
    pub struct Address {
        /// The house number and street, or else the name of the place.
        pub line_one: String,
        /// The neighbourhood.
        pub line_two: String,
        /// The city, town or village.
        pub city: String,
        /// The country in English.
        pub country: String,
        /// The postcode.
        pub postcode: String,
        /// The first-level division, such as England or Texas.
        pub region: String,
    }

    /// A point in WGS 84.
    pub struct Location {
        /// The latitude in degrees north.
        pub latitude: f64,
        /// The longitude in degrees east.
        pub longitude: f64,
    }
}
