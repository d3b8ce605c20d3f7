//! Recovers replicas whose groups have lost their quorum for good. Each is copied to another engine under a new id and
//! becomes the only replica of its group, as if it had been elected with the log that it has.
//!
//! The whole log is applied, including entries above `commit`, because any of them may have been acknowledged to a
//! client. Entries that only the lost replicas had are lost with them. This module never writes to the engines that it
//! reads from.

use super::Fatal;
use super::applier::{ReplicaApplier, encode_members};
use super::open::{OpenError, Origin, open_stores, seed};
use crate::consensus::{Committed, Conf, EntryPayload, LogTail, unapplied_tail};
use crate::meta::{self, Meta, MetaError};
use bytes::Bytes;
use std::ops::ControlFlow;
use std::sync::Arc;
use storage::log::{Entry, EntryKind, HardState, Recovered, ReplicaAppend, Start};
use storage::replica::{Applied, CHUNK_BYTES, ReplicaState, ReplicaStore, Round};
use storage::state::{Engine, Memory, Op};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Applied entries are written to the engine in batches of about this size.
const ROUND_BYTES: usize = 4 << 20;

/// The replica that the surviving node has of one group.
#[derive(Debug)]
pub struct SurvivingReplica {
    pub group: GroupId,
    pub replica: ReplicaId,
    /// The memberships that may be in force. There is at least one, and several if a change may have been committed.
    pub memberships: Vec<Conf>,
    pub applied: Start,
    /// The end of its log.
    pub last: Start,
    pub hard_state: HardState,
    tail: Vec<Entry>,
    store: ReplicaStore,
}

/// A copy of a group's rows under a new replica id. It is not a working replica yet.
#[derive(Debug)]
pub struct CopiedReplica {
    pub group: GroupId,
    pub store: ReplicaStore,
    last: Start,
}

/// A recovered replica, which is the only member of its group.
#[derive(Debug)]
pub struct SoleReplica {
    replica: ReplicaId,
    start: Start,
}

/// Returns the replicas in these engines, except those that were still waiting for their first snapshot.
pub fn surviving_replicas(engine: &Arc<dyn Engine>, recovered: &Recovered) -> Result<Vec<SurvivingReplica>, OpenError> {
    // `Joined` bootstraps nothing, and the number of groups is not used.
    let stores = open_stores(engine, recovered, Origin::Joined(0))?;
    for replica in recovered.replicas.keys() {
        let is_here = stores.values().any(|(store, _)| store.replica() == *replica);
        if !is_here && !ReplicaStore::is_destroyed(&**engine, *replica)? {
            return Err(OpenError::StateLost);
        }
    }
    let mut found = Vec::new();
    for (group, (store, conf)) in stores {
        let seed = seed(group, &store, conf, recovered)?;
        let LogTail { entries: tail, memberships } = unapplied_tail(&seed)?;
        let applied = Start { index: seed.state.applied, term: seed.state.applied_term };
        if applied.index == Index(0) {
            continue;
        }
        let last = tail.last().map_or(applied, |entry| Start { index: entry.index, term: entry.term });
        let (replica, hard_state) = (seed.replica, seed.log.hard_state);
        found.push(SurvivingReplica { group, replica, memberships, applied, last, hard_state, tail, store });
    }
    Ok(found)
}

impl SurvivingReplica {
    /// Returns the number of entries that this replica does not know to be committed.
    pub fn undecided(&self) -> u64 {
        self.last.index.0.saturating_sub(self.hard_state.commit.max(self.applied.index).0)
    }

    /// Whether it voted for itself in its newest term, which means that it led or campaigned.
    pub fn stood(&self) -> bool {
        self.hard_state.vote == self.replica
    }

    /// Reads meta from this replica of the meta group, with its whole log applied.
    pub fn meta(&self) -> Result<Meta, MetaError> {
        let scratch: Arc<dyn Engine> = Arc::new(Memory::new());
        let copy = self.copy(&scratch, ReplicaId(1)).map_err(|why| MetaError::Refused(why.to_string()))?;
        meta::read(&copy)
    }

    /// Copies the replica, with its whole log applied, to another engine under a new id.
    pub fn copy_to(&self, engine: &Arc<dyn Engine>, replica: ReplicaId) -> Result<CopiedReplica, Fatal> {
        let store = self.copy(engine, replica)?;
        let term = self.last.term.max(self.hard_state.term);
        Ok(CopiedReplica { group: self.group, store, last: Start { index: self.last.index, term } })
    }

