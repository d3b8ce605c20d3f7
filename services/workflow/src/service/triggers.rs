//! Starts runs on a schedule, and for the events of a topic.
//!
//! A run's id is derived from its scheduled time or its event, so a job that is repeated does not start a run twice.
//! The `event` service sends `Wake` when the workflow's [group](subscription) has an event, as it does for functions.

use super::{runs, subscription};
use crate::api::*;
use guest::gateway::{Context, Invoker};
use guest::logs;
use guest::triggers::*;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use sdk::trace::Subject;
use sdk::{Backoff, Retry};
use serde_json::json;
use service_actor::AppendRequest;
use service_actor::runs::workflow_entity;
use service_event::trigger::{Delivery, SettleRequest, peek};
use service_event::{TopicEvent, WORKFLOW_WATCHER};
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
    subscription::convert(tx, &mut triggers)?;
    let old = triggers.clone();
    triggers.settings = req.settings.unwrap_or(triggers.settings);
    if let Some(topic) = req.topic.filter(|topic| *topic != triggers.topic) {
        subscription::end(tx, &mut triggers)?;
        (triggers.topic, triggers.position) = (topic, req.position);
        tx.cancel_job(EVENTS)?;
        tx.cancel_timer(EVENTS)?;
    }
    triggers.is_in_group = !triggers.topic.is_empty();
    if triggers != old {
        watch(tx, triggers.clone())?;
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
    tx.start(SCHEDULE, fire, Retry::backing_off(Backoff::gradual(BLOCKED_WAIT), 99)).map(|_| Done {})
}

pub async fn fire(job: Job, FireRequest { name, time }: FireRequest) -> Result<()> {
    let subject = Subject { service: "workflow", target: &name, name: "schedule", ..Subject::default() };
    let starting = Box::pin(start(&job, &name, format!("schedule-{time}"), Json(json!({ "time": time }))));
    in_span(&job, Cause::default(), subject, starting).await
}

pub fn wake(tx: &mut Tx, req: WakeRequest) -> Result<Done> {
    let mut triggers = tx.get_or_default(&TRIGGERS)?;
    if tx.fired().is_some() {
        report_long_pause(tx, &triggers)?;
    }
    if triggers.topic.is_empty() {
        return Ok(Done {});
    }
    if subscription::convert(tx, &mut triggers)? {
        tx.put(&TRIGGERS, &triggers)?;
        rewatch_later(tx)?;
    } else if is_running(tx, EVENTS)? {
        return Ok(Done {});
    } else if req.why.is_empty() {
        let consume = ConsumeRequest::default().name(req.name.clone()).topic(triggers.topic);
        tx.start(EVENTS, consume, Retry::never())?.if_failed(req)?;
    } else {
        tx.set_timer(EVENTS, tx.now().plus(BLOCKED_WAIT), req.why(String::new()))?;
    }
    Ok(Done {})
}

pub async fn consume(job: Job, ConsumeRequest { name, topic, .. }: ConsumeRequest) -> Result<()> {
    // A repeated job finds other events, so the calls of each attempt have request ids of their own.
    let cx = job.under(&format!(" job {} attempt {}", job.id(), job.attempt()));
    for _ in 0..BATCH_MAX {
        let Some(delivery) = peek(&cx, &topic, &subscription::consumer(&name)).await? else { break };
        let cause = Cause { context: delivery.cause.clone(), lineage: delivery.lineage as u8 };
        let refusal = match has_earlier_run(&cx, &delivery).await? {
            true => None,
            false => start_for(&job, &name, &delivery.event, cause).await?,
        };
        if let Some(why) = &refusal {
            cx.call(log(&name, "error", format!("[{}] {why}", run_id(&delivery.event)))).await?;
        }
        for line in delivery.settle(&job, SettleRequest::default().error(refusal)).await? {
            cx.call(log(&name, "warn", line)).await?;
        }
    }
    cx.call(AdvanceRequest { name, topic }).await.map(drop)
}

