//! The faults of the cluster world, injected as often as the plan specifies.

use super::events::{Event, Fault};
use super::world::{MS, World};
use cluster::consensus::Role;
use cluster::meta::{DesiredState, Meta, controller, planning};
use cluster::topology::{Placement, ReplicaStage};
use wire::ids::{GroupId, NodeId, ReplicaId};

const FAULTS: [Fault; 17] = [
    Fault::Crash,
    Fault::Power,
    Fault::Pause,
    Fault::Cut,
    Fault::Move,
    Fault::Resize,
    Fault::Wipe,
    Fault::Drain,
    Fault::Remove,
    Fault::Weigh,
    Fault::Full,
    Fault::Slow,
    Fault::Stop,
    Fault::Clock,
    Fault::Disk,
    Fault::Copy,
    Fault::Spread,
];

impl World {
    pub(super) fn start_faults(&mut self) {
        FAULTS.into_iter().for_each(|fault| self.schedule_fault(fault));
    }

    fn schedule_fault(&mut self, fault: Fault) {
        let plan = &self.plan;
        let every_ms = match fault {
            Fault::Crash => plan.crash_every_ms,
            Fault::Power => plan.power_every_ms,
            Fault::Pause => plan.pause_every_ms,
            Fault::Cut => plan.cut_every_ms,
            Fault::Move => plan.move_every_ms,
            Fault::Resize => plan.resize_every_ms,
            Fault::Wipe => plan.wipe_every_ms,
            Fault::Drain => plan.drain_every_ms,
            Fault::Remove => plan.remove_every_ms,
            Fault::Weigh => plan.weigh_every_ms,
            Fault::Full => plan.full_every_ms,
            Fault::Slow => plan.slow_every_ms,
            Fault::Stop => plan.stop_every_ms,
            Fault::Clock => plan.clock_every_ms,
            Fault::Disk => plan.disk_every_ms,
            Fault::Copy => plan.copy_every_ms,
            Fault::Spread => plan.spread_every_ms,
        };
        if every_ms > 0 {
            let delay = self.rng.between(every_ms * MS / 4, every_ms * MS * 7 / 4);
            self.at(delay, Event::Fault(fault));
        }
    }

    pub(super) fn inject_fault(&mut self, fault: Fault) -> Result<(), String> {
        if !self.faulty {
            return Ok(());
        }
        self.schedule_fault(fault);
        let machine = self.rng.below(self.machines.len() as u64) as usize;
        let down = self.rng.between(0, self.plan.down_ms_max) * MS;
        match fault {
            Fault::Crash => self.crash(machine, down),
            Fault::Power => {
                self.counts.powers += 1;
                (0..self.machines.len()).for_each(|machine| self.crash(machine, down + machine as u64 * 10 * MS));
            }
            Fault::Pause => {
                let us = self.rng.between(1000, self.plan.pause_ms_max) * MS;
                self.pause(machine, us);
            }
            Fault::Cut => self.partition_randomly(machine),
            // These take a voter from a group without a successor, and an old copy may still cost it another.
            Fault::Move | Fault::Resize if self.machines.iter().any(|host| host.put_back && host.is_copy) => {}
            Fault::Move => {
                let choice = self.rng.next();
                self.counts.moves += u64::from(self.script(move |meta| move_one(meta, choice)));
            }
            Fault::Resize => {
                let to = self.rng.between(1, 3) as u8;
                self.counts.resizes += u64::from(self.script(move |meta| resize(meta, to)));
            }
            Fault::Wipe if self.may_lose(machine) => self.wipe(machine, down),
            Fault::Wipe => {}
            Fault::Drain => self.drain(machine),
            Fault::Remove => self.remove(machine),
            Fault::Weigh => {
                self.machines[machine].weight = self.rng.between(1, 4) as u32;
                self.crash(machine, down);
            }
            Fault::Full => self.fill_disk(machine),
            Fault::Slow => self.slow_down_disk(machine),
            Fault::Stop => self.stop(machine),
            Fault::Clock => self.set_clock(machine),
            Fault::Disk => self.break_disk(machine, down)?,
            Fault::Copy => self.copy_or_restore(machine, down),
            Fault::Spread => self.spread(),
        }
        Ok(())
    }

    /// Partitions the network: one link in one or both directions, this machine from all others, or a group's leader
    /// from all others.
    fn partition_randomly(&mut self, machine: usize) {
        let until = self.now + self.rng.between(self.plan.cut_ms_max / 4, self.plan.cut_ms_max) * MS;
        let (kind, other) = (self.rng.below(4), self.rng.below(self.machines.len() as u64) as usize);
        let group = GroupId(self.rng.below(u64::from(self.plan.groups) + 1));
        let victim = match kind {
            0 | 1 => machine,
            _ => self.leader(group).map_or(machine, |(at, _)| at),
        };
        self.counts.cuts += 1;
        self.trace.line(self.now, format_args!("cut of kind {kind}: machine {victim}"));
        for peer in 0..self.machines.len() {
            if peer != victim && (kind > 0 || peer == other) {
                self.wires.cut(victim, peer, until);
                if kind != 2 {
                    self.wires.cut(peer, victim, until);
                }
            }
        }
    }

