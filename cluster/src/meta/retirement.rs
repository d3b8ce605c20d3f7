//! Decides when a replica that the target no longer wants is retired, and says what a move waits for (P30).
//!
//! Retiring is the only step of a move that cannot be undone. Once meta records it, the group's leader may remove the
//! replica. A replica whose rows are lost, wrong or do not fit is retired at once, because no change of the facts would
//! make it useful again.

use super::Meta;
use super::differences::Difference;
use super::planning::departing;
use super::report::GroupReport;
use crate::consensus::Conf;
use crate::topology::{Placement, ReplicaStage};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// A learner counts as caught up if it lacks at most this many of the entries that its leader has applied.
const LAG_MAX: u64 = 64;

/// Retires the departing replicas that their groups can do without. `leaders` has the recent report of each group's
/// leader.
pub(super) fn retire(meta: &mut Meta, leaders: &BTreeMap<GroupId, GroupReport>) {
    let departing = departing(meta);
    let of_group = |leader| Members::of(meta, &departing, leader).map(|members| members.dispensable());
    let retired: Vec<ReplicaId> = leaders.values().filter_map(of_group).flatten().collect();
    retired.into_iter().for_each(|replica| meta.topology.retire(replica));
}

/// What keeps a group's moves from going on by themselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// These nodes are down, and must be started or removed.
    Down(BTreeSet<NodeId>),
    /// Only replicas with wrong rows would remain, so those must be replaced first.
    WrongRows,
    /// Every voter that could lead is retired, and their successors are on the same nodes. The group needs another node.
    NoFreeNode,
}

/// Returns what the moves of the group that `leader` leads wait for, if it is more than copying and time.
pub fn obstacle(
    meta: &Meta,
    departing: &BTreeSet<ReplicaId>,
    leader: &GroupReport,
    is_down: impl Fn(NodeId) -> bool,
) -> Option<Obstacle> {
    let members = Members::of(meta, departing, leader)?;
    // A surplus of wanted replicas stays for as long as any node with a replica is down.
    let is_paused = members.wanted().count() > members.size();
    let relevant = meta.topology.placed.iter().filter(|placed| is_paused || placed.group == leader.group);
    let awaited = relevant.filter(|placed| is_down(placed.node) && meta.takes_replicas(placed.node));
    let down: BTreeSet<NodeId> = awaited.map(|placed| placed.node).collect();
    let is_free = |new: &Placement| meta.topology.of(leader.group).filter(|other| other.node == new.node).count() == 1;
    let can_succeed = |new: &Placement| is_free(new) && !members.has_wrong_rows(new);
    if !down.is_empty() {
        Some(Obstacle::Down(down))
    } else if members.wanted().all(|placed| members.has_wrong_rows(placed)) {
        Some(Obstacle::WrongRows)
    } else {
        let can_go_on = members.wanted().any(can_succeed) || members.voters().any(|voter| members.can_lead(voter));
        (!can_go_on).then_some(Obstacle::NoFreeNode)
    }
}

/// A group's replicas, as meta and the group's leader describe them.
struct Members<'a> {
    meta: &'a Meta,
    departing: &'a BTreeSet<ReplicaId>,
    leader: &'a GroupReport,
    conf: &'a Conf,
}

impl<'a> Members<'a> {
    fn of(meta: &'a Meta, departing: &'a BTreeSet<ReplicaId>, leader: &'a GroupReport) -> Option<Members<'a>> {
        Some(Members { meta, departing, leader, conf: leader.leads.as_ref()? })
    }

    fn active(&self) -> impl Iterator<Item = &'a Placement> {
        self.meta.topology.active(self.leader.group)
    }

    fn wanted(&self) -> impl Iterator<Item = &'a Placement> {
        self.active().filter(|placed| !self.departing.contains(&placed.replica))
    }

    /// The voters that are not retired.
    fn voters(&self) -> impl Iterator<Item = &'a Placement> {
        self.active().filter(|placed| self.conf.votes(placed.replica))
    }

    /// The number of voters that the group will have.
    fn size(&self) -> usize {
        let takers = self.meta.nodes.iter().filter(|row| self.meta.takes_replicas(row.node));
        takers.count().min(self.meta.topology.replication.into())
    }

    /// Returns the unwanted learners, and at most one voter.
    fn dispensable(&self) -> Vec<ReplicaId> {
        let unwanted = self.active().filter(|placed| self.departing.contains(&placed.replica));
        let (mut voters, learners): (Vec<_>, Vec<_>) = unwanted.partition(|placed| self.conf.votes(placed.replica));
        voters.sort_by_key(|placed| self.is_running(placed));
        let is_being_removed =
            |placed: &Placement| placed.stage == ReplicaStage::Leaving && self.conf.votes(placed.replica);
        let is_changing = self.meta.topology.of(self.leader.group).any(is_being_removed);
        // A removal in progress may be waiting for a voter that is down, so such a voter does not wait for it in turn.
        let is_next = |voter: &Placement| !is_changing || !self.is_running(voter);
        let voter = voters.into_iter().find(|voter| is_next(voter) && self.can_do_without(voter));
        // If every voter is retired, a learner may be the only successor, or have been promoted since the report.
        let learners = learners.into_iter().filter(|_| self.voters().next().is_some());
        learners.chain(voter).map(|placed| placed.replica).collect()
    }

    /// Whether the group keeps its size, and a voter that can lead it. A running voter is not given up for one that is
    /// down.
    fn can_do_without(&self, voter: &Placement) -> bool {
        let others: Vec<&Placement> = self.voters().filter(|other| *other != voter).collect();
        let counted = others.iter().filter(|other| self.is_running(other) || !self.is_running(voter));
        // A successor that waits for its node cannot start before the voter that is down has been removed.
        let is_ready = |new: &&Placement| {
            (self.is_running(new) && self.has_caught_up(new)) || (!self.is_running(voter) && self.waits_for_node(new))
        };
        let successors = self.wanted().filter(|new| !self.conf.votes(new.replica)).filter(is_ready);
        counted.count() + successors.count() >= self.size() && others.iter().any(|other| self.can_lead(other))
    }

    fn can_lead(&self, voter: &Placement) -> bool {
        self.is_running(voter) && !self.has_wrong_rows(voter)
    }

    /// Whether the node still runs a retired voter of the group, and so cannot create the new replica yet.
    fn waits_for_node(&self, new: &Placement) -> bool {
        let mut others = self.meta.topology.of(new.group).filter(|other| other.node == new.node && *other != new);
        others.any(|other| self.conf.votes(other.replica) && self.is_running(other))
    }

    fn is_running(&self, placed: &Placement) -> bool {
        let answers = self.leader.peers.iter().any(|peer| peer.replica == placed.replica && peer.active);
        (answers || placed.replica == self.leader.replica) && !self.meta.absent.contains_key(&placed.node)
    }

    fn has_caught_up(&self, learner: &Placement) -> bool {
        let mut peers = self.leader.peers.iter().filter(|peer| peer.replica == learner.replica && !peer.snapshot);
        peers.any(|peer| peer.matched.0 > 0 && peer.matched.0 + LAG_MAX >= self.leader.applied.0)
    }

    fn has_wrong_rows(&self, placed: &Placement) -> bool {
        self.meta.differences.get(&placed.replica) == Some(&Difference::Minority)
    }
}