fn run_id(event: &TopicEvent) -> String {
    format!("event-{}", event.id)
}

/// Returns whether the workflow that had the event before has started a run for it.
async fn has_earlier_run(cx: &Cx, delivery: &Delivery) -> Result<bool> {
    let Some(name) = delivery.predecessor.strip_prefix(WORKFLOW_WATCHER) else { return Ok(false) };
    match runs::status(cx.clone(), StatusRequest::default().name(name.into()).id(run_id(&delivery.event))).await {
        Err(error) if error.is(&RUN_NOT_FOUND) => Ok(false),
        found => found.map(|_| true),
    }
}

/// Starts the run of an event, or returns why the event can have none.
async fn start_for(job: &Job, name: &str, event: &TopicEvent, cause: Cause) -> Result<Option<String>> {
    let input = Json(event.message.0.clone().into());
    if wire::exact::print(input.0.to_string()).len() > VALUE_BYTES_MAX {
        return Ok(Some(format!("an input may have {VALUE_BYTES_MAX} bytes")));
    }
    let subject = Subject { service: "workflow", target: name, name: &event.topic, ..Subject::default() };
    match in_span(job, cause, subject, Box::pin(start(job, name, run_id(event), input))).await {
        Err(error) if [400, 404, 413].contains(&error.code) => Ok(Some(error.detail)),
        // An earlier attempt has started the run, and a field of the event's record has changed since.
        Err(error) if error.is(&wire::error::reasons::ID_REUSED) => Ok(None),
        started => started.map(|()| None),
    }
}

pub fn advance(tx: &mut Tx, req: AdvanceRequest) -> Result<Done> {
    tx.keep_reply_until(tx.now().plus(Duration::from_secs(60)));
    let Some(triggers) = tx.get(&TRIGGERS)?.filter(|triggers| triggers.topic == req.topic) else { return Ok(Done {}) };
    report_long_pause(tx, &triggers)?;
    tx.cancel_job(EVENTS)?;
    watch(tx, triggers).map(|()| Done {})
}

/// Starts a run under a fixed request id, so that a repeated job does not start it again even if the run has finished
/// and expired in the meantime.
async fn start(job: &Job, name: &str, id: String, input: Json) -> Result<()> {
    let cx = job.under(&format!(" start {name} {id}"));
    let context = Context { request_id: Invoker::Trigger.request_id(&id), ..Context::default() };
    runs::start(cx, StartRequest { name: name.into(), id, input, context }).await.map(drop)
}

fn report_long_pause(tx: &mut Tx, triggers: &Triggers) -> Result<()> {
    if let Some(line) = describe_long_pause(tx, &triggers.topic)?.filter(|_| !triggers.is_in_group) {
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
    let lag = subscription::lag(view.key(), triggers);
    Measure::TriggerBacklog.queried(format!("the workflow {:?}", view.key()), &lag).map(Some)
}

/// Registers the workflow again with its topic, which may have lost it.
pub fn watch_again(tx: &mut Tx) -> Result<Vec<String>> {
    // A retry renews the watch itself. It may be paused in a restored account, and must not start.
    if tx.timer(EVENTS)?.is_some() {
        return Ok(vec![]);
    }
    let triggers = tx.get_or_default(&TRIGGERS)?;
    watch(tx, triggers).map(|()| vec![])
}

fn watch(tx: &mut Tx, mut triggers: Triggers) -> Result<()> {
    if triggers.topic.is_empty() {
        return tx.cancel_timer(REWATCH);
    }
    if subscription::convert(tx, &mut triggers)? {
        tx.put(&TRIGGERS, &triggers)?;
    } else {
        subscription::renew(tx, &triggers)?;
    }
    rewatch_later(tx)
}

fn rewatch_later(tx: &mut Tx) -> Result<()> {
    tx.set_timer(REWATCH, tx.now().plus(REWATCH_AFTER), WakeRequest::default().name(tx.key().into()))
}
