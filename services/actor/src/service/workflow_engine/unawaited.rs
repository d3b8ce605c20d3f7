//! Ends a run whose function has returned or restarted while some of its steps are unfinished.
//!
//! Those steps get no further retry. The prelude settles their promises, and a rejection that nothing handles fails the
//! run. JavaScript counts the losers of a race as handled. If a branch has work left that has not begun, the run
//! needs a [decision](super::decisions).

use super::journal::*;
use super::replay::{Replayed, Wanted};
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
        let mut work = std::mem::take(&mut replayed.before_work);
        let with_effects = replayed.open.iter().filter(|wanted| wanted.kind.has_effects());
        let with_effects: Vec<String> = with_effects.map(Wanted::key).collect();
        let is_allowed = |wanted: &Wanted| self.decision_about(&wanted.key()) == Decision::Allowed;
        let is_late = |wanted: &mut Wanted| wanted.after > end.after && !is_allowed(wanted);
        let late: Vec<Wanted> = replayed.open.extract_if(.., is_late).collect();
        // A signal that comes from now on stays unused, so a restart keeps it.
        replayed.open.iter_mut().for_each(|wanted| wanted.is_lost = !is_allowed(wanted));
        let finished = self.state.finished;
        self.give_up_retries();
        let has_more = self.advance(replayed, entity, attempts);
        let awaits_allowed = self.steps.values().any(|row| {
            let key = key(row.kind, &row.name);
            row.decision == Decision::Allowed && row.order == 0 && (work.contains(&key) || with_effects.contains(&key))
        });
        if has_more || self.in_flight() > 0 || self.state.finished != finished || awaits_allowed {
            return has_more;
        }
        work.extend(with_effects.into_iter().filter(|key| self.steps.get(key).is_none_or(|row| row.attempts == 0)));
        work.retain(|key| self.decision_about(key) != Decision::Skipped);
        if end.unawaited.is_none() && self.fail_for_work_left(&work, late) {
            return false;
        }
        // The loser of a race counts as handled, so nothing else would show that it has lost its retries.
        let failed = self.steps.values().filter(|row| row.has_failed() && row.order > end.after);
        warnings.extend(failed.map(|row| format!("{:?} has failed, and the function ended without it", row.name)));
        self.conclude(end.unawaited.take().map_or(end, |failure| *failure));
        self.is_running()
    }

    fn decision_about(&self, key: &str) -> Decision {
        self.steps.get(key).map(|row| row.decision).unwrap_or_default()
    }

    /// Fails the run if there is work left, and returns whether there is. `late` has the requests that may lack a row.
    fn fail_for_work_left(&mut self, work: &[String], late: Vec<Wanted>) -> bool {
        for wanted in late.into_iter().filter(|wanted| work.contains(&wanted.key())) {
            let (position, now) = (self.steps.len() as u32, self.state.updated);
            self.steps.entry(wanted.key()).or_insert_with(|| wanted.into_step(position, now));
        }
        self.await_decision(work, |row| {
            format!(
                "the function has ended, but a branch that it has not awaited has work left at {}. Await every \
                 branch. To finish this run, retry it with allow or skip, or cancel it",
                row.title()
            )
        });
        !self.is_running()
    }

    fn give_up_retries(&mut self) {
        let awaits_retry = |step: &&mut StoredStep| {
            let is_waiting = matches!(step.status, StepStatus::Pending | StepStatus::Retrying);
            step.failures > 0 && is_waiting && step.decision != Decision::Allowed
        };
        for step in self.steps.values_mut().filter(awaits_retry) {
            let error = step.error.take().unwrap_or_default();
            step.fail(&mut self.state, error);
        }
    }
}
