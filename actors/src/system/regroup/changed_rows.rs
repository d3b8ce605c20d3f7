//! Remembers which rows of a source have changed since they were last copied.

use bytes::Bytes;
use cluster::runtime::{ChangeListener, Changes, ReplicaCell};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// With more keys than fit into this, the copy starts again.
const BYTES_MAX: usize = 64 << 20;
/// The memory that a key needs besides its bytes.
const OVERHEAD_BYTES: usize = 64;

/// The changes of one local replica, for as long as this value exists.
pub(super) struct ChangedRows {
    replica: Arc<ReplicaCell>,
    /// It is `None` once a change has been missed.
    pending: Mutex<Option<Pending>>,
}

#[derive(Default)]
struct Pending {
    keys: BTreeSet<Bytes>,
    deleted_ranges: Vec<Range<Bytes>>,
    bytes: usize,
}

/// Changes whose rows must be read now. The ranges must be deleted before any of those rows is stored.
pub(super) struct Taken {
    pub deleted_ranges: Vec<Range<Bytes>>,
    pub keys: Vec<Bytes>,
    /// Whether no other change was known.
    pub is_all: bool,
}

impl ChangedRows {
    pub(super) fn of(replica: Arc<ReplicaCell>) -> Arc<ChangedRows> {
        let changed = Arc::new(ChangedRows { replica, pending: Mutex::default() });
        let listener: Weak<ChangedRows> = Arc::downgrade(&changed);
        changed.replica.add_listener(listener);
        changed.replica.wait(true);
        changed
    }

    /// Starts to remember changes. Each is then either visible to a later read, remembered, or known to be missed.
    pub(super) fn start(&self) {
        *self.lock() = Some(Pending::default());
    }

    /// Takes all deleted ranges and some keys. Returns `None` if a change has been missed.
    pub(super) fn take(&self, keys_max: usize) -> Option<Taken> {
        let mut guard = self.lock();
        let pending = guard.as_mut()?;
        let deleted_ranges = std::mem::take(&mut pending.deleted_ranges);
        let keys: Vec<Bytes> = std::iter::from_fn(|| pending.keys.pop_first()).take(keys_max).collect();
        let ends = deleted_ranges.iter().flat_map(|range| [&range.start, &range.end]);
        pending.bytes -= ends.chain(&keys).map(|key| size_of_key(key)).sum::<usize>();
        Some(Taken { deleted_ranges, keys, is_all: pending.keys.is_empty() })
    }

    /// Remembers keys again that were taken but not copied.
    pub(super) fn put_back(&self, keys: Vec<Bytes>) {
        self.changed(&Changes { keys, deleted_ranges: vec![] });
    }

    fn lock(&self) -> MutexGuard<'_, Option<Pending>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn size_of_key(key: &[u8]) -> usize {
    key.len() + OVERHEAD_BYTES
}

impl ChangeListener for ChangedRows {
    fn changed(&self, changes: &Changes) {
        let mut guard = self.lock();
        let Some(pending) = guard.as_mut() else { return };
        // The keys are copied, because each would keep its whole log entry in memory.
        for key in &changes.keys {
            if pending.keys.insert(Bytes::copy_from_slice(key)) {
                pending.bytes += size_of_key(key);
            }
        }
        for Range { start, end } in &changes.deleted_ranges {
            pending.deleted_ranges.push(Bytes::copy_from_slice(start)..Bytes::copy_from_slice(end));
            pending.bytes += size_of_key(start) + size_of_key(end);
        }
        guard.take_if(|pending| pending.bytes > BYTES_MAX);
    }

    fn all_changed(&self) {
        *self.lock() = None;
    }
}

impl Drop for ChangedRows {
    fn drop(&mut self) {
        self.replica.wait(false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(names: &[&'static str]) -> Vec<Bytes> {
        names.iter().map(|name| Bytes::from(*name)).collect()
    }

    #[test]
    fn every_range_is_taken_no_later_than_the_keys_that_were_written_after_it() {
        let changed = ChangedRows::of(Arc::default());
        changed.start();
        let ranges = vec![Bytes::from("x")..Bytes::from("z")];
        changed.changed(&Changes { keys: keys(&["y", "a", "b", "a"]), deleted_ranges: ranges.clone() });
        let first = changed.take(2).unwrap();
        assert_eq!((first.deleted_ranges, first.keys, first.is_all), (ranges, keys(&["a", "b"]), false));
        changed.put_back(keys(&["b"]));
        let second = changed.take(2).unwrap();
        assert_eq!((second.deleted_ranges, second.keys, second.is_all), (vec![], keys(&["b", "y"]), true));
        assert_eq!(changed.lock().as_ref().unwrap().bytes, 0);
    }

    #[test]
    fn nothing_can_be_taken_after_a_snapshot_or_too_many_changes() {
        let changed = ChangedRows::of(Arc::default());
        changed.start();
        changed.all_changed();
        assert!(changed.take(1).is_none());
        changed.start();
        changed.put_back(vec![vec![1; BYTES_MAX].into()]);
        assert!(changed.take(1).is_none());
    }
}
