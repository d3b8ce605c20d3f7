//! Replaces the deletion of a range that has few rows with the deletion of those rows.
//!
//! Most ranges that services delete are empty or small, because removing an entity deletes one for each table. A range
//! deletion bypasses the buffer, empties the row cache and slows down every read until the memtable is flushed. The
//! rows that remain are the same either way, so each node decides by itself.

use super::Rocks;
use super::row::Hashed;
use super::row_cache::Writing;
use crate::state::Op;
use bytes::Bytes;
use rocksdb::ReadOptions;
use std::collections::BTreeMap;
use std::ops::Range;

/// The most rows that are deleted one by one. The limit is lower in tests, so that they take both paths.
pub const ROWS_MAX: usize = if cfg!(test) { 2 } else { 32 };
/// The search for a range's rows gives up after this many bytes of values, which it cannot avoid reading.
const BYTES_MAX: usize = 64 << 10;
/// The search also gives up after skipping this many deleted or overwritten rows. Such rows pile up in a log that is
/// trimmed from its start, and one range deletion then hides them all.
const SKIPPED_MAX: usize = 256;

impl Rocks {
    /// Returns operations with the same effect as `ops`: the deletions of large ranges, and then the last write of each
    /// key in key order. The guard keeps the stored rows from changing until the returned operations are written.
    pub(super) fn without_small_ranges(&self, ops: Vec<Op>, _write_guard: &Writing) -> Vec<Op> {
        let (mut ranges, mut rows) = (Vec::new(), BTreeMap::new());
        for op in ops {
            match op {
                Op::Put { key, value } => drop(rows.insert(key, Some(value))),
                Op::Delete { key } => drop(rows.insert(key, None)),
                Op::DeleteRange { from, to } if from < to => {
                    let covered: Vec<Bytes> = rows.range::<Bytes, _>(&from..&to).map(|(key, _)| key.clone()).collect();
                    covered.iter().for_each(|key| drop(rows.remove(key)));
                    match self.few_keys(&from..&to) {
                        Some(keys) => rows.extend(keys.into_iter().map(|key| (key, None))),
                        None => ranges.push(Op::DeleteRange { from, to }),
                    }
                }
                Op::DeleteRange { .. } => {}
            }
        }
        let rows = rows.into_iter().map(|(key, value)| match value {
            Some(value) => Op::Put { key, value },
            None => Op::Delete { key },
        });
        ranges.into_iter().chain(rows).collect()
    }

    /// Returns the keys of all rows in `range`, possibly including rows that are already deleted. Returns `None` if
    /// there are too many rows, or if they cannot be read.
    fn few_keys(&self, range: Range<&[u8]>) -> Option<Vec<Bytes>> {
        let pending = self.pending();
        let runs = pending.within(range.clone());
        if runs.iter().map(|run| run.len()).sum::<usize>() > SKIPPED_MAX {
            return None;
        }
        let buffered = runs.into_iter().flatten().filter(|row| row.stored().is_some());
        let mut keys: Vec<Bytes> = buffered.map(|row| Bytes::copy_from_slice(row.key())).collect();
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(range.start);
        options.set_iterate_upper_bound(range.end);
        options.set_max_skippable_internal_keys(SKIPPED_MAX as u64);
        let (mut stored, mut bytes) = (self.db.raw_iterator_opt(options), 0);
        stored.seek_to_first();
        while let Some((key, value)) = stored.item() {
            if pending.get(Hashed::of(key)).is_none() {
                keys.push(Bytes::copy_from_slice(key));
            }
            bytes += value.len();
            if keys.len() > ROWS_MAX || bytes > BYTES_MAX {
                return None;
            }
            stored.next();
        }
        // An iterator stops in the same way at an error, at the limit of skipped rows and at the end of the range.
        (stored.status().is_ok() && keys.len() <= ROWS_MAX).then_some(keys)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::rocks::Presence;
    use crate::state::rocks::fixture::{open, temp_dir};
    use crate::state::rocks::options::RANGE_DELETIONS_MAX;
    use crate::state::{Batch, Engine, Order};
    use rocksdb::properties;

    fn key(n: usize) -> Bytes {
        format!("{n:05}").into()
    }

    fn put(rocks: &Rocks, rows: Range<usize>, bytes: usize) {
        let ops = rows.map(|n| Op::Put { key: key(n), value: vec![7; bytes].into() }).collect();
        rocks.write(Batch { ops }).unwrap();
    }

    /// Deletes a range, and returns whether RocksDB got a range deletion.
    fn delete(rocks: &Rocks, rows: Range<usize>) -> bool {
        let (from, to) = (key(rows.start), key(rows.end));
        let ops = vec![Op::DeleteRange { from: from.clone(), to: to.clone() }];
        let guard = rocks.rows.write();
        let is_range = rocks.without_small_ranges(ops.clone(), &guard) == ops;
        guard.done();
        rocks.write(Batch { ops }).unwrap();
        rocks.view(&mut |view| assert_eq!(view.scan(&from..&to, Order::Ascending, 1), Ok(vec![])));
        is_range
    }

    #[test]
    fn deleting_empty_ranges_writes_nothing() {
        let folder = temp_dir();
        let rocks = open(folder.path(), Presence::MayCreate);
        put(&rocks, 0..1, 9);
        rocks.flush().unwrap();
        assert!(!(1..100).any(|n| delete(&rocks, n..n + 1)));
        assert_eq!((rocks.pending().size_bytes(), rocks.number(properties::NUM_ENTRIES_ACTIVE_MEM_TABLE)), (0, 0));
    }

    #[test]
    fn only_many_or_large_rows_are_deleted_as_a_range() {
        for is_flushed in [false, true] {
            let folder = temp_dir();
            let rocks = open(folder.path(), Presence::MayCreate);
            put(&rocks, 0..100, 9);
            put(&rocks, 100..101, BYTES_MAX);
            if is_flushed {
                rocks.flush().unwrap();
            }
            assert!(!delete(&rocks, 0..ROWS_MAX));
            assert!(delete(&rocks, 50..51 + ROWS_MAX));
            assert!(delete(&rocks, 100..101));
            let left = 100 - 2 * ROWS_MAX - 1;
            rocks.view(&mut |view| assert_eq!(view.scan(b"0"..b"9", Order::Ascending, 999).unwrap().len(), left));
        }
    }

    /// Each trim deletes one live row, and must first skip all the rows that earlier trims have deleted.
    #[test]
    fn trimming_a_log_from_its_start_rarely_deletes_a_range() {
        for is_buffered in [false, true] {
            let folder = temp_dir();
            let rocks = open(folder.path(), Presence::MayCreate);
            put(&rocks, 0..2000, 9);
            rocks.flush().unwrap();
            let trim = |end: &usize| {
                if !is_buffered {
                    rocks.write_pending().unwrap();
                }
                delete(&rocks, 0..*end)
            };
            let ranges = (1..2000).filter(trim).count();
            assert!((1..=20).contains(&ranges), "{ranges}");
        }
    }

    #[test]
    fn many_range_deletions_trigger_a_memtable_flush() {
        let folder = temp_dir();
        let rocks = open(folder.path(), Presence::MayCreate);
        let rows = ROWS_MAX + 1;
        for n in 0..RANGE_DELETIONS_MAX + 1 {
            put(&rocks, n * rows..(n + 1) * rows, 9);
            assert!(delete(&rocks, n * rows..(n + 1) * rows));
        }
        assert!(rocks.number(properties::NUM_ENTRIES_ACTIVE_MEM_TABLE) <= rows as u64 + 1);
    }
}
