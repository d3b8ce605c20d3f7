//! The `price` service stores an account's own prices, and adds reference prices of currencies, coins and metals.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod reference;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
