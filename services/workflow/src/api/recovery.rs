//! The requests and responses that retry runs and change their versions.

use super::{ANY_ID, CURSOR, ID, NAME, NAME_PATTERN, PAGE, PinnedVersion, VERSION};
use guest::gateway::Context;
use wire::api_types;
use wire::limits::Bound;

const STEP: Bound = Bound::bytes(1, 136);
const STEPS: Bound = Bound::items(0, 100).each(&STEP);

api_types! {
    /// Continues a failed run. The steps at which it failed run again, and completed ones do not.
    pub struct RetryRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The run's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// Repeat the failed step even if that is unsafe, because the step is allowed to run only once, is a week old,
        /// or has had its failure handled by later steps. It also moves the run to a version that does not fit its history.
        pub force: bool,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// Move the run to the version in use. A run with the reason `needs_review` always moves.
        pub upgrade: bool,
        /// Run the failed steps without what their earlier attempts read and wrote. Only writes with a `key` are then
        /// safe from being repeated.
        pub afresh: bool,
        /// The names of steps that may run, of those about which the run's error asks for a decision.
        #[schemars(transform = STEPS.on())]
        pub allow: Vec<String>,
        /// The names of such steps that must not run.
        #[schemars(transform = STEPS.on())]
        pub skip: Vec<String>,
    }

    /// The result of `Retry`.
    pub struct RetryResponse {
        /// The run's status. It is `failed` if the run has failed again at once.
        pub status: String,
    }

    /// Retries the failed runs of a workflow, a page at a time.
    ///
    /// It skips the runs whose `Retry` needs `force`, and failed child runs, which the retry of their parent continues.
    /// Repeat the call with its `cursor` until that is empty.
    pub struct RetryAllRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// Retry only the runs that failed with this version of the workflow.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// Move the runs to the version in use.
        pub upgrade: bool,
        /// The most failed runs to look at. The default is 100.
        #[schemars(transform = PAGE.on())]
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// What `RetryAll` has done with a run.
    pub struct RetriedRun {
        /// The run's id.
        pub id: String,
        /// The run's status. It is `failed` if the run was skipped, or has failed again at once.
        pub status: String,
        /// Why the run was skipped, if it was.
        pub error: String,
    }

    /// A page of retried runs.
    pub struct RetryAllResponse {
        /// The runs.
        pub runs: Vec<RetriedRun>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Puts an earlier version of a workflow in use, with its code and settings.
    ///
    /// The last five versions are kept. The schedule and the topic stay as they are.
    pub struct RollbackRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// The version, or 0 for the one before the version in use.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// The caller's scopes, request id and limits. The server fills this in.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
    }

    /// The result of `Rollback`.
    pub struct RollbackResponse {
        /// The version that is now in use.
        pub version: i32,
        /// The other versions to which runs are still pinned, newest first. `Upgrade` moves those runs.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub left_behind: Vec<PinnedVersion>,
    }

    /// Moves running and failed runs to the version in use, and names those that cannot move.
    ///
    /// That version must ask for every step, sleep, wait and child that a run has begun, after the same result as
    /// before. A failed run stays failed until it is retried. Repeat the call with its `cursor` until that is empty.
    pub struct UpgradeRequest {
        /// The name of the workflow.
        #[schemars(transform = NAME.on(), regex(pattern = NAME_PATTERN))]
        pub name: String,
        /// Move only this run.
        #[schemars(transform = ANY_ID.on())]
        pub id: String,
        /// Move only the runs that are on this version.
        #[schemars(transform = VERSION.on())]
        pub version: i32,
        /// Move runs even if the version in use does not fit their history. A renamed step then runs again.
        pub force: bool,
        /// Only report which runs would move.
        pub dry_run: bool,
        /// The most runs to look at. The default is 100.
        #[schemars(transform = PAGE.on())]
        pub limit: i64,
        /// The cursor of the previous page. Leave it empty for the first page.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
    }

    /// What `Upgrade` has done with a run.
    pub struct UpgradedRun {
        /// The run's id.
        pub id: String,
        /// The run's status.
        pub status: String,
        /// The version that the run is on now, or would be on after a call without `dry_run`.
        pub version: i32,
        /// Why the run has not moved, if it has not.
        pub error: String,
    }

    /// A page of upgraded runs.
    pub struct UpgradeResponse {
        /// The run that `id` names, or else those that were on another version than the one in use.
        pub runs: Vec<UpgradedRun>,
        /// The cursor for the next page. It is empty on the last page.
        pub cursor: String,
    }
}
