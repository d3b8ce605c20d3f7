//! The endpoints, errors, requests and responses of the `package` service.

mod built_in;
mod grantable;
mod internal;
mod names;
mod workers;

#[doc(hidden)]
pub use built_in::IN_PACKAGES;
pub use grantable::deploys;
pub use internal::*;
#[cfg(feature = "implementation")]
pub(crate) use names::is_endpoint;
pub use names::{Grant, check_name, main_function, project_of};
pub use workers::*;

use guest::gateway::Context;
use guest::settings::TIME_MAX;
use sdk::survey::Tally;
use std::collections::BTreeMap;
use std::ops::Not;
use wire::limits::Bound;
use wire::{JsonObject, Reason, Rfc3339, api_types, endpoints};

endpoints! { package [BuiltIn, ManagesPackages, RunsWith("function")]:
    [ChangesDefinitions] Handler Prepare(PrepareRequest) -> PrepareResponse;
    [ChangesDefinitions] Handler Activate(ActivateRequest) -> ActivateResponse;
    Query Read(ReadRequest) -> ReadResponse, key(|_: &ReadRequest| entity(), "the account");
    [RestoreStep] Query List(ListRequest) -> ListResponse, key(|_: &ListRequest| entity(), "the account");
    // It shows only the endpoints that the scopes allow.
    [NeedsNoScope] reads Handler Describe(DescribeRequest) -> DescribeResponse;
    [ChangesDefinitions]
    frees Command Remove(RemoveRequest) -> RemoveResponse, key(|_: &RemoveRequest| entity(), "the account");
    [ChangesDefinitions]
    frees Command Erase(EraseRequest) -> EraseResponse, key(|_: &EraseRequest| entity(), "the account");
    // These two store nothing, so a full account can still be served. The scope `read` does not include them.
    [ForWorkers, LongPoll] reads Stream Serve(ServeRequest) -> ServeResponse;
    [ForWorkers] reads body(2 << 20) Handler Reply(ReplyRequest) -> ReplyResponse;
    reads Handler Workers(WorkersRequest) -> WorkersResponse;
    internal reads Handler CountUnserved(CountUnservedRequest) -> Tally;

    internal Command Store(StoreRequest) -> PrepareResponse, key(|_: &StoreRequest| entity(), "the account");
    internal Command Switch(SwitchRequest) -> ActivateResponse, key(|_: &SwitchRequest| entity(), "the account");
    internal Query Snapshot(SnapshotRequest) -> Snapshot, key(|_: &SnapshotRequest| entity(), "the account");
    internal frees Command BeginSweep(BeginSweepRequest) -> Forgotten, key(|_: &BeginSweepRequest| entity(), "the account");
    internal Handler Sweep(SweepRequest) -> Forgotten;
    internal frees Command Forget(ForgetRequest) -> Forgotten, key(|_: &ForgetRequest| entity(), "the account");
    [RunsPackage, KeepsResults, Subject("endpoint")]
    internal body(2 << 20) fills(context) Handler Call(CallRequest) -> CallResponse;
    [RunsPackage, Subject("call.endpoint")]
    internal reads body(2 << 20) fills(call.context) Handler CallReadOnly(CallReadOnlyRequest) -> CallResponse;
    [RunsPackage, Subject("call.endpoint")]
    internal body(2 << 20) fills(call.context) Stream CallStream(CallStreamRequest) -> CallResponse;
    [RunsPackage, Subject("call.endpoint")]
    internal reads body(2 << 20) fills(call.context) Stream CallStreamReadOnly(CallStreamReadOnlyRequest) -> CallResponse;
}

/// All installations of an account are in one entity, so that each can be found by its name and by its id.
fn entity() -> String {
    "installations".into()
}

/// The status from `Prepare` until `Activate`, unless the installation was active. Its endpoints answer 404.
pub const INSTALLING: &str = "installing";
/// The status in which the endpoints can be called.
pub const ACTIVE: &str = "active";
/// The status after `Remove`. The endpoints answer 404, background work waits, and the data stays.
pub const REMOVED: &str = "removed";
/// The status from `Erase` until the data is gone. The name is already free.
pub const ERASING: &str = "erasing";

