//! The `tunnel` service sends a caller's HTTP request from the cluster and returns the response, whatever its status.

mod api;
#[cfg(feature = "implementation")]
mod policy;
#[cfg(feature = "implementation")]
mod send;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
