//! Calls a function on a schedule, and for the events of a topic.
//!
//! The function is the consumer of a [group](subscription). The `event` service sends `Wake` when the group has an
//! event. `Wake` starts the job `Consume`, which passes events to the function in order and ends with `Advance`. That
//! command asks for the next `Wake`.

use super::rows::{FUNCTION, Record};
use super::{invoke, subscription};
use crate::api::*;
use guest::deployments::{Deployed, LOG};
use guest::directory::normal;
use guest::gateway::{Context, Invoker};
use guest::http::{Header, HttpRequest};
use guest::triggers::*;
use guest::{logs, retries};
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use sdk::trace::Subject;
use sdk::{JobState, Retry, is_account_blocked};
use serde_json::json;
use service_event::trigger::{EarlierForm, SettleRequest, peek};
use service_event::{LagRequest, TopicEvent};
use service_support_common::inner;
use std::sync::Arc;
use std::time::Duration;
use wire::Outcome;

/// A job begins no further event after this time, so that a slow function finishes within the job's own time limit.
const BATCH_TIME: Duration = Duration::from_secs(600);

/// The header with which the runtime of scripts reports an exception that must not be retried.
const FINAL_HEADER: &str = "commons-final";

/// Makes `new` the function's triggers. An unchanged schedule keeps its timing, and an unchanged topic keeps its
/// position.
pub fn set(tx: &mut Tx, record: &mut Record, new: Triggers) -> Result<()> {
    subscription::convert(tx, record)?;
    let (is_first, shown) = (record.shown.version == 0, &mut record.shown);
    shown.private = new.private;
    if is_first || shown.schedule != new.schedule {
        shown.schedule = new.schedule;
        start_schedule(tx, &shown.schedule, TickRequest::default().name(tx.key().into()))?;
    }
    let (is_moved, is_reconfigured) = (is_first || shown.topic != new.topic, shown.trigger_settings() != new.settings);
    if is_moved {
        subscription::end(tx, record)?;
        (record.shown.topic, record.position, record.failures) = (new.topic, new.after, 0);
        tx.cancel_job(EVENTS)?;
        tx.cancel_timer(EVENTS)?;
    }
    if !record.shown.topic.is_empty() {
        record.shown.consumer_group = new.settings.group_of(&invoke::label(tx.key()));
    }
    record.shown.set_trigger_settings(new.settings);
    if is_moved || is_reconfigured {
        watch(tx, record)?;
    }
    Ok(())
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
        let fire = FireRequest { name: req.name.clone(), time };
        tx.start(SCHEDULE, fire, Retry::after(&[BLOCKED_WAIT; 20]))?.if_failed(req)?;
    }
    Ok(Done {})
}

/// A scheduled call is repeated only if the function did not start, its account was blocked, or its node died.
pub async fn fire(job: Job, req: FireRequest) -> Result<()> {
    let loaded = job.call(LoadRequest::default().name(req.name)).await?;
    let body = JsonObject(serde_json::Map::from_iter([("time".into(), json!(req.time))]));
    let request = with(invoke::post(&job, body), [("trigger", "schedule")]);
    match trigger(&job, &loaded, &loaded.function.name, job.id().into(), request, vec![], &mut SettleRequest::default())
        .await
    {
        Err(error) if error.outcome == Outcome::NotRun => Err(error),
        _ => Ok(()),
    }
}

pub fn wake(tx: &mut Tx, req: WakeRequest) -> Result<Done> {
    let Some(mut record) = tx.get(&FUNCTION)? else { return Ok(Done {}) };
    let is_waiting = tx.timer(EVENTS)?.is_some_and(|due| due > tx.now());
    if record.shown.topic.is_empty() || record.shown.version == 0 {
        return Ok(Done {});
    }
    if !req.why.is_empty() {
        wake_after(tx, BLOCKED_WAIT)?;
    } else if !is_waiting && tx.job(EVENTS)? != Some(JobState::Running) {
        if !record.shown.is_in_group() {
            join_group(tx, &mut record)?;
        } else if !is_running(tx, EVENTS)? {
            tx.start(EVENTS, position_of(record), Retry::never())?.if_failed(req)?;
        }
    }
    Ok(Done {})
}

