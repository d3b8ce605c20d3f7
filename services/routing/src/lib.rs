//! Finds routes at an OSRM server, or estimates them from the straight line.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
