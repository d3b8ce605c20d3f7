//! Nodes that die for good while replicas move to them, and the operator who removes them.

use super::events::Event;
use super::world::{MS, World};
use cluster::meta::{DesiredState, controller, desired_state};
use cluster::topology::{Placement, ReplicaStage};
use wire::ids::{Index, NodeId};

/// A downtime that is longer than any run.
const FOR_EVER_US: u64 = u64::MAX / 2;
/// How often the operator repeats the removal.
const REPEAT_MS: u64 = 500;

impl World {
    /// Sometimes kills a node that has been assigned replicas but has not received any yet, and returns whether it did.
    /// Such a node is not a voter in any group, so its death is safe whatever other faults are active.
    pub(super) fn dies_while_joining(&mut self, machine: usize) -> bool {
        if !self.faulty || self.death_pm == 0 || !self.is_joining(machine) || !self.rng.chance(self.death_pm) {
            return false;
        }
        let node = self.die(machine);
        let noticed = self.rng.below(4_000) * MS;
        self.at(noticed, Event::RemoveDead(node));
        true
    }

    fn is_joining(&self, machine: usize) -> bool {
        let host = &self.machines[machine];
        let (Some(meta), Some(life)) = (self.newest_meta(), &host.life) else { return false };
        let mut placed = meta.topology.placed.iter().filter(|placed| Some(placed.node) == host.node).peekable();
        // A node that has lost its disk is empty too, but its old replicas may still count as voters.
        self.has_all_disks()
            && placed.peek().is_some()
            && placed.all(|placed: &Placement| placed.stage == ReplicaStage::Active)
            && life.slots.values().filter_map(|slot| slot.get()).all(|store| store.state().applied == Index(0))
    }

    /// Stops a machine permanently, and returns its node. The cluster does not converge until that node is removed.
    pub(super) fn die(&mut self, machine: usize) -> NodeId {
        let node = self.row(machine).node;
        self.crash(machine, FOR_EVER_US);
        self.machines[machine].removed = true;
        self.book.remove(&node);
        self.deaths += 1;
        node
    }

    /// Requests the node's removal until it is gone. If no other node accepts replicas, all other nodes are returned to
    /// service.
    pub(super) fn remove_dead(&mut self, node: NodeId) {
        let Some(meta) = self.newest_meta().filter(|meta| !meta.removed.contains(&node)) else { return };
        let needs_others = meta.nodes.iter().all(|row| row.node == node || meta.duties.contains_key(&row.node));
        if (needs_others || meta.duties.get(&node) != Some(&DesiredState::Leave)) && self.has_all_disks() {
            let running: Vec<NodeId> = self.book.keys().copied().collect();
            self.script(move |meta| {
                meta.duties.retain(|other, _| !needs_others || !running.contains(other));
                desired_state::set(meta, node, Some(DesiredState::Leave), true)?;
                controller::plan(meta)
            });
        }
        self.at(REPEAT_MS * MS, Event::RemoveDead(node));
    }
}
