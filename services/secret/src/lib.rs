//! Encrypted key-value store for tokens, passwords and configuration.
//!
//! Values lie in rows and in the log only as ciphertext (`tx.seal`), each bound to its account, key and version. The key to
//! them is of the account's own, derived from the cluster's, which every cluster has: there is none that would have to be
//! configured first. What is told here is told to who asks, and nowhere logged.
//!
//! Not yet: older versions, a list of who read what, references to secrets from other services.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod json;
#[cfg(feature = "implementation")]
mod path;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
