//! The `rss` service follows RSS, Atom and JSON feeds for an account and stores their entries.
//!
//! A timer in the feed's entity starts a job, so one node fetches the feed each time it is due. The job parses the
//! document in the CPU pool and passes it to one command, which stores the changed entries and sets the next timer.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;

/// What the tests need of the implementation. It can change in any release.
#[doc(hidden)]
pub mod internals {
    pub use crate::api::internal::*;
    pub use crate::service::rows::{ENCLOSURES, INDEX};
}
