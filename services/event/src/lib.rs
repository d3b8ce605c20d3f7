//! The `event` service: durable topics of events, which can be streamed live, replayed, or shared among the consumers
//! of a group. A group is a work queue with back-off and dead letters, and can deliver to a webhook.
//!
//! A topic keeps its events for 7 days and holds at most 1 GiB; neither limit can be configured. There are no topic
//! patterns (`user.*`) and no compaction by key.

#![recursion_limit = "512"] // `endpoints!` recurses several times for each line of its table.

mod api;
/// What `db` shares with this service. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod fields;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;

/// Returns a message with one field, for tests and examples.
pub fn message(field: &str, value: &str) -> sdk::JsonObject {
    sdk::JsonObject([(field.to_string(), value.into())].into_iter().collect())
}

/// What the tests need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::service::*;
}
