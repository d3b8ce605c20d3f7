//! The mailbox, in which commands and message batches wait for their shard.
//!
//! It is bounded by count and by bytes. It belongs to the shard and not to the actor, so its contents survive a
//! restart. One entity gets only a share of the mailbox and of each round of the shard, so that it cannot starve others.

mod round;
#[cfg(test)]
mod tests;

use crate::actor::ActorMessage;
use crate::driver::{Commands, Inbox};
use crate::messaging::IncomingBatch;
use crate::shard::Command;
use ractor::{ActorId, ActorRef};
use round::Round;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// The most commands that may wait for one shard.
pub const COMMANDS_MAX: usize = 4096;
/// The most commands that may wait for one entity of an account, so that a busy entity leaves capacity for the others.
pub const ENTITY_MAX: usize = COMMANDS_MAX / 2;
/// The maximum total size of all waiting commands, in bytes.
pub const BYTES_MAX: usize = 16 << 20;
/// The most bytes that may wait for one entity. A larger command is accepted if the entity has none waiting.
const ENTITY_BYTES_MAX: usize = BYTES_MAX / 2;
/// The limit on one entity's commands in one round (one call of `drain`). A round always takes at least one. Other
/// entities then wait only for these commands, and not for the busy entity's whole backlog.
const ROUND_MAX: Load = Load { commands: 256, bytes: 256 << 10 };
/// Once this many bytes of commands are waiting, a larger batch would be no more efficient.
const BATCH_BYTES: usize = 64 << 10;

/// One shard's queue of user work. Control messages, such as events and ticks, go straight to the actor and never wait
/// for it.
pub struct Mailbox {
    inner: Mutex<Inner>,
    /// How long one entity's commands may run in a round while another entity waits.
    share_time: Duration,
}

#[derive(Default)]
struct Inner {
    commands: VecDeque<Command>,
    bytes: usize,
    /// The number and size of the waiting commands, by entity hash. Entities whose hashes collide share one limit.
    entities: BTreeMap<u64, Load>,
    /// The commands of the running round, any of which may come back.
    running: Load,
    /// Whether the last `drain` left commands in the mailbox.
    has_backlog: bool,
    /// The entities that used up their time in the last round.
    overdrawn: BTreeSet<u64>,
    /// The incoming message batches. They need no limit here, because each channel has at most one batch in flight.
    batches: Vec<IncomingBatch>,
    actor: Option<ActorRef<ActorMessage>>,
    /// Set while a wake-up is in flight or an actor is starting, so that no second one is sent.
    woken: bool,
}

/// A number of commands and their total size.
#[derive(Clone, Copy, Default)]
struct Load {
    commands: usize,
    bytes: usize,
}

impl Load {
    /// Adds `command` to the load if it is the first or the load stays within `limit`. Returns whether it was added.
    fn try_add(&mut self, command: &Command, limit: Load) -> bool {
        let more = self.with(command);
        let fits = self.commands == 0 || more.is_within(limit);
        if fits {
            *self = more;
        }
        fits
    }

    fn with(self, command: &Command) -> Load {
        Load { commands: self.commands + 1, bytes: self.bytes + command.size_bytes() }
    }

    fn is_within(self, limit: Load) -> bool {
        self.commands <= limit.commands && self.bytes <= limit.bytes
    }
}

/// The result of adding to a mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pushed {
    Queued,
    /// The item is queued, but the shard has no actor. The caller must have one started.
    NeedsActor,
    /// The mailbox is full. The command and its reply handle are dropped.
    Full,
}

impl Mailbox {
    /// Creates a mailbox with the time limit of [`crate::env::Env::share_time`].
    pub fn new(share_time: Duration) -> Mailbox {
        Mailbox { inner: Mutex::default(), share_time }
    }

    pub fn push(&self, command: Command) -> Pushed {
        let mut inner = self.lock();
        if !inner.has_room_for(&command) || !inner.try_push(command) {
            return Pushed::Full;
        }
        if std::mem::replace(&mut inner.woken, true) || inner.wake() { Pushed::Queued } else { Pushed::NeedsActor }
    }

    /// Adds a message batch. This never returns [`Pushed::Full`].
    pub fn put(&self, incoming: IncomingBatch) -> Pushed {
        let mut inner = self.lock();
        inner.batches.push(incoming);
        if std::mem::replace(&mut inner.woken, true) || inner.wake() { Pushed::Queued } else { Pushed::NeedsActor }
    }

    /// Records that the actor received its wake-up, so that the next item sends another.
    pub fn wake_received(&self) {
        self.lock().woken = false;
    }

    /// Makes `actor` the one that serves this mailbox.
    pub fn attach(&self, actor: ActorRef<ActorMessage>) {
        let mut inner = self.lock();
        inner.actor = Some(actor);
        inner.woken = true;
        inner.wake();
    }

    /// Returns whether the idle `actor` may stop. It may if nothing has arrived, or if another actor has replaced it.
    pub fn detach(&self, actor: ActorId) -> bool {
        let mut inner = self.lock();
        if inner.is_served_by_another(actor) {
            return true;
        }
        let quiet = inner.is_empty() && !inner.woken;
        if quiet {
            inner.actor = None;
        }
        quiet
    }

    /// Records that `actor` has ended, and returns whether a new actor is needed for waiting work.
    pub fn lost(&self, actor: ActorId) -> bool {
        let mut inner = self.lock();
        if inner.is_served_by_another(actor) {
            return false;
        }
        inner.actor = None;
        inner.woken = !inner.is_empty();
        inner.woken
    }

