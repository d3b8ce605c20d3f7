//! Steps the components of the node. Events take the place of the threads and channels of `cluster::runtime::threads`.

use super::mutants::Mutant;
use super::process::NodeProcess;
use super::queues::ShardId;
use super::world::{Event, MS, World};
use actors::driver::{ProposalOutcome, ShardEvent};
use cluster::consensus::Input;
use cluster::group::Settled;
use cluster::runtime::{Fatal, LoopJob, LoopRequest};
use std::collections::BTreeMap;
use storage::state::Engine;
use wire::ids::{GroupId, Index};

/// The most requests in one iteration of the ready loop. The limit works as in production, but is low enough for the
/// simulation's small log segments.
const REQUESTS_PER_TURN: usize = 64;
const REQUEST_BYTES_PER_TURN: usize = 64 << 10;
/// The log writes an idle marker after it has been idle for this long.
const LOG_IDLE_MS: u64 = 200;

impl World {
    pub(super) fn process_mut(&mut self) -> &mut NodeProcess {
        self.life.as_mut().expect("steps run only while the node's process is running")
    }

    pub(super) fn schedule_components(&mut self) {
        if self.life.is_none() {
            return;
        }
        let number = self.lives;
        self.schedule_messages();
        while let Some((shard, event)) = self.process_mut().words.take() {
            let delay = self.delay(self.plan.settle_us);
            let at = (self.now + delay).max(self.process_mut().settled_at.get(&shard).copied().unwrap_or(0));
            self.process_mut().settled_at.insert(shard, at);
            self.at_moment(at, Event::Hear(number, shard, event));
        }
        if !self.process_mut().turn_planned && !self.process_mut().asks.is_empty() {
            self.process_mut().turn_planned = true;
            let delay = self.delay(self.plan.turn_us);
            self.at(delay, Event::Turn(number));
        }
        if self.process_mut().writing.is_none() && !self.process_mut().log_queue.is_empty() {
            let jobs = std::mem::take(&mut self.process_mut().log_queue);
            self.process_mut().writing = Some(jobs);
            let mut delay = self.delay(self.plan.sync_us);
            if self.faulty && self.rng.chance(self.plan.slow_sync_pm) {
                delay += self.rng.below(self.plan.slow_sync_us_max);
            }
            self.at(delay, Event::Written(number));
        }
        if self.process_mut().applying.is_none() && !self.process_mut().apply_queue.is_empty() {
            let jobs = std::mem::take(&mut self.process_mut().apply_queue);
            self.process_mut().applying = Some(jobs);
            let delay = self.delay(self.plan.apply_us);
            self.at(delay, Event::Applied(number));
        }
    }

    pub(super) fn tick_turn(&mut self) -> Result<(), String> {
        self.turn()?;
        let next = self.process_mut().ready_loop.core().next_tick().as_micros() as u64;
        self.at_moment(next.max(self.now + 1), Event::TickTurn(self.lives));
        Ok(())
    }

    pub(super) fn turn(&mut self) -> Result<(), String> {
        let now = self.since_start();
        let acks_early = self.plan.has(Mutant::AckBeforeSync);
        let life = self.process_mut();
        life.turn_planned = false;
        let mut requests = Vec::new();
        let mut bytes = 0;
        while requests.len() < REQUESTS_PER_TURN && bytes < REQUEST_BYTES_PER_TURN {
            let Some(request) = life.asks.take() else { break };
            bytes += request.size_bytes();
            requests.push(request);
        }
        if now >= life.ready_loop.core().next_tick() {
            requests.push(LoopRequest::Input(Input::Tick));
        }
        let mut flush = false;
        let mut lines = Vec::new();
        for job in life.ready_loop.turn(requests, now) {
            match job {
                LoopJob::Log(job) => {
                    if acks_early {
                        life.asks.put(LoopRequest::Input(Input::Synced(job.id)));
                    }
                    let entries: usize = job.batch.appends.iter().map(|append| append.entries.len()).sum();
                    let purges = job.batch.appends.iter().filter(|append| append.purge.is_some()).count();
                    lines.push((job.id.0, entries, purges));
                    life.log_queue.push(job);
                }
                LoopJob::Apply(job) => life.apply_queue.push(job),
                LoopJob::Flush(_) => flush = true,
                LoopJob::Send { .. } | LoopJob::Snapshot(_) => return Err("a single node tried to send data".into()),
            }
        }
        for (id, entries, purges) in lines {
            self.counts.purges += purges as u64;
            self.trace.line(self.now, format_args!("batch {id}: {entries} entries, {purges} purges"));
        }
        self.record_terms();
        if flush {
            self.at(1, Event::Flush(self.lives));
        }
        Ok(())
    }

    fn record_terms(&mut self) {
        let Some(life) = &self.life else { return };
        let leading: Vec<_> =
            life.groups.iter().map(|(id, group)| (id.0, group.leading().map_or(0, |t| t.0))).collect();
        if self.checkers.terms.note(&leading) {
            self.counts.terms += 1;
            self.trace.line(self.now, format_args!("leads (group, term) {leading:?}"));
        }
    }

