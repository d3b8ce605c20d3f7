//! Chooses the next node to try for a group: this node, then the likely leader, then the other replicas in turn.

use super::view::ClusterView;
use wire::ids::{GroupId, NodeId};

/// What a node must have to serve a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// The node must lead the group.
    Leader,
    /// The node must have a replica of the group. The replica gets a read index from the leader.
    Replica,
}

/// Where to make the next attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Local,
    Remote(NodeId),
    /// No candidate is left in this round. The caller waits and starts another round.
    Exhausted,
}

/// One call's search for a node that can serve one group.
pub(crate) struct NodeSearch {
    group: GroupId,
    requirement: Requirement,
    /// The nodes that failed in this round.
    tried: Vec<NodeId>,
    /// The current leader, according to the node on which the last attempt failed.
    hint: Option<NodeId>,
    /// The nodes that may have done work for the call, in any round.
    worked: Vec<NodeId>,
}

impl NodeSearch {
    pub(crate) fn new(group: GroupId, requirement: Requirement) -> NodeSearch {
        NodeSearch { group, requirement, tried: Vec::new(), hint: None, worked: Vec::new() }
    }

    pub(crate) fn next(&self, cluster: &ClusterView) -> Target {
        let is_untried = |node: &NodeId| !self.tried.contains(node);
        let can_serve = match self.requirement {
            Requirement::Leader => cluster.leads(self.group),
            Requirement::Replica => cluster.has_replica(self.group),
        };
        if can_serve && is_untried(&cluster.me) {
            return Target::Local;
        }
        let leader = cluster.leader_of(self.group);
        if self.requirement == Requirement::Leader && leader == Some(cluster.me) {
            // This node was elected and is still applying earlier entries, so no other node can be the leader.
            return Target::Exhausted;
        }
        let is_candidate = |node: &NodeId| *node != cluster.me && is_untried(node);
        let likely = [self.hint, leader].into_iter().flatten().find(is_candidate);
        let any_replica = || cluster.meta().topology.of(self.group).map(|placed| placed.node).find(is_candidate);
        likely.or_else(any_replica).map_or(Target::Exhausted, Target::Remote)
    }

    /// Records that `node` could not serve the call, and that it named `hint` as the leader.
    pub(crate) fn record_failure(&mut self, node: NodeId, hint: Option<NodeId>) {
        self.tried.push(node);
        self.hint = hint;
    }

    /// Records that `node` may have worked on the call, rather than just answering that it is not the leader.
    pub(crate) fn record_work(&mut self, node: NodeId) {
        if !self.worked.contains(&node) {
            self.worked.push(node);
        }
    }

    /// Whether `node` is the leader and has not worked on the call yet, so that sending the call there is not a retry.
    ///
    /// Searching for a leader during an election empties the retry budget. If this attempt were charged too, the
    /// waiting calls would be sent to the new leader only at the budget's refill rate, twenty a second.
    pub(crate) fn is_first_at_leader(&self, cluster: &ClusterView, node: NodeId) -> bool {
        cluster.leader_of(self.group) == Some(node) && !self.worked.contains(&node)
    }

    /// Makes every node a candidate again.
    pub(crate) fn start_round(&mut self) {
        self.tried.clear();
    }
}
