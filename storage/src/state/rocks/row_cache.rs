//! A cache of the small rows that were most recently read or written. Most gets are for those (a replica's state,
//! high-water marks, messages, busy entities), and even the memtable is ten times slower. RocksDB's own row cache holds
//! only rows that were read from files.
//!
//! Batches are numbered. A write puts its rows here *before* the engine shows them, and a view reads the number of the
//! last finished batch *before* it takes its snapshot. So a row that has been cached since that batch or earlier is
//! also the row in the snapshot.

use super::row::{Hashed, Row};
use bytes::Bytes;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Mutex, MutexGuard, PoisonError};

const SLOTS: usize = 16_384;
/// The number of rows in a slot.
const WAYS: usize = 8;
/// The size limit for all rows of a slot, which limits the whole cache to 24 MiB.
const SLOT_BYTES_MAX: usize = 1536;
/// The size limit for a row's key and value together.
const ROW_BYTES_MAX: usize = 512;

/// A set-associative cache. Each key maps to one slot, where it evicts the least recently used rows.
pub struct RowCache {
    slots: Box<[Mutex<Slot>]>,
    /// The number of the last batch that is certainly visible in the engine.
    finished: AtomicU64,
    /// Rows that were cached before the batch with this number are invalid.
    cleared: AtomicU64,
    writer: Mutex<()>,
}

#[derive(Default)]
struct Slot {
    /// The number of a batch after which no key of this slot has been written.
    since: u64,
    /// The rows, most recently used first.
    rows: [Option<Row>; WAYS],
}

/// A batch that is being written. Dropping it without calling [`Writing::done`] empties the cache.
pub struct Writing<'a> {
    cache: &'a RowCache,
    batch: u64,
    is_done: bool,
    _write_guard: MutexGuard<'a, ()>,
}

impl RowCache {
    pub fn new() -> RowCache {
        let slots = std::iter::repeat_with(Mutex::default).take(SLOTS).collect();
        RowCache { slots, finished: AtomicU64::new(0), cleared: AtomicU64::new(0), writer: Mutex::new(()) }
    }

    /// Returns the number of the last finished batch. A view must read it before it takes its snapshot.
    pub fn finished(&self) -> u64 {
        self.finished.load(SeqCst)
    }

    /// Returns a row from the cache, or else from `read`, which reads a snapshot that was taken after batch `seen`.
    pub fn get<E>(
        &self,
        key: Hashed,
        seen: u64,
        read: impl FnOnce() -> Result<Option<Bytes>, E>,
    ) -> Result<Option<Bytes>, E> {
        let mutex = self.slot(key);
        let mut slot = locked(mutex);
        if (self.cleared.load(SeqCst)..=seen).contains(&slot.since)
            && let Some(row) = slot.get(key)
        {
            return Ok(row.shared_stored());
        }
        drop(slot);
        let found = read()?;
        let mut slot = locked(mutex);
        if slot.since <= seen {
            self.invalidate(&mut slot, seen, key);
            // An empty stored value is corrupt. It is not cached, because it would then look like a missing row.
            if found.as_ref().is_none_or(|stored| (1..=ROW_BYTES_MAX).contains(&stored.len())) {
                slot.put(&Row::new(key, &[key.key, found.as_deref().unwrap_or_default()].concat()));
            }
        }
        Ok(found)
    }

    pub fn write(&self) -> Writing<'_> {
        let write_guard = locked(&self.writer);
        Writing { cache: self, batch: self.finished() + 1, is_done: false, _write_guard: write_guard }
    }

    fn slot(&self, key: Hashed) -> &Mutex<Slot> {
        &self.slots[key.hash as usize % SLOTS]
    }

    /// Removes `key` and any invalidated rows from `slot`, and marks the slot as valid from batch `since` on.
    fn invalidate(&self, slot: &mut Slot, since: u64, key: Hashed) {
        if slot.since < self.cleared.load(SeqCst) {
            slot.rows = Default::default();
        }
        slot.since = since;
        if let Some(way) = slot.find(key) {
            slot.rows[way] = None;
            slot.rows[way..].rotate_left(1);
        }
    }
}

impl Slot {
    fn find(&self, key: Hashed) -> Option<usize> {
        self.rows.iter().position(|row| row.as_ref().is_some_and(|row| row.has_key(key)))
    }

    fn get(&mut self, key: Hashed) -> Option<&Row> {
        let way = self.find(key)?;
        self.rows[..=way].rotate_right(1);
        self.rows[0].as_ref()
    }

