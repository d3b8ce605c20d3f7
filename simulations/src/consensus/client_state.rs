//! What the clients of the consensus world can do, and what they wait for.

use cluster::consensus::{Conf, Ticket};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, Index, ReplicaId};

/// What a client does next.
pub enum ClientAction {
    Write,
    Read,
    LeaseRead,
    Change,
    Transfer,
}

/// The state of the simulated clients.
#[derive(Default)]
pub struct Clients {
    next_ticket: u64,
    pub(super) writes: BTreeMap<Ticket, (usize, GroupId)>,
    pub(super) reads: BTreeMap<Ticket, (usize, GroupId, Index)>,
    pub(super) changes: BTreeMap<Ticket, usize>,
    /// Replicas that have been created but are not members yet.
    pub(super) waiting: BTreeSet<(GroupId, ReplicaId)>,
    /// Former members, each with the index at which it was removed.
    pub(super) removed: BTreeMap<(GroupId, ReplicaId), Index>,
    pub quiet: bool,
    pub refused: u64,
}

impl Clients {
    pub(super) fn ticket(&mut self) -> Ticket {
        self.next_ticket += 1;
        Ticket(self.next_ticket)
    }

    /// Records an applied membership change, as the meta group would observe it.
    pub fn membership(&mut self, group: GroupId, before: &Conf, after: &Conf, index: Index) {
        let members = |conf: &Conf| -> BTreeSet<ReplicaId> {
            [&conf.voters, &conf.voters_outgoing, &conf.learners, &conf.learners_next]
                .into_iter()
                .flatten()
                .copied()
                .collect()
        };
        let (before, after) = (members(before), members(after));
        for joined in &after {
            self.waiting.remove(&(group, *joined));
        }
        for left in before.difference(&after) {
            self.removed.entry((group, *left)).or_insert(index);
        }
    }
}
