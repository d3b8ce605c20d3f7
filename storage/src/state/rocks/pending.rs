//! A buffer of batches that have not been written to RocksDB yet. RocksDB receives a few thousand writes at a time, in
//! key order, with only the last write of each key.
//!
//! Most rows live for milliseconds (high-water marks, messages, idempotency records, a replica's state), and each write
//! costs a search through the memtable's skip list, mostly outside the CPU caches. The buffer adds no risk, because the
//! memtable is not durable either.
//!
//! A value of this type is immutable, so holding one gives a consistent view.

use super::row::{Hashed, Row};
use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The limit on buffered writes. RocksDB takes about a millisecond to accept this many, and the next batch has to wait
/// that long.
const WRITES_MAX: usize = 4096;
const BYTES_MAX: usize = 1 << 20;
/// The size of the key filter in 64-bit words. It has sixteen bits for each write, so at most one absent key in sixteen
/// is a false positive.
const WORDS: usize = WRITES_MAX / 4;

pub struct Pending {
    /// Sorted runs of rows, oldest first. Each has no duplicate key and is more than twice as long as the next.
    runs: Vec<Arc<Vec<Row>>>,
    /// A filter with one bit set for each key's hash. Later versions of the buffer share it and set more bits, which
    /// only costs earlier versions some needless searches.
    filter: Arc<[AtomicU64]>,
    writes: usize,
    bytes: usize,
}

impl Pending {
    pub fn new() -> Pending {
        let filter = std::iter::repeat_with(AtomicU64::default).take(WORDS).collect();
        Pending { runs: Vec::new(), filter, writes: 0, bytes: 0 }
    }

    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// Returns the size of all buffered writes, including overwritten ones.
    pub fn size_bytes(&self) -> usize {
        self.bytes
    }

    /// Returns whether a batch of this size is small enough to benefit from buffering.
    pub fn is_worth_buffering(writes: usize, bytes: usize) -> bool {
        writes <= WRITES_MAX / 2 && bytes <= BYTES_MAX / 4
    }

    pub fn has_room(&self, writes: usize, bytes: usize) -> bool {
        self.writes + writes <= WRITES_MAX && self.bytes + bytes <= BYTES_MAX
    }

    /// Returns a new buffer with this buffer's writes followed by `batch`, which must be in key order and have no
    /// duplicate key.
    pub fn with_batch<'k>(&self, batch: impl Iterator<Item = (Hashed<'k>, Row)>) -> Pending {
        let noted = batch.map(|(key, row)| {
            let (word, bit) = self.bit(key);
            word.fetch_or(bit, Relaxed);
            row
        });
        let (mut run, mut runs): (Vec<Row>, _) = (noted.collect(), self.runs.clone());
        let (writes, bytes) = (self.writes + run.len(), self.bytes + run.iter().map(Row::size_bytes).sum::<usize>());
        while let Some(older) = runs.pop_if(|older| older.len() <= 2 * run.len()) {
            run = merged(&older, run);
        }
        runs.push(Arc::new(run));
        Pending { runs, filter: self.filter.clone(), writes, bytes }
    }

    /// The last write of `key`.
    pub fn get(&self, key: Hashed) -> Option<&Row> {
        let (word, bit) = self.bit(key);
        if word.load(Relaxed) & bit == 0 {
            return None;
        }
        self.runs
            .iter()
            .rev()
            .find_map(|run| run.binary_search_by(|row| row.key().cmp(key.key)).ok().map(|at| &run[at]))
    }

    /// Returns each run's rows within `range`, oldest run first.
    pub fn within(&self, range: Range<&[u8]>) -> Vec<&[Row]> {
        let parts = self.runs.iter().map(|run| {
            let rest = &run[run.partition_point(|row| row.key() < range.start)..];
            // Most runs have no row in the range, which one comparison shows.
            let is_in = |row: &Row| row.key() < range.end;
            if rest.first().is_some_and(is_in) { &rest[..rest.partition_point(is_in)] } else { &[] }
        });
        parts.filter(|part| !part.is_empty()).collect()
    }

    /// The last write of each key, in order.
    pub fn all(&self) -> impl Iterator<Item = &Row> {
        let mut runs: Vec<&[Row]> = self.runs.iter().map(|run| run.as_slice()).collect();
        std::iter::from_fn(move || take_next(&mut runs, Ordering::Less))
    }

    fn bit(&self, key: Hashed) -> (&AtomicU64, u64) {
        (&self.filter[(key.hash / 64) as usize % WORDS], 1 << (key.hash % 64))
    }
}

