//! Virtual wallets: balances of whole units that no call loses, invents or overdraws.
//!
//! The balance, the transaction and the idempotency key of a call are one commit. Any way one looks at a wallet, its
//! transactions add up to its balance. What is held is a promise about the balance, no part of it.
//!
//! A transfer is two commits and a message between them: `transfer.rs`.
//!
//! Not yet: `wallet.changed` events, and the final balance of a deleted wallet in the log. Absent: transfers in batches, for one
//! answer cannot say which of several came back.

mod api;
#[cfg(feature = "implementation")]
mod calendar;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod history;
#[cfg(feature = "implementation")]
mod holds;
mod reconcile;
#[cfg(feature = "implementation")]
mod rows;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod transfer;

pub use api::*;
pub use reconcile::{Fault, Sums, reconcile};
#[cfg(feature = "implementation")]
pub use service::service;
