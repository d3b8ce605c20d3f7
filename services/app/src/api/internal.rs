//! The requests and responses of the internal endpoints.

use super::{App, PORT, SOURCE, TEXT, VERSION};
use guest::code::{Code, OFFSET, PIECE};
use guest::gateway::Context;
use guest::http::ID;
use guest::logs::{LINES, LogLine};
use guest::settings::{LONG_TIMEOUT, Settings, WORD};
use wire::limits::Bound;
use wire::{Bytes, api_types};

pub(crate) const FILES_PER_WRITE: usize = 500;
pub(crate) const WHY_BYTES_MAX: usize = 4 << 10;
/// The limits on the number and total length of an app's routes, headers and redirects, which are read for every
/// request.
pub(crate) const RULES_MAX: usize = 300;
pub(crate) const RULES_BYTES_MAX: usize = 16 << 10;

const WHY: Bound = Bound::bytes(0, WHY_BYTES_MAX);
const FILES: Bound = Bound::items(0, FILES_PER_WRITE);
const PATHS: Bound = Bound::items(0, 8).each(&TEXT);
const RULES: Bound = Bound::items(0, RULES_MAX);
const RULE_TEXT: Bound = Bound::bytes(0, RULES_BYTES_MAX);
const STATUS: Bound = Bound::range(0, 599);
const ROUTES: Bound = RULES.each(&RULE_TEXT);
const ATTEMPT: Bound = Bound::range(0, i32::MAX as i64);

guest::deployment_requests!();

