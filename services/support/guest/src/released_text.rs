//! The only code of this crate that reads an error's text.
//!
//! The released interface of engines reports two conditions by fixed texts, and its `Failure` cannot gain a variant.
//! They are converted where a failure leaves the engine, so that other code sees `Failure::Busy` or a reason.

/// The text of a `Failure::Limit` when other guests have used up the shared memory. A retry may succeed later.
pub const MEMORY_IN_USE: &str = "the functions that are running on this node have used up the memory that they share";
/// The text of the `Failure::Unavailable` with which a workflow's attempt ends before its step has begun. The step's
/// journal would take a response for the end of an attempt that has left out its earlier writes.
pub const STEP_MISSED: &str = "the replay did not reach the step";
/// The start of an error's detail when a guest has responded with an error status. The status code follows this text.
pub const FAILED_WITH_STATUS: &str = "function failed: status ";

pub(crate) fn is_memory_in_use(why: &str) -> bool {
    why == MEMORY_IN_USE
}

pub(crate) fn is_step_missed(why: &str) -> bool {
    why == STEP_MISSED
}

/// Only programs that were written against release 0.1.2 ask this.
pub(crate) fn names_4xx_status(detail: &str) -> bool {
    detail.strip_prefix(FAILED_WITH_STATUS).is_some_and(|status| status.starts_with('4'))
}
