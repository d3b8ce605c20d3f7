//! The `forex` service derives indicative prices of currency pairs from the daily rates that `currency` uses.

mod api;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