pub async fn consume(job: Job, req: ConsumeRequest) -> Result<()> {
    let ConsumeRequest { name, topic, after, is_in_group } = req;
    let (until, mut is_blocked) = (job.node_context().now().plus(BATCH_TIME), false);
    // A repeated job finds other events, so the calls of each attempt have request ids of their own.
    let cx = job.under(&format!(" job {} attempt {}", job.id(), job.attempt()));
    // A job that was stored before format 7 delivers nothing, and its `Advance` makes the function join its group.
    let batch_max = if is_in_group { BATCH_MAX } else { 0 };
    for _ in 0..batch_max {
        let Some(mut delivery) = peek(&cx, &topic, &invoke::label(&name)).await? else { break };
        let loaded = cx.call(LoadRequest::default().name(name.clone())).await?;
        if loaded.function.topic != topic || job.node_context().now() >= until {
            break;
        }
        match (delivery.change.take(), invoke::is_declared_trigger(&loaded.settings.entrypoint, &topic)) {
            (Some(change), true) => delivery.event.message = change,
            (Some(_), false) => delivery.earlier.clear(),
            // The table has not published this event.
            (None, true) => {
                delivery.settle(&job, SettleRequest::default()).await?;
                continue;
            }
            (None, false) => {}
        }
        let origin = delivery.origin.strip_prefix("function:").unwrap_or(&delivery.origin);
        let cause = Cause { context: delivery.cause.clone(), lineage: delivery.lineage as u8 };
        let mut report = SettleRequest::default();
        let error = match handle(&job, &loaded, origin, &delivery.event, &delivery.earlier, cause, &mut report).await {
            // The job waits for the account.
            Err(error) if is_account_blocked(&error) => {
                delivery.interrupt(&job).await;
                return Err(error);
            }
            Err(error) if error.outcome == Outcome::NotRun => {
                delivery.interrupt(&job).await;
                is_blocked = true;
                break;
            }
            result => result.err().map(|error| error.detail),
        };
        for line in delivery.settle(&job, report.error(error)).await? {
            cx.call(AppendRequest { name: name.clone(), lines: logs::lines(vec![("warn".into(), line)]) }).await?;
        }
    }
    let end = AdvanceRequest { name, topic, from: after, is_blocked, is_in_group };
    cx.call(end).await.map(drop)
}

/// Passes an event to the function, under the request ids of the function `origin`.
async fn handle(
    job: &Job,
    loaded: &Loaded,
    origin: &str,
    event: &TopicEvent,
    earlier: &[EarlierForm],
    cause: Cause,
    report: &mut SettleRequest,
) -> Result<()> {
    let post = |message: &JsonObject| {
        with(invoke::post(job, message.clone()), [("trigger", "event"), ("event-id", &event.id)])
    };
    // Code that was deployed after a field changed may need the new form.
    let known = earlier.iter().filter(|form| form.until >= loaded.function.updated);
    let fallbacks = known.map(|form| post(&form.message)).collect();
    let request = post(&event.message);
    let subject =
        Subject { service: "function", target: &loaded.function.name, name: &event.topic, ..Subject::default() };
    in_span(
        job,
        cause,
        subject,
        Box::pin(trigger(job, loaded, origin, format!("event {}", event.id), request, fallbacks, report)),
    )
    .await
}

pub fn advance(tx: &mut Tx, req: AdvanceRequest) -> Result<Done> {
    let is_current = |record: &Record| {
        record.shown.topic == req.topic && record.position == req.from && record.shown.is_in_group() == req.is_in_group
    };
    let Some(mut record) = tx.get(&FUNCTION)?.filter(is_current) else { return Ok(Done {}) };
    tx.cancel_job(EVENTS)?;
    if !req.is_in_group {
        join_group(tx, &mut record)?;
    } else if req.is_blocked {
        wake_after(tx, BLOCKED_WAIT)?;
    } else {
        watch(tx, &record)?;
    }
    Ok(Done {})
}

