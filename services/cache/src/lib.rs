//! The `cache` service is a key-value store with a time to live and atomic counters.
//!
//! It is durable: when `Set` returns, the value is on the disks of a quorum. Nothing is ever evicted.
//!
//! The service has no limits of its own on an account's total bytes or keys.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