    pub(super) fn finish_write(&mut self) -> Result<(), String> {
        let acks_early = self.plan.has(Mutant::AckBeforeSync);
        let life = self.process_mut();
        let jobs = life.writing.take().unwrap_or_default();
        let entries = jobs.len();
        match life.writer.write(jobs) {
            Ok(ids) if acks_early => drop(ids),
            Ok(ids) => ids.into_iter().for_each(|id| life.asks.put(LoopRequest::Input(Input::Synced(id)))),
            Err(fatal) => return self.fatal(fatal),
        }
        self.trace.line(self.now, format_args!("wrote {entries} batches"));
        if self.process_mut().log_queue.is_empty() {
            self.at(LOG_IDLE_MS * MS, Event::Seal(self.lives));
        }
        Ok(())
    }

    pub(super) fn write_idle_marker(&mut self) -> Result<(), String> {
        let life = self.process_mut();
        if life.writing.is_some() || !life.log_queue.is_empty() {
            return Ok(());
        }
        match life.writer.rest() {
            Ok(()) => Ok(()),
            Err(fatal) => self.fatal(fatal),
        }
    }

    pub(super) fn finish_apply(&mut self) -> Result<(), String> {
        let unfenced = self.plan.has(Mutant::NoFence);
        let life = self.process_mut();
        let mut jobs = life.applying.take().unwrap_or_default();
        if unfenced {
            jobs.iter_mut().for_each(|job| life.unfence.rewrite(&life.stores, job));
        }
        match life.applier.apply(jobs) {
            Ok(inputs) => {
                let line = format!("applied {inputs:?}");
                inputs.into_iter().for_each(|input| life.asks.put(LoopRequest::Input(input)));
                self.trace.line(self.now, format_args!("{line}"));
                Ok(())
            }
            Err(fatal) => self.fatal(fatal),
        }
    }

    pub(super) fn flush(&mut self) -> Result<(), String> {
        let (number, every) = (self.lives, self.plan.flush_every_ms);
        if every > 0 && !self.process_mut().flushing {
            self.process_mut().flushing = true;
            let applied = self.process_mut().stores.iter().map(|(id, store)| (*id, store.state().applied)).collect();
            let delay = self.delay(self.plan.sync_us);
            self.at(delay, Event::Flushed(number, applied));
        }
        Ok(())
    }

    pub(super) fn finish_flush(&mut self, applied: BTreeMap<GroupId, Index>) -> Result<(), String> {
        self.process_mut().flushing = false;
        if let Err(error) = self.engine.flush() {
            return self.fatal(error.into());
        }
        self.trace.line(self.now, format_args!("flushed"));
        let life = self.process_mut();
        for (group, index) in applied {
            life.asks.put(LoopRequest::Input(Input::Flushed { group, index }));
        }
        self.at(self.plan.flush_every_ms * MS, Event::Flush(self.lives));
        Ok(())
    }

    pub(super) fn deliver_shard_event(&mut self, shard: ShardId, event: ShardEvent) -> Result<(), String> {
        if let ShardEvent::Ended(ProposalOutcome { how: Settled::NotRun, .. }) = event {
            self.counts.proposals_lost += 1;
        }
        self.trace.line(self.now, format_args!("{shard:?} hears {event:?}"));
        let now = self.moment();
        // The events of a dropped shard reach its successor, which must ignore them.
        if let Some(host) = self.process_mut().hosts.get_mut(&shard) {
            host.handle_events([event], now);
        }
        Ok(())
    }

    pub(super) fn wake(&mut self, shard: ShardId) -> Result<(), String> {
        let now = self.moment();
        let plan = self.plan.clone();
        self.process_mut().host(&plan, shard).advance(now);
        Ok(())
    }

    pub(super) fn sweep(&mut self) -> Result<(), String> {
        let now = self.moment();
        let plan = self.plan.clone();
        let life = self.process_mut();
        let shards: Vec<ShardId> = super::queues::SERVICES
            .iter()
            .flat_map(|service| life.stores.keys().map(move |group| (*service, *group)))
            .filter(|(_, group)| *group != GroupId::META)
            .collect();
        for shard in shards {
            let store = life.stores[&shard.1].clone();
            if life.hosts.contains_key(&shard) || actors::driver::has_work(&store, shard.0, now.time) {
                life.host(&plan, shard).tick(now);
            }
        }
        self.at(self.plan.sweep_every_ms.max(1) * MS, Event::Sweep(self.lives));
        Ok(())
    }

    /// Ends the process after a fatal error, and restarts it as a supervisor would.
    pub(super) fn fatal(&mut self, fatal: Fatal) -> Result<(), String> {
        self.counts.fatals += 1;
        self.trace.line(self.now, format_args!("fatal: {fatal}"));
        if !self.faulty {
            return Err(format!("the node stopped although no fault was injected: {fatal}"));
        }
        self.crash();
        Ok(())
    }
}
