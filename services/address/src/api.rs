//! The API of `address`: its endpoint, and request and response types.

use service_postcode::POSTCODE;
pub use service_postcode::{INVALID_POSTCODE, POSTCODE_NOT_FOUND};
use wire::{Rfc3339 as Time, api_types, endpoints};

endpoints! { address [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler LookupPostcode(LookupPostcodeRequest) -> LookupPostcodeResponse;
}

api_types! {
    /// Lists the postal addresses of a UK postcode.
    pub struct LookupPostcodeRequest {
        /// A UK postcode, in any case and with or without its space.
        #[schemars(transform = POSTCODE.on())]
        pub postcode: String,
    }

    /// The addresses, ordered by premise.
    pub struct LookupPostcodeResponse {
        /// At most 1,000 addresses.
        pub addresses: Vec<Record>,
        /// The provider, or the file of the data set.
        pub source: String,
        /// When the provider answered, or the data set was added.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// A postal address. Parts that it lacks are empty.
    pub struct Record {
        /// The first line on an envelope.
        pub line_one: String,
        /// The second line.
        pub line_two: String,
        /// The lines and the town, joined with commas.
        pub summary: String,
        /// The organisation at the address.
        pub organisation: String,
        /// The name of the building.
        pub building_name: String,
        /// The flat, building and number.
        pub premise: String,
        /// The street.
        pub street: String,
        /// The village or district.
        pub locality: String,
        /// The post town.
        pub town: String,
        /// The county.
        pub county: String,
        /// The postcode in its standard form.
        pub postcode: String,
    }
}
