//! The internal commands that change a job's state and launch its attempts. Each event names its attempt, and events of
//! an attempt that has been superseded are rejected. Timers store events as JSON, so the name of the field
//! `JobRequest::word` and the variant names of `JobEvent` are part of the stored format.

use super::failure::{Cause, Declarations, Failure};
use super::row::{JobState, Row, Step, Stored};
use super::{JOB_CALLS_KEPT, JOB_UNKNOWN, LAUNCHES_MAX, work};
use crate::retain::scheduler;
use crate::runtime::{JobFn, Run, Timer};
use crate::send::Envelope;
use crate::{Read, Request, Result, Time, Tx, section};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::{decode, encode, kind};
use wire::{Bytes, Endpoint, Key, Reason, error::reasons};

/// An attempt that has not renewed its lease for this long is considered dead.
pub(super) const LEASE: Duration = Duration::from_secs(10);
/// What a [`JobEvent::Renew`] with the code [`LONG_LEASE_CODE`] adds to the lease.
pub(super) const LEASE_EXTENSION: Duration = Duration::from_secs(20);
pub(super) const LONG_LEASE_CODE: u16 = 1;

/// A mark among the steps of a row: the job was woken during the running attempt.
const WOKEN: &str = "~woken";
/// A mark among the steps of a [`JobResponse`]: no earlier attempt can have had an effect.
pub(super) const UNTOUCHED: &str = "~untouched";

/// The delay of the next attempt if the account was blocked. Within this time the group's leader learns of that too,
/// and from then on it holds the job's timer.
const BLOCKED_WAIT: Duration = Duration::from_secs(1);
/// The `code` of a [`JobEvent::Dispatch`] that follows such an attempt.
const BLOCKED_CODE: u16 = 403;
/// The `code` of a [`JobEvent::Dispatch`] of the job that extends request ids.
const EXTENSION_CODE: u16 = 2;

/// The most bytes of an error message that are stored.
const WHY_BYTES_MAX: usize = 1024;

/// The attempt is over: another one has begun, or the job was cancelled.
pub(super) const OVER: Reason = Reason::conflict("job_attempt_over");

/// One event of one attempt.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JobRequest {
    pub entity: String,
    pub name: String,
    pub id: String,
    pub attempt: u32,
    pub word: JobEvent,
    /// The name of the step, for an event about a step.
    pub step: String,
    /// The result of a step that has ended, or the `Failure` of an attempt that has failed.
    pub result: Bytes,
    /// The attempt's error, which is empty on success.
    pub error: String,
    pub code: u16,
}

/// An event in the life of a job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum JobEvent {
    /// The job's timer has fired, so the next attempt is due.
    #[default]
    Dispatch,
    /// The attempt begins.
    Begin,
    /// The attempt renews its lease.
    Renew,
    /// A step is about to run its external effect.
    StepBegun,
    /// The step's external effect certainly did not happen.
    StepNot,
    StepEnded,
    /// The attempt ended.
    Ended,
}

/// The job's request and journal, for an attempt that begins.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JobResponse {
    pub endpoint: String,
    pub body: Bytes,
    /// Steps that were begun before, with the results of those that ended.
    pub steps: Vec<(String, Option<Bytes>)>,
    pub failures: u32,
}

/// An attempt to be launched.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WorkRequest {
    pub entity: String,
    pub name: String,
    pub id: String,
    pub attempt: u32,
}

/// The empty reply to a [`WorkRequest`].
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct WorkResponse {}

impl Request for JobRequest {
    type Response = JobResponse;
    type Kind = kind::Command;
    // This is a placeholder. Every service with jobs has this endpoint, and `of` fills in the service's name.
    const SERVICE: &'static str = "~";
    const ENDPOINT: &'static str = "~Job";
    const KEY: &'static str = "entity";
    const INTERNAL: bool = true;

    fn key(&self) -> Key {
        Key::of(&self.entity)
    }
}

impl Request for WorkRequest {
    type Response = WorkResponse;
    type Kind = kind::Handler;
    const SERVICE: &'static str = "~";
    const ENDPOINT: &'static str = "~Work";
    const INTERNAL: bool = true;
}

/// Returns the endpoint of `R`, with `service` in place of its placeholder service name.
pub(super) fn of<R: Request>(service: &'static str) -> Endpoint {
    let mut endpoint = Endpoint::of::<R>();
    endpoint.service = service;
    endpoint
}

/// Returns the two internal endpoints that a service needs to run `jobs`: one handles events and one runs attempts.
pub(crate) fn add(service: &'static str, jobs: Vec<(Endpoint, Arc<JobFn>)>) -> [(Endpoint, Run); 2] {
    let jobs: Arc<[_]> = jobs.into();
    let work = move |cx, body: bytes::Bytes| -> futures::future::BoxFuture<'static, Result<Vec<u8>>> {
        let jobs = jobs.clone();
        Box::pin(async move {
            work::work(cx, service, decode(&body)?, &jobs).await?;
            encode(&WorkResponse {})
        })
    };
    let handle_event = |tx: &mut Tx, body: &[u8]| encode(&handle_event(tx, decode(body)?)?);
    [
        (of::<JobRequest>(service), Run::Command(Arc::new(handle_event))),
        (of::<WorkRequest>(service), Run::Handler(Arc::new(work))),
    ]
}

