//! The `bitcoin` service reads the Bitcoin chain through an Esplora server, such as mempool.space.

#[cfg(feature = "implementation")]
mod address;
mod api;
#[cfg(feature = "implementation")]
mod esplora;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
