//! Starts nodes from copies of their disks, which may be old (P44).

use super::machine::DiskCopy;
use super::mutants::RecoveryMutant;
use super::world::World;
use cluster::meta::Meta;
use cluster::meta::reconciler::copy_has_caught_up;
use std::sync::Arc;
use storage::disk::CrashMode;
use wire::ids::ReplicaId;

impl World {
    /// Copies the machine's disk, restores its last copy, or moves all nodes to new disks. An old copy may cost the
    /// machine its replicas, so this happens only if every group can tolerate that.
    pub(super) fn copy_or_restore(&mut self, machine: usize, down_us: u64) {
        if !self.may_lose(machine) {
            return;
        }
        if self.rng.chance(150) {
            for machine in 0..self.machines.len() {
                self.crash(machine, down_us);
                self.machines[machine].is_copy = self.machines[machine].node.is_some();
            }
            return self.trace.line(self.now, format_args!("all nodes move to new disks"));
        }
        match self.machines[machine].last_copy.take().filter(|copy| copy.disks == self.machines[machine].disks) {
            Some(copy) => self.restore(machine, copy, down_us),
            None => self.machines[machine].last_copy = Some(self.copy_disk(machine)),
        }
    }

    /// Returns a copy of a running machine's data directory.
    pub(super) fn copy_disk(&self, machine: usize) -> DiskCopy {
        let host = &self.machines[machine];
        let (disk, engine) = (host.disk.copy().crash(CrashMode::Kept), host.engine.crash());
        DiskCopy { disks: host.disks, disk, engine, meta: host.meta.clone() }
    }

    pub(super) fn restore(&mut self, machine: usize, copy: DiskCopy, down_us: u64) {
        self.crash(machine, down_us);
        let is_noticed = !self.has_mutant(RecoveryMutant::IgnoreCopy);
        let host = &mut self.machines[machine];
        (host.disk, host.engine, host.meta) = (copy.disk, Arc::new(copy.engine), copy.meta);
        (host.put_back, host.is_copy) = (true, is_noticed);
        self.counts.restored_copies += 1;
        self.trace.line(self.now, format_args!("machine {machine} gets an old copy of its disk"));
    }

    /// Whether the original of the machine's disk may have created the replica after the copy was made.
    pub(super) fn may_have_forgotten(&self, machine: usize, replica: ReplicaId) -> bool {
        let host = &self.machines[machine];
        let first_new = host.life.as_ref().and_then(|life| life.member.first_new_replica);
        host.is_copy && first_new.is_none_or(|first| replica < first)
    }

    /// Makes the machine's disk an ordinary one once its replicas have caught up.
    pub(super) fn settle_copy(&mut self, machine: usize, meta: &Meta) {
        let host = &mut self.machines[machine];
        let (Some(life), Some(node), Some(floor), true) = (&host.life, host.node, host.floor, host.is_copy) else {
            return;
        };
        let core = life.ready_loop.core();
        let views: Vec<_> = core.groups().filter_map(|group| core.view(group)).collect();
        if life.member.first_new_replica.is_some_and(|first| copy_has_caught_up(meta, node, floor..first, &views)) {
            host.is_copy = false;
            self.trace.line(self.now, format_args!("machine {machine} is no copy any more"));
        }
    }
}
