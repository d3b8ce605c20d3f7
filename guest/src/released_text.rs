//! The only code of this crate that reads an error's text.
//!
//! An engine reports two conditions by fixed texts.
//! They are converted where a failure leaves the engine, so that other code sees `Failure::Busy` or a reason.

/// The text of a `Failure::Limit` when other guests have used up the shared memory. A retry may succeed later.
pub const MEMORY_IN_USE: &str = "the functions that are running on this node have used up the memory that they share";
/// The text of the `Failure::Unavailable` with which a workflow's attempt ends before its step has begun. The step's
/// journal would take a response for the end of an attempt that has left out its earlier writes.
pub const STEP_MISSED: &str = "the replay did not reach the step";

pub(crate) fn is_memory_in_use(why: &str) -> bool {
    why == MEMORY_IN_USE
}

pub(crate) fn is_step_missed(why: &str) -> bool {
    why == STEP_MISSED
}
