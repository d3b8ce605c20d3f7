//! Follows a node that has started on a copy of its data directory, until its replicas have caught up (P44).

use super::{Member, MemberState};
use crate::consensus::GroupView;
use crate::meta::eviction::names;
use crate::meta::reconciler::copy_has_caught_up;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use wire::ids::{GroupId, NodeId, ReplicaId};

const LOOK_EVERY: Duration = Duration::from_millis(100);
const WARN_EVERY: Duration = Duration::from_secs(10);

impl Member {
    /// Returns when every replica that the original directory may have held is up to date on disk.
    pub async fn copy_caught_up(&self) {
        let (mut looks, mut warned) = (tokio::time::interval(LOOK_EVERY), Instant::now());
        loop {
            looks.tick().await;
            let Some(views) = self.inner.try_group_views().await else { continue };
            if self.inner.has_caught_up(&views) {
                return;
            }
            let silent = self.inner.awaited_nodes(&views);
            if !silent.is_empty() && warned.elapsed() >= WARN_EVERY {
                warned = Instant::now();
                tracing::warn!(
                    waits_for = names(&silent, ", "),
                    "this data directory may be an old copy, so its replicas vote only once the other replicas have \
                     answered; see commons doctor"
                );
            }
        }
    }

    /// Whether this node has started on a copy, and so have all others that hold the meta group. The original cluster
    /// may then still exist. The answer counts only while this node's meta replica takes part in its group.
    pub async fn is_clone(&self) -> bool {
        if !self.inner.may_be_clone.load(Ordering::Relaxed) {
            return false;
        }
        let views = self.inner.group_views().await;
        let copy = views.into_iter().find(|view| view.group == GroupId::META).and_then(|view| view.copy);
        // A replica that a forced removal has rebuilt on the copy has met nobody.
        !copy.is_some_and(|copy| copy.has_met_original)
    }

    /// Records that the cluster has drawn the consequences of being a clone, if it was one.
    pub fn settle_clone(&self) {
        self.inner.may_be_clone.store(false, Ordering::Relaxed);
    }
}

impl MemberState {
    /// Whether the original of this directory may have created the replica after the copy was made.
    pub(super) fn may_have_forgotten(&self, replica: ReplicaId) -> bool {
        self.parts.provenance.may_be_old() && self.first_new_replica.get().is_none_or(|first| replica < *first)
    }

    fn has_caught_up(&self, views: &[GroupView]) -> bool {
        let old_ids = self.first_new_replica.get().map(|first| self.parts.floor..*first);
        old_ids.is_some_and(|old_ids| copy_has_caught_up(&self.current_meta(), self.me(), old_ids, views))
    }

    fn awaited_nodes(&self, views: &[GroupView]) -> BTreeSet<NodeId> {
        let meta = self.current_meta();
        let mut nodes = BTreeSet::new();
        for view in views {
            let silent = view.copy.iter().flat_map(|copy| &copy.waits_for);
            nodes.extend(silent.filter_map(|replica| meta.topology.node_of(view.group, *replica)));
        }
        nodes
    }
}
