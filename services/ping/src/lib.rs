//! The `ping` service checks a target over ICMP, TCP or HTTP. A target that is down is an answer and not an error.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
