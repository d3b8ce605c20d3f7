//! The `crypto` service answers with market data from Coinbase Exchange, and with news from feeds that the operator names.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
