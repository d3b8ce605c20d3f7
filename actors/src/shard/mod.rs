//! The state machine of a *shard*: one service in one Raft group (not a key range), on the group's leader.
//!
//! It is pure, with no I/O, clock or tasks. [`crate::driver`] drives it, in production and in simulations.
//!
//! Commands run one at a time on the *speculative state*: the committed rows, overlaid with the effects that earlier
//! commands have *staged*. The effects of consecutive commands become one proposal, and the next commands do not wait
//! for it. Every reply is held until the state that it was computed from is on a quorum's disks and applied (P3).
//!
//! The speculative state is valid for one term and one *epoch*, a random fencing token. A shard *opens* it by
//! committing an empty entry with a new epoch, and *closes* it when leadership is lost or a proposal fails (P1).

pub(crate) mod account_rows;
mod batch;
mod cipher;
mod command;
mod gaps;
mod idempotency;
mod incoming;
mod local;
pub(crate) mod merged;
mod new_entity;
mod outbox;
mod outgoing;
pub(crate) mod parked;
pub(crate) mod portable;
mod quarantine;
mod queued;
mod reconcile;
mod replies;
pub(crate) mod retention;
mod retries;
mod saga;
mod sessions;
mod sweep;
#[cfg(test)]
pub(crate) mod tests;
mod timers;

use crate::env::LOCAL_MESSAGES_MAX;
use crate::mutants::{Mutant, Mutants};
pub use command::EFFECTS_BYTES_MAX;
pub(crate) use gaps::Gap;
pub(crate) use idempotency::{IdempotencyRecord, find_records, has_sessions, is_exempt, store as store_record};
pub(crate) use outbox::{all_pending_channels, has_pending_messages, pending_channels};
use outgoing::ShardId;
pub(crate) use parked::{ParkedFilter, ParkedId, ScanLimit, Unpark, find as find_parked, read as read_parked, unpark};
pub use queued::{Command, RunCommand};
pub use reconcile::{Channels, Reconciled};
pub use replies::{Replies, ReplyTo};
pub use saga::RESULT_LOST;
pub(crate) use saga::{ABANDON_SAGA, SAGA, parse_saga_key, saga_of_message};
pub(crate) use sessions::is_sessions_full;
pub(crate) use timers::{AHEAD_NS, next as next_timer};

use crate::messaging::{Ack, IncomingBatch, Launch, MessageBatch, ShardAddress};
use batch::Batch;
use cipher::ReplyCipher;
use cluster::entry::{Entry, Fence};
use cluster::group::Settled;
use cluster::layout::Layout;
use command::RunContext;
use incoming::Incoming;
use outbox::Outbox;
use quarantine::Quarantine;
pub use quarantine::QuarantineEntry;
use sdk::runtime::{Declared, Delta, Op, Rows};
use sdk::{Error, Service, Time};
use sessions::Sessions;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use sweep::Sweeps;
use timers::Timers;
use wire::error::reasons;
use wire::ids::{GroupId, Term};
use wire::{Format, Formats, Outcome};

/// An action that the driver must perform. Steps are performed in order.
pub enum Step {
    /// Propose `entry`. Pass its outcome to [`Shard::settled`] and to `replies`, and start `launches` if it was
    /// applied.
    Propose { term: Term, entry: Entry, replies: Replies, launches: Vec<Launch> },
    /// Start a ReadIndex round now. Then finish `replies`, which succeed only if this node has led in `term`
    /// throughout.
    Confirm { term: Term, replies: Replies },
}

/// The time at which commands run.
#[derive(Clone, Copy)]
pub struct Now {
    /// The group's clock.
    pub time: Time,
    /// The monotonic time, for deadlines.
    pub instant: Instant,
}

pub struct Shard {
    service: Arc<Service>,
    shard_id: ShardId,
    tables: Arc<[Declared]>,
    /// The cluster's key.
    key: [u8; 32],
    public_url: Arc<str>,
    cipher: ReplyCipher,
    view: SpeculativeState,
    staged: Delta,
    sessions: Sessions,
    outbox: Outbox,
    /// The callers that wait for each saga to end.
    settling: BTreeMap<u64, Vec<ReplyTo>>,
    quarantine: Quarantine,
    timers: Timers,
    sweeps: Sweeps,
    /// The latest time that this shard has seen. It never decreases (P13).
    latest: Time,
    /// The cluster's active format, which commands can ask for.
    format: Format,
    /// The most messages that the shard delivers to itself after one command, without going through the outbox.
    local_messages_max: usize,
    mutants: Mutants,
    /// Used only by [`Mutant::DeferRequestRow`].
    deferred: Vec<Op>,
}

