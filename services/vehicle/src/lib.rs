//! Looks up UK vehicles at the Driver and Vehicle Licensing Agency (DVLA).

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
