//! This node's view of the cluster: which nodes exist, where each group has replicas, and who leads it.

use super::budget::RetryBudget;
use crate::clock::{Clock, monotonic_now};
use crate::env::Env;
use crate::peers::Peers;
use crate::protocol::PeerResponse;
use cluster::group::Group;
use cluster::meta::Meta;
use cluster::runtime::ReplicaCell;
use sdk::Error;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tokio::sync::watch;
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};

/// One of the cluster's groups, whether or not it has a replica on this node.
#[derive(Clone)]
pub struct GroupEntry {
    pub handle: Arc<dyn Group>,
    /// The group's rows, while this node has a replica.
    pub rows: Arc<ReplicaCell>,
}

/// What every part of the router needs to find a node and to call it.
pub(crate) struct ClusterView {
    pub me: NodeId,
    pub peers: Arc<dyn Peers>,
    pub env: Arc<dyn Env>,
    pub clock: Arc<Clock>,
    pub(super) retry_budget: RetryBudget,
    groups: BTreeMap<GroupId, GroupEntry>,
    /// The metadata at start-up. It is used only for what never changes: the number of groups and their hash slots.
    initial: Arc<Meta>,
    meta: watch::Receiver<Arc<Meta>>,
    /// Leader hints from earlier calls, used when no local replica knows a group's leader. Zero means that there is no
    /// hint.
    leader_hints: BTreeMap<GroupId, AtomicU64>,
}

impl ClusterView {
    pub(crate) fn new(
        me: NodeId,
        groups: BTreeMap<GroupId, GroupEntry>,
        meta: watch::Receiver<Arc<Meta>>,
        peers: Arc<dyn Peers>,
        env: Arc<dyn Env>,
        clock: Arc<Clock>,
    ) -> ClusterView {
        let initial = meta.borrow().clone();
        let leader_hints = groups.keys().map(|group| (*group, AtomicU64::new(0))).collect();
        let retry_budget = RetryBudget::new(monotonic_now(), env.random());
        ClusterView { me, peers, env, clock, retry_budget, groups, initial, meta, leader_hints }
    }

    /// The current topology and node registry.
    pub(crate) fn meta(&self) -> Arc<Meta> {
        self.meta.borrow().clone()
    }

    /// The error that calls get until the cluster's data is migrated.
    pub(crate) fn upgrade_pending(&self) -> Option<Error> {
        self.meta.borrow().upgrade_pending()
    }

    /// All registered nodes except this one.
    pub(crate) fn other_nodes(&self) -> Vec<NodeId> {
        self.meta.borrow().nodes.iter().map(|row| row.node).filter(|node| *node != self.me).collect()
    }

    /// Whether no other node is registered.
    pub(crate) fn is_alone(&self) -> bool {
        self.meta.borrow().nodes.len() == 1
    }

    /// All groups, including the meta group.
    pub(crate) fn groups(&self) -> &BTreeMap<GroupId, GroupEntry> {
        &self.groups
    }

    pub(crate) fn group(&self, group: GroupId) -> Result<&GroupEntry, Error> {
        self.groups.get(&group).ok_or_else(no_leader)
    }

    /// The groups that own entities, which are all but the meta group.
    pub(crate) fn data_groups(&self) -> impl Iterator<Item = GroupId> {
        self.initial.topology.owners()
    }

    /// The group that owns an entity.
    pub(crate) fn group_of(&self, account: &str, service: &str, entity: &str) -> GroupId {
        self.initial.topology.group_of(account, service, entity)
    }

    pub(crate) fn has_replica(&self, group: GroupId) -> bool {
        self.groups.get(&group).is_some_and(|entry| entry.rows.replica().is_some())
    }

    pub(crate) fn leads(&self, group: GroupId) -> bool {
        self.groups.get(&group).is_some_and(|entry| entry.handle.leading().is_some())
    }

    /// The node that leads `group`, as far as this node knows.
    pub(crate) fn leader_of(&self, group: GroupId) -> Option<NodeId> {
        let handle = &self.groups.get(&group)?.handle;
        if handle.leading().is_some() {
            return Some(self.me);
        }
        let known = handle.leader().and_then(|replica| self.meta.borrow().topology.node_of(group, replica));
        // A hint that names this node is out of date, and following it would leave the call with no node to try.
        known.or_else(|| self.leader_hint(group).filter(|node| *node != self.me))
    }

    /// The leader of `group`, if it is known and is another node.
    pub(crate) fn remote_leader_of(&self, group: GroupId) -> Option<NodeId> {
        self.leader_of(group).filter(|node| *node != self.me)
    }

    /// Wraps a result for a peer. An error carries the node that the peer should try instead.
    pub(crate) fn response<T>(&self, group: GroupId, result: Result<T, Error>) -> PeerResponse<T> {
        let leader = if result.is_err() { self.remote_leader_of(group) } else { None };
        PeerResponse { result, leader }
    }

    /// Fails if this node's clock differs too much from the cluster's, or may have fallen behind it (P13).
    pub(crate) fn check_clock(&self) -> Result<(), Error> {
        self.check_clock_at(monotonic_now())
    }

    /// Like [`ClusterView::check_clock`], for a caller that has just read the monotonic time.
    pub(crate) fn check_clock_at(&self, now: Instant) -> Result<(), Error> {
        self.peers.clock_off().map_or(Ok(()), Err)?;
        self.clock.check_step()?;
        if !self.clock.is_confirmed(now) && self.needs_peer_times() {
            let detail = "this node has not learned the cluster's time from the other nodes yet";
            return Err(reasons::NO_LEADER.refuse(detail).retry_after_ms(200));
        }
        Ok(())
    }

    /// Whether the cluster's time must be learned from the other nodes, because the wall clock does not show it (P13).
    pub(crate) fn needs_peer_times(&self) -> bool {
        !self.is_alone() && self.clock.may_have_lead()
    }

    /// Records that `node` rejected a call for `group` and named `leader` as the node to try.
    pub(crate) fn on_redirect(&self, group: GroupId, node: NodeId, leader: Option<NodeId>) {
        match leader.filter(|leader| *leader != node && *leader != self.me) {
            Some(leader) => self.set_leader_hint(group, leader),
            None => self.clear_leader_hint(group, node),
        }
    }

    pub(crate) fn set_leader_hint(&self, group: GroupId, node: NodeId) {
        if let Some(hint) = self.leader_hints.get(&group) {
            hint.store(node.0, Ordering::Relaxed);
        }
    }

    /// Clears the hint if it still names `node`. A hint that names another node is newer, and stays.
    pub(crate) fn clear_leader_hint(&self, group: GroupId, node: NodeId) {
        if let Some(hint) = self.leader_hints.get(&group) {
            let _ = hint.compare_exchange(node.0, 0, Ordering::Relaxed, Ordering::Relaxed);
        }
    }

    fn leader_hint(&self, group: GroupId) -> Option<NodeId> {
        let node = self.leader_hints.get(&group)?.load(Ordering::Relaxed);
        Some(NodeId(node)).filter(|node| node.0 != 0)
    }
}

/// The error for a call that reached a node which cannot serve the group.
pub(crate) fn no_leader() -> Error {
    reasons::NO_LEADER.refuse("this node does not lead the entity's group just now").retry_after_ms(200)
}
