//! The `ethereum` service reads from and broadcasts to any Ethereum node that speaks JSON-RPC.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
