//! Steps the components of a node. Events take the place of the threads and channels of `cluster::runtime::threads`.

use super::events::{Arrival, Step};
use super::mutants::{self, Mutant};
use super::process::NodeProcess;
use super::world::{MS, World};
use cluster::consensus::Input;
use cluster::group::Group;
use cluster::runtime::{ApplyJob, LoopJob, LoopRequest};
use std::collections::BTreeMap;
use storage::state::Engine;
use wire::ids::{GroupId, Index, ReplicaId};

const REQUESTS_PER_TURN: usize = 64;
/// The request bytes that one iteration of the ready loop accepts. As in production, this is a quarter of a log
/// segment.
const REQUEST_BYTES_PER_TURN: usize = 16 << 10;
const LOG_IDLE_MS: u64 = 200;
/// In worlds with services, the replicas' rows are compared only at multiples of this index.
const HASHED_EVERY: u64 = 8;

impl World {
    pub(super) fn process_mut(&mut self, machine: usize) -> &mut NodeProcess {
        self.machines[machine].life.as_mut().expect("steps run only while the node's process is running")
    }

    pub(super) fn schedule_components(&mut self, machine: usize) {
        let Some(life) = &mut self.machines[machine].life else { return };
        if !life.turn_planned && !life.asks.is_empty() {
            life.turn_planned = true;
            let delay = self.delay(self.plan.turn_us);
            self.later(machine, delay, Step::Turn);
        }
        let life = self.process_mut(machine);
        if life.writing.is_none() && !life.log_queue.is_empty() {
            life.writing = Some(std::mem::take(&mut life.log_queue));
            let mut delay = self.delay(self.plan.sync_us);
            if self.now < self.machines[machine].slow_until {
                delay += self.rng.between(600_000, 900_000);
            }
            let added = &mut self.machines[machine].sync_delays_us;
            if let Some(added_us) = added.pop_front() {
                added.push_back(added_us);
                delay += added_us;
            }
            if self.faulty && self.rng.chance(self.plan.slow_sync_pm) {
                delay += self.rng.below(self.plan.slow_sync_us_max);
            }
            self.later(machine, delay, Step::Written);
        }
        let life = self.process_mut(machine);
        if life.applying.is_none() && !life.apply_queue.is_empty() {
            life.applying = Some(std::mem::take(&mut life.apply_queue));
            let delay = self.delay(self.plan.apply_us);
            self.later(machine, delay, Step::Applied);
        }
    }

    pub(super) fn tick_turn(&mut self, machine: usize) -> Result<(), String> {
        self.turn(machine)?;
        let Some(life) = &self.machines[machine].life else { return Ok(()) };
        let next = life.ready_loop.core().next_tick().as_micros() as u64;
        self.later(machine, next.saturating_sub(self.now).max(1), Step::Tick);
        Ok(())
    }

    pub(super) fn turn(&mut self, machine: usize) -> Result<(), String> {
        let (now, acks_early) = (self.clock(), self.plan.has(Mutant::AckBeforeSync));
        let format = crate::consensus_format(self.plan.seed, machine, now);
        let life = self.process_mut(machine);
        life.turn_planned = false;
        let (mut requests, mut bytes) = (Vec::new(), 0);
        while requests.len() < REQUESTS_PER_TURN && bytes < REQUEST_BYTES_PER_TURN {
            let Some(request) = life.asks.take() else { break };
            bytes += request.size_bytes();
            requests.push(request);
        }
        if now >= life.ready_loop.core().next_tick() {
            requests.push(LoopRequest::Input(Input::Tick));
        }
        requests.insert(0, LoopRequest::Input(Input::ActiveFormat(format)));
        let jobs = life.ready_loop.turn(requests, now);
        let mut frames: BTreeMap<usize, Vec<Input>> = BTreeMap::new();
        for job in jobs {
            match job {
                LoopJob::Log(job) => {
                    self.counts.purges +=
                        job.batch.appends.iter().filter(|append| append.purge.is_some()).count() as u64;
                    let life = self.process_mut(machine);
                    if acks_early {
                        life.asks.put(LoopRequest::Input(Input::Synced(job.id)));
                    }
                    life.log_queue.push(job);
                }
                LoopJob::Apply(job) => self.process_mut(machine).apply_queue.push(job),
                LoopJob::Flush(_) => self.flush(machine)?,
                LoopJob::Send { group, to, bytes } => {
                    let node = self.machines[machine].node_of(group, to);
                    if let Some(peer) = node.and_then(|node| self.book.get(&node)) {
                        frames.entry(*peer).or_default().push(Input::Message { group, to, bytes });
                    }
                }
                LoopJob::Snapshot(job) => self.snapshot_job(machine, job)?,
            }
        }
        for (to, frame) in frames {
            self.send(machine, to, Arrival::Frame { from: machine, messages: frame });
        }
        match self.process_mut(machine).ready_loop.core().rolled_back().cloned() {
            Some(damage) => self.rolled_back(machine, &damage),
            None => self.check_leaders(machine),
        }
    }

