//! The entries of one replica, collected in memory while the log is replayed.

use super::batch::{Entry, ReplicaAppend};
use std::collections::VecDeque;

/// A replica's entries. `None` stands for an entry whose segment was freed; a later record must move, purge or truncate
/// it.
#[derive(Debug, Default)]
pub(super) struct Content {
    first: u64,
    entries: VecDeque<Option<Entry>>,
}

impl Content {
    /// Creates placeholders for entries whose segments were freed.
    pub(super) fn placeholders(first: u64, last: u64) -> Content {
        Content { first, entries: (first..=last).map(|_| None).collect() }
    }

    pub(super) fn has_holes(&self) -> bool {
        self.entries.iter().any(Option::is_none)
    }

    /// Applies an append. The ledger (the log's in-memory index) has already checked the indexes of its entries.
    pub(super) fn apply(&mut self, append: ReplicaAppend) {
        if self.first == 0 {
            self.first = 1;
        }
        if let Some(start) = append.reset {
            self.first = start.index.0 + 1;
            self.entries.clear();
        }
        if let Some(first) = append.entries.first() {
            self.entries.truncate((first.index.0 - self.first) as usize);
            self.entries.extend(append.entries.into_iter().map(Some));
        }
        if let Some(purge) = append.purge
            && purge.index.0 >= self.first
        {
            self.entries.drain(..(purge.index.0 + 1 - self.first) as usize);
            self.first = purge.index.0 + 1;
        }
    }

    pub(super) fn fill(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            let at = (entry.index.0 - self.first) as usize;
            self.entries[at] = Some(entry);
        }
    }

    /// Returns all entries. The caller must have checked that there are no holes.
    pub(super) fn into_entries(self) -> Vec<Entry> {
        self.entries.into_iter().flatten().collect()
    }
}
