//! The periodic tasks of a member: following meta, reconciling replicas and group memberships, reporting, and
//! registering.

use super::{Member, MemberState, RegistrationBlocker};
use crate::consensus::{GroupView, Input, Role};
use crate::exclusions::Exclusion;
use crate::group::Group;
use crate::meta::reconciler::{self, MembershipAction};
use crate::meta::request::{GroupReport, MetaRequest, MetaResponse, Report};
use crate::meta::{self, Meta, MetaError};
use crate::runtime;
use crate::topology::{Placement, ReplicaStage};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::time::MissedTickBehavior;
use wire::ids::{GroupId, NodeId};

/// How often replicas and group memberships are reconciled.
const TICK: Duration = Duration::from_millis(100);
/// How often the state is flushed while the removal of a replica is waiting for a flush.
const FLUSH: Duration = Duration::from_secs(1);
/// How often the node deletes interrupted snapshots that were not resumed.
const SWEEP: Duration = Duration::from_secs(1);
/// How often the node reports to the meta leader.
const REPORT: Duration = Duration::from_millis(500);
/// How often a node without a meta replica asks for a newer version.
const FETCH: Duration = Duration::from_millis(500);
/// How often registration is retried.
const REGISTER: Duration = Duration::from_millis(300);

impl Member {
    /// Runs the member's tasks until the future is dropped.
    pub async fn run(self) {
        let inner = self.inner;
        let followed = follow(inner.clone());
        let reconciled = reconcile(inner.clone());
        let registered = register(inner.clone());
        let controlled = super::controller_task::run(inner.clone());
        let trusted = super::secrets::follow(inner.clone());
        let compared = super::clock::keep(inner.clone());
        let reported = report(inner);
        tokio::join!(compared, followed, reconciled, registered, controlled, trusted, reported);
    }
}

fn every(period: Duration) -> tokio::time::Interval {
    let mut every = tokio::time::interval(period);
    every.set_missed_tick_behavior(MissedTickBehavior::Delay);
    every
}

/// Keeps meta up to date, from the local replica if there is one and otherwise from other nodes.
async fn follow(inner: Arc<MemberState>) {
    let (mut ticker, mut applied, mut fetched) = (every(TICK), None, Instant::now());
    loop {
        ticker.tick().await;
        if let Some((_, store)) = inner.meta_replica() {
            let state = store.state();
            let now = Some((store.replica(), state.generation, state.applied));
            if now != applied {
                applied = now;
                match meta::read(&store) {
                    Ok(meta) => inner.adopt_meta(&meta),
                    // A new replica has no rows yet.
                    Err(MetaError::Missing(_)) => tracing::debug!("the local meta replica is still empty"),
                    Err(error) => tracing::error!(%error, "could not read the local meta replica"),
                }
            }
        } else if fetched.elapsed() >= FETCH {
            fetched = Instant::now();
            inner.fetch().await;
        }
    }
}

impl MemberState {
    /// Adopts `meta` if it is newer than the current version. It is saved to disk first, because this node creates
    /// replicas according to it.
    pub(super) fn adopt_meta(&self, meta: &Meta) {
        let held = self.adopting.lock().unwrap_or_else(PoisonError::into_inner);
        if meta.version() > self.current_meta().version() {
            self.replace_meta(&held, meta);
        }
    }

    /// Saves and publishes meta under the lock `adopting`. Returns false if it could not be saved.
    pub(super) fn replace_meta(&self, _adopting: &MutexGuard<'_, ()>, meta: &Meta) -> bool {
        if let Err(error) = (self.parts.save)(meta) {
            tracing::error!(%error, "could not save the cluster metadata for the next start");
            return false;
        }
        if meta.active > self.current_meta().active {
            tracing::info!(active = %meta.active, "all nodes support a newer format; the cluster uses it from now on");
            // The request fails only if the node is stopping.
            let _ = (self.send_request)(runtime::LoopRequest::Input(Input::ActiveFormat(meta.active)));
        }
        self.network.set_active_format(meta.active);
        self.meta.send_replace(Arc::new(meta.clone()));
        self.network.set_peers(self.others(meta));
        true
    }

