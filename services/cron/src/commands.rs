//! Jobs, and when they run. To fire is one commit: the next time, the run's record and the call that is to be made stand in it.

use super::api::*;
use super::rows::*;
use sdk::Retry;
use sdk::fetch::Url;
use sdk::hex;
use sdk::prelude::*;
use sdk::schedule::Schedule;
use std::time::Duration;

/// The timer of the next run.
const TIMER: &str = "fire";
/// The call of a run.
pub const CALL: &str = "call";
/// A run that could not be in time is made up for this much later at most.
const CATCH_UP_NS: i64 = 3_600_000_000_000;
/// Between the calls of a run that fails.
const WAITS: [Duration; 4] =
    [Duration::from_secs(5), Duration::from_secs(30), Duration::from_secs(120), Duration::from_secs(600)];

pub fn schedule(tx: &mut Tx, req: ScheduleRequest) -> Result<ScheduleResponse> {
    let ScheduleRequest { name, description, interval, callback, .. } = req;
    let parsed = Schedule::parse(&interval).map_err(|why| BAD_INTERVAL.because(format!("invalid interval: {why}")))?;
    Url::parse(&callback).map_err(|why| BAD_CALLBACK.because(format!("invalid callback: {why}")))?;
    if tx.get(&JOB)?.is_some() {
        return Err(ALREADY_EXISTS.because("job already exists"));
    }
    let (since_ns, next_ns) = (tx.now().0, None);
    let mut job =
        Kept { name, description, interval, callback, since_ns, next_ns, paused: false, failures: 0, runs: 0 };
    plan(tx, &mut job, parsed.next(tx.now()))?;
    tx.put(&JOB, &job)?;
    let secret = secret(tx);
    Ok(ScheduleResponse { job: job.shown(tx.key()), secret: hex(&secret) })
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    tx.delete_all()?;
    Ok(DeleteResponse {})
}

/// Every job, by id.
pub fn jobs() -> Listing<JobsRequest, Kept> {
    Listing::of(&JOB, |id, kept, _| Some(kept.shown(id)))
}

pub fn runs(view: &View, _: RunsRequest) -> Result<RunsResponse> {
    view.need(&JOB, NOT_FOUND, "there is no such job")?;
    let runs = view.scan(&RUNS).backwards().take(RUNS_KEPT as usize)?;
    Ok(RunsResponse { runs: runs.into_iter().map(|(_, run)| run.shown()).collect() })
}

pub fn trigger(tx: &mut Tx, _: TriggerRequest) -> Result<TriggerResponse> {
    let mut job = tx.need(&JOB, NOT_FOUND, "there is no such job")?;
    if is_running(tx)? {
        return Err(STILL_RUNNING.because("the last run has not ended"));
    }
    let fire = tx.now();
    run(tx, &mut job, fire, 0, None)?;
    tx.put(&JOB, &job)?;
    Ok(TriggerResponse { fire })
}

pub fn pause(tx: &mut Tx, _: PauseRequest) -> Result<PauseResponse> {
    let mut job = tx.need(&JOB, NOT_FOUND, "there is no such job")?;
    hold(tx, &mut job)?;
    tx.put(&JOB, &job)?;
    Ok(PauseResponse { job: job.shown(tx.key()) })
}

pub fn resume(tx: &mut Tx, _: ResumeRequest) -> Result<ResumeResponse> {
    let mut job = tx.need(&JOB, NOT_FOUND, "there is no such job")?;
    if job.paused {
        (job.paused, job.failures, job.since_ns) = (false, 0, tx.now().0);
        let next = parsed(&job)?.next(tx.now());
        plan(tx, &mut job, next)?;
        tx.put(&JOB, &job)?;
    }
    Ok(ResumeResponse { job: job.shown(tx.key()) })
}

/// The timer's.
pub fn fire(tx: &mut Tx, _: FireRequest) -> Result<Nothing> {
    let Some(mut job) = tx.get(&JOB)?.filter(|job| !job.paused) else { return Ok(Nothing {}) };
    let now = tx.now();
    let missed = parsed(&job)?.missed(wire::Rfc3339(job.since_ns), now);
    if let Some(latest) = missed.latest {
        job.since_ns = latest.0;
        let before = missed.count.saturating_sub(1);
        if latest.0 < now.0.saturating_sub(CATCH_UP_NS) {
            record(tx, &mut job, KeptRun { missed: before, ..ended(latest, Status::Missed) })?;
        } else if is_running(tx)? {
            record(tx, &mut job, KeptRun { missed: before, ..ended(latest, Status::Skipped) })?;
        } else {
            run(tx, &mut job, latest, before, missed.next)?;
        }
    }
    plan(tx, &mut job, missed.next)?;
    tx.put(&JOB, &job)?;
    Ok(Nothing {})
}