/// Returns the name of the timer that launches the attempts of the job `name`.
pub(super) fn timer(name: &str) -> String {
    format!("~job/{name}")
}

/// Schedules the next attempt for `at`. Renewing the lease postpones it.
pub(super) fn dispatch_at(tx: &mut Tx, name: &str, row: &Row, at: Time) -> Result<()> {
    let code = if row.job.endpoint == scheduler::JOB_ENDPOINT { EXTENSION_CODE } else { 0 };
    set_dispatch(tx, name, row, at, code)
}

/// Returns whether this is the timer of a job whose last attempt ended because its account was blocked.
#[doc(hidden)]
pub fn waits_for_account(timer: &Timer) -> bool {
    is_dispatch_with(timer, BLOCKED_CODE)
}

/// Returns whether this is the timer of the job that extends request ids, which would expire if it waited.
#[doc(hidden)]
pub fn extends_request_ids(timer: &Timer) -> bool {
    is_dispatch_with(timer, EXTENSION_CODE)
}

fn is_dispatch_with(timer: &Timer, code: u16) -> bool {
    timer.endpoint == JobRequest::ENDPOINT
        && serde_json::from_slice::<JobRequest>(&timer.body.0).is_ok_and(|event| event.code == code)
}

fn set_dispatch(tx: &mut Tx, name: &str, row: &Row, at: Time, code: u16) -> Result<()> {
    let (entity, id) = (tx.key().to_string(), row.id.clone());
    let word =
        JobRequest { entity, name: section::qualify(tx.section_name(), name), id, code, ..JobRequest::default() };
    let body = serde_json::to_vec(&word).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
    tx.set_raw_timer(&timer(name), at, JobRequest::ENDPOINT, body)
}

fn handle_event(tx: &mut Tx, mut event: JobRequest) -> Result<JobResponse> {
    let qualified = std::mem::take(&mut event.name);
    let (section, name) = section::split(qualified.as_bytes()).unwrap_or(("", qualified.as_bytes()));
    event.name = String::from_utf8_lossy(name).into();
    apply_event(&mut tx.section(section), event)
}

fn apply_event(tx: &mut Tx, event: JobRequest) -> Result<JobResponse> {
    let over = || OVER.because("this attempt is over");
    let mut row = Row::read(tx, &event.name)?.filter(|row| row.id == event.id).ok_or_else(over)?;
    if event.word == JobEvent::Dispatch {
        return dispatch(tx, event, row).map(|()| JobResponse::default());
    }
    if row.launches != event.attempt || row.state != JobState::Running {
        return Err(over());
    }
    match event.word {
        JobEvent::Begin | JobEvent::Renew => {
            let lease = if event.code == LONG_LEASE_CODE { LEASE + LEASE_EXTENSION } else { LEASE };
            // A renewal that arrives late must not shorten a long lease.
            let ends = tx.timer(&timer(&event.name))?.unwrap_or_default();
            let ends = ends.clamp(tx.now().plus(lease), tx.now().plus(LEASE + LEASE_EXTENSION));
            dispatch_at(tx, &event.name, &row, ends)?;
            if event.word == JobEvent::Begin {
                row.begun += 1;
                row.write(tx, &event.name)?;
                return Ok(response(row));
            }
        }
        JobEvent::StepBegun => drop(row.steps.insert(event.step, Step::Begun)),
        JobEvent::StepNot => drop(row.steps.remove(&event.step)),
        JobEvent::StepEnded => drop(row.steps.insert(event.step, Step::Ended(event.result))),
        JobEvent::Ended if event.result.0.is_empty() => {
            tx.cancel_job(&event.name)?;
            return Ok(JobResponse::default());
        }
        JobEvent::Ended => {
            let failure =
                serde_json::from_slice(&event.result.0).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
            failed(tx, &event.name, &mut row, failure, event.error)?;
        }
        JobEvent::Dispatch => unreachable!("Dispatch is handled before this match"),
    }
    if event.word != JobEvent::Renew {
        row.write(tx, &event.name)?;
    }
    Ok(JobResponse::default())
}

/// See [`Tx::wake_job`].
pub(super) fn wake(tx: &mut Tx, name: &str) -> Result<()> {
    let Some(mut row) = Row::read(tx, name)? else { return Ok(()) };
    match row.state {
        JobState::Waiting if row.last_error.is_empty() => dispatch_at(tx, name, &row, tx.now()),
        JobState::Running if !row.steps.contains_key(WOKEN) => {
            row.steps.insert(WOKEN.into(), Step::Begun);
            row.write(tx, name)
        }
        _ => Ok(()),
    }
}