    /// Builds this node's report from the views of its replicas.
    pub(super) fn report_of(&self, version: u64, views: Vec<GroupView>) -> Report {
        let groups = views.into_iter().map(GroupReport::of).collect();
        Report { node: self.me(), version, yields: self.exclusions.list(), groups, incoming: self.receiver.incoming() }
    }

    pub(super) fn others(&self, meta: &Meta) -> Vec<NodeId> {
        meta.nodes.iter().map(|row| row.node).filter(|node| *node != self.me()).collect()
    }

    /// Asks one node for a newer version of meta, preferring a node that holds a meta replica.
    async fn fetch(&self) {
        self.fetch_from(1).await;
    }

    /// Asks one node after another until one has a newer version of meta. Asking only the known meta replicas is not
    /// enough, because all of them may have left the meta group and stopped receiving updates.
    async fn search(&self) {
        self.fetch_from(usize::MAX).await;
    }

    async fn fetch_from(&self, most: usize) {
        let meta = self.current_meta();
        let request = MetaRequest::Get { newer_than: meta.version() };
        let Ok(body) = wire::codec::encode(&request).map(Bytes::from) else { return };
        let holders = meta.topology.of(GroupId::META).map(|placed| placed.node);
        let heard = |node: &NodeId| self.network.heard(*node).is_some_and(|silent| silent < FETCH * 2);
        let mut asked = BTreeSet::from([self.me()]);
        // All nodes in our copy of meta may have been removed. Nodes that joined later connect to this one, and gossip
        // has their addresses.
        let connected = self.network.states().into_iter().map(|state| state.node);
        let nodes: Vec<NodeId> =
            holders.chain(self.others(&meta)).chain(connected).filter(|node| asked.insert(*node)).collect();
        for node in nodes.into_iter().filter(heard).take(most) {
            if let Ok(MetaResponse::Meta(Some(newer))) = self.call(node, &body).await {
                return self.adopt_meta(&newer);
            }
        }
    }
}

/// Reconciles the local replicas, and the membership of the groups led here, with the placement in meta.
async fn reconcile(inner: Arc<MemberState>) {
    let (mut ticker, mut flushed, mut swept) = (every(TICK), Instant::now(), Instant::now());
    loop {
        ticker.tick().await;
        let meta = inner.current_meta();
        inner.update_disk_pressure(&meta);
        inner.check_links();
        inner.reconcile_replicas(&meta).await;
        if flushed.elapsed() >= FLUSH {
            flushed = Instant::now();
            inner.flush_removals(&meta);
        }
        if swept.elapsed() >= SWEEP {
            swept = Instant::now();
            inner.sweep().await;
        }
        if !inner.handles.values().any(|handle| handle.leading().is_some()) {
            continue;
        }
        let (mut pressure, mut fully_replicated) = (0, true);
        for view in inner.group_views().await.into_iter().filter(|view| view.role == Role::Leader) {
            pressure = pressure.max(view.pressure);
            fully_replicated &= view.copies() >= usize::from(meta.topology.replication);
            // Use the newest meta for each group, so that a report with a newer version of meta already reflects every
            // change that this node made under an older version.
            inner.reconcile_group(&inner.current_meta(), &view);
        }
        inner.network.set_snapshot_pressure(pressure, fully_replicated);
    }
}

impl MemberState {
    fn check_links(&self) {
        let is_poor = self.current_meta().active >= wire::Format::V6 && self.network.is_poorly_linked();
        if self.exclusions.set(Exclusion::Network, is_poor) && is_poor {
            tracing::warn!("all links of this node are unreliable, so it transfers its leaderships");
        }
    }

