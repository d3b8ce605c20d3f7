//! The `carbon` service buys carbon offsets from Ecologi, at most once for each request id.

mod api;
#[cfg(feature = "implementation")]
mod ecologi;
#[cfg(feature = "implementation")]
mod ledger;
#[cfg(feature = "implementation")]
mod offset;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