/// Removes the smallest key (for `Less`) or the greatest key from `runs`, and returns its last write. The runs must be
/// ordered oldest first.
pub fn take_next<'a>(runs: &mut [&'a [Row]], first: Ordering) -> Option<&'a Row> {
    let head = |run: &'a [Row]| if first == Ordering::Less { run.split_first() } else { run.split_last() };
    let heads = runs.iter().filter_map(|run| Some(head(run)?.0));
    let next = heads.reduce(|older, newer| if older.key().cmp(newer.key()) == first { older } else { newer })?;
    for run in runs {
        if let Some((_, rest)) = head(run).filter(|(row, _)| row.has_key_of(next)) {
            *run = rest;
        }
    }
    Some(next)
}

fn merged(older: &[Row], newer: Vec<Row>) -> Vec<Row> {
    let (mut all, mut older) = (Vec::with_capacity(older.len() + newer.len()), older.iter().peekable());
    for row in newer {
        while let Some(before) = older.next_if(|before| before.key() < row.key()) {
            all.push(before.clone());
        }
        older.next_if(|before| before.has_key_of(&row));
        all.push(row);
    }
    all.extend(older.cloned());
    all
}

#[cfg(test)]
mod tests {
    use super::WRITES_MAX;
    use crate::disk::Rng;
    use crate::state::rocks::fixture::OnDisk;
    use crate::state::rocks::ranges::ROWS_MAX;
    use crate::state::suite::Fixture;
    use crate::state::{Batch, Op, Order, View};
    use bytes::Bytes;
    use std::collections::BTreeMap;

    fn key(n: u64) -> Bytes {
        Bytes::copy_from_slice(&n.to_be_bytes()[6..])
    }

    fn all(view: &dyn View) -> Vec<(Bytes, Bytes)> {
        view.scan(b""..&[0xff; 3], Order::Ascending, usize::MAX).unwrap()
    }

    /// This test covers the buffer, which the shared engine suite rarely fills because its frequent range deletes
    /// bypass it. The values here are too long for the row cache.
    #[test]
    fn many_small_batches_agree_with_a_map_and_open_views_do_not_change() {
        let (mut fixture, mut rng, mut model) = (OnDisk::new(), Rng::new(11), BTreeMap::new());
        for _ in 0..8 {
            let then: Vec<(Bytes, Bytes)> = model.clone().into_iter().collect();
            fixture.engine().view(&mut |old| {
                for round in 0..WRITES_MAX / 8 {
                    let ops = (0..rng.below(20)).map(|_| match (key(rng.below(900)), rng.below(3)) {
                        (key, 0) => Op::Delete { key: model.remove_entry(&key).map_or(key, |(key, _)| key) },
                        (key, _) => {
                            let value = Bytes::from(format!("{round:600}"));
                            model.insert(key.clone(), value.clone());
                            Op::Put { key, value }
                        }
                    });
                    fixture.engine().write(Batch { ops: ops.collect() }).unwrap();
                    let (from, limit) = (rng.below(900), rng.below(30) as usize);
                    let (from, to) = (key(from), key(from + rng.below(40)));
                    let inside = || model.range(from.clone()..to.clone()).map(|(k, v)| (k.clone(), v.clone()));
                    fixture.engine().view(&mut |view| {
                        assert_eq!(view.get(&from), Ok(model.get(&from).cloned()));
                        let scan = |order| view.scan(&from..&to, order, limit).unwrap();
                        assert!(scan(Order::Ascending).into_iter().eq(inside().take(limit)));
                        assert!(scan(Order::Descending).into_iter().eq(inside().rev().take(limit)));
                    });
                }
                assert!(all(old) == then);
            });
        }
        fixture.reopen();
        fixture.engine().view(&mut |view| assert!(all(view).into_iter().eq(model.clone())));
    }

    /// Every batch writes its number into two rows, and every second batch bypasses the buffer.
    #[test]
    fn reads_stay_atomic_and_monotonic_while_the_buffer_is_written_to_rocksdb() {
        let fixture = OnDisk::new();
        let engine = fixture.engine();
        std::thread::scope(|threads| {
            let writer = threads.spawn(|| {
                for n in 0..20_000 {
                    let mut ops: Vec<_> = [2 + n % 2, 1].map(|at| Op::Put { key: key(at), value: key(n) }).into();
                    // The range has too many rows to delete them one by one.
                    let rows = 9..10 + ROWS_MAX as u64;
                    match n % 2 {
                        0 => ops.extend(rows.map(|at| Op::Put { key: key(at), value: Bytes::new() })),
                        _ => ops.push(Op::DeleteRange { from: key(rows.start), to: key(rows.end) }),
                    }
                    engine.write(Batch { ops }).unwrap();
                }
            });
            let mut last = None;
            while !writer.is_finished() {
                engine.view(&mut |view| {
                    let [both, even, odd] = [1, 2, 3].map(|at| view.get(&key(at)).unwrap());
                    assert!(both == even.max(odd) && both >= last, "torn or stale read: {both:?} after {last:?}");
                    last = both;
                });
            }
        });
    }
}
