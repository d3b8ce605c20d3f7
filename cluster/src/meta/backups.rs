//! What the cluster records about its backups. The row is written only when format 4 is active.

use serde::{Deserialize, Serialize};

/// The state of backups, which every node knows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backups {
    /// The cluster was restored from a backup. Timers, jobs and outbound calls wait until it is resumed (P24).
    pub paused: bool,
    /// The newest backup that was completed.
    pub last: Option<LastBackup>,
    /// When the newest scheduled backup was taken, in nanoseconds since 1970, or 0.
    pub scheduled_ns: i64,
}

/// A completed backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastBackup {
    pub name: String,
    /// The point in time that the backup captures, in nanoseconds since 1970.
    pub taken_ns: i64,
}
