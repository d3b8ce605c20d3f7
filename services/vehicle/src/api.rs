//! The API of `vehicle`: its endpoint, request and response types, and error reasons.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { vehicle [BuiltIn, SpendsMoney]:
    [Grantable] reads sensitive Handler Lookup(LookupRequest) -> LookupResponse;
}

/// The registration is blank, or is not 1 to 8 letters and digits.
pub const INVALID_REGISTRATION: Reason = Reason::bad_request("invalid_registration");
/// The DVLA has no vehicle with this registration.
pub const VEHICLE_NOT_FOUND: Reason = Reason::not_found("vehicle_not_found");

const REGISTRATION: Bound = Bound::bytes(1, 32).missing(INVALID_REGISTRATION, "missing registration number");

api_types! {
    /// Finds a vehicle that is registered in the UK.
    pub struct LookupRequest {
        /// The number plate, in any case. Spaces and hyphens are ignored.
        #[schemars(transform = REGISTRATION.on())]
        pub registration: String,
    }

    /// The DVLA's record. What it lacks, such as the engine capacity of an electric car, is empty or 0.
    pub struct LookupResponse {
        /// The number plate, without spaces.
        pub registration: String,
        /// The manufacturer, such as `MAZDA`.
        pub make: String,
        /// The colour, such as `BLUE`.
        pub colour: String,
        /// The year in which it was built.
        pub year_of_manufacture: i32,
        /// The carbon dioxide emissions in g/km.
        pub co2_emissions: f64,
        /// The engine capacity in cubic centimetres.
        pub engine_capacity: i32,
        /// The fuel, such as `DIESEL`.
        pub fuel_type: String,
        /// The month of the first registration, as YYYY-MM.
        pub month_of_first_registration: String,
        /// `Valid`, `Not valid`, `No details held by DVLA` or `No results returned`.
        pub mot_status: String,
        /// The day on which the MOT certificate expires, as YYYY-MM-DD.
        pub mot_expiry: String,
        /// The day on which the tax is due, as YYYY-MM-DD.
        pub tax_due_date: String,
        /// `Taxed`, `Untaxed`, `SORN` or `Not Taxed for on Road Use`.
        pub tax_status: String,
        /// The type approval category, such as `M1`.
        pub type_approval: String,
        /// The wheel plan, such as `2 AXLE RIGID BODY`.
        pub wheelplan: String,
        /// The day on which the last V5C logbook was issued, as YYYY-MM-DD.
        pub last_v5_issued: String,
        /// The manufacturer's logo, if the operator has set one.
        pub logo_url: String,
        /// The provider.
        pub source: String,
        /// When the provider answered.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }
}
