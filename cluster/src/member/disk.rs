//! The member's view of the disks: which nodes are full, how fast this one is, and which snapshots do not fit.

use super::{Member, MemberState};
use crate::meta::Meta;
use crate::meta::controller::Shortage;
use crate::runtime::{DiskLevel, DiskPressure, DiskSpeed};
use std::time::Duration;

/// A node counts as up if something arrived from it within this time.
const UP: Duration = Duration::from_secs(2);

impl Member {
    /// Returns the state of this node's disk, and which nodes are full.
    pub fn room(&self) -> DiskPressure {
        self.inner.disk.clone()
    }

    /// Returns how much can be written before this node's disk is low, if it has been measured.
    pub fn spare_disk_bytes(&self) -> Option<u64> {
        self.inner.receiver.space().spare_bytes()
    }

    /// Returns the durations of this node's fsyncs, and the means to compare them with those of other nodes.
    pub fn disk_speed(&self) -> &DiskSpeed {
        &self.inner.disk_speed
    }

    /// Returns the local replicas whose snapshots do not fit on the disk.
    pub fn shortages(&self) -> Vec<Shortage> {
        self.inner.receiver.shortages()
    }

    /// If this node leads meta, replaces the first of these replicas for which that is safe and can help.
    pub async fn relieve(&self, shortages: &[Shortage]) {
        let (inner, meta) = (&self.inner, self.inner.current_meta());
        let decide = |shortage| inner.lock_controller().replacement(&meta, shortage, inner.started.elapsed());
        let Some(replacement) = shortages.iter().filter(|_| inner.leads_meta()).find_map(decide) else { return };
        // After a failure the node reports its shortage again.
        if let Ok((true, _)) = inner.update(move |meta| Ok(replacement.apply(meta))).await {
            let (group, node) = (replacement.placed.group, replacement.placed.node);
            tracing::warn!(%group, %node, "two copies of a group do not fit on a disk, so the outdated one is deleted first");
        }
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
