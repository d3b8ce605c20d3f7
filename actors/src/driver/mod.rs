//! A shard at work: the pure [`Shard`] between an inbox, a group and a replica's rows.
//!
//! No task, no clock, no thread: the actor around it ([`crate::actor`]) runs it in production, the simulation by hand.

use crate::messaging::{Ack, IncomingBatch, OutboxRelay, ShardAddress, TimerBlockers};
use crate::rows::{CachedRows, engine_error};
use crate::shard::{AHEAD_NS, next_timer};
#[cfg(test)]
mod tests;

pub use crate::rows::{Committed, group_time};
use crate::shard::{Command, Mutants, Now, QuarantineEntry, Shard, Step, has_pending_messages, has_sessions};
use cluster::group::{Group, Settled};
use cluster::node::Slot;
use rand::Rng;
use rand::rngs::StdRng;
use sdk::runtime::expiry;
use sdk::{Service, Time};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;
use storage::replica::ReplicaStore;
use wire::error::reasons;

/// Behind so many proposals under way commands gather for the next: the slower commits are, the larger batches get.
const PIPELINE: u64 = 2;
/// Behind so many nothing is taken in. A proposal is under way until the slowest follower that the quorum needs has it and the
/// engine has taken it, so either one's backlog fills the inbox, which refuses callers while their commands have not run.
const PIPELINE_MAX: u64 = 32;

/// Where commands wait for their shard. Bounded there: nothing is taken out before it can run.
pub trait Inbox: Send + Sync + 'static {
    fn is_empty(&self) -> bool;
    /// Whether what waits is worth a proposal of its own, while others are under way.
    fn is_batch(&self) -> bool {
        true
    }
    /// Every command that waits, in order.
    fn drain(&self) -> VecDeque<Command>;
    /// Every parcel that waits.
    fn parcels(&self) -> Vec<IncomingBatch>;
}

/// How a proposal of the shard ended; goes back to [`ShardDriver::handle_events`], in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProposalOutcome {
    pub epoch: u64,
    pub n: u64,
    pub how: Settled,
}

/// A parcel of the shard's is delivered, or is not known to be; goes back to [`ShardDriver::handle_events`].
#[derive(Clone, Debug, PartialEq)]
pub struct DeliveryOutcome {
    pub to: ShardAddress,
    pub ack: Option<Ack>,
}

/// What comes back to a host.
#[derive(Clone, Debug, PartialEq)]
pub enum ShardEvent {
    Ended(ProposalOutcome),
    Delivery(DeliveryOutcome),
}

/// Brings words back; called on the node's own threads, so it must not block.
pub type EventCallback = Arc<dyn Fn(ShardEvent) + Send + Sync>;

/// What a shard works on.
#[derive(Clone)]
pub struct ShardConfig {
    pub service: Arc<Service>,
    pub group: Arc<dyn Group>,
    /// The group's rows, if it has a replica here just now.
    pub rows: Arc<Slot>,
    pub inbox: Arc<dyn Inbox>,
    /// How parcels leave.
    pub carrier: Arc<dyn OutboxRelay>,
    /// How many groups own entities.
    pub groups: u16,
    /// The cluster's own: what sensitive replies are sealed under.
    pub key: [u8; 32],
    /// Where browsers reach the cluster.
    pub public_url: Arc<str>,
}

pub struct ShardDriver {
    config: ShardConfig,
    shard: Shard,
    on_event: EventCallback,
    random: StdRng,
}

impl ShardDriver {
    // TEMPORARY-ALIAS
    pub fn hear(&mut self, events: impl IntoIterator<Item = ShardEvent>, now: Now) {
        self.handle_events(events, now);
    }

    /// `random` never the same twice: epochs are drawn from it.
    pub fn new(config: ShardConfig, on_event: EventCallback, random: StdRng) -> ShardDriver {
        let shard =
            Shard::new(config.service.clone(), config.group.id(), config.groups, config.key, config.public_url.clone());
        ShardDriver { config, shard, on_event, random }
    }

    /// For the harness alone.
    pub fn with_mutants(mut self, mutants: Mutants) -> ShardDriver {
        self.shard.set_mutants(mutants);
        self
    }

