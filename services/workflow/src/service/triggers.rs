//! Starts runs on a schedule, and for the events of a topic.
//!
//! A run's id is derived from its scheduled time or its event, so a job that is repeated does not start a run twice.
//! The `event` service sends `Wake` when the topic has an event after the workflow's position, as it does for
//! functions.

use super::runs;
use crate::api::*;
use sdk::Retry;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use sdk::trace::Subject;
use serde_json::json;
use service_actor::AppendRequest;
use service_actor::runs::workflow_entity;
use service_event::{AfterRequest, CausesRequest, LagRequest, PublishRequest, WORKFLOW_WATCHER, WatchRequest};
use service_support_guest::gateway::{Context, Invoker};
use service_support_guest::logs;
use service_support_guest::triggers::*;
use std::time::Duration;

pub static TRIGGERS: Row<Triggers> = Row::new("triggers");

pub fn read(view: &View, _: ReadTriggersRequest) -> Result<Triggers> {
    view.get_or_default(&TRIGGERS)
}

/// An unchanged schedule keeps its timing, and an unchanged topic keeps its position.
pub fn set(tx: &mut Tx, req: SetTriggersRequest) -> Result<Triggers> {
    let mut triggers = tx.get_or_default(&TRIGGERS)?;
    if let Some(schedule) = req.schedule.filter(|schedule| *schedule != triggers.schedule) {
        tx.cancel_job(SCHEDULE)?;
        start_schedule(tx, &schedule, TickRequest { name: tx.key().into() })?;
        triggers.schedule = schedule;
    }
    if let Some(topic) = req.topic.filter(|topic| *topic != triggers.topic) {
        (triggers.topic, triggers.position) = (topic, req.position);
        tx.cancel_job(EVENTS)?;
        tx.cancel_timer(EVENTS)?;
        watch(tx, &triggers)?;
    }
    if triggers == Triggers::default() {
        tx.delete(&TRIGGERS)?
    } else {
        tx.put(&TRIGGERS, &triggers)?
    }
    Ok(triggers)
}

/// Starts the job for a scheduled run. If several scheduled times were missed during an outage or a pause, only the
/// latest one gets a run.
pub fn tick(tx: &mut Tx, req: TickRequest) -> Result<Done> {
    let schedule = tx.get_or_default(&TRIGGERS)?.schedule;
    let Some(time) = advance_schedule(tx, &schedule, req.clone())? else { return Ok(Done {}) };
    let fire = FireRequest { name: req.name, time };
    // These retry delays add up to four days. The job of the next scheduled time replaces this one.
    let waits: Vec<_> = std::iter::successors(Some(BLOCKED_WAIT), |wait| Some(*wait + *wait / 10)).take(99).collect();
    tx.start(SCHEDULE, fire, Retry::after(&waits)).map(|_| Done {})
}

pub async fn fire(job: Job, FireRequest { name, time }: FireRequest) -> Result<()> {
    let subject = Subject { service: "workflow", target: &name, name: "schedule", ..Subject::default() };
    let starting = Box::pin(start(&job, &name, format!("schedule-{time}"), Json(json!({ "time": time }))));
    in_span(&job, None, subject, starting).await
}

pub fn wake(tx: &mut Tx, req: WakeRequest) -> Result<Done> {
    let Triggers { topic, position, .. } = tx.get_or_default(&TRIGGERS)?;
    if tx.fired().is_some() {
        report_long_pause(tx, &topic)?;
    }
    if topic.is_empty() || is_running(tx, EVENTS)? {
        return Ok(Done {});
    }
    if req.why.is_empty() {
        let consume = ConsumeRequest { name: req.name.clone(), topic, after: position };
        tx.start(EVENTS, consume, Retry::never())?.if_failed(req)?;
    } else {
        tx.set_timer(EVENTS, tx.now().plus(BLOCKED_WAIT), req.why(String::new()))?;
    }
    Ok(Done {})
}