/// The phase of the speculative state, which belongs to one term and one epoch (P1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SpeculativeState {
    Closed,
    /// The opening entry is in flight, and no command runs.
    Opening {
        term: Term,
        epoch: u64,
    },
    Open {
        term: Term,
        epoch: u64,
        proposed: u64,
        applied: u64,
    },
}

impl Shard {
    /// Creates a closed shard. `layout` is the one to which `group` belongs, and `key` is the cluster's key.
    pub fn new(service: Arc<Service>, group: GroupId, layout: Layout, key: [u8; 32], public_url: Arc<str>) -> Shard {
        let shard_id = ShardId { service: service.name(), group, layout };
        let tables = service.tables().into();
        Shard {
            service,
            shard_id,
            tables,
            key,
            public_url,
            cipher: ReplyCipher::new(&key),
            view: SpeculativeState::Closed,
            staged: Delta::default(),
            sessions: Sessions::default(),
            outbox: Outbox::default(),
            settling: BTreeMap::new(),
            quarantine: Quarantine::default(),
            timers: Timers::default(),
            sweeps: Sweeps::default(),
            latest: wire::Rfc3339(0),
            format: Formats::KNOWN.newest,
            local_messages_max: LOCAL_MESSAGES_MAX,
            mutants: Mutants::default(),
            deferred: Vec::new(),
        }
    }

    pub fn set_format(&mut self, format: Format) {
        self.format = format;
    }

    pub(crate) fn set_local_messages_max(&mut self, messages: usize) {
        self.local_messages_max = messages;
    }

    pub(crate) fn set_mutants(&mut self, mutants: Mutants) {
        self.mutants = mutants;
    }

    pub(crate) fn has(&self, mutant: Mutant) -> bool {
        self.mutants.has(mutant)
    }

    pub fn is_open(&self) -> bool {
        matches!(self.view, SpeculativeState::Open { .. })
    }

    /// The term in which the shard was opened, if it is open.
    pub fn opened_in(&self) -> Option<Term> {
        match self.view {
            SpeculativeState::Open { term, .. } => Some(term),
            _ => None,
        }
    }

    /// The number of proposals that are not applied yet.
    pub fn in_flight(&self) -> u64 {
        match self.view {
            SpeculativeState::Open { proposed, applied, .. } => proposed - applied,
            _ => 0,
        }
    }

    pub fn is_closed(&self) -> bool {
        self.view == SpeculativeState::Closed
    }

    /// Whether the shard is opening under this epoch.
    pub fn is_opening(&self, under: u64) -> bool {
        matches!(self.view, SpeculativeState::Opening { epoch, .. } if epoch == under)
    }

    /// The entities that are currently quarantined.
    pub fn quarantined(&self, now: Instant) -> Vec<QuarantineEntry> {
        self.quarantine.all(now)
    }

    /// Whether nothing is in flight or held only in memory, so that the shard may be dropped.
    pub fn is_idle(&self, now: Time) -> bool {
        let settled = match self.view {
            SpeculativeState::Closed => true,
            SpeculativeState::Opening { .. } => false,
            SpeculativeState::Open { proposed, applied, .. } => proposed == applied,
        };
        let is_quiet = self.outbox.is_quiet() && self.timers.is_quiet(now.max(self.latest));
        settled && is_quiet && self.sessions.is_empty() && self.settling.is_empty()
    }

    /// Whether the shard has work that is waiting for a proposal's outcome or for an acknowledgement.
    pub fn awaits_event(&self) -> bool {
        let is_quiet = self.outbox.is_quiet() && self.timers.is_quiet(self.latest) && !self.sweeps.has_backlog();
        !self.is_open() || !is_quiet || !self.settling.is_empty()
    }