fn response(mut row: Row) -> JobResponse {
    if row.launches > 1 && row.begun == 1 {
        row.steps.insert(UNTOUCHED.into(), Step::Begun);
    }
    let step = |(name, step)| match step {
        Step::Begun => (name, None),
        Step::Ended(result) => (name, Some(result)),
    };
    let Stored { endpoint, body } = row.job;
    JobResponse { endpoint, body, steps: row.steps.into_iter().map(step).collect(), failures: row.failures }
}

/// Handles the job's timer, which fires when the next attempt is due or the running attempt's lease has expired.
fn dispatch(tx: &mut Tx, event: JobRequest, mut row: Row) -> Result<()> {
    if matches!(row.state, JobState::Failed(_) | JobState::Unknown(_)) {
        return Ok(());
    }
    if row.begun >= LAUNCHES_MAX {
        let why = format!("{LAUNCHES_MAX} attempts, the last of which: {}", row.last_error);
        return end(tx, &event.name, &mut row, JobState::Failed(why));
    }
    let since = row.since.filter(|_| row.begun > 0).unwrap_or(tx.now());
    row.since = Some(since);
    if since.plus(JOB_CALLS_KEPT - LEASE * 360) <= tx.now() {
        let why =
            format!("{}: its calls are remembered for a week, and another attempt might repeat them", JOB_UNKNOWN.word);
        return end(tx, &event.name, &mut row, JobState::Unknown(why));
    }
    if row.state == JobState::Running {
        row.last_error = "the attempt stopped responding: the node that ran it stopped, or was cut off".into();
    }
    row.steps.remove(WOKEN);
    row.launches += 1;
    row.state = JobState::Running;
    dispatch_at(tx, &event.name, &row, tx.now().plus(LEASE))?;
    let JobRequest { entity, name, id, .. } = event;
    row.write(tx, &name)?;
    let work = WorkRequest { entity, name: section::qualify(tx.section_name(), &name), id, attempt: row.launches };
    let body = serde_json::to_vec(&work).map_err(|e| reasons::BAD_BODY.refuse(e.to_string()))?;
    let endpoint = of::<WorkRequest>(tx.service());
    tx.launches.push(Envelope { endpoint, entity: String::new(), body });
    Ok(())
}

fn failed(tx: &mut Tx, name: &str, row: &mut Row, failure: Failure, why: String) -> Result<()> {
    row.last_error = why.clone();
    if failure.had_no_effect || (failure.cause == Cause::AccountBlocked && row.begun > 1) {
        row.begun = row.begun.saturating_sub(1);
    }
    row.state = JobState::Waiting;
    if let Some(wait_ms) = failure.postponed_ms {
        row.last_error.clear();
        let wait = Duration::from_millis(if row.steps.contains_key(WOKEN) { 0 } else { wait_ms });
        return dispatch_at(tx, name, row, tx.now().plus(wait));
    }
    match (failure.cause, row.waits_ms.get(row.failures as usize).copied()) {
        (Cause::UnknownEffect, _) => end(tx, name, row, JobState::Unknown(why)),
        (Cause::Permanent, _) | (Cause::Temporary, None) => end(tx, name, row, JobState::Failed(why)),
        (Cause::AccountBlocked, _) => set_dispatch(tx, name, row, tx.now().plus(BLOCKED_WAIT), BLOCKED_CODE),
        (Cause::Temporary, Some(wait_ms)) => {
            row.failures += 1;
            dispatch_at(tx, name, row, tx.now().plus(Duration::from_millis(wait_ms)))
        }
    }
}

/// Ends the job permanently as failed or unknown.
fn end(tx: &mut Tx, name: &str, row: &mut Row, state: JobState) -> Result<()> {
    let (JobState::Failed(why) | JobState::Unknown(why)) = &state else { return Ok(()) };
    if let Some(Stored { endpoint, body }) = row.if_failed.take() {
        let mut body: serde_json::Value =
            serde_json::from_slice(&body.0).map_err(|e| reasons::STORAGE.refuse(e.to_string()))?;
        body["why"] = why.as_str().into();
        tx.set_raw_timer(&format!("~failed/{name}"), tx.now(), &endpoint, body.to_string().into_bytes())?;
    }
    row.state = state;
    tx.cancel_timer(&timer(name))?;
    row.write(tx, name)
}

/// Returns the event that reports the result of `attempt`.
pub(super) fn ended(attempt: JobRequest, result: Result<()>, declared: Declarations) -> JobRequest {
    let event = JobRequest { word: JobEvent::Ended, result: Bytes::default(), ..attempt };
    let Err(error) = result else { return event };
    let failure = Failure::of(&error, declared);
    let mut why = match failure.cause {
        Cause::UnknownEffect => format!("{}: {}", error.reason, error.detail),
        _ => error.detail,
    };
    // Truncate the message to the size limit of the `why` field in the command that receives it.
    why.truncate(why.floor_char_boundary(WHY_BYTES_MAX));
    let result = Bytes(serde_json::to_vec(&failure).expect("a failure can be serialized"));
    JobRequest { error: why, result, ..event }
}
