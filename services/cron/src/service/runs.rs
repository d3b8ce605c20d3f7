//! The lifecycle of a run: its start, its attempts, its retries and its entry in the history.
//!
//! Each attempt is a separate durable job. It reports its result to [`attempted`], which records it and sets a timer
//! for the retry. A run that was stored in format 3 has one durable job for all its attempts, and records only its end.

use super::rows::*;
use super::{signing, state};
use crate::api::{internal::*, *};
use sdk::prelude::*;
use sdk::{JobState, Retry};
use std::time::Duration;

/// The name of the durable job that calls the callback.
const CALL: &str = "call";
const RETRY_TIMER: &str = "retry";
/// The minimum delay before each retry of a run.
const WAITS: [Duration; 4] =
    [Duration::from_secs(5), Duration::from_secs(30), Duration::from_secs(120), Duration::from_secs(600)];
/// A run fails if its callback asks for a longer wait than this.
const WAIT_MAX: Duration = Duration::from_secs(86_400);

pub fn list(view: &View, _: RunsRequest) -> Result<RunsResponse> {
    state::need(view)?;
    let runs = view.scan(&RUNS).backwards().take(RUNS_KEPT as usize)?;
    Ok(RunsResponse { runs: runs.into_iter().map(|(_, run)| run.into_api()).collect() })
}

pub fn is_running(tx: &Tx) -> Result<bool> {
    Ok(tx.get(&ACTIVE_RUN)?.is_some() || matches!(tx.job(CALL)?, Some(JobState::Waiting | JobState::Running)))
}

/// Starts the run that was due at `fire`.
pub fn start(tx: &mut Tx, job: &mut StoredJob, fire: Time, missed: u32) -> Result<()> {
    record(tx, job, StoredRun { fire_ns: fire.0, missed, ..StoredRun::default() })?;
    let active = ActiveRun { run: job.runs, fire, attempts: 0, retries: 0 };
    tx.put(&ACTIVE_RUN, &active)?;
    start_attempt(tx, job, &active)
}

/// Adds a run to the history, and drops the oldest one if the history is full.
pub fn record(tx: &mut Tx, job: &mut StoredJob, run: StoredRun) -> Result<()> {
    job.runs += 1;
    tx.put_at(&RUNS, &job.runs, &run)?;
    if job.runs > RUNS_KEPT {
        tx.delete_at(&RUNS, &(job.runs - RUNS_KEPT))?;
    }
    Ok(())
}

fn start_attempt(tx: &mut Tx, job: &StoredJob, active: &ActiveRun) -> Result<()> {
    let ActiveRun { run, fire, attempts: attempts_before, .. } = *active;
    let (id, callback) = (tx.key().to_string(), job.callback.clone());
    let (signature, previous_signature) = signing::signatures(tx, fire)?;
    let attempt =
        AttemptRequest { id: id.clone(), run, fire, attempts_before, callback, signature, previous_signature };
    // These retries cover failures within the cluster. If the callback itself fails, `attempted` decides whether to
    // retry.
    tx.start(CALL, attempt, Retry::after(&WAITS))?.if_failed(FailedRequest { id, run, why: String::new() })
}

pub fn attempted(tx: &mut Tx, req: AttemptedRequest) -> Result<Nothing> {
    let AttemptedRequest { run, fire, attempts, code, latency_ms, is_done, error, retry_from, .. } = req;
    // The job may have been deleted, or deleted and created again, while the call was in progress.
    let active = tx.get(&ACTIVE_RUN)?.filter(|active| (active.run, active.fire) == (run, fire));
    let (Some(job), Some(active)) = (tx.get(&JOB)?, active) else { return Ok(Nothing {}) };
    let retry_at = retry_from.and_then(|from| retry_time(tx.now(), &job, &active, from));
    let status = match (is_done, retry_at) {
        (true, _) => Status::Done,
        (false, Some(_)) => Status::Running,
        (false, None) => Status::Failed,
    };
    update(tx, run, |stored| StoredRun { status, code, latency_ms, attempts, error, ..stored })?;
    match retry_at {
        Some(due) => {
            tx.put(&ACTIVE_RUN, &ActiveRun { attempts, retries: active.retries + 1, ..active })?;
            tx.set_timer(RETRY_TIMER, due, RetryRequest { id: tx.key().into() })?;
        }
        None => finish(tx, run, status)?,
    }
    Ok(Nothing {})
}

/// Returns `None` if the retries are used up, or if the retry would not come before the next run.
fn retry_time(now: Time, job: &StoredJob, active: &ActiveRun, not_before: Time) -> Option<Time> {
    let due = now.plus(*WAITS.get(active.retries as usize)?).max(not_before);
    (due <= now.plus(WAIT_MAX) && job.next_ns.is_none_or(|next| due.0 < next)).then_some(due)
}

pub fn retry(tx: &mut Tx, _: RetryRequest) -> Result<Nothing> {
    if let (Some(job), Some(active)) = (tx.get(&JOB)?, tx.get(&ACTIVE_RUN)?) {
        start_attempt(tx, &job, &active)?;
    }
    Ok(Nothing {})
}

pub fn delivered(tx: &mut Tx, req: DeliveredRequest) -> Result<Nothing> {
    let DeliveredRequest { run, code, latency_ms, attempts, .. } = req;
    update(tx, run, |stored| StoredRun { status: Status::Done, code, latency_ms, attempts, ..stored })?;
    finish(tx, run, Status::Done)?;
    Ok(Nothing {})
}

/// Ends a run whose durable job has failed for good.
pub fn failed(tx: &mut Tx, req: FailedRequest) -> Result<Nothing> {
    let error = if req.why.is_empty() { "no reason was given".into() } else { req.why };
    update(tx, req.run, |stored| StoredRun { status: Status::Failed, error, ..stored })?;
    finish(tx, req.run, Status::Failed)?;
    Ok(Nothing {})
}

/// Changes a run's entry, unless newer runs have pushed it out of the history.
fn update(tx: &mut Tx, run: i64, change: impl FnOnce(StoredRun) -> StoredRun) -> Result<()> {
    tx.get_at(&RUNS, &run)?.map_or(Ok(()), |stored| tx.put_at(&RUNS, &run, &change(stored)))
}

/// Ends a run, and pauses the job if too many runs have failed in a row.
fn finish(tx: &mut Tx, run: i64, status: Status) -> Result<()> {
    let Some(mut job) = tx.get(&JOB)?.filter(|job| run <= job.runs) else { return Ok(()) };
    if tx.get(&ACTIVE_RUN)?.is_some_and(|active| active.run == run) {
        tx.delete(&ACTIVE_RUN)?;
    }
    job.failures = if status == Status::Done { 0 } else { job.failures + 1 };
    if job.failures >= FAILURES_MAX {
        state::set_paused(tx, &mut job)?;
    }
    tx.put(&JOB, &job)
}
