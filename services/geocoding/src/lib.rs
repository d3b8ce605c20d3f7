//! Turns addresses into coordinates and back, at Nominatim or from a built-in list of cities.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
