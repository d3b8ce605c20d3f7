//! The types of a turn, in which an actor handles a batch of messages, and the requests that workers make. Scripts and
//! workers use the same types.

use super::{CLASS, CLASS_PATTERN, EFFECTS_MAX, KEY, NAME, STATE, TEXT, TURN_MESSAGES_MAX, VALUE, VERSION, WORD};
use guest::gateway::Context;
use wire::limits::Bound;
use wire::{Json, api_types};

pub(super) const OUTCOMES: Bound = Bound::items(0, TURN_MESSAGES_MAX);
const EFFECTS: Bound = Bound::items(0, EFFECTS_MAX);
const FIELD: Bound = Bound::bytes(0, 1024);
const ROW_KEY: Bound = Bound::bytes(1, 512);
const SMALL_VALUE: Bound = Bound::bytes(0, 16 << 10);
const STATUS: Bound = Bound::range(0, 599);
const TURNS: Bound = Bound::range(0, 8);
const WAIT: Bound = Bound::range(0, 20);

api_types! {
    /// A message to an actor.
    pub struct Message {
        /// The message's unique id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// The method that handles it.
        #[schemars(transform = WORD.on())]
        pub method: String,
        /// The method's argument.
        #[schemars(transform = VALUE.on())]
        pub args: Json,
        /// The end user who sent it, if one did.
        pub user: Option<User>,
        /// The actor that sent it, as `CLASS/KEY`, if one did.
        #[schemars(transform = FIELD.on())]
        pub sender: String,
    }

    /// An end user. The node has verified every field.
    pub struct User {
        /// The user's id.
        #[schemars(transform = FIELD.on())]
        pub id: String,
        /// The user's email address.
        #[schemars(transform = FIELD.on())]
        pub email: String,
        /// Whether the address is verified.
        pub verified: bool,
        /// The address in lower case if the user has proved that it is theirs. Grant access by this field.
        #[schemars(transform = FIELD.on())]
        pub proved_email: String,
    }

    /// Why a message failed.
    pub struct Problem {
        /// The HTTP status: 400, 403, 404, 409 or 422 for a refusal, and 500 for an exception.
        #[schemars(transform = STATUS.on())]
        pub code: u16,
        /// A code for programs, in snake_case.
        #[schemars(transform = WORD.on())]
        pub reason: String,
        /// A message for people.
        #[schemars(transform = TEXT.on())]
        pub detail: String,
    }

    /// The state of an actor and the messages that it handles next.
    pub struct Turn {
        /// The actor's class.
        pub class: String,
        /// The actor's key.
        pub key: String,
        /// The value that `Commit` needs. It changes with every turn.
        pub revision: String,
        /// The state, which is null for a new actor.
        pub state: Json,
        /// The version of the state, which is 0 for a new actor.
        pub state_version: u32,
        /// The attempt number for the first message, starting at 1. It rises after each crash of a turn that had only
        /// this message.
        pub attempt: u32,
        /// The messages, in order.
        pub messages: Vec<Message>,
    }

    /// What handling one message produced.
    pub struct Outcome {
        /// The message's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// What the method returned.
        #[schemars(transform = VALUE.on())]
        pub result: Json,
        /// Why the message failed, if it did. The result and the effects are then ignored.
        pub error: Option<Problem>,
        /// The messages to other actors.
        #[schemars(transform = EFFECTS.on())]
        pub sends: Vec<Outgoing>,
        /// The timers to set or cancel.
        #[schemars(transform = EFFECTS.on())]
        pub timers: Vec<Timer>,
        /// The calls to services, which are made one after another.
        #[schemars(transform = EFFECTS.on())]
        pub calls: Vec<ServiceCall>,
        /// The events for watchers.
        #[schemars(transform = EFFECTS.on())]
        pub events: Vec<Event>,
        /// The rows to write or delete.
        #[schemars(transform = EFFECTS.on())]
        pub rows: Vec<Entry>,
        /// Whether the actor's state, rows, timers and events are then deleted. Such an outcome must be the last of its
        /// turn, and have no events.
        pub clears_actor: bool,
    }

    /// A message from one actor to another.
    pub struct Outgoing {
        /// The receiver's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The receiver's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The method.
        #[schemars(transform = NAME.on())]
        pub method: String,
        /// The method's argument.
        #[schemars(transform = VALUE.on())]
        pub args: Json,
    }

    /// A message that an actor sends to itself later.
    pub struct Timer {
        /// The timer's name. It replaces a timer with the same name, and is generated if it is empty.
        #[schemars(transform = WORD.on())]
        pub name: String,
        /// The delay in seconds.
        #[schemars(range(min = 0, max = 315_360_000))]
        pub seconds: f64,
        /// The method. If it is empty, the timer is cancelled.
        #[schemars(transform = WORD.on())]
        pub method: String,
        /// The method's argument.
        #[schemars(transform = VALUE.on())]
        pub args: Json,
    }

    /// A call from an actor to a service.
    pub struct ServiceCall {
        /// The service.
        #[schemars(transform = NAME.on())]
        pub service: String,
        /// The endpoint.
        #[schemars(transform = NAME.on())]
        pub endpoint: String,
        /// The request.
        #[schemars(transform = VALUE.on())]
        pub request: Json,
        /// The method that gets `result`, `error` and `context` afterwards, if any.
        #[schemars(transform = WORD.on())]
        pub reply: String,
        /// A value to pass on to that method.
        #[schemars(transform = TEXT.on())]
        pub context: Json,
    }

    /// An event for the watchers of an actor.
    pub struct Event {
        /// The event's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The event's data.
        #[schemars(transform = SMALL_VALUE.on())]
        pub data: Json,
    }

    /// One of an actor's rows.
    pub struct Entry {
        /// The row's key.
        #[schemars(transform = ROW_KEY.on())]
        pub key: String,
        /// The row's value. Writing null deletes the row.
        #[schemars(transform = VALUE.on())]
        pub value: Json,
    }

    /// Reserves turns for a worker, and waits if no actor of the class has messages.
    ///
    /// A turn that is not committed within the class's `timeout` goes to another worker, and counts as a crash.
    pub struct TakeRequest {
        /// The name of the class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The most turns to return. The default is 1.
        #[schemars(transform = TURNS.on())]
        pub limit: i32,
        /// The most seconds to wait.
        #[schemars(transform = WAIT.on())]
        pub wait: i32,
        /// The version of the state that the worker writes. Actors whose state has a newer version are left to other
        /// workers.
        #[schemars(transform = VERSION.on())]
        pub state_version: u32,
        /// Metadata of the call, such as the caller's scopes. The server sets it.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The reserved turns.
    pub struct TakeResponse {
        /// The turns, each of a different actor.
        pub turns: Vec<Turn>,
    }

    /// Stores the result of a worker's turn, unless another turn of the actor was committed first.
    ///
    /// Calls to services get the scopes of the token that commits them. Messages need the scope `actor:Send`.
    pub struct CommitRequest {
        /// The actor's class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
        /// The revision of the turn.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The whole state after the last outcome. It is ignored if every message failed.
        #[schemars(transform = STATE.on())]
        pub state: Json,
        /// The version of that state.
        #[schemars(transform = VERSION.on())]
        pub state_version: u32,
        /// The outcomes of the turn's first messages, in order. Further messages stay in the inbox.
        #[schemars(transform = OUTCOMES.on())]
        pub outcomes: Vec<Outcome>,
        /// Why the worker could not run the turn. Set it instead of `outcomes`.
        #[schemars(transform = TEXT.on())]
        pub crash: String,
        /// Metadata of the call, such as the caller's scopes. The server sets it.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The result of a commit.
    pub struct CommitResponse {
        /// Whether the turn was still current. If it was not, this call changed nothing.
        pub committed: bool,
    }
}
