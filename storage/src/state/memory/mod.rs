//! The in-memory state engine for simulations and tests. It is a persistent map that can simulate crashes and disk
//! faults.
//!
//! It is deterministic, with no clock, threads or random numbers. Where a crash or a flipped bit needs a choice, the
//! caller supplies a number derived from its seed.

mod rows;
#[cfg(test)]
mod tests;

use super::checksum::{self, Checked};
use super::{Batch, Engine, Error, Op, Stats, View};
use rows::Rows;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// With more unflushed batches than this, the oldest become durable without a flush, as RocksDB's full memtables do.
const UNFLUSHED_MAX: usize = 4096;

/// A state engine in memory. Views are O(1).
#[derive(Debug, Default)]
pub struct Memory {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// The rows that survive any crash.
    flushed: Rows,
    /// The rows after each unflushed batch. A crash may leave any of these versions instead.
    unflushed_versions: VecDeque<Rows>,
    faults: Vec<(u64, Fault)>,
    full: bool,
    /// The fatal error, if there was one. Every later operation fails with it.
    dead: Option<Error>,
}

/// A fault to inject. Operations are counted from the call of [`Memory::inject`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The write fails, nothing of it is applied, and every later operation fails too.
    Write,
    /// The flush fails, and every later operation fails too. The durable rows remain a prefix of the batches.
    Flush,
    /// This and all later writes and flushes fail with a full disk, until [`Memory::free`] is called.
    Full,
}

impl Memory {
    pub fn new() -> Memory {
        Memory::default()
    }

    /// Returns the engine as a restart finds it after the worst possible crash, which keeps only the flushed batches.
    pub fn crash(&self) -> Memory {
        self.crash_keeping(0)
    }

    /// Works like [`Memory::crash`], but also keeps the first `batches` unflushed batches.
    pub fn crash_keeping(&self, batches: usize) -> Memory {
        let inner = self.inner();
        let rows = match batches.min(inner.unflushed_versions.len()) {
            0 => &inner.flushed,
            kept => &inner.unflushed_versions[kept - 1],
        };
        Memory { inner: Mutex::new(Inner { flushed: rows.clone(), ..Inner::default() }) }
    }

    /// Simulates a crash. The random number `choice` selects how many unflushed batches survive, and each count is
    /// equally likely.
    pub fn crash_by(&self, choice: u64) -> Memory {
        let prefixes = self.unflushed() as u64 + 1;
        self.crash_keeping((choice % prefixes) as usize)
    }

    /// Returns the number of batches that a crash may lose.
    pub fn unflushed(&self) -> usize {
        self.inner().unflushed_versions.len()
    }

    /// Injects a fault after `after` more operations of the kind that it affects (writes, flushes or both).
    pub fn inject(&self, fault: Fault, after: u64) {
        self.inner().faults.push((after, fault));
    }

    /// Clears the simulated full-disk fault.
    pub fn free(&self) {
        self.inner().full = false;
    }

    /// Flips a bit of a stored row, both on disk and in memory. `choice`, any random number, selects the row and the
    /// bit. Returns the row's key, or `None` if there are no rows.
    pub fn flip(&self, choice: u64) -> Option<bytes::Bytes> {
        let mut inner = self.inner();
        let key = inner.current().nth_key(choice & 0xffff_ffff)?;
        inner.flip(&key, choice >> 32);
        Some(key)
    }

    /// Flips a bit of the row under `key`. Returns false if there is no such row.
    pub fn flip_row(&self, key: &[u8], bit: u64) -> bool {
        self.inner().flip(key, bit)
    }

    /// Makes reads of `key` return what is stored under `other`. Returns false unless both rows exist.
    pub fn misdirect(&self, key: &[u8], other: &[u8]) -> bool {
        let mut inner = self.inner();
        let Some(wrong) = inner.current().get(other) else { return false };
        inner.damage(key, &|_| wrong.clone())
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        // Every change is made on a copy that then replaces the original, so a panic leaves nothing half done.
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Engine for Memory {
    fn write(&self, batch: Batch) -> Result<(), Error> {
        let mut inner = self.inner();
        inner.check_faults(Fault::Write)?;
        let mut rows = inner.current().clone();
        for op in batch.ops {
            match op {
                Op::Put { key, value } => rows.put(key.clone(), checksum::with_checksum(&key, &value)),
                Op::Delete { key } => rows.delete(&key),
                Op::DeleteRange { from, to } => rows.delete_range(&from, &to),
            }
        }
        inner.unflushed_versions.push_back(rows);
        if inner.unflushed_versions.len() > UNFLUSHED_MAX
            && let Some(oldest) = inner.unflushed_versions.pop_front()
        {
            inner.flushed = oldest;
        }
        Ok(())
    }

    fn view(&self, read: &mut dyn FnMut(&dyn View)) {
        let rows = self.inner().current().clone();
        read(&Checked(rows));
    }

    fn flush(&self) -> Result<(), Error> {
        let mut inner = self.inner();
        inner.check_faults(Fault::Flush)?;
        if let Some(rows) = inner.unflushed_versions.pop_back() {
            inner.flushed = rows;
            inner.unflushed_versions.clear();
        }
        Ok(())
    }

    fn stats(&self) -> Stats {
        let inner = self.inner();
        let (rows, live_bytes) = inner.current().size();
        let unflushed_bytes = live_bytes.saturating_sub(inner.flushed.size().1);
        Stats { rows, live_bytes, unflushed_bytes, ..Stats::default() }
    }

    fn bytes_in(&self, range: Range<&[u8]>) -> u64 {
        self.inner().current().bytes_in(range)
    }
}

impl Inner {
    fn current(&self) -> &Rows {
        self.unflushed_versions.back().unwrap_or(&self.flushed)
    }

    /// Counts one operation of this kind. Fails after a fatal error, while the disk is full, or if an injected fault is
    /// due.
    fn check_faults(&mut self, kind: Fault) -> Result<(), Error> {
        if let Some(error) = &self.dead {
            return Err(error.clone());
        }
        let mut is_hit = false;
        self.faults.retain_mut(|(after, fault)| {
            let concerned = *fault == kind || *fault == Fault::Full;
            match (concerned, *after) {
                (false, _) => true,
                (true, 0) if *fault == Fault::Full => {
                    self.full = true;
                    false
                }
                (true, 0) => {
                    is_hit = true;
                    false
                }
                (true, _) => {
                    *after -= 1;
                    true
                }
            }
        });
        if is_hit {
            let error = Error::Io(format!("injected: the {kind:?} failed"));
            self.dead = Some(error.clone());
            return Err(error);
        }
        if self.full { Err(Error::Full("injected".into())) } else { Ok(()) }
    }

    fn flip(&mut self, key: &[u8], bit: u64) -> bool {
        self.damage(key, &|stored| {
            let mut broken = stored.to_vec();
            let bit = bit % (broken.len() as u64 * 8);
            broken[(bit / 8) as usize] ^= 1 << (bit % 8);
            broken.into()
        })
    }

    /// Changes the value under `key` in every state that a crash could leave.
    fn damage(&mut self, key: &[u8], change: &dyn Fn(&bytes::Bytes) -> bytes::Bytes) -> bool {
        let mut found = false;
        for rows in self.unflushed_versions.iter_mut().chain([&mut self.flushed]) {
            if let Some(stored) = rows.get(key) {
                rows.put(bytes::Bytes::copy_from_slice(key), change(&stored));
                found = true;
            }
        }
        found
    }
}
