//! Failures that end a run without reaching its code.
//!
//! Some errors are found only after a step's work has returned, such as a result that cannot be stored or a failure
//! that the step has not awaited. The work may have paid, so a `catch` could pay again. Such a failure is *withheld*:
//! replays see the step as unfinished, and the run fails. So does its parent. A retry of the run repeats the step, and
//! its failures stay withheld until it has completed.

use super::ending::End;
use super::journal::*;
use sdk::prelude::*;

/// `wasm/prelude/flow-step.js` reports the same reason.
const FAILED_AFTER_RETURN: Reason = Reason::internal("failed_after_return");

impl StepError {
    /// Returns the error of work that has returned, but whose result cannot be stored.
    pub fn after_return(message: impl Into<String>) -> StepError {
        StepError { is_unknown: true, ..StepError::of(FAILED_AFTER_RETURN, message) }
    }

    pub fn is_after_return(&self) -> bool {
        self.reason == FAILED_AFTER_RETURN.word
    }
}

impl StoredStep {
    /// Returns whether the row has failed, and the code must not learn of that.
    pub fn is_withheld(&self, state: &State) -> bool {
        self.has_failed() && !self.is_cancelled(state) && (self.has_returned || self.needs_review(state))
    }
}

impl Journal {
    /// Returns how the run must end, if a failure is withheld from its code.
    pub fn withheld_failure(&self) -> Option<End> {
        let row = self.steps.values().filter(|row| row.is_withheld(&self.state)).min_by_key(|row| row.order)?;
        let what = if row.has_returned { "failed after its work had returned" } else { "failed" };
        let error = format!("{} {what}: {}", row.title(), row.error.as_ref()?.message);
        Some(End { error: Some(error), step: row.name.clone(), breaks_rule: true, ..End::default() })
    }
}
