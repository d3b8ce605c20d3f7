//! The endpoints, errors and limits of the `workflow` service.

mod internal;
mod recovery;

pub use guest::reasons::{BAD_CODE, BAD_ENV, BAD_SOURCE, BUSY};
pub use internal::*;
pub use recovery::*;
pub use service_actor::INBOX_FULL;
pub use service_actor::runs::{
    NEEDS_REVIEW, PinnedVersion, RUN_FINISHED, RUN_NOT_FAILED, RUN_NOT_FINISHED, RUN_NOT_FOUND, Run, StatusResponse,
    Step, TOO_MANY_SIGNALS, UNSAFE_RETRY, VALUE_BYTES_MAX,
};
pub use service_event::trigger::BAD_TRIGGER;

use guest::gateway::Context;
use guest::settings::{ENV, LONG_TIMEOUT, MEMORY, RELEASE, SCOPES};
use service_event::trigger::{ATTEMPTS, BACKOFF, GROUP_KEY};
use std::collections::BTreeMap;
use wire::limits::{Bound, CURSOR_BYTES_MAX};
use wire::{Json, Reason, Rfc3339, api_types, endpoints};

endpoints! { workflow [BuiltIn, HostsCode, InPackages, StartsWork, KeepsResults, StoresIn("actor")]:
    [ChangesDefinitions, Overwrites] sensitive body(5 << 20) Handler Deploy(DeployRequest) -> DeployResponse;
    [Grantable, RunsWorkflow, Subject("name")] Handler Start(StartRequest) -> StartResponse;
    [Grantable, RunsWorkflow, Subject("name")] Handler Signal(SignalRequest) -> SignalResponse;
    [Grantable] reads Handler Status(StatusRequest) -> StatusResponse;
    [Grantable] reads Handler List(ListRequest) -> ListResponse;
    [Grantable, RunsWorkflow, Overwrites] frees Handler Cancel(CancelRequest) -> CancelResponse;
    [Grantable, RunsWorkflow] Handler Retry(RetryRequest) -> RetryResponse;
    [Grantable] frees Handler Delete(DeleteRequest) -> DeleteResponse;
    [Grantable] reads Handler Workflows(WorkflowsRequest) -> WorkflowsResponse;
    [Grantable, RevealsCredentials] sensitive reads Handler Describe(DescribeRequest) -> DescribeResponse;
    [Grantable] reads Handler Logs(LogsRequest) -> LogsResponse;
    [ChangesDefinitions] frees Handler DeleteWorkflow(DeleteWorkflowRequest) -> DeleteResponse;
    [ChangesDefinitions, Overwrites] Handler Rollback(RollbackRequest) -> RollbackResponse;
    [Grantable, RunsWorkflow] Handler RetryAll(RetryAllRequest) -> RetryAllResponse;
    [Grantable] reads Handler Backlog(BacklogRequest) -> BacklogResponse;
    [Grantable, RunsWorkflow, NeverEmpty("id")] Handler Upgrade(UpgradeRequest) -> UpgradeResponse;

    internal Query ReadTriggers(ReadTriggersRequest) -> Triggers, key name;
    internal frees Command SetTriggers(SetTriggersRequest) -> Triggers, key name;
    internal Command Tick(TickRequest) -> Done, key name;
    internal Command Renew(RenewRequest) -> Done, key name;
    internal Handler Fire(FireRequest) -> Done;
}

/// No workflow with this name is deployed.
pub const WORKFLOW_NOT_FOUND: Reason = Reason::not_found("workflow_not_found");
/// The workflow has no such version, or none before the one in use.
pub const VERSION_NOT_FOUND: Reason = Reason::not_found("version_not_found");
/// The runtime is not `js` or `ts`.
pub const BAD_RUNTIME: Reason = Reason::bad_request("bad_runtime");
/// The schedule cannot be parsed.
pub const BAD_SCHEDULE: Reason = Reason::bad_request("bad_schedule");
/// The status is not one that a run can have.
pub const BAD_STATUS: Reason = Reason::bad_request("bad_status");

/// What to do about an error.
pub const HINTS: &[(Reason, &str)] = &[
    (WORKFLOW_NOT_FOUND, "Deploy it with `commons workflow deploy FILE`. Names are case-sensitive."),
    (RUN_NOT_FOUND, "Start it with workflow.Start. A finished run expires, by default after 30 days."),
    (RUN_NOT_FINISHED, "Cancel it with workflow.Cancel, and wait until its steps have ended."),
    (UNSAFE_RETRY, "Check what the run has done. Then deploy code that can continue from there, or set `force`."),
];

