//! Has the migrated runs of a workflow [checked](super::workflow_engine::review), a few at a time.
//!
//! A run makes its check by itself when it wakes. This job only brings that forward, so that the run is pinned before
//! the next deploy, or is seen to have stopped.

use super::rows::fresh;
use crate::api::Done;
use crate::api::runs::*;
use sdk::Retry;
use sdk::prelude::*;
use std::time::Duration;

const JOB: &str = "adopt pins";
const RUNS_AT_ONCE: usize = 8;

/// Starts the job. A migration sets a timer for this command in the entity of each workflow's class.
pub fn begin(tx: &mut Tx, _: BeginAdoptionRequest) -> Result<Done> {
    let request = AdoptPinsRequest { name: workflow_name(tx.key()).unwrap_or_default().into() };
    let backoff = sdk::Backoff::new(Duration::from_secs(1), 2, Duration::MAX);
    tx.start(JOB, request, Retry::backing_off(backoff, 17)).map(|_| Done {})
}

pub async fn run(job: Job, AdoptPinsRequest { name }: AdoptPinsRequest) -> Result<()> {
    job.retry_any_error();
    let cx = fresh(&job);
    let message = CallRunRequest::default().name(name.clone()).method(ADOPT_PIN.into());
    let mut request = RunsRequest::default().prefix(name + "/").status("running".into());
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
