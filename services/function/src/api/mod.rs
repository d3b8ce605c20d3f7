//! The endpoints, errors, requests and responses of the `function` service.

mod deploy;
mod internal;

pub use deploy::*;
pub use guest::deployments::VERSIONS_KEPT;
pub use guest::directory::{BAD_NAME, NAME_TAKEN, Reservation};
pub use guest::logs::LogLine;
pub use guest::reasons::*;
pub use internal::*;
pub use service_event::trigger::BAD_TRIGGER;

use guest::code::{OFFSET, PIECE, Piece};
use guest::directory::{Claimed, normal};
use guest::gateway::Context;
use guest::http::{BODY_BYTES_MAX, HttpResponse, Owned};
use guest::limit::LIMITS;
use guest::logs::{LogLines, NUMBER};
use guest::settings::{ENV, FILE, LONG_TIMEOUT, MEMORY, RELEASE, SCOPES, WORD};
use service_event::trigger::LagRequest;
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Bytes, JsonObject, Reason, Rfc3339, api_types, endpoints};

endpoints! { function [BuiltIn, HostsCode, ServesVisitors, InPackages, LongJobs, StartsWork]:
    [RevealsCredentials, ChangesDefinitions, Overwrites]
    sensitive body(DEPLOY_BYTES_MAX) Handler Deploy(DeployRequest) -> DeployResponse;
    [ChangesDefinitions, Overwrites, IgnoresReadOnly(READ_ONLY)]
    sensitive body(DEPLOY_BYTES_MAX) Handler Update(UpdateRequest) -> UpdateResponse;
    [Grantable, RunsFunction, KeepsResults, Subject("name")]
    body(2 << 20) fills(context) Handler Call(CallRequest) -> CallResponse;
    [Grantable, RevealsCredentials]
    sensitive Query Describe(DescribeRequest) -> DescribeResponse, key(|r: &DescribeRequest| normal(&r.name), "name");
    [Grantable, RestoreStep] Gather List(ListRequest) -> ListResponse, page(functions: Func, 100..1000);
    [ChangesDefinitions]
    frees Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| normal(&r.name), "name");
    [Grantable] shared Query Proxy(ProxyRequest) -> ProxyResponse, key id;
    [Grantable] Local Regions(RegionsRequest) -> RegionsResponse;
    [Grantable] Local Runtimes(RuntimesRequest) -> RuntimesResponse;
    [RevealsCredentials, ChangesDefinitions] Handler Reserve(ReserveRequest) -> ReserveResponse;
    [Grantable] Query Logs(LogsRequest) -> LogsResponse, key(|r: &LogsRequest| normal(&r.name), "name");
    [Grantable] reads Stream Tail(TailRequest) -> LogLine;
    [ChangesDefinitions, Overwrites]
    Command Upload(UploadRequest) -> UploadResponse, key(|r: &UploadRequest| normal(&r.name), "name");
    [Grantable]
    Query Versions(VersionsRequest) -> VersionsResponse, key(|r: &VersionsRequest| normal(&r.name), "name");
    [ChangesDefinitions, Overwrites] Handler Rollback(RollbackRequest) -> RollbackResponse;
    [Grantable] reads Handler Backlog(BacklogRequest) -> BacklogResponse;

    internal sensitive Query Load(LoadRequest) -> Loaded, key name;
    internal Query ReadCode(ReadCodeRequest) -> Piece, key name;
    internal Query ReadLog(ReadLogRequest) -> LogLines, key name;
    internal sensitive Command Store(StoreRequest) -> Done, key name;
    internal Command Finish(FinishRequest) -> Done, key name;
    internal Command Switch(SwitchRequest) -> RollbackResponse, key name;
    internal frees Command Sweep(SweepRequest) -> Done, key name;
    internal Command Append(AppendRequest) -> Done, key name;
    internal Command Tick(TickRequest) -> Done, key name;
    internal Command Renew(RenewRequest) -> Done, key name;
    [RestoreStep] internal Command SetId(SetIdRequest) -> Done, key name;
    internal Query ReadPosition(ReadPositionRequest) -> LagRequest, key name;
    [RestoreStep] internal shared Command Claim(ClaimRequest) -> Claimed, key id;
    [RestoreStep] internal frees shared Command Bind(BindRequest) -> Done, key id;
    internal shared Command Hold(HoldRequest) -> Reservation, key name;
    internal shared Query Resolve(ResolveRequest) -> Owned, key id;
    internal body(2 << 20) Handler Serve(ServeRequest) -> HttpResponse;
    internal Handler Build(BuildRequest) -> Done;
    internal Handler Fire(FireRequest) -> Done;
}