    /// Empties the mailbox when no actor can be started. Message batches fail, and the commands are returned for
    /// rejection.
    pub fn abandon(&self) -> VecDeque<Command> {
        self.lock().woken = false;
        self.take_batches().into_iter().for_each(|incoming| (incoming.reply)(None));
        self.lock().take_all()
    }

    pub fn actor(&self) -> Option<ActorRef<ActorMessage>> {
        self.lock().actor.clone()
    }

    /// The number of waiting commands.
    pub fn waiting(&self) -> usize {
        self.lock().commands.len()
    }

    pub fn is_attached(&self) -> bool {
        self.lock().actor.is_some()
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(|broken| broken.into_inner())
    }
}

impl Inbox for Mailbox {
    fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    fn is_batch(&self) -> bool {
        let inner = self.lock();
        inner.has_backlog || inner.bytes >= BATCH_BYTES
    }

    fn drain(&self) -> Commands<'_> {
        let mut inner = self.lock();
        let commands = inner.take_round();
        inner.running = commands.iter().fold(Load::default(), Load::with);
        drop(inner);
        Box::new(Round::new(self, interleave_accounts(commands)))
    }

    fn take_batches(&self) -> Vec<IncomingBatch> {
        std::mem::take(&mut self.lock().batches)
    }
}

/// Takes one command of each account in turn, and keeps each account's order. An account with one command then does not
/// wait for another account's thousand.
fn interleave_accounts(commands: VecDeque<Command>) -> VecDeque<Command> {
    let first = commands.front().map(|command| command.account.clone());
    if commands.iter().all(|command| Some(&command.account) == first.as_ref()) {
        return commands;
    }
    let (mut accounts, mut all) = (BTreeMap::<Arc<str>, VecDeque<Command>>::new(), VecDeque::new());
    commands
        .into_iter()
        .for_each(|command| accounts.entry(crate::call::limited_as(&command.account)).or_default().push_back(command));
    while !accounts.is_empty() {
        accounts.retain(|_, per_key| {
            all.extend(per_key.pop_front());
            !per_key.is_empty()
        });
    }
    all
}

impl Inner {
    /// Together with a round that puts all of its commands back, the mailbox may hold twice its limit.
    fn has_room_for(&self, command: &Command) -> bool {
        let waiting = Load { commands: self.commands.len(), bytes: self.bytes }.with(command);
        let all =
            Load { commands: waiting.commands + self.running.commands, bytes: waiting.bytes + self.running.bytes };
        waiting.is_within(Load { commands: COMMANDS_MAX, bytes: BYTES_MAX })
            && all.is_within(Load { commands: 2 * COMMANDS_MAX, bytes: 2 * BYTES_MAX })
    }

    /// Queues `command`, unless its entity has used up its share of the mailbox.
    fn try_push(&mut self, command: Command) -> bool {
        let share = Load { commands: ENTITY_MAX, bytes: ENTITY_BYTES_MAX };
        let fits = self.entities.entry(command.entity_hash()).or_default().try_add(&command, share);
        if fits {
            self.bytes += command.size_bytes();
            self.commands.push_back(command);
        }
        fits
    }

    /// Counts a command that was accepted earlier and has to wait for a later round.
    fn count_left_over(&mut self, command: &Command) {
        let load = self.entities.entry(command.entity_hash()).or_default();
        *load = load.with(command);
        self.bytes += command.size_bytes();
        self.has_backlog = true;
    }

    /// Puts the commands that a round has not run before those that have arrived since.
    fn end_round(&mut self, left_over: Vec<Command>, overdrawn: BTreeSet<u64>) {
        for command in left_over.into_iter().rev() {
            self.count_left_over(&command);
            self.commands.push_front(command);
        }
        self.running = Load::default();
        self.overdrawn = overdrawn;
        // Wake the actor for the remaining commands. If the round wrote nothing, no commit will wake it.
        if self.has_backlog && !self.woken {
            self.woken = self.wake();
        }
    }

    fn take_all(&mut self) -> VecDeque<Command> {
        (self.bytes, self.has_backlog) = (0, false);
        self.entities.clear();
        std::mem::take(&mut self.commands)
    }

    /// Takes the first commands of each entity, up to [`ROUND_MAX`]. If other entities are waiting, those that used up
    /// their time in the last round are skipped, so that the others' effects are proposed without delay.
    fn take_round(&mut self) -> VecDeque<Command> {
        let mut skipped = std::mem::take(&mut self.overdrawn);
        skipped.retain(|entity| self.entities.contains_key(entity));
        if skipped.len() == self.entities.len() {
            skipped.clear();
        }
        if skipped.is_empty() && self.entities.values().all(|load| load.is_within(ROUND_MAX)) {
            return self.take_all();
        }
        let (mut round, mut taken) = (VecDeque::new(), BTreeMap::<u64, Load>::new());
        for command in self.take_all() {
            let entity = command.entity_hash();
            // Once one command of an entity is left in the mailbox, so are its later ones, which keeps their order.
            let must_wait = skipped.contains(&entity) || self.entities.contains_key(&entity);
            if !must_wait && taken.entry(entity).or_default().try_add(&command, ROUND_MAX) {
                round.push_back(command);
            } else {
                self.count_left_over(&command);
                self.commands.push_back(command);
            }
        }
        round
    }

    fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.batches.is_empty()
    }

    fn wake(&mut self) -> bool {
        match &self.actor {
            Some(actor) if actor.cast(ActorMessage::Wake).is_ok() => true,
            _ => {
                self.actor = None;
                false
            }
        }
    }

    fn is_served_by_another(&self, actor: ActorId) -> bool {
        self.actor.as_ref().is_some_and(|serving| serving.get_id() != actor)
    }
}
