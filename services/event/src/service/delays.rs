//! The rows in which a topic's delayed events wait.

use crate::api::News;
use sdk::prelude::*;

/// The counters of the topic's delayed events. The row exists only while there are such events.
pub static DELAYS: Row<Delays> = Row::new("delays");
/// The id and content of the delayed events, by due time in nanoseconds and then in the order of their publishing.
pub static DELAYED: Table<(i64, u64), (u128, News)> = Table::new("delayed").large();

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Delays {
    pub events: u64,
    pub bytes: u64,
    /// The number of the next delayed event.
    pub serial: u64,
    /// The first key of [`DELAYED`]. Scans start there, so that they do not step over deleted rows.
    pub first: (i64, u64),
}