/// The name of the function that holds a package's `main`.
pub const MAIN_FUNCTION: &str = "commons-main";
/// The entrypoint of that function, with which each export handles the endpoint of its name.
pub const MAIN_ENTRYPOINT: &str = "commons:endpoints";
/// The environment variable of that function that lists the exports which it must have, separated by commas.
pub const MAIN_EXPORTS_VARIABLE: &str = "COMMONS_ENDPOINTS";
/// The start of a line in that function's code. The interface that the code was written for follows as JSON.
pub const MAIN_INTERFACE_COMMENT: &str = "//# commonsInterface=";
/// The start of the keys under which an installation reads the secrets that its host has given it.
#[doc(hidden)]
pub const HOST_SECRET_PREFIX: &str = "commons-host/";

/// The most installations of one account.
pub const INSTALLATIONS_MAX: usize = 500;

/// The name is not 3 to 40 lower-case letters, digits and hyphens, or has no hyphen.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// A grant is malformed, or allows something that no package may do.
pub const BAD_GRANT: Reason = Reason::bad_request("bad_grant");
/// An endpoint's name, schemas or errors are not valid.
pub const BAD_INTERFACE: Reason = Reason::bad_request("bad_interface");
/// The new interface could break callers of the installed one.
pub const BREAKING_CHANGE: Reason = Reason::conflict("breaking_change");
/// The account has [`INSTALLATIONS_MAX`] installations, or their interfaces are too large together.
pub const TOO_MANY: Reason = Reason::conflict("too_many_installations");
/// A package cannot take the name of a project's endpoints, or the reverse.
pub const NAME_TAKEN: Reason = Reason::conflict("name_taken");
/// No installation has this name.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

const NAME: Bound = Bound::bytes(1, 128).missing(BAD_NAME, "missing name");
const WORD: Bound = Bound::bytes(0, 128);
const KEY: Bound = Bound::chars(0, 128);
const TEXT: Bound = Bound::bytes(0, 4096);
const SECRET_KEY: Bound = Bound::bytes(0, 256);
const SECRETS: Bound = Bound::items(0, 256).each(&SECRET_KEY);
const GRANTS: Bound = Bound::items(0, 64).each(&WORD);
const LIMITS: Bound = Bound::items(0, 4).each(&WORD);
const SCHEMA: Bound = Bound::bytes(0, 64 << 10);
const STATUS: Bound = Bound::range(0, 999);
const TIMEOUT: Bound = Bound::range(0, TIME_MAX.as_secs() as i64);
const ERRORS: Bound = Bound::entries(0, 100).names(&KEY).each(&STATUS);
const ENDPOINTS: Bound = Bound::entries(0, 100).names(&KEY);

fn is_zero(number: &u32) -> bool {
    *number == 0
}

