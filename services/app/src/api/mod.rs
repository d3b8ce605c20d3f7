//! The endpoints, errors, requests and responses of the `app` service.

mod domains;
mod internal;

pub use domains::*;
pub use guest::deployments::VERSIONS_KEPT;
pub use guest::directory::{BAD_NAME, NAME_TAKEN, Reservation};
pub use guest::reasons::*;
pub use guest::site::{BAD_ARCHIVE, BAD_REPO};
pub use internal::*;

use guest::code::{OFFSET, PIECE, Piece};
use guest::directory::{Claimed, normal};
use guest::gateway::Context;
use guest::http::{HttpResponse, Owned};
use guest::limit::LIMITS;
use guest::settings::{ENV, RELEASE, SCOPES, WORD};
use sdk::blob::PIECE_BYTES;
use std::collections::BTreeMap;
use wire::limits::{Bound, CURSOR_BYTES_MAX};
use wire::{Bytes, Rfc3339, api_types, endpoints};

endpoints! { app [BuiltIn, HostsCode, ServesVisitors, ServesSites]:
    [RevealsCredentials, ChangesDefinitions] sensitive Handler Run(RunRequest) -> RunResponse;
    [ChangesDefinitions, Overwrites, IgnoresReadOnly(READ_ONLY)] sensitive Handler Update(UpdateRequest) -> UpdateResponse;
    [Grantable, RevealsCredentials] sensitive reads Handler Get(GetRequest) -> GetResponse;
    [Grantable, RevealsCredentials] sensitive reads Handler Status(StatusRequest) -> StatusResponse;
    [Grantable, RestoreStep] reads Handler List(ListRequest) -> ListResponse;
    [ChangesDefinitions]
    frees Command Delete(DeleteRequest) -> DeleteResponse, key(|r: &DeleteRequest| normal(&r.name), "name");
    [Grantable] shared Query Resolve(ResolveRequest) -> ResolveResponse, key id;
    [Grantable] Local Regions(RegionsRequest) -> RegionsResponse;
    [RevealsCredentials, ChangesDefinitions] Handler Reserve(ReserveRequest) -> ReserveResponse;
    [Grantable] Query Logs(LogsRequest) -> LogsResponse, key(|r: &LogsRequest| normal(&r.name), "name");
    [ChangesDefinitions, Overwrites]
    Command Upload(UploadRequest) -> UploadResponse, key(|r: &UploadRequest| normal(&r.name), "name");
    [Grantable]
    Query Versions(VersionsRequest) -> VersionsResponse, key(|r: &VersionsRequest| normal(&r.name), "name");
    [ChangesDefinitions, Overwrites] Handler Rollback(RollbackRequest) -> RollbackResponse;
    [ChangesDefinitions] Handler AddDomain(AddDomainRequest) -> AddDomainResponse;
    [Grantable] reads Handler Domains(DomainsRequest) -> DomainsResponse;
    [ChangesDefinitions] frees Handler RemoveDomain(RemoveDomainRequest) -> RemoveDomainResponse;
    [AuditedRestoreStep] internal shared Command Attach(AttachRequest) -> Done, key(directory, "the domains");
    internal frees shared Command Detach(DetachRequest) -> Done, key(directory, "the domains");
    [RestoreStep] internal shared Query Attached(AttachedRequest) -> Attachments, key(directory, "the domains");
    [RestoreStep]
    internal shared Query ReadDomains(ReadDomainsRequest) -> Attachments, key(directory, "the domains");

    internal Gather Page(PageRequest) -> PageResponse, page(apps: App, 100..1000);
    internal sensitive Query Load(LoadRequest) -> Loaded, key name;
    internal Query Find(FindRequest) -> Found, key name;
    internal sensitive Query LoadFile(LoadFileRequest) -> LoadedFile, key name;
    [PartOfVisit] internal Query ReadContent(ReadContentRequest) -> Piece, key name;
    internal sensitive Command Store(StoreRequest) -> App, key name;
    internal Command Write(WriteRequest) -> Done, key name;
    internal frees Command Finish(FinishRequest) -> Done, key name;
    internal Command Switch(SwitchRequest) -> RollbackResponse, key name;
    internal frees Command Sweep(SweepRequest) -> Done, key name;
    internal Command Append(AppendRequest) -> Done, key name;
    [RestoreStep] internal Command SetId(SetIdRequest) -> Done, key name;
    [RestoreStep] internal shared Command Claim(ClaimRequest) -> Claimed, key id;
    [RestoreStep] internal frees shared Command Bind(BindRequest) -> Done, key id;
    internal shared Command Hold(HoldRequest) -> Reservation, key name;
    internal shared Query Locate(LocateRequest) -> Owned, key id;
    internal body(2 << 20) Handler Serve(ServeRequest) -> HttpResponse;
    internal Handler Build(BuildRequest) -> Done;
}

