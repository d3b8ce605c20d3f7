//! The `forex` service derives indicative prices of currency pairs from the daily rates that `currency` uses.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
