//! The ledger is the log's in-memory index. For each replica it holds the first and last index, the terms and the
//! segments that contain the entries, but not the entries themselves.
//!
//! Appends and replay check the same rules. An append that breaks one is rejected before any byte is written, and a
//! replay that finds one broken reports damage.

use super::batch::{Entry, HardState, ReplicaAppend, Start};
use std::collections::BTreeMap;
use wire::ids::{Index, ReplicaId};

/// Consecutive entries of one term. A run ends where the next one begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub first: u64,
    pub term: u64,
}

/// Consecutive entries in one segment. Segment 0 stands for a freed segment, and occurs only during replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Extent {
    pub first: u64,
    pub last: u64,
    pub segment: u64,
}

/// The placeholder segment number for entries whose segment was freed.
pub(super) const FREED_SEGMENT: u64 = 0;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ReplicaLog {
    pub start: Start,
    pub hard: HardState,
    last: u64,
    runs: Vec<Run>,
    extents: Vec<Extent>,
}

/// A rule of the log that an append (or a record on disk) breaks.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{replica}: {what}")]
pub struct RuleViolation {
    pub replica: ReplicaId,
    pub what: String,
}

impl ReplicaLog {
    /// Builds a replica's log from a checkpoint. Its entries are assumed to be in freed segments, until later records
    /// give them a new location.
    pub(super) fn from_checkpoint(start: Start, hard: HardState, last: u64, runs: Vec<Run>) -> ReplicaLog {
        let freed = Extent { first: start.index.0 + 1, last, segment: FREED_SEGMENT };
        let extents = if last > start.index.0 { vec![freed] } else { Vec::new() };
        ReplicaLog { start, hard, last, runs, extents }
    }

    /// Returns whether a checkpoint describes the same log.
    pub(super) fn agrees(&self, checkpoint_log: &ReplicaLog) -> bool {
        (self.start, self.hard, self.last, &self.runs)
            == (checkpoint_log.start, checkpoint_log.hard, checkpoint_log.last, &checkpoint_log.runs)
    }

    pub(super) fn last(&self) -> Index {
        Index(self.last)
    }

    pub(super) fn runs(&self) -> &[Run] {
        &self.runs
    }

    pub(super) fn extents(&self) -> &[Extent] {
        &self.extents
    }

