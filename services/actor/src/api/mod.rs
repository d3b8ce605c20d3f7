//! The endpoints, errors and limits of the `actor` service.

mod actors;
mod classes;
mod internal;
#[doc(hidden)]
pub mod runs;
#[doc(hidden)]
pub mod steps;
mod turns;

pub use actors::*;
pub use classes::*;
pub use guest::logs::LogLine;
pub use guest::reasons::{BAD_CODE, BAD_ENV, BAD_LOGS_TYPE, BAD_SOURCE, BUSY, LIMIT_EXCEEDED, NOT_FOUND};
pub use internal::*;
pub use turns::*;

use guest::code::Piece;
use guest::logs::LogLines;
use runs::*;
use sdk::migration::ReviewResponse;
use steps::*;
use wire::limits::Bound;
use wire::{Reason, endpoints};

endpoints! { actor [BuiltIn, HostsCode, InPackages, LongJobs, StartsWork]:
    [ChangesDefinitions, Overwrites] sensitive body(5 << 20) Handler Deploy(DeployRequest) -> DeployResponse;
    [Grantable, RunsActor, KeepsResults, Subject("class")] fills(context) Handler Call(CallRequest) -> CallResponse;
    [Grantable, RunsActor, Subject("class")] Handler Send(SendRequest) -> SendResponse;
    [Grantable, RevealsCredentials, RunsActor] reads Stream Watch(WatchRequest) -> Update;
    [Grantable] Handler Signal(SignalRequest) -> SignalResponse;
    [Grantable] Gather List(ListRequest) -> ListResponse, page(actors: Actor, 100..1000);
    [Grantable]
    Query Inspect(InspectRequest) -> InspectResponse, key(|r: &InspectRequest| actor_id(&r.class, &r.key), "key");
    [Grantable, ForWorkers]
    Query Rows(RowsRequest) -> RowsResponse, key(|r: &RowsRequest| actor_id(&r.class, &r.key), "key");
    [Grantable]
    frees Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| actor_id(&r.class, &r.key), "key");
    [Grantable] Query DeadLetters(DeadLettersRequest) -> DeadLettersResponse,
        key(|r: &DeadLettersRequest| actor_id(&r.class, &r.key), "key");
    [Grantable, RunsActor, NeverEmpty("id")] Command ReplayDeadLetters(ReplayDeadLettersRequest) -> DeadLetterCounts,
        key(|r: &ReplayDeadLettersRequest| actor_id(&r.class, &r.key), "key");
    [Grantable, NeverEmpty("id")] frees Command DeleteDeadLetters(DeleteDeadLettersRequest) -> DeadLetterCounts,
        key(|r: &DeleteDeadLettersRequest| actor_id(&r.class, &r.key), "key");
    [Grantable] Gather Classes(ClassesRequest) -> ClassesResponse, page(classes: Class, 100..1000);
    [Grantable, RevealsCredentials]
    sensitive Query Describe(DescribeRequest) -> DescribeResponse, key(|r: &DescribeRequest| class_id(&r.class), "class");
    [ChangesDefinitions, Overwrites] Handler Rollback(RollbackRequest) -> RollbackResponse;
    [ChangesDefinitions]
    frees Command DeleteClass(DeleteClassRequest) -> DeleteResponse, key(|r: &DeleteClassRequest| class_id(&r.class), "class");
    [Grantable] Query Logs(LogsRequest) -> LogsResponse, key(|r: &LogsRequest| class_id(&r.class), "class");
    [Grantable] reads Stream Tail(TailRequest) -> LogLine;
    [ForWorkers, LongPoll] fills(context) Handler Take(TakeRequest) -> TakeResponse;
    [RunsActor, Destroys, ForWorkers] body(2 << 20) fills(context) Handler Commit(CommitRequest) -> CommitResponse;

    internal sensitive Query Load(LoadRequest) -> Loaded, key entity;
    internal Query ReadCode(ReadCodeRequest) -> Piece, key entity;
    internal Query ReadLog(ReadLogRequest) -> LogLines, key entity;
    internal sensitive body(3 << 20) Command Store(StoreRequest) -> Class, key entity;
    internal Command Switch(SwitchRequest) -> RollbackResponse, key entity;
    internal Command Append(AppendRequest) -> Done, key entity;
    internal Command Offer(OfferRequest) -> Done, key entity;
    internal Query Offered(OfferedRequest) -> Offered, key entity;
    internal Command Pop(PopRequest) -> Popped, key entity;
    internal Command Post(PostRequest) -> Posted, key entity;
    internal Command Deliver(DeliverRequest) -> Done, key entity;
    internal Command Ring(RingRequest) -> Done, key entity;
    internal Command Wake(WakeRequest) -> Done, key entity;
    internal Query ReadTurn(ReadTurnRequest) -> NextTurn, key entity;
    internal Query Await(AwaitRequest) -> Progress, key entity;
    internal body(3 << 20) Command Apply(ApplyRequest) -> Applied, key entity;
    internal Command HandOver(HandOverRequest) -> Done, key entity;
    internal Command Reserve(ReserveRequest) -> Reserved, key entity;
    internal Query ReadCall(ReadCallRequest) -> PendingCall, key entity;
    internal Command Answer(AnswerRequest) -> Done, key entity;
    internal Query Events(EventsRequest) -> Events, key entity;
    internal Handler Run(RunRequest) -> Done;
    internal Handler Invoke(InvokeRequest) -> Done;

    internal sensitive body(5 << 20) Handler PrepareWorkflows(PrepareWorkflowsRequest) -> Prepared;
    internal Gather Workflows(WorkflowsRequest) -> WorkflowsResponse, page(classes: Class, 100..1000);
    internal sensitive Query DescribeWorkflow(DescribeWorkflowRequest) -> DescribeResponse, key entity;
    internal Query WorkflowLogs(WorkflowLogsRequest) -> LogsResponse, key entity;
    internal frees Command DeleteWorkflow(DeleteWorkflowRequest) -> DeleteResponse, key entity;
    internal Handler CallRun(CallRunRequest) -> RunReply;
    internal Query ShowRun(ShowRunRequest) -> StatusResponse, key entity;
    internal Gather Runs(RunsRequest) -> RunsResponse, page(runs: Run, 100..1000);
    internal Query ReadRun(ReadRunRequest) -> StoredRun, key entity;
    internal Command EndStep(EndStepRequest) -> StepEnded, key entity;
    internal Handler RunStep(RunStepRequest) -> Done;
    internal Command AdmitStep(AdmitStepRequest) -> Admission, key entity;
    internal Command ReleaseStep(ReleaseStepRequest) -> Done, key entity;
    internal Command ReviewSteps(ReviewStepsRequest) -> Done, key entity;
    internal Command WakeStep(WakeStepRequest) -> Done, key entity;
    internal body(2 << 20) Command StoreResult(StoreResultRequest) -> Done, key entity;
    internal frees Command Pin(PinRequest) -> Done, key entity;
    internal Query ReadPins(ReadPinsRequest) -> Pins, key entity;
    internal Command BeginAdoption(BeginAdoptionRequest) -> Done, key entity;
    internal Handler AdoptPins(AdoptPinsRequest) -> Done;
    internal reads Handler ReviewRuns(ReviewRunsRequest) -> ReviewResponse;
    [RestoreStep] internal Command MarkRestored(MarkRestoredRequest) -> Done, key entity;
    internal Query CheckRestored(CheckRestoredRequest) -> CheckRestoredResponse, key entity;
}

