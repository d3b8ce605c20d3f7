//! The state and event loop of the node world: one event queue in virtual time, one random number generator, the
//! machine, the clients and the checkers.

use super::calls::{Attempt, Call};
use super::checkers::Checkers;
use super::client_state::Client;
use super::counts::Counts;
use super::plan::Plan;
use super::process::NodeProcess;
use super::queues::ShardId;
use super::time::Clocks;
use crate::consensus::{Rng, Trace};
use actors::driver::ShardEvent;
use actors::messaging::Ack;
use actors::shard::Now;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use storage::disk::MemoryDisk;
use storage::state::Memory;
use wire::ids::{GroupId, Index};

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    Crash,
    /// The node loses the leadership of a group while proposals may be in flight.
    StepDown,
    /// A shard's actor is replaced while its proposals are in flight.
    DropShard,
    /// The machine's wall clock jumps.
    WallJump,
    Disk,
    /// The consensus loop rejects some proposals at admission.
    TurnAway,
}

/// A scheduled event. One that belongs to an incarnation carries its number, and is dropped when that incarnation ends.
#[derive(Debug)]
pub enum Event {
    Restart,
    Turn(u64),
    TickTurn(u64),
    Written(u64),
    Applied(u64),
    Flush(u64),
    Flushed(u64, BTreeMap<GroupId, Index>),
    Seal(u64),
    Hear(u64, ShardId, ShardEvent),
    MessageBatch(u64, u64),
    Said(u64, u64, Option<Ack>),
    Wake(u64, ShardId),
    Sweep(u64),
    Client(usize),
    Send(usize),
    Deliver(u64),
    GiveUp(u64),
    Look,
    Fault(Fault),
}

pub struct World {
    pub plan: Plan,
    pub rng: Rng,
    pub trace: Trace,
    pub now: u64,
    queue: BTreeMap<(u64, u64), Event>,
    events: u64,
    pub clocks: Clocks,
    pub disk: MemoryDisk,
    pub engine: Arc<Memory>,
    pub life: Option<NodeProcess>,
    /// The number of the current incarnation, or of the last one.
    pub lives: u64,
    pub clients: Vec<Client>,
    pub calls: Vec<Call>,
    pub attempts: BTreeMap<u64, Attempt>,
    pub attempts_made: u64,
    pub reads: BTreeMap<u64, u64>,
    pub reads_made: u64,
    pub checkers: Checkers,
    pub counts: Counts,
    /// Whether faults are still being injected.
    pub faulty: bool,
}

pub const MS: u64 = 1000;

impl World {
    pub fn new(plan: Plan, trace: Trace) -> World {
        World {
            rng: Rng::new(plan.seed),
            trace,
            now: 0,
            queue: BTreeMap::new(),
            events: 0,
            clocks: Clocks::default(),
            disk: MemoryDisk::new(plan.seed),
            engine: Arc::new(Memory::new()),
            life: None,
            lives: 0,
            clients: Vec::new(),
            calls: Vec::new(),
            attempts: BTreeMap::new(),
            attempts_made: 0,
            reads: BTreeMap::new(),
            reads_made: 0,
            checkers: Checkers::default(),
            counts: Counts::default(),
            faulty: plan.faulty_ms > 0,
            plan,
        }
    }

    pub fn at(&mut self, delay_us: u64, event: Event) {
        self.at_moment(self.now + delay_us, event);
    }

    pub fn at_moment(&mut self, when: u64, event: Event) {
        self.events += 1;
        self.queue.insert((when, self.events), event);
    }

    pub fn delay(&mut self, range: (u64, u64)) -> u64 {
        self.rng.between(range.0, range.1)
    }

    pub fn since_start(&self) -> Duration {
        Duration::from_micros(self.now)
    }

    /// Returns the current readings of the node's clocks, as its components see them.
    pub fn moment(&mut self) -> Now {
        let (wall, since) = (self.clocks.wall_ns(self.now), self.since_start());
        let instant = self.clocks.instant(self.now);
        let uses_slewed_clock = !self.plan.has(super::mutants::Mutant::WallClock);
        let time = match &mut self.life {
            Some(life) if uses_slewed_clock => life.hand.move_to(wall, since),
            _ => wire::Rfc3339(wall),
        };
        Now { time, instant }
    }

    /// Runs all events up to the time `until`, or stops earlier once `condition` returns true.
    pub fn run_until(&mut self, until: u64, condition: impl Fn(&World) -> bool) -> Result<(), String> {
        while !condition(self) {
            let Some(entry) = self.queue.first_entry().filter(|entry| entry.key().0 <= until) else {
                self.now = until;
                return Ok(());
            };
            let ((when, _), event) = entry.remove_entry();
            self.now = when;
            self.step(event)?;
            self.dispatch_output()?;
        }
        Ok(())
    }

    /// Advances the time as if the machine were suspended. All scheduled events are postponed by the same amount.
    pub fn sleep(&mut self, us: u64) {
        let queue = std::mem::take(&mut self.queue);
        self.queue = queue.into_iter().map(|((when, n), event)| ((when + us, n), event)).collect();
        self.now += us;
    }

    fn step(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Restart => self.restart(),
            Event::Client(client) => self.client_step(client),
            Event::Send(call) => self.send(call),
            Event::Deliver(attempt) => self.deliver(attempt),
            Event::GiveUp(attempt) => self.give_up(attempt),
            Event::Look => self.check_wallets(),
            Event::Fault(fault) => self.inject_fault(fault),
            Event::Turn(life)
            | Event::TickTurn(life)
            | Event::Written(life)
            | Event::Applied(life)
            | Event::Flush(life)
            | Event::Flushed(life, _)
            | Event::Seal(life)
            | Event::Hear(life, ..)
            | Event::MessageBatch(life, _)
            | Event::Said(life, ..)
            | Event::Wake(life, _)
            | Event::Sweep(life)
                if life != self.lives || self.life.is_none() =>
            {
                Ok(())
            }
            Event::Turn(_) => self.turn(),
            Event::TickTurn(_) => self.tick_turn(),
            Event::Written(_) => self.finish_write(),
            Event::Applied(_) => self.finish_apply(),
            Event::Flush(_) => self.flush(),
            Event::Flushed(_, applied) => self.finish_flush(applied),
            Event::Seal(_) => self.write_idle_marker(),
            Event::Hear(_, shard, event) => self.deliver_shard_event(shard, event),
            Event::MessageBatch(_, id) => self.deliver_batch(id),
            Event::Said(_, id, ack) => self.deliver_ack(id, ack),
            Event::Wake(_, shard) => self.wake(shard),
            Event::Sweep(_) => self.sweep(),
        }
    }

    /// Dispatches the output of the last step: events to shards, requests to the consensus loop, jobs to the log writer
    /// and the applier, and replies to clients.
    fn dispatch_output(&mut self) -> Result<(), String> {
        self.schedule_components();
        self.answer_finished_reads()?;
        self.collect_replies()
    }
}
