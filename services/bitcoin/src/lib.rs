//! The `bitcoin` service reads the Bitcoin chain through an Esplora server, such as mempool.space.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