/// The longest `source`, in bytes. Larger code is sent with `Upload`.
pub const SOURCE_BYTES_MAX: usize = 4 << 20;
const DEPLOY_BYTES_MAX: usize = SOURCE_BYTES_MAX + (1 << 20);

/// The runtime is missing or not supported.
pub const BAD_RUNTIME: Reason = Reason::bad_request("bad_runtime");
/// The schedule cannot be parsed.
pub const BAD_SCHEDULE: Reason = Reason::bad_request("bad_schedule");
/// The function has no version that compiled.
pub const NOT_DEPLOYED: Reason = Reason::conflict("not_deployed");

/// The fields of a [`Func`] that `Update` cannot change.
#[rustfmt::skip]
const READ_ONLY: &[&str] = &[
    "id", "repo", "branch", "subfolder", "region", "status", "url", "created", "updated", "version", "error",
    "consumer_group",
];

const NAME: Bound = Bound::bytes(1, 72).missing(MISSING_NAME, "Missing name");
const PUBLIC_ID: Bound = Bound::bytes(1, 72).missing(MISSING_NAME, "missing id");
const SOURCE: Bound = Bound::bytes(0, SOURCE_BYTES_MAX);
const TEXT: Bound = Bound::bytes(0, 1024);
/// This limit leaves room for the suffix `.dead` of the dead-letter topic.
const TOPIC: Bound = Bound::bytes(0, 250);
const VERSION: Bound = Bound::range(0, i32::MAX as i64);
const REQUEST: Bound = Bound::bytes(0, BODY_BYTES_MAX);