/// Returns the key of the entity that holds all domains. No app can have this id.
fn directory<R>(_: &R) -> String {
    "_domains".into()
}

/// The longest `source`, in bytes. A larger script is deployed in an archive.
pub const SOURCE_BYTES_MAX: usize = PIECE_BYTES;

/// The fields of an [`App`] that `Update` cannot change.
const READ_ONLY: &[&str] =
    &["id", "region", "port", "status", "url", "backend", "created", "updated", "custom_domains", "version", "error"];

const NAME: Bound = Bound::bytes(1, 72).missing(MISSING_NAME, "missing app name");
const PUBLIC_ID: Bound = Bound::bytes(1, 72).missing(MISSING_NAME, "missing id");
const SOURCE: Bound = Bound::bytes(0, SOURCE_BYTES_MAX);
const TEXT: Bound = Bound::bytes(0, 512);
const PORT: Bound = Bound::up_to(65_535);
const VERSION: Bound = Bound::range(0, i32::MAX as i64);
const LIMIT: Bound = Bound::range(0, 1000);
const CURSOR: Bound = Bound::bytes(0, CURSOR_BYTES_MAX);

api_types! {
    /// An app.
    #[schemars(rename = "Service")]
    pub struct App {
        /// The id in the app's address. It is the name, with a suffix if another account has that name.
        pub id: String,
        /// The name, which is unique in the account.
        pub name: String,
        /// The git repository that the app came from, if any.
        pub repo: String,
        /// The branch of the repository.
        pub branch: String,
        /// The region, as it was given.
        pub region: String,
        /// The port, as it was given.
        pub port: i32,
        /// `Deploying`, `Running`, `Updating` or `DeploymentError`. The last working version stays in use.
        pub status: String,
        /// The URL of the app's own host. It equals `backend` if the cluster has no domain for apps.
        pub url: String,
        /// The app's URL under the cluster's public URL. Pages served there are sandboxed and cannot run scripts.
        pub backend: String,
        /// When the app was created.
        pub created: Rfc3339,
        /// When it was last changed.
        pub updated: Rfc3339,
        /// The environment variables. They are left out in lists.
        pub env_vars: BTreeMap<String, String>,
        /// The app's own domains. See `AddDomain`.
        pub custom_domains: Vec<String>,
        /// The folder in the repository.
        pub path: String,
        /// The version in use, or 0 if there is none.
        pub version: i32,
        /// Why the last deployment failed, if it did.
        pub error: String,
        /// What the app's code may call.
        pub scopes: Vec<String>,
        /// The script, if the app was deployed from `source`. Only `Get` returns it.
        pub source: String,
        /// Holds a position at which stored rows can have a number. It means nothing.
        #[serde(skip)]
        pub reserved: i32,
        /// The release that its writes carry, if it has one.
        pub release: String,
        /// The rate limits.
        pub limit: Vec<String>,
    }

    /// Creates an app from a git repository, an uploaded archive or a script.
    ///
    /// It is deployed in the background, so wait for its status to change from `Deploying`.
    pub struct RunRequest {
        /// The name: 3 to 63 letters, digits and hyphens. It is stored in lower case.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The git repository, such as `github.com/example/site`.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
        /// The branch. The default is `master`, or `main` if that does not exist.
        #[schemars(transform = TEXT.on())]
        pub branch: String,
        /// One of the names that `Regions` returns. It is recorded, and does not affect where the app runs.
        #[schemars(transform = WORD.on())]
        pub region: String,
        /// A port number. It is recorded but not used, because apps do not listen on ports. The default is 8080.
        #[schemars(transform = PORT.on())]
        pub port: i32,
        /// The environment variables. The value `secret:KEY` stands for that secret, which is read at each request.
        #[schemars(transform = ENV.on())]
        pub env_vars: BTreeMap<String, String>,
        /// The folder in the repository.
        #[schemars(transform = TEXT.on())]
        pub path: String,
        /// The id of a finished `Upload`, instead of `repo`.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// JavaScript that answers every request, instead of `repo`.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// What the app's code may call. The default is nothing.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// The release that its writes carry, such as `shop/3`. `commons push` sets it.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
        /// How often its module may run, such as `5/h per address`, `20/h per user` or `200/d`.
        #[schemars(transform = LIMITS.on())]
        pub limit: Vec<String>,
    }

    /// The deployment has started.
    pub struct RunResponse {
        /// The app.
        pub service: App,
    }

    /// Deploys a new version of an app. Visitors get the old one until the new one passes its health check.
    ///
    /// Without a new source, the app's repository is downloaded again, or its files stay the same if it has none. Your
    /// token needs all scopes of the new version.
    pub struct UpdateRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The environment variables to change. An empty value removes the variable.
        #[schemars(transform = ENV.on())]
        pub env_vars: BTreeMap<String, String>,
        /// Another git repository.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
        /// Another branch.
        #[schemars(transform = TEXT.on())]
        pub branch: String,
        /// Another folder in the repository, or `.` for its root.
        #[schemars(transform = TEXT.on())]
        pub path: String,
        /// The id of a finished `Upload`.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// JavaScript that answers every request.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// The new scopes, or `none`.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// The release that its writes carry, such as `shop/3`. `commons push` sets it. Without it, the release stays.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
        /// The new rate limits. An empty list removes them.
        #[schemars(transform = LIMITS.on())]
        pub limit: Option<Vec<String>>,
        /// If this is not 0, the update happens only if this version is in use.
        #[schemars(transform = VERSION.on())]
        pub if_version: i32,
    }

    /// The deployment has started.
    pub struct UpdateResponse {}

    /// Shows an app with its environment and script.
    pub struct GetRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// An app.
    pub struct GetResponse {
        /// The app.
        pub service: App,
    }

    /// Shows an app without its script, to follow a deployment.
    pub struct StatusRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// An app.
    pub struct StatusResponse {
        /// The app.
        pub service: App,
    }

    /// Lists your apps.
    pub struct ListRequest {
        /// The most apps to return. The default is 100.
        #[schemars(transform = LIMIT.on())]
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// A page of apps.
    pub struct ListResponse {
        /// The apps, ordered by name.
        pub services: Vec<App>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Deletes an app with its versions and logs, and ends a deployment that is in progress.
    pub struct DeleteRequest {
        /// The app's name. It does not have to exist.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The app is gone.
    pub struct DeleteResponse {}

    /// Returns the `backend` URL of the app with this id, whichever account owns it.
    pub struct ResolveRequest {
        /// The app's id.
        #[schemars(transform = PUBLIC_ID.on())]
        pub id: String,
    }

    /// The address of an app.
    pub struct ResolveResponse {
        /// The address below the cluster's public URL.
        pub url: String,
    }

    /// Lists the regions that `Run` accepts.
    pub struct RegionsRequest {}

    /// The regions.
    pub struct RegionsResponse {
        /// Their names, with the default first.
        pub regions: Vec<String>,
    }

    /// Reserves a name for a year, so that no other account can use it as the id of an app.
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

    /// Reads the last 1,000 lines of an app's log.
    pub struct LogsRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// `runtime` for what its code printed, which is the default, or `build` for its deployments.
        #[schemars(transform = WORD.on())]
        pub logs_type: String,
    }

    /// A log.
    pub struct LogsResponse {
        /// The lines, oldest first.
        pub logs: String,
    }

    /// Uploads one piece of a .tar or .tar.gz of up to 64 MiB.
    ///
    /// Deploy the archive with `Run` or `Update` within an hour.
    pub struct UploadRequest {
        /// The app's name. It does not have to exist yet.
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

    /// Lists the five newest versions of an app.
    pub struct VersionsRequest {
        /// The app's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// A version of an app: its files, module, environment and scopes.
    pub struct Version {
        /// The number, which starts at 1.
        pub version: i32,
        /// When it was deployed.
        pub created: Rfc3339,
        /// The size of its files and module.
        pub bytes: i64,
        /// Whether it is in use.
        pub current: bool,
    }

    /// The versions that can be used.
    pub struct VersionsResponse {
        /// The versions, newest first.
        pub versions: Vec<Version>,
    }

    /// Switches an app to another stored version.
    pub struct RollbackRequest {
        /// The app's name.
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

    /// The app has switched.
    pub struct RollbackResponse {
        /// The version that is now in use.
        pub version: i32,
    }
}
