//! Keeps a step with `once` from running again after its account was restored to an earlier time.
//!
//! `commons restore` reads the runs that it replaces, and marks the steps that had begun in them.

use super::journal::{KEPT_BY_DEFAULT, State, Status, StepError, StoredStep, decode};
use crate::api::Done;
use crate::api::runs::*;
use crate::service::rows::{ACTOR, ROWS, STATE};
use sdk::prelude::*;
use sdk::restore::{Effects, value_in, value_of};
use sdk::runtime::portable::Portable;
use std::collections::BTreeSet;

pub static RESTORED: Row<Restored> = Row::new("restored").large().expiring();

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Restored {
    at: Time,
    steps: BTreeSet<String>,
    any_step: bool,
    /// How often the replaced run had restarted. Any step before its last restart may have begun.
    restarts: u32,
}

/// What a restore notes about a run. It is stored as JSON, so no serde name may change.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub struct Begun {
    /// The value that distinguishes the run from others with its id.
    seed: String,
    is_running: bool,
    attempts: u32,
    /// The steps with `once` that may have begun.
    steps: BTreeSet<String>,
    /// Whether any step may have begun.
    any_step: bool,
    restarts: u32,
}

impl Begun {
    fn read(&mut self, row: &Portable) -> Result<()> {
        if let Some(state) = value_of(&STATE, row)?.map(decode::<Option<State>>).transpose()?.flatten() {
            // A restart changes only what follows the tilde.
            self.seed = state.seed.split('~').next().unwrap_or_default().into();
            self.is_running = state.status == Status::Running;
            self.attempts = state.attempts;
            self.restarts = self.restarts.max(state.restarts);
        } else if let Some(step) = value_in(&ROWS, row)? {
            let step: StoredStep = decode(step)?;
            self.steps.extend((step.policy.once && step.attempts > 0).then_some(step.name));
        } else if let Some(mark) = value_of(&RESTORED, row)? {
            self.steps.extend(mark.steps);
            self.any_step |= mark.any_step;
            self.restarts = self.restarts.max(mark.restarts);
        }
        Ok(())
    }
}

impl Effects for Begun {
    const NAME: &'static str = "runs";
    type Mark = MarkRestoredRequest;

    fn add(&mut self, row: &Portable) -> Result<()> {
        // A damaged row may be that of any step, and must not prevent the restore that replaces it.
        if row.entity.starts_with(PREFIX) && self.read(row).is_err() {
            self.any_step = true;
        }
        Ok(())
    }

    fn mark(entity: &str, then: &Begun, now: &Begun) -> Option<MarkRestoredRequest> {
        let any_step = now.any_step || then.is_running && then.seed != now.seed;
        let is_needed = (any_step || now.restarts > 0 || !now.steps.is_empty()) && (then.is_running || then != now);
        let steps = now.steps.iter().cloned().collect();
        is_needed.then(|| MarkRestoredRequest { entity: entity.into(), steps, any_step, restarts: now.restarts })
    }
}

pub fn mark(tx: &mut Tx, req: MarkRestoredRequest) -> Result<Done> {
    let mut mark = Restored { at: tx.now(), ..tx.get_or_default(&RESTORED)? };
    mark.steps.extend(req.steps);
    mark.any_step |= req.any_step;
    mark.restarts = mark.restarts.max(req.restarts);
    // A run that began after the restore point does not exist, but a trigger or a caller may start it again.
    let due = tx.get(&ACTOR)?.is_none().then(|| tx.now().plus(KEPT_BY_DEFAULT));
    tx.put_until(&RESTORED, &mark, due).map(|()| Done {})
}

pub fn check(view: &View, req: CheckRestoredRequest) -> Result<CheckRestoredResponse> {
    let is_named = |mark: &Restored| req.restarts == mark.restarts && mark.steps.contains(&req.step);
    let mark = view.get(&RESTORED)?.filter(|mark| mark.any_step || req.restarts < mark.restarts || is_named(mark));
    Ok(CheckRestoredResponse { restored: mark.map(|mark| mark.at) })
}

/// Deletes the mark of a run that is being deleted. The mark of a run that has not started again stays.
pub fn forget(tx: &mut Tx) -> Result<()> {
    if tx.get(&RESTORED)?.is_some() && tx.get(&super::RUN)?.is_some() { tx.delete(&RESTORED) } else { Ok(()) }
}

/// Returns the error with which the step must end instead of running.
pub async fn error_of(cx: &Cx, entity: &str, restarts: u32, step: &StoredStep) -> Result<Option<StepError>> {
    if !step.policy.once {
        return Ok(None);
    }
    let restored =
        cx.call(CheckRestoredRequest { entity: entity.into(), step: step.name.clone(), restarts }).await?.restored;
    let error = restored.map(|at| StepError {
        reason: "restored".into(),
        ..StepError::unknown(format!("the step may have run before the restore at {at}"))
    });
    // A step that already has this error gets another attempt only if its retry is forced.
    Ok(error.filter(|error| step.error.as_ref() != Some(error)))
}