api_types! {
    /// Gives an app the public id that was claimed for it after an import.
    pub struct SetIdRequest {
        /// The name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The public id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// Reads a page of the stored apps.
    pub struct PageRequest {
        /// The most apps to return.
        pub limit: i64,
        /// The cursor of the previous page.
        pub cursor: String,
    }

    /// A page of apps, without their addresses.
    pub struct PageResponse {
        /// The apps.
        pub apps: Vec<App>,
        /// The cursor for the next page.
        pub cursor: String,
    }

    /// Where a version came from.
    pub struct Origin {
        /// The git repository, if any.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
        /// The branch.
        #[schemars(transform = TEXT.on())]
        pub branch: String,
        /// The folder in the repository.
        #[schemars(transform = TEXT.on())]
        pub path: String,
        /// Whether the download may use the account's linked GitHub credentials.
        pub uses_links: bool,
        /// Whether the version is a script that was given as `source`.
        pub is_script: bool,
    }

    /// What a version of an app serves. The version's content is one blob: its module (the server code), followed by
    /// its static files.
    pub struct Layout {
        /// The module's runtime. It is empty if there is no module.
        #[schemars(transform = WORD.on())]
        pub runtime: String,
        /// The digest of the module.
        #[schemars(transform = WORD.on())]
        pub code_digest: String,
        /// The length of the module.
        #[schemars(transform = OFFSET.on())]
        pub code_bytes: u64,
        /// The path of the health check, at which a new version must answer before it is used.
        #[schemars(transform = TEXT.on())]
        pub health: String,
        /// Whether `index.html` is the page for unknown paths.
        pub is_spa: bool,
        /// Whether there are static files.
        pub has_files: bool,
        /// The patterns of the paths that never fall back to `index.html` in a single-page app.
        #[schemars(transform = ROUTES.on())]
        pub routes: Vec<String>,
        /// The declared headers, with the most specific pattern first.
        #[schemars(transform = RULES.on())]
        pub headers: Vec<HeaderRule>,
        /// The redirects, with the most specific pattern first.
        #[schemars(transform = RULES.on())]
        pub redirects: Vec<RedirectRule>,
        /// Whether the module's response is sent before the work passed to `waitUntil` has finished.
        pub respond_early: bool,
        /// The module's time limit in seconds, or 0 for the default.
        #[schemars(transform = LONG_TIMEOUT.on())]
        pub timeout: u32,
    }

    /// A header for the files whose path matches a pattern.
    pub struct HeaderRule {
        /// The pattern.
        #[schemars(transform = RULE_TEXT.on())]
        pub pattern: String,
        /// The name, in lower case.
        #[schemars(transform = RULE_TEXT.on())]
        pub name: String,
        /// The value. If it is empty, the header of a less specific pattern is not sent.
        #[schemars(transform = RULE_TEXT.on())]
        pub value: String,
    }

    /// A redirect of the paths that match a pattern.
    pub struct RedirectRule {
        /// The pattern.
        #[schemars(transform = RULE_TEXT.on())]
        pub pattern: String,
        /// A path or a URL, in which `*` stands for what the pattern's `*` matched.
        #[schemars(transform = RULE_TEXT.on())]
        pub to: String,
        /// The status code.
        #[schemars(transform = STATUS.on())]
        pub status: u16,
    }

    /// A static file.
    pub struct File {
        /// The path, without a leading slash.
        #[schemars(transform = TEXT.on())]
        pub path: String,
        /// Its offset in the content.
        #[schemars(transform = OFFSET.on())]
        pub at: u64,
        /// Its length.
        #[schemars(transform = OFFSET.on())]
        pub bytes: u64,
        /// Its media type.
        #[schemars(transform = WORD.on())]
        pub media_type: String,
        /// The digest of its bytes.
        #[schemars(transform = WORD.on())]
        pub digest: String,
        /// The length of the gzip copy that follows the file in the content, or 0 if there is none.
        #[schemars(transform = OFFSET.on())]
        pub gzip_bytes: u64,
    }

    /// An app with one of its versions.
    pub struct Loaded {
        /// The app, without its addresses and environment.
        pub app: App,
        /// The version's settings.
        pub settings: Settings,
        /// Where the version came from.
        pub origin: Origin,
        /// What it serves.
        pub layout: Layout,
        /// The version's content or, until the version is deployed, the archive or script to build it from.
        pub content: Code,
        /// Whether `content` and `layout` are final.
        pub is_built: bool,
        /// A value that changes whenever the app does.
        pub revision: String,
        /// The request id of the last `Run`, `Update` or `Rollback`.
        pub request_id: String,
    }

    /// Returns the file at the first of `paths` that exists.
    pub struct FindRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The version.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// The paths to try.
        #[schemars(transform = PATHS.on())]
        pub paths: Vec<String>,
    }

    /// The result of a search for a file.
    pub struct Found {
        /// The file, if there is one.
        pub file: Option<File>,
    }

    /// Reads an app with its version in use, and finds the static file that answers a request.
    pub struct LoadFileRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The request's decoded path, without a leading slash.
        #[schemars(transform = TEXT.on())]
        pub path: String,
        /// Whether the request accepts HTML, so that a single-page app may answer with `index.html`.
        pub is_navigation: bool,
    }

    /// An app with the static file that answers a request.
    pub struct LoadedFile {
        /// The app with its version in use.
        pub loaded: Loaded,
        /// The file at the path or a fallback page, if there is one.
        pub file: Option<File>,
    }

    /// Reads the first piece of a span. It has the fields of `Span`, in the same order.
    pub struct ReadContentRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The digest of the content.
        #[schemars(transform = WORD.on())]
        pub digest: String,
        /// The offset of the span.
        #[schemars(transform = OFFSET.on())]
        pub at: u64,
        /// The length of the span.
        #[schemars(transform = OFFSET.on())]
        pub bytes: u64,
    }

    /// Stores a version and starts its deployment. It creates the app if `revision` is empty.
    pub struct StoreRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The public id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The name of the calling account.
        #[schemars(transform = WORD.on())]
        pub account: String,
        /// The revision that the change is based on.
        #[schemars(transform = WORD.on())]
        pub revision: String,
        /// The request id of the change.
        #[schemars(transform = WORD.on())]
        pub request_id: String,
        /// The region of a new app.
        #[schemars(transform = WORD.on())]
        pub region: String,
        /// The port of a new app.
        #[schemars(transform = PORT.on())]
        pub port: i32,
        /// The upload that holds the archive, if any.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// The script, if any.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// The version's settings.
        pub settings: Settings,
        /// Where it comes from.
        pub origin: Origin,
    }

    /// Stores a part of a deployment's content. A later attempt discards what the earlier ones wrote.
    pub struct WriteRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The id of the deployment.
        #[schemars(transform = WORD.on())]
        pub deployment: String,
        /// The attempt of the job.
        #[schemars(transform = ATTEMPT.on())]
        pub attempt: u32,
        /// The offset of the piece.
        #[schemars(transform = OFFSET.on())]
        pub at: u64,
        /// The piece, if any.
        #[schemars(transform = PIECE.on())]
        pub content: Bytes,
        /// The files to add to the version.
        #[schemars(transform = FILES.on())]
        pub files: Vec<File>,
    }

    /// Ends a deployment.
    pub struct FinishRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The id of the deployment.
        #[schemars(transform = WORD.on())]
        pub deployment: String,
        /// Why it failed. It is empty if it succeeded.
        #[schemars(transform = WHY.on())]
        pub why: String,
        /// The attempt of the job that succeeded.
        #[schemars(transform = ATTEMPT.on())]
        pub attempt: u32,
        /// What was written. It is absent if the content stays the same.
        pub layout: Option<Layout>,
        /// The branch that was downloaded.
        #[schemars(transform = TEXT.on())]
        pub branch: String,
        /// Lines for the build log.
        #[schemars(transform = LINES.on())]
        pub lines: Vec<LogLine>,
    }

    /// Finds the owner of a public id.
    pub struct LocateRequest {
        /// The public id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// Deploys a version.
    pub struct BuildRequest {
        /// The app's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The version.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// The id of the deployment.
        #[schemars(transform = WORD.on())]
        pub deployment: String,
    }
}
