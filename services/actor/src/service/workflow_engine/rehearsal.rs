//! Finds the cleanup steps of a run that is [cancelled](super::cancel), by replaying copies of its journal.
//! Only runs of edition 2026 need this, because later code declares its cleanup.

use super::journal::*;
use super::replay::Replayed;
use std::time::Duration;

/// A rehearsal is abandoned when it has asked for more steps than this.
const CLEANUP_STEPS_MAX: usize = 16;
/// A longer sleep is not taken for a part of the cleanup, unless the run is already undoing.
const CLEANUP_SLEEP_MAX: Duration = Duration::from_secs(600);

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
            // A second cancellation must not cut short the cleanup of the first, however long that waits.
            if is_work(row) || may_sleep && (is_pause || state.was_thrown) && row.after == latest {
                row.finish(state, StepStatus::Completed);
                row.memo.is_pretended = true;
                self.has_slept |= !is_work(row);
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
