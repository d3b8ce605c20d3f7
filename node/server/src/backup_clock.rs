//! The time by which backups and restore points are dated, scheduled and pruned.

use actors::clock::Clock;
use actors::env::{Env, SystemEnv};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use wire::Rfc3339;

/// The cluster's time, which the audit log has too.
#[derive(Clone, Default)]
pub(crate) struct BackupClock {
    /// The router's clock. The router starts after the backup agent, whose gates it needs.
    clock: Arc<OnceLock<Arc<Clock>>>,
}

impl BackupClock {
    pub(crate) fn connect(&self, clock: &Arc<Clock>) {
        self.clock.get_or_init(|| clock.clone());
    }

    /// Whether the node has learned the cluster's time. Until then, [`BackupClock::now_ns`] reads the wall clock.
    pub(crate) fn is_known(&self) -> bool {
        self.clock.get().is_some_and(|clock| clock.known().is_some())
    }

    pub(crate) fn now_ns(&self) -> i64 {
        self.clock.get().map_or_else(|| SystemEnv.wall_ns(), |clock| clock.now().0)
    }

    /// Like [`BackupClock::now_ns`], but never before a write that this node has applied. This reads from storage.
    pub(crate) fn after_writes_ns(&self) -> i64 {
        // The router reports a replica that cannot be read.
        drop(self.clock.get().map(|clock| clock.follow_replicas()));
        self.now_ns()
    }

    /// How far the time is ahead of the wall clock.
    pub(crate) fn lead_ns(&self) -> i64 {
        (self.now_ns() - SystemEnv.wall_ns()).max(0)
    }

    /// Returns the age of a backup that was taken at `taken_ns`, or `None` if that time is in the future.
    pub(crate) fn age(&self, taken_ns: i64) -> Option<Duration> {
        let now_ns = self.now_ns();
        (!backup::manifest::is_future(taken_ns, now_ns)).then(|| Rfc3339(taken_ns).until(Rfc3339(now_ns)))
    }
}
