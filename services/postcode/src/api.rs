//! The API of `postcode`: endpoints, request and response types, error reasons, and the syntax of UK postcodes.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { postcode [BuiltIn]:
    [Grantable] reads Handler Lookup(LookupRequest) -> LookupResponse;
    [Grantable] reads Handler Random(RandomRequest) -> LookupResponse;
    [Grantable] reads Handler Validate(ValidateRequest) -> ValidateResponse;
}

/// The text does not have the form of a UK postcode.
pub const INVALID_POSTCODE: Reason = Reason::bad_request("invalid_postcode");
/// The postcode does not exist, or is no longer in use.
pub const POSTCODE_NOT_FOUND: Reason = Reason::not_found("postcode_not_found");

/// The limits of a postcode as it is typed.
pub const POSTCODE: Bound = Bound::bytes(1, 64).missing(INVALID_POSTCODE, "missing postcode");

/// Returns a postcode in its standard form, such as `SW1A 2AA`, or `None` if it is malformed.
pub fn normalize(typed: &str) -> Option<String> {
    let code: String = typed.chars().filter(|c| !c.is_whitespace()).map(|c| c.to_ascii_uppercase()).collect();
    let shape: String = code
        .chars()
        .map(|c| {
            if c.is_ascii_digit() {
                '9'
            } else if c.is_ascii_uppercase() {
                'A'
            } else {
                '?'
            }
        })
        .collect();
    let is_outward = ["A9", "A99", "A9A", "AA9", "AA99", "AA9A"].contains(&shape.strip_suffix("9AA")?);
    let (outward, inward) = code.split_at(code.len() - 3);
    let is_valid = is_outward && !inward.contains(['C', 'I', 'K', 'M', 'O', 'V']) || code == "GIR0AA";
    is_valid.then(|| format!("{outward} {inward}"))
}

api_types! {
    /// Finds the area and position of a postcode.
    pub struct LookupRequest {
        /// A UK postcode, in any case and with or without its space.
        #[schemars(transform = POSTCODE.on())]
        pub postcode: String,
    }

    /// Draws a postcode at random from those in use.
    pub struct RandomRequest {}

    /// A postcode.
    pub struct LookupResponse {
        /// The standard form, such as `SW1A 2AA`.
        pub postcode: String,
        /// England, Scotland, Wales, Northern Ireland, Channel Islands or Isle of Man.
        pub country: String,
        /// The region of England. It is empty elsewhere.
        pub region: String,
        /// The local authority.
        pub district: String,
        /// The electoral ward.
        pub ward: String,
        /// The latitude in WGS 84, or 0 if the postcode has no position.
        pub latitude: f64,
        /// The longitude in WGS 84.
        pub longitude: f64,
        /// The provider, or the file of the data set.
        pub source: String,
        /// When the provider answered, or the data set was added.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// Checks whether a postcode is in use.
    pub struct ValidateRequest {
        /// The text to check.
        #[schemars(transform = POSTCODE.on())]
        pub postcode: String,
    }

    /// The result of the check.
    pub struct ValidateResponse {
        /// Whether the postcode is in use or, if `syntax_only` is true, well formed.
        pub valid: bool,
        /// Whether only the form was checked, because there is no data set and the node makes no outside calls.
        pub syntax_only: bool,
        /// The provider, the file of the data set, or `syntax`.
        pub source: String,
    }
}
