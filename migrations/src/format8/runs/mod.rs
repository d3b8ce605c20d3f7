//! Actors, workflows and their unfinished runs.
//!
//! A run of 2026 was replayed under other rules, so its history may not fit its code any more. The step runs no script.
//! It only asks for a check, which the run makes at its next turn. [`review`] describes that check.

#[cfg(test)]
mod tests;

use super::functions::{STRICTER_RULES, is_of_2026};
use sdk::migration::{Step, Visit};
use sdk::{Endpoint, Read, Result, Tx};
use serde::Deserialize;
use serde_json::{Value, json};
use service_actor::internals::classes::{CLASS, WORKER};
use service_actor::internals::rows::{ROWS, STATE};
use service_actor::internals::workflow_engine::journal::{Review, STEPS_MAX};
use service_actor::internals::workflow_engine::review;
use service_actor::runs::{BeginAdoptionRequest, ReviewRunsRequest, workflow_name};
use std::collections::BTreeMap;

pub(super) const STEPS: &[Step] = &[
    Step { name: "runs of workflows", service: "actor", table: "run", run: request_check },
    Step { name: "classes of actors and workflows", service: "actor", table: "class", run: migrate_class },
];

/// The name of the timer that has the runs of a workflow checked.
const CHECK_RUNS: &str = "check runs";

pub(super) fn reviews() -> Vec<Endpoint> {
    vec![Endpoint::of::<ReviewRunsRequest>()]
}

/// The fields of a run's state that the step reads, as formats 5 to 7 stored them.
#[derive(Default, Deserialize)]
#[serde(default)]
struct OldState {
    status: String,
    edition: i32,
    /// It is absent unless the run has been cancelled with `undo`.
    undo: Option<Value>,
    /// The steps that a deploy has removed, and whose times the code still saw.
    removed: Vec<u32>,
}

/// The same for a step, a sleep or a wait.
#[derive(Default, Deserialize)]
#[serde(default)]
struct OldRow {
    name: String,
    /// It is 0 until the row has finished.
    order: u32,
    is_added: bool,
    is_lost: bool,
    /// How often each call of the step was refused in format 5. Each refusal gave the call another request id.
    refusals: BTreeMap<String, u32>,
}

fn request_check(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let mut state = tx.get_or_default(&STATE)?;
    let old = OldState::deserialize(&state.0).unwrap_or_default();
    let is_unfinished = ["running", "failed"].contains(&old.status.as_str());
    let Some(fields) = state.0.as_object_mut().filter(|_| is_unfinished && is_of_2026(old.edition)) else {
        return Ok(());
    };
    // The check clears the checkpoints of the rows, and no step runs before it.
    fields.remove("checkpoint");
    fields.insert("review".into(), json!(Review::Requested));
    if let Some(doubt) = find_doubt(tx, &old)? {
        if old.status == "running" {
            visit.stopped(review::describe_stop(tx.key(), &doubt));
        }
        fields.insert("doubt".into(), doubt.into());
    }
    tx.put(&STATE, &state)
}

/// Returns why a replay of the run could pass its check, and yet mean something else than before.
fn find_doubt(tx: &Tx, state: &OldState) -> Result<Option<String>> {
    if state.undo.is_some() {
        return Ok(Some("it was being cancelled with undo, which follows other rules now".into()));
    }
    if !state.removed.is_empty() {
        return Ok(Some("a deploy has removed steps from its history".into()));
    }
    let doubt_of = |row: OldRow| {
        // The retry of a failed run repeats its failed steps.
        let may_run_again = row.order == 0 || state.status == "failed";
        match &row.name {
            name if row.is_added => Some(format!("a deploy has added {name:?} at a place that it had passed")),
            name if row.is_lost => Some(format!("its wait {name:?} has lost a race, and would now take a signal")),
            name if may_run_again && !row.refusals.is_empty() => {
                Some(format!("the step {name:?} would make its calls under other request ids"))
            }
            _ => None,
        }
    };
    let rows = tx.scan(&ROWS).take(STEPS_MAX)?;
    Ok(rows.iter().filter_map(|(_, row)| OldRow::deserialize(&row.0).ok()).find_map(doubt_of))
}

fn migrate_class(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let Some(class) = tx.get(&CLASS)?.map(|record| record.shown) else { return Ok(()) };
    let has_stricter_rules = is_of_2026(class.reserved) && class.runtime != WORKER;
    let Some(workflow) = workflow_name(&class.name) else {
        if has_stricter_rules {
            visit.changed(format!(
                "The actor class {} {STRICTER_RULES}. A message fails if it stores a value that JSON changes, such as \
                 a Date, or changes a field outside the state.",
                class.name
            ));
        }
        return Ok(());
    };
    if has_stricter_rules {
        visit.changed(format!(
            "The workflow {workflow} {STRICTER_RULES}. A run fails if a step returns a value that JSON changes, such \
             as a Date, or if it waits for a signal that still has an open wait. A deploy moves no run."
        ));
    }
    // A version of 2027 can have runs of 2026 too.
    tx.set_timer(CHECK_RUNS, tx.now(), BeginAdoptionRequest { entity: tx.key().into() })
}