pub fn delivered(tx: &mut Tx, req: DeliveredRequest) -> Result<Nothing> {
    let DeliveredRequest { run, code, latency_ms, attempts, .. } = req;
    // Deleted meanwhile, or so long ago that it is forgotten.
    let (Some(mut job), Some(kept)) = (tx.get(&JOB)?, tx.get_at(&RUNS, &run)?) else { return Ok(Nothing {}) };
    tx.put_at(&RUNS, &run, &KeptRun { status: Status::Done, code, latency_ms, attempts, ..kept })?;
    job.failures = 0;
    tx.put(&JOB, &job)?;
    Ok(Nothing {})
}

pub fn failed(tx: &mut Tx, req: FailedRequest) -> Result<Nothing> {
    let (Some(mut job), Some(kept)) = (tx.get(&JOB)?, tx.get_at(&RUNS, &req.run)?) else { return Ok(Nothing {}) };
    let error = if req.why.is_empty() { "no reason was given".into() } else { req.why };
    tx.put_at(&RUNS, &req.run, &KeptRun { status: Status::Failed, error, ..kept })?;
    job.failures += 1;
    if job.failures >= FAILURES_MAX {
        hold(tx, &mut job)?;
    }
    tx.put(&JOB, &job)?;
    Ok(Nothing {})
}

/// What receivers check signatures with: the cluster's own and this job's, kept nowhere.
pub fn secret(tx: &Tx) -> [u8; 32] {
    tx.keyed_digest(b"cron")
}

/// Begins a run; one that fails is tried again until the next is due.
fn run(tx: &mut Tx, job: &mut Kept, fire: Time, missed: u32, next: Option<Time>) -> Result<()> {
    record(tx, job, KeptRun { fire_ns: fire.0, missed, ..KeptRun::default() })?;
    let left = next.map_or(Duration::MAX, |next| tx.now().until(next));
    let mut spent = Duration::ZERO;
    let within = |wait: &&Duration| {
        spent += **wait;
        spent < left
    };
    let waits: Vec<Duration> = WAITS.iter().take_while(within).copied().collect();
    let (id, run) = (tx.key().to_string(), job.runs);
    let signature = hex(&super::deliver::sign(&secret(tx), &id, fire));
    let call = DeliverRequest { id: id.clone(), run, fire, callback: job.callback.clone(), signature };
    tx.start(CALL, call, Retry::after(&waits))?.if_failed(FailedRequest { id, run, why: String::new() })
}

fn record(tx: &mut Tx, job: &mut Kept, run: KeptRun) -> Result<()> {
    job.runs += 1;
    tx.put_at(&RUNS, &job.runs, &run)?;
    if job.runs > RUNS_KEPT {
        tx.delete_at(&RUNS, &(job.runs - RUNS_KEPT))?;
    }
    Ok(())
}

fn ended(fire: Time, status: Status) -> KeptRun {
    KeptRun { fire_ns: fire.0, status, ..KeptRun::default() }
}

fn is_running(tx: &Tx) -> Result<bool> {
    Ok(matches!(tx.job(CALL)?, Some(sdk::JobState::Waiting | sdk::JobState::Running)))
}

fn hold(tx: &mut Tx, job: &mut Kept) -> Result<()> {
    job.paused = true;
    plan(tx, job, None)
}

/// Sets the timer of the next run.
fn plan(tx: &mut Tx, job: &mut Kept, next: Option<Time>) -> Result<()> {
    job.next_ns = next.map(|next| next.0);
    match next {
        Some(next) => tx.set_timer(TIMER, next, FireRequest { id: tx.key().into() }),
        None => tx.cancel_timer(TIMER),
    }
}

fn parsed(job: &Kept) -> Result<Schedule> {
    Schedule::parse(&job.interval).map_err(|why| BAD_INTERVAL.because(format!("invalid interval: {why}")))
}
