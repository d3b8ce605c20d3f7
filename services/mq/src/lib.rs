//! Messages to whoever listens just now: fast, in memory, at most once.
//!
//! Not yet: topics by pattern (`orders.*`), subscribers that share a queue, headers on messages, and the account-wide limit of
//! 10,000 topics (it comes with *Accounts*).

mod api;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