    /// Starts opening the shard in `term`, under an `epoch` that has never been used.
    pub fn open(&mut self, term: Term, epoch: u64, now: Now) -> Step {
        self.close();
        // The entry records this time, which is the lower bound of the group's clock for the next leader.
        let now = self.tick(now);
        self.view = SpeculativeState::Opening { term, epoch };
        let entry = self.entry(epoch, 0, vec![], now.time);
        Step::Propose { term, entry, replies: Replies::none(epoch, 0), launches: vec![] }
    }

    /// Handles the outcome of a proposal. For the entry that opens the shard (`n` = 0), `rows` are the current
    /// committed rows.
    pub fn settled(&mut self, epoch: u64, n: u64, how: Settled, rows: Option<&dyn Rows>) -> Result<(), Error> {
        match &mut self.view {
            SpeculativeState::Opening { term, epoch: ours } if *ours == epoch && n == 0 => {
                let term = *term;
                let (Settled::Applied, Some(rows)) = (how, rows) else {
                    self.close();
                    return Ok(());
                };
                self.sessions = Sessions::load(rows, self.service.name(), self.latest)?;
                self.outbox = Outbox::load(rows, self.service.name())?;
                self.timers = Timers::load(rows, self.service.name())?;
                self.view = SpeculativeState::Open { term, epoch, proposed: 0, applied: 0 };
            }
            SpeculativeState::Open { epoch: ours, applied, .. } if *ours == epoch => match how {
                Settled::Applied => {
                    *applied = n;
                    self.staged.settle(n);
                    self.timers.settled(n);
                }
                Settled::NotRun | Settled::Unknown => self.close(),
            },
            // The proposal belongs to an epoch that is already closed.
            _ => {}
        }
        Ok(())
    }

    /// Raises the shard's clock to `time`, which an earlier entry of this service carries.
    pub fn not_before(&mut self, time: Time) {
        self.latest = self.latest.max(time);
    }

    /// The latest time that the shard has seen, either on this node or in its last entry.
    pub fn latest(&self) -> Time {
        self.latest
    }

    /// Discards the speculative state. Effects that were not proposed never happen, and proposals still get their
    /// outcomes.
    pub fn close(&mut self) {
        self.view = SpeculativeState::Closed;
        if !self.mutants.has(Mutant::KeepStaged) {
            self.staged = Delta::default();
        }
        self.sessions = Sessions::default();
        self.outbox = Outbox::default();
        self.timers = Timers::default();
        self.sweeps = Sweeps::default();
        // A retry under the same id waits for the saga again, on whichever node leads by then.
        for reply in std::mem::take(&mut self.settling).into_values().flatten() {
            reply.send(Err(replies::lost(Outcome::Unknown)));
        }
        self.deferred.clear();
    }

    /// Whether [`Shard::take_batches`] could find anything to send.
    pub fn has_unsent(&self) -> bool {
        self.is_open() && self.outbox.is_waiting()
    }

    /// Takes the batches that can be sent, each with the number of its channel's failed attempts in a row.
    pub fn take_batches(&mut self, rows: &dyn Rows) -> Result<Vec<(MessageBatch, u32)>, Error> {
        if !self.is_open() {
            return Ok(vec![]);
        }
        let batches = self.outbox.take(rows, &self.shard_id.end())?;
        if self.mutants.has(Mutant::ForgetSent) {
            for (MessageBatch { to, first, messages, .. }, _) in &batches {
                let received_up_to = first + messages.len() as u64 - 1;
                self.outbox.on_ack(to, Some(&Ack { received_up_to, blocked_by: None }));
            }
        }
        Ok(batches)
    }

    /// Handles the result of sending a batch to `to`.
    pub fn on_ack(&mut self, to: &ShardAddress, ack: Option<&Ack>) {
        self.outbox.on_ack(to, ack);
    }

