//! The write path. Small batches are buffered in [`Pending`]. Any other batch is written to RocksDB, after the buffered
//! batches.

use super::Rocks;
use super::pending::Pending;
use super::row::{Hashed, Row};
use super::row_cache::Writing;
use crate::state::{Batch, Error, Op, checksum};
use rocksdb::WriteBatch;
use std::sync::{Arc, PoisonError};

impl Rocks {
    pub(super) fn write_batch(&self, Batch { ops }: Batch) -> Result<(), Error> {
        let is_range = |op: &Op| matches!(op, Op::DeleteRange { .. });
        let mut cached = self.rows.write();
        let ops =
            if ops.iter().any(is_range) { self.without_small_ranges(ops, &cached) } else { last_write_per_key(ops) };
        let bytes = ops.iter().map(parts).map(|(key, value)| key.len() + value.map_or(0, <[u8]>::len)).sum();
        let is_buffered = !ops.iter().any(is_range) && Pending::is_worth_buffering(ops.len(), bytes);
        if !is_buffered || !self.pending().has_room(ops.len(), bytes) {
            self.empty_pending(&cached)?;
        }
        match is_buffered {
            true if ops.is_empty() => {}
            true => self.buffer(&ops, &cached),
            false => self.write_through(&ops, bytes, &mut cached)?,
        }
        cached.done();
        Ok(())
    }

    /// Writes all buffered batches to RocksDB.
    pub(super) fn write_pending(&self) -> Result<(), Error> {
        let write_guard = self.rows.write();
        self.empty_pending(&write_guard).map(|()| write_guard.done())
    }

    /// Writes the buffer as one RocksDB batch, so that a crash keeps all of its writes or none. Views see the same rows
    /// before, during and after this.
    fn empty_pending(&self, write_guard: &Writing) -> Result<(), Error> {
        let pending = self.pending();
        if pending.is_empty() {
            return Ok(());
        }
        let mut batch = WriteBatch::with_capacity_bytes(pending.size_bytes());
        for row in pending.all() {
            match row.stored() {
                Some(stored) => batch.put(row.key(), stored),
                None => batch.delete(row.key()),
            }
        }
        self.db.write_opt(batch, &self.unlogged).map_err(|error| self.record_failure(error))?;
        self.publish_pending(Pending::new(), write_guard);
        Ok(())
    }

    fn buffer(&self, ops: &[Op], cached: &Writing) {
        let mut bytes = Vec::with_capacity(512);
        let rows = ops.iter().map(parts).map(|(key, value)| {
            key.clone_into(&mut bytes);
            value.inspect(|value| checksum::append_with_checksum(key, value, &mut bytes));
            let key = Hashed::of(key);
            let row = Row::new(key, &bytes);
            cached.set(key, value.and(Some(&row)));
            (key, row)
        });
        self.publish_pending(self.pending().with_batch(rows), cached);
    }

    /// Writes directly to RocksDB. The buffer must be empty, or views would show its older rows instead of these.
    fn write_through(&self, ops: &[Op], bytes: usize, cached: &mut Writing) -> Result<(), Error> {
        let (mut batch, mut stored) = (WriteBatch::with_capacity_bytes(bytes + 16 * ops.len()), Vec::new());
        for op in ops {
            match op {
                Op::Put { key, value } => {
                    stored.clear();
                    checksum::append_with_checksum(key, value, &mut stored);
                    batch.put(key, &stored);
                    cached.set(Hashed::of(key), None);
                }
                Op::Delete { key } => {
                    batch.delete(key);
                    cached.set(Hashed::of(key), None);
                }
                Op::DeleteRange { from, to } => {
                    batch.delete_range(&from[..], &to[..]);
                    cached.clear();
                }
            }
        }
        self.db.write_opt(batch, &self.unlogged).map_err(|error| self.record_failure(error))
    }

    fn publish_pending(&self, pending: Pending, _write_guard: &Writing) {
        let pending = Arc::new(pending);
        // The previous buffer is freed only after the lock is released.
        let _before = std::mem::replace(&mut *self.pending.write().unwrap_or_else(PoisonError::into_inner), pending);
    }
}

/// Returns an operation's key and, for a put, its value. For a range delete it returns the start of the range.
fn parts(op: &Op) -> (&[u8], Option<&[u8]>) {
    match op {
        Op::Put { key, value } => (key, Some(value)),
        Op::Delete { key } | Op::DeleteRange { from: key, .. } => (key, None),
    }
}

/// Returns the last write of each key, in key order. The batch must have no range deletes.
fn last_write_per_key(mut ops: Vec<Op>) -> Vec<Op> {
    // The sort is stable and `dedup_by` keeps the first of equal keys, so after the reversal it keeps the last write.
    ops.reverse();
    ops.sort_by(|a, b| parts(a).0.cmp(parts(b).0));
    ops.dedup_by(|a, b| parts(a).0 == parts(b).0);
    ops
}
