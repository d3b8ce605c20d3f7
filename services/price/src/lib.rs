//! The `price` service stores an account's own prices, and adds reference prices of currencies, coins and metals.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
