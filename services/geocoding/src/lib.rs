//! Turns addresses into coordinates and back, at Nominatim or from a built-in list of cities.

mod api;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
