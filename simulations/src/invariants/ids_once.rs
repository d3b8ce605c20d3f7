//! Ids are never reused: no replica is created twice, and no removed node returns.

use cluster::meta::Meta;
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Checks that a replica id always belongs to the same disk and the same group.
#[derive(Default)]
pub struct Ids {
    placed: BTreeMap<ReplicaId, (GroupId, NodeId)>,
    opened: BTreeMap<ReplicaId, (usize, u64)>,
    /// The version of the newest meta state seen so far, and its removed nodes.
    removed: (u64, BTreeSet<NodeId>),
}

impl Ids {
    pub fn placed(&mut self, meta: &Meta) -> Result<(), String> {
        for placed in &meta.topology.placed {
            let (now, id) = ((placed.group, placed.node), placed.replica);
            let first = *self.placed.entry(id).or_insert(now);
            if first != now {
                return Err(format!("{id} was reused: its group and node were {first:?}, and are now {now:?}"));
            }
            if meta.removed.contains(&placed.node) {
                return Err(format!("{} was removed, but still holds {id} of {}", placed.node, placed.group));
            }
        }
        if let Some(row) = meta.nodes.iter().find(|row| meta.removed.contains(&row.node)) {
            return Err(format!("{} was removed, but is still registered as a node", row.node));
        }
        if meta.version() > self.removed.0 {
            if let Some(back) = self.removed.1.difference(&meta.removed).next() {
                return Err(format!("{back} was removed, but meta {} no longer lists it as removed", meta.version()));
            }
            self.removed = (meta.version(), meta.removed.clone());
        }
        Ok(())
    }

    /// Checks that a replica is always opened on the same disk. `disk` is the machine and the number of its disk.
    pub fn opened(&mut self, replica: ReplicaId, disk: (usize, u64)) -> Result<(), String> {
        let first = *self.opened.entry(replica).or_insert(disk);
        if first == disk { Ok(()) } else { Err(format!("{replica} was opened on {first:?}, then on {disk:?}")) }
    }
}
