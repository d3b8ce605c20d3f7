//! The `wallet` service keeps balances of whole units. No call loses or creates money, or exceeds the overdraft limit.
//!
//! A call's balance, transaction and idempotency key are written in one commit, so a wallet's transactions always add
//! up to its balance. A hold reserves part of the balance but does not change it. A transfer is two commands with a
//! message between them, as `transfer.rs` describes. `audit` repairs the transfers that lose a step when a group loses
//! its last writes.
//!
//! `wallet.changed` events and logging the final balance of a deleted wallet are not implemented. There are no batch
//! transfers, because one reply could not say which of them were refunded.

mod api;
#[cfg(feature = "implementation")]
mod audit;
#[cfg(feature = "implementation")]
mod calendar;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod end_users;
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
