//! Tracks which nodes have full disks, and passes that to the local groups.

use super::{Member, MemberState};
use crate::meta::Meta;
use crate::runtime::{DiskLevel, DiskPressure};
use std::time::Duration;

/// A node heard of within this time is counted on.
const UP: Duration = Duration::from_secs(2);

impl Member {
    /// How much room this node's disk has, and who has none.
    pub fn room(&self) -> DiskPressure {
        self.inner.disk.clone()
    }
}

impl MemberState {
    /// Looked at with every beat: this node knows of itself at once, of others by what the leader of meta last said.
    pub(super) fn update_disk_pressure(&self, meta: &Meta) {
        let mut full = self.lock_full_nodes().clone();
        match self.disk.level() >= DiskLevel::Full {
            true => full.insert(self.me()),
            false => full.remove(&self.me()),
        };
        let up = |node| node == self.me() || self.network.heard(node).is_some_and(|silent| silent <= UP);
        self.disk.learn(full, &meta.topology, up);
    }
}
