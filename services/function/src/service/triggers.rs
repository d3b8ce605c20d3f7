//! Calls a function on a schedule, and for the events of a topic.
//!
//! A function keeps its own position in the topic. Once it has handled every event, it only *watches* the topic, which
//! is cheap: the `event` service sends `Wake` when the next event arrives. `Wake` starts the job `Consume`, which
//! passes events to the function in order and ends with `Advance`. That command renews the watch, or sets a timer for a
//! retry.

use super::invoke;
use super::rows::{FUNCTION, Record};
use crate::api::*;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use sdk::trace::Subject;
use sdk::{Format, Retry, is_account_blocked};
use serde_json::json;
use service_event::{AfterRequest, CausesRequest, LagRequest, PublishRequest, TRIES_MAX, WatchRequest};
use service_support_common::inner;
use service_support_guest::deployments::{Deployed, LOG};
use service_support_guest::directory::normal;
use service_support_guest::gateway::{Context, Invoker};
use service_support_guest::http::{Header, HttpRequest};
use service_support_guest::logs;
use service_support_guest::triggers::*;
use std::time::Duration;
use wire::Outcome;

/// A job begins no further event after this time, so that a slow function finishes within the job's own time limit.
const BATCH_TIME: Duration = Duration::from_secs(600);

/// Makes `new` the function's triggers. An unchanged schedule keeps its timing, and an unchanged topic keeps its
/// position.
pub fn set(tx: &mut Tx, record: &mut Record, new: Triggers) -> Result<()> {
    let (is_first, shown) = (record.shown.version == 0, &mut record.shown);
    shown.private = new.private;
    if is_first || shown.schedule != new.schedule {
        shown.schedule = new.schedule;
        start_schedule(tx, &shown.schedule, TickRequest::default().name(tx.key().into()))?;
    }
    if is_first || shown.topic != new.topic {
        (shown.topic, record.position, record.failures) = (new.topic, new.after, 0);
        tx.cancel_job(EVENTS)?;
        tx.cancel_timer(EVENTS)?;
        return watch(tx, record);
    }
    // Set the `REWATCH` timer here too, because a function that an earlier release deployed does not have it.
    rewatch_later(tx, record)
}

/// Handles the schedule's timer. All firings that were missed during an outage or a pause are merged into one call.
pub fn tick(tx: &mut Tx, req: TickRequest) -> Result<Done> {
    let schedule = Record::read(tx)?.shown.schedule;
    if !req.why.is_empty() {
        return warn(tx, format!("a scheduled call was given up: {}", req.why)).map(|()| Done {});
    }
    let Some(time) = advance_schedule(tx, &schedule, req.clone())? else { return Ok(Done {}) };
    if is_running(tx, SCHEDULE)? {
        warn(tx, "a scheduled call was skipped, because the previous one is still running".into())?;
    } else {
        let (fire, is_upgraded) = (FireRequest { name: req.name.clone(), time }, tx.is_active(Format::V6));
        let started = tx.start(SCHEDULE, fire, Retry::after(&[BLOCKED_WAIT; 20]))?;
        // An older node would take the report for another scheduled time.
        if is_upgraded {
            started.if_failed(req)?;
        }
    }
    Ok(Done {})
}

/// A scheduled call is repeated only if the function did not start, its account was blocked, or its node died.
pub async fn fire(job: Job, req: FireRequest) -> Result<()> {
    let loaded = job.call(LoadRequest::default().name(req.name)).await?;
    let body = JsonObject(serde_json::Map::from_iter([("time".into(), json!(req.time))]));
    match trigger(&job, &loaded, job.id().into(), with(invoke::post(&job, body), [("trigger", "schedule")])).await {
        Err(error) if error.outcome == Outcome::NotRun => Err(error),
        _ => Ok(()),
    }
}

