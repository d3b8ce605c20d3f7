//! The driver of a shard, which connects the pure [`Shard`] to an inbox, a Raft group and a replica's rows.
//!
//! It has no task, clock or thread of its own. In production a shard's actor calls it, and simulations call it
//! directly.

use crate::clock::Clock;
use crate::clock::grace::RowsWithGrace;
use crate::holds::Holds;
use crate::messaging::{Ack, IncomingBatch, OutboxRelay, ShardAddress, TimerBlockers};
use crate::rows::{CachedRows, engine_error, regrouping};
use crate::shard::{AHEAD_NS, next_timer};
#[cfg(test)]
mod tests;

use crate::mutants::{Mutant, Mutants};
pub use crate::rows::{Committed, group_time};
use crate::shard::{Command, Now, QuarantineEntry, Shard, Step, has_pending_messages, has_sessions};
use cluster::group::{Group, Settled};
use cluster::layout::Layout;
use cluster::runtime::{Phase, ReplicaCell};
use rand::Rng;
use rand::rngs::StdRng;
use sdk::runtime::expiry;
use sdk::{Service, Time};
use std::sync::Arc;
use std::time::Instant;
use storage::replica::ReplicaStore;
use wire::Format;
use wire::error::reasons;

/// With this many proposals in flight, commands accumulate for the next proposal. Slower commits therefore lead to
/// larger batches.
const PIPELINE: u64 = 2;
/// With this many proposals in flight, the driver takes no more commands. A proposal is in flight until a quorum has it
/// and the storage engine has applied it. A backlog in replication or in storage therefore fills the inbox, which
/// rejects callers before their commands have run.
const PIPELINE_MAX: u64 = 32;

/// The commands of one round.
pub type Commands<'a> = Box<dyn Iterator<Item = Command> + 'a>;

/// The queue in which work waits for a shard. It enforces the limits, so nothing is taken out before it can run.
pub trait Inbox: Send + Sync + 'static {
    fn is_empty(&self) -> bool;
    /// Whether enough commands are waiting to justify a new proposal while other proposals are in flight.
    fn is_batch(&self) -> bool {
        true
    }
    /// Takes the commands of the next round, in each entity's order. The caller runs each before it takes the next, so
    /// that the inbox can end the round by time. If any commands are left, the inbox wakes its owner again.
    fn drain(&self) -> Commands<'_>;
    /// Takes all waiting message batches.
    fn take_batches(&self) -> Vec<IncomingBatch>;
}

/// The outcome of one of the shard's proposals. Outcomes must reach [`ShardDriver::handle_events`] in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProposalOutcome {
    pub epoch: u64,
    pub n: u64,
    pub how: Settled,
}

/// The result of sending a message batch. Without an `ack` it is unknown whether any of it arrived.
#[derive(Clone, Debug, PartialEq)]
pub struct DeliveryOutcome {
    pub to: ShardAddress,
    pub ack: Option<Ack>,
}

/// The completion of something that a driver started.
#[derive(Clone, Debug, PartialEq)]
pub enum ShardEvent {
    Ended(ProposalOutcome),
    Delivery(DeliveryOutcome),
}

/// Passes an event back to the driver's owner. It is called on the node's own threads, so it must not block.
pub type EventCallback = Arc<dyn Fn(ShardEvent) + Send + Sync>;

/// The identity and dependencies of a shard.
#[derive(Clone)]
pub struct ShardConfig {
    pub service: Arc<Service>,
    pub group: Arc<dyn Group>,
    /// The group's rows, while this node has a replica.
    pub rows: Arc<ReplicaCell>,
    pub inbox: Arc<dyn Inbox>,
    /// Sends the shard's messages and launches its handlers.
    pub relay: Arc<dyn OutboxRelay>,
    /// The layout to which the group belongs.
    pub layout: Layout,
    /// Whether the cluster has several layouts. Otherwise the group always serves, and its phase is not read.
    pub can_regroup: bool,
    /// The cluster's key, from which the key for sensitive replies is derived.
    pub key: [u8; 32],
    /// The URL at which browsers reach the cluster.
    pub public_url: Arc<str>,
}

pub struct ShardDriver {
    config: ShardConfig,
    shard: Shard,
    on_event: EventCallback,
    random: StdRng,
    holds: Holds,
    clock: Option<Arc<Clock>>,
    is_migrating: bool,
}