api_types! {
    /// A package that is installed under a name.
    pub struct Installation {
        /// The name under which it is called.
        pub name: String,
        /// A random id, which stays the same until the installation is erased.
        pub id: String,
        /// `installing`, `active`, `removed` or `erasing`.
        pub status: String,
        /// What it may do outside its own data.
        pub grants: Vec<String>,
        /// When it was first installed.
        pub created: Rfc3339,
        /// Whether these are a project's own endpoints, which run in your account and have no data of their own.
        #[serde(skip_serializing_if = "Not::not")]
        pub project: bool,
        /// The keys of your secrets that it may read.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub secrets: Vec<String>,
    }

    /// What a package offers to its callers.
    pub struct Interface {
        /// What the package does.
        #[schemars(transform = TEXT.on())]
        pub summary: String,
        /// The endpoints by name.
        #[schemars(transform = ENDPOINTS.on())]
        pub endpoints: BTreeMap<String, Declaration>,
        /// Whether workers serve the endpoints, through `Serve` and `Reply`.
        #[serde(skip_serializing_if = "Not::not")]
        #[schemars(extend("x-commons-since" = 7))]
        pub workers: bool,
        /// The seconds that a worker has for a call. The default is 30.
        #[serde(skip_serializing_if = "is_zero")]
        #[schemars(transform = TIMEOUT.on(), extend("x-commons-since" = 7))]
        pub timeout: u32,
    }

    /// One endpoint of a package.
    pub struct Declaration {
        /// What the endpoint does.
        #[schemars(transform = TEXT.on())]
        pub summary: String,
        /// Whether it only reads.
        pub reads: bool,
        /// Whether end users who are signed in may call it.
        pub end_users: bool,
        /// The JSON Schema of its request, which is always an object.
        #[schemars(transform = SCHEMA.on())]
        pub request: JsonObject,
        /// The JSON Schema of its reply, which is always an object.
        #[schemars(transform = SCHEMA.on())]
        pub response: JsonObject,
        /// The HTTP status of each reason for which it refuses calls.
        #[schemars(transform = ERRORS.on())]
        pub errors: BTreeMap<String, u16>,
        /// Whether anybody with the publishable token may call it, signed in or not.
        #[serde(skip_serializing_if = "Not::not")]
        #[schemars(extend("x-commons-since" = 7))]
        pub visitors: bool,
        /// Whether it replies with a stream, each of whose items fits `response`.
        #[serde(skip_serializing_if = "Not::not")]
        #[schemars(extend("x-commons-since" = 7))]
        pub stream: bool,
        /// How often it may be called, such as `20/h per user`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        #[schemars(transform = LIMITS.on(), extend("x-commons-since" = 7))]
        pub limit: Vec<String>,
    }

    /// Creates an installation or replaces its grants. `commons push` calls this first.
    ///
    /// Your token needs every scope that it grants.
    ///
    /// The interface is only checked, and `Activate` switches to it.
    pub struct PrepareRequest {
        /// The name: 3 to 40 lower-case letters, digits and hyphens, with at least one hyphen.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The grants, each of the form `SERVICE:Endpoint`, `fetch:HOSTNAME` or `public:FUNCTION`.
        #[schemars(transform = GRANTS.on())]
        pub grants: Vec<String>,
        /// The new interface.
        pub interface: Interface,
        /// Whether to accept changes that could break callers.
        pub breaking: bool,
        /// Whether to make the checks and change nothing.
        pub dry_run: bool,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// Whether these are a project's own endpoints, which your function `commons-api-NAME` serves. They take no grants.
        #[serde(skip_serializing_if = "Not::not")]
        pub project: bool,
        /// The keys of your secrets that it may read, each as its own secret `commons-host/KEY`. This needs the scope
        /// `secret:Get`. If the field is left out, they stay as they are.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schemars(transform = SECRETS.on())]
        pub secrets: Option<Vec<String>>,
    }

    /// The installation can take its schemas and code.
    pub struct PrepareResponse {
        /// The installation. After a dry run, a new one has no id.
        pub installation: Installation,
        /// The changes that `breaking` has allowed.
        pub breaking_changes: Vec<String>,
    }

    /// Switches an installation to an interface, and opens it to calls.
    ///
    /// `commons push` calls this last.
    pub struct ActivateRequest {
        /// The installation's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The new interface.
        pub interface: Interface,
        /// Whether to accept changes that could break callers.
        pub breaking: bool,
    }

    /// The installation is active.
    pub struct ActivateResponse {}

    /// Shows an installation with its interface.
    pub struct ReadRequest {
        /// The installation's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// An installation.
    pub struct ReadResponse {
        /// The installation.
        pub installation: Installation,
        /// The interface of the last `Activate`. It may lack `workers`, `timeout`, `visitors`, `stream` and `limit` where they are not set.
        pub interface: Interface,
    }

    /// Lists all your installations, whatever their status.
    pub struct ListRequest {}

    /// The installations.
    pub struct ListResponse {
        /// The installations, ordered by name.
        pub installations: Vec<Installation>,
    }

    /// Shows the endpoints of installations that your token may call.
    ///
    /// It does not need the scope `package`.
    pub struct DescribeRequest {
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// What you may call.
    pub struct DescribeResponse {
        /// The interfaces, by the name of their installation.
        pub interfaces: BTreeMap<String, Interface>,
    }

    /// Stops an installation and keeps its data.
    ///
    /// Calls get 404, and background work waits until it is pushed again.
    pub struct RemoveRequest {
        /// The installation's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The installation is stopped.
    pub struct RemoveResponse {}

    /// Deletes an installation with all its data. This cannot be undone.
    pub struct EraseRequest {
        /// The installation's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The name is free, and the data is being deleted.
    pub struct EraseResponse {
        /// The installation's id. `List` shows it until the data is gone.
        pub id: String,
    }
}
