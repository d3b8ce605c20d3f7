//! What the geographic services share: the Nominatim adapter, distances, and the lookup of a location that a user typed.

mod locate;
pub mod nominatim;
mod point;

pub use locate::{Located, local_time, locate};
pub use point::{LatLng, METRES_PER_DEGREE, round};

/// Sets the error's id to one that clients of the original API check for, such as `NO_RESULTS`.
pub fn with_id(id: &str, error: sdk::Error) -> sdk::Error {
    sdk::Error { id: id.into(), ..error }
}
