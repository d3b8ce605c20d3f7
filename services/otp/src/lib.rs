//! Short one-time codes for an id, and authenticator apps.
//!
//! A code is alive until exactly its expiry, is good for one success, and void after five wrong tries. Rows hold digests
//! under a key of the cluster's own, so neither a disk nor a backup gives a code away. Every failure looks the same from
//! outside: an id with a code cannot be told from one without.
//!
//! Not yet: sending the code (`send_to`, `template`) comes with the services email and sms.

mod api;
#[cfg(feature = "implementation")]
#[doc(hidden)] // Shared with `user`.
pub mod apps;
#[cfg(feature = "implementation")]
mod codes;
#[cfg(feature = "implementation")]
#[doc(hidden)] // Shared with `user`.
pub mod draw;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
#[doc(hidden)] // Shared with `user`.
pub mod totp;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