impl ShardDriver {
    /// Creates a driver. `random` must never repeat an earlier driver's sequence, because epochs are drawn from it.
    pub fn new(config: ShardConfig, on_event: EventCallback, random: StdRng) -> ShardDriver {
        let shard =
            Shard::new(config.service.clone(), config.group.id(), config.layout, config.key, config.public_url.clone());
        ShardDriver { config, shard, on_event, random, holds: Holds::default(), clock: None, is_migrating: false }
    }

    /// Enables deliberate faults. Only simulations use it.
    pub fn with_mutants(mut self, mutants: Mutants) -> ShardDriver {
        self.shard.set_mutants(mutants);
        self
    }

    /// Sets the source that says whose timers must wait.
    pub(crate) fn with_holds(mut self, holds: Holds) -> ShardDriver {
        self.holds = holds;
        self
    }

    /// Sets the clock whose steps have a grace even before the group has recorded them.
    pub(crate) fn with_steps_of(mut self, clock: Arc<Clock>) -> ShardDriver {
        self.clock = Some(clock);
        self
    }

    /// Sets the limit of [`crate::env::Env::local_messages_max`].
    pub fn with_local_messages_max(mut self, messages: usize) -> ShardDriver {
        self.shard.set_local_messages_max(messages);
        self
    }

    /// Sets the cluster's active format for all commands that run from now on. It is initially the newest.
    pub fn set_format(&mut self, format: Format) {
        self.shard.set_format(format);
    }

    /// While the cluster's data is migrated, the shard runs commands, but sends no message, fires no timer and deletes
    /// no expired row.
    pub(crate) fn set_migrating(&mut self, is_migrating: bool) {
        self.is_migrating = is_migrating;
    }

    /// Runs the waiting work. If the shard is closed, this starts opening it instead.
    pub fn advance(&mut self, now: Now) {
        if self.config.inbox.is_empty() {
            return;
        }
        self.close_if_term_changed();
        let in_flight = self.shard.in_flight();
        if in_flight >= PIPELINE_MAX || (in_flight >= PIPELINE && !self.config.inbox.is_batch()) {
            return;
        }
        if self.shard.is_open() {
            self.run(now);
        } else if self.shard.is_closed() {
            self.open(now);
        }
    }

    /// Closes the speculative state if leadership was lost, even if this node has since regained it. State from an old
    /// term cannot confirm replies, and lacks the messages and timers that other leaders wrote. While only calls
    /// without effects arrive, no failed proposal would reveal that the state is outdated.
    fn close_if_term_changed(&mut self) {
        if self.shard.opened_in().is_some_and(|term| self.config.group.leading() != Some(term)) {
            self.shard.close();
        }
    }

    /// Handles `events` in order, and then does all work that has become possible.
    pub fn handle_events(&mut self, events: impl IntoIterator<Item = ShardEvent>, now: Now) {
        let mut received = false;
        for event in events {
            received = true;
            match event {
                ShardEvent::Ended(outcome) => self.on_outcome(outcome),
                ShardEvent::Delivery(DeliveryOutcome { to, ack }) => {
                    if let Some(blocked_by) = ack.as_ref().and_then(|ack| ack.blocked_by.as_ref()) {
                        tracing::debug!(to = to.service, group = to.group.0, %blocked_by, "delivery is blocked");
                    }
                    self.shard.on_ack(&to, ack.as_ref());
                }
            }
        }
        if received {
            self.send();
        }
        self.advance(now);
        if received {
            self.fire(now);
        }
        while self.shard.is_sweep_due() && self.sweep(now) {}
    }

    /// Whether any work is blocked until an event arrives.
    pub fn awaits_event(&self) -> bool {
        !self.config.inbox.is_empty() || self.shard.awaits_event()
    }

    /// Returns the rows, if the shard may do the work that no caller has asked for.
    fn rows_for_own_work(&self) -> Option<ReplicaStore> {
        self.config.rows.get().filter(|_| !self.is_migrating)
    }

    /// Sends the committed messages that have not been sent yet.
    fn send(&mut self) {
        let Some(store) = self.rows_for_own_work().filter(|_| self.shard.has_unsent()) else { return };
        let shard = &mut self.shard;
        let batches = match store.view(|rows| Ok(shard.take_batches(&Committed(rows)))) {
            Ok(Ok(batches)) => batches,
            Ok(Err(error)) => return tracing::error!(%error, "cannot read the outbox"),
            Err(error) => return tracing::error!(%error, "cannot read the outbox"),
        };
        for (batch, failures) in batches {
            let (on_event, to) = (self.on_event.clone(), batch.to.clone());
            let done = Box::new(move |ack| on_event(ShardEvent::Delivery(DeliveryOutcome { to, ack })));
            self.config.relay.send(batch, failures, done);
        }
    }

