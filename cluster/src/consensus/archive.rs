//! Reads log entries for the log archive (P32). The module `retention` keeps them until they are archived.

use super::holds::Holder;
use super::replica::Replica;
use super::settings::Settings;
use crate::group::LogSlice;
use std::ops::RangeInclusive;
use wire::ids::Index;

impl Replica {
    pub(super) fn read_log(
        &self,
        indexes: RangeInclusive<u64>,
        unarchived_percent: u8,
        settings: &Settings,
    ) -> LogSlice {
        let (first, entries) = self.node.store().slice(indexes, settings.message_bytes_max as usize);
        LogSlice { replica: self.id, first, entries, applied: Index(self.applied), unarchived_percent }
    }
}

/// Returns how much of the node's budget for holds is used for the archive.
pub(super) fn unarchived_percent(replicas: &[&mut Replica], settings: &Settings) -> u8 {
    let bytes: usize = replicas.iter().map(|replica| replica.bytes_held_for(Holder::Archive)).sum();
    (bytes as u64 * 100 / settings.held_bytes_max.max(1) as u64).min(100) as u8
}
