//! The `ethereum` service reads from and broadcasts to any Ethereum node that speaks JSON-RPC.

mod api;
#[cfg(feature = "implementation")]
mod broadcast;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