    fn check_leaders(&mut self, machine: usize) -> Result<(), String> {
        let Some(life) = &self.machines[machine].life else { return Ok(()) };
        for (group, handle) in &life.handles {
            let Some(term) = handle.leading() else { continue };
            let Some(view) = life.ready_loop.core().view(*group) else { continue };
            if self.checkers.history.is_superseded(*group, view.replica) {
                return Err(format!("{} leads {group} in {term} after its group was rebuilt", view.replica));
            }
            let before = self.checkers.leaders.elections();
            self.checkers.leaders.leads(*group, term, view.replica)?;
            if self.checkers.leaders.elections() > before {
                self.trace.line(self.now, format_args!("{} leads {group} in {term}", view.replica));
            }
        }
        Ok(())
    }

    pub(super) fn finish_write(&mut self, machine: usize) -> Result<(), String> {
        let acks_early = self.plan.has(Mutant::AckBeforeSync);
        let life = self.process_mut(machine);
        let jobs = life.writing.take().unwrap_or_default();
        let synced = match life.writer.write(jobs) {
            Ok(synced) => synced,
            Err(fatal) => return self.log_failed(machine, &fatal),
        };
        for id in synced.into_iter().filter(|_| !acks_early) {
            life.asks.put(LoopRequest::Input(Input::Synced(id)));
        }
        if life.log_queue.is_empty() {
            self.later(machine, LOG_IDLE_MS * MS, Step::Seal);
        }
        Ok(())
    }

    pub(super) fn write_idle_marker(&mut self, machine: usize) -> Result<(), String> {
        let life = self.process_mut(machine);
        if life.writing.is_some() || !life.log_queue.is_empty() {
            return Ok(());
        }
        life.writer.rest().or_else(|fatal| self.log_failed(machine, &fatal))
    }

    pub(super) fn finish_apply(&mut self, machine: usize) -> Result<(), String> {
        let life = self.machines[machine].life.as_mut().expect("steps run only while the node's process is running");
        let mut jobs = life.applying.take().unwrap_or_default();
        for job in &jobs {
            match job {
                ApplyJob::Entries { group, entries } => {
                    let store = life.slots.get(group).and_then(|slot| slot.get());
                    let Some(replica) = store.map(|store| store.replica()) else { continue };
                    for (committed, _) in entries {
                        self.checkers.history.applied(*group, replica, committed)?;
                    }
                }
                ApplyJob::Flip { .. } => self.counts.flips += 1,
                ApplyJob::Destroy { .. } => self.counts.destroyed += 1,
                ApplyJob::Discard { .. } | ApplyJob::Open { .. } => {}
            }
        }
        // The history checker does not see these mutations, so the comparison of rows must detect them.
        match self.plan.mutant {
            Some(Mutant::ApplyOutOfOrder) => jobs.iter_mut().for_each(mutants::swap_entries),
            Some(Mutant::MoveDropsTail) => jobs.iter_mut().for_each(|job| mutants::drop_tail(job, &mut life.moved_in)),
            _ => {}
        }
        let inputs = life.applier.apply(jobs).map_err(|fatal| format!("machine {machine} stopped: {fatal}"))?;
        for input in &inputs {
            self.trace.line(self.now, format_args!("machine {machine}: {input:?}"));
            if let Input::Applied { group, .. } | Input::Flipped { group, .. } = input
                && let Some(store) = life.slots.get(group).and_then(|slot| slot.get())
                && !self.checkers.history.is_superseded(*group, store.replica())
                // Hashing reads every row, and services have many rows.
                && (self.runner.is_none() || store.state().applied.0.is_multiple_of(HASHED_EVERY))
            {
                let hash = store.hash().map_err(|error| error.to_string())?;
                self.checkers.hashes.has(*group, store.replica(), hash.index, hash)?;
            }
        }
        inputs.into_iter().for_each(|input| life.asks.put(LoopRequest::Input(input)));
        Ok(())
    }

    pub(super) fn flush(&mut self, machine: usize) -> Result<(), String> {
        let life = self.process_mut(machine);
        if life.flushing {
            return Ok(());
        }
        life.flushing = true;
        let local = life.slots.iter().filter_map(|(group, slot)| Some((*group, slot.get()?)));
        let applied = local.map(|(group, store)| (group, (store.replica(), store.state().applied))).collect();
        let delay = self.delay(self.plan.sync_us);
        self.later(machine, delay, Step::Flushed(applied));
        Ok(())
    }

    pub(super) fn finish_flush(
        &mut self,
        machine: usize,
        applied: BTreeMap<GroupId, (ReplicaId, Index)>,
    ) -> Result<(), String> {
        self.machines[machine].engine.flush().map_err(|error| format!("machine {machine}: {error}"))?;
        for (replica, index) in applied.values() {
            self.checkers.history.flushed(*replica, *index);
        }
        let life = self.process_mut(machine);
        life.flushing = false;
        for (group, (replica, index)) in applied {
            let still = life.slots.get(&group).and_then(|slot| slot.get()).is_some_and(|s| s.replica() == replica);
            if still {
                life.asks.put(LoopRequest::Input(Input::Flushed { group, index }));
            }
        }
        Ok(())
    }
}
