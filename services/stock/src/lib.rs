//! The `stock` service answers with share prices from Alpha Vantage.

#[cfg(feature = "implementation")]
mod alpha_vantage;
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