    /// Handles the outcome of a proposal.
    fn on_outcome(&mut self, ProposalOutcome { epoch, n, how }: ProposalOutcome) {
        let opens = n == 0 && self.shard.is_opening(epoch);
        let store = self.config.rows.get().filter(|_| opens);
        let shard = &mut self.shard;
        let result = match &store {
            Some(store) => store.view(|rows| Ok(shard.settled(epoch, n, how, Some(&Committed(rows))))),
            // If the replica was removed while the shard was opening, there are no rows and the shard stays closed.
            None => Ok(shard.settled(epoch, n, how, None)),
        };
        if let Err(error) = result.unwrap_or_else(|error| Err(engine_error(error))) {
            self.shard.close();
            return self.fail_waiting(error);
        }
        if opens && self.shard.is_closed() {
            self.refuse_waiting();
        }
    }

    /// Fires the timers that are due. [`ShardDriver::next_timer`] says when to call it again.
    pub fn fire(&mut self, now: Now) {
        let Some(store) = self.rows_for_own_work().filter(|_| self.shard.has_due(now)) else { return };
        if self.shard.opened_in() != self.config.group.leading() {
            // The current leader fires the timers. Anything that this shard proposed would be rejected.
            return;
        }
        let TimerBlockers { clock_off, paused, disk_full } = self.config.relay.timer_blockers(self.config.group.id());
        if clock_off || paused {
            return;
        }
        let (shard, random) = (&mut self.shard, &mut self.random);
        let fired = store.view(|snapshot| {
            let rows =
                RowsWithGrace { rows: Committed(snapshot), snapshot, clock: self.clock.as_deref(), now: now.time };
            Ok(shard.fire_unless_held(&rows, now, disk_full.as_ref(), &self.holds, &mut || random.random()))
        });
        match fired {
            Ok(Ok(steps)) => steps.into_iter().for_each(|step| self.perform(step)),
            Ok(Err(error)) => tracing::error!(%error, "cannot fire timers"),
            Err(error) => tracing::error!(%error, "cannot read timers"),
        }
    }

    /// When the next timer is due. `None` means that there is none, or that another node fires it.
    pub fn next_timer(&self) -> Option<Time> {
        self.shard.next_timer()
    }

    /// Does the periodic work: deletes expired rows and sessions, sends messages and fires timers.
    pub fn tick(&mut self, now: Now) {
        // A leader that was cut off gets no outcome for its proposals, so the commands that wait for them are rejected
        // here.
        self.advance(now);
        let Some(store) = self.config.rows.get() else { return };
        self.close_if_term_changed();
        if self.shard.is_closed() {
            if has_work(&store, self.config.service.name(), now.time) {
                self.open(now);
            }
            return;
        }
        self.send();
        self.sweep(now);
        self.fire(now);
    }

    /// Returns whether a sweep was proposed.
    fn sweep(&mut self, now: Now) -> bool {
        let Some(store) = self.rows_for_own_work() else { return false };
        let shard = &mut self.shard;
        let swept = store.view(|snapshot| {
            let rows =
                RowsWithGrace { rows: Committed(snapshot), snapshot, clock: self.clock.as_deref(), now: now.time };
            Ok(shard.sweep(&rows, now))
        });
        match swept {
            Ok(Ok(Some(step))) => {
                self.perform(step);
                return true;
            }
            Ok(Ok(None)) => {}
            Ok(Err(error)) => tracing::error!(%error, "cannot delete expired rows"),
            Err(error) => tracing::error!(%error, "cannot read expired rows"),
        }
        false
    }

    /// Whether nothing is waiting, in flight or held only in memory, so that the driver may be dropped (P2).
    pub fn is_idle(&self, now: Now) -> bool {
        self.config.inbox.is_empty() && self.shard.is_idle(now.time)
    }

    pub fn is_open(&self) -> bool {
        self.shard.is_open()
    }

    /// The latest time that the shard has seen.
    pub fn latest(&self) -> sdk::Time {
        self.shard.latest()
    }

    /// The entities that are currently quarantined.
    pub fn quarantined(&self, now: Instant) -> Vec<QuarantineEntry> {
        self.shard.quarantined(now)
    }

