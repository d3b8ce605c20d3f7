//! The `Storage` of raft-rs. It keeps all live log entries of a replica in memory, so the log engine is read only when
//! the replica opens.

use super::convert::{conf_to_raft, entry_to_log};
use super::outgoing::SnapshotCache;
use super::seed::Conf;
use bytes::Bytes;
use raft::eraftpb as pb;
use raft::{Error, GetEntriesContext, RaftState, Storage, StorageError};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use storage::log::{Entry, Start};
use wire::ids::{Index, ReplicaId, Term};

/// The memory that an entry uses in addition to its data.
const ENTRY_OVERHEAD: usize = 128;

/// A replica's log in memory. It includes every entry after `cut` that was handed to the log engine, synced or not
/// (Raft §1.4).
pub(super) struct Memory {
    /// The position before the first entry. raft-rs may ask for its term at any time (Raft §1, `Storage`).
    cut: Start,
    entries: VecDeque<pb::Entry>,
    /// For each entry, the memory of all entries before it, including those that were purged since the replica opened.
    offsets: VecDeque<usize>,
    /// The offset that the next entry will get.
    end: usize,
    /// raft-rs reads this once, when the replica opens.
    initial: RaftState,
    /// The snapshot to return when raft-rs asks for one. It is in a `RefCell` because raft-rs asks through `&self`.
    pub(super) snapshot_cache: RefCell<SnapshotCache>,
}

fn cost(entry: &pb::Entry) -> usize {
    entry.data.len() + entry.context.len() + ENTRY_OVERHEAD
}

impl Memory {
    pub(super) fn new(cut: Start, entries: Vec<pb::Entry>, hard_state: pb::HardState, conf: &Conf) -> Memory {
        let initial = RaftState::new(hard_state, conf_to_raft(conf));
        let (offsets, snapshot_cache) = (VecDeque::new(), RefCell::default());
        let mut memory = Memory { cut, entries: VecDeque::new(), offsets, end: 0, initial, snapshot_cache };
        entries.into_iter().for_each(|entry| memory.push(entry));
        memory
    }

    fn push(&mut self, entry: pb::Entry) {
        self.offsets.push_back(self.end);
        self.end += cost(&entry);
        self.entries.push_back(entry);
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes_after(0)
    }

    /// Returns the memory of the entries after `index`.
    pub(super) fn bytes_after(&self, index: u64) -> usize {
        let position = index.saturating_sub(self.start()) as usize;
        self.offsets.get(position).map_or(0, |offset| self.end - offset)
    }

    /// Returns the earliest index after which the entries use at most `bytes`.
    pub(super) fn index_before_last(&self, bytes: usize) -> u64 {
        self.start() + self.offsets.partition_point(|offset| self.end - offset > bytes) as u64
    }

    /// Returns the index before the first entry.
    pub(super) fn start(&self) -> u64 {
        self.cut.index.0
    }

    pub(super) fn last(&self) -> u64 {
        self.cut.index.0 + self.entries.len() as u64
    }

    fn position(&self, index: u64) -> usize {
        (index - self.cut.index.0 - 1) as usize
    }

    /// Truncates the log from the index of the first of `entries`, then appends them (Raft §1.4).
    pub(super) fn append(&mut self, entries: &[pb::Entry]) {
        let Some(first) = entries.first() else { return };
        assert!(
            first.index > self.cut.index.0,
            "entry {} lies before the log's start {}",
            first.index,
            self.cut.index.0
        );
        assert!(first.index <= self.last() + 1, "entry {} leaves a gap after {}", first.index, self.last());
        let kept = self.position(first.index);
        self.end -= self.bytes_after(first.index - 1);
        self.entries.truncate(kept);
        self.offsets.truncate(kept);
        entries.iter().for_each(|entry| self.push(entry.clone()));
    }

    /// Drops all entries and restarts the log after `start`, when a snapshot is installed (Raft §3).
    pub(super) fn reset(&mut self, start: Start) {
        self.cut = start;
        self.entries.clear();
        self.offsets.clear();
    }

