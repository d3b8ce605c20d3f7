//! The leadership of each local Raft group. Any thread can read it without asking the thread that runs Raft.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use wire::ids::{GroupId, ReplicaId, Term};

/// Leadership of one group, as this node sees it.
#[derive(Debug, Default)]
pub struct Leadership {
    /// `term << 1 | sole`, where `sole` is 1 if this node is the only voter. It is 0 if this node does not lead.
    here: AtomicU64,
    /// The replica that leads; 0 = not known.
    leader: AtomicU64,
}

impl Leadership {
    /// Returns the term in which this node leads, once it has applied an entry of that term.
    pub fn term(&self) -> Option<Term> {
        match self.here.load(Ordering::Acquire) >> 1 {
            0 => None,
            term => Some(Term(term)),
        }
    }

    /// Returns the term in which this node leads as the only voter.
    ///
    /// In that case every acknowledged write is in its rows, and no other replica can be elected without its vote. So a
    /// view of the rows is linearizable if this returns the same term *after* the view was taken.
    pub fn sole_term(&self) -> Option<Term> {
        let value = self.here.load(Ordering::Acquire);
        (value & 1 == 1).then_some(Term(value >> 1))
    }

    /// The replica that leads, as far as this node's replica knows.
    pub fn leader(&self) -> Option<ReplicaId> {
        Some(ReplicaId(self.leader.load(Ordering::Acquire))).filter(|replica| replica.0 != 0)
    }

    pub(super) fn set_leader(&self, leader: Option<ReplicaId>) {
        self.leader.store(leader.map_or(0, |replica| replica.0), Ordering::Release);
    }

    pub(super) fn set(&self, leads: Option<(Term, bool)>) {
        self.here.store(leads.map_or(0, |(term, sole)| term.0 << 1 | u64::from(sole)), Ordering::Release);
    }
}

/// The leadership of every group. The set of groups is fixed when a cluster is created.
pub(super) type Leaderships = Arc<BTreeMap<GroupId, Arc<Leadership>>>;
