//! The runs of workflows, which are actors of a built-in class. Only the `workflow` service uses these requests.

use super::{
    CLASS, CLASS_PATTERN, Class, DeliverRequest, DeployRequest, KEY, StoreRequest, TEXT, VALUE, VERSION, WORD,
    actor_id, class_id,
};
use guest::gateway::Context;
use wire::limits::{Bound, CURSOR_BYTES_MAX};
use wire::{Json, Reason, Rfc3339, api_types};

/// The run does not exist, or has expired.
pub const RUN_NOT_FOUND: Reason = Reason::not_found("run_not_found");
/// The run has completed, failed or been cancelled.
pub const RUN_FINISHED: Reason = Reason::conflict("run_finished");
/// Only a run that has failed can be retried.
pub const RUN_NOT_FAILED: Reason = Reason::conflict("run_not_failed");
/// The run, or one of its steps, is still running.
pub const RUN_NOT_FINISHED: Reason = Reason::conflict("run_not_finished");
/// Repeating the failed step could repeat an effect, or contradict a later step.
pub const UNSAFE_RETRY: Reason = Reason::conflict("unsafe_retry");
/// The run has too many signals that no `waitFor` has consumed yet.
pub const TOO_MANY_SIGNALS: Reason = Reason::conflict("too_many_signals");

/// The maximum size of a run's input, a signal's value or a result. It leaves room for the other fields of a message or
/// a row.
pub const VALUE_BYTES_MAX: usize = 56 << 10;
/// The most steps of one run that execute at a time.
pub const PARALLEL_STEPS_MAX: usize = 16;

/// The message that moves a run to the version in use.
pub const MOVE: &str = "move";
/// The message that answers as [`MOVE`] would, and changes nothing.
pub const CHECK_MOVE: &str = "check_move";
/// The message that makes a run check its history and store its pin, if a migration has asked for that.
pub(crate) const ADOPT_PIN: &str = "adopt_pin";
/// The status that lists both running and failed runs.
pub const UNFINISHED: &str = "unfinished";
/// The `reason` of a run that has stopped until its owner has reviewed it.
pub const NEEDS_REVIEW: &str = "needs_review";

/// The prefix of a workflow's class name. No public endpoint accepts a class name with a colon.
pub(crate) const PREFIX: &str = "workflow:";

const ENTITY: Bound = Bound::bytes(0, 512);
const STEP: Bound = Bound::bytes(0, 256);
const STEPS: Bound = Bound::items(0, 1000).each(&STEP);
const MESSAGES: Bound = Bound::items(0, 2048);
const ATTEMPTS: Bound = Bound::items(0, PARALLEL_STEPS_MAX);

/// Returns the entity of a workflow's class.
pub fn workflow_entity(name: &str) -> String {
    class_id(&format!("{PREFIX}{name}"))
}

/// Returns the entity of a run.
pub fn run_entity(name: &str, id: &str) -> String {
    actor_id(&format!("{PREFIX}{name}"), id)
}

/// Returns the workflow's name, given the name or entity id of its class. Returns `None` for an ordinary class.
pub fn workflow_name(class: &str) -> Option<&str> {
    class.trim_start_matches('/').strip_prefix(PREFIX)
}