    /// Returns the position up to which the log must be purged so that at most `keep` bytes remain. It is never beyond
    /// `limit`.
    pub(super) fn purge_point(&self, keep: usize, limit: u64) -> Option<Start> {
        let mut left = self.bytes();
        let mut point = None;
        for entry in self.entries.iter().take_while(|entry| entry.index <= limit) {
            if left <= keep {
                break;
            }
            left -= cost(entry);
            point = Some(Start { index: Index(entry.index), term: Term(entry.term) });
        }
        point
    }

    /// Drops the entries up to and including `point`.
    pub(super) fn purge(&mut self, point: Start) {
        while self.entries.front().is_some_and(|entry| entry.index <= point.index.0) {
            self.entries.pop_front();
            self.offsets.pop_front();
        }
        self.cut = point;
    }

    /// Returns the entries after `index`.
    pub(super) fn after(&self, index: u64) -> Vec<Entry> {
        self.entries.iter().filter(|entry| entry.index > index).map(entry_to_log).collect()
    }

    /// Whether an entry after `index` changes the members.
    pub(super) fn has_change_after(&self, index: u64) -> bool {
        let mut later = self.entries.iter().rev().take_while(|entry| entry.index > index);
        later.any(|entry| entry.get_entry_type() != pb::EntryType::EntryNormal)
    }

    /// Returns the index of the first entry, and the entries in `indexes` that are still in memory. It stops at
    /// `bytes_max`, but not before it has two entries. Membership changes are returned with empty data.
    pub(super) fn slice(&self, indexes: RangeInclusive<u64>, bytes_max: usize) -> (Index, Vec<(Term, Bytes)>) {
        let first = (self.cut.index.0 + 1).max(*indexes.start());
        let (mut bytes, mut found) = (0, Vec::new());
        for entry in self.entries.range(self.position(first).min(self.entries.len())..) {
            bytes += cost(entry);
            if entry.index > *indexes.end() || bytes > bytes_max && found.len() >= 2 {
                break;
            }
            let is_normal = entry.get_entry_type() == pb::EntryType::EntryNormal;
            found.push((Term(entry.term), if is_normal { entry.data.clone() } else { Bytes::new() }));
        }
        (Index(first), found)
    }

    pub(super) fn entries_to_log(entries: &[pb::Entry]) -> Vec<Entry> {
        entries.iter().map(entry_to_log).collect()
    }
}

impl Storage for Memory {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial.clone())
    }

    /// Returns at least one entry, however small `max_size` is (Raft §1, `Storage`). All entries are in memory, so none
    /// is ever temporarily unavailable.
    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<pb::Entry>> {
        if low <= self.cut.index.0 {
            return Err(Error::Store(StorageError::Compacted));
        }
        assert!(high <= self.last() + 1, "entries up to {high} were requested, but the log ends at {}", self.last());
        let max = max_size.into().unwrap_or(u64::MAX);
        let mut size = 0u64;
        let mut out = Vec::new();
        for entry in self.entries.range(self.position(low)..self.position(high)) {
            size = size.saturating_add(cost(entry) as u64);
            if size > max && !out.is_empty() {
                break;
            }
            out.push(entry.clone());
        }
        Ok(out)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index == self.cut.index.0 {
            return Ok(self.cut.term.0);
        }
        if index < self.cut.index.0 {
            return Err(Error::Store(StorageError::Compacted));
        }
        match self.entries.get(self.position(index)) {
            Some(entry) => Ok(entry.term),
            None => Err(Error::Store(StorageError::Unavailable)),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.cut.index.0 + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last())
    }

    /// Returns the cached snapshot if it is suitable, and otherwise records the request. raft-rs will ask again
    /// (Raft §3).
    fn snapshot(&self, request_index: u64, to: u64) -> raft::Result<pb::Snapshot> {
        let needed = request_index.max(self.cut.index.0);
        let found = self.snapshot_cache.borrow_mut().take_for(ReplicaId(to), needed);
        found.ok_or(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
    }
}
