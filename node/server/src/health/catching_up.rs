//! Finds the voters that are not caught up, by the definition of [`CAUGHT_UP_WITHIN`].
//!
//! A leader judges its followers at all times. A node that has just started also tests its own voters, because it must
//! not pass for healthy before the leaders have noticed.

use cluster::consensus::{CAUGHT_UP_WITHIN, GroupView};
use cluster::group::Group;
use std::collections::BTreeMap;
use tokio::time::timeout;
use wire::ids::{GroupId, ReplicaId};

/// A follower is reported once it has been behind in this many rounds in a row. A new leader has heard from nobody, and
/// a busy follower may miss a heartbeat.
const ROUNDS_BEHIND: u32 = 4;

type Replica = (GroupId, ReplicaId);

/// For each follower that is not caught up, the number of rounds for which that has been so.
#[derive(Default)]
pub struct Followers(BTreeMap<Replica, u32>);

impl Followers {
    /// Records one round, and returns the voters to report.
    pub fn record(&mut self, views: &[GroupView]) -> Vec<Replica> {
        let behind = views.iter().flat_map(|view| view.voters_behind().map(|voter| (view.group, voter)));
        let rounds = |replica| self.0.get(&replica).map_or(1, |rounds| ROUNDS_BEHIND.min(rounds + 1));
        self.0 = behind.map(|replica| (replica, rounds(replica))).collect();
        self.0.iter().filter(|(_, rounds)| **rounds == ROUNDS_BEHIND).map(|(replica, _)| *replica).collect()
    }
}

/// Whether the replica is a voter that can have missed writes while its node was down.
pub fn may_have_missed_writes(view: &GroupView) -> bool {
    let mut voters = view.conf.voters.iter().chain(&view.conf.voters_outgoing);
    view.conf.votes(view.replica) && voters.any(|voter| *voter != view.replica)
}

/// Tests the local replica of a group. A linearizable read completes once it has all that was committed before.
pub async fn is_caught_up(group: &dyn Group) -> bool {
    matches!(timeout(CAUGHT_UP_WITHIN, cluster::meta::caught_up(group)).await, Ok(Ok(())))
}