/// Runs the function, and treats an error status as a failure. If the code does not repeat the writes of an earlier
/// attempt, it gets the next of the `fallbacks`, from which that attempt may have built them. The kind of a failure is
/// noted in `report`.
async fn trigger(
    job: &Job,
    loaded: &Loaded,
    origin: &str,
    id: String,
    mut request: HttpRequest,
    fallbacks: Vec<HttpRequest>,
    report: &mut SettleRequest,
) -> Result<()> {
    let cx: &Cx = job;
    if loaded.settings.is_slow() {
        job.lengthen_lease();
    }
    let context = Context { request_id: Invoker::Trigger.request_id(&id), ..Context::default() };
    let mut fallbacks = fallbacks.into_iter();
    let response = loop {
        let mut made = None;
        let attempt = |effects| invoke::run(cx, &context, loaded, request, Arc::clone(made.insert(effects)));
        let result = invoke::retriable(cx, origin, &context).run(attempt).await;
        let has_failed = !result.as_ref().is_ok_and(|response| response.status < 400);
        match fallbacks.next() {
            Some(fallback) if has_failed && made.is_some_and(|effects| effects.has_diverged()) => request = fallback,
            _ => break result.inspect_err(|error| report.is_final = retries::is_final(error))?,
        }
    };
    report.is_refusal = retries::is_refusal(response.status);
    report.is_final = response.headers.iter().any(|header| header.name == FINAL_HEADER);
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
    let lag = lag_after(position_of(record));
    Measure::TriggerBacklog.queried(format!("the function {:?}", view.key()), &lag).map(Some)
}

pub fn read_position(view: &View, _: ReadPositionRequest) -> Result<ConsumeRequest> {
    // A function whose first version did not compile has no position.
    Record::read(view).map(|record| if record.shown.version > 0 { position_of(record) } else { Default::default() })
}

fn position_of(Record { shown, position, .. }: Record) -> ConsumeRequest {
    ConsumeRequest { is_in_group: shown.is_in_group(), name: shown.name, topic: shown.topic, after: position }
}

fn lag_after(position: ConsumeRequest) -> LagRequest {
    let lag = LagRequest::default().topic(position.topic).after(position.after);
    if position.is_in_group { lag.consumer(invoke::label(&position.name)) } else { lag }
}

pub async fn read_backlog(cx: Cx, req: BacklogRequest) -> Result<BacklogResponse> {
    let position = inner::call(&cx, ReadPositionRequest { name: normal(&req.name) }).await?;
    if position.topic.is_empty() {
        return Ok(BacklogResponse::default());
    }
    let lag = inner::call(&cx, lag_after(position)).await?;
    Ok(BacklogResponse { events: lag.count as i64, oldest: (lag.count > 0).then_some(lag.time) })
}

/// Renews the watch, unless a retry will do so. That retry may be paused in a restored account, and must not start.
pub fn watch_again(tx: &mut Tx, record: &mut Record) -> Result<()> {
    if tx.timer(EVENTS)?.is_some() {
        return Ok(());
    }
    if record.shown.is_in_group() { watch(tx, record) } else { join_group(tx, record) }
}

fn watch(tx: &mut Tx, record: &Record) -> Result<()> {
    if record.shown.is_in_group() {
        subscription::renew(tx, record)?;
    }
    rewatch_later(tx, record)
}

/// Moves the position that a function has stored before format 7 to its group.
fn join_group(tx: &mut Tx, record: &mut Record) -> Result<()> {
    if !subscription::convert(tx, record)? {
        return Ok(());
    }
    if let Some(line) = describe_long_pause(tx, &record.shown.topic)? {
        warn(tx, line)?;
    }
    tx.put(&FUNCTION, record)?;
    rewatch_later(tx, record)
}

fn rewatch_later(tx: &mut Tx, record: &Record) -> Result<()> {
    if record.shown.topic.is_empty() {
        return tx.cancel_timer(REWATCH);
    }
    tx.set_timer(REWATCH, tx.now().plus(REWATCH_AFTER), WakeRequest::default().name(tx.key().into()))
}

fn wake_after(tx: &mut Tx, wait: Duration) -> Result<()> {
    tx.set_timer(EVENTS, tx.now().plus(wait), WakeRequest::default().name(tx.key().into()))
}

fn warn(tx: &mut Tx, text: String) -> Result<()> {
    logs::append(tx, &LOG, logs::lines(vec![("warn".into(), text)]))
}
