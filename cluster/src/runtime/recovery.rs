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
use std::ops::ControlFlow;
use std::sync::Arc;
use storage::log::{Entry, EntryKind, HardState, Recovered, ReplicaAppend, Start};
use storage::replica::{Applied, CHUNK_BYTES, ReplicaState, ReplicaStore, Round};
use storage::state::{Engine, Memory, Op};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Rows are written once entries have gathered as many bytes.
const ROUND_BYTES: usize = 4 << 20;

/// What a node holds of one group.
#[derive(Debug)]
pub struct SurvivingReplica {
    pub group: GroupId,
    pub replica: ReplicaId,
    /// Who decides in its group, as far as it knows. Several where a change may or may not be committed; never none.
    pub memberships: Vec<Conf>,
    pub applied: Start,
    /// The end of its log.
    pub last: Start,
    pub hard_state: HardState,
    tail: Vec<Entry>,
    store: ReplicaStore,
}

/// All rows of a group, under a replica id of their own; no replica yet.
#[derive(Debug)]
pub struct CopiedReplica {
    pub group: GroupId,
    pub store: ReplicaStore,
    last: Start,
}

/// A replica that is all there is of its group.
#[derive(Debug)]
pub struct SoleReplica {
    replica: ReplicaId,
    start: Start,
}

/// The replicas in these engines that have rows. One that still waited for its first snapshot has nothing to go on from.
pub fn surviving_replicas(engine: &Arc<dyn Engine>, recovered: &Recovered) -> Result<Vec<SurvivingReplica>, OpenError> {
    // None is founded, of however many groups.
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
    /// Entries that may or may not have been committed, as far as this replica knows.
    pub fn undecided(&self) -> u64 {
        self.last.index.0.saturating_sub(self.hard_state.commit.max(self.applied.index).0)
    }

    /// It asked for votes in its newest term: it led, or tried to.
    pub fn stood(&self) -> bool {
        self.hard_state.vote == self.replica
    }

    /// Meta, if this is a replica of it, with all of its log.
    pub fn meta(&self) -> Result<Meta, MetaError> {
        let scratch: Arc<dyn Engine> = Arc::new(Memory::new());
        let copy = self.copy(&scratch, ReplicaId(1)).map_err(|why| MetaError::Refused(why.to_string()))?;
        meta::read(&copy)
    }

    /// Begins to make it the only replica of its group in another engine.
    pub fn inherit(&self, engine: &Arc<dyn Engine>, replica: ReplicaId) -> Result<CopiedReplica, Fatal> {
        let store = self.copy(engine, replica)?;
        let term = self.last.term.max(self.hard_state.term);
        Ok(CopiedReplica { group: self.group, store, last: Start { index: self.last.index, term } })
    }

    fn copy(&self, engine: &Arc<dyn Engine>, replica: ReplicaId) -> Result<ReplicaStore, Fatal> {
        let store = ReplicaStore::bootstrap(engine.clone(), replica, ReplicaState::default())?;
        // As a snapshot goes from node to node: checked from end to end.
        let (mut staging, mut staged) = (store.stage()?, Ok(None));
        self.store.snapshot(CHUNK_BYTES, &mut |chunk| {
            staged = staging.feed(chunk);
            if matches!(staged, Ok(None)) { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        store.flip(&staged?.ok_or(Fatal::NotStaged(self.group))?)?;
        let (mut replica_applier, mut round) = (ReplicaApplier::new(store.clone()), Round::new());
        for entry in &self.tail {
            let what = match entry.kind {
                EntryKind::Normal if !entry.data.is_empty() => EntryPayload::Entry(entry.data.clone()),
                // Who belongs to the group from now on is not decided by its log.
                _ => EntryPayload::Nothing,
            };
            let committed = Committed { index: entry.index, term: entry.term, what, ticket: None };
            replica_applier.apply(self.group, committed, &mut round, None)?;
            if round.bytes() >= ROUND_BYTES {
                std::mem::take(&mut round).write()?;
            }
        }
        round.write()?;
        Ok(store)
    }
}

impl CopiedReplica {
    /// The only replica of a group of which nothing is left.
    pub fn empty(engine: &Arc<dyn Engine>, group: GroupId, replica: ReplicaId) -> Result<CopiedReplica, Fatal> {
        let store = ReplicaStore::bootstrap(engine.clone(), replica, ReplicaState::default())?;
        Ok(CopiedReplica { group, store, last: Start::default() })
    }

    /// From here on the group is this replica: at an index and in a term that none before was in. `ops` go into its rows as the
    /// last of all.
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
    /// Where its log begins, empty.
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
