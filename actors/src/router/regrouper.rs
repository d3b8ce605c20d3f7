//! The background tasks of a cluster that can grow to more groups (P45).
//!
//! One gives the groups that this node leads the phases that meta asks for. The other works on the leader of the meta
//! group, where it begins regroupings and runs them.

use super::{Parts, Router, WeakRouter};
use crate::clock::monotonic_now;
use crate::system::regroup::coordinator::{self, Backoff};
use crate::system::regroup::phases;
use cluster::meta::Meta;
use futures::future::join_all;
use sdk::Error;
use std::time::Duration;
use tokio::time::{Interval, MissedTickBehavior, timeout};
use wire::ids::GroupId;

/// How often the tasks look for work.
const INTERVAL: Duration = Duration::from_millis(200);
/// The time limit for changing the phases, after which they are looked at again.
const ALIGN_TIMEOUT: Duration = Duration::from_secs(2);
/// How often the size of a cluster's only group is checked.
const SIZE_INTERVAL: Duration = Duration::from_secs(10);

/// Spawns the tasks, which run until the router is dropped.
pub(super) fn start(router: &Router) {
    if router.meta().layouts.is_some() {
        tokio::spawn(align(router.downgrade()));
        tokio::spawn(coordinate(router.downgrade()));
    }
}

fn ticks() -> Interval {
    let mut ticks = tokio::time::interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

async fn align(router: WeakRouter) {
    let mut ticks = ticks();
    loop {
        ticks.tick().await;
        let Some(router) = router.upgrade() else { return };
        let (Parts { cluster, system, local, .. }, meta) = (&*router.parts, router.meta());
        let Some(layouts) = &meta.layouts else { return };
        system.copies.retain(|group| cluster.leads(group) && meta.layout().contains(group));
        let align = |group| async move {
            if phases::align(system, group, layouts).await == Ok(true) {
                local.gates.open(group);
            }
        };
        let led = meta.topology.data_groups().filter(|group| cluster.leads(*group));
        let _ = timeout(ALIGN_TIMEOUT, join_all(led.map(align))).await;
    }
}

async fn coordinate(router: WeakRouter) {
    let (mut ticks, mut backoff, mut measure_at) = (ticks(), None, monotonic_now());
    loop {
        ticks.tick().await;
        let Some(router) = router.upgrade() else { return };
        let (Parts { cluster, system, .. }, meta) = (&*router.parts, router.meta());
        if !cluster.leads(GroupId::META) || !meta.is_migrated() {
            backoff = None;
        } else if meta.regrouping().is_some() {
            let failure = run(&router, &meta, backoff.as_ref(), &mut ticks).await.err();
            failure
                .iter()
                .for_each(|error| tracing::info!(%error, "a round of the regrouping has ended without a switch"));
            backoff = failure.map(|error| Backoff::after(backoff, error));
            // The frozen groups wait for the next round.
            ticks.reset_after(INTERVAL / 10);
        } else {
            backoff = None;
            let mut is_due = meta.has_outgrown_layout();
            if monotonic_now() >= measure_at {
                is_due |= coordinator::has_outgrown_sole_group(system, meta.layout()).await;
                measure_at = monotonic_now() + SIZE_INTERVAL;
            }
            if is_due && coordinator::begin(system, meta.layout()).await.is_ok() {
                tracing::info!(groups = meta.layout().count(), "the cluster has outgrown its groups, and will regroup");
            }
        }
    }
}

/// Runs a round, and abandons it if another node becomes the leader or a group is rebuilt.
async fn run(router: &Router, meta: &Meta, backoff: Option<&Backoff>, ticks: &mut Interval) -> Result<(), Error> {
    let obsolete = async {
        while router.parts.cluster.leads(GroupId::META) && router.meta().rebuilds == meta.rebuilds {
            ticks.tick().await;
        }
    };
    tokio::select! {
        biased;
        () = obsolete => Ok(()),
        result = coordinator::run(&router.parts.system, meta, backoff) => result,
    }
}
