//! The small rows that were read or written last. Most gets are for those (a replica's state, marks, messages, busy entities),
//! and even the memtable takes ten times as long. RocksDB's own row cache holds only what came from files.
//!
//! Batches are numbered. A write puts its rows here *before* RocksDB shows them, and a view learns the last finished number *before*
//! it takes its snapshot. So a row that has been here since that number or earlier is what the snapshot holds, too.

use bytes::Bytes;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Mutex, MutexGuard, PoisonError};
use xxhash_rust::xxh3::xxh3_64;

const SLOTS: usize = 8192;
/// Key and value together.
const ROW_BYTES_MAX: usize = 512;

/// Direct-mapped: a key has one slot, and takes it from whoever is there.
pub struct RowCache {
    slots: Box<[Mutex<Slot>]>,
    /// The last batch that RocksDB shows for certain.
    finished: AtomicU64,
    /// What came before this batch is not believed.
    cleared: AtomicU64,
    writer: Mutex<()>,
}

#[derive(Default)]
struct Slot {
    /// No later batch has written any key of this slot.
    since: u64,
    /// `None`: it holds no row.
    key_bytes: Option<usize>,
    /// Key, then stored value. That has a checksum, so an empty one means that there is no such row.
    row: Vec<u8>,
}

/// A batch on its way. Dropped without [`Writing::done`], it empties the cache.
pub struct Writing<'a> {
    cache: &'a RowCache,
    batch: u64,
    is_done: bool,
    _alone: MutexGuard<'a, ()>,
}

impl RowCache {
    pub fn new() -> RowCache {
        let slots = std::iter::repeat_with(Mutex::default).take(SLOTS).collect();
        RowCache { slots, finished: AtomicU64::new(0), cleared: AtomicU64::new(0), writer: Mutex::new(()) }
    }

    /// For a view, before it takes its snapshot.
    pub fn finished(&self) -> u64 {
        self.finished.load(SeqCst)
    }

    /// What `read` finds in a snapshot that was taken after batch `seen`.
    pub fn get<E>(
        &self,
        key: &[u8],
        seen: u64,
        read: impl FnOnce() -> Result<Option<Bytes>, E>,
    ) -> Result<Option<Bytes>, E> {
        let place = self.slot(key);
        let slot = locked(place);
        let holds = (self.cleared.load(SeqCst)..=seen).contains(&slot.since) && slot.key_bytes == Some(key.len());
        if holds && let Some(stored) = slot.row.strip_prefix(key) {
            return Ok((!stored.is_empty()).then(|| Bytes::copy_from_slice(stored)));
        }
        drop(slot);
        let found = read()?;
        let mut slot = locked(place);
        if slot.since <= seen {
            slot.set(seen, key, found.as_deref());
        }
        Ok(found)
    }

    pub fn write(&self) -> Writing<'_> {
        let alone = locked(&self.writer);
        Writing { cache: self, batch: self.finished() + 1, is_done: false, _alone: alone }
    }

    fn slot(&self, key: &[u8]) -> &Mutex<Slot> {
        &self.slots[xxh3_64(key) as usize % SLOTS]
    }
}

impl Slot {
    fn set(&mut self, since: u64, key: &[u8], stored: Option<&[u8]>) {
        (self.since, self.key_bytes) = (since, None);
        let value = stored.unwrap_or_default();
        // A stored value of no bytes is damage, and must not come to read as a missing row.
        if key.len() + value.len() <= ROW_BYTES_MAX && stored != Some(&[]) {
            self.row.clear();
            self.row.extend_from_slice(key);
            self.row.extend_from_slice(value);
            self.key_bytes = Some(key.len());
        }
    }
}

impl Writing<'_> {
    /// `None`: it is deleted.
    pub fn set(&self, key: &[u8], stored: Option<&[u8]>) {
        locked(self.cache.slot(key)).set(self.batch, key, stored);
    }

    /// Forgets everything, also what this batch has set so far.
    pub fn clear(&mut self) {
        self.batch += 1;
        self.cache.cleared.store(self.batch, SeqCst);
    }

    /// RocksDB has it.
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

    /// What a view of batch `seen` reads whose snapshot holds `beneath`.
    fn read(cache: &RowCache, seen: u64, beneath: &'static str) -> Bytes {
        cache.get(b"k", seen, || Ok::<_, ()>(Some(beneath.into()))).unwrap().unwrap_or_default()
    }

    #[test]
    fn an_older_view_neither_sees_a_write_nor_puts_the_old_row_back() {
        let cache = RowCache::new();
        let writing = cache.write();
        writing.set(b"k", Some(b"new"));
        let before = cache.finished();
        writing.done();
        assert_eq!(read(&cache, before, "old"), "old");
        assert_eq!(read(&cache, cache.finished(), "not asked"), "new");
    }

    #[test]
    fn a_failed_write_a_range_and_a_large_row_leave_nothing_behind() {
        let ends: [fn(Writing); 3] = [
            |failed| drop(failed),
            |mut range| {
                range.clear();
                range.done();
            },
            |large| {
                large.set(b"k", Some(&[7; ROW_BYTES_MAX]));
                large.done();
            },
        ];
        for end in ends {
            let cache = RowCache::new();
            let (before, writing) = (cache.finished(), cache.write());
            writing.set(b"k", Some(b"written"));
            end(writing);
            assert_eq!(read(&cache, before, "old"), "old");
            assert_eq!(read(&cache, cache.finished(), "beneath"), "beneath");
            assert_eq!(read(&cache, cache.finished(), "not asked"), "beneath");
        }
    }
}
