//! Calls a URL on a schedule: each run is called for, at least once, and recorded.
//!
//! A job's timer lies in its own group, and what it does is one commit: a node that dies neither loses nor doubles a run. The
//! call is a durable job: it outlives the node that makes it, and is repeated until it is answered well, says so for good, or
//! the next run is due.
//!
//! Not yet: the limit of 1,000 jobs an account (it comes with *Accounts*), other methods than GET, and `cron.paused` events.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod content;
#[cfg(feature = "implementation")]
mod deliver;
#[cfg(feature = "implementation")]
mod rows;
#[cfg(feature = "implementation")]
mod runs;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod signing;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