    /// Runs `commands` in order on top of the committed `rows`, and then the messages in `batches`. The shard must be
    /// open.
    pub fn run(
        &mut self,
        commands: impl IntoIterator<Item = Command>,
        batches: Vec<IncomingBatch>,
        rows: &dyn Rows,
        now: Now,
        seed: &mut dyn FnMut() -> [u8; 32],
    ) -> Vec<Step> {
        let SpeculativeState::Open { term, epoch, proposed, applied } = self.view else {
            commands
                .into_iter()
                .for_each(|c| c.reply.send(Err(reasons::NO_LEADER.refuse("the group has no leader here"))));
            batches.into_iter().for_each(|incoming| (incoming.reply)(None));
            return vec![];
        };
        let now = self.tick(now);
        let mut batch = Batch::new(epoch, proposed + 1);
        std::mem::take(&mut self.deferred).into_iter().for_each(|op| batch.push(op));
        let mut steps = Vec::new();
        for command in commands {
            match command.endpoint.name {
                ABANDON_SAGA => self.abandon_saga(command, rows, now, &mut batch),
                _ => self.run_one(command, rows, now, seed(), &mut batch),
            }
            steps.extend(self.cut(term, &mut batch, now));
        }
        for IncomingBatch { batch: arrived, disk_full, reply } in batches {
            let MessageBatch { from, first, messages, .. } = arrived;
            let Ok(mut received_up_to) = self.mark(&from, rows) else {
                reply(None);
                continue;
            };
            if self.mutants.has(Mutant::TakeAgain) {
                received_up_to = received_up_to.min(first - 1);
            }
            let mut skip = None;
            if received_up_to + 1 < first && self.outbox.allows_gap_before(first) {
                (skip, received_up_to) = (Some(received_up_to..first - 1), first - 1);
            }
            let mut blocked_by = None;
            for (n, message) in (first..).zip(&messages) {
                // Skip messages that were already received in an earlier copy of the batch. Messages after a gap must
                // wait for the missing ones.
                if n == received_up_to + 1 && blocked_by.is_none() {
                    let incoming = Incoming { from: &from, n: Some(n), message, disk_full: disk_full.as_ref() };
                    match self.receive(incoming, RunContext { rows, now, seed: seed() }, &mut batch) {
                        Ok(()) => received_up_to = n,
                        Err(error) => blocked_by = Some(error),
                    }
                    if let Some(skip) = skip.take_if(|_| blocked_by.is_none()) {
                        self.record_receiver_skip(&from, skip, &mut batch);
                    }
                    steps.extend(self.cut(term, &mut batch, now));
                }
            }
            batch.replies.ack(reply, Ack { received_up_to, blocked_by });
        }
        if batch.has_effects() {
            // Acknowledged messages are deleted in the same entry.
            let acks = self.outbox.acks(self.shard_id.service);
            self.stage(&mut batch, acks);
        }
        if batch.has_effects() || (batch.has_replies() && self.proposed() > applied) {
            // If the batch has no effects but proposals are in flight, an empty entry after them confirms its replies.
            steps.push(self.propose(term, batch, now));
        } else if batch.has_replies() {
            steps.push(Step::Confirm { term, replies: batch.replies });
        }
        steps
    }

    /// Proposes the batch if it is full, and starts the next one.
    fn cut(&mut self, term: Term, batch: &mut Batch, now: Now) -> Option<Step> {
        batch.is_full().then(|| {
            let next = Batch::new(batch.epoch, batch.n + 1);
            self.propose(term, std::mem::replace(batch, next), now)
        })
    }

    fn proposed(&self) -> u64 {
        match self.view {
            SpeculativeState::Open { proposed, .. } => proposed,
            _ => 0,
        }
    }

    fn tick(&mut self, now: Now) -> Now {
        self.latest = self.latest.max(now.time);
        Now { time: self.latest, ..now }
    }

    fn stage(&mut self, batch: &mut Batch, ops: Vec<Op>) {
        for op in ops {
            self.timers.staged(&op, self.shard_id.service);
            self.sweeps.staged(&op, self.shard_id.service);
            self.staged.stage(batch.n, op.clone());
            batch.push(op);
        }
    }

    fn propose(&mut self, term: Term, mut batch: Batch, now: Now) -> Step {
        if let SpeculativeState::Open { proposed, .. } = &mut self.view {
            assert_eq!(batch.n, *proposed + 1);
            *proposed = batch.n;
        }
        self.record_sender_skips(&mut batch);
        let mut ops = batch.take_ops();
        if self.mutants.has(Mutant::RangeDeletesLast) {
            ops.reverse();
        }
        let entry = self.entry(batch.epoch, batch.n, ops, now.time);
        Step::Propose { term, entry, replies: batch.replies, launches: batch.launches }
    }

    fn entry(&self, epoch: u64, n: u64, ops: Vec<storage::state::Op>, now: Time) -> Entry {
        Entry { fence: Fence { writer: self.service.name().to_string(), epoch, n }, now_ns: now.0, ops }
    }
}
