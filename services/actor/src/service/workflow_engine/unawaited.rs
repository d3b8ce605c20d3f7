//! Ends a run whose function has returned or restarted while some of its steps are unfinished.
//!
//! Those steps get no further retry. The prelude settles their promises, and a rejection that nothing handles fails the
//! run. JavaScript counts the losers of a race as handled, so nothing needs to follow how a promise is used.

use super::journal::*;
use super::replay::Replayed;
use crate::api::runs::RunStepRequest;

impl Journal {
    /// Like [`Journal::advance`], but the run ends only when its function has got the outcome of every step.
    pub fn advance_without_losses(
        &mut self,
        mut replayed: Replayed,
        entity: &str,
        attempts: &mut Vec<RunStepRequest>,
        warnings: &mut Vec<String>,
    ) -> bool {
        let is_valid = self.check(&replayed).is_ok();
        let Some(mut end) = replayed.end.take_if(|end| is_valid && end.error.is_none()) else {
            return self.advance(replayed, entity, attempts);
        };
        let late = replayed.open.iter().filter(|wanted| wanted.after > end.after && wanted.kind.has_effects());
        warnings
            .extend(late.map(|step| format!("{:?} did not begin, because the function had already ended", step.name)));
        replayed.open.retain(|wanted| wanted.after <= end.after);
        // A signal that comes from now on stays unused, so a restart keeps it.
        replayed.open.iter_mut().for_each(|wanted| wanted.is_lost = true);
        let finished = self.state.finished;
        self.give_up_retries();
        let has_more = self.advance(replayed, entity, attempts);
        if has_more || self.in_flight() > 0 || self.state.finished != finished {
            return has_more;
        }
        // The loser of a race counts as handled, so nothing else would show that it has lost its retries.
        let failed = self.steps.values().filter(|row| row.has_failed() && row.order > end.after);
        warnings.extend(failed.map(|row| format!("{:?} has failed, and the function ended without it", row.name)));
        self.conclude(end.unawaited.take().map_or(end, |failure| *failure));
        self.is_running()
    }

    fn give_up_retries(&mut self) {
        let awaits_retry = |step: &&mut StoredStep| {
            step.failures > 0 && matches!(step.status, StepStatus::Pending | StepStatus::Retrying)
        };
        for step in self.steps.values_mut().filter(awaits_retry) {
            let error = step.error.take().unwrap_or_default();
            step.fail(&mut self.state, error);
        }
    }
}