    /// Inserts a row whose key is not in this slot.
    fn put(&mut self, row: &Row) {
        if row.size_bytes() > ROW_BYTES_MAX {
            return;
        }
        self.rows.rotate_right(1);
        self.rows[0] = Some(row.clone());
        let mut bytes = 0;
        for row in &mut self.rows {
            bytes += row.as_ref().map_or(0, Row::size_bytes);
            row.take_if(|_| bytes > SLOT_BYTES_MAX);
        }
    }
}

impl Writing<'_> {
    /// Caches a row, or with `None` only invalidates the key. Deleted rows use `None` too: they are rarely read again
    /// and should not evict others.
    pub fn set(&self, key: Hashed, row: Option<&Row>) {
        let mut slot = locked(self.cache.slot(key));
        self.cache.invalidate(&mut slot, self.batch, key);
        if let Some(row) = row {
            slot.put(row);
        }
    }

    /// Invalidates all rows, including those that this batch has cached so far.
    pub fn clear(&mut self) {
        self.batch += 1;
        self.cache.cleared.store(self.batch, SeqCst);
    }

    /// Finishes the batch. Call it once the batch is visible in the engine.
    pub fn done(mut self) {
        self.is_done = true;
    }
}

impl Drop for Writing<'_> {
    fn drop(&mut self) {
        if !self.is_done {
            self.clear();
        }
        self.cache.finished.store(self.batch, SeqCst);
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads through the cache, like a view that includes batch `seen` and whose snapshot holds `underlying`.
    fn read(cache: &RowCache, seen: u64, underlying: &'static str) -> Bytes {
        cache.get(Hashed::of(b"k"), seen, || Ok::<_, ()>(Some(underlying.into()))).unwrap().unwrap_or_default()
    }

    #[test]
    fn an_older_view_neither_sees_a_write_nor_puts_the_old_row_back() {
        let cache = RowCache::new();
        let writing = cache.write();
        set(&writing, b"k", Some(b"new"));
        let before = cache.finished();
        writing.done();
        assert_eq!(read(&cache, before, "old"), "old");
        assert_eq!(read(&cache, cache.finished(), "not asked"), "new");
    }

    /// Returns keys that map to the same slot as `k`.
    fn neighbours(cache: &RowCache) -> impl Iterator<Item = [u8; 4]> {
        let ours = cache.slot(Hashed::of(b"k"));
        (0..u32::MAX).map(u32::to_be_bytes).filter(move |key| std::ptr::eq(cache.slot(Hashed::of(key)), ours))
    }

    fn set(writing: &Writing, key: &[u8], stored: Option<&[u8]>) {
        let key = Hashed::of(key);
        writing.set(key, stored.map(|stored| Row::new(key, &[key.key, stored].concat())).as_ref());
    }

    fn write(cache: &RowCache, key: &[u8], stored: Option<&[u8]>) {
        let writing = cache.write();
        set(&writing, key, stored);
        writing.done();
    }

    #[test]
    fn a_write_to_the_same_slot_does_not_revive_a_range_deleted_row() {
        let cache = RowCache::new();
        write(&cache, b"k", Some(b"gone"));
        let mut range = cache.write();
        range.clear();
        range.done();
        write(&cache, &neighbours(&cache).next().unwrap(), Some(b"other"));
        assert_eq!(read(&cache, cache.finished(), "beneath"), "beneath");
    }

    #[test]
    fn a_recently_used_row_is_not_evicted_and_a_slot_is_bounded() {
        let cache = RowCache::new();
        write(&cache, b"k", Some(b"kept"));
        for key in neighbours(&cache).take(2 * WAYS) {
            write(&cache, &key, Some(&[7; 400]));
            assert_eq!(read(&cache, cache.finished(), "not asked"), "kept");
        }
        let bytes: usize = locked(cache.slot(Hashed::of(b"k"))).rows.iter().flatten().map(Row::size_bytes).sum();
        assert!((SLOT_BYTES_MAX / 2..=SLOT_BYTES_MAX).contains(&bytes), "{bytes}");
        write(&cache, b"k", None);
        assert_eq!(read(&cache, cache.finished(), "beneath"), "beneath");
    }

    #[test]
    fn a_failed_write_a_range_delete_or_a_large_row_invalidates_the_cached_row() {
        let ends: [fn(Writing); 3] = [
            |failed| drop(failed),
            |mut range| {
                range.clear();
                range.done();
            },
            |large| {
                set(&large, b"k", Some(&[7; ROW_BYTES_MAX]));
                large.done();
            },
        ];
        for end in ends {
            let cache = RowCache::new();
            let (before, writing) = (cache.finished(), cache.write());
            set(&writing, b"k", Some(b"written"));
            end(writing);
            assert_eq!(read(&cache, before, "old"), "old");
            assert_eq!(read(&cache, cache.finished(), "beneath"), "beneath");
            assert_eq!(read(&cache, cache.finished(), "not asked"), "beneath");
        }
    }
}
