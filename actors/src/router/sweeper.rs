//! A background task that triggers the work that shards must do even when no call arrives (P15).
//!
//! It sends a tick to every running actor, which then deletes expired rows or stops if it is idle. It also starts the
//! actor of any shard that this node leads and that has expired rows, due timers or unsent messages. Before that it
//! advances the node's clock to the groups' time, and records the time while that clock is ahead of the wall clock
//! (P13).

use super::{Parts, Router};
use crate::actor::ActorMessage;
use crate::actor::supervisor::SupervisorMessage;
use crate::clock::lead::{LeadLog, record_time};
use crate::clock::monotonic_now;
use crate::driver::{Committed, next_work};
use cluster::runtime::{Mark, mark_in};
use rand::Rng;
use std::collections::BTreeMap;
use std::time::Duration;
use storage::replica::ReplicaStore;
use wire::ids::{GroupId, Index};

/// Spawns the task, which runs until the router is dropped.
pub(super) fn start(router: &Router, interval: Duration) {
    let mut groups: Vec<_> = router.parts.cluster.groups().keys().map(|group| (*group, WorkCache::default())).collect();
    let router = router.downgrade();
    tokio::spawn(async move {
        let mut interval = tokio::time::interval(interval);
        interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
        let mut lead_log = LeadLog::default();
        loop {
            interval.tick().await;
            let Some(router) = router.upgrade() else { return };
            keep_time(&router.parts, &mut lead_log);
            if !router.meta().is_migrated() {
                continue;
            }
            for (group, cache) in &mut groups {
                sweep_group(&router.parts, *group, cache);
                tokio::task::yield_now().await;
            }
        }
    });
}

fn keep_time(Parts { cluster, local, .. }: &Parts, log: &mut LeadLog) {
    // Read the terms of the groups that this node leads before updating the clock. The clock is then at least as late
    // as every time that earlier leaders recorded.
    let data_groups = cluster.data_groups().filter_map(|group| cluster.group(group).ok());
    let led: Vec<_> = data_groups.filter_map(|group| Some((&group.handle, group.handle.leading()?))).collect();
    if let Err(error) = local.clock.follow_replicas() {
        tracing::error!(%error, "cannot read a group's time");
    }
    let lead = local.clock.lead();
    log.update(lead, monotonic_now());
    if lead.is_some() && cluster.meta().is_migrated() {
        let (epoch, now) = (cluster.env.random().random(), local.clock.now());
        led.into_iter().for_each(|(group, term)| record_time(&**group, term, epoch, now));
    }
}

fn sweep_group(Parts { cluster, services, local, .. }: &Parts, group: GroupId, cache: &mut WorkCache) {
    let has_own_work = cluster.leads(group) && cluster.layout().contains(group);
    let (led, now) = (cluster.groups().get(&group).filter(|_| has_own_work), local.clock.now());
    let store = led.and_then(|entry| entry.rows.get());
    for service in services.iter() {
        let Some(mailbox) = service.mailboxes.get(&group) else { continue };
        // Sending a message to an actor fails only if the actor is stopping.
        if let Some(actor) = mailbox.actor() {
            drop(actor.cast(ActorMessage::Tick));
        } else if store.as_ref().and_then(|store| cache.work_ns(store, service.name())).is_some_and(|at| at <= now.0) {
            drop(service.supervisor.cast(SupervisorMessage::Start(group)));
        }
    }
}

/// Caches when each service of one group next has work. Computing that takes four scans, and the result is valid until
/// the service's next log entry is applied.
#[derive(Default)]
struct WorkCache(BTreeMap<&'static str, NextWork>);

#[derive(Clone, Copy)]
struct NextWork {
    applied: Index,
    mark: Option<Mark>,
    work_ns: i64,
}

impl WorkCache {
    /// Returns `None` if the rows cannot be read at the moment.
    fn work_ns(&mut self, store: &ReplicaStore, service: &'static str) -> Option<i64> {
        let cached = self.0.get(service);
        if let Some(cached) = cached.filter(|cached| cached.applied == store.state().applied) {
            return Some(cached.work_ns);
        }
        let found = store.view(|rows| {
            let (applied, mark) = (rows.state().applied, mark_in(rows, service)?);
            let unchanged = cached.filter(|cached| cached.mark == mark).map(|cached| cached.work_ns);
            let work_ns = unchanged.or_else(|| next_work(&Committed(rows), service).ok());
            Ok(work_ns.map(|work_ns| NextWork { applied, mark, work_ns }))
        });
        let found = found.ok()??;
        self.0.insert(service, found);
        Some(found.work_ns)
    }
}
