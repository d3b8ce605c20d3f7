//! The write path. A small batch is buffered in [`Pending`], and any other is written to RocksDB after the buffered
//! ones.

use super::Rocks;
use super::pending::Pending;
use super::row::{Hashed, Row};
use super::row_cache::Writing;
use crate::state::{Batch, Error, Op, checksum};
use rocksdb::WriteBatch;
use std::sync::{Arc, PoisonError};

impl Rocks {
    pub(super) fn take(&self, Batch { ops }: Batch) -> Result<(), Error> {
        let has_range = ops.iter().any(|op| matches!(op, Op::DeleteRange { .. }));
        let ops = if has_range { ops } else { last_of_each(ops) };
        let bytes = ops.iter().map(parts).map(|(key, value)| key.len() + value.map_or(0, <[u8]>::len)).sum();
        let waits = !has_range && Pending::is_for(ops.len(), bytes);
        let mut cached = self.rows.write();
        if !waits || !self.pending().has_room(ops.len(), bytes) {
            self.empty_pending(&cached)?;
        }
        match waits {
            true => self.keep(&ops, &cached),
            false => self.write_through(&ops, bytes, &mut cached)?,
        }
        cached.done();
        Ok(())
    }

    /// RocksDB has all that was written before.
    pub(super) fn hand_over(&self) -> Result<(), Error> {
        let alone = self.rows.write();
        self.empty_pending(&alone).map(|()| alone.done())
    }

    /// One batch of RocksDB's, so a crash leaves all of them or none. Views see the same before, meanwhile and after.
    fn empty_pending(&self, alone: &Writing) -> Result<(), Error> {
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
        self.show(Pending::new(), alone);
        Ok(())
    }

    fn keep(&self, ops: &[Op], cached: &Writing) {
        let mut bytes = Vec::with_capacity(512);
        let rows = ops.iter().map(parts).map(|(key, value)| {
            key.clone_into(&mut bytes);
            value.inspect(|value| checksum::append_with_checksum(key, value, &mut bytes));
            let key = Hashed::of(key);
            let row = Row::new(key, &bytes);
            cached.set(key, value.and(Some(&row)));
            (key, row)
        });
        self.show(self.pending().and(rows), cached);
    }

    /// Only while nothing is pending: a view would lay older rows over these.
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
                Op::DeleteRange { from, to } if from < to => {
                    batch.delete_range(&from[..], &to[..]);
                    cached.clear();
                }
                Op::DeleteRange { .. } => {}
            }
        }
        self.db.write_opt(batch, &self.unlogged).map_err(|error| self.record_failure(error))
    }

    fn show(&self, pending: Pending, _alone: &Writing) {
        let pending = Arc::new(pending);
        // The one before is freed once the lock is.
        let _before = std::mem::replace(&mut *self.pending.write().unwrap_or_else(PoisonError::into_inner), pending);
    }
}

/// Key, and what is put there. Of a range, where it begins.
fn parts(op: &Op) -> (&[u8], Option<&[u8]>) {
    match op {
        Op::Put { key, value } => (key, Some(value)),
        Op::Delete { key } | Op::DeleteRange { from: key, .. } => (key, None),
    }
}

/// Of a batch without ranges the last write of each key, in key order.
fn last_of_each(mut ops: Vec<Op>) -> Vec<Op> {
    // The sort is stable, and the first of equals stays.
    ops.reverse();
    ops.sort_by(|a, b| parts(a).0.cmp(parts(b).0));
    ops.dedup_by(|a, b| parts(a).0 == parts(b).0);
    ops
}
