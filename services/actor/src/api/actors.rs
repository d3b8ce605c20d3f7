//! The requests and responses that call, watch and manage actors.

use super::{ANY_CLASS, CLASS, CLASS_PATTERN, Entry, KEY, Message, NAME, NUMBER, Problem, TEXT, VALUE, WORD};
use guest::gateway::Context;
use wire::limits::{Bound, CURSOR_BYTES_MAX};
use wire::{Json, Rfc3339, api_types};

const ROW_KEY: Bound = Bound::bytes(0, 512);
const CURSOR: Bound = Bound::bytes(0, CURSOR_BYTES_MAX);
const PAGE: Bound = Bound::range(0, 1000);

api_types! {
    /// Runs a method of an actor and returns its result.
    ///
    /// The first message creates the actor. If the call times out, its message may still be waiting. A retry under the
    /// same request id returns the result of that message.
    pub struct CallRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The method.
        #[schemars(transform = NAME.on())]
        pub method: String,
        /// The method's argument, which is any JSON value.
        #[schemars(transform = VALUE.on())]
        pub args: Json,
        /// Metadata of the call, such as the caller's scopes. The server sets it.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The result of a method.
    pub struct CallResponse {
        /// What the method returned.
        pub result: Json,
    }

    /// Sends a message to an actor, and returns once the message is stored.
    ///
    /// If the method refuses or fails, the message becomes a dead letter.
    pub struct SendRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The method.
        #[schemars(transform = NAME.on())]
        pub method: String,
        /// The method's argument, which is any JSON value.
        #[schemars(transform = VALUE.on())]
        pub args: Json,
    }

    /// A stored message.
    pub struct SendResponse {
        /// The message's id.
        pub id: String,
    }

    /// Follows the events of an actor, and optionally its other watchers and their signals.
    pub struct WatchRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The `id` of the last event that you received, or 0 for all events that are kept. Leave it out for new events
        /// only.
        #[schemars(transform = NUMBER.on())]
        pub after: Option<i64>,
        /// Whether to take part in presence: to see which other watchers join and leave, and to get signals.
        pub presence: bool,
        /// With `presence`, the data that other watchers get when you join, such as your name.
        #[schemars(transform = TEXT.on())]
        pub data: Json,
    }

    /// One item of `Watch`.
    pub struct Update {
        /// The item's type. `open` comes first, then `event`, or `gap` if events were missed. With `presence`, it can
        /// also be `join`, `leave` or `signal`.
        pub r#type: String,
        /// The position from which to resume after an `event` or `open`. It is 0 in other items.
        pub id: i64,
        /// The name of an event or signal.
        pub name: String,
        /// The data of an event or signal, or of the watcher who joins.
        pub data: Json,
        /// The id of the watcher who joins, leaves or signals. In an `open` item, it is your own id.
        pub peer: String,
        /// The verified id of that watcher's end user, if it has one.
        pub user: String,
        /// In an `open` item, the secret that you pass to `Signal` as `connection`.
        pub connection: String,
    }

    /// Broadcasts to the watchers of an actor that have set `presence`. Nothing is stored.
    pub struct SignalRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The `connection` from the `open` item of your running `Watch` stream. It is required for end users.
        #[schemars(transform = WORD.on())]
        pub connection: String,
        /// The signal's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The signal's data.
        #[schemars(transform = TEXT.on())]
        pub data: Json,
    }

    /// The empty reply of `Signal`.
    pub struct SignalResponse {}

    /// A summary of an actor.
    pub struct Actor {
        /// Its class.
        pub class: String,
        /// Its key.
        pub key: String,
        /// When it got its first message.
        pub created: Rfc3339,
        /// When it last handled a message.
        pub updated: Rfc3339,
        /// The number of messages in its inbox.
        pub waiting: u32,
        /// The number of its timers.
        pub timers: u32,
        /// The number of its calls to services that are not finished.
        pub calls: u32,
        /// The number of its rows.
        pub rows: u32,
        /// The number of its dead letters.
        pub dead_letters: u32,
    }

    /// Lists actors.
    pub struct ListRequest {
        /// List only the actors of this class.
        #[schemars(transform = ANY_CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// List only the actors that have dead letters.
        pub dead_letters: bool,
        /// The most actors to return. The default is 100.
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        pub cursor: String,
    }

    /// A page of actors.
    pub struct ListResponse {
        /// The actors, ordered by class and key.
        pub actors: Vec<Actor>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Shows the state, inbox and timers of an actor, without running its code.
    pub struct InspectRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
    }

    /// The content of an actor.
    pub struct InspectResponse {
        /// Its summary.
        pub actor: Actor,
        /// Its state.
        pub state: Json,
        /// The version of the state.
        pub state_version: u32,
        /// The first messages that are waiting, at most 32.
        pub inbox: Vec<Message>,
        /// Its timers, ordered by name.
        pub timers: Vec<PendingTimer>,
    }

    /// A timer that has not fired yet.
    pub struct PendingTimer {
        /// The timer's name.
        pub name: String,
        /// When it fires.
        pub due: Rfc3339,
        /// The method that it runs.
        pub method: String,
    }

    /// Reads the rows of an actor in the order of their keys.
    pub struct RowsRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// Read only the rows whose keys start with this.
        #[schemars(transform = ROW_KEY.on())]
        pub prefix: String,
        /// The key of the last row of the previous page.
        #[schemars(transform = ROW_KEY.on())]
        pub after: String,
        /// Read only the row whose key is `prefix`.
        pub exact: bool,
        /// Read in descending order.
        pub reverse: bool,
        /// The most rows to return. The default is 100.
        #[schemars(transform = PAGE.on())]
        pub limit: i32,
    }

    /// A page of rows.
    pub struct RowsResponse {
        /// The rows.
        pub rows: Vec<Entry>,
        /// Whether more rows follow.
        pub more: bool,
    }

    /// Deletes an actor with its state, rows, timers, events and dead letters.
    pub struct DeleteRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// Also discard its waiting messages and unfinished calls, instead of refusing.
        pub force: bool,
    }

    /// The empty reply of a deletion.
    pub struct DeleteResponse {}

    /// A message that failed and had no effect, or a failed call without `reply`.
    pub struct DeadLetter {
        /// The dead letter's id.
        pub id: i64,
        /// The message.
        pub message: Message,
        /// Why it failed.
        pub error: Problem,
        /// When it failed.
        pub time: Rfc3339,
        /// Whether it is a call to a service. The message then has `SERVICE.ENDPOINT` and the request.
        pub call: bool,
    }

    /// Lists the dead letters of an actor.
    pub struct DeadLettersRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The most dead letters to return. The default is 100.
        #[schemars(transform = PAGE.on())]
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of dead letters.
    pub struct DeadLettersResponse {
        /// The dead letters, oldest first.
        pub dead_letters: Vec<DeadLetter>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Moves dead letters back to the end of the inbox.
    pub struct ReplayDeadLettersRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The id of one dead letter, or 0 for up to 100 of the oldest.
        #[schemars(transform = NUMBER.on())]
        pub id: i64,
    }

    /// Deletes dead letters.
    pub struct DeleteDeadLettersRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The id of one dead letter, or 0 for up to 100 of the oldest.
        #[schemars(transform = NUMBER.on())]
        pub id: i64,
    }

    /// The result of replaying or deleting dead letters.
    pub struct DeadLetterCounts {
        /// How many were replayed or deleted.
        pub count: u32,
        /// How many the actor still has.
        pub remaining: u32,
    }
}
