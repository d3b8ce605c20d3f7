//! Messages between shards on their way: who sends what to whom, and how it gets there (P7).
//!
//! A *lane* leads from a service in a group to a service in a group. Its messages are numbered 1, 2, 3 …; they lie in the
//! sender's rows until the receiver has them, and the receiver's mark, which moves with their effects, says how far it has.

pub mod delivery;
pub(crate) mod pubsub;

use serde::{Deserialize, Serialize};
use wire::ids::GroupId;
use wire::{Bytes, Error};

/// One end of a lane.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ShardAddress {
    pub service: String,
    pub group: GroupId,
}

/// A command to be run: its body is JSON, since the types of the program that reads it may be newer ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invocation {
    pub endpoint: String,
    pub entity: String,
    pub body: Bytes,
}

/// What a message wants of its receiver.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MessageKind {
    /// A command; `undo` is for the sending service if it refuses.
    Letter { letter: Invocation, undo: Option<Invocation> },
    /// What follows a refusal.
    Undo(Invocation),
    /// To whoever keeps a chain: message `done` has ended, and `more` were sent by it (P9).
    Report { saga: u64, done: u64, more: Vec<u64>, refused: Option<Error> },
}

/// The chain a message belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SagaLink {
    /// Where the chain is kept.
    pub end: ShardAddress,
    pub saga: u64,
    /// This message's own number in it: random.
    pub id: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Message {
    pub account: String,
    pub what: MessageKind,
    pub link: Option<SagaLink>,
    /// The sending group's clock.
    pub sent_ns: i64,
}

/// Neighbouring messages of one lane.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MessageBatch {
    pub from: ShardAddress,
    pub to: ShardAddress,
    /// The first one's number.
    pub first: u64,
    pub messages: Vec<Message>,
}

/// What the receiver says; true for ever.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ack {
    /// It has all up to this one.
    pub received_up_to: u64,
    /// Why it could not take the next one just now.
    pub blocked_by: Option<Error>,
}

/// Told once: the receipt, or nothing, and then nobody knows whether the receiver took any.
pub type AckCallback = Box<dyn FnOnce(Option<Ack>) + Send>;

/// A parcel at its receiver.
pub struct IncomingBatch {
    pub parcel: MessageBatch,
    /// Why nothing may be taken that makes a full disk fuller.
    pub no_room: Option<Error>,
    pub reply: AckCallback,
}

/// Async code that a committed command wants run: a handler of its service, as its account.
#[derive(Clone)]
pub struct Launch {
    pub account: std::sync::Arc<str>,
    pub letter: sdk::runtime::Letter,
}

/// The way of parcels to the shards they are for, on whatever node leads them.
pub trait OutboxRelay: Send + Sync + 'static {
    /// Brings `parcel` there. `tries`: how often in a row its lane came no further; the more, the longer the carrier waits
    /// before it says that it did not again.
    fn carry(&self, parcel: MessageBatch, tries: u32, done: AckCallback);

    /// Has it run on some node, or not: whoever wants it for certain looks again.
    fn launch(&self, launch: Launch);

    /// Why a timer in `group` may not fire now: the node's clock is off; or only if it frees room.
    fn hinders(&self, group: wire::ids::GroupId) -> TimerBlockers;
}

/// What keeps timers from firing.
#[derive(Clone, Debug, Default)]
pub struct TimerBlockers {
    /// All of them.
    pub clock_off: bool,
    /// All that could make a full disk fuller.
    pub disk_full: Option<Error>,
}
