//! Generates load, records every reply, and compares those replies with a node's data. `chaos` and the tests of failing
//! disks use this module.
//!
//! An [`Op`] is an operation, a [`CallMode`] is a method of sending it, and an [`OpResult`] is its result.
//! [`check::era`] reads all wallets and counters and compares them with all results.

pub mod check;
pub mod steady;

mod book;
mod clients;
mod keys;
mod op;
mod ways;

pub use book::{Entry, Record};
pub use clients::{Until, collect, start, start_and_warm_up};
pub use keys::{Keys, read_all};
pub use op::{Action, COUNTERS, CallMode, Op, OpResult, WALLETS};
pub use ways::Listeners;