    /// Runs what waits, or opens the view it waits for.
    pub fn advance(&mut self, now: Now) {
        if self.config.inbox.is_empty() {
            return;
        }
        self.close_if_over();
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

    /// Leadership went, and perhaps came back: a view of another term confirms nothing any more, and while only answers without
    /// effects are asked of it no proposal would tell it so. Nor does it know of messages and timers that came meanwhile.
    fn close_if_over(&mut self) {
        if self.shard.opened_in().is_some_and(|term| self.config.group.leading() != Some(term)) {
            self.shard.close();
        }
    }

    /// Takes what came back, in order, and goes on with all that can.
    pub fn handle_events(&mut self, events: impl IntoIterator<Item = ShardEvent>, now: Now) {
        let mut received = false;
        for event in events {
            received = true;
            match event {
                ShardEvent::Ended(outcome) => self.settled(outcome),
                ShardEvent::Delivery(DeliveryOutcome { to, ack }) => {
                    if let Some(blocked_by) = ack.as_ref().and_then(|ack| ack.blocked_by.as_ref()) {
                        tracing::debug!(to = to.service, group = to.group.0, %blocked_by, "a message has to wait");
                    }
                    self.shard.on_ack(&to, ack.as_ref());
                }
            }
        }
        if !received {
            return self.advance(now);
        }
        self.send();
        self.advance(now);
        self.fire(now);
    }

    /// Whether anything here can only go on once a word has come.
    pub fn awaits_event(&self) -> bool {
        !self.config.inbox.is_empty() || self.shard.awaits_event()
    }

    /// What is committed and not sent leaves.
    fn send(&mut self) {
        let Some(store) = self.config.rows.get().filter(|_| self.shard.has_unsent()) else { return };
        let shard = &mut self.shard;
        let parcels = match store.view(|rows| Ok(shard.take_batches(&Committed(rows)))) {
            Ok(Ok(parcels)) => parcels,
            Ok(Err(error)) => return tracing::error!(%error, "messages cannot be read"),
            Err(error) => return tracing::error!(%error, "messages cannot be read"),
        };
        for (parcel, tries) in parcels {
            let (on_event, to) = (self.on_event.clone(), parcel.to.clone());
            let done = Box::new(move |ack| on_event(ShardEvent::Delivery(DeliveryOutcome { to, ack })));
            self.config.carrier.carry(parcel, tries, done);
        }
    }

    /// A proposal ended.
    fn settled(&mut self, ProposalOutcome { epoch, n, how }: ProposalOutcome) {
        let opens = n == 0 && self.shard.is_opening(epoch);
        let store = self.config.rows.get().filter(|_| opens);
        let shard = &mut self.shard;
        let result = match &store {
            Some(store) => store.view(|rows| Ok(shard.settled(epoch, n, how, Some(&Committed(rows))))),
            // An opening without rows, its replica having gone, opens nothing.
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

    /// Timers that are due run; when the next one is, [`ShardDriver::next_timer`] tells.
    pub fn fire(&mut self, now: Now) {
        let Some(store) = self.config.rows.get().filter(|_| self.shard.has_due(now)) else { return };
        if self.shard.opened_in() != self.config.group.leading() {
            // Whoever leads now fires them; what this view stages nobody would take.
            return;
        }
        let TimerBlockers { clock_off, disk_full } = self.config.carrier.hinders(self.config.group.id());
        if clock_off {
            return;
        }
        let (shard, random) = (&mut self.shard, &mut self.random);
        let fired =
            store.view(|rows| Ok(shard.fire(&Committed(rows), now, disk_full.as_ref(), &mut || random.random())));
        match fired {
            Ok(Ok(steps)) => steps.into_iter().for_each(|step| self.perform(step)),
            Ok(Err(error)) => tracing::error!(%error, "timers cannot fire"),
            Err(error) => tracing::error!(%error, "timers cannot be read"),
        }
    }

    /// When the next timer is due; `None`: none is, or it is another's to fire.
    pub fn next_timer(&self) -> Option<Time> {
        self.shard.next_timer()
    }

    /// Due rows go, and sessions that ended.
    pub fn tick(&mut self, now: Now) {
        // A leader that was cut off never hears of the proposals that these wait behind.
        self.advance(now);
        let Some(store) = self.config.rows.get() else { return };
        self.close_if_over();
        if self.shard.is_closed() {
            if has_work(&store, self.config.service.name(), now.time) {
                self.open(now);
            }
            return;
        }
        self.send();
        let shard = &mut self.shard;
        match store.view(|rows| Ok(shard.sweep(&Committed(rows), now))) {
            Ok(Ok(Some(step))) => self.perform(step),
            Ok(Ok(None)) => {}
            Ok(Err(error)) => tracing::error!(%error, "due rows cannot be swept"),
            Err(error) => tracing::error!(%error, "due rows cannot be read"),
        }
        self.fire(now);
    }

    /// Nothing waits, nothing is under way and nothing is remembered: it may go (P2).
    pub fn is_idle(&self, now: Now) -> bool {
        self.config.inbox.is_empty() && self.shard.is_idle(now.time)
    }

    /// The latest time its shard has seen.
    pub fn latest(&self) -> sdk::Time {
        self.shard.latest()
    }

    /// Entities that are left alone for a while.
    pub fn quarantined(&self, now: Instant) -> Vec<QuarantineEntry> {
        self.shard.quarantined(now)
    }

    fn open(&mut self, now: Now) {
        let (Some(term), Some(store)) = (self.config.group.leading(), self.config.rows.get()) else {
            return self.refuse_waiting();
        };
        match cluster::node::mark(&store, self.config.service.name()) {
            Ok(mark) => self.shard.not_before(wire::Rfc3339(mark.map_or(0, |mark| mark.now_ns))),
            Err(error) => return self.fail_waiting(engine_error(error)),
        }
        // Random, so that no life of any node ever opened a view under it before.
        let step = self.shard.open(term, self.random.random(), now);
        self.perform(step);
    }

    fn run(&mut self, now: Now) {
        let Some(store) = self.config.rows.get() else {
            // The replica was taken away with the view open: what it proposed settles on its own.
            self.shard.close();
            return self.refuse_waiting();
        };
        let mut waiting = Some((self.config.inbox.drain(), self.config.inbox.parcels()));
        let (shard, random) = (&mut self.shard, &mut self.random);
        let steps = store.view(|rows| {
            let (commands, parcels) = waiting.take().unwrap_or_default();
            Ok(shard.run(commands, parcels, &CachedRows::of(Committed(rows)), now, &mut || random.random()))
        });
        match steps {
            Ok(steps) => steps.into_iter().for_each(|step| self.perform(step)),
            Err(error) => {
                let (commands, parcels) = waiting.unwrap_or_default();
                fail(commands, parcels, &engine_error(error));
            }
        }
    }

    fn perform(&mut self, step: Step) {
        match step {
            Step::Propose { term, entry, replies, launches } => {
                let (on_event, epoch, n) = (self.on_event.clone(), replies.epoch, replies.n);
                replies.proposed();
                let carrier = self.config.carrier.clone();
                let done = move |how| {
                    replies.finish(how);
                    if how == Settled::Applied {
                        launches.into_iter().for_each(|launch| carrier.launch(launch));
                    }
                    on_event(ShardEvent::Ended(ProposalOutcome { epoch, n, how }));
                };
                self.config.group.propose(term, entry, Box::new(done));
            }
            // The only voter, in the same term still, with nothing under way: what was read is the truth.
            Step::Confirm { term, replies } if self.config.group.sole() == Some(term) => {
                replies.finish(Settled::Applied);
            }
            Step::Confirm { term, replies } => {
                let group = self.config.group.clone();
                self.config.group.read(Box::new(move |answer| {
                    // A follower's round is answered too, by whoever leads now, and says nothing about rows read before
                    // it: only an unbroken term does (P3).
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
        fail(self.config.inbox.drain(), self.config.inbox.parcels(), &error);
    }
}

fn fail(commands: VecDeque<Command>, parcels: Vec<IncomingBatch>, error: &wire::Error) {
    parcels.into_iter().for_each(|arrived| (arrived.reply)(None));
    for command in commands {
        command.reply.send(Err(error.clone().at(&command.endpoint.id())));
    }
}

/// Is there anything a shard of `service` would do unasked: rows and timers that are due, sessions that may have ended, messages that
/// wait to be sent or forgotten?
pub fn has_work(store: &ReplicaStore, service: &str, now: Time) -> bool {
    matches!(store.view(|rows| Ok(next_work(&Committed(rows), service))), Ok(Ok(from_ns)) if from_ns <= now.0)
}

/// From when on [`has_work`] says yes of these rows, ns.
pub(crate) fn next_work(rows: &Committed<'_>, service: &str) -> Result<i64, wire::Error> {
    if has_sessions(rows, service)? || has_pending_messages(rows, service)? {
        return Ok(i64::MIN);
    }
    let timer = next_timer(rows, service)?.map(|due| due.saturating_sub(AHEAD_NS));
    Ok(expiry::next_due(rows, service)?.into_iter().chain(timer).min().unwrap_or(i64::MAX))
}
