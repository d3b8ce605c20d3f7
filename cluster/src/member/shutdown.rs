//! Transfers this node's leaderships before it shuts down, while it can still vote and answer.

use super::Member;
use crate::exclusions::Exclusion;
use crate::group::Group;
use crate::topology::ReplicaStage;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use wire::ids::GroupId;

/// The interval between checks for remaining leaderships.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Member {
    /// Makes the ready loop transfer all of this node's leaderships. Returns when other nodes lead those groups, when
    /// no node can take them, or after `within`. The result is the number of groups that no other node leads.
    ///
    /// The node is given no leadership again until it restarts.
    pub async fn transfer_all_leaderships(&self, within: Duration) -> usize {
        self.inner.exclusions.set(Exclusion::Stopping, true);
        let since = Instant::now();
        let mut left = BTreeSet::new();
        loop {
            left.extend(self.led());
            // Stepping down is not enough, because the new leader may need this node's vote.
            left.retain(|group| !self.is_led_elsewhere(*group));
            let transferable = left.iter().any(|group| self.has_transferee(*group));
            if left.is_empty() || !transferable || since.elapsed() >= within {
                return left.len();
            }
            // tidy: sleep because consensus runs on its own thread and sends no notification when the leader changes
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Whether this node is shutting down.
    pub fn is_stopping(&self) -> bool {
        self.inner.exclusions.list().contains(&Exclusion::Stopping)
    }

    fn led(&self) -> Vec<GroupId> {
        let led = self.inner.handles.iter().filter(|(_, handle)| handle.leading().is_some());
        led.map(|(group, _)| *group).collect()
    }

    fn is_led_elsewhere(&self, group: GroupId) -> bool {
        let (Some(handle), Some(slot)) = (self.inner.handles.get(&group), self.inner.slots.get(&group)) else {
            return true;
        };
        // If the replica is gone, another leader has removed it.
        let Some(local) = slot.get().map(|store| store.replica()) else { return true };
        handle.leading().is_none() && handle.leader().is_some_and(|leader| leader != local)
    }

    /// Whether another live node holds a replica of the group.
    fn has_transferee(&self, group: GroupId) -> bool {
        const ALIVE_WITHIN: Duration = Duration::from_secs(1);
        let meta = self.inner.current_meta();
        let others = meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Active && p.node != self.inner.me());
        others
            .into_iter()
            .any(|placed| self.inner.network.heard(placed.node).is_some_and(|silent| silent < ALIVE_WITHIN))
    }
}
