//! Decides which groups a node can still use, based on which nodes it has recently received traffic from (P22).
//!
//! Each group is evaluated separately, so a group that has lost its quorum stops no other. That includes the meta
//! group.

use crate::meta::Meta;
use crate::meta::eviction::Electorates;
use crate::topology::Placement;
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Why a node cannot use a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutOff {
    /// The node is in contact with too few of the group's voters, but can still use other groups.
    Group,
    /// The node is in contact with too few nodes to use any group, or to renew its lease (P29).
    Node,
}

/// What a node knows about its contact with the others.
pub struct Contact<'a> {
    pub me: NodeId,
    pub meta: &'a Meta,
    /// Whether traffic from a node arrived recently. It is always true for the local node.
    pub hears: &'a dyn Fn(NodeId) -> bool,
    /// The leader of a group, as far as the local replica knows.
    pub leader: &'a dyn Fn(GroupId) -> Option<ReplicaId>,
    pub has_lease: &'a dyn Fn() -> bool,
}

impl Contact<'_> {
    /// Whether the node is in contact with the group's leader, or with enough replicas to elect one. The meta group
    /// records changes of voters with a short delay, so a majority of all the group's replicas is enough too.
    pub fn reaches(&self, group: GroupId) -> bool {
        let topology = &self.meta.topology;
        let hears_most = |counts: &dyn Fn(&&Placement) -> bool| {
            let counted = topology.of(group).filter(|placed| counts(placed));
            counted.clone().filter(|placed| (self.hears)(placed.node)).count() * 2 > counted.count()
        };
        // Ignore a recorded set of voters that names no other node. If this node were still the only voter, it would be
        // the leader. Otherwise the record is out of date, and stays so for as long as the meta group has no quorum.
        let has_others = |set: &&BTreeSet<ReplicaId>| {
            topology.of(group).any(|placed| placed.node != self.me && set.contains(&placed.replica))
        };
        let mut recorded = self.meta.voters.iter().flat_map(|voters| voters.sets()).filter(has_others);
        (self.leader)(group).and_then(|replica| topology.node_of(group, replica)).is_some_and(self.hears)
            || hears_most(&|_| true)
            || recorded.any(|set| hears_most(&|placed| set.contains(&placed.replica)))
    }

    /// Returns why calls to the group cannot succeed through this node, if they cannot.
    pub fn cut_off(&self, group: GroupId) -> Option<CutOff> {
        let can_renew = || Electorates::of(self.meta, &BTreeSet::new()).prevails(self.hears);
        if self.reaches(group) {
            // A node without a lease is not cut off if it can get one, as is the case just after a start.
            return (!(self.has_lease)() && !can_renew()).then_some(CutOff::Node);
        }
        let reaches_any = self.meta.layout().groups().any(|other| self.reaches(other));
        Some(if reaches_any && can_renew() { CutOff::Group } else { CutOff::Node })
    }
}
