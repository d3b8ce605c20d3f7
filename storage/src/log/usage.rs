//! How much each replica has written to a segment. It tells whether compacting the log would free enough.

use super::batch::Entry;
use std::collections::BTreeMap;
use wire::ids::ReplicaId;

/// The most bytes that an entry's record has besides its data and its context.
const ENTRY_OVERHEAD: usize = 32;

/// Returns the most bytes that an entry takes in a segment.
pub(super) fn size(entry: &Entry) -> usize {
    ENTRY_OVERHEAD + entry.data.len() + entry.context.len()
}

/// The entries that were written to one segment, including those that are no longer needed.
#[derive(Clone, Debug, Default)]
pub(super) struct Usage(BTreeMap<ReplicaId, Written>);

#[derive(Clone, Copy, Debug, Default)]
struct Written {
    entries: u64,
    bytes: u64,
}

impl Usage {
    pub(super) fn add(&mut self, replica: ReplicaId, entries: &[Entry]) {
        if !entries.is_empty() {
            let written = self.0.entry(replica).or_default();
            written.entries += entries.len() as u64;
            written.bytes += entries.iter().map(size).sum::<usize>() as u64;
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.0.values().map(|written| written.bytes).sum()
    }

    /// Estimates the size of some of a replica's entries from their average size in this segment.
    pub(super) fn bytes_of(&self, replica: ReplicaId, entries: u64) -> u64 {
        self.0.get(&replica).map_or(0, |written| written.bytes * entries / written.entries)
    }
}