api_types! {
    /// A function.
    pub struct Func {
        /// The id in the function's URL. It is the name, with a suffix if another account has that name.
        pub id: String,
        /// The name, which is unique in the account.
        pub name: String,
        /// The source of a script. It is empty for WebAssembly and in lists.
        pub source: String,
        /// The git repository that the code came from, if any.
        pub repo: String,
        /// The branch of the repository.
        pub branch: String,
        /// The name of the handler.
        pub entrypoint: String,
        /// The folder in the repository.
        pub subfolder: String,
        /// The runtime, as it was given.
        pub runtime: String,
        /// The region, as it was given.
        pub region: String,
        /// The environment variables. They are left out in lists.
        pub env_vars: BTreeMap<String, String>,
        /// `Deploying`, `Deployed`, `Updating` or `DeploymentError`. The last working version stays in use.
        pub status: String,
        /// The public URL. It is empty for a private function.
        pub url: String,
        /// When the function was created.
        pub created: Rfc3339,
        /// When it was last changed.
        pub updated: Rfc3339,
        /// The version in use, or 0 if there is none.
        pub version: i32,
        /// Why the last deployment failed, if it did.
        pub error: String,
        /// What the function may call.
        pub scopes: Vec<String>,
        /// The schedule on which it runs, if any.
        pub schedule: String,
        /// The topic whose events it handles, if any.
        pub topic: String,
        /// Whether it has no public URL.
        pub private: bool,
        /// The time limit of a call, in seconds.
        pub timeout: i32,
        /// The memory limit of a call, in MiB.
        pub memory: i32,
        /// Whether end users who are signed in may use `Call`.
        pub end_users: bool,
        /// Whether the public URL responds without waiting for `waitUntil`.
        pub respond_early: bool,
        /// The `group` of its trigger, if one was given.
        pub group: String,
        /// How many attempts an event gets, or 0 for the default.
        pub max_attempts: i32,
        /// The first back-off of an event in milliseconds, or 0 for the default.
        pub backoff_ms: i32,
        /// The longest back-off in milliseconds, or 0 for the default.
        pub max_backoff_ms: i32,
        /// The full name of its group in the `event` service, such as `function:pay`, if it has one.
        pub consumer_group: String,
        /// Holds a position at which stored rows can have a number. It means nothing.
        #[serde(skip)]
        pub reserved: i32,
        /// The release that its writes carry, if it has one.
        pub release: String,
        /// The rate limits.
        pub limit: Vec<String>,
        /// How many events of its topic it handles at a time, or 0 for the default.
        pub concurrency: i32,
    }

    /// Calls a function with a JSON object.
    ///
    /// The function gets `POST /` with the object as its body. Under the same request id, only a failed function runs
    /// again, but each of its `commons.call`s takes effect once.
    pub struct CallRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The object to pass.
        #[schemars(transform = REQUEST.on())]
        pub request: JsonObject,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// Whether the reply gets the field `status` beside `response`, even if that status is 400 or more. By default
        /// such a status causes the error `function_failed`. An end user still gets that error for a status of 500 or
        /// more.
        pub any_status: bool,
    }

    /// The function's response.
    pub struct CallResponse {
        /// The JSON object that it responded with. Any other value or text is under `result`.
        pub response: JsonObject,
        /// The status that it responded with. It is present only with `any_status`.
        // The field is not in the schema, because every reply would then include it.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schemars(skip)]
        pub status: Option<i32>,
    }

    /// Shows a function with its source and environment.
    pub struct DescribeRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// A function.
    pub struct DescribeResponse {
        /// The function.
        pub function: Func,
    }

    /// Counts the events of a function's topic that it has not finished.
    pub struct BacklogRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The events that wait for a function.
    pub struct BacklogResponse {
        /// How many there are. Dead letters do not count.
        pub events: i64,
        /// When the oldest one was published, if there is any.
        pub oldest: Option<Rfc3339>,
    }

    /// Lists your functions.
    pub struct ListRequest {
        /// The most functions to return. The default is 100.
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        pub cursor: String,
    }

    /// A page of functions.
    pub struct ListResponse {
        /// The functions, ordered by name.
        pub functions: Vec<Func>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Deletes a function with its versions, triggers and log.
    pub struct DeleteRequest {
        /// The function's name. It does not have to exist.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The function is gone.
    pub struct DeleteResponse {}

    /// Returns the URL of any account's function.
    pub struct ProxyRequest {
        /// The function's id.
        #[schemars(transform = PUBLIC_ID.on())]
        pub id: String,
    }

    /// The address of a function.
    pub struct ProxyResponse {
        /// The URL. It answers 404 if the function is private.
        pub url: String,
    }

    /// Lists the regions that `Deploy` accepts.
    pub struct RegionsRequest {}

    /// The regions.
    pub struct RegionsResponse {
        /// Their names, with the default first.
        pub regions: Vec<String>,
    }

    /// Lists the runtimes that `Deploy` accepts.
    pub struct RuntimesRequest {}

    /// The runtimes.
    pub struct RuntimesResponse {
        /// Their names.
        pub runtimes: Vec<String>,
    }

    /// Reserves a name for a year, so that no other account can use it as the id in a function's URL.
    ///
    /// Repeat the call to extend the time.
    pub struct ReserveRequest {
        /// The name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The name is reserved.
    pub struct ReserveResponse {
        /// The reservation.
        pub reservation: Reservation,
    }

    /// Reads a function's log.
    pub struct LogsRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// `runtime` for the last 1,000 lines of its calls, which is the default, or `build` for its deployments.
        #[schemars(transform = WORD.on())]
        pub logs_type: String,
    }

    /// A log.
    pub struct LogsResponse {
        /// The lines, oldest first.
        pub logs: String,
    }

    /// Streams a function's log: first the stored lines, and then new ones.
    pub struct TailRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The number of the line to start after. To resume a broken stream, pass the last number received.
        #[schemars(transform = NUMBER.on())]
        pub after: i64,
    }

    /// Uploads one piece of code of up to 64 MiB, for a `Deploy` or `Update` within the next hour.
    pub struct UploadRequest {
        /// The function's name. It does not have to exist yet.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// An id of your choice for the upload.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// The offset of this piece.
        #[schemars(transform = OFFSET.on())]
        pub at: i64,
        /// The piece. Every piece but the last has 262,144 bytes.
        #[schemars(transform = PIECE.on())]
        pub content: Bytes,
    }

    /// The state of an upload.
    pub struct UploadResponse {
        /// How many bytes have arrived.
        pub bytes: i64,
    }

    /// Lists the five newest versions of a function.
    pub struct VersionsRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// A version of a function: its code, environment, scopes, limits and whether end users may call it.
    pub struct Version {
        /// The number, which starts at 1.
        pub version: i32,
        /// When it was deployed.
        pub created: Rfc3339,
        /// The size of its code.
        pub bytes: i64,
        /// Whether it is in use.
        pub current: bool,
    }

    /// The versions that can be used.
    pub struct VersionsResponse {
        /// The versions, newest first.
        pub versions: Vec<Version>,
    }

    /// Switches a function to another stored version. Its schedule, topic and privacy stay as they are.
    pub struct RollbackRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The version. The default is the one before the current.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The function has switched.
    pub struct RollbackResponse {
        /// The version that is now in use.
        pub version: i32,
    }
}
