//! Finds routes at an OSRM server, or estimates them from the straight line.

mod api;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod osrm;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
