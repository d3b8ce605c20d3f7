//! The commands that manage jobs and decide when they run.
//!
//! A firing is one commit. It holds the time of the next run, the new entry in the history and the call to be made.

use super::rows::*;
use super::state::{need, set_next, set_paused};
use super::{content, runs, signing};
use crate::api::{internal::Content, *};
use sdk::fetch::Url;
use sdk::prelude::*;
use sdk::schedule::Schedule;
use std::time::Duration;

/// The longest delay after which a recurring run that could not start on time is still started.
const CATCH_UP: Duration = Duration::from_secs(3600);
/// The prefix of a one-off job's `interval`. The time of the run follows the prefix.
const ONE_OFF_PREFIX: &str = "@at ";
/// How long a one-off run waits if a triggered run is still in progress.
const POSTPONEMENT: Duration = Duration::from_secs(10);

pub fn schedule(tx: &mut Tx, req: ScheduleRequest) -> Result<ScheduleResponse> {
    let schedule = parse(&req.interval)?;
    let job = insert(tx, req, schedule.next(tx.now()))?;
    with_secret(tx, job)
}

pub fn create(tx: &mut Tx, req: CreateRequest) -> Result<ScheduleResponse> {
    let CreateRequest { id, name, description, interval, at, callback, method, headers, body } = req;
    let (first, interval) = match (interval.trim().is_empty(), at) {
        (true, None) => return Err(MISSING_FIELD.because("missing interval or at")),
        (false, Some(_)) => return Err(BAD_TIME.because("give interval or at, not both")),
        (false, None) => (parse(&interval)?.next(tx.now()), interval),
        (true, Some(at)) if at.plus(CATCH_UP) < tx.now() => {
            return Err(BAD_TIME.because(format!("at: {at} is more than an hour in the past")));
        }
        (true, Some(at)) => {
            tx.put(&ONE_OFF, &at)?;
            (Some(at), format!("{ONE_OFF_PREFIX}{at}"))
        }
    };
    let job = insert(tx, ScheduleRequest { id, name, description, interval, callback }, first)?;
    content::store(tx, &content::validate(&job.callback, Content { method, headers, body })?)?;
    // A random salt keeps the job from inheriting the secret of a deleted job with the same id.
    signing::rotate(tx, Duration::ZERO)?;
    with_secret(tx, job)
}

fn insert(tx: &mut Tx, req: ScheduleRequest, first: Option<Time>) -> Result<StoredJob> {
    let ScheduleRequest { name, description, interval, callback, .. } = req;
    Url::parse(&callback).map_err(|why| BAD_CALLBACK.because(format!("invalid callback: {why}")))?;
    if tx.get(&JOB)?.is_some() {
        return Err(ALREADY_EXISTS.because("job already exists"));
    }
    let (since_ns, next_ns) = (tx.now().0, None);
    let mut job =
        StoredJob { name, description, interval, callback, since_ns, next_ns, paused: false, failures: 0, runs: 0 };
    set_next(tx, &mut job, first)?;
    tx.put(&JOB, &job)?;
    Ok(job)
}

pub fn rotate_secret(tx: &mut Tx, req: RotateSecretRequest) -> Result<ScheduleResponse> {
    let job = need(tx)?;
    signing::rotate(tx, Duration::from_secs(req.overlap_seconds.unsigned_abs()))?;
    with_secret(tx, job)
}

fn with_secret(tx: &Tx, job: StoredJob) -> Result<ScheduleResponse> {
    Ok(ScheduleResponse { job: job.into_api(tx.key()), secret: signing::secret(tx)? })
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    tx.delete_all()?;
    Ok(DeleteResponse {})
}

/// Lists the jobs in the order of their ids.
pub fn jobs() -> Listing<JobsRequest, StoredJob> {
    Listing::of(&JOB, |id, job, _| Some(job.into_api(id)))
}

pub fn trigger(tx: &mut Tx, _: TriggerRequest) -> Result<TriggerResponse> {
    let mut job = need(tx)?;
    if runs::is_running(tx)? {
        return Err(STILL_RUNNING.because("the previous run has not finished"));
    }
    let fire = tx.now();
    runs::start(tx, &mut job, fire, 0)?;
    tx.put(&JOB, &job)?;
    Ok(TriggerResponse { fire })
}

pub fn pause(tx: &mut Tx, _: PauseRequest) -> Result<PauseResponse> {
    let mut job = need(tx)?;
    set_paused(tx, &mut job)?;
    tx.put(&JOB, &job)?;
    Ok(PauseResponse { job: job.into_api(tx.key()) })
}

pub fn resume(tx: &mut Tx, _: ResumeRequest) -> Result<ResumeResponse> {
    let mut job = need(tx)?;
    if job.paused {
        (job.paused, job.failures, job.since_ns) = (false, 0, tx.now().0);
        let next = if is_one_off(&job) { tx.get(&ONE_OFF)? } else { parse(&job.interval)?.next(tx.now()) };
        set_next(tx, &mut job, next)?;
        tx.put(&JOB, &job)?;
    }
    Ok(ResumeResponse { job: job.into_api(tx.key()) })
}

/// Starts the run that is due. The job's timer sends this request.
pub fn fire(tx: &mut Tx, _: FireRequest) -> Result<Nothing> {
    let Some(mut job) = tx.get(&JOB)?.filter(|job| !job.paused) else { return Ok(Nothing {}) };
    let next = if is_one_off(&job) { fire_one_off(tx, &mut job)? } else { fire_recurring(tx, &mut job)? };
    set_next(tx, &mut job, next)?;
    tx.put(&JOB, &job)?;
    Ok(Nothing {})
}

/// Returns the time of the next run.
fn fire_recurring(tx: &mut Tx, job: &mut StoredJob) -> Result<Option<Time>> {
    let missed = parse(&job.interval)?.missed(Time(job.since_ns), tx.now());
    if let Some(latest) = missed.latest {
        job.since_ns = latest.0;
        let before = missed.count.saturating_sub(1);
        let not_run = |status| StoredRun { fire_ns: latest.0, status, missed: before, ..StoredRun::default() };
        if latest.plus(CATCH_UP) < tx.now() {
            runs::record(tx, job, not_run(Status::Missed))?;
        } else if runs::is_running(tx)? {
            runs::record(tx, job, not_run(Status::Skipped))?;
        } else {
            runs::start(tx, job, latest, before)?;
        }
    }
    Ok(missed.next)
}

/// Starts the run of a one-off job. Such a job has no later run, so this run is never skipped, however late it is.
/// Returns the time at which to try again if another run is still in progress.
fn fire_one_off(tx: &mut Tx, job: &mut StoredJob) -> Result<Option<Time>> {
    let Some(at) = tx.get(&ONE_OFF)? else { return Ok(None) };
    if runs::is_running(tx)? {
        return Ok(Some(tx.now().plus(POSTPONEMENT)));
    }
    tx.delete(&ONE_OFF)?;
    runs::start(tx, job, at, 0)?;
    Ok(None)
}

fn is_one_off(job: &StoredJob) -> bool {
    job.interval.starts_with(ONE_OFF_PREFIX)
}

fn parse(interval: &str) -> Result<Schedule> {
    Schedule::parse(interval).map_err(|why| BAD_INTERVAL.because(format!("invalid interval: {why}")))
}
