//! The public API of the `cron` service: its endpoints, error reasons, requests and responses.

pub(crate) mod internal;

use internal::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { cron [BuiltIn]:
    [RevealsCredentials, ChangesDefinitions, Overwrites]
    sensitive Command Schedule(ScheduleRequest) -> ScheduleResponse, key id or new;
    [Grantable, ChangesDefinitions] frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    [Grantable, RevealsCredentials] Gather Jobs(JobsRequest) -> JobsResponse, page(jobs: Job, 100..1000);
    [Grantable] Query Runs(RunsRequest) -> RunsResponse, key id;
    [Grantable] Command Trigger(TriggerRequest) -> TriggerResponse, key id;
    [Grantable, ChangesDefinitions] Command Pause(PauseRequest) -> PauseResponse, key id;
    [Grantable, ChangesDefinitions] Command Resume(ResumeRequest) -> ResumeResponse, key id;
    [RevealsCredentials, ChangesDefinitions]
    sensitive Command Create(CreateRequest) -> ScheduleResponse, key id or new;
    [Grantable, RevealsCredentials, ChangesDefinitions, Overwrites]
    sensitive Command RotateSecret(RotateSecretRequest) -> ScheduleResponse, key id;
    internal Command Fire(FireRequest) -> Nothing, key id;
    internal Command Delivered(DeliveredRequest) -> Nothing, key id;
    internal Command Failed(FailedRequest) -> Nothing, key id;
    internal Handler Deliver(DeliverRequest) -> Nothing;
    internal sensitive Query ReadContent(ReadContentRequest) -> Content, key id;
    internal Command Attempted(AttemptedRequest) -> Nothing, key id;
    internal Command Retry(RetryRequest) -> Nothing, key id;
    internal Handler Attempt(AttemptRequest) -> Nothing;
}

/// The number of runs that a job's history keeps.
pub const RUNS_KEPT: i64 = 20;
/// A job is paused after this many failed runs in a row.
pub const FAILURES_MAX: u32 = 100;

/// A required field is empty.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// The interval is not a valid schedule. The detail names the field and the rule.
pub const BAD_INTERVAL: Reason = Reason::bad_request("bad_interval");
/// The callback is not a URL that can be called.
pub const BAD_CALLBACK: Reason = Reason::bad_request("bad_callback");
/// `at` is too far in the past, or was given together with `interval`.
pub const BAD_TIME: Reason = Reason::bad_request("bad_time");
/// The method, a header or the body cannot be sent. The detail says which and why.
pub const BAD_CONTENT: Reason = Reason::bad_request("bad_content");
/// A job with this id already exists.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// No job has this id.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The last run has not ended.
pub const STILL_RUNNING: Reason = Reason::conflict("still_running");

/// The hints that accompany these errors. Their wording may change.
pub const HINTS: &[(Reason, &str)] = &[
    (ALREADY_EXISTS, "A job with this id exists. Choose another id, or delete the job with cron.Delete."),
    (NOT_FOUND, "No job has this id. cron.Jobs shows the existing ones."),
];

const OPTIONAL_ID: Bound = Bound::bytes(0, 128);
const ID: Bound = Bound::bytes(1, 128).missing(MISSING_FIELD, "missing id");
const NAME: Bound = Bound::bytes(1, 256).missing(MISSING_FIELD, "missing name");
const DESCRIPTION: Bound = Bound::bytes(0, 1024);
const INTERVAL: Bound = Bound::bytes(1, 256).missing(MISSING_FIELD, "missing interval");
const CALLBACK: Bound = Bound::bytes(1, 2048).missing(MISSING_FIELD, "missing callback");
const METHOD: Bound = Bound::bytes(0, 16);
const HEADERS: Bound = Bound::entries(0, 32).names(&Bound::chars(0, 128)).each(&Bound::bytes(0, 8192));
const BODY: Bound = Bound::bytes(0, 256 << 10);
const RUN: Bound = Bound::range(0, i64::MAX);
const COUNT: Bound = Bound::range(0, i64::MAX);
const SIGNATURE: Bound = Bound::bytes(0, 64);
const WHY: Bound = Bound::bytes(0, 8192);

/// Call a URL with GET on a schedule. To send a body or headers, or to run once, use Create.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ScheduleRequest {
    /// The id for the job. If it is empty, a new id is generated.
    #[schemars(transform = OPTIONAL_ID.on())]
    pub id: String,
    /// The job's name.
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// What the job is for.
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
    /// A cron expression such as `*/15 9-17 * * MON-FRI`. It may use `L`, `W` and `#`, and a sixth field in front for
    /// seconds. It is in UTC unless it has a prefix like `CRON_TZ=Europe/London `. `@hourly`, `@daily`, `@weekly`,
    /// `@monthly`, `@yearly` and `@every 90s` work too.
    #[schemars(transform = INTERVAL.on())]
    pub interval: String,
    /// The public http or https URL that each run calls with GET.
    #[schemars(transform = CALLBACK.on())]
    pub callback: String,
}

/// A job and the secret that signs its calls.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleResponse {
    /// The job.
    pub job: Job,
    /// The signing key, in hex. X-Commons-Signature holds the hex HMAC-SHA256 of `ID.FIRE`, which are the values of
    /// X-Commons-Job and X-Commons-Fire.
    pub secret: String,
}

