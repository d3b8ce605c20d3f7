//! Simulates an operator who drains nodes, returns them to service and removes them, and tracks the results.

use super::events::Event;
use super::machine::Machine;
use super::world::{MS, World};
use cluster::consensus::GroupView;
use cluster::meta::{DesiredState, Meta, controller, desired_state};
use cluster::topology::Placement;
use std::sync::Arc;
use storage::disk::CrashMode;
use wire::ids::{NodeId, ReplicaId};

/// The longest downtime of a node that is being removed.
pub const DOWN_MS_MAX: u64 = 5_000;

impl World {
    /// Drains a node. If it is already being drained or removed, it is returned to service instead.
    pub(super) fn drain(&mut self, machine: usize) {
        self.request_state(machine, DesiredState::Drain);
    }

    /// Requests a node's removal. Most removed nodes are down in practice, so this also crashes it half of the time.
    pub(super) fn remove(&mut self, machine: usize) {
        self.request_state(machine, DesiredState::Leave);
        if self.rng.chance(500) {
            let down = self.rng.between(1_000, DOWN_MS_MAX) * MS;
            self.crash(machine, down);
        }
    }

    fn request_state(&mut self, machine: usize, wanted: DesiredState) {
        let force = self.rng.chance(500);
        // Shrinking a group while one of its disks is lost would amount to losing two replicas.
        let Some(node) = self.machines[machine].node.filter(|_| self.has_all_disks()) else { return };
        self.script(move |meta| {
            let wanted = Some(wanted).filter(|_| !meta.duties.contains_key(&node));
            desired_state::set(meta, node, wanted, force)?;
            controller::plan(meta)
        });
    }

    /// Returns another voter of the group whose node is being drained or removed.
    pub(super) fn leaving_voter(&self, meta: &Meta, view: &GroupView) -> Option<ReplicaId> {
        let goes = |placed: &&Placement| meta.duties.contains_key(&placed.node) && view.conf.votes(placed.replica);
        meta.topology.of(view.group).find(goes).map(|placed| placed.replica).filter(|goes| *goes != view.replica)
    }

    /// Counts the operator's changes that have taken effect in this version of meta.
    pub(super) fn count_operator_changes(&mut self, meta: &Arc<Meta>) {
        let before = self.counted_meta.as_ref();
        if before.is_some_and(|before| before.version() >= meta.version()) {
            return;
        }
        let holds = |meta: &Meta, node: NodeId| meta.topology.placed.iter().any(|placed| placed.node == node);
        let drained =
            |meta: &Meta, node: NodeId| meta.duties.get(&node) == Some(&DesiredState::Drain) && !holds(meta, node);
        let counts = &mut self.counts;
        for row in &meta.nodes {
            let Some(before) = before else { continue };
            let had = before.node(row.node);
            counts.weighs += u64::from(had.is_some_and(|had| had.weight != row.weight));
            let (old, new) = (before.duties.get(&row.node), meta.duties.get(&row.node));
            counts.drains += u64::from(old.is_none() && new == Some(&DesiredState::Drain));
            counts.undrains += u64::from(old.is_some() && new.is_none());
            counts.drained += u64::from(!drained(before, row.node) && drained(meta, row.node));
        }
        let has_switched = u64::from(before.is_some_and(|before| before.layout() != meta.layout()));
        *(if self.faulty { &mut counts.regroupings } else { &mut counts.late_regroupings }) += has_switched;
        counts.removes += before.map_or(0, |before| meta.removed.difference(&before.removed).count() as u64);
        self.counted_meta = Some(meta.clone());
    }

    /// Ends the process of a removed node. Some such machines are restarted unchanged, and some are reinstalled.
    pub(super) fn exit_after_removal(&mut self, machine: usize) {
        let host = &mut self.machines[machine];
        if host.life.take().is_some_and(|life| life.fsync_fails) {
            // The injected fault was meant only for this incarnation.
            host.disk = host.disk.crash(CrashMode::Kept);
        }
        host.paused = false;
        host.backlog.clear();
        host.removed = true;
        host.node.iter().for_each(|node| _ = self.book.remove(node));
        self.close_connections(machine);
        self.trace.line(self.now, format_args!("machine {machine} ENDS: it was removed"));
        if !self.faulty {
            return;
        }
        match self.rng.below(3) {
            0 => self.at(1_500 * MS, Event::Start(machine)),
            1 => {
                let (seed, host) = (self.rng.next(), &mut self.machines[machine]);
                let (lives, disks, wall) = (host.lives, host.disks + 1, host.wall);
                *host = Machine { lives, disks, wall, ..Machine::new(machine, seed) };
                // Delay the join until all messages addressed to the node that previously ran on this machine have
                // arrived.
                self.at(1_500 * MS, Event::Join(machine));
            }
            _ => {}
        }
    }
}