    /// Requests a flush for groups that have removed a replica. The replica may be deleted only once a quorum has
    /// flushed its removal.
    fn flush_removals(&self, meta: &Meta) {
        let leaving = meta.topology.placed.iter().filter(|placed| placed.stage == ReplicaStage::Leaving);
        // Request the flush only after the removal is applied. Needless flushes are expensive, because every few
        // flushes trigger a compaction.
        let has_left = |placed: &&Placement| {
            let store = self.slots.get(&placed.group).and_then(|slot| slot.get());
            store.is_some_and(|store| {
                runtime::members(&store.state()).is_ok_and(|(_, conf)| !conf.contains(placed.replica))
            })
        };
        let groups: BTreeSet<GroupId> = leaving.filter(has_left).map(|placed| placed.group).collect();
        // The request fails only if the node is stopping. One flush serves all groups.
        groups.into_iter().for_each(|group| drop((self.send_request)(runtime::LoopRequest::Flush(group))));
    }

    fn reconcile_group(&self, meta: &Meta, view: &GroupView) {
        let placed: Vec<Placement> = meta.topology.of(view.group).copied().collect();
        let wanted = self.lock_transfers().get(&view.group).copied();
        let group = view.group;
        let request = match reconciler::next(view, &placed, meta.topology.replication, wanted) {
            None => return,
            Some(MembershipAction::HandOver(to)) => {
                tracing::debug!(%group, %to, "transferring leadership");
                self.lock_transfers().remove(&group);
                runtime::LoopRequest::Input(Input::Transfer { group, to })
            }
            Some(MembershipAction::Change(change)) => {
                tracing::debug!(%group, ?change, "proposing a membership change");
                let done = Box::new(move |outcome| tracing::debug!(%group, ?outcome, "a membership change finished"));
                runtime::LoopRequest::Change { group, change, done }
            }
        };
        // The request fails only if the node is stopping.
        let _ = (self.send_request)(request);
    }
}

/// Reports the local replicas to the placement controller, and stores the directives that it returns.
async fn report(inner: Arc<MemberState>) {
    let mut ticker = every(REPORT);
    loop {
        ticker.tick().await;
        if inner.registered.borrow().is_err() {
            continue;
        }
        // The first report after an outage must not attract leaderships to a node whose links keep failing.
        inner.check_links();
        // Read the version first, so that the views reflect this version of meta or a newer one.
        let version = inner.current_meta().version();
        let report = inner.report_of(version, inner.group_views().await);
        let answer = inner.ask_leader(&MetaRequest::Report(report)).await;
        let Ok(MetaResponse::Reported(directives)) = answer else {
            inner.search().await;
            continue;
        };
        *inner.lock_full_nodes() = directives.full.into_iter().collect();
        *inner.lock_transfers() = directives.hand_over.into_iter().collect();
        // A node with a meta replica must also check the version. If that replica was removed from the meta group, it
        // gets no more updates, and the node would never learn that it may delete the replica.
        if directives.version > inner.current_meta().version() {
            inner.search().await;
        }
    }
}

/// Registers this incarnation in meta, and retries until it is accepted or rejected.
async fn register(inner: Arc<MemberState>) {
    let mut ticker = every(REGISTER);
    loop {
        ticker.tick().await;
        let state = match inner.ask_leader(&MetaRequest::Register(inner.parts.me.clone())).await {
            Ok(MetaResponse::Registered(meta)) => {
                inner.adopt_meta(&meta);
                let _ = inner.first_new_replica.set(meta.topology.next_replica);
                Ok(())
            }
            Ok(MetaResponse::Refused(why)) => Err(RegistrationBlocker::Refused(why)),
            Ok(MetaResponse::Removed) => Err(RegistrationBlocker::Removed),
            Ok(MetaResponse::NotYet(why)) => Err(RegistrationBlocker::For(why)),
            Err(why) => {
                inner.search().await;
                Err(RegistrationBlocker::For(why))
            }
            Ok(other) => Err(RegistrationBlocker::For(format!("the meta leader's answer was unexpected: {other:?}"))),
        };
        let is_final = !matches!(state, Err(RegistrationBlocker::For(_)));
        let _before = inner.registered.send_replace(state);
        if is_final {
            return;
        }
    }
}