api_types! {
    /// A summary of a run.
    pub struct Run {
        /// The name of the workflow.
        #[schemars(transform = CLASS.on())]
        pub name: String,
        /// The run's id.
        #[schemars(transform = KEY.on())]
        pub id: String,
        /// `running`, `completed`, `failed` or `cancelled`.
        #[schemars(transform = WORD.on())]
        pub status: String,
        /// Why it failed, if it did.
        #[schemars(transform = TEXT.on())]
        pub error: String,
        /// When it started.
        pub created: Rfc3339,
        /// When it last changed.
        pub updated: Rfc3339,
        /// When it will be deleted. It is null for a running run, and for a failed one that stays until it is resolved.
        pub expires: Option<Rfc3339>,
        /// The version of the workflow with which it last ran, or 0 if that was not recorded.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// The run that started it as a child, as `NAME/ID`, if one did.
        #[schemars(transform = ENTITY.on())]
        pub parent: String,
        /// Describes a step that keeps failing, and that is retried for a day.
        #[schemars(transform = TEXT.on())]
        pub failing: String,
        /// `needs_review` if an upgrade of the cluster has stopped it until its retry or cancellation, or else empty.
        #[schemars(transform = WORD.on())]
        pub reason: String,
    }

    /// A step, a sleep, a wait for a signal or a child run.
    pub struct Step {
        /// The name. A sleep without one is named after its duration, and a wait after its signal.
        pub name: String,
        /// `step`, `sleep`, `signal` or `child`.
        pub kind: String,
        /// `pending`, `running`, `retrying`, `waiting`, `completed`, `timed_out`, `failed`, `unknown` or `cancelled`.
        pub status: String,
        /// How often the step was attempted.
        pub attempts: u32,
        /// What the step returned, or the value of the signal.
        pub result: Json,
        /// The error of the last attempt that failed.
        pub error: String,
        /// When it began.
        pub started: Option<Rfc3339>,
        /// When it ended.
        pub finished: Option<Rfc3339>,
        /// When the next attempt begins, the sleep ends or the wait times out.
        pub due: Option<Rfc3339>,
        /// The child run, as `NAME/ID`, once it has been started.
        pub child: String,
    }

    /// A run with its steps.
    pub struct StatusResponse {
        /// The name of the workflow.
        pub name: String,
        /// The run's id.
        pub id: String,
        /// `running`, `completed`, `failed` or `cancelled`.
        pub status: String,
        /// The input with which it started.
        pub input: Json,
        /// What the workflow returned, once it has completed.
        pub result: Json,
        /// Why it failed, if it did.
        pub error: String,
        /// When it started.
        pub created: Rfc3339,
        /// When it last changed.
        pub updated: Rfc3339,
        /// When it will be deleted. It is null for a running run, and for a failed one that stays until it is resolved.
        pub expires: Option<Rfc3339>,
        /// Its steps, in the order in which the code reached them.
        pub steps: Vec<Step>,
        /// The names of the signals that have arrived but that no `waitFor` has consumed yet, oldest first.
        pub signals: Vec<String>,
        /// Problems that have not failed the run, such as failures that nothing has awaited.
        pub warnings: Vec<String>,
        /// The version of the workflow with which it last ran, or 0 if that was not recorded.
        pub version: i32,
        /// The run that started it as a child, as `NAME/ID`, if one did.
        pub parent: String,
        /// How often it has restarted. `input` and `steps` are those since the last restart.
        pub restarts: u32,
        /// Whether it was cancelled with `undo`, and is still running or will undo its steps when it is retried.
        pub cancelling: bool,
        /// `needs_review` if an upgrade of the cluster has stopped it until its retry or cancellation, or else empty.
        pub reason: String,
    }

    /// Checks the workflows that a script exports, without storing them.
    pub struct PrepareWorkflowsRequest {
        /// The script and its settings. `class` is the name of a workflow.
        pub deploy: DeployRequest,
    }

    /// Checked workflows.
    pub struct Prepared {
        /// The requests that store them, without the source.
        pub changes: Vec<StoreRequest>,
    }

    /// Lists the classes of workflows.
    pub struct WorkflowsRequest {
        /// The most classes to return.
        pub limit: i64,
        /// The cursor of the previous page.
        pub cursor: String,
    }

    /// A page of the classes of workflows.
    pub struct WorkflowsResponse {
        /// The classes, ordered by name.
        pub classes: Vec<Class>,
        /// The cursor for the next page.
        pub cursor: String,
    }

    /// Shows the class of a workflow.
    pub struct DescribeWorkflowRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Reads the log of a workflow.
    pub struct WorkflowLogsRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Deletes the class of a workflow.
    pub struct DeleteWorkflowRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Sends a message to a run, and waits until it has been handled.
    pub struct CallRunRequest {
        /// The name of the workflow.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub name: String,
        /// The run's id.
        #[schemars(transform = KEY.on())]
        pub id: String,
        /// `start`, `signal`, `cancel`, `undo`, `retry`, `upgrade` or `delete`, or one of the messages above.
        #[schemars(transform = WORD.on())]
        pub method: String,
        /// The name of the signal.
        #[schemars(transform = WORD.on())]
        pub signal: String,
        /// The input, or the value of the signal.
        #[schemars(transform = VALUE.on())]
        pub value: Json,
        /// Whether a retry may repeat an effect.
        pub force: bool,
        /// Metadata of the call, such as the caller's scopes. The server sets it.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// What a retry does about particular steps.
        pub remedies: Remedies,
    }

    /// What a retry does about steps that it would otherwise not get past.
    pub struct Remedies {
        /// Whether the failed steps begin with an empty journal.
        pub afresh: bool,
        /// The steps that wait for a decision and may run.
        #[schemars(transform = STEPS.on())]
        pub allow: Vec<String>,
        /// The steps that wait for a decision and must not run.
        #[schemars(transform = STEPS.on())]
        pub skip: Vec<String>,
    }

    /// A run's reply to a message.
    pub struct RunReply {
        /// Whether the message started it.
        pub started: bool,
        /// Its status afterwards.
        pub status: String,
    }

    /// Shows a run with its steps.
    pub struct ShowRunRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Lists runs.
    pub struct RunsRequest {
        /// The name of a workflow and a slash, or nothing for all workflows.
        #[schemars(transform = WORD.on())]
        pub prefix: String,
        /// List only the runs with this status.
        #[schemars(transform = WORD.on())]
        pub status: String,
        /// The most runs to return.
        pub limit: i64,
        /// The cursor of the previous page.
        pub cursor: String,
    }

    /// A page of runs.
    pub struct RunsResponse {
        /// The runs, with the newest of each workflow first.
        pub runs: Vec<Run>,
        /// The cursor for the next page.
        pub cursor: String,
    }

    /// Reads the state and all rows of a run.
    pub struct ReadRunRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The name of a step. If its attempt can begin at a checkpoint, no other row is returned.
        #[schemars(transform = STEP.on())]
        pub step: String,
    }

    /// Records which steps of a run may have begun in the time that a restore has undone.
    pub struct MarkRestoredRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The names of the steps.
        #[schemars(transform = STEPS.on())]
        pub steps: Vec<String>,
        /// Whether any step may have begun, because the run was deleted or has expired since.
        pub any_step: bool,
        /// How often the run has restarted.
        #[schemars(transform = VERSION.on())]
        pub restarts: u32,
    }

    /// Asks whether a step may have begun in the time that a restore has undone.
    pub struct CheckRestoredRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The step's name.
        #[schemars(transform = STEP.on())]
        pub step: String,
        /// How often the run has restarted.
        #[schemars(transform = VERSION.on())]
        pub restarts: u32,
    }

    /// Whether a step may have begun before a restore.
    pub struct CheckRestoredResponse {
        /// The time of that restore, if there is one.
        pub restored: Option<Rfc3339>,
    }

    /// The state and the rows of a run.
    pub struct StoredRun {
        /// The state, which is null if the run does not exist.
        pub state: Json,
        /// The rows, one for each step.
        pub rows: Vec<Json>,
    }

    /// The changes that a workflow run commits in addition to the outcomes of its messages.
    pub struct RunChanges {
        /// The run's summary. Without one, the actor is deleted.
        pub summary: Option<Run>,
        /// The attempts of steps to start.
        #[schemars(transform = ATTEMPTS.on())]
        pub attempts: Vec<RunStepRequest>,
        /// The messages to its parent and its children.
        #[schemars(transform = MESSAGES.on())]
        pub messages: Vec<DeliverRequest>,
        /// The message to its class, if it needs another version than before.
        pub pin: Option<PinRequest>,
    }

    /// Lists the versions of a workflow that pinned runs need.
    pub struct ReadPinsRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// The versions that pinned runs need.
    pub struct Pins {
        /// The versions, newest first.
        pub versions: Vec<PinnedVersion>,
    }

    /// A version of a workflow to which running or failed runs are pinned.
    pub struct PinnedVersion {
        /// The version.
        pub version: i32,
        /// What its steps may call.
        pub scopes: Vec<String>,
        /// The ids of up to 20 of those runs.
        pub runs: Vec<String>,
        /// Whether there are further ones.
        pub more: bool,
    }

    /// Starts the job [`AdoptPinsRequest`].
    pub struct BeginAdoptionRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
    }

    /// Makes the migrated runs of a workflow check their histories and store their pins.
    pub struct AdoptPinsRequest {
        /// The name of the workflow.
        #[schemars(transform = CLASS.on())]
        pub name: String,
    }

    /// Names the migrated runs that their check would stop, and changes nothing.
    pub struct ReviewRunsRequest {
        /// The cursor of the previous page.
        #[schemars(transform = Bound::bytes(0, CURSOR_BYTES_MAX).on())]
        pub cursor: String,
    }

    /// Records which version of a workflow a pinned run needs.
    pub struct PinRequest {
        /// The class's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The run's id.
        #[schemars(transform = KEY.on())]
        pub id: String,
        /// The version that it has needed so far, or 0.
        #[schemars(transform = VERSION.on())]
        pub from: u32,
        /// The version that it needs now, or 0.
        #[schemars(transform = VERSION.on())]
        pub to: u32,
    }

    /// Makes one attempt of a step.
    pub struct RunStepRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The attempt's unique id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// The step's name.
        #[schemars(transform = STEP.on())]
        pub step: String,
        /// The attempt's number, starting at 1.
        #[schemars(transform = VERSION.on())]
        pub number: u32,
    }

    /// Ends an attempt of a step, and posts its report to the run.
    pub struct EndStepRequest {
        /// The run's entity.
        #[schemars(transform = ENTITY.on())]
        pub entity: String,
        /// The attempt's id.
        #[schemars(transform = WORD.on())]
        pub id: String,
        /// How the attempt ended.
        #[schemars(transform = VALUE.on())]
        pub report: Json,
        /// The last error, if the attempt was abandoned and has no `report`.
        #[schemars(transform = TEXT.on())]
        pub why: String,
        /// Whether the attempt offers to run the turn that handles its report, which then needs no job.
        pub continues: bool,
    }

    /// What follows the end of an attempt.
    pub struct StepEnded {
        /// Whether the attempt should run the next turn, because the run has no other runner.
        pub is_runner: bool,
    }
}
