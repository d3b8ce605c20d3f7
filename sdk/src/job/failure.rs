//! Why an attempt failed, which decides what becomes of its job.

use super::JOB_UNKNOWN;
use serde::{Deserialize, Serialize};
use wire::{Error, Outcome, Reason, Source};

const ACCOUNT_BLOCKED: [Reason; 2] = [Reason::forbidden("account_suspended"), Reason::forbidden("storage_quota")];

/// Returns whether the cluster refused a call because its account is suspended or over a storage quota. A job that
/// ends with such an error waits for the account, and uses up no retry.
pub fn is_account_blocked(error: &Error) -> bool {
    error.source == Source::Cluster && ACCOUNT_BLOCKED.iter().any(|reason| error.is(reason))
}

/// The kind of error with which an attempt ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Cause {
    /// Another attempt would fail too.
    Permanent,
    /// Another attempt may succeed.
    Temporary,
    /// See [`is_account_blocked`].
    AccountBlocked,
    /// An effect that must not be repeated may have happened.
    UnknownEffect,
}

/// What a job's code has declared about the running attempt.
#[derive(Clone, Copy, Default)]
pub(super) struct Declarations {
    pub(super) retries_any_error: bool,
    pub(super) had_no_effect: bool,
    pub(super) postponed_ms: Option<u64>,
    pub(super) has_long_lease: bool,
    pub(super) is_ended: bool,
}

/// The report of a failed attempt. Nodes exchange it as JSON, so that it can get more fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Failure {
    pub(super) cause: Cause,
    pub(super) had_no_effect: bool,
    /// The delay of the next attempt, if this one only found that it must wait.
    #[serde(default)]
    pub(super) postponed_ms: Option<u64>,
}

impl Failure {
    pub(super) fn of(error: &Error, declared: Declarations) -> Failure {
        let cause = if error.outcome == Outcome::Unknown && error.reason == JOB_UNKNOWN.word {
            Cause::UnknownEffect
        } else if is_account_blocked(error) {
            Cause::AccountBlocked
        } else if declared.retries_any_error || error.code >= 500 || error.code == 429 {
            Cause::Temporary
        } else {
            Cause::Permanent
        };
        Failure { cause, had_no_effect: declared.had_no_effect, postponed_ms: declared.postponed_ms }
    }
}
