//! Shows a run's journal in the types of the API.

use super::journal::*;
use super::name_and_id;
use crate::api::runs::*;

/// Returns a run's entity as `NAME/ID`.
fn run_name(entity: &str) -> String {
    workflow_name(entity).unwrap_or_default().into()
}

impl Journal {
    pub fn summary(&self, entity: &str) -> Run {
        let ((name, id), State { status, error, created, updated, expires, .. }) = (name_and_id(entity), &self.state);
        let run = Run::default().name(name.into()).id(id.into()).status(word(status)).error(error.clone());
        let run = run.version(self.state.version).parent(run_name(&self.state.parent.entity));
        let reason = if self.is_stopped() { NEEDS_REVIEW } else { "" };
        run.created(*created).updated(*updated).expires(*expires).failing(self.failing()).reason(reason.into())
    }

    pub fn show(self, entity: &str) -> StatusResponse {
        let (Run { name, id, status, error, created, updated, expires, version, parent, reason, .. }, is_running) =
            (self.summary(entity), self.is_running());
        let warnings = self.warnings();
        let is_unfinished = self.is_unfinished();
        let is_undo_stored = self.state.status == Status::Failed && self.state.undo == Undo::Requested;
        let mut steps: Vec<StoredStep> = self.steps.into_values().collect();
        steps.sort_by_key(|step| step.position);
        let shown = |step: StoredStep| {
            let is_active = step.status == StepStatus::Running || step.is_running_child();
            let is_cancelled =
                step.is_cancelled(&self.state) || step.error.as_ref().is_some_and(StepError::is_of_cancelled_child);
            let is_abandoned =
                !is_unfinished && step.order == 0 && !is_active || is_cancelled && step.status == StepStatus::Failed;
            Step {
                name: step.name,
                kind: word(step.kind),
                status: word(if is_abandoned { StepStatus::Cancelled } else { step.status }),
                attempts: step.attempts,
                result: step.result,
                error: step.error.map(|error| error.message).unwrap_or_default(),
                started: step.started,
                finished: step.finished,
                due: step.due.filter(|_| is_running),
                child: run_name(&step.child.entity),
            }
        };
        let steps = steps.into_iter().map(shown).collect();
        let State { input, result, signals, undo, restarts, .. } = self.state;
        let (signals, cancelling) =
            (signals.into_iter().map(|one| one.0).collect(), undo != Undo::None && is_running || is_undo_stored);
        StatusResponse {
            name,
            id,
            status,
            input,
            result,
            error,
            created,
            updated,
            expires,
            steps,
            signals,
            warnings,
            version,
            parent,
            restarts,
            cancelling,
            reason,
        }
    }
}