    /// Returns the term of the log's start or of a live entry, and `None` for any other index.
    pub(super) fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.start.index.0 {
            return Some(self.start.term.0);
        }
        if index < self.start.index.0 || index > self.last {
            return None;
        }
        let after = self.runs.partition_point(|run| run.first <= index);
        after.checked_sub(1).map(|at| self.runs[at].term)
    }

    /// Applies an append whose entries are stored in `segment`. After an error, `self` must be discarded.
    pub(super) fn apply(&mut self, append: &ReplicaAppend, segment: u64) -> Result<(), String> {
        if let Some(start) = append.reset {
            self.start = start;
            self.last = start.index.0;
            self.runs.clear();
            self.extents.clear();
        }
        self.append_entries(&append.entries, segment)?;
        if let Some(hard) = append.hard_state {
            let old = self.hard;
            if hard.term < old.term {
                return Err(format!("the hard state's term falls from {} to {}", old.term, hard.term));
            }
            if hard.term == old.term && old.vote.0 != 0 && hard.vote != old.vote {
                return Err(format!("the vote in term {} changes from {} to {}", hard.term, old.vote, hard.vote));
            }
            self.hard = hard;
        }
        if let Some(purge) = append.purge {
            self.purge(purge)?;
        }
        Ok(())
    }

    fn append_entries(&mut self, entries: &[Entry], segment: u64) -> Result<(), String> {
        let Some(first) = entries.first().map(|entry| entry.index.0) else { return Ok(()) };
        if first <= self.start.index.0 {
            return Err(format!("the new entries begin at @{first}, but the log starts after {}", self.start.index));
        }
        if first > self.last + 1 {
            return Err(format!("the new entries begin at @{first}, but the log ends at @{}", self.last));
        }
        self.truncate_from(first);
        let mut term = self.term_at(self.last).unwrap_or_default();
        for (entry, index) in entries.iter().zip(first..) {
            if entry.index.0 != index {
                return Err(format!("found entry {} where @{index} was expected", entry.index));
            }
            if entry.term.0 < term {
                return Err(format!("the term falls from t{term} to {} at @{index}", entry.term));
            }
            if entry.term.0 > term || self.runs.is_empty() {
                term = entry.term.0;
                self.runs.push(Run { first: index, term });
            }
        }
        self.last = first + entries.len() as u64 - 1;
        match self.extents.last_mut() {
            Some(extent) if extent.segment == segment && extent.last + 1 == first => extent.last = self.last,
            _ => self.extents.push(Extent { first, last: self.last, segment }),
        }
        Ok(())
    }

    fn truncate_from(&mut self, first: u64) {
        self.last = first - 1;
        self.runs.retain(|run| run.first < first);
        self.extents.retain(|extent| extent.first < first);
        if let Some(extent) = self.extents.last_mut() {
            extent.last = extent.last.min(first - 1);
        }
    }

    fn purge(&mut self, to: Start) -> Result<(), String> {
        let index = to.index.0;
        if index < self.start.index.0 {
            return Ok(());
        }
        match self.term_at(index) {
            None => return Err(format!("cannot purge up to @{index}: the log ends at @{}", self.last)),
            Some(term) if term != to.term.0 => {
                return Err(format!("cannot purge up to @{index} in term {}: that entry has term t{term}", to.term));
            }
            Some(_) => {}
        }
        self.start = to;
        let covering = self.runs.partition_point(|run| run.first <= index + 1);
        self.runs.drain(..covering.saturating_sub(1));
        if index == self.last {
            self.runs.clear();
        } else if let Some(run) = self.runs.first_mut() {
            run.first = run.first.max(index + 1);
        }
        self.extents.retain(|extent| extent.last > index);
        if let Some(extent) = self.extents.first_mut() {
            extent.first = extent.first.max(index + 1);
        }
        Ok(())
    }

    /// Records that entries were rewritten unchanged into `segment`, so that their old segment can be freed.
    pub(super) fn moved(&mut self, entries: &[Entry], segment: u64) -> Result<(), String> {
        for entry in entries {
            let index = entry.index.0;
            if index <= self.start.index.0 || self.term_at(index) != Some(entry.term.0) {
                return Err(format!("the moved entry {} of term {} is not in the log", entry.index, entry.term));
            }
        }
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return Ok(()) };
        let (first, last) = (first.index.0, last.index.0);
        let mut extents = Vec::with_capacity(self.extents.len() + 2);
        for extent in &self.extents {
            if extent.first < first {
                extents.push(Extent { last: extent.last.min(first - 1), ..*extent });
            }
            if extent.last > last {
                extents.push(Extent { first: extent.first.max(last + 1), ..*extent });
            }
        }
        extents.push(Extent { first, last, segment });
        extents.sort_by_key(|extent| extent.first);
        self.extents = extents;
        Ok(())
    }
}

/// The logs of all of the node's replicas.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    pub replicas: BTreeMap<ReplicaId, ReplicaLog>,
}

/// Changes that take effect once they are durable. `None` means that the replica is destroyed.
pub(super) type Staged = BTreeMap<ReplicaId, Option<ReplicaLog>>;

impl Ledger {
    /// Computes the state of the affected replicas after the appends, without changing the ledger.
    pub(super) fn stage<'a>(
        &self,
        appends: impl Iterator<Item = &'a ReplicaAppend>,
        segment: u64,
    ) -> Result<Staged, RuleViolation> {
        let mut staged = Staged::new();
        for append in appends {
            let replica = append.replica;
            let slot = staged.entry(replica).or_insert_with(|| self.replicas.get(&replica).cloned());
            let log = slot.get_or_insert_default();
            log.apply(append, segment).map_err(|what| RuleViolation { replica, what })?;
            if append.destroy {
                *slot = None;
            }
        }
        Ok(staged)
    }

    pub(super) fn commit(&mut self, staged: Staged) {
        for (replica, log) in staged {
            match log {
                Some(log) => self.replicas.insert(replica, log),
                None => self.replicas.remove(&replica),
            };
        }
    }

    /// Returns the oldest segment that holds a live entry.
    pub(super) fn oldest_live(&self) -> Option<u64> {
        self.replicas.values().flat_map(|log| log.extents()).map(|extent| extent.segment).min()
    }

    /// Returns the number of live entries in a segment.
    pub(super) fn live_in(&self, segment: u64) -> u64 {
        let extents = self.replicas.values().flat_map(|log| log.extents());
        extents.filter(|extent| extent.segment == segment).map(|extent| extent.last - extent.first + 1).sum()
    }
}
