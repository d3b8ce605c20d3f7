//! Events by topic: published, followed live, read again, shared among the consumers of a group.
//!
//! Not yet: topics by pattern (`user.*`), keeping only the last event of a key, delivery to a webhook, and the account-wide limits
//! `event.retention` and `event.max_bytes` (they come with *Accounts*; 7 days and 1 GiB a topic until then).

mod api;
#[cfg(feature = "implementation")]
mod consume;
#[cfg(feature = "implementation")]
mod groups;
#[cfg(feature = "implementation")]
mod log;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod share;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;

/// A message of one field, for tests and examples.
pub fn message(field: &str, value: &str) -> sdk::JsonObject {
    sdk::JsonObject([(field.to_string(), value.into())].into_iter().collect())
}
