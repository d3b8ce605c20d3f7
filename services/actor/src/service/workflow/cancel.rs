//! Cancels a run, either at once or so that its code can undo its steps.
//!
//! To undo, the run first *stops*: it begins nothing new, and waits for its attempts and children. The code gets the
//! results of those that succeed, so it knows what there is to undo. Their failures are held back, because the steps of
//! a `catch` would be cancelled too. Then every unfinished row fails with [`RUN_CANCELLED`], and the run goes on as
//! usual. The cancellation is thus part of the history, and every replay sees it at the same place.

use super::children;
use super::journal::*;
use sdk::prelude::*;

const RUN_CANCELLED: Reason = Reason::conflict("run_cancelled");
/// A rehearsal is abandoned when it has asked for more steps than this.
const CLEANUP_STEPS_MAX: usize = 16;

/// How far a cancellation with `undo` has come. It is written from format 6 on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Undo {
    #[default]
    None,
    /// The turn that has received the request has yet to find the cleanup steps.
    Requested,
    /// The steps named in `cleanup` may still run. See [`Rehearsal`].
    Stopping {
        cleanup: Vec<String>,
    },
    Thrown,
}

impl State {
    /// Returns whether a row must neither begin nor fail, because it is about to get the cancellation.
    pub fn holds_back(&self, step: &StoredStep) -> bool {
        // A step that a deploy has added comes before the code that knows what to undo.
        let is_exempt = step.is_protected || step.is_added && step.kind == Kind::Step;
        match &self.undo {
            Undo::None | Undo::Thrown => false,
            Undo::Requested => !is_exempt,
            Undo::Stopping { cleanup } => !(is_exempt || step.kind == Kind::Step && cleanup.contains(&step.name)),
        }
    }
}

impl StoredStep {
    /// Returns whether the cancellation of the run was thrown at this row.
    pub fn is_cancelled(&self, state: &State) -> bool {
        let has_reason = self.error.as_ref().is_some_and(|error| error.reason == RUN_CANCELLED.word);
        state.undo == Undo::Thrown && self.has_failed() && has_reason
    }
}

impl Journal {
    /// Ends the run and its children without running their code.
    pub fn cancel(&mut self) {
        self.tell_children(children::CANCEL);
        self.end(Status::Cancelled);
    }

    pub fn request_undo(&mut self) {
        if self.state.undo == Undo::None {
            self.state.undo = Undo::Requested;
            self.tell_children(children::UNDO);
        }
    }

    /// Throws the cancellation if the run has stopped, and returns whether it did. The function must have got all
    /// results.
    pub fn throw_if_stopped(&mut self) -> bool {
        let is_busy = |step: &StoredStep| match step.status {
            StepStatus::Running => true,
            StepStatus::Retrying => !self.state.holds_back(step),
            _ => step.is_running_child(),
        };
        let has_stopped = matches!(self.state.undo, Undo::Stopping { .. }) && !self.steps.values().any(is_busy);
        if has_stopped {
            self.throw();
        }
        has_stopped
    }

    fn throw(&mut self) {
        let state = &mut self.state;
        let mut open: Vec<_> = self.steps.values_mut().filter(|row| row.order == 0 && state.holds_back(row)).collect();
        open.sort_by_key(|step| step.position);
        for step in open {
            let last = step.error.take().filter(|error| !error.is_of_cancelled_child());
            let was_cut_off = step.kind == Kind::Step && step.attempts > step.failures;
            let is_unknown = was_cut_off || last.as_ref().is_some_and(|error| error.is_unknown);
            let after = last.map(|error| format!(" after this error: {}", error.message)).unwrap_or_default();
            let error = StepError::of(RUN_CANCELLED, format!("the run was cancelled{after}"));
            step.fail(state, StepError { is_unknown, ..error });
        }
        state.undo = Undo::Thrown;
    }

    /// Returns the rehearsals that may find the cleanup steps. The first that does counts.
    pub fn rehearsals(&self) -> Vec<Rehearsal> {
        let rehearsal = |is_thrown: bool| {
            let mut journal = self.clone();
            if is_thrown {
                journal.throw();
            }
            journal.state.undo = Undo::Thrown;
            Rehearsal { journal, is_thrown, steps: vec![] }
        };
        let has_failures = self.steps.values().any(StoredStep::has_failed);
        let is_busy = self.in_flight() > 0 || self.steps.values().any(StoredStep::is_running_child);
        has_failures.then(|| rehearsal(false)).into_iter().chain(is_busy.then(|| rehearsal(true))).collect()
    }
}

/// A copy of a journal that is replayed to its end, with null as the result of each further step, and then discarded.
///
/// It finds the steps in `catch` and `finally` blocks, at which the cancellation must not be thrown. They are those with
/// which the function would go on to rethrow an earlier failure, or those that it would run if the attempts in flight
/// threw the cancellation.
pub struct Rehearsal {
    pub journal: Journal,
    is_thrown: bool,
    steps: Vec<String>,
}

impl Rehearsal {
    /// Completes the unfinished steps, and returns whether to replay again.
    pub fn complete_steps(&mut self) -> bool {
        let (before, Journal { state, steps, .. }) = (self.steps.len(), &mut self.journal);
        let is_running = state.status == Status::Running;
        for step in steps.values_mut().filter(|step| is_running && step.kind == Kind::Step && step.order == 0) {
            step.finish(state, StepStatus::Completed);
            self.steps.push(step.name.clone());
        }
        (before + 1..=CLEANUP_STEPS_MAX).contains(&self.steps.len())
    }

    pub fn cleanup(self) -> Option<Vec<String>> {
        let has_ended = !self.journal.is_running() && (self.is_thrown || !self.journal.state.failed_step.is_empty());
        has_ended.then_some(self.steps)
    }
}
