//! Retains log entries for the log archive, and reads them (P32).
//!
//! A *hold* keeps entries from being purged until they are archived. The archive never slows a group down: a hold ends
//! when it is not renewed or uses too much memory, and the archive then has a gap.

use super::replica::Replica;
use super::settings::Settings;
use crate::group::LogSlice;
use std::ops::RangeInclusive;
use std::time::Duration;
use wire::ids::Index;

impl Replica {
    pub(super) fn read_log(&self, indexes: RangeInclusive<u64>, settings: &Settings) -> LogSlice {
        let (first, entries) = self.node.store().slice(indexes, settings.message_bytes_max as usize);
        let (replica, applied, held_bytes) = (self.id, Index(self.applied), self.archive_bytes(settings));
        LogSlice { replica, first, entries, applied, held_bytes }
    }

    /// The memory that is retained for the archive, beyond the log's normal limit.
    fn archive_bytes(&self, settings: &Settings) -> usize {
        self.archive_hold.map_or(0, |_| self.node.store().bytes().saturating_sub(settings.window_bytes_max))
    }

    pub(super) fn expire_archive_hold(&mut self, now: Duration) {
        self.archive_hold.take_if(|hold| now >= hold.until);
    }
}

/// If the node retains too much log for the archive, stops retaining it on the replica that retains the most.
pub(super) fn limit_holds<'a>(replicas: impl Iterator<Item = &'a mut Replica>, settings: &Settings) {
    let mut total = 0;
    let costs = replicas.map(|replica| (replica.archive_bytes(settings), replica));
    let largest = costs.inspect(|(bytes, _)| total += bytes).max_by_key(|(bytes, _)| *bytes);
    if let Some((_, replica)) = largest.filter(|_| total > settings.archive_bytes_max) {
        replica.archive_hold = None;
    }
}
