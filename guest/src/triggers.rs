//! What the triggers of functions and workflows share. A *trigger* is a schedule or a topic that invokes a guest.
//!
//! Each service passes its own requests for the timers, and decides for itself what happens after a failure.

use futures::future::BoxFuture;
use sdk::schedule::Schedule;
use sdk::trace::{self, Kind, Subject};
use sdk::{JobState, Read, Request, Result, Time, Tx};
use std::time::Duration;
use wire::endpoint::kind::Command;

/// The name of the schedule's timer and job.
pub const SCHEDULE: &str = "schedule";
/// The name of the timer and the job that deliver the topic's events.
pub const EVENTS: &str = "events";
/// The name of the timer that periodically registers the guest again as a watcher of its topic. The topic can lose its
/// list of watchers in an import, or when the data of its Raft group is lost.
pub const REWATCH: &str = "rewatch";
/// The interval of the timer [`REWATCH`].
pub const REWATCH_AFTER: Duration = Duration::from_secs(3600);
/// The most events that one job delivers.
pub const BATCH_MAX: usize = 32;
/// The delay before the next try if the guest could not be started.
pub const BLOCKED_WAIT: Duration = Duration::from_secs(3);
/// How long the `event` service keeps an event.
const EVENTS_KEPT: Duration = Duration::from_secs(7 * 86_400);

/// Sets the timer that runs `tick` at the next time of `schedule`. An empty schedule cancels the timer.
pub fn start_schedule(tx: &mut Tx, schedule: &str, tick: impl Request<Kind = Command>) -> Result<()> {
    set_tick(tx, Schedule::parse(schedule).ok().and_then(|schedule| schedule.next(tx.now())), tick)
}

/// Sets the schedule's timer again after it has fired. Returns the scheduled time to run, or `None` if there is no
/// schedule. If several times were missed during an outage or a pause, only the latest one runs.
pub fn advance_schedule(tx: &mut Tx, schedule: &str, tick: impl Request<Kind = Command>) -> Result<Option<Time>> {
    let Ok(schedule) = Schedule::parse(schedule) else { return Ok(None) };
    let due = tx.fired().unwrap_or(tx.now());
    let missed = schedule.missed(due, tx.now());
    set_tick(tx, missed.next, tick)?;
    Ok(Some(missed.latest.unwrap_or(due)))
}

fn set_tick(tx: &mut Tx, due: Option<Time>, tick: impl Request<Kind = Command>) -> Result<()> {
    match due {
        Some(due) => tx.set_timer(SCHEDULE, due, tick),
        None => tx.cancel_timer(SCHEDULE),
    }
}

/// Returns whether a job is running or waiting to run.
pub fn is_running(tx: &Tx, job: &str) -> Result<bool> {
    Ok(matches!(tx.job(job)?, Some(JobState::Waiting | JobState::Running)))
}

/// Returns a line for the log if the topic has dropped the events between the positions `after` and `start`. The event
/// that follows them was published at `next`.
pub fn describe_gap(topic: &str, after: u64, start: u64, next: Time) -> Option<String> {
    // Positions also jump when a topic that was deleted, or removed for being empty, is created again. They then start
    // at the time in microseconds.
    let is_new_topic =
        start + 1 == next.0.unsigned_abs() / 1000 || Duration::from_micros(start.saturating_sub(after)) >= EVENTS_KEPT;
    (!is_new_topic)
        .then(|| format!("events of the topic {topic} from before {next} expired before they were delivered"))
}

/// Returns a line for the log if the trigger has stood still for longer than events are kept. A topic whose events
/// have all expired is removed, and leaves no gap to report.
pub fn describe_long_pause(tx: &Tx, topic: &str) -> Result<Option<String>> {
    let since = tx.fired().or(tx.timer(REWATCH)?).filter(|due| due.plus(EVENTS_KEPT) <= tx.now());
    Ok(since.map(|since| {
        format!("the trigger has waited since {since}: any events of the topic {topic} older than a week have expired")
    }))
}

/// Asks for the trace contexts of a batch of events. A trigger runs even if they cannot be read.
#[doc(hidden)]
pub async fn read_causes<R: sdk::Request<Response: Default>>(cx: &sdk::Cx, request: R) -> R::Response {
    // The query is numbered separately, so that the job's other calls keep their request ids.
    cx.under(" causes").call(request).await.unwrap_or_default()
}

/// What an event's span continues. The default begins a new trace.
#[doc(hidden)]
#[derive(Default)]
pub struct Cause {
    /// The saved trace context in which the event was published.
    pub context: String,
    /// The [lineage](trace::LINEAGE_AT) that the topic has chosen for the span.
    pub lineage: u8,
}

/// Handles an event or a scheduled time in a span.
#[doc(hidden)]
pub async fn in_span(cx: &sdk::Cx, cause: Cause, subject: Subject<'_>, work: BoxFuture<'_, Result<()>>) -> Result<()> {
    let mut span = cx.span(trace::parse(&cause.context), Subject { kind: Kind::Event, ..subject });
    span.set_lineage(cause.lineage);
    let result = trace::within(span.context(), work).await;
    match &result {
        Err(error) if error.outcome == wire::Outcome::NotRun => span.discard(),
        _ => span.end(result.as_ref().map(|()| 200), &[]),
    }
    result
}
