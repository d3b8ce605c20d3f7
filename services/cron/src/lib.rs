//! The `cron` service calls a URL on a schedule, or once at a given time. Each run calls at least once and is recorded.
//!
//! A job's timer is stored in the job's own group, and a firing is one commit, so the failure of a node neither loses
//! nor duplicates a run. The call is a durable job, which survives the node that makes it. It is retried until it
//! succeeds, fails for good, or the next run is due.
//!
//! A limit on the number of jobs in an account and `cron.paused` events are not implemented.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
