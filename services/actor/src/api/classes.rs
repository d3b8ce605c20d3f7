//! The requests and responses that deploy and manage classes.

use super::{ANY_CLASS, CLASS, CLASS_PATTERN, METHODS, NUMBER, VERSION, WORD};
use guest::gateway::Context;
use guest::settings::{ENV, MEMORY, RELEASE, SCOPES, TIMEOUT};
use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Rfc3339, api_types};

pub(super) const SOURCE: Bound = Bound::bytes(0, 2 << 20);

api_types! {
    /// A class of actors.
    pub struct Class {
        /// The name, which is unique in the account.
        pub name: String,
        /// `js`, `ts` or `worker`.
        pub runtime: String,
        /// The version in use.
        pub version: i32,
        /// The version of the state that a script writes. It is 0 for workers.
        pub state_version: u32,
        /// The methods of a script. It is empty for workers.
        pub methods: Vec<String>,
        /// The methods that end users may call, and `watch` if they may watch.
        pub open: Vec<String>,
        /// The scopes that limit which endpoints a script may call.
        pub scopes: Vec<String>,
        /// The time limit of a turn (one run of the code on a batch of messages), in seconds.
        pub timeout: i32,
        /// The memory limit of a script's turn, in MiB.
        pub memory: i32,
        /// A digest of the source.
        pub digest: String,
        /// When the class was created.
        pub created: Rfc3339,
        /// When it was last changed.
        pub updated: Rfc3339,
        /// Stored rows have an edition in this position.
        #[doc(hidden)]
        #[serde(skip)]
        pub reserved: i32,
        /// The release that its writes carry, if it has one.
        pub release: String,
    }

    /// Creates or updates the classes that a script exports, or a class that workers run.
    ///
    /// Settings that are left out stay as they are. If nothing changes, no version is added.
    pub struct DeployRequest {
        /// The script.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// `js`, which is the default, `ts`, or `worker` for a class that your own programs run.
        #[schemars(transform = WORD.on())]
        pub runtime: String,
        /// With the runtime `worker`, the name of the class. With a script, set it to deploy only that class.
        #[schemars(transform = ANY_CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The methods that end users may call, for a class that workers run. A script lists them in `static open`.
        #[schemars(transform = METHODS.on())]
        pub open: Vec<String>,
        /// Environment variables. `secret:KEY` stands for a secret, and an empty value removes a variable.
        #[schemars(transform = ENV.on())]
        pub env_vars: BTreeMap<String, String>,
        /// The scopes for `this.call`, or `none`. A new class gets the caller's scopes by default.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// The time limit of a turn (one run of the code on a batch of messages), in seconds. The default is 10.
        #[schemars(transform = TIMEOUT.on())]
        pub timeout: i32,
        /// The memory limit of a turn, in MiB. The default is 128.
        #[schemars(transform = MEMORY.on())]
        pub memory: i32,
        /// Metadata of the call, such as the caller's scopes. The server sets it.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// The release that its writes carry, such as `shop/3`. `commons push` sets it. Empty text keeps it.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
    }

    /// The deployed classes.
    pub struct DeployResponse {
        /// The classes, ordered by name.
        pub classes: Vec<Class>,
    }

    /// Lists the classes.
    pub struct ClassesRequest {
        /// The most classes to return. The default is 100.
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        pub cursor: String,
    }

    /// A page of classes.
    pub struct ClassesResponse {
        /// The classes, ordered by name.
        pub classes: Vec<Class>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Shows a class with its source and versions.
    pub struct DescribeRequest {
        /// The name of the class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
    }

    /// A class with its source and versions.
    pub struct DescribeResponse {
        /// The class.
        pub class: Class,
        /// The script of the version in use.
        pub source: String,
        /// The environment variables.
        pub env_vars: BTreeMap<String, String>,
        /// The versions that are kept, newest first.
        pub versions: Vec<ClassVersion>,
    }

    /// A stored version of a class.
    pub struct ClassVersion {
        /// The version's number.
        pub version: i32,
        /// When it was deployed.
        pub created: Rfc3339,
        /// The size of its script.
        pub bytes: i64,
        /// Whether it is in use.
        pub current: bool,
    }

    /// Returns a class to an earlier version, with that version's settings.
    pub struct RollbackRequest {
        /// The name of the class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The version, or 0 for the one before the version in use.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// Metadata of the call, such as the caller's scopes. The server sets it.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The result of a rollback.
    pub struct RollbackResponse {
        /// The version that is now in use.
        pub version: i32,
    }

    /// Deletes a class's versions and log. Its actors keep their state.
    pub struct DeleteClassRequest {
        /// The name of the class. It does not have to exist.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
    }

    /// Reads the last 1,000 lines of a class's log.
    pub struct LogsRequest {
        /// The name of the class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// `runtime`, which is the default, or `build`.
        #[schemars(transform = WORD.on())]
        pub logs_type: String,
    }

    /// A log.
    pub struct LogsResponse {
        /// The lines, oldest first.
        pub logs: String,
    }

    /// Follows a class's log.
    pub struct TailRequest {
        /// The name of the class.
        #[schemars(transform = CLASS.on(), regex(pattern = CLASS_PATTERN))]
        pub class: String,
        /// The number of the last line that you have, or 0 for all lines that are kept.
        #[schemars(transform = NUMBER.on())]
        pub after: i64,
    }
}