const NAME_PATTERN: &str = "^([A-Za-z][A-Za-z0-9_]*)?$";
const NAME: Bound = Bound::bytes(1, 64);
const ANY_NAME: Bound = Bound::bytes(0, 64);
const ID: Bound = Bound::bytes(1, 256);
const ANY_ID: Bound = Bound::bytes(0, 256);
const SIGNAL: Bound = Bound::bytes(1, 128);
const WORD: Bound = Bound::bytes(0, 128);
const TEXT: Bound = Bound::bytes(0, 1024);
/// The limit on a topic's name. It leaves room for the suffix `.dead` of the dead-letter topic.
const TOPIC: Bound = Bound::bytes(0, 250);
const VALUE: Bound = Bound::bytes(0, VALUE_BYTES_MAX);
const SOURCE: Bound = Bound::bytes(0, 2 << 20);
const VERSION: Bound = Bound::range(0, i32::MAX as i64);
const PAGE: Bound = Bound::range(0, 1000);
const CURSOR: Bound = Bound::bytes(0, CURSOR_BYTES_MAX);

api_types! {
    /// A deployed workflow.
    pub struct Workflow {
        /// The name, which is unique in the account.
        pub name: String,
        /// `js` or `ts`.
        pub runtime: String,
        /// The version in use.
        pub version: i32,
        /// What its steps may call.
        pub scopes: Vec<String>,
        /// The time limit of one attempt of a step, in seconds.
        pub timeout: i32,
        /// The memory limit, in MiB.
        pub memory: i32,
        /// A digest of the source.
        pub digest: String,
        /// The schedule on which runs start, if any.
        pub schedule: String,
        /// The topic whose events start runs, if any.
        pub topic: String,
        /// When the workflow was created.
        pub created: Rfc3339,
        /// When its code or settings last changed.
        pub updated: Rfc3339,
        /// The `group` of its trigger, if one was given.
        pub group: String,
        /// How many attempts an event gets, or 0 for the default.
        pub max_attempts: i32,
        /// The first back-off of an event in milliseconds, or 0 for the default.
        pub backoff_ms: i32,
        /// The longest back-off in milliseconds, or 0 for the default.
        pub max_backoff_ms: i32,
        /// The release that its writes carry, if it has one.
        pub release: String,
    }

    /// Creates or updates the workflows that a script exports.
    ///
    /// Settings that are left out stay as they are. Runs that have started keep their version until `Upgrade` moves
    /// them.
    pub struct DeployRequest {
        /// The script.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// `js`, which is the default, or `ts`.
        #[schemars(transform = WORD.on())]
        pub runtime: String,
        /// The name of the one exported workflow to deploy. It is required for setting a schedule or a topic if the
        /// script exports several workflows.
        #[schemars(transform = ANY_NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// Environment variables. `secret:KEY` stands for a secret, and an empty value removes a variable.
        #[schemars(transform = ENV.on())]
        pub env_vars: BTreeMap<String, String>,
        /// What the steps may call, or `none`. A new workflow gets the caller's scopes by default.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// The time limit of one attempt of a step, in seconds. The default is 30.
        #[schemars(transform = LONG_TIMEOUT.on())]
        pub timeout: i32,
        /// The memory limit in MiB. The default is 128.
        #[schemars(transform = MEMORY.on())]
        pub memory: i32,
        /// A cron expression or an interval such as `@every 5m`, on which runs start. An empty text removes it.
        #[schemars(transform = TEXT.on())]
        pub schedule: Option<String>,
        /// A topic of the `event` service. Each new event starts a run. An empty text removes it.
        #[schemars(transform = TOPIC.on())]
        pub topic: Option<String>,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// The group that holds its position in the topic. The default is its name. Give a renamed workflow its old
        /// name here, and it continues where the old one stops.
        #[schemars(transform = GROUP_KEY.on())]
        pub group: Option<String>,
        /// How often an event may be refused as the start of a run before it becomes a dead letter. The default is 1.
        /// Steps have retries of their own.
        #[schemars(transform = ATTEMPTS.on())]
        pub max_attempts: Option<i32>,
        /// The milliseconds between an event's first failure and its second attempt. Each further failure multiplies
        /// them by 4. The default is 1,000.
        #[schemars(transform = BACKOFF.on())]
        pub backoff_ms: Option<i32>,
        /// The longest back-off in milliseconds. The default is one hour.
        #[schemars(transform = BACKOFF.on())]
        pub max_backoff_ms: Option<i32>,
        /// The release that its writes carry, such as `shop/3`. `commons push` sets it. Empty text keeps it.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
    }

    /// The deployed workflows.
    pub struct DeployResponse {
        /// The workflows, ordered by name.
        pub workflows: Vec<Workflow>,
    }

    /// Starts a run, unless the workflow already has one with this id.
    ///
    /// It does not wait for the run's steps. The id can be used again once its run has expired or has been deleted.
    pub struct StartRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The run's id, such as the number of an order. It is generated if it is empty.
        #[schemars(transform = ANY_ID.on())]
        pub id: String,
        /// The workflow's argument, which is any JSON value. It is ignored if the run exists.
        #[schemars(transform = VALUE.on())]
        pub input: Json,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The run with the requested id.
    pub struct StartResponse {
        /// The run's id.
        pub id: String,
        /// Whether this call started it.
        pub started: bool,
        /// `running`, `completed`, `failed` or `cancelled`.
        pub status: String,
    }

    /// Sends a signal to a run. If no `waitFor` waits for it yet, the signal is stored until one does.
    ///
    /// A failed run stores it for its retry.
    pub struct SignalRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The run's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The name of the signal.
        #[schemars(transform = SIGNAL.on())]
        pub signal: String,
        /// What `waitFor` returns, which is any JSON value but null. The default is true.
        #[schemars(transform = VALUE.on())]
        pub value: Json,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The empty reply of `Signal`.
    pub struct SignalResponse {}

    /// Shows a run with its steps, and its result once it has completed.
    pub struct StatusRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The run's id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// Lists runs.
    pub struct ListRequest {
        /// List only the runs of this workflow.
        #[schemars(transform = ANY_NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// List only the runs that are `running`, `completed`, `failed` or `cancelled`.
        #[schemars(transform = WORD.on())]
        pub status: String,
        /// The most runs to return. The default is 100.
        #[schemars(transform = PAGE.on())]
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of runs.
    pub struct ListResponse {
        /// The runs, grouped by workflow, with the newest of each workflow first.
        pub runs: Vec<Run>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Cancels a run and its child runs.
    ///
    /// An attempt that is in flight continues, and its result is recorded. Without `undo`, no further step starts, and
    /// no `catch` or `finally` block runs. That also ends a failed run.
    pub struct CancelRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The run's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// Throw an error into the code, so that `catch` and `finally` can run steps. The run is `running` until they
        /// have ended. A failed run stays failed, and gets the error when it is retried.
        pub undo: bool,
    }

    /// The result of `Cancel`.
    pub struct CancelResponse {
        /// The run's status.
        pub status: String,
    }

    /// Deletes a finished run before it expires.
    pub struct DeleteRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The run's id. The run does not have to exist.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The empty reply of a deletion.
    pub struct DeleteResponse {}

    /// Lists the deployed workflows.
    pub struct WorkflowsRequest {
        /// The most workflows to return. The default is 100.
        #[schemars(transform = PAGE.on())]
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of workflows.
    pub struct WorkflowsResponse {
        /// The workflows, ordered by name.
        pub workflows: Vec<Workflow>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Shows a workflow with its source.
    pub struct DescribeRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
    }

    /// A workflow with its source.
    pub struct DescribeResponse {
        /// The workflow.
        pub workflow: Workflow,
        /// The script.
        pub source: String,
        /// The environment variables.
        pub env_vars: BTreeMap<String, String>,
        /// The versions to which runs are pinned, newest first.
        pub pinned: Vec<PinnedVersion>,
    }

    /// Counts the events of a workflow's topic that have not started their runs.
    pub struct BacklogRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
    }

    /// The events that wait for a workflow.
    pub struct BacklogResponse {
        /// How many there are. Events with a run count until their batch ends.
        pub events: i64,
        /// When the oldest one was published, if there is any.
        pub oldest: Option<Rfc3339>,
    }

    /// Reads the last 1,000 lines of a workflow's log.
    pub struct LogsRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
    }

    /// A log.
    pub struct LogsResponse {
        /// The lines, oldest first. Each names its run.
        pub logs: String,
    }

    /// Deletes a workflow's code, log, schedule and topic.
    ///
    /// Its runs stay. An unfinished one fails when it next needs the code.
    pub struct DeleteWorkflowRequest {
        /// The name of the workflow. It does not have to exist.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
    }
}
