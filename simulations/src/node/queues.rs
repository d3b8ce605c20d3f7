//! The shards of the node world, and the queues that hold their work and their messages.

use actors::driver::{Commands, Inbox};
use actors::messaging::{Ack, AckCallback, IncomingBatch, Launch, MessageBatch, OutboxRelay, TimerBlockers};
use actors::shard::Command;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use wire::ids::GroupId;

/// Identifies a shard by its service and group.
pub type ShardId = (&'static str, GroupId);

pub const SERVICES: [&str; 3] = ["cache", "probe", "wallet"];

/// A queue that callbacks fill and the event loop drains. Production uses channels for this.
pub struct Queue<T>(Mutex<VecDeque<T>>);

impl<T> Default for Queue<T> {
    fn default() -> Queue<T> {
        Queue(Mutex::default())
    }
}

impl<T> Queue<T> {
    pub fn put(&self, what: T) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push_back(what);
    }

    pub fn take(&self) -> Option<T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).pop_front()
    }

    pub fn take_all(&self) -> VecDeque<T> {
        std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub fn is_empty(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }
}

/// The work that is queued for a shard.
#[derive(Default)]
pub struct ShardInbox {
    pub commands: Queue<Command>,
    pub batches: Queue<IncomingBatch>,
}

impl Inbox for ShardInbox {
    fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.batches.is_empty()
    }

    fn drain(&self) -> Commands<'_> {
        Box::new(self.commands.take_all().into_iter())
    }

    fn take_batches(&self) -> Vec<IncomingBatch> {
        self.batches.take_all().into()
    }
}

/// The outgoing message batches and their receivers' acknowledgements.
#[derive(Default)]
pub struct MessageQueues {
    pub(super) outgoing: Queue<(MessageBatch, u32, AckCallback)>,
    pub(super) acks: Arc<Queue<(u64, Option<Ack>)>>,
}

/// The message batches in flight, by number. The sender of each gets its result once.
#[derive(Default)]
pub struct BatchesInFlight {
    pub(super) batches: BTreeMap<u64, (MessageBatch, Option<AckCallback>)>,
    pub(super) last_id: u64,
}

impl OutboxRelay for MessageQueues {
    fn send(&self, batch: MessageBatch, tries: u32, done: AckCallback) {
        self.outgoing.put((batch, tries, done));
    }

    fn launch(&self, _: Launch) {
        // No service of this world has async code.
    }

    fn timer_blockers(&self, _: GroupId) -> TimerBlockers {
        TimerBlockers::default()
    }
}
