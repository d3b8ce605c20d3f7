//! Deletes expired rows, idle sessions and acknowledged messages (P15).
//!
//! A sweep is one log entry of bounded size, and a tick starts one. While sweeps leave a *backlog* of expired rows, the
//! next starts as soon as the last is applied, and calls run in between. In addition, every [`ROWS_MAX`] expiring rows
//! that are written cause one more sweep. So the backlog shrinks however fast rows are written.

use super::batch::Batch;
use super::{Now, Shard, SpeculativeState, Step};
use crate::mutants::Mutant;
use bytes::Bytes;
use sdk::runtime::{Layered, Op, Order, Rows, expiry, grace, keys};
use sdk::{Error, Time};

/// The most expired rows that one sweep deletes. The same limit applies separately to session records.
const ROWS_MAX: usize = 256;

/// The progress of a shard's sweeps since it opened.
#[derive(Default)]
pub(super) struct Sweeps {
    /// The expiry index has no entry before this key. Deleted entries stay in the storage engine until it compacts
    /// them, and a scan from the start of the index would step over all of them in every sweep.
    resume_at: Bytes,
    backlog: Option<Backlog>,
}

#[derive(Clone, Copy)]
struct Backlog {
    /// The proposal after which the next sweep starts.
    after: u64,
    /// The number of expiring rows that were written during the backlog and have not caused a sweep yet.
    written: usize,
}

impl Sweeps {
    /// Updates the sweep state for a staged effect that adds an entry to the expiry index.
    pub(super) fn staged(&mut self, op: &Op, service: &str) {
        if let Op::Put { key, value } = op
            && value.is_empty()
            && keys::parse_due(service, key).is_some()
        {
            self.backlog.iter_mut().for_each(|backlog| backlog.written += 1);
            if *key < self.resume_at {
                self.resume_at = key.clone();
            }
        }
    }

    pub(super) fn has_backlog(&self) -> bool {
        self.backlog.is_some()
    }
}

impl Shard {
    /// Whether a backlog calls for another sweep now, without waiting for a tick.
    pub fn is_sweep_due(&self) -> bool {
        let SpeculativeState::Open { applied, .. } = self.view else { return false };
        self.sweeps.backlog.is_some_and(|backlog| backlog.after <= applied || backlog.written >= ROWS_MAX)
    }

    /// Deletes expired rows, idle sessions and acknowledged messages. Returns `None` if there are none, or if there is
    /// a backlog and the previous sweep must be applied first.
    pub fn sweep(&mut self, rows: &dyn Rows, now: Now) -> Result<Option<Step>, Error> {
        let SpeculativeState::Open { term, epoch, proposed, .. } = self.view else { return Ok(None) };
        if self.sweeps.has_backlog() && !self.is_sweep_due() {
            return Ok(None);
        }
        let backlog = match self.sweeps.backlog.take() {
            Some(Backlog { after, written }) if written >= ROWS_MAX => Backlog { after, written: written - ROWS_MAX },
            other => Backlog { after: proposed + 1, written: other.map_or(0, |backlog| backlog.written) },
        };
        let now = self.tick(now);
        // The expiry index does not say which rows have a grace, so all of them stay on disk until it ends.
        let due = grace::retention_time(rows, now.time)?;
        let (mut ops, has_more) = self.find_expired(rows, due)?;
        let sessions = self.sessions.sweep(self.shard_id.service, due, ROWS_MAX);
        self.sweeps.backlog = (has_more || sessions.len() == ROWS_MAX).then_some(backlog);
        ops.extend(sessions);
        ops.extend(self.outbox.acks(self.shard_id.service));
        if ops.is_empty() {
            return Ok(None);
        }
        let mut batch = Batch::new(epoch, proposed + 1);
        self.stage(&mut batch, ops);
        Ok(Some(self.propose(term, batch, now)))
    }

    /// Returns the deletions of the next expired rows, and whether more may have expired.
    fn find_expired(&mut self, rows: &dyn Rows, due: Time) -> Result<(Vec<Op>, bool), Error> {
        let service = self.shard_id.service;
        let due_ns = due.0 + if self.mutants.has(Mutant::SweepEarly) { 1_000_000_000 } else { 0 };
        let rest = RowsFrom { rows: &Layered { base: rows, delta: &self.staged }, first: &self.sweeps.resume_at };
        let ops = expiry::sweep(&rest, service, due_ns, ROWS_MAX)?;
        let mut entries = ops.iter().filter_map(|op| match op {
            Op::Delete { key } if keys::parse_due(service, key).is_some() => Some(key),
            _ => None,
        });
        let last = entries.nth(ROWS_MAX - 1).cloned();
        let has_more = last.is_some();
        self.sweeps.resume_at = last.unwrap_or_else(|| keys::due_until(service, due_ns).1.into());
        Ok((ops, has_more))
    }
}

/// A wrapper around [`Rows`] whose scans skip all keys before `first`.
struct RowsFrom<'a> {
    rows: &'a dyn Rows,
    first: &'a [u8],
}

impl Rows for RowsFrom<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.rows.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        let from = from.max(self.first);
        if from < to { self.rows.scan(from, to, order, limit) } else { Ok(vec![]) }
    }
}
