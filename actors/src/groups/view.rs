//! This node's view of the cluster: which nodes exist, where each group has replicas, and who leads it.

use super::budget::RetryBudget;
use crate::clock::{Clock, monotonic_now};
use crate::env::Env;
use crate::peers::Peers;
use crate::protocol::PeerResponse;
use crate::rows::{engine_error, regrouping};
use cluster::group::Group;
use cluster::layout::Layout;
use cluster::meta::{self, Meta, MetaError};
use cluster::runtime::{Phase, ReplicaCell};
use rand::Rng;
use sdk::Error;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use storage::replica::Rows;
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
    /// The metadata at start-up. It is used only for what never changes: the groups and their layouts.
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

    /// Whether the cluster has more than one layout.
    pub(crate) fn can_regroup(&self) -> bool {
        self.initial.layouts.is_some()
    }

    /// The layout to which calls are sent.
    pub(crate) fn layout(&self) -> Layout {
        if self.can_regroup() { self.meta.borrow().layout() } else { self.initial.layout() }
    }

    /// The layout to which a data group belongs.
    pub(crate) fn layout_of(&self, group: GroupId) -> Layout {
        self.initial.layout_of(group)
    }

    /// The groups that own entities at present.
    pub(crate) fn data_groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        self.layout().groups()
    }

    /// The group that owns an entity at present.
    pub(crate) fn group_of(&self, account: &str, service: &str, entity: &str) -> GroupId {
        self.layout().owner(account, service, entity)
    }

    /// Fails unless this node's meta says that the group serves. A group that was rebuilt without its rows has no phase
    /// that could say otherwise.
    pub(crate) fn check_serves(&self, group: GroupId) -> Result<(), Error> {
        let serves = |meta: &Meta| meta.layout().contains(group) && !meta.may_lack_decision();
        if !self.can_regroup() || serves(&self.meta.borrow()) { Ok(()) } else { Err(regrouping()) }
    }

    /// Runs `operation` again if it fails while the cluster switches to another layout.
    pub(crate) async fn across_layouts<T, F>(&self, operation: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        loop {
            let layout = self.layout();
            match operation().await {
                Err(_) if self.layout() != layout => {}
                result => return result,
            }
        }
    }

    /// Waits until this node's copy of meta meets the condition.
    pub(crate) async fn wait_for_meta(&self, condition: impl Fn(&Meta) -> bool) {
        // This fails only if the node is stopping.
        let _ = self.meta.clone().wait_for(|meta| condition(meta)).await;
    }

    /// Changes meta, on the leader of the meta group.
    pub(crate) async fn update_meta<T>(&self, change: impl FnOnce(&mut Meta) -> Result<T, String>) -> Result<T, Error> {
        let group = self.group(GroupId::META)?;
        let store = group.rows.get().ok_or_else(no_leader)?;
        let (epoch, now) = (self.env.random().random(), self.clock.now());
        match meta::update(&*group.handle, &store, epoch, now.0, change).await {
            Ok((result, _)) => Ok(result),
            Err(MetaError::Refused(why)) => Err(reasons::NOT_RUN.refuse(why)),
            Err(error) => Err(reasons::NO_LEADER.refuse(error.to_string())),
        }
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

/// Fails unless `rows`, which belong to a group of `layout`, are all the rows of its entities (P45).
pub(crate) fn check_readable(rows: &Rows<'_>, layout: Layout) -> Result<(), Error> {
    match Phase::of(rows).map_err(engine_error)? {
        Some(Phase::Serving | Phase::Frozen(_)) => Ok(()),
        None if layout.is_initial() => Ok(()),
        _ => Err(regrouping()),
    }
}
