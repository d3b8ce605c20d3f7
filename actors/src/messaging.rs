//! Messages between entities, which are delivered exactly once and in order (P7).
//!
//! A *channel* leads from one shard to another. The HTTP API and the CLI call it a *lane*. Its messages are numbered 1,
//! 2, 3 and so on, and stay in the sender's outbox rows until the receiver acknowledges them. The receiver stores a
//! *high-water mark*, the number of the last message that it has *taken* (processed), in the same log entry as that
//! message's effects.
//!
//! This module defines the types. [`crate::delivery`] moves batches between nodes, and [`crate::shard`] stores and runs
//! them.

use serde::{Deserialize, Serialize};
use wire::ids::GroupId;
use wire::{Bytes, Error};

/// The address of a shard, which identifies one end of a channel.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ShardAddress {
    pub service: String,
    pub group: GroupId,
}

/// A command to run. Its body is JSON, because the binary that reads it may have newer types.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invocation {
    pub endpoint: String,
    pub entity: String,
    pub body: Bytes,
}

/// What a message asks its receiver to do. It is stored, so the order of the variants must not change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MessageKind {
    /// Run a command. If the command is rejected, `undo` is sent back to the sending service.
    Letter { letter: Invocation, undo: Option<Invocation> },
    /// Run the command that compensates for a rejected message.
    Undo(Invocation),
    /// Reports to the shard that holds a saga that message `done` has finished, and that it sent the further messages
    /// listed in `more` (P9).
    Report { saga: u64, done: u64, more: Vec<u64>, refused: Option<Error> },
}

/// Links a message to its saga.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SagaLink {
    /// The shard that holds the saga.
    pub end: ShardAddress,
    pub saga: u64,
    /// This message's random id within the saga.
    pub id: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Message {
    pub account: String,
    pub what: MessageKind,
    pub link: Option<SagaLink>,
    /// The time of sending, by the sending group's clock.
    pub sent_ns: i64,
}

/// Consecutive messages of one channel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MessageBatch {
    pub from: ShardAddress,
    pub to: ShardAddress,
    /// The number of the first message.
    pub first: u64,
    pub messages: Vec<Message>,
}

/// A receiver's cumulative acknowledgement. It covers only committed messages, so it never becomes invalid.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ack {
    /// The receiver has processed all messages up to and including this number.
    pub received_up_to: u64,
    /// Why the receiver cannot process the next message at the moment.
    pub blocked_by: Option<Error>,
}

/// Receives the result of sending a batch. `None` means that it is unknown whether the receiver processed any of it.
pub type AckCallback = Box<dyn FnOnce(Option<Ack>) + Send>;

/// A batch that has reached the receiving node.
pub struct IncomingBatch {
    pub batch: MessageBatch,
    /// Set while the disk is full: the error for messages that would use more space.
    pub disk_full: Option<Error>,
    pub reply: AckCallback,
}

/// A committed command's request to run a handler of the same service, as the same account.
#[derive(Clone)]
pub struct Launch {
    pub account: std::sync::Arc<str>,
    pub letter: sdk::runtime::Envelope,
}

/// Connects a shard to the rest of the cluster.
pub trait OutboxRelay: Send + Sync + 'static {
    /// Delivers `batch` to the leader of the receiving shard. `failures` counts the attempts in a row that made no
    /// progress on its channel, and lengthens the wait before this one.
    fn send(&self, batch: MessageBatch, failures: u32, done: AckCallback);

    /// Runs a handler on some node, on a best-effort basis. If the handler belongs to a job and does not run, the job's
    /// timer launches it again.
    fn launch(&self, launch: Launch);

    /// Returns the conditions that currently keep the timers of `group` from firing.
    fn timer_blockers(&self, group: wire::ids::GroupId) -> TimerBlockers;
}

/// The conditions that keep timers from firing.
#[derive(Clone, Debug, Default)]
pub struct TimerBlockers {
    /// The node's clock is off, which blocks all timers.
    pub clock_off: bool,
    /// The cluster was restored from a backup and has not been resumed, which blocks all timers (P24).
    pub paused: bool,
    /// The disk is full, which blocks all timers except those that free space.
    pub disk_full: Option<Error>,
}
