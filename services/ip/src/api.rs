//! The API of `ip`: its endpoint, request and response types, and error reasons.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { ip [BuiltIn]:
    [Grantable] reads sensitive Handler Lookup(LookupRequest) -> LookupResponse;
}

/// The text is not an IPv4 or IPv6 address.
pub const INVALID_IP: Reason = Reason::bad_request("invalid_ip");

const IP: Bound = Bound::bytes(1, 64).missing(INVALID_IP, "missing ip");

api_types! {
    /// Finds where an IP address is, and who runs its network.
    pub struct LookupRequest {
        /// An IPv4 or IPv6 address. A port after it is ignored.
        #[schemars(transform = IP.on())]
        pub ip: String,
    }

    /// What is known about the address. Unknown fields are empty or 0.
    pub struct LookupResponse {
        /// The address as it was given.
        pub ip: String,
        /// The number of the autonomous system. It needs the data set `ip-asn`.
        pub asn: i32,
        /// The city in English. It needs the data set `ip-city`.
        pub city: String,
        /// The country in English.
        pub country: String,
        /// The continent in English.
        pub continent: String,
        /// The latitude of the city, or of the capital if only the country is known.
        pub latitude: f64,
        /// The longitude of the same place.
        pub longitude: f64,
        /// The time zone, such as `Europe/Rome`. It is empty if only the country is known and the country has several
        /// zones.
        pub timezone: String,
        /// The country's ISO 3166-1 code, such as `IT`.
        pub country_code: String,
        /// The organisation that runs the autonomous system.
        pub organisation: String,
        /// How exact the place is: `city`, `country`, or empty if it is unknown.
        pub accuracy: String,
        /// For an address that is not public: `private`, `loopback`, `link-local`, `documentation`, `multicast` or `unspecified`.
        pub reserved: String,
        /// The database in which the location was found.
        pub source: String,
        /// When that database was built.
        pub updated: Time,
    }
}
