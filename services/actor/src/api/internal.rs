//! The requests and responses of the internal endpoints.

use super::classes::SOURCE;
use super::runs::RunChanges;
use super::steps::CONCURRENCY;
use super::turns::OUTCOMES;
use super::{
    Class, Event, KEY, METHODS, Message, NUMBER, Outcome, Problem, STATE, ServiceCall, TEXT, Turn, VALUE, VERSION, WORD,
};
use guest::code::{Code, OFFSET};
use guest::logs::{LINES, LogLine};
use guest::settings::{RELEASE, SCOPES, Settings};
use wire::limits::Bound;
use wire::{Json, api_types};

const ENTITY: Bound = Bound::bytes(0, 512);

api_types! {
    /// The empty reply of an internal endpoint.
    pub struct Done {}

    /// The interface and state version that a class declares.
    pub struct Shape {
        /// Its methods.
        #[schemars(transform = METHODS.on())]
        pub methods: Vec<String>,
        /// What end users may call.
        #[schemars(transform = METHODS.on())]
        pub open: Vec<String>,
        /// The version of its state.
        #[schemars(transform = VERSION.on())]
        pub state_version: u32,
        /// The most steps of a workflow that run at once, or 0 for no limit.
        #[schemars(transform = CONCURRENCY.on())]
        pub concurrency: u32,
        /// Stored rows have the option `pinned` in this position.
        #[doc(hidden)]
        #[serde(skip)]
        pub reserved: bool,
    }

    /// A message's position in a chain. A chain consists of all messages that result from one external message or
    /// timer.
    pub struct Chain {
        /// How many messages led to this one.
        #[schemars(transform = VERSION.on())]
        pub depth: u32,
        /// How many messages may still follow from this one.
        #[schemars(transform = VERSION.on())]
        pub budget: u32,
    }

    /// Reads what is needed to run a class.
    pub struct LoadRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The version, or 0 for the one in use.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
    }

    /// A class with one of its versions.
    pub struct Loaded {
        /// The class's description. It always describes the version in use.
        pub class: Class,
        /// The version's settings.
        pub settings: Settings,
        /// The version's code.
        pub code: Code,
        /// A value that changes whenever the class does.
        pub revision: String,
        /// The request id of the last change.
        pub request_id: String,
        /// The concurrency of the version in use.
        pub concurrency: u32,
    }

    /// Reads a piece of a script.
    pub struct ReadCodeRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The script's digest.
        #[schemars(transform = WORD.on())]
        pub digest: String,
        /// The offset of the piece.
        #[schemars(transform = OFFSET.on())]
        pub at: u64,
    }

    /// Reads the next lines of a class's log.
    pub struct ReadLogRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The number of the last line that the reader has.
        #[schemars(transform = NUMBER.on())]
        pub after: i64,
    }

    /// Stores a checked version of a class and puts it in use.
    pub struct StoreRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The revision of the class at the time when the caller's permissions were checked. It is empty for a new
        /// class.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The script.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// The settings.
        pub settings: Settings,
        /// What the class declares.
        pub shape: Shape,
    }

    /// Puts a stored version in use.
    pub struct SwitchRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The version.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// The revision of the class at the time when the caller's permissions were checked.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The request id of the rollback.
        #[schemars(transform = WORD.on())]
        pub request_id: String,
    }

    /// Adds lines to a class's log.
    pub struct AppendRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The lines.
        #[schemars(transform = LINES.on())]
        pub lines: Vec<LogLine>,
    }

    /// Adds an actor to the queue of those that wait for a worker.
    pub struct OfferRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The actor's key.
        #[schemars(transform = KEY.on())]
        pub key: String,
    }

    /// Asks whether any actor waits for a worker.
    pub struct OfferedRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// The state of a class's queue.
    pub struct Offered {
        /// Whether an actor waits.
        pub any: bool,
    }

    /// Removes the first actors from the queue of those that wait for a worker.
    pub struct PopRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The most actors to remove.
        #[schemars(transform = VERSION.on())]
        pub limit: u32,
    }

    /// Actors that wait for a worker.
    pub struct Popped {
        /// Their keys.
        pub keys: Vec<String>,
    }

    /// Adds a caller's message to an inbox.
    pub struct PostRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The message, without an id.
        pub message: Message,
        /// How long the result is kept, or 0 if nobody waits for it.
        #[schemars(transform = VERSION.on())]
        pub keep_seconds: u32,
        /// The turn that the caller has begun for the message. Retries may differ in it.
        pub begun: Option<BegunTurn>,
    }

    /// A turn that begins before its only message is stored (P41, P42).
    #[doc(hidden)]
    pub struct BegunTurn {
        /// The message's id if the turn is accepted. It is also the revision under which an unfinished turn goes on.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// The revision that a script's runner has read, which is empty if the actor did not exist.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The commit of a script's turn that has finished.
        pub commit: Option<ApplyRequest>,
        /// How long the turn is reserved for a worker, or 0 if a script runs it.
        #[schemars(transform = VERSION.on())]
        pub reserve_seconds: u32,
    }

    /// A stored message.
    pub struct Posted {
        /// The message's id.
        pub id: String,
        /// Its position in the inbox.
        pub position: u64,
        /// Whether the inbox was empty.
        pub is_first: bool,
        /// Whether the actor was added to the queue of actors that wait for a worker.
        pub is_offered: bool,
        /// The message's result or error, if its turn was committed by the same command.
        pub outcome: Option<Outcome>,
    }

    /// Adds another actor's message to an inbox.
    pub struct DeliverRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The message, without an id.
        pub message: Message,
        /// Its position in the chain of messages that result from one external message or timer.
        pub chain: Chain,
    }

    /// Adds the message of a timer to the inbox.
    pub struct RingRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The timer's name.
        #[schemars(transform = WORD.on())]
        pub name: String,
    }

    /// Starts a job that handles an actor's messages, because they have waited for too long.
    pub struct WakeRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Reads an actor's next turn: its state and the messages to handle next.
    pub struct ReadTurnRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// Whether to return a turn without messages if the actor is idle, and nothing otherwise.
        pub if_idle: bool,
    }

    /// An actor's next turn.
    pub struct NextTurn {
        /// The turn. It has no messages if the inbox is empty.
        pub turn: Turn,
        /// The revision of the class that ran the last turn.
        pub code: String,
        /// The trace context of each message.
        pub traces: Vec<String>,
        /// The time at the actor's group, if the actor is a workflow run.
        pub now: Option<wire::Rfc3339>,
    }

    /// Asks what has become of a caller's message.
    pub struct AwaitRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The message's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// Its position in the inbox.
        #[schemars(transform = NUMBER.on())]
        pub position: u64,
    }

    /// What has become of a caller's message.
    pub struct Progress {
        /// Its result or error, once it has been handled.
        pub outcome: Option<Outcome>,
        /// Whether the caller should run the next turn.
        pub is_next: bool,
        /// With an outcome, the position before which all messages have been handled.
        pub handled_before: u64,
    }

    /// Commits a turn, unless another turn of the actor was committed first.
    pub struct ApplyRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The revision of the turn.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The new state.
        #[schemars(transform = STATE.on())]
        pub state: Json,
        /// The version of that state.
        #[schemars(transform = VERSION.on())]
        pub state_version: u32,
        /// The outcomes of the first messages.
        #[schemars(transform = OUTCOMES.on())]
        pub outcomes: Vec<Outcome>,
        /// The error, if the whole turn failed and therefore has no outcomes.
        pub failure: Option<Problem>,
        /// How many messages a failed turn had. A worker leaves it out.
        #[schemars(transform = VERSION.on())]
        pub attempted: u32,
        /// The revision of the class that ran the turn.
        #[schemars(transform = WORD.on())]
        pub code: String,
        /// The scopes with which the turn's calls to services are made.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// Whether a worker ran it.
        pub by_worker: bool,
        /// Whether a job ran this turn and will run the next turn too.
        pub continues: bool,
        /// The additional changes to commit if the actor is a workflow run.
        pub run: Option<RunChanges>,
        /// How long to reserve the next turn for a worker, or 0 to queue the actor instead.
        #[schemars(transform = VERSION.on())]
        pub reserve_seconds: u32,
        /// The release of the code that makes the turn's calls.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
    }

    /// The result of a commit.
    pub struct Applied {
        /// Whether the turn was still current, which means that no other turn was committed first.
        pub is_current: bool,
        /// Whether the turn's outcomes were stored. It is false if the turn was stale, failed or exceeded a limit.
        pub has_outcomes: bool,
        /// Whether the inbox is now empty.
        pub is_idle: bool,
        /// The next turn, if it was reserved.
        pub next: Option<Reserved>,
    }

    /// Offers an actor's messages to workers.
    pub struct HandOverRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The revision of a reserved turn that no worker has been given, if there is one.
        #[schemars(transform = WORD.on())]
        pub unused: String,
    }

    /// Reserves an actor's next turn for a worker.
    pub struct ReserveRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// How long the reservation lasts.
        #[schemars(transform = VERSION.on())]
        pub seconds: u32,
        /// The newest version of the state that the worker knows.
        #[schemars(transform = VERSION.on())]
        pub state_version: u32,
    }

    /// A reserved turn.
    pub struct Reserved {
        /// Its revision.
        pub revision: String,
        /// The number of its messages, which is 0 if nothing was reserved.
        pub messages: u32,
    }

    /// Reads an unfinished call to a service.
    pub struct ReadCallRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The call's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }

    /// An unfinished call to a service.
    pub struct PendingCall {
        /// The call's unique id, from which its request id is made.
        pub id: String,
        /// The call.
        pub call: ServiceCall,
        /// Its scopes.
        pub scopes: Vec<String>,
        /// The reply's position in the chain of messages that result from one external message or timer.
        pub chain: Chain,
        /// The trace context of the message that made the call.
        pub trace: String,
        /// Stored rows have an edition in this position.
        #[doc(hidden)]
        #[serde(skip)]
        pub reserved: i32,
        /// The release of the code that made it.
        pub release: String,
        /// Whether it comes from a dead letter.
        pub is_replayed: bool,
        /// Whether it may have had an effect under its id before it became a dead letter.
        pub may_have_run: bool,
        /// Until when a replay is certain to repeat no write. Calls that formats 5 and 6 stored have none.
        pub repeatable_until: Option<wire::Rfc3339>,
    }

    /// Ends a call to a service, and posts its reply.
    pub struct AnswerRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The call's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// An object with the call's `result` and `error`.
        #[schemars(transform = VALUE.on())]
        pub answer: Json,
        /// The last error, if the call was abandoned and has no `answer`.
        #[schemars(transform = TEXT.on())]
        pub why: String,
        /// Whether the call has had no effect, and its request id has a stored refusal.
        pub is_refused: bool,
    }

    /// Reads the next events of an actor.
    pub struct EventsRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The position of the reader. Leave it out to ask for the current position.
        #[schemars(transform = NUMBER.on())]
        pub after: Option<i64>,
    }

    /// Consecutive events of an actor.
    pub struct Events {
        /// The events.
        pub events: Vec<Event>,
        /// The position after them. It is 0 if there is nothing new.
        pub last: i64,
        /// Whether events before them were missed.
        pub gap: bool,
        /// A value that changes when the actor is deleted and created again. It is empty if there is nothing new.
        pub incarnation: String,
    }

    /// Runs an actor's turns in a job. It is used when no waiting caller runs them.
    pub struct RunRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Makes an actor's call to a service.
    pub struct InvokeRequest {
        /// The actor's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The call's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
    }
}
