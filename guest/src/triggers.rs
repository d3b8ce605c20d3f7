//! What the triggers of functions and workflows share. A *trigger* is a schedule or a topic that invokes a guest.
//!
//! The `event` service delivers the events of topics. Schedules are timers of the guest's own entity.

use futures::future::BoxFuture;
use sdk::schedule::Schedule;
use sdk::trace::{self, Kind, Subject};
use sdk::{Backoff, JobState, Read, Request, Result, Retry, Time, Tx};
use std::time::Duration;
use wire::endpoint::kind::{Command, Handler};

/// The name of the schedule's timer and job.
const SCHEDULE: &str = "schedule";
const RETRY_AFTER: Duration = Duration::from_secs(3);

/// The scheduled trigger of one service.
pub trait Scheduled {
    /// The command of the timer. Its field `why` has the error of a job that was given up.
    type Tick: Request<Kind = Command>;
    /// The job for one scheduled time.
    type Fire: Request<Kind = Handler>;
    const OVERLAP: Overlap;

    fn tick(name: String) -> Self::Tick;
    fn fire(name: String, time: Time) -> Self::Fire;
    /// Adds a warning to the guest's log.
    fn warn(tx: &mut Tx, text: String) -> Result<()>;
}

/// What happens at a scheduled time if the job of the previous one has not ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Overlap {
    /// The new time is skipped. The job is retried for a minute, because it holds up later times.
    Skip,
    /// The new job replaces the old one, which is retried for four days until then.
    Replace,
}

/// Sets the timer for the next time of `schedule`. An empty schedule cancels the timer.
pub fn start_schedule<S: Scheduled>(tx: &mut Tx, schedule: &str) -> Result<()> {
    if S::OVERLAP == Overlap::Replace {
        tx.cancel_job(SCHEDULE)?;
    }
    set_tick::<S>(tx, Schedule::parse(schedule).ok().and_then(|schedule| schedule.next(tx.now())))
}

/// Handles [`Scheduled::Tick`]. If several times were missed during an outage or a pause, only the latest one runs.
pub fn tick<S: Scheduled>(tx: &mut Tx, schedule: &str, why: &str) -> Result<()> {
    if !why.is_empty() {
        return S::warn(tx, format!("a scheduled call was given up: {why}"));
    }
    let Ok(schedule) = Schedule::parse(schedule) else { return Ok(()) };
    let due = tx.fired().unwrap_or(tx.now());
    let missed = schedule.missed(due, tx.now());
    set_tick::<S>(tx, missed.next)?;
    let retry = match S::OVERLAP {
        Overlap::Skip if matches!(tx.job(SCHEDULE)?, Some(JobState::Waiting | JobState::Running)) => {
            return S::warn(tx, "a scheduled call was skipped, because the previous one is still running".into());
        }
        Overlap::Skip => Retry::after(&[RETRY_AFTER; 20]),
        Overlap::Replace => Retry::backing_off(Backoff::gradual(RETRY_AFTER), 99),
    };
    let name = tx.key().to_string();
    tx.start(SCHEDULE, S::fire(name.clone(), missed.latest.unwrap_or(due)), retry)?.if_failed(S::tick(name))
}

fn set_tick<S: Scheduled>(tx: &mut Tx, due: Option<Time>) -> Result<()> {
    match due {
        Some(due) => tx.set_timer(SCHEDULE, due, S::tick(tx.key().into())),
        None => tx.cancel_timer(SCHEDULE),
    }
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
