//! The state engine: one ordered key space for each node, written in atomic batches and read through consistent views.
//!
//! Two implementations pass the same test suite. [`Memory`] is deterministic and can inject faults, for simulations and
//! tests. `rocks::Rocks` needs the feature `rocksdb`. In both, every stored value has a checksum of its key and itself
//! (see `checksum`).
//!
//! There are deliberately no transactions, no conditional writes and no notion of replicas (see [`crate::replica`]).
//! There is also no second column family: with RocksDB's WAL off, a crash leaves a prefix of the written batches only
//! if there is a single one.

mod checksum;
mod memory;
#[cfg(feature = "rocksdb")]
mod reporting;
#[cfg(feature = "rocksdb")]
pub mod rocks;
#[cfg(test)]
mod suite;

pub use memory::{Fault, Memory};

/// A callback that is called, on the reading thread, whenever a read finds damage.
pub type OnDamage = Box<dyn Fn(&Error) + Send + Sync>;

/// Gets the key and the value of a row, which are valid only during the call.
pub type OnRow<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> ControlFlow<()>;

use bytes::{Bytes, BytesMut};
use std::ops::{ControlFlow, Range};

/// An ordered key-value engine.
///
/// A write is atomic and visible at once, but durable only after a later [`Engine::flush`]. The Raft log replays what a
/// crash loses (P18). A crash always leaves a prefix of the written batches, which includes all those before the last
/// flush.
pub trait Engine: Send + Sync + 'static {
    /// Applies the batch atomically, with its operations in order.
    fn write(&self, batch: Batch) -> Result<(), Error>;

    /// Runs `read` on one consistent view, which does not show writes that happen while it runs (P4).
    fn view(&self, read: &mut dyn FnMut(&dyn View));

    /// Returns once everything written before the call is on disk.
    fn flush(&self) -> Result<(), Error>;

    /// Works like [`Engine::flush`], but waits if the disk is full or recently was. Use it for data that must be
    /// durable before anything can continue.
    fn flush_in_time(&self) -> Result<(), Error> {
        self.flush()
    }

    /// Returns statistics for admission control and `/status`. It is cheap enough to call several times a second.
    fn stats(&self) -> Stats;

    /// Estimates the size of the rows in a range without reading them. Rows that are not in a file yet may not be
    /// counted. Large values may be counted as if they were spread evenly over all keys.
    fn bytes_in(&self, range: Range<&[u8]>) -> u64;

    /// Registers a callback for damage that a read finds. Only the first registration takes effect.
    fn on_damage(&self, callback: OnDamage) {
        drop(callback);
    }

    /// Frees the disk space of deleted rows, if `free_bytes` is enough working space. This can take a long time.
    fn reclaim(&self, free_bytes: u64) {
        let _ = free_bytes;
    }

    /// Frees the disk space of the deleted rows in a range that has few live ones.
    fn reclaim_range(&self, range: Range<&[u8]>) {
        let _ = range;
    }

    /// Returns whether [`Engine::collect_garbage`] has work to do. It is cheap enough to call every few seconds.
    fn is_collection_due(&self, free_bytes: u64) -> bool {
        let _ = free_bytes;
        false
    }

    /// Frees the disk space of deleted and overwritten large values, as far as that is worth its cost on a disk with
    /// `free_bytes` left. The engine does not do this by itself. It can take a long time.
    fn collect_garbage(&self, free_bytes: u64) {
        let _ = free_bytes;
    }
}

/// A consistent, read-only view of the engine. Several threads may read it at once.
pub trait View: Sync {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error>;

    /// Returns up to `limit` rows of `range` in `order`. An empty or inverted range has no rows.
    fn scan(&self, range: Range<&[u8]>, order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        let (mut rows, mut chunk) = (Vec::new(), BytesMut::new());
        if limit > 0 {
            self.visit(range, order, &mut |key, value| {
                if rows.is_empty() {
                    rows.reserve(limit.min(32));
                }
                rows.push((copied(key, &mut chunk), copied(value, &mut chunk)));
                if rows.len() == limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        }
        Ok(rows)
    }

    /// Lends each row of `range` to `row`, in `order`, until it returns `Break`. `row` may read the view too.
    fn visit(&self, range: Range<&[u8]>, order: Order, row: OnRow) -> Result<(), Error>;
}

/// The small keys and values of a scan share allocations of this size. A reader that keeps one keeps the whole chunk.
const CHUNK_BYTES: usize = 1024;

/// Copies `bytes` into the rest of `chunk` or into a new chunk, unless they are large.
fn copied(bytes: &[u8], chunk: &mut BytesMut) -> Bytes {
    if bytes.len() > CHUNK_BYTES / 4 {
        return Bytes::copy_from_slice(bytes);
    }
    if chunk.capacity() < bytes.len() {
        *chunk = BytesMut::with_capacity(CHUNK_BYTES);
    }
    chunk.extend_from_slice(bytes);
    chunk.split().freeze()
}

/// Concatenates `parts` at the start of `buffer`, if they fit.
#[inline]
pub(crate) fn joined<'a>(parts: &[&[u8]], buffer: &'a mut [u8]) -> Option<&'a [u8]> {
    let mut end = 0;
    for part in parts {
        buffer.get_mut(end..end + part.len())?.copy_from_slice(part);
        end += part.len();
    }
    Some(&buffer[..end])
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    Ascending,
    Descending,
}

/// Operations that are applied atomically and in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    pub ops: Vec<Op>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Op {
    Put {
        key: Bytes,
        value: Bytes,
    },
    Delete {
        key: Bytes,
    },
    /// Deletes the keys in `from..to`. An empty or inverted range deletes nothing.
    DeleteRange {
        from: Bytes,
        to: Bytes,
    },
}

/// An engine's statistics. They are estimates, except in the memory engine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    pub rows: u64,
    /// The size on disk. For the memory engine, the size of all keys and values.
    pub live_bytes: u64,
    /// The bytes that were written but are not in files yet.
    pub unflushed_bytes: u64,
    /// The memory used for reads, by the block cache and the tables' indexes.
    pub cache_bytes: u64,
    /// Level-0 files that await compaction. A read must search each of them.
    pub level0_files: u64,
    /// Bytes that compaction still has to rewrite.
    pub compaction_backlog_bytes: u64,
    /// The rate in bytes per second to which writes are throttled, or `None` at full speed.
    pub write_rate_limit: Option<u64>,
    /// Whether writes are blocked until compaction catches up. Admission control should reject work long before that.
    pub writes_stopped: bool,
    /// The number of open snapshots, which is the number of views in use.
    pub views: u64,
}

/// An error of the engine. After any error except a full disk, the node must stop instead of retrying (P18).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A row differs from what was written under its key.
    #[error("row {key} is damaged: its checksum does not match")]
    Damaged { key: String },
    /// The engine's own files are damaged, and it is unknown which rows are affected.
    #[error("the state engine's files are damaged ({0})")]
    Corrupt(String),
    /// Nothing of the batch was applied. A retry succeeds within half a minute of disk space being freed.
    #[error("the disk of the state engine is full: {0}")]
    Full(String),
    #[error("state engine: {0}")]
    Io(String),
}

impl Error {
    /// Returns whether the node must stop, because its data on disk or in memory can no longer be trusted.
    pub fn is_fatal(&self) -> bool {
        !matches!(self, Error::Full(_))
    }

    /// Returns whether data is damaged, in which case the node's replicas must never vote again (P17). An I/O error
    /// alone says nothing about the data on disk.
    pub fn is_damage(&self) -> bool {
        matches!(self, Error::Damaged { .. } | Error::Corrupt(_))
    }
}
