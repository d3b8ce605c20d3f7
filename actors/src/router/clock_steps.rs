//! A background task that steps the node's clock after the wall clock has jumped ahead, and records lags and steps in
//! the groups that this node leads (P13).

use super::Router;
use crate::clock::grace::StoredGrace;
use crate::clock::lag::Vote;
use crate::clock::monotonic_now;
use crate::groups::view::ClusterView;
use crate::protocol::{self, PeerRequest};
use futures::future::join_all;
use rand::Rng;
use sdk::{Error, Time};
use std::time::Duration;
use wire::error::reasons::CLOCK_OFF;
use wire::ids::NodeId;

const INTERVAL: Duration = Duration::from_secs(1);
/// The time between rounds while calls are waiting for the result.
const URGENT_INTERVAL: Duration = Duration::from_millis(100);
const VOTE_TIMEOUT: Duration = Duration::from_millis(700);

/// Spawns the task, which runs until the router is dropped.
pub(super) fn start(router: &Router) {
    let router = router.downgrade();
    tokio::spawn(async move {
        let mut logged_remedy = None;
        while let Some(cluster) = router.upgrade().map(|router| router.parts.cluster.clone()) {
            run_round(&cluster, false).await;
            record(&cluster);
            let lag = cluster.clock.lag();
            if let Some(lag) = lag.filter(|lag| Some(lag.remedy()) != logged_remedy) {
                tracing::warn!(remedy = lag.remedy(), "{}", lag.problem());
            }
            logged_remedy = lag.map(|lag| lag.remedy());
            let interval = if cluster.clock.check_step().is_ok() { INTERVAL } else { URGENT_INTERVAL };
            let _ = tokio::time::timeout(interval, cluster.clock.changed.notified()).await;
        }
    });
}

impl Router {
    /// Steps to the wall clock on an operator's word, provided that a majority of the nodes has the same time. The
    /// other nodes follow in their next round. Returns the new time.
    pub async fn confirm_clock(&self) -> Result<Time, Error> {
        let cluster = &self.parts.cluster;
        run_round(cluster, true).await;
        cluster.peers.clock_off().map_or(Ok(()), Err)?;
        match cluster.clock.lag() {
            Some(_) => Err(CLOCK_OFF.refuse("no majority of the nodes has answered with this node's system time")),
            None => Ok(cluster.clock.now()),
        }
    }
}

/// Returns whether the record of a step may be written.
fn can_step(cluster: &ClusterView) -> bool {
    cluster.meta().is_migrated()
}

async fn run_round(cluster: &ClusterView, by_operator: bool) {
    if let Some(began) = cluster.clock.begin_round(can_step(cluster)) {
        let votes = join_all(cluster.other_nodes().into_iter().map(|node| ask(cluster, node))).await;
        cluster.clock.end_round(began, &votes, by_operator);
    }
    cluster.clock.report_refusal();
}

async fn ask(cluster: &ClusterView, node: NodeId) -> Option<Vote> {
    let request = protocol::encode(&PeerRequest::ClockVote).ok()?;
    let response = cluster.peers.call(node, request, monotonic_now() + VOTE_TIMEOUT).await.ok()?;
    wire::endpoint::decode(&response).ok()
}

/// Proposes what the groups have not recorded yet. If a proposal fails, the next call repeats it.
fn record(cluster: &ClusterView) {
    if !can_step(cluster) || cluster.peers.clock_off().is_some() {
        return;
    }
    let has_lag = cluster.clock.lag().is_some();
    let Some(now) = cluster.clock.now_after(Time(0)) else { return };
    let own = cluster.clock.last_step();
    for group in cluster.data_groups().filter_map(|id| cluster.group(id).ok()) {
        // The sweeper reports a replica that cannot be read.
        if let Some(term) = group.handle.leading()
            && let Some(Ok(stored)) = group.rows.get().map(|store| store.view(StoredGrace::read))
            && let Some(entry) = stored.next_entry(own, has_lag, now, || cluster.env.random().random())
        {
            group.handle.propose(term, entry, Box::new(drop));
        }
    }
}
