//! Key-value storage with time to live and atomic counters.
//!
//! Durable as everything here: a `Set` that answered is on a quorum's disk. Nothing is ever evicted.
//!
//! Not yet: the account-wide limits `cache.max_bytes` and `cache.max_keys` (they come with *Accounts*).

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod many;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
