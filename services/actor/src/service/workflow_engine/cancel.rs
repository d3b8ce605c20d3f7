//! Cancels a run, either at once or so that its code can undo its steps.
//!
//! To undo, the run first *stops*: it begins nothing new, and waits for its attempts and children. The code gets the
//! results of those that succeed, so it knows what there is to undo. Their failures are held back, because the steps of
//! a `catch` would be cancelled too. Then every unfinished row fails with [`RUN_CANCELLED`], at the same place in every
//! replay. In edition 2027, only [`cleanup`](super::cleanup) follows. In edition 2026, the run goes on as usual.

use super::children;
use super::journal::*;
use sdk::prelude::*;

const RUN_CANCELLED: Reason = Reason::conflict("run_cancelled");

impl State {
    /// Returns whether a cancellation has been thrown into the code.
    pub fn has_thrown(&self) -> bool {
        self.undo == Undo::Thrown || self.was_thrown
    }

    /// Returns whether the cancellation has been thrown, and still applies to everything that is not protected.
    pub fn is_cleaning_up(&self) -> bool {
        self.undo == Undo::Thrown && self.rules().cancellation_persists
    }

    /// Returns whether a row must neither begin nor fail, because the cancellation applies to it.
    pub fn holds_back(&self, step: &StoredStep) -> bool {
        // A step that a deploy has added comes before the code that knows what to undo.
        let is_exempt = step.is_protected || step.is_added && step.kind == Kind::Step;
        match &self.undo {
            Undo::None => false,
            Undo::Requested => !is_exempt,
            Undo::Stopping { cleanup } => !(is_exempt || cleanup.contains(&key(step.kind, &step.name))),
            Undo::Thrown => self.is_cleaning_up() && !step.is_protected,
        }
    }
}

impl StoredStep {
    /// Returns whether the cancellation of the run was thrown at this row.
    pub fn is_cancelled(&self, state: &State) -> bool {
        let has_reason = self.error.as_ref().is_some_and(|error| error.reason == RUN_CANCELLED.word);
        state.has_thrown() && self.has_failed() && has_reason
    }
}

impl Journal {
    /// Ends the run and its children without running their code.
    pub fn cancel(&mut self) {
        self.tell_children(children::CANCEL);
        self.end(Status::Cancelled);
    }

    /// Fails unless the run can be cancelled at once.
    pub fn check_cancellable(&self) -> Result<()> {
        // This is how to end a run that keeps asking for steps after its cancellation.
        if self.state.status != Status::Failed || !self.state.rules().cancellation_persists {
            self.check_running()?;
        }
        Ok(())
    }

    /// Stores a request to undo, on which a failed run acts when it is retried.
    pub fn request_undo(&mut self, can_undo_again: bool) {
        let has_gone_on = self.is_running() && self.state.undo == Undo::Thrown && !self.state.is_cleaning_up();
        if self.state.undo == Undo::None || has_gone_on && can_undo_again {
            self.state.was_thrown = has_gone_on;
            self.state.undo = Undo::Requested;
        }
    }

    /// Returns whether the cancellation was thrown at a row of this name.
    pub fn has_cancelled(&self, name: &str) -> bool {
        self.steps.values().any(|row| row.name == name && row.is_cancelled(&self.state))
    }

    /// Begins to stop all rows but those whose keys are in `cleanup`.
    pub fn stop(&mut self, cleanup: Vec<String>) {
        self.state.undo = Undo::Stopping { cleanup };
        self.tell_children(children::UNDO);
    }

    /// Throws the cancellation if the run has stopped, and returns whether it did. The function must have got all
    /// results.
    pub fn throw_if_stopped(&mut self) -> bool {
        if !matches!(self.state.undo, Undo::Stopping { .. }) || self.is_busy() {
            return false;
        }
        // Code that waits only for protected rows would not learn of the cancellation before it applies.
        let has_target = self.steps.values().any(|row| row.order == 0 && self.state.holds_back(row));
        if !has_target && self.state.rules().cancellation_persists {
            return false;
        }
        self.throw();
        true
    }

    /// Returns whether a step, a child or a sleep is going on that the cancellation lets finish.
    pub(super) fn is_busy(&self) -> bool {
        self.steps.values().any(|step| match step.status {
            StepStatus::Running => true,
            StepStatus::Retrying => !self.state.holds_back(step),
            StepStatus::Waiting if step.kind == Kind::Sleep => !self.state.holds_back(step),
            _ => step.is_running_child(),
        })
    }

    pub(super) fn throw(&mut self) {
        self.throw_at(|_| true);
        self.state.undo = Undo::Thrown;
    }

    /// Fails some of the unfinished rows that are held back, in the order in which they were requested.
    pub(super) fn throw_at(&mut self, is_target: impl Fn(&StoredStep) -> bool) {
        let state = &mut self.state;
        let held = self.steps.values_mut().filter(|row| row.order == 0 && state.holds_back(row));
        let mut open: Vec<_> = held.filter(|row| is_target(row)).collect();
        open.sort_by_key(|step| step.position);
        for step in open {
            let last = step.error.take().filter(|error| !error.is_of_cancelled_child());
            if let Some(error) = last.as_ref().filter(|_| step.kind == Kind::Child) {
                step.details = Details::unawaited(error.message.clone());
            }
            // A retry of the run resets the failures, so the counts alone do not show a lost attempt.
            let lacks_report = step.misses > 0 || step.status == StepStatus::Running;
            let was_cut_off = lacks_report && step.attempts > step.failures;
            let is_unknown = was_cut_off || last.as_ref().is_some_and(|error| error.is_unknown);
            let after = last.map(|error| format!(" after this error: {}", error.message)).unwrap_or_default();
            let error = StepError::of(RUN_CANCELLED, format!("the run was cancelled{after}"));
            step.fail(state, StepError { is_unknown, ..error });
        }
    }
}
