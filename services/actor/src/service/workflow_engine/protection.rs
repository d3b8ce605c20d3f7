//! Extends the request ids of the unfinished steps of a failed run that does not expire, so that a retry at any time
//! repeats none of their writes.

use super::journal::{Journal, Kind, Status, StepStatus, StoredStep, word};
use super::messages::{Args, PROTECTED};
use super::step;
use crate::api::protection::ExtendStepsRequest;
use crate::api::runs::*;
use crate::api::*;
use crate::service::rows::fresh;
use crate::service::{inbox, protection};
use sdk::prelude::*;
use serde_json::json;
use std::time::Duration;

/// A failed attempt extends its own ids unless it is cut off, and they last for a week even then.
const FIRST_AFTER: Duration = Duration::from_secs(86_400);

/// Begins or ends the extensions, as the run's new summary requires.
pub fn follow(tx: &mut Tx, summary: Option<&Run>) -> Result<()> {
    match summary {
        Some(run) if run.expires.is_none() && run.status == word(Status::Failed) => {
            protection::begin(tx, protection::RUN, FIRST_AFTER)
        }
        _ => protection::end(tx, protection::RUN),
    }
}

fn may_be_repeated(step: &StoredStep) -> bool {
    step.kind == Kind::Step && step.attempts > 0 && ![StepStatus::Completed, StepStatus::Running].contains(&step.status)
}

pub async fn extend(job: Job, ExtendStepsRequest { entity }: ExtendStepsRequest) -> Result<()> {
    job.retry_any_error();
    let journal = Journal::decode(job.call(ReadRunRequest::default().entity(entity.clone())).await?)?;
    let (journal, now) = (journal.unwrap_or_default(), job.node_context().now());
    let (mut attempts, mut earliest) = (vec![], None);
    for row in journal.steps.values().filter(|row| may_be_repeated(row) && !row.is_too_old(now)) {
        let last = RunStepRequest::default().entity(entity.clone()).id(row.attempt.clone()).step(row.name.clone());
        let Some(until) = step::retain(&fresh(&job), &journal, row, &last).await else {
            return Err(wire::error::reasons::SETTLING.refuse("the request ids of a step could not be extended"));
        };
        earliest.get_or_insert(until);
        attempts.push(&row.attempt);
    }
    let Some(due) = earliest else { return Ok(()) };
    let args = Args { value: Json(json!(attempts)), due, ..Args::default() };
    let message = Message::default().method(PROTECTED.into()).args(Json(json!(args)));
    fresh(&job)
        .call(DeliverRequest::default().entity(entity).message(message).chain(inbox::new_chain()))
        .await
        .map(drop)
}

impl Journal {
    /// Records an extension, except for the steps that have had another attempt since.
    pub fn record_protection(&mut self, attempts: Vec<String>, until: Time) {
        for step in self.steps.values_mut().filter(|step| may_be_repeated(step) && attempts.contains(&step.attempt)) {
            step.details.repeatable_until = Some(until);
        }
    }
}