pub async fn consume(job: Job, ConsumeRequest { name, topic, after }: ConsumeRequest) -> Result<()> {
    let mut batch = job.call(AfterRequest { topic: topic.clone(), after }).await?;
    // The events of a batch have consecutive positions, but older ones may have expired.
    let mut to = if batch.events.is_empty() { after } else { batch.last - batch.events.len() as u64 };
    let gap = batch.events.first().filter(|first| first.gap);
    if let Some(line) = gap.and_then(|first| describe_gap(&topic, after, to, first.timestamp)) {
        job.under(&format!(" gap {} {}", job.id(), job.attempt())).call(log(&name, "warn", line)).await?;
    }
    batch.events.truncate(BATCH_MAX);
    let mut causes = read_causes(&job, CausesRequest::of(&topic, &batch.events)).await.contexts.into_iter();
    for event in batch.events {
        let (id, input) = (format!("event-{}", event.id), Json(event.message.0.clone().into()));
        let subject = Subject { service: "workflow", target: &name, name: &topic, ..Subject::default() };
        let cause = causes.next();
        let started = match wire::exact::print(input.0.to_string()).len() {
            ..=VALUE_BYTES_MAX => in_span(&job, cause, subject, Box::pin(start(&job, &name, id.clone(), input))).await,
            _ => Err(wire::error::reasons::TOO_LARGE.refuse(format!("an input may have {VALUE_BYTES_MAX} bytes"))),
        };
        match started {
            Err(error) if [400, 404, 413].contains(&error.code) => {
                let (cx, topic) = (job.under(&format!(" dead {name} {id}")), format!("{topic}.dead"));
                let line = format!("[{id}] the event was moved to the topic {topic}: {}", error.detail);
                cx.call(PublishRequest { topic, message: event.message, key: event.key }).await?;
                cx.call(log(&name, "error", line)).await?;
            }
            started => started?,
        }
        to += 1;
    }
    // A repeated job may find more events, so each attempt makes this call under its own request id.
    let cx = job.under(&format!(" job {} attempt {}", job.id(), job.attempt()));
    cx.call(AdvanceRequest { name, topic, from: after, to }).await.map(drop)
}

pub fn advance(tx: &mut Tx, req: AdvanceRequest) -> Result<Done> {
    tx.keep_reply_until(tx.now().plus(Duration::from_secs(60)));
    let is_current = |triggers: &Triggers| triggers.topic == req.topic && triggers.position == req.from;
    let Some(triggers) = tx.get(&TRIGGERS)?.filter(is_current) else { return Ok(Done {}) };
    report_long_pause(tx, &req.topic)?;
    let triggers = triggers.position(req.to);
    tx.cancel_job(EVENTS)?;
    watch(tx, &triggers)?;
    tx.put(&TRIGGERS, &triggers).map(|()| Done {})
}

/// Starts a run under a fixed request id, so that a repeated job does not start it again even if the run has finished
/// and expired in the meantime.
async fn start(job: &Job, name: &str, id: String, input: Json) -> Result<()> {
    let cx = job.under(&format!(" start {name} {id}"));
    let context = Context { request_id: Invoker::Trigger.request_id(&id), ..Context::default() };
    runs::start(cx, StartRequest { name: name.into(), id, input, context }).await.map(drop)
}

fn report_long_pause(tx: &mut Tx, topic: &str) -> Result<()> {
    if let Some(line) = describe_long_pause(tx, topic)? {
        let append = log(tx.key(), "warn", line);
        tx.send(append)?.or_parked();
    }
    Ok(())
}

fn log(name: &str, level: &str, line: String) -> AppendRequest {
    AppendRequest::default().entity(workflow_entity(name)).lines(logs::lines(vec![(level.into(), line)]))
}

/// Counts the events that wait for the workflow, for the node's metrics.
pub fn backlog(view: &View) -> Result<Option<Observation>> {
    let Some(triggers) = view.get(&TRIGGERS)?.filter(|triggers| !triggers.topic.is_empty()) else { return Ok(None) };
    let lag = LagRequest::default().topic(triggers.topic).after(triggers.position);
    Measure::TriggerBacklog.queried(format!("the workflow {:?}", view.key()), &lag).map(Some)
}

/// Registers the workflow again with its topic, which may have lost it.
pub fn watch_again(tx: &mut Tx) -> Result<Vec<String>> {
    // A retry renews the watch itself. It may be paused in a restored account, and must not start.
    if tx.timer(EVENTS)?.is_some() {
        return Ok(vec![]);
    }
    let triggers = tx.get_or_default(&TRIGGERS)?;
    watch(tx, &triggers).map(|()| vec![])
}

fn watch(tx: &mut Tx, triggers: &Triggers) -> Result<()> {
    if triggers.topic.is_empty() {
        return tx.cancel_timer(REWATCH);
    }
    let watch = WatchRequest::default().topic(triggers.topic.clone()).after(triggers.position);
    tx.send(watch.function(format!("{WORKFLOW_WATCHER}{}", tx.key())))?.or_parked();
    tx.set_timer(REWATCH, tx.now().plus(REWATCH_AFTER), WakeRequest::default().name(tx.key().into()))
}