hidden!(ScheduleResponse);

api_types! {
    /// Create a recurring or one-off job that can send a body and headers.
    pub struct CreateRequest {
        /// The id for the job. If it is empty, a new id is generated.
        #[schemars(transform = OPTIONAL_ID.on())]
        pub id: String,
        /// The job's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// What the job is for.
        #[schemars(transform = DESCRIPTION.on())]
        pub description: String,
        /// The schedule of a recurring job, written as for Schedule. Give either this or `at`.
        #[schemars(transform = Bound::bytes(0, 256).on())]
        pub interval: String,
        /// The time at which a one-off job runs. If it is up to an hour in the past, the job runs at once.
        pub at: Option<Rfc3339>,
        /// The public http or https URL that each run calls.
        #[schemars(transform = CALLBACK.on())]
        pub callback: String,
        /// GET, POST, PUT, PATCH or DELETE. The default is POST if there is a body, and GET otherwise.
        #[schemars(transform = METHOD.on())]
        pub method: String,
        /// Headers to send, in printable ASCII. They are stored encrypted. Names may not begin with `X-Commons-`.
        #[schemars(transform = HEADERS.on())]
        pub headers: BTreeMap<String, String>,
        /// The text to send. Its default content type is JSON if it begins with `{` or `[`, and plain text otherwise.
        #[schemars(transform = BODY.on())]
        pub body: String,
    }

    /// Replace the secret that signs a job's calls.
    pub struct RotateSecretRequest {
        /// The job's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// For this many seconds, calls also carry a signature by the old secret in X-Commons-Previous-Signature.
        #[schemars(transform = Bound::range(0, 30 * 86_400).on())]
        pub overlap_seconds: i64,
    }
}

/// A job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Job {
    /// The job's id.
    pub id: String,
    /// The job's name.
    pub name: String,
    /// What the job is for.
    pub description: String,
    /// The schedule as it was given. For a one-off job it is `@at` and the time.
    pub interval: String,
    /// The URL that each run calls.
    pub callback: String,
    /// The time of the next run in RFC 3339. It is empty if the job is paused or has no further run.
    #[serde(default)]
    pub next: String,
    /// Whether the job is paused.
    #[serde(default)]
    pub paused: bool,
}

/// Delete a job and its runs. It is not an error if the job does not exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// The job's id.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The job is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List the jobs in the order of their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JobsRequest {
    /// The page size, up to 1000. The default is 100.
    pub limit: i64,
    /// The cursor from the previous page. Leave it empty for the first page.
    pub cursor: String,
}

/// A page of jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobsResponse {
    /// The jobs.
    pub jobs: Vec<Job>,
    /// The cursor for the next page. It is empty on the last page.
    #[serde(default)]
    pub cursor: String,
}

/// List the latest runs of a job, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RunsRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The latest runs, at most 20.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunsResponse {
    /// The runs.
    pub runs: Vec<Run>,
}

/// One run of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Run {
    /// The time for which the run was due.
    pub fire: Rfc3339,
    /// The state of the run: `running`, `done`, `failed`, `skipped` (the previous run had not ended) or `missed` (the
    /// cluster could not start it within an hour).
    pub status: String,
    /// The HTTP status of the last attempt, or 0 if there was none.
    pub code: i64,
    /// How long the last attempt took, in milliseconds.
    pub latency_ms: i64,
    /// The number of calls made so far.
    pub attempts: i64,
    /// What went wrong in the last attempt, or empty.
    pub error: String,
    /// The number of runs before this one that were due while the cluster was not running.
    pub missed: i64,
}

/// Run a job now. Its schedule does not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TriggerRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The run has started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TriggerResponse {
    /// The value of X-Commons-Fire in the run's call.
    pub fire: Rfc3339,
}

/// Pause a job until Resume is called.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PauseRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PauseResponse {
    /// The job.
    pub job: Job,
}

/// Resume a paused job, starting with its next scheduled time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResumeRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResumeResponse {
    /// The job.
    pub job: Job,
}

/// Start the run that is due.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FireRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Call the callback for a run that began before format 4, as a durable job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeliverRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The number of the run.
    #[schemars(transform = RUN.on())]
    pub run: i64,
    /// The time for which the run was due.
    pub fire: Rfc3339,
    /// The URL to call.
    #[schemars(transform = CALLBACK.on())]
    pub callback: String,
    /// The signature of the call.
    #[schemars(transform = SIGNATURE.on())]
    pub signature: String,
}

/// Record that a run succeeded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeliveredRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The number of the run.
    #[schemars(transform = RUN.on())]
    pub run: i64,
    /// The HTTP status.
    #[schemars(transform = COUNT.on())]
    pub code: i64,
    /// How long the call took, in milliseconds.
    #[schemars(transform = COUNT.on())]
    pub latency_ms: i64,
    /// The number of calls made so far.
    #[schemars(transform = COUNT.on())]
    pub attempts: i64,
}

/// Record that a run has failed for good.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FailedRequest {
    /// The job.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The number of the run.
    #[schemars(transform = RUN.on())]
    pub run: i64,
    /// The last error.
    #[schemars(transform = WHY.on())]
    pub why: String,
}

/// An empty reply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Nothing {}