    /// Returns the machine that leads a group in the newest term, and its view of the group.
    pub fn leader(&self, group: GroupId) -> Option<(usize, cluster::consensus::GroupView)> {
        let view = |at: usize| self.machines[at].life.as_ref()?.ready_loop.core().view(group);
        let all = (0..self.machines.len()).filter_map(|at| Some((at, view(at)?)));
        all.filter(|(_, view)| view.role == Role::Leader).max_by_key(|(_, view)| view.term)
    }

    /// Returns whether no machine is recovering from the loss of its disk, or from a copy. One that has stopped for good never will.
    pub(super) fn has_all_disks(&self) -> bool {
        self.machines.iter().all(|host| (host.floor.is_some() && !host.is_copy) || host.removed)
    }

    /// Returns whether every group keeps a quorum if this machine loses its disk. That requires all groups to be
    /// complete and no other loss to be in progress.
    pub fn may_lose(&self, machine: usize) -> bool {
        let Some(node) = self.machines[machine].node else { return false };
        let Some(meta) = self.newest_meta() else { return false };
        let is_complete = |group: GroupId| {
            let mut placed: Vec<&Placement> = meta.topology.of(group).collect();
            placed.sort_by_key(|placed| placed.replica);
            let Some((_, view)) = self.leader(group) else { return false };
            let replicas: Vec<ReplicaId> = placed.iter().map(|placed| placed.replica).collect();
            let settled =
                placed.iter().all(|placed| placed.stage == ReplicaStage::Active) && view.conf.learners.is_empty();
            settled && view.conf.voters_outgoing.is_empty() && view.conf.voters == replicas
        };
        // A group effectively has two voters until the others have flushed the addition of the third. Plans without
        // disk faults skip this check, so that their traces stay the same.
        let has_flushed_voters = |group: GroupId| {
            let Some((_, view)) = self.leader(group) else { return false };
            let keeps = |replica: ReplicaId| self.checkers.history.keeps_voters(group, replica, &view.conf.voters);
            self.plan.disk_every_ms + self.plan.copy_every_ms == 0
                || meta.topology.of(group).all(|placed| placed.node == node || keeps(placed.replica))
        };
        let safe = |group: GroupId| {
            let mut placed = meta.topology.of(group);
            !placed.any(|placed| placed.node == node)
                || (meta.topology.of(group).count() >= 3 && has_flushed_voters(group))
        };
        no_node_is_leaving(meta)
            && planning::departing(meta).is_empty()
            && self.has_all_disks()
            && meta.topology.all().all(|group| is_complete(group) && safe(group))
    }
}

/// Returns whether no node is being removed, and every drained node is already empty.
fn no_node_is_leaving(meta: &Meta) -> bool {
    meta.duties.values().all(|duty| *duty == DesiredState::Drain)
        && !meta.topology.placed.iter().any(|placed| meta.duties.contains_key(&placed.node))
}

/// Moves one replica to a node that has no replica of its group, if there is such a node.
pub fn move_one(meta: &mut Meta, choice: u64) -> Result<(), String> {
    let is_in_service = |node: &NodeId| !meta.duties.contains_key(node);
    let movable = |placed: &&Placement| placed.stage == ReplicaStage::Active && is_in_service(&placed.node);
    let movable: Vec<Placement> = meta.topology.placed.iter().filter(movable).copied().collect();
    if movable.is_empty() {
        return Err("every replica is leaving, or is on a node that is being drained or removed".into());
    }
    let moved = movable[(choice % movable.len() as u64) as usize];
    let free = |node: &NodeId| !meta.topology.of(moved.group).any(|placed| placed.node == *node);
    let mut nodes: Vec<NodeId> = meta.nodes.iter().map(|row| row.node).filter(free).filter(is_in_service).collect();
    if nodes.is_empty() {
        return Err("every available node already has a replica of this group".into());
    }
    let to = nodes.remove((choice >> 32) as usize % nodes.len());
    move_to(meta, moved.replica, to)
}

/// Retires `replica` without waiting for a successor, and places a new replica of its group on `to`.
pub fn move_to(meta: &mut Meta, replica: ReplicaId, to: NodeId) -> Result<(), String> {
    let placed = meta.topology.placed.iter().find(|p| p.replica == replica && p.stage == ReplicaStage::Active);
    let group = placed.ok_or("the replica is leaving or already gone")?.group;
    meta.topology.retire(replica);
    meta.topology.place(group, to);
    Ok(())
}

/// Sets the number of replicas of each group. The number of nodes limits how many are placed.
pub fn resize(meta: &mut Meta, replication: u8) -> Result<(), String> {
    meta.topology.replication = replication;
    controller::plan(meta)
}
