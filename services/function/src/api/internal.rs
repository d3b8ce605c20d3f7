//! The requests and responses of the internal endpoints.

use super::{Func, TEXT, TOPIC, VERSION};
use guest::code::{Code, OFFSET};
use guest::gateway::Context;
use guest::http::ID;
use guest::logs::{LINES, NUMBER};
use guest::settings::{Settings, WORD};
use service_event::trigger::TriggerSettings;
use wire::limits::Bound;
use wire::{Rfc3339, api_types};

const WHY: Bound = Bound::bytes(0, 32 << 10);

guest::deployment_requests!();

api_types! {
    /// Gives a function the public id that was claimed for it after an import.
    pub struct SetIdRequest {
        /// The name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The public id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// A function with one of its versions.
    pub struct Loaded {
        /// The function, without its source and environment.
        pub function: Func,
        /// The version's settings.
        pub settings: Settings,
        /// The version's code.
        pub code: Code,
        /// A value that changes whenever the function does.
        pub revision: String,
        /// The request id of the last `Deploy`, `Update` or `Rollback`.
        pub request_id: String,
    }

    /// Reads a function's topic and its position there.
    pub struct ReadPositionRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
    }

    /// Reads a piece of code.
    pub struct ReadCodeRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The digest of the code.
        #[schemars(transform = WORD.on())]
        pub digest: String,
        /// The offset of the piece.
        #[schemars(transform = OFFSET.on())]
        pub at: u64,
    }

    /// Reads the lines after a position in the log.
    pub struct ReadLogRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The number of the last line before the position.
        #[schemars(transform = NUMBER.on())]
        pub after: i64,
    }

    /// Where a version's code came from.
    pub struct Origin {
        /// The git repository, if any.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
        /// The branch.
        #[schemars(transform = TEXT.on())]
        pub branch: String,
        /// The folder in the repository.
        #[schemars(transform = TEXT.on())]
        pub subfolder: String,
        /// The region that was asked for.
        #[schemars(transform = WORD.on())]
        pub region: String,
    }

    /// The ways in which a function is invoked, apart from `Call`.
    pub struct Triggers {
        /// The schedule, if any.
        #[schemars(transform = TEXT.on())]
        pub schedule: String,
        /// The topic, if any.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// The position in the topic after which delivery starts, if the topic has changed.
        #[schemars(transform = NUMBER.on())]
        pub after: u64,
        /// Whether the public URL is off.
        pub private: bool,
        /// The group and the retries for the topic's events.
        pub settings: TriggerSettings,
    }

    /// Stores a new version, and creates the function if `revision` is empty.
    pub struct StoreRequest {
        /// The function's name.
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
        /// The upload that holds the code. If it is empty, the code stays the same.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// The version's settings.
        pub settings: Settings,
        /// Where the code came from.
        pub origin: Origin,
        /// The triggers, which apply once the version is in use.
        pub triggers: Triggers,
        /// Whether the code has been compiled, so that the version can be used at once.
        pub is_checked: bool,
    }

    /// Ends the deployment of a version.
    pub struct FinishRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The version.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// Why it failed. It is empty if it succeeded.
        #[schemars(transform = WHY.on())]
        pub why: String,
    }

    /// Starts a scheduled call, and sets the timer for the next.
    pub struct TickRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// If this is set, it only logs why a scheduled call was given up.
        #[schemars(transform = WHY.on())]
        pub why: String,
    }

    /// Subscribes the function to its topic again.
    pub struct RenewRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
    }

    /// Finds the owner of a public id.
    pub struct ResolveRequest {
        /// The id.
        #[schemars(transform = ID.on())]
        pub id: String,
    }

    /// Compiles a new version.
    pub struct BuildRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// The version.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
    }

    /// Makes a scheduled call.
    pub struct FireRequest {
        /// The function's name.
        #[schemars(transform = ID.on())]
        pub name: String,
        /// When the call was due.
        pub time: Rfc3339,
    }
}
