//! The `ping` service checks a target over ICMP, TCP or HTTP. A target that is down produces a normal response, not an
//! error.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
