//! The topics through which `db` wakes declared triggers. Each table has one.
//!
//! A *change* is published once for all triggers of its table. Its message has whole records, in their stored form.
//! Only those triggers get the records, and they ignore any other event of the topic.

use super::{BATCH_MAX, TOPIC};
use wire::JsonObject;
use wire::limits::Bound;

const PREFIX: &str = "commons:changes/";
/// The key of a change that lists the groups of the functions which it wakes.
pub const TRIGGERS_KEY: &str = "triggers";
/// The key of a change that has the current name for each old name of a field. A delivery adds those old names.
pub const RENAMED_KEY: &str = "renamed";
/// The largest change, in bytes of JSON. It must fit into a row.
pub const BYTES_MAX: usize = 900 << 10;

const CHANGE: Bound = Bound::bytes(0, BYTES_MAX);
const CHANGES: Bound = Bound::items(1, BATCH_MAX).each(&CHANGE);

/// Returns the topic of a table. Both names must be normalised.
pub fn topic_of(database: &str, table: &str) -> String {
    format!("{PREFIX}{database}/{table}")
}

/// The inverse of [`topic_of`].
pub fn table_of(topic: &str) -> Option<(&str, &str)> {
    topic.strip_prefix(PREFIX).filter(|table| !table.contains('.'))?.split_once('/')
}

pub fn is_topic(topic: &str) -> bool {
    table_of(topic).is_some()
}

wire::api_types! {
    /// Publishes changes of records.
    pub struct PublishChangesRequest {
        /// The name of the topic.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The changes. Those with the same `id` stay in order.
        #[schemars(transform = CHANGES.on())]
        pub changes: Vec<JsonObject>,
    }
}
