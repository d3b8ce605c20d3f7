//! What the world sees of `cron`.

pub(crate) mod internal;

use internal::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service_support_common::hidden;
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { cron:
    sensitive Command Schedule(ScheduleRequest) -> ScheduleResponse, key id or new;
    frees Command Delete(DeleteRequest) -> DeleteResponse, key id;
    Gather  Jobs(JobsRequest)           -> JobsResponse,    page(jobs: Job, 100..1000);
    Query   Runs(RunsRequest)           -> RunsResponse,    key id;
    Command Trigger(TriggerRequest)     -> TriggerResponse, key id;
    Command Pause(PauseRequest)         -> PauseResponse,   key id;
    Command Resume(ResumeRequest)       -> ResumeResponse,  key id;
    since(wire::Format::V4) sensitive Command Create(CreateRequest) -> ScheduleResponse, key id or new;
    since(wire::Format::V4) sensitive Command RotateSecret(RotateSecretRequest) -> ScheduleResponse, key id;
    internal Command Fire(FireRequest)           -> Nothing, key id;
    internal Command Delivered(DeliveredRequest) -> Nothing, key id;
    internal Command Failed(FailedRequest)       -> Nothing, key id;
    internal Handler Deliver(DeliverRequest)     -> Nothing;
    internal since(wire::Format::V4) sensitive Query ReadContent(ReadContentRequest) -> Content, key id;
    internal since(wire::Format::V4) Command Attempted(AttemptedRequest) -> Nothing, key id;
    internal since(wire::Format::V4) Command Retry(RetryRequest)         -> Nothing, key id;
    internal since(wire::Format::V4) Handler Attempt(AttemptRequest)     -> Nothing;
}

/// Runs that are remembered of each job.
pub const RUNS_KEPT: i64 = 20;
/// A job whose runs fail so often in a row is paused.
pub const FAILURES_MAX: u32 = 100;

/// A required field is empty.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// The interval is no schedule; the detail says which field and why.
pub const BAD_INTERVAL: Reason = Reason::bad_request("bad_interval");
/// The callback is no URL that could be called.
pub const BAD_CALLBACK: Reason = Reason::bad_request("bad_callback");
/// `at` is too far in the past, or was given together with `interval`.
pub const BAD_TIME: Reason = Reason::bad_request("bad_time");
/// The method, a header or the body cannot be sent. The detail says which and why.
pub const BAD_CONTENT: Reason = Reason::bad_request("bad_content");
/// There is a job of this id.
pub const ALREADY_EXISTS: Reason = Reason::conflict("already_exists");
/// There is no job of this id.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");
/// The last run has not ended.
pub const STILL_RUNNING: Reason = Reason::conflict("still_running");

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

/// Have a URL called on a schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ScheduleRequest {
    /// wished-for job id; empty = a new one
    #[schemars(transform = OPTIONAL_ID.on())]
    pub id: String,
    /// the job's name
    #[schemars(transform = NAME.on())]
    pub name: String,
    /// what it is for
    #[schemars(transform = DESCRIPTION.on())]
    pub description: String,
    /// five fields, such as `*/15 9-17 * * MON-FRI`, in UTC or behind `CRON_TZ=Europe/London `; or @hourly, @daily, @weekly,
    /// @monthly, @yearly, `@every 90s`
    #[schemars(transform = INTERVAL.on())]
    pub interval: String,
    /// http or https address, called with GET on each run; a public one
    #[schemars(transform = CALLBACK.on())]
    pub callback: String,
}

/// The job, and what its calls are signed with.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleResponse {
    /// the job
    pub job: Job,
    /// in hex: the key of the HMAC-SHA256 over `ID.FIRE` (headers X-Commons-Job and X-Commons-Fire) that each call carries in
    /// X-Commons-Signature, in hex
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
    /// job id
    pub id: String,
    /// the job's name
    pub name: String,
    /// what it is for
    pub description: String,
    /// its schedule, as it was given
    pub interval: String,
    /// the address that is called
    pub callback: String,
    /// when it runs next, in RFC 3339; empty while it is paused, or when its schedule is over
    #[serde(default)]
    pub next: String,
    /// it does not run until Resume
    #[serde(default)]
    pub paused: bool,
}

/// Stop a job and remove it, its runs too; one that is not there is no error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeleteRequest {
    /// job to stop
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// Done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeleteResponse {}

/// List the jobs, by id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JobsRequest {
    /// most jobs on the page, up to 1000; 0 or less = 100
    pub limit: i64,
    /// from the page before; empty = the first
    pub cursor: String,
}

/// A page of jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobsResponse {
    /// the jobs
    pub jobs: Vec<Job>,
    /// for the next page; empty = this is the last
    #[serde(default)]
    pub cursor: String,
}

/// The last runs of a job, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RunsRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// At most 20 runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunsResponse {
    /// the runs
    pub runs: Vec<Run>,
}

/// One run of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Run {
    /// when it was scheduled for
    pub fire: Rfc3339,
    /// running, done, failed, skipped (the run before had not ended) or missed (nothing ran here at that time, and over an
    /// hour later it is too late)
    pub status: String,
    /// HTTP status of the last answer; 0 = there was none
    pub code: i64,
    /// milliseconds the last answer took
    pub latency_ms: i64,
    /// calls that were made
    pub attempts: i64,
    /// why it failed
    pub error: String,
    /// runs before this one that fell into a time in which nothing ran here
    pub missed: i64,
}

/// Run a job now, whatever its schedule; that goes on unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TriggerRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// It runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TriggerResponse {
    /// what X-Commons-Fire says in its call
    pub fire: Rfc3339,
}

/// Keep a job from running, until Resume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PauseRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PauseResponse {
    /// the job
    pub job: Job,
}

/// Let a job run again, from its next time on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResumeRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// The job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResumeResponse {
    /// the job
    pub job: Job,
}

/// It is time for a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FireRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
}

/// One run's call, as the durable job that makes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeliverRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
    /// which run of it
    #[schemars(transform = RUN.on())]
    pub run: i64,
    /// when that was scheduled for
    pub fire: Rfc3339,
    /// the address to call
    #[schemars(transform = CALLBACK.on())]
    pub callback: String,
    /// what the call is signed with
    #[schemars(transform = SIGNATURE.on())]
    pub signature: String,
}

/// A run was answered well.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DeliveredRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
    /// which run of it
    #[schemars(transform = RUN.on())]
    pub run: i64,
    /// HTTP status
    #[schemars(transform = COUNT.on())]
    pub code: i64,
    /// milliseconds the answer took
    #[schemars(transform = COUNT.on())]
    pub latency_ms: i64,
    /// calls that were made
    #[schemars(transform = COUNT.on())]
    pub attempts: i64,
}

/// A run has failed for good.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FailedRequest {
    /// the job
    #[schemars(transform = ID.on())]
    pub id: String,
    /// which run of it
    #[schemars(transform = RUN.on())]
    pub run: i64,
    /// the last error
    #[schemars(transform = WHY.on())]
    pub why: String,
}

/// Nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Nothing {}
