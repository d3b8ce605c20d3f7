//! What becomes of a run when its function has ended: it completes, fails, stops, is cancelled or restarts.

use super::journal::*;
use sdk::prelude::*;
use std::time::Duration;

/// How the function has ended.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct End {
    /// What it has returned, or the input of its restart.
    pub result: Json,
    pub error: Option<String>,
    /// The step whose error the function has thrown.
    pub step: String,
    pub is_restart: bool,
    /// Whether the error is that of a rule which a [migrated](super::review) run may not have been written for.
    pub breaks_rule: bool,
    /// The order of the last result that the function got before it ended.
    pub after: u32,
    /// The first rejection that nothing has handled, as an `error` and a `step`.
    pub unawaited: Option<Box<End>>,
}

impl Journal {
    /// Ends or restarts the run. No attempt may be in flight.
    pub fn conclude(&mut self, End { result, error, step, is_restart, breaks_rule, .. }: End) {
        let status = match error {
            Some(_) if self.has_cancelled(&step) => Status::Cancelled,
            Some(error) if breaks_rule && self.state.is_migrated() => return self.stop_for_review(&error, step),
            Some(error) => {
                (self.state.error, self.state.failed_step) = (cut(error), cut(step));
                Status::Failed
            }
            None if self.state.is_cleaning_up() => Status::Cancelled,
            None if is_restart => return self.restart(result),
            None => {
                (self.state.result, self.state.undo) = (result, Undo::None);
                Status::Completed
            }
        };
        self.end(status);
    }

    /// Forgets the history. A cancellation that has not been thrown yet is thrown at the first step after the restart.
    fn restart(&mut self, input: Json) {
        let State { seed, created, updated, keep_seconds, signals, parent, restarts, undo, version, review, .. } =
            std::mem::take(&mut self.state);
        let (restarts, restarted) = (restarts + 1, Some(updated));
        // The new seed gives the steps new keys and request ids. `commons restore` knows the run by its first part.
        let seed = format!("{}~{restarts}", seed.split('~').next().unwrap_or_default());
        let undo = if undo == Undo::None { undo } else { Undo::Requested };
        let kept = State { created, updated, keep_seconds, signals, parent, version, review, ..State::default() };
        self.state = State { seed, input, restarts, restarted, undo, ..kept };
        self.steps.clear();
    }

    pub fn end(&mut self, status: Status) {
        let state = &mut self.state;
        let kept = state.keep_seconds.map_or(KEPT_BY_DEFAULT, |seconds| Duration::from_secs(seconds.into()));
        let stays = status == Status::Failed;
        (state.status, state.expires) = (status, (!stays).then(|| state.updated.plus(kept)));
        state.checkpoint.clear();
        self.tell_parent();
    }
}
