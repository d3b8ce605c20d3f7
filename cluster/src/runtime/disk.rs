//! Tracks the free space on this node's disk and which nodes are full, and decides from that which writes are accepted.
//!
//! It must always be possible to free a full disk. So writes that only add data are rejected with a specific error
//! while there is still space for deletes. A node whose disk is full also drops incoming entries, as long as its groups
//! have a quorum without it. To Raft those are lost messages, and the node catches up when it has space again.

use crate::meta::{Meta, planning};
use crate::topology::Placement;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// How full a disk is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskLevel {
    #[default]
    Fine,
    /// Space is low, and an operator should act.
    Low,
    /// Writes that only add data are rejected. Deletes still work.
    Full,
    /// The reserve for deletes is used up too.
    Spent,
}

/// The state of this node's disk, and the set of full nodes. Clones share the state.
#[derive(Clone, Debug, Default)]
pub struct DiskPressure(Arc<DiskState>);

#[derive(Debug, Default)]
struct DiskState {
    level: AtomicU8,
    free_bytes: AtomicU64,
    /// Whether any node is full. This avoids locking `others` in the common case.
    any: AtomicBool,
    others: Mutex<FullNodes>,
}

#[derive(Debug, Default)]
struct FullNodes {
    /// The nodes whose disks are full, including this one.
    nodes: BTreeSet<NodeId>,
    /// The replicas on those nodes.
    replicas: BTreeSet<ReplicaId>,
    /// The groups that have no quorum without those nodes.
    starved: BTreeSet<GroupId>,
}

impl DiskPressure {
    /// Records a measurement of this node's disk.
    pub fn found(&self, level: DiskLevel, free_bytes: u64) {
        self.0.level.store(level as u8, Ordering::Relaxed);
        self.0.free_bytes.store(free_bytes, Ordering::Relaxed);
    }

    pub fn level(&self) -> DiskLevel {
        match self.0.level.load(Ordering::Relaxed) {
            0 => DiskLevel::Fine,
            1 => DiskLevel::Low,
            2 => DiskLevel::Full,
            _ => DiskLevel::Spent,
        }
    }

    /// Returns the free bytes at the last measurement.
    pub fn free_bytes(&self) -> u64 {
        self.0.free_bytes.load(Ordering::Relaxed)
    }

    /// Records which nodes are full, and works out which groups have no quorum of live nodes without them.
    pub fn learn(&self, nodes: BTreeSet<NodeId>, meta: &Meta, up: impl Fn(NodeId) -> bool) {
        if nodes.is_empty() && !self.0.any.load(Ordering::Relaxed) {
            return;
        }
        let on_full = meta.topology.placed.iter().filter(|placed| nodes.contains(&placed.node));
        let replicas = on_full.map(|placed| placed.replica).collect();
        let starved = starved(meta, &nodes, up);
        self.0.any.store(!nodes.is_empty(), Ordering::Relaxed);
        *self.others() = FullNodes { nodes, replicas, starved };
    }

    /// Nodes whose disks are full, as far as this one knows.
    pub fn full_nodes(&self) -> BTreeSet<NodeId> {
        if self.0.any.load(Ordering::Relaxed) { self.others().nodes.clone() } else { BTreeSet::new() }
    }

    /// Whether this node appends entries from the group's leader. A full node does so only if the quorum needs it.
    pub fn accepts_entries(&self, group: GroupId) -> bool {
        match self.level() {
            DiskLevel::Fine | DiskLevel::Low => true,
            // The leader of a group that needs full nodes for its quorum sends only deletes.
            DiskLevel::Full => self.0.any.load(Ordering::Relaxed) && self.others().starved.contains(&group),
            DiskLevel::Spent => false,
        }
    }

    /// Whether a group led by this node must reject writes that only add data.
    pub fn refuses(&self, group: GroupId) -> bool {
        self.level() == DiskLevel::Spent
            || (self.0.any.load(Ordering::Relaxed) && self.others().starved.contains(&group))
    }

    /// Whether the replica's node has enough disk space to lead.
    pub fn may_lead(&self, replica: ReplicaId) -> bool {
        !self.0.any.load(Ordering::Relaxed) || !self.others().replicas.contains(&replica)
    }

