//! Crashes, pauses and restarts machines, and wipes their disks.

use super::events::{Event, Step};
use super::mutants::Mutant;
use super::process::{NodeProcess, OpenFailure};
use super::tasks::Tasks;
use super::world::{MS, World};
use cluster::meta::eviction::NodeLease;
use std::sync::Arc;
use storage::disk::{CrashMode, MemoryDisk};
use storage::state::Memory;

impl World {
    /// Crashes the machine. A write in flight may be partly on disk, and unflushed state is partly lost.
    pub fn crash(&mut self, machine: usize, down_us: u64) {
        let host = &mut self.machines[machine];
        host.paused = false;
        host.backlog.clear();
        let Some(mut life) = host.life.take() else { return };
        self.counts.crashes += 1;
        if let Some(jobs) = life.writing.take()
            && self.rng.chance(700)
        {
            // Crash during the write, or after it but before it is acknowledged.
            host.disk.die_at(host.disk.calls() + self.rng.between(1, 6));
            let _ = life.writer.write(jobs);
        }
        // `CrashMode::Sectors` is left out, because it causes damage, which the log's own tests cover.
        let crash_mode = *self
            .rng
            .pick(&[CrashMode::Kept, CrashMode::Lost, CrashMode::Pages, CrashMode::Pages])
            .unwrap_or(&CrashMode::Lost);
        host.disk = host.disk.crash(crash_mode);
        host.engine = Arc::new(match self.rng.below(3) {
            0 => host.engine.crash(),
            _ => host.engine.crash_by(self.rng.next()),
        });
        drop(life);
        self.close_connections(machine);
        // Every third crash is a loss of power. The machine then stays silent instead of refusing connections, so the
        // other nodes get no report that it is down.
        if !self.counts.crashes.is_multiple_of(3) {
            self.report_down(machine);
        }
        self.trace
            .line(self.now, format_args!("machine {machine} CRASHES {crash_mode:?}, down for {} ms", down_us / MS));
        self.at(down_us, Event::Start(machine));
    }

    pub(super) fn restart(&mut self, machine: usize) -> Result<(), String> {
        self.record_start_clock(machine);
        let (now, plan, wall) = (self.clock(), &self.plan, self.wall_ns(machine));
        let host = &mut self.machines[machine];
        let Some(node) = host.node.filter(|_| host.life.is_none()) else { return Ok(()) };
        host.lives += 1;
        // As in production, a node without stored cluster metadata bootstraps a new cluster.
        let bootstraps = host.meta.is_none();
        let life = NodeProcess::open(
            plan,
            node,
            host.lives,
            bootstraps,
            (&host.disk, &host.engine, host.is_copy),
            (now, wall),
        );
        let (seed, mutants) = (plan.seed ^ node.0 << 48 ^ host.lives << 32, Mutant::of_shards(plan.mutant));
        let tasks = self.runner.as_ref().map(|_| Tasks::new(seed, self.now, wall, mutants, plan.seed));
        self.book.insert(node, machine);
        let host = &mut self.machines[machine];
        let life = life.map_err(|error: OpenFailure| format!("machine {machine} failed to restart: {error}"))?;
        host.life = Some(NodeProcess { tasks, lease: NodeLease::new(host.evicted.clone(), now), ..life });
        self.renew_lease(machine);
        self.counts.lives += 1;
        self.trace
            .line(self.now, format_args!("machine {machine} starts as {node}, life {}", self.machines[machine].lives));
        if let Some((group, _)) = self.process_mut(machine).handles.iter().find(|(_, handle)| leads(handle)) {
            return Err(format!("the node leads {group} before its replica has recovered"));
        }
        let steps = [(Step::Tick, 1), (Step::Flush, 7), (Step::Beat, 3), (Step::Report, 50), (Step::Register, 11)];
        let more = [(Step::Controller, 90), (Step::Clocks, 2), (Step::Lease, 20)];
        for (step, ms) in steps.into_iter().chain(more) {
            self.later(machine, ms * MS, step);
        }
        Ok(())
    }

    /// Restarts a machine's process, as an operator would.
    #[cfg(test)]
    pub fn start_again(&mut self, machine: usize) {
        self.restart(machine).expect("the node restarts");
    }

    pub(super) fn pause(&mut self, machine: usize, us: u64) {
        let host = &mut self.machines[machine];
        if host.life.is_none() || host.paused {
            return;
        }
        host.paused = true;
        self.counts.pauses += 1;
        self.trace.line(self.now, format_args!("machine {machine} stands still for {} ms", us / MS));
        self.at(us, Event::Wake(machine));
    }

    pub(super) fn wake(&mut self, machine: usize) {
        if std::mem::take(&mut self.machines[machine].paused) {
            self.trace.line(self.now, format_args!("machine {machine} goes on"));
        }
        for event in std::mem::take(&mut self.machines[machine].backlog) {
            self.at(0, event);
        }
    }

    /// Crashes the machine and erases its log and state. The node keeps its identity.
    pub fn wipe(&mut self, machine: usize, down_us: u64) {
        self.crash(machine, down_us);
        let old_ids = self.plan.has(Mutant::OldIds);
        let seed = self.rng.next();
        let host = &mut self.machines[machine];
        host.disk = MemoryDisk::new(seed);
        host.disks += 1;
        host.is_copy = false;
        host.engine = Arc::new(Memory::new());
        host.floor = host.floor.filter(|_| old_ids);
        self.counts.wipes += 1;
        self.trace.line(self.now, format_args!("machine {machine} loses its disk"));
    }
}

fn leads(handle: &cluster::runtime::GroupHandle) -> bool {
    use cluster::group::Group;
    handle.leading().is_some()
}