    fn copy(&self, engine: &Arc<dyn Engine>, replica: ReplicaId) -> Result<ReplicaStore, Fatal> {
        let store = ReplicaStore::bootstrap(engine.clone(), replica, ReplicaState::default())?;
        copy_rows(self.group, &self.store, &store)?;
        apply_tail(self.group, &store, self.tail.iter())?;
        Ok(store)
    }
}

/// Replaces the state of `to` with that of `from`. It uses the snapshot format, which is checked from end to end.
pub(super) fn copy_rows(group: GroupId, from: &ReplicaStore, to: &ReplicaStore) -> Result<(), Fatal> {
    let (mut staging, mut staged) = (to.stage()?, Ok(None));
    from.snapshot(CHUNK_BYTES, &mut |chunk| {
        staged = staging.feed(chunk);
        if matches!(staged, Ok(None)) { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    to.flip(&staged?.ok_or(Fatal::NotStaged(group))?)?;
    Ok(())
}

/// Applies log entries as if they were committed. Membership changes are skipped, because recovery sets the membership.
pub(super) fn apply_tail<'a>(
    group: GroupId,
    store: &ReplicaStore,
    tail: impl Iterator<Item = &'a Entry>,
) -> Result<(), Fatal> {
    let (mut replica_applier, mut round) = (ReplicaApplier::new(store.clone()), Round::new());
    for entry in tail {
        let what = match entry.kind {
            EntryKind::Normal if !entry.data.is_empty() => EntryPayload::Entry(entry.data.clone()),
            _ => EntryPayload::Nothing,
        };
        let committed = Committed { index: entry.index, term: entry.term, what, ticket: None };
        replica_applier.apply(group, committed, &mut round, None)?;
        if round.bytes() >= ROUND_BYTES {
            std::mem::take(&mut round).write()?;
        }
    }
    Ok(round.write()?)
}

impl CopiedReplica {
    /// Creates an empty copy for a group of which no replica survived.
    pub fn empty(engine: &Arc<dyn Engine>, group: GroupId, replica: ReplicaId) -> Result<CopiedReplica, Fatal> {
        let store = ReplicaStore::bootstrap(engine.clone(), replica, ReplicaState::default())?;
        Ok(CopiedReplica { group, store, last: Start::default() })
    }

    /// Applies encoded entries from a log archive. The fencing state is copied with the rows, so an entry that the
    /// original group ignored because of its fencing token is ignored again.
    pub fn replay(&mut self, entries: Vec<Bytes>) -> Result<(), Fatal> {
        let Start { index, term } = self.last;
        let entry =
            |(index, data)| Entry { index: Index(index), term, kind: EntryKind::Normal, data, context: Bytes::new() };
        let entries: Vec<_> = (index.0 + 1..).zip(entries).map(entry).collect();
        self.last.index = Index(index.0 + entries.len() as u64);
        apply_tail(self.group, &self.store, entries.iter())
    }

    /// Makes the copy the only member of its group, at an index and a term beyond those of the surviving replica. `ops`
    /// are applied to its rows last.
    pub fn close(self, ops: Vec<Op>) -> Result<SoleReplica, Fatal> {
        let CopiedReplica { group, store, last } = self;
        let (replica, conf) = (store.replica(), Conf::of_voters([store.replica()]));
        let start = Start { index: Index(last.index.0 + 1), term: Term(last.term.0 + 1) };
        let conf_state = Some(encode_members(group, &conf));
        let mut round = Round::new();
        round.apply(&store, Applied { index: start.index, term: start.term, conf_state }, ops);
        round.write()?;
        Ok(SoleReplica { replica, start })
    }
}

impl SoleReplica {
    /// Returns the write that starts its empty log.
    pub fn log(&self) -> ReplicaAppend {
        let SoleReplica { replica, start } = *self;
        let hard_state = HardState { term: start.term, vote: ReplicaId(0), commit: start.index };
        ReplicaAppend {
            replica,
            reset: Some(start),
            entries: Vec::new(),
            hard_state: Some(hard_state),
            purge: None,
            destroy: false,
        }
    }
}

#[cfg(test)]
mod tests;