pub fn wake(tx: &mut Tx, req: WakeRequest) -> Result<Done> {
    let Some(record) = tx.get(&FUNCTION)? else { return Ok(Done {}) };
    let is_waiting = tx.timer(EVENTS)?.is_some_and(|due| due > tx.now());
    if record.shown.topic.is_empty() || record.shown.version == 0 {
        return Ok(Done {});
    }
    if tx.fired().is_some() {
        report_long_pause(tx, &record.shown.topic)?;
    }
    if !req.why.is_empty() {
        wake_after(tx, BLOCKED_WAIT)?;
    } else if !is_waiting && !is_running(tx, EVENTS)? {
        let consume = ConsumeRequest { name: req.name.clone(), topic: record.shown.topic, after: record.position };
        tx.start(EVENTS, consume, Retry::never())?.if_failed(req)?;
    }
    Ok(Done {})
}

pub async fn consume(job: Job, ConsumeRequest { name, topic, after }: ConsumeRequest) -> Result<()> {
    let mut batch = job.call(AfterRequest { topic: topic.clone(), after }).await?;
    // The events of a batch have consecutive positions, so count back from the last one. The batch may not start right
    // at `after`, because older events may have expired.
    let start = if batch.events.is_empty() { after } else { batch.last - batch.events.len() as u64 };
    let mut progress = AdvanceRequest { name, topic, from: after, to: start, ..AdvanceRequest::default() };
    let gap = batch.events.first().filter(|first| first.gap);
    let gap = gap.and_then(|first| describe_gap(&progress.topic, after, start, first.timestamp));
    if let Some(line) = gap {
        let append = AppendRequest { name: progress.name.clone(), lines: logs::lines(vec![("warn".into(), line)]) };
        job.under(&format!(" gap {} {}", job.id(), job.attempt())).call(append).await?;
    }
    let until = job.node_context().now().plus(BATCH_TIME);
    batch.events.truncate(BATCH_MAX);
    let mut causes = read_causes(&job, CausesRequest::of(&progress.topic, &batch.events)).await.contexts.into_iter();
    for event in batch.events {
        let loaded = job.call(LoadRequest::default().name(progress.name.clone())).await?;
        if loaded.function.topic != progress.topic || job.node_context().now() >= until {
            break;
        }
        let request = with(invoke::post(&job, event.message.clone()), [("trigger", "event"), ("event-id", &event.id)]);
        let subject = Subject {
            service: "function",
            target: &loaded.function.name,
            name: &loaded.function.topic,
            ..Subject::default()
        };
        let handling = Box::pin(trigger(&job, &loaded, format!("event {}", event.id), request));
        match in_span(&job, causes.next(), subject, handling).await {
            Ok(()) => progress.to += 1,
            // The job waits for the account. If it has made progress, it stores that, and the next job waits.
            Err(error) if is_account_blocked(&error) && progress.to == after => return Err(error),
            Err(error) if is_account_blocked(&error) => break,
            Err(error) => {
                progress.is_blocked = error.outcome == Outcome::NotRun;
                (progress.failed, progress.key) = ((!progress.is_blocked).then_some(event.message), event.key);
                break;
            }
        }
    }
    job.call(progress).await.map(drop)
}

pub fn advance(tx: &mut Tx, req: AdvanceRequest) -> Result<Done> {
    let is_current = |record: &Record| record.shown.topic == req.topic && record.position == req.from;
    let Some(mut record) = tx.get(&FUNCTION)?.filter(is_current) else { return Ok(Done {}) };
    tx.cancel_job(EVENTS)?;
    report_long_pause(tx, &req.topic)?;
    let earlier = if req.to == req.from { record.failures } else { 0 };
    (record.position, record.failures) = (req.to, earlier + u32::from(req.failed.is_some()));
    match req.failed {
        Some(message) if record.failures >= TRIES_MAX => {
            let topic = format!("{}.dead", req.topic);
            warn(tx, format!("an event failed {TRIES_MAX} times, and was moved to the topic {topic}"))?;
            tx.send(PublishRequest { topic, message, key: req.key })?.or_parked();
            (record.position, record.failures) = (req.to + 1, 0);
            watch(tx, &record)?;
        }
        Some(_) => wake_after(tx, Duration::from_secs(1 << (2 * earlier)))?,
        None if req.is_blocked => wake_after(tx, BLOCKED_WAIT)?,
        None => watch(tx, &record)?,
    }
    tx.put(&FUNCTION, &record).map(|()| Done {})
}

