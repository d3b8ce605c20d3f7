//! The `currency` service answers with daily exchange rates from Frankfurter, or from the built-in rates of the ECB.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
