//! The endpoints of `_` that `commons restore --account` and `commons backup drill` call.

use wire::limits::Bound;
use wire::{JsonObject, Rfc3339, api_types};

/// The start of the request ids of the calls that run under a restore's lock.
pub const LOCKED_CALL: &str = "restore-lock-";
/// The `command` in the record of an unfinished `commons import`. The record's `point` is when the import began.
pub const IMPORT: &str = "import";

const NAME: Bound = Bound::bytes(1, 64);
const STORED_NAME: Bound = Bound::bytes(1, 128);
const TEXT: Bound = Bound::bytes(0, 1024);

actors::system_endpoints! {
    "Restores": RestoresRequest => Restores;
    "CheckNewAccount": CheckNewAccountRequest => RestoreDone;
    "RecordRestore": RecordRestoreRequest => RestoreDone;
    "RecordDrill": RecordDrillRequest => RestoreDone;
    "LockRestore": LockRestoreRequest => LockRestoreResponse;
    "RestoreStep": RestoreStepRequest => RestoreStepResponse { const SENSITIVE: bool = true; };
}

api_types! {
    /// Shows the unfinished restores, the restored accounts that are still paused, and the last drill (test restore).
    pub struct RestoresRequest {}

    /// What the cluster has recorded about restores.
    pub struct Restores {
        /// The restores that have begun and not finished. A restore of a table or of files is listed for a week.
        pub unfinished: Vec<RecordRestoreRequest>,
        /// The restored accounts whose timers are paused.
        pub paused: Vec<String>,
        /// The last drill that passed.
        pub drill: Option<Drill>,
    }

    /// Fails unless an account with this name can be created.
    pub struct CheckNewAccountRequest {
        /// The name.
        #[schemars(transform = NAME.on())]
        pub account: String,
    }

    /// Records that a restore into the running cluster begins or has finished.
    pub struct RecordRestoreRequest {
        /// The account that is restored.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// The part of the account that is restored, such as `table orders`. Empty means the whole account.
        #[schemars(transform = TEXT.on())]
        pub part: String,
        /// The point in time to which the data is restored.
        pub point: Rfc3339,
        /// Whether the restore has finished.
        pub finished: bool,
        /// Whether the restore suspends an account that was active, and so must lift the suspension.
        pub suspends: bool,
        /// Whether the finished restore has left timers paused.
        pub paused: bool,
        /// A digest of what the command was asked to restore, by which it recognises that it is being repeated.
        #[schemars(transform = TEXT.on())]
        pub command: String,
        /// Whether the account's earlier data may be erased already, while the copy is incomplete.
        pub erased: bool,
        /// Whether all data is copied, and only has to be put into service.
        pub copied: bool,
        /// Whether the incomplete copy is of an earlier format, or lacks its indexes. Its rules could admit more, so it
        /// is never served.
        pub unmigrated: bool,
    }

    /// Takes, renews or releases the lock of a restore.
    ///
    /// Another restore can take it over six seconds after its last renewal. A call with the request id
    /// `restore-lock-HOLDER-HEX` runs only while that holder has the lock.
    pub struct LockRestoreRequest {
        /// A random name for the command that holds the lock.
        #[schemars(transform = NAME.on())]
        pub holder: String,
        /// The account to lock. Leave it empty to renew or release the lock.
        #[schemars(transform = TEXT.on())]
        pub account: String,
        /// The part to lock. Empty means the whole account.
        #[schemars(transform = TEXT.on())]
        pub part: String,
        /// Whether to release the lock.
        pub release: bool,
    }

    /// Whether the lock was free.
    pub struct LockRestoreResponse {
        /// If another restore has the lock, the time when that ends unless it is renewed.
        pub busy_until: Option<Rfc3339>,
    }

    /// Records that a drill, which is a test restore of a backup, has passed.
    pub struct RecordDrillRequest {
        /// The point in time to which the data was restored.
        pub point: Rfc3339,
        /// How long the drill took, in milliseconds.
        pub took_ms: u64,
    }

    /// A drill that has passed.
    pub struct Drill {
        /// When it passed.
        pub passed: Rfc3339,
        /// The point in time to which it restored the data.
        pub point: Rfc3339,
        /// How long it took, in milliseconds.
        pub took_ms: u64,
    }

    /// The call has succeeded.
    pub struct RestoreDone {}

    /// Makes one of the calls that copy a table or a file, on behalf of an account. Only `commons restore` should use
    /// it, because the calls are internal to their services.
    pub struct RestoreStepRequest {
        /// The account, or `ACCOUNT.ID` for one of its installations.
        #[schemars(transform = STORED_NAME.on())]
        pub account: String,
        /// The endpoint, such as `db.Find`.
        #[schemars(transform = NAME.on())]
        pub endpoint: String,
        /// The endpoint's request.
        pub request: JsonObject,
    }

    /// The result of the call.
    pub struct RestoreStepResponse {
        /// The endpoint's response.
        pub response: JsonObject,
    }
}

impl RecordRestoreRequest {
    /// Returns the name of the subcommand that has written this record.
    pub(crate) fn verb(&self) -> &'static str {
        if self.command == IMPORT { IMPORT } else { "restore" }
    }

    /// Returns the flags with which `commons restore` repeats this restore. They name the exact time, because a later
    /// restore point could hold the incomplete data that the interrupted restore left behind.
    pub fn flags_to_repeat(&self) -> String {
        if self.command == IMPORT {
            return format!("--account {} --replace", self.account);
        }
        format!("--at {}{}", self.point, if self.part.is_empty() { " --replace" } else { "" })
    }
}
