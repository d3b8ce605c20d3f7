//! Where commands wait for their shard: bounded by count and bytes, outside the actor, so that they outlive it.

#[cfg(test)]
mod tests;

use crate::actor::ActorMessage;
use crate::driver::Inbox;
use crate::messaging::IncomingBatch;
use crate::shard::Command;
use ractor::{ActorId, ActorRef};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

/// Commands one shard lets wait.
pub const COMMANDS_MAX: usize = 4096;
/// And those for one entity of an account: a busy one does not take its neighbours' places.
pub const ENTITY_MAX: usize = COMMANDS_MAX / 2;
/// And their bytes.
pub const BYTES_MAX: usize = 16 << 20;
/// So many bytes gain nothing by waiting for more.
const BATCH_BYTES: usize = 64 << 10;

/// One shard's queue of user work. Control messages (settled proposals, ticks) go to the actor itself and never queue
/// behind it.
#[derive(Default)]
pub struct Mailbox {
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    commands: VecDeque<Command>,
    bytes: usize,
    /// How many are for each entity, told apart by a hash: two that share one share their places.
    entities: BTreeMap<u64, usize>,
    /// One a lane at most is under way, so they are bounded by their senders.
    parcels: Vec<IncomingBatch>,
    actor: Option<ActorRef<ActorMessage>>,
    /// A wake-up is under way, or an actor is being started: nobody need send another.
    woken: bool,
}

/// What became of a command handed in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pushed {
    Queued,
    /// Queued, and there is no actor: have one started.
    NeedsActor,
    /// Full: refused, and its reply dropped.
    Full,
}

impl Mailbox {
    pub fn push(&self, command: Command) -> Pushed {
        let mut inner = self.lock();
        if inner.commands.len() >= COMMANDS_MAX || inner.bytes + command.size_bytes() > BYTES_MAX {
            return Pushed::Full;
        }
        let per_key = inner.entities.entry(command.entity_hash()).or_default();
        if *per_key >= ENTITY_MAX {
            return Pushed::Full;
        }
        *per_key += 1;
        inner.bytes += command.size_bytes();
        inner.commands.push_back(command);
        if std::mem::replace(&mut inner.woken, true) || inner.wake() { Pushed::Queued } else { Pushed::NeedsActor }
    }

    /// A parcel came. Of the two that it may become, [`Pushed::Full`] is none.
    pub fn put(&self, arrived: IncomingBatch) -> Pushed {
        let mut inner = self.lock();
        inner.parcels.push(arrived);
        if std::mem::replace(&mut inner.woken, true) || inner.wake() { Pushed::Queued } else { Pushed::NeedsActor }
    }

    /// The wake-up arrived.
    pub fn wake_received(&self) {
        self.lock().woken = false;
    }

    /// `actor` serves from now on.
    pub fn attach(&self, actor: ActorRef<ActorMessage>) {
        let mut inner = self.lock();
        inner.actor = Some(actor);
        inner.woken = true;
        inner.wake();
    }

    /// `actor` wants to rest: yes, unless something came in. One that was replaced may go in any case.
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

    /// `actor` ended; does work wait for another? Not if another serves already.
    pub fn lost(&self, actor: ActorId) -> bool {
        let mut inner = self.lock();
        if inner.is_served_by_another(actor) {
            return false;
        }
        inner.actor = None;
        inner.woken = !inner.is_empty();
        inner.woken
    }

    /// No actor can be started: whoever waits hears at once that nothing happened.
    pub fn abandon(&self) -> VecDeque<Command> {
        self.lock().woken = false;
        self.parcels().into_iter().for_each(|arrived| (arrived.reply)(None));
        self.drain()
    }

    pub fn actor(&self) -> Option<ActorRef<ActorMessage>> {
        self.lock().actor.clone()
    }

    /// Commands that wait.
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
        self.lock().bytes >= BATCH_BYTES
    }

    fn drain(&self) -> VecDeque<Command> {
        let mut inner = self.lock();
        inner.bytes = 0;
        inner.entities.clear();
        interleave_accounts(std::mem::take(&mut inner.commands))
    }

    fn parcels(&self) -> Vec<IncomingBatch> {
        std::mem::take(&mut self.lock().parcels)
    }
}

/// One of each account's at a time, each account's own in their order: who sends one does not wait for another's thousand.
fn interleave_accounts(commands: VecDeque<Command>) -> VecDeque<Command> {
    let first = commands.front().map(|command| command.account.clone());
    if commands.iter().all(|command| Some(&command.account) == first.as_ref()) {
        return commands;
    }
    let (mut accounts, mut all) = (BTreeMap::<Arc<str>, VecDeque<Command>>::new(), VecDeque::new());
    commands.into_iter().for_each(|command| accounts.entry(command.account.clone()).or_default().push_back(command));
    while !accounts.is_empty() {
        accounts.retain(|_, per_key| {
            all.extend(per_key.pop_front());
            !per_key.is_empty()
        });
    }
    all
}

impl Inner {
    fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.parcels.is_empty()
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