    fn open(&mut self, now: Now) {
        let (Some(term), Some(store)) = (self.config.group.leading(), self.config.rows.get()) else {
            return self.refuse_waiting();
        };
        match cluster::runtime::mark(&store, self.config.service.name()) {
            Ok(mark) => self.shard.not_before(wire::Rfc3339(mark.map_or(0, |mark| mark.now_ns))),
            Err(error) => return self.fail_waiting(engine_error(error)),
        }
        // The epoch is random, so that no incarnation of any node has used it before.
        let step = self.shard.open(term, self.random.random(), now);
        self.perform(step);
    }

    fn run(&mut self, now: Now) {
        let Some(store) = self.config.rows.get() else {
            // The replica was removed while the shard was open. Its proposals still get their outcomes.
            self.shard.close();
            return self.refuse_waiting();
        };
        let (inbox, shard, random) = (&self.config.inbox, &mut self.shard, &mut self.random);
        let checks_phase = self.config.can_regroup && !shard.has(Mutant::RunOnRetiredRows);
        let steps = store.view(|snapshot| {
            // The log refuses the effects of such a group, but a command without any would answer from its rows (P45).
            if checks_phase && Phase::of(snapshot)?.is_some_and(|phase| phase != Phase::Serving) {
                return Ok(None);
            }
            let rows = CachedRows::of(Committed(snapshot));
            let rows = RowsWithGrace { rows, snapshot, clock: self.clock.as_deref(), now: now.time };
            Ok(Some(shard.run(inbox.drain(), inbox.take_batches(), &rows, now, &mut || random.random())))
        });
        match steps {
            Ok(Some(steps)) => steps.into_iter().for_each(|step| self.perform(step)),
            Ok(None) => self.fail_waiting(regrouping()),
            Err(error) => self.fail_waiting(engine_error(error)),
        }
    }

    fn perform(&mut self, step: Step) {
        match step {
            Step::Propose { term, entry, replies, launches } => {
                let (on_event, epoch, n) = (self.on_event.clone(), replies.epoch, replies.n);
                replies.proposed();
                let relay = self.config.relay.clone();
                let done = move |how| {
                    replies.finish(how);
                    if how == Settled::Applied {
                        launches.into_iter().for_each(|launch| relay.launch(launch));
                    }
                    on_event(ShardEvent::Ended(ProposalOutcome { epoch, n, how }));
                };
                self.config.group.propose(term, entry, Box::new(done));
            }
            // This node is the only voter, its term is unchanged and nothing is in flight, so what was read is current.
            Step::Confirm { term, replies } if self.config.group.sole() == Some(term) => {
                replies.finish(Settled::Applied);
            }
            Step::Confirm { term, replies } => {
                let group = self.config.group.clone();
                self.config.group.read(Box::new(move |answer| {
                    // If this node was deposed, the new leader still grants it a read index, which proves nothing about
                    // rows that were read earlier. Those reads are confirmed only if this node has led in the same term
                    // throughout (P3).
                    let holds = answer.is_ok() && group.leading() == Some(term);
                    replies.finish(if holds { Settled::Applied } else { Settled::NotRun });
                }));
            }
        }
    }

    fn refuse_waiting(&self) {
        self.fail_waiting(
            reasons::NO_LEADER.refuse("this node does not lead the entity's group just now").retry_after_ms(200),
        );
    }

    fn fail_waiting(&self, error: wire::Error) {
        self.config.inbox.take_batches().into_iter().for_each(|incoming| (incoming.reply)(None));
        for command in self.config.inbox.drain() {
            command.reply.send(Err(error.clone().at(&command.endpoint.id())));
        }
    }
}

/// Whether a shard of `service` has background work: expired rows, due timers, sessions that may have ended, or
/// messages to send or delete.
pub fn has_work(store: &ReplicaStore, service: &str, now: Time) -> bool {
    matches!(store.view(|rows| Ok(next_work(&Committed(rows), service))), Ok(Ok(from_ns)) if from_ns <= now.0)
}

/// The time, in nanoseconds, from which [`has_work`] is true for these rows.
pub(crate) fn next_work(rows: &Committed<'_>, service: &str) -> Result<i64, wire::Error> {
    if has_sessions(rows, service)? || has_pending_messages(rows, service)? {
        return Ok(i64::MIN);
    }
    let timer = next_timer(rows, service)?.map(|due| due.saturating_sub(AHEAD_NS));
    Ok(expiry::next_due(rows, service)?.into_iter().chain(timer).min().unwrap_or(i64::MAX))
}
