//! The stored rows of an actor.

use super::mutants::Mutant;
use crate::api::*;
use futures::future::{Either, select};
use sdk::prelude::*;
use serde_json::Value;
use std::pin::pin;
use std::time::Duration;

pub static ACTOR: Row<Record> = Row::new("actor");
pub static STATE: Row<Json> = Row::new("state").large();
pub static ROWS: Table<String, Json> = Table::new("rows");
/// The waiting messages by position.
pub static INBOX: Table<u64, Queued> = Table::new("inbox").large();
/// The outcomes of callers' messages by message id, without their effects. They outlive the actor.
pub static RESULTS: Table<String, Outcome> = Table::new("results").large().expiring_with_grace();
pub static TIMERS: Table<String, StoredTimer> = Table::new("timers").large();
/// The unfinished calls to services, in order. Only the first call is in progress.
pub static CALLS: Table<u64, PendingCall> = Table::new("calls").large();
pub static EVENTS: Table<u64, Event> = Table::new("events");
/// The id of the last event. It expires some time after the actor is deleted.
pub static LAST_EVENT: Row<u64> = Row::new("last_event").expiring();
/// The dead letters by id.
pub static DEAD_LETTERS: Table<u64, DeadLetter> = Table::new("dead_letters").large();
/// The calls that dead letters stand for, by the ids of those.
pub static FAILED_CALLS: Table<u64, PendingCall> = Table::new("failed_calls").large();

pub const TIMERS_MAX: u32 = 1000;
/// How deeply JSON may be nested. It is well below the limits of the parsers that read messages and exports.
pub const NESTING_MAX: usize = 64;
/// How long the router may keep retrying an internal command.
const ROUTER_RETRY_TIME: Duration = Duration::from_secs(60);
/// How long a runner may go on after its caller's deadline. It is the longest time limit of a turn.
pub const OUTLIVES_CALLER: Duration = Duration::from_secs(30);

api_types! {
    /// An actor's counters, and the bookkeeping for scheduling and committing its turns.
    pub struct Record {
        /// A random value that distinguishes this actor from a deleted actor with the same key.
        pub incarnation: String,
        /// A random value that every turn replaces (P33).
        pub revision: String,
        pub created: Time,
        pub updated: Time,
        /// The version of the state, which is 0 until a message has succeeded, and after one has cleared the actor.
        pub state_version: u32,
        /// The revision of the class that ran the last turn.
        pub code: String,
        pub inbox: Span,
        pub calls: Span,
        pub timers: u32,
        pub rows: u32,
        pub dead_letters: u32,
        pub last_dead_letter: u64,
        /// Each message before this inbox position runs in a separate turn, because a turn that included it has failed.
        pub alone_before: u64,
        /// How many times the first message in the inbox has crashed a turn in which it ran alone.
        pub crashes: u32,
        /// How often the wake-up timer has fired since the actor's last turn.
        pub wakes: u32,
        /// Whether the actor's class was run by workers, and not as a script, when a runner last checked.
        pub has_workers: bool,
        /// The number of messages in the turn that a worker has reserved, or 0.
        pub reserved: u32,
        pub reserved_until: Time,
    }

    /// The positions of a queue's items, from `first` to before `end`.
    pub struct Span {
        pub first: u64,
        pub end: u64,
    }

    /// A message in an inbox.
    pub struct Queued {
        pub message: Message,
        pub chain: Chain,
        /// How long its result is kept, or 0 if it has no caller.
        pub keep_seconds: u32,
        /// The trace context of whatever has caused the message.
        pub trace: String,
    }

    /// A timer's message.
    pub struct StoredTimer {
        pub due: Time,
        pub queued: Queued,
    }
}

impl Span {
    pub fn len(&self) -> u32 {
        (self.end - self.first) as u32
    }

    pub fn is_empty(&self) -> bool {
        self.first == self.end
    }

    /// Extends the span by one item, and returns that item's position.
    pub fn push(&mut self) -> u64 {
        self.end += 1;
        self.end - 1
    }
}

impl Record {
    /// Reads the actor, or returns a new one.
    pub fn open(tx: &mut Tx) -> Result<Record> {
        Ok(match tx.get(&ACTOR)? {
            Some(record) => record,
            None => {
                let (id, now) = (tx.new_id(), tx.now());
                let record = Record::default().incarnation(id.clone()).revision(id).created(now).updated(now);
                record.inbox(Span { first: 1, end: 1 })
            }
        })
    }

    /// Writes the record, or deletes it if the actor has no state, waiting messages, calls or dead letters. That is
    /// the case if all its messages have been refused, or if it has cleared itself.
    pub fn save(&self, tx: &mut Tx) -> Result<()> {
        let has_calls = !self.calls.is_empty() && !Mutant::ForgetCallsOfCleared.is_on();
        let is_empty = self.state_version == 0 && self.inbox.is_empty() && !has_calls && self.dead_letters == 0;
        if is_empty { tx.delete(&ACTOR) } else { tx.put(&ACTOR, self) }
    }

    pub fn summary(&self, entity: &str) -> Actor {
        let (class, key) = split(entity);
        Actor {
            class: class.into(),
            key: key.into(),
            created: self.created,
            updated: self.updated,
            waiting: self.inbox.len(),
            timers: self.timers,
            calls: self.calls.len(),
            rows: self.rows,
            dead_letters: self.dead_letters,
        }
    }
}

/// Splits an actor's entity into its class and key.
pub fn split(entity: &str) -> (&str, &str) {
    entity.split_once('/').unwrap_or((entity, ""))
}

/// Returns the name of the SDK timer that implements the actor's timer `name`.
pub fn timer_name(name: &str) -> String {
    format!("timer/{name}")
}

pub fn is_too_deep(value: &Value) -> bool {
    fn exceeds(value: &Value, levels: usize) -> bool {
        match value {
            Value::Array(items) => levels == 0 || items.iter().any(|item| exceeds(item, levels - 1)),
            Value::Object(fields) => levels == 0 || fields.values().any(|field| exceeds(field, levels - 1)),
            _ => false,
        }
    }
    exceeds(value, NESTING_MAX)
}

pub fn problem(reason: Reason, detail: impl Into<String>) -> Problem {
    let mut detail = detail.into();
    detail.truncate(detail.floor_char_boundary(2048));
    Problem { code: reason.code, reason: reason.word.into(), detail }
}

/// Keeps the command's stored reply only as long as the router may retry it. Use it in commands that are called with a
/// random request id from [`fresh`].
pub fn keep_reply_briefly(tx: &mut Tx) {
    tx.keep_reply_until(tx.now().plus(ROUTER_RETRY_TIME));
}

/// Returns a context with a random request id, for calls that may differ between the attempts of a handler or job
/// (P12).
pub fn fresh(cx: &Cx) -> Cx {
    cx.under(&format!(" turn {}", sdk::hex(&cx.node_context().random::<16>())))
}

/// Returns `None` if `work` does not finish within `time`.
pub async fn within<T>(cx: &Cx, time: Duration, work: impl Future<Output = T>) -> Option<T> {
    match select(pin!(work), pin!(cx.sleep(time))).await {
        Either::Left((done, _)) => Some(done),
        Either::Right(_) => None,
    }
}
