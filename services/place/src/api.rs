//! The API of `place`: endpoints, request and response types, and error reasons.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { place [BuiltIn]:
    [Grantable] reads sensitive Handler Nearby(NearbyRequest) -> SearchResponse;
    [Grantable] reads sensitive Handler Search(SearchRequest) -> SearchResponse;
}

/// The location is missing, or is not `lat,lng` with both numbers in range.
pub const INVALID_LOCATION: Reason = Reason::bad_request("invalid_location");
/// The query is blank.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");
/// The type is unknown. The detail lists the known ones.
pub const UNKNOWN_TYPE: Reason = Reason::bad_request("unknown_type");

/// The most places in a reply.
pub const RESULTS_MAX: usize = 20;

const CENTRE: Bound = Bound::bytes(1, 64).missing(INVALID_LOCATION, "missing location");
const QUERY: Bound = Bound::bytes(1, 256).missing(MISSING_QUERY, "missing query");
const TEXT: Bound = Bound::bytes(0, 256);
const WORD: Bound = Bound::bytes(0, 64);
const RADIUS: Bound = Bound::range(0, 50_000);

api_types! {
    /// Finds places around a point, the nearest first.
    pub struct NearbyRequest {
        /// The centre, as `lat,lng`.
        #[schemars(transform = CENTRE.on())]
        pub location: String,
        /// The greatest distance in metres. The default is 1000.
        #[schemars(transform = RADIUS.on())]
        pub radius: u32,
        /// Words to look for, such as a brand.
        #[schemars(transform = TEXT.on())]
        pub keyword: String,
        /// Words that the name must contain.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// Whether to return only places that are known to be open.
        pub open_now: bool,
        /// A type of place, such as `restaurant`, `pharmacy` or `store`. If this, `keyword` and `name` are all empty,
        /// the reply has sights, restaurants and supermarkets.
        #[schemars(transform = WORD.on())]
        pub r#type: String,
    }

    /// Finds places by text, the best match first.
    pub struct SearchRequest {
        /// A name, an address or both.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The centre of the area to search, as `lat,lng`. The default is to search everywhere.
        #[schemars(transform = WORD.on())]
        pub location: String,
        /// The greatest distance from `location` in metres. The default is 1000.
        #[schemars(transform = RADIUS.on())]
        pub radius: u32,
        /// Whether to return only places that are known to be open.
        pub open_now: bool,
        /// A type of place, such as `restaurant`, `pharmacy` or `store`.
        #[schemars(transform = WORD.on())]
        pub r#type: String,
    }

    /// The places that were found.
    pub struct SearchResponse {
        /// At most 20 places.
        pub results: Vec<Result>,
        /// The provider.
        pub source: String,
        /// When the provider answered.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// A place.
    pub struct Result {
        /// Its name, which can be empty.
        pub name: String,
        /// The street, city, postcode and country.
        pub address: String,
        /// The position, as `lat,lng`.
        pub location: String,
        /// The first of `types`.
        pub r#type: String,
        /// This is empty, because OpenStreetMap has no icons.
        pub icon_url: String,
        /// This is 0, because OpenStreetMap has no ratings.
        pub rating: f64,
        /// The street and city.
        pub vicinity: String,
        /// Whether its regular hours say that it is open. It is false if they are unknown.
        pub open_now: bool,
        /// The opening hours in OpenStreetMap's notation, such as `Mo-Fr 09:00-18:00`.
        pub opening_hours: Vec<String>,
        /// The types of the place or, if no known type applies, the value of its main OpenStreetMap tag.
        pub types: Vec<String>,
    }
}
