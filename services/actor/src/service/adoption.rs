//! Pins the waiting runs of a workflow after a deploy has turned pinning on.
//!
//! A run finds its version by itself when it wakes. This job only makes it tell its class sooner, so that later deploys
//! keep that version. No version is deleted until the job has ended.

use super::rows::fresh;
use crate::api::runs::*;
use sdk::prelude::*;
use sdk::{Format, JobState, Retry};
use std::time::Duration;

const JOB: &str = "adopt pins";
const RUNS_AT_ONCE: usize = 8;

/// Starts the job, in the entity of the workflow's class.
pub fn start(tx: &mut Tx) -> Result<()> {
    // Gate: adoption of pins.
    if !tx.is_active(Format::V7) {
        return Ok(());
    }
    let request = AdoptPinsRequest { name: workflow_name(tx.key()).unwrap_or_default().into() };
    let waits: Vec<_> = (0..17).map(|doublings| Duration::from_secs(1 << doublings)).collect();
    tx.start(JOB, request, Retry::after(&waits)).map(drop)
}

pub fn is_pending(tx: &Tx) -> Result<bool> {
    Ok(matches!(tx.job(JOB)?, Some(JobState::Waiting | JobState::Running)))
}

pub async fn run(job: Job, AdoptPinsRequest { name }: AdoptPinsRequest) -> Result<()> {
    job.retry_any_error();
    let cx = fresh(&job);
    let message = CallRunRequest::default().name(name.clone()).method(ADOPT_PIN.into());
    let mut request = RunsRequest::default().prefix(name + "/").status(UNFINISHED.into());
    // A run that does not answer must not keep the others from their pins.
    let mut failure = None;
    loop {
        let page = cx.call(request.clone()).await?;
        for runs in page.runs.chunks(RUNS_AT_ONCE) {
            let messages: Vec<_> = runs.iter().map(|run| message.clone().id(run.id.clone())).collect();
            let mut errors = cx.call_all(&messages).await.into_iter().filter_map(Result::err);
            failure = failure.or(errors.find(|error| !error.is(&RUN_NOT_FOUND)));
        }
        if page.cursor.is_empty() {
            return failure.map_or(Ok(()), Err);
        }
        request.cursor = page.cursor;
    }
}
