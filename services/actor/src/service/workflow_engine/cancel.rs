//! Cancels a run, either at once or so that its code can undo its steps.
//!
//! To undo, the run first *stops*: it begins nothing new, and waits for its attempts and children. The code gets the
//! results of those that succeed, so it knows what there is to undo. Their failures are held back, because the steps of
//! a `catch` would be cancelled too. Then every unfinished row fails with [`RUN_CANCELLED`], and the run goes on as
//! usual. The cancellation is thus part of the history, and every replay sees it at the same place.

use super::children;
use super::journal::*;
use super::replay::Replayed;
use sdk::prelude::*;
use std::time::Duration;

const RUN_CANCELLED: Reason = Reason::conflict("run_cancelled");
/// A rehearsal is abandoned when it has asked for more steps than this.
const CLEANUP_STEPS_MAX: usize = 16;
/// A longer sleep is never taken for a part of the cleanup.
const CLEANUP_SLEEP_MAX: Duration = Duration::from_secs(600);

/// How far a cancellation with `undo` has come. It is written from format 6 on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Undo {
    #[default]
    None,
    /// The turn that has received the request has yet to find the cleanup steps.
    Requested,
    /// The rows whose keys are in `cleanup` may still run. See [`Rehearsal`].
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
            Undo::Stopping { cleanup } => !(is_exempt || cleanup.contains(&key(step.kind, &step.name))),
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

    fn throw(&mut self) {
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

/// A copy of a journal that is replayed to its end, with null as each further result, and then discarded.
///
/// Two of them find the rows in `catch` and `finally` blocks, at which the cancellation must not be thrown. In one the
/// function goes on undisturbed, and in the other the cancellation is thrown at once.
pub struct Rehearsal {
    pub journal: Journal,
    is_thrown: bool,
    /// The keys of the rows whose results were pretended.
    rows: Vec<String>,
    has_slept: bool,
    /// Whether the function has ended with an error that it had met before the rehearsal.
    has_rethrown: bool,
}

impl Rehearsal {
    pub fn of(journal: &Journal, is_thrown: bool) -> Rehearsal {
        let mut journal = journal.clone();
        if is_thrown {
            journal.throw();
        }
        journal.state.undo = Undo::Thrown;
        Rehearsal { journal, is_thrown, rows: vec![], has_slept: false, has_rethrown: false }
    }

    /// Records a replay, completes the unfinished rows, and returns whether to replay again.
    pub fn advance(&mut self, replayed: Replayed, entity: &str) -> bool {
        if self.journal.record_removed(&replayed) {
            return true;
        }
        self.has_rethrown = replayed.end.as_ref().is_some_and(|end| end.is_real_error || !end.step.is_empty());
        self.journal.advance(replayed, entity, &mut vec![]);
        let (before, Journal { state, steps, .. }) = (self.rows.len(), &mut self.journal);
        let is_running = state.status == Status::Running;
        // Sleeps end last, so that one which lost a race is not taken for a part of the cleanup.
        let is_work = |row: &StoredStep| matches!(row.kind, Kind::Step | Kind::Child);
        let may_sleep = !self.is_thrown && !steps.values().any(|row| row.order == 0 && is_work(row));
        let latest = steps.values().map(|row| row.after).max().unwrap_or_default();
        for (key, row) in steps.iter_mut().filter(|(_, row)| is_running && row.order == 0) {
            let is_pause = row.kind == Kind::Sleep && row.due <= row.started.map(|at| at.plus(CLEANUP_SLEEP_MAX));
            if is_work(row) || may_sleep && is_pause && row.after == latest {
                row.finish(state, StepStatus::Completed);
                row.memo.is_pretended = true;
                self.has_slept |= row.kind == Kind::Sleep;
                self.rows.push(key.clone());
            }
        }
        (before + 1..=CLEANUP_STEPS_MAX).contains(&self.rows.len())
    }
}

/// Returns the keys of the rows at which the cancellation must not be thrown.
pub fn cleanup(journal: &Journal, undisturbed: Rehearsal, thrown: Rehearsal) -> Vec<String> {
    let rows = || journal.steps.values();
    // A `catch` that does not rethrow looks like any code after a failure. That code may finish if it does not wait,
    // and if the cancellation would only leave it half done.
    let waits = rows().filter(|row| matches!(row.kind, Kind::Sleep | Kind::Signal));
    let last_wait = waits.map(|row| row.after).max().unwrap_or_default();
    let follows_failure = rows().any(|row| row.has_failed() && row.order > last_wait) && !undisturbed.has_slept;
    let has_returned = undisturbed.journal.state.error.is_empty();
    let undoes_nothing = thrown.rows.iter().all(|row| has_returned && undisturbed.rows.contains(row));
    if !undisturbed.journal.is_running() && (undisturbed.has_rethrown || follows_failure && undoes_nothing) {
        return undisturbed.rows;
    }
    // If the attempts in flight succeed, the function may enter a `finally` before the cancellation is thrown.
    let is_busy = journal.in_flight() > 0 || rows().any(StoredStep::is_running_child);
    if is_busy && !thrown.journal.is_running() { thrown.rows } else { vec![] }
}
