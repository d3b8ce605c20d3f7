//! Cancels a run, either at once or so that its code can undo its steps.
//!
//! To undo, the run first *stops*: it begins nothing new, and waits for its attempts and children. The code gets the
//! results of those that succeed, so it knows what there is to undo. Their failures are held back, because the steps of
//! a `catch` would be cancelled too. Then every unfinished row fails with [`RUN_CANCELLED`], and the run goes on as
//! usual. The cancellation is thus part of the history, and every replay sees it at the same place.

use super::children;
use super::journal::*;

impl Journal {
    /// Ends the run and its children without running their code.
    pub fn cancel(&mut self) {
        self.tell_children(children::CANCEL);
        self.end(Status::Cancelled);
    }

    pub fn request_undo(&mut self) {
        if self.state.undo == Undo::None {
            self.state.undo = Undo::Requested;
        }
    }

    /// Begins to stop all rows but those whose keys are in `cleanup`.
    pub fn stop(&mut self, cleanup: Vec<String>) {
        self.state.undo = Undo::Stopping { cleanup };
        self.tell_children(children::UNDO);
    }

    /// Throws the cancellation if the run has stopped, and returns whether it did. The function must have got all
    /// results.
    pub fn throw_if_stopped(&mut self) -> bool {
        let is_busy = |step: &StoredStep| match step.status {
            StepStatus::Running => true,
            StepStatus::Retrying => !self.state.holds_back(step),
            StepStatus::Waiting if step.kind == Kind::Sleep => !self.state.holds_back(step),
            _ => step.is_running_child(),
        };
        let has_stopped = matches!(self.state.undo, Undo::Stopping { .. }) && !self.steps.values().any(is_busy);
        if has_stopped {
            self.throw();
        }
        has_stopped
    }

    pub(super) fn throw(&mut self) {
        let state = &mut self.state;
        let mut open: Vec<_> = self.steps.values_mut().filter(|row| row.order == 0 && state.holds_back(row)).collect();
        open.sort_by_key(|step| step.position);
        for step in open {
            let last = step.error.take().filter(|error| !error.is_of_cancelled_child());
            if let Some(error) = last.as_ref().filter(|_| step.kind == Kind::Child) {
                step.details = Details::unawaited(error.message.clone());
            }
            let was_cut_off = step.kind == Kind::Step && step.attempts > step.failures;
            let is_unknown = was_cut_off || last.as_ref().is_some_and(|error| error.is_unknown);
            let after = last.map(|error| format!(" after this error: {}", error.message)).unwrap_or_default();
            let error = StepError::of(RUN_CANCELLED, format!("the run was cancelled{after}"));
            step.fail(state, StepError { is_unknown, ..error });
        }
        state.undo = Undo::Thrown;
    }
}