/// Runs the function, and treats an error status as a failure.
async fn trigger(job: &Job, loaded: &Loaded, id: String, request: HttpRequest) -> Result<()> {
    let cx: &Cx = job;
    if loaded.settings.is_slow() {
        job.lengthen_lease();
    }
    let context = Context { request_id: Invoker::Trigger.request_id(&id), ..Context::default() };
    let attempt = |effects| invoke::run(cx, &context, loaded, request, effects);
    let response = invoke::retriable(cx, &loaded.function.name, &context).run(attempt).await?;
    let Err(error) = invoke::succeeded(response) else { return Ok(()) };
    let lines = logs::lines(vec![("error".into(), error.detail.clone())]);
    invoke::append(cx, &context, &loaded.function.name, lines).await;
    Err(error)
}

/// Adds headers that start with `commons-`, which a request to the public URL never has.
fn with<const N: usize>(mut request: HttpRequest, headers: [(&str, &str); N]) -> HttpRequest {
    request.headers.extend(headers.map(|(name, value)| Header::new(format!("commons-{name}"), value)));
    request
}

/// Counts the events that wait for the function, for the node's metrics.
pub fn backlog(view: &View) -> Result<Option<Observation>> {
    let Some(record) = view.get(&FUNCTION)?.filter(|record| !record.shown.topic.is_empty()) else { return Ok(None) };
    let lag = LagRequest::default().topic(record.shown.topic).after(record.position);
    Measure::TriggerBacklog.queried(format!("the function {:?}", view.key()), &lag).map(Some)
}

pub fn read_position(view: &View, ReadPositionRequest { name }: ReadPositionRequest) -> Result<ConsumeRequest> {
    Record::read(view).map(|record| ConsumeRequest { name, topic: record.shown.topic, after: record.position })
}

pub async fn read_backlog(cx: Cx, req: BacklogRequest) -> Result<BacklogResponse> {
    let ConsumeRequest { topic, after, .. } = inner::call(&cx, ReadPositionRequest { name: normal(&req.name) }).await?;
    if topic.is_empty() {
        return Ok(BacklogResponse::default());
    }
    let lag = inner::call(&cx, LagRequest::default().topic(topic).after(after)).await?;
    Ok(BacklogResponse { events: lag.count as i64, oldest: (lag.count > 0).then_some(lag.time) })
}

/// Renews the watch, unless a retry will do so. That retry may be paused in a restored account, and must not start.
pub fn watch_again(tx: &mut Tx, record: &Record) -> Result<()> {
    if tx.timer(EVENTS)?.is_some() { Ok(()) } else { watch(tx, record) }
}

fn watch(tx: &mut Tx, record: &Record) -> Result<()> {
    if !record.shown.topic.is_empty() {
        let watch = WatchRequest::default().topic(record.shown.topic.clone()).function(tx.key().into());
        tx.send(watch.after(record.position))?.or_parked();
    }
    rewatch_later(tx, record)
}

fn rewatch_later(tx: &mut Tx, record: &Record) -> Result<()> {
    if record.shown.topic.is_empty() || !tx.is_active(Format::V5) {
        return tx.cancel_timer(REWATCH);
    }
    tx.set_timer(REWATCH, tx.now().plus(REWATCH_AFTER), WakeRequest::default().name(tx.key().into()))
}

fn wake_after(tx: &mut Tx, wait: Duration) -> Result<()> {
    tx.set_timer(EVENTS, tx.now().plus(wait), WakeRequest::default().name(tx.key().into()))
}

fn report_long_pause(tx: &mut Tx, topic: &str) -> Result<()> {
    describe_long_pause(tx, topic)?.map_or(Ok(()), |line| warn(tx, line))
}

fn warn(tx: &mut Tx, text: String) -> Result<()> {
    logs::append(tx, &LOG, logs::lines(vec![("warn".into(), text)]))
}