    fn others(&self) -> MutexGuard<'_, FullNodes> {
        self.0.others.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Groups that have no quorum without the nodes in `full`.
fn starved(meta: &Meta, full: &BTreeSet<NodeId>, up: impl Fn(NodeId) -> bool) -> BTreeSet<GroupId> {
    let departing = planning::departing(meta);
    let is_active = |placed: &Placement| !departing.contains(&placed.replica);
    let votes = |placed: &Placement| meta.voters.as_ref().is_none_or(|voters| voters.contains(placed.replica));
    let starves = |group: &GroupId| {
        let placed = meta.topology.of(*group);
        // A move to a node that is down cannot finish, so the group continues with its current voters.
        let is_stalled = placed.clone().any(|placed| is_active(placed) && !votes(placed) && !up(placed.node));
        let counted = placed.filter(|placed| if is_stalled { votes(placed) } else { is_active(placed) });
        let holders: Vec<NodeId> = counted.map(|placed| placed.node).collect();
        let able = holders.iter().filter(|node| !full.contains(node) && up(**node)).count();
        holders.iter().any(|node| full.contains(node)) && able <= holders.len() / 2
    };
    meta.topology.all().filter(starves).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::tests::meta;

    const GROUP: GroupId = GroupId(1);

    fn full(nodes: &[u64]) -> BTreeSet<NodeId> {
        nodes.iter().map(|node| NodeId(*node)).collect()
    }

    #[test]
    fn a_single_full_node_rejects_growing_writes_until_space_is_freed() {
        let (room, meta) = (DiskPressure::default(), meta(1));
        assert!(!room.refuses(GROUP) && room.accepts_entries(GROUP));
        room.found(DiskLevel::Full, 5);
        room.learn(full(&[1]), &meta, |_| true);
        assert!(room.refuses(GROUP));
        room.found(DiskLevel::Fine, 50);
        room.learn(full(&[]), &meta, |_| true);
        assert!(!room.refuses(GROUP) && room.accepts_entries(GROUP) && room.full_nodes().is_empty());
    }

    #[test]
    fn one_full_node_of_three_drops_entries_and_the_group_still_accepts_writes() {
        let (room, meta) = (DiskPressure::default(), meta(3));
        room.found(DiskLevel::Full, 5);
        room.learn(full(&[2]), &meta, |_| true);
        assert!(!room.refuses(GROUP) && !room.accepts_entries(GROUP));
        let on = |node| meta.topology.of(GROUP).find(|placed| placed.node == NodeId(node)).unwrap().replica;
        assert!(!room.may_lead(on(2)) && room.may_lead(on(1)));
    }

    #[test]
    fn a_group_that_needs_a_full_node_rejects_growing_writes_but_replicates_deletes() {
        for (others, up) in [(vec![2, 3], vec![1, 2, 3]), (vec![2], vec![2, 3])] {
            let (room, meta) = (DiskPressure::default(), meta(3));
            room.found(DiskLevel::Full, 5);
            room.learn(full(&others), &meta, |node| up.contains(&node.0));
            assert!(room.refuses(GROUP) && room.accepts_entries(GROUP), "full {others:?}, up {up:?}");
            room.found(DiskLevel::Spent, 1);
            assert!(!room.accepts_entries(GROUP), "the reserve for deletes is used up");
        }
    }

    #[test]
    fn a_dead_learner_does_not_make_a_group_depend_on_a_full_node() {
        let (room, mut meta) = (DiskPressure::default(), meta(3));
        meta.voters = crate::meta::eviction::Voters::of_all(&meta);
        meta.nodes.push(crate::meta::tests::row(4, 1));
        meta.duties.insert(NodeId(3), crate::meta::DesiredState::Drain);
        planning::plan(&mut meta).unwrap();
        room.learn(full(&[1]), &meta, |node| node != NodeId(4));
        assert!(!room.refuses(GROUP), "n2 and n3 are a quorum");
    }

    #[test]
    fn nodes_that_are_down_but_not_full_cause_no_disk_rejections() {
        let (room, meta) = (DiskPressure::default(), meta(3));
        room.learn(full(&[]), &meta, |node| node == NodeId(1));
        assert!(!room.refuses(GROUP) && room.accepts_entries(GROUP));
    }
}
