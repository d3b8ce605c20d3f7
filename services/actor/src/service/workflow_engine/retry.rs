//! Continues a failed run.

use super::journal::*;
use super::messages::TurnContext;
use crate::api::runs::*;
use sdk::prelude::*;

impl Journal {
    /// Continues a failed run. The failed steps that ended the run are run again, and such children are retried.
    pub fn retry(&mut self, force: bool, remedies: &Remedies, context: &TurnContext) -> Result<()> {
        if self.state.status != Status::Failed {
            return Err(RUN_NOT_FAILED.because(format!("the run has the status {}", word(self.state.status))));
        }
        context.planned.map_or(Ok(()), |planned| planned.admit(force))?;
        let State { pin, code, updated, .. } = &self.state;
        let has_run_its_pin = pin.is_some() && !code.is_empty() && !context.code.is_empty();
        let is_same_code = context.planned.is_none() && (has_run_its_pin || code == context.code);
        self.reopen(force, remedies, is_same_code, context.now.max(*updated))?;
        if let Some(planned) = context.planned {
            self.upgrade(planned);
        }
        if self.state.is_migrated() {
            // A run that has not been compared with any version is checked before its next replay.
            let is_checked = context.planned.is_some() || self.state.review == Review::Passed;
            self.state.review = if is_checked { Review::Passed } else { Review::Requested };
            if context.planned.is_some() {
                self.state.doubt.clear();
            }
        }
        Ok(())
    }

    /// Sets the run and the steps to repeat going again. A refusal changes nothing.
    fn reopen(&mut self, force: bool, remedies: &Remedies, is_same_code: bool, now: Time) -> Result<()> {
        let is_paused = self.is_stopped() || self.awaits_decision() && !self.state.is_cleaning_up();
        let can_repeat = |step: &StoredStep| {
            let is_cancelled = step.is_cancelled(&self.state) || self.state.is_cleaning_up() && !step.is_protected;
            // A run that has stopped or needs a decision gives its code the failures that have nothing to do with that.
            let is_for_code = is_paused && step.name != self.state.failed_step;
            step.is_withheld(&self.state)
                || step.kind.has_effects() && step.has_failed() && !is_cancelled && !is_for_code
        };
        // New code may resume the journal that a payment has kept from being emptied.
        let runs_afresh = |step: &StoredStep| {
            remedies.afresh || step.policy.afresh && step.details.retries.has_paid && (force || is_same_code)
        };
        let mut repeated = vec![];
        for (key, step) in self.steps.iter().filter(|(_, step)| can_repeat(step)) {
            let (is_cause, is_handled) = (step.name == self.state.failed_step, self.has_reacted_to(step));
            let risks = [
                (is_handled, "later steps have reacted to its failure"),
                (step.policy.once, "it may run only once"),
                (
                    runs_afresh(step) && step.details.retries.has_paid,
                    "if it runs afresh, it may pay again or deliver after a refund, so that needs force",
                ),
                (
                    step.kind == Kind::Step && step.is_too_old(now),
                    "its calls are too old to be recognised, and would take effect again",
                ),
            ];
            match risks.into_iter().find(|(applies, _)| *applies) {
                None => repeated.push(key.clone()),
                Some(_) if force && (is_cause || !is_handled) => repeated.push(key.clone()),
                // New code may deal with the failure, but the same code would only fail again. No code gets a withheld
                // failure.
                Some((_, risk)) if is_cause && is_same_code || step.is_withheld(&self.state) => {
                    return Err(UNSAFE_RETRY.because(format!("the step {:?} is not repeated: {risk}", step.name)));
                }
                Some(_) => {}
            }
        }
        self.decide(remedies)?;
        for (_, step) in self.steps.iter_mut().filter(|(key, _)| repeated.contains(key)) {
            step.started = step.started.filter(|_| !step.is_too_old(now));
            (step.status, step.order, step.finished) = (StepStatus::Pending, 0, None);
            // The run's error has named this step, so to undo the run is to give the step up.
            if self.state.undo == Undo::Requested && step.name == self.state.failed_step {
                step.decision = Decision::Skipped;
            }
            (step.failures, step.misses, step.child.force) = (0, 0, force && step.kind == Kind::Child);
            step.child.afresh = remedies.afresh && step.kind == Kind::Child;
            let empties_journal = step.kind == Kind::Step && runs_afresh(step);
            step.details.retries.empty_for = if empties_journal { self.state.attempts } else { 0 };
            step.details.retries.is_forced = empties_journal && force;
        }
        let state = &mut self.state;
        (state.status, state.expires, state.crashes) = (Status::Running, None, 0);
        (state.error, state.failed_step) = Default::default();
        Ok(())
    }
}
