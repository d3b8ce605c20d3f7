//! The `tunnel` service sends a caller's HTTP request from the cluster and returns the response, whatever its status.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
