//! Finds the replicas that have work to do and do not advance. Lag alone would miss a dead replica of a quiet group, and
//! would blame a healthy one under load.

use cluster::consensus::GroupView;
use std::collections::BTreeMap;
use wire::ids::{GroupId, Index, ReplicaId};

/// A replica is stalled after it has stayed at one index for this long.
const STALLED_SECONDS: u64 = 10;

type Replica = (GroupId, ReplicaId);

/// For each replica that should advance, its index and the seconds for which it has stayed there.
#[derive(Default)]
pub struct Progress(BTreeMap<Replica, (Index, u64)>);

impl Progress {
    /// Records the replicas that should advance, `seconds` after the previous call. Returns the stalled ones, each with
    /// the seconds since it last advanced.
    pub fn record(&mut self, pending: impl IntoIterator<Item = (Replica, Index)>, seconds: u64) -> Vec<(Replica, u64)> {
        let before = std::mem::take(&mut self.0);
        for (replica, index) in pending {
            let waited = before.get(&replica).filter(|(at, _)| *at == index).map_or(0, |(_, waited)| waited + seconds);
            self.0.insert(replica, (index, waited));
        }
        let all = self.0.iter().map(|(replica, (_, waited))| (*replica, *waited));
        all.filter(|(_, waited)| *waited >= STALLED_SECONDS).collect()
    }
}

/// Returns the voters that should advance: the local one if it has entries to apply and, on a leader, the followers
/// that lack entries or do not answer.
pub fn pending(view: &GroupView) -> impl Iterator<Item = (Replica, Index)> {
    let own = (view.applied < view.commit).then_some((view.replica, view.applied));
    let followers = view.peers.iter().filter(|peer| !peer.active || peer.matched < view.last);
    let all = followers.map(|peer| (peer.replica, peer.matched)).chain(own);
    all.filter(|(replica, _)| view.conf.votes(*replica)).map(|(replica, index)| ((view.group, replica), index))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replica_that_stays_at_one_index_is_stalled() {
        let ([stuck, slow], mut progress) = ([1, 2].map(|id| (GroupId(1), ReplicaId(id))), Progress::default());
        let rounds = [1, 2, 3].map(|round| progress.record([(stuck, Index(7)), (slow, Index(round))], 5));
        assert_eq!(rounds, [vec![], vec![], vec![(stuck, 10)]]);
        assert_eq!(progress.record([], 5), []);
        assert_eq!(progress.record([(stuck, Index(7))], 5), []);
    }
}
