//! The `carbon` service buys carbon offsets from Ecologi, at most once for each request id.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