/// No class with this name is deployed.
pub const CLASS_NOT_FOUND: Reason = Reason::not_found("class_not_found");
/// The class has no method with this name.
pub const METHOD_NOT_FOUND: Reason = Reason::not_found("method_not_found");
/// The runtime is not `js`, `ts` or `worker`, or a worker asked for a class that is a script.
pub const BAD_RUNTIME: Reason = Reason::bad_request("bad_runtime");
/// The `outcomes` of a commit do not match the first messages that the worker was given.
pub const BAD_OUTCOMES: Reason = Reason::bad_request("bad_outcomes");
/// Too many messages are waiting for the actor.
pub const INBOX_FULL: Reason = Reason::too_many("inbox_full");
/// The method threw an exception. The message had no effect.
pub const FAILED: Reason = Reason::internal("actor_failed");
/// The actor's script or worker crashed three times on this message. The message had no effect, and is now a dead
/// letter.
pub const CRASHED: Reason = Reason::internal("actor_crashed");
/// One message or timer has led to too many further messages, in a row or in total. This message had no effect.
pub const CHAIN_TOO_LONG: Reason = Reason::unprocessable("chain_too_long");
/// The actor has messages or calls that are not finished.
pub const ACTOR_BUSY: Reason = Reason::conflict("actor_busy");
/// The actor was deleted before it handled the message.
pub const ACTOR_DELETED: Reason = Reason::conflict("actor_deleted");

/// What to do about an error.
pub const HINTS: &[(Reason, &str)] = &[
    (CLASS_NOT_FOUND, "Deploy it with `commons actor deploy FILE`, or start its worker. Names are case-sensitive."),
    (ACTOR_BUSY, "Wait until the actor is idle, or set `force` to discard its messages and calls."),
];

/// The most messages that an actor handles in one turn, which is one run of its code with one commit.
pub const TURN_MESSAGES_MAX: usize = 32;
/// The most messages, timers, calls, events and row changes that one commit holds together.
pub const EFFECTS_MAX: usize = 1000;

const CLASS_PATTERN: &str = "^([A-Za-z][A-Za-z0-9_]*)?$";
const CLASS: Bound = Bound::bytes(1, 64);
const ANY_CLASS: Bound = Bound::bytes(0, 64);
const KEY: Bound = Bound::bytes(1, 256);
const NAME: Bound = Bound::bytes(1, 128);
const WORD: Bound = Bound::bytes(0, 128);
const METHODS: Bound = Bound::items(0, 256).each(&NAME);
const VALUE: Bound = Bound::bytes(0, 64 << 10);
const STATE: Bound = Bound::bytes(0, 256 << 10);
const TEXT: Bound = Bound::bytes(0, 4 << 10);
const NUMBER: Bound = Bound::range(0, i64::MAX);
const VERSION: Bound = Bound::range(0, i32::MAX as i64);

/// Returns the entity id of an actor. It is unambiguous, because a class name cannot contain a slash.
#[doc(hidden)]
pub fn actor_id(class: &str, key: &str) -> String {
    format!("{class}/{key}")
}

/// Returns the entity id of a class, which never equals the entity id of an actor.
pub(crate) fn class_id(class: &str) -> String {
    format!("/{class}")
}
