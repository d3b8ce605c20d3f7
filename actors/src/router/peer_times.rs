//! A background task that learns the cluster's time from the other nodes while it is ahead of the wall clock (P13).
//!
//! A node's clock then stops when its groups do. If it only continued from there, it would jump when it next shared a
//! group with a node that kept running, and the rows that it had written meanwhile would expire early.

use super::Router;
use crate::clock::monotonic_now;
use crate::groups::view::ClusterView;
use crate::mutants::Mutant;
use crate::protocol::{self, PeerRequest};
use futures::future::join_all;
use std::time::Duration;
use wire::ids::NodeId;

const INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_millis(900);
/// How often a node whose clock may be behind asks its peers before it serves without the answers of some.
const ATTEMPTS: u32 = 3;

/// Spawns the task, which runs until the router is dropped.
pub(super) fn start(router: &Router) {
    let router = router.downgrade();
    tokio::spawn(async move {
        let mut interval = tokio::time::interval(INTERVAL);
        interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut failures = 0;
        loop {
            interval.tick().await;
            let Some(cluster) = router.upgrade().map(|router| router.parts.cluster.clone()) else { return };
            // A node without a leader may be cut off, so it must ask again once it has one.
            let (began, could_serve) = (monotonic_now(), has_leader(&cluster) && cluster.peers.clock_off().is_none());
            let nodes = if cluster.needs_peer_times() { cluster.other_nodes() } else { vec![] };
            let answers = join_all(nodes.into_iter().map(|node| follow(&cluster, node))).await;
            if !could_serve {
                failures = 0;
            } else if answers.contains(&None) && !cluster.clock.is_confirmed(monotonic_now()) && failures + 1 < ATTEMPTS
            {
                failures += 1;
            } else {
                failures = 0;
                cluster.clock.confirm(began);
            }
        }
    });
}

/// Whether a group on this node has a leader. This node counts as one only after it has replayed its log.
fn has_leader(cluster: &ClusterView) -> bool {
    let knows_leader = |id| cluster.group(id).is_ok_and(|group| group.handle.leader().is_some());
    cluster.data_groups().any(|id| cluster.leads(id) || (knows_leader(id) && cluster.remote_leader_of(id).is_some()))
}

/// Raises the clock to the time that `node` reports. Returns `None` if it does not answer.
async fn follow(cluster: &ClusterView, node: NodeId) -> Option<()> {
    let request = protocol::encode(&PeerRequest::RecordedTime).ok()?;
    let response = cluster.peers.call(node, request, monotonic_now() + TIMEOUT).await.ok()?;
    let recorded_ns = wire::endpoint::decode::<Option<i64>>(&response).ok()?;
    if let Some(recorded_ns) = recorded_ns.filter(|_| !cluster.env.has(Mutant::IgnorePeerTimes)) {
        cluster.clock.follow_peer(recorded_ns);
    }
    Some(())
}
