//! Cancels a run, either at once or so that its code can undo its steps.
//!
//! To undo, the run first *stops*: it begins nothing new, and waits for its attempts and children. The code gets the
//! results of those that succeed, so it knows what there is to undo. Their failures are held back, because the steps of
//! a `catch` would be cancelled too. Then every unfinished row fails with [`RUN_CANCELLED`], at the same place in every
//! replay. Only [`cleanup`](super::cleanup) follows.
//!
//! A step that has made an attempt may be a refund that waits for its retry. Before the cancellation is thrown at such
//! a step, the run therefore needs a [decision](super::decisions).

use super::children;
use super::journal::*;
use sdk::prelude::*;

const RUN_CANCELLED: Reason = Reason::conflict("run_cancelled");
pub(super) const ADVICE: &str = "If it is cleanup, retry the run with allow, and give it the option cancellable: false. \
     Otherwise retry with skip, or cancel the run without undo";

impl State {
    /// Returns whether the cancellation has been thrown, so that it applies to everything that is not protected.
    pub fn is_cleaning_up(&self) -> bool {
        self.undo == Undo::Thrown
    }

    /// Returns whether a row must neither begin nor fail, because the cancellation applies to it.
    pub fn holds_back(&self, step: &StoredStep) -> bool {
        self.undo != Undo::None && !step.is_protected
    }
}

impl StoredStep {
    /// Returns whether the cancellation of the run was thrown at this row.
    pub fn is_cancelled(&self, state: &State) -> bool {
        let has_reason = self.error.as_ref().is_some_and(|error| error.reason == RUN_CANCELLED.word);
        state.is_cleaning_up() && self.has_failed() && has_reason
    }

    /// Returns whether the work of an unfinished row has begun, and has not been undone.
    fn is_interrupted(&self) -> bool {
        match self.kind {
            Kind::Step => self.attempts > 0,
            Kind::Child => {
                self.child.has_run && self.error.as_ref().is_some_and(|error| !error.is_of_cancelled_child())
            }
            Kind::Sleep | Kind::Signal => false,
        }
    }
}

fn explain_interruption(row: &StoredStep) -> String {
    let title = row.title();
    match row.kind {
        Kind::Child => {
            format!("{title} has not undone its steps. Retry or cancel that run, and retry this one with skip")
        }
        _ => format!("{title} was interrupted by the cancellation after an attempt. {ADVICE}"),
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
        if self.state.status != Status::Failed {
            self.check_running()?;
        }
        Ok(())
    }

    /// Stores a request to undo, on which a failed run acts when it is retried.
    pub fn request_undo(&mut self) {
        if self.state.undo == Undo::None {
            self.state.undo = Undo::Requested;
        }
    }

    /// Returns whether the cancellation was thrown at a row of this name.
    pub fn has_cancelled(&self, name: &str) -> bool {
        self.steps.values().any(|row| row.name == name && row.is_cancelled(&self.state))
    }

    /// Begins to stop all rows that are not protected.
    pub fn begin_stopping(&mut self) {
        self.state.undo = Undo::Stopping {};
        self.tell_children(children::UNDO);
    }

    /// Throws the cancellation if the run has stopped, and returns whether it did. The function must have got all
    /// results. The run fails instead if it needs a decision.
    pub fn throw_if_stopped(&mut self) -> bool {
        if self.state.undo != (Undo::Stopping {}) || self.is_busy() {
            return false;
        }
        let held = self.steps.iter().filter(|(_, row)| row.order == 0 && self.state.holds_back(row));
        let interrupted = held.filter(|(_, row)| row.is_interrupted() && row.decision != Decision::Skipped);
        let interrupted: Vec<String> = interrupted.map(|(key, _)| key.clone()).collect();
        if !interrupted.is_empty() {
            self.await_decision(&interrupted, explain_interruption);
            return false;
        }
        // Code that waits only for protected rows would not learn of the cancellation before it applies.
        let has_target = self.steps.values().any(|row| row.order == 0 && self.state.holds_back(row));
        if has_target {
            self.throw_at(|_| true);
            self.state.undo = Undo::Thrown;
        }
        has_target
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
