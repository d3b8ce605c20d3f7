//! Tracks which nodes have full disks, and passes that to the local groups.

use super::{Member, MemberState};
use crate::meta::Meta;
use crate::runtime::{DiskLevel, DiskPressure};
use std::time::Duration;

/// A node counts as up if something arrived from it within this time.
const UP: Duration = Duration::from_secs(2);

impl Member {
    /// Returns the state of this node's disk, and which nodes are full.
    pub fn room(&self) -> DiskPressure {
        self.inner.disk.clone()
    }
}

impl MemberState {
    /// Updates the set of nodes with full disks, from the local disk and the meta leader's last response. It runs on
    /// every tick.
    pub(super) fn update_disk_pressure(&self, meta: &Meta) {
        let mut full = self.lock_full_nodes().clone();
        match self.disk.level() >= DiskLevel::Full {
            true => full.insert(self.me()),
            false => full.remove(&self.me()),
        };
        let up = |node| node == self.me() || self.network.heard(node).is_some_and(|silent| silent <= UP);
        self.disk.learn(full, meta, up);
    }
}
