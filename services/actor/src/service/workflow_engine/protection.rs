//! Extends the request ids of the unfinished steps of a failed run that does not expire, so that a retry at any time
//! repeats none of their writes.

use super::journal::{Journal, Kind, STEPS_MAX, Status, StepStatus, StoredStep, word};
use super::messages::{Args, PROTECTED};
use super::step;
use crate::api::runs::*;
use crate::api::*;
use crate::service::rows::{ROWS, STATE};
use crate::service::{inbox, protection};
use sdk::prelude::*;
use sdk::retain::scheduler::Ids;
use serde_json::json;
use std::time::Duration;

/// A failed attempt extends its own ids unless it is cut off, and they last for a week even then.
const FIRST_AFTER: Duration = Duration::from_secs(86_400);

/// Begins or ends the extensions, as the run's new summary requires.
pub fn follow(tx: &mut Tx, summary: Option<&Run>) -> Result<()> {
    match summary {
        Some(run) if run.expires.is_none() && run.status == word(Status::Failed) => {
            protection::begin(tx, protection::RUN, tx.now().plus(FIRST_AFTER))
        }
        _ => protection::end(tx, protection::RUN),
    }
}

fn may_be_repeated(step: &StoredStep) -> bool {
    step.kind == Kind::Step && step.attempts > 0 && ![StepStatus::Completed, StepStatus::Running].contains(&step.status)
}

/// Returns the run's journal with only the steps that could still be repeated at `time`.
fn repeatable_steps(tx: &Tx, time: Time) -> Result<Journal> {
    let rows = tx.scan(&ROWS).take(STEPS_MAX)?.into_iter().map(|(_, row)| row).collect();
    let mut journal = Journal::decode(StoredRun { state: tx.get_or_default(&STATE)?, rows })?.unwrap_or_default();
    journal.steps.retain(|_, row| may_be_repeated(row) && !row.is_too_old(time));
    Ok(journal)
}

pub fn ids(tx: &Tx) -> Result<Option<Ids>> {
    let journal = repeatable_steps(tx, tx.now())?;
    let entities: Vec<_> = journal.steps.values().map(|row| step::journal_of(tx.key(), &journal, row)).collect();
    Ok((!entities.is_empty()).then(|| Ids { entities, ..Ids::default() }))
}

/// Tells the run of an extension. That takes a message, because only a turn may change the run's rows.
pub fn record(tx: &mut Tx, began: Time) -> Result<()> {
    let attempts = Vec::from_iter(repeatable_steps(tx, began)?.steps.into_values().map(|row| row.attempt));
    let args = Args { value: Json(json!(attempts)), due: step::repeatable_until(began), ..Args::default() };
    let message = Message::default().method(PROTECTED.into()).args(Json(json!(args)));
    let request = DeliverRequest::default().entity(tx.key().into()).message(message).chain(inbox::new_chain());
    inbox::deliver(tx, request).map(drop)
}

impl Journal {
    /// Records an extension, except for the steps that have had another attempt since.
    pub fn record_protection(&mut self, attempts: Vec<String>, until: Time) {
        for step in self.steps.values_mut().filter(|step| may_be_repeated(step) && attempts.contains(&step.attempt)) {
            step.details.repeatable_until = Some(until);
        }
    }
}
