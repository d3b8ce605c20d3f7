//! Finds places in OpenStreetMap through Nominatim.

mod api;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod hours;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod types;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
