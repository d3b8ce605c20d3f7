//! Starts runs on a schedule, and for the events that a topic delivers.
//!
//! A run's id is derived from its scheduled time or its event, so a job that is repeated does not start a run twice.

use super::rows::TRIGGERS;
use super::{runs, subscription};
use crate::api::*;
use guest::gateway::{Context, Invoker};
use guest::logs;
use guest::triggers::{self, Cause, Overlap, Scheduled, in_span};
use sdk::prelude::*;
use sdk::trace::Subject;
use serde_json::json;
use service_actor::AppendRequest;
use service_actor::runs::workflow_entity;
use service_event::TopicEvent;
use service_event::delivery::Report;
use service_event::trigger::{Consumers, Delivery, Receive, Warn, Workflows};

impl Scheduled for Triggers {
    type Tick = TickRequest;
    type Fire = FireRequest;
    const OVERLAP: Overlap = Overlap::Replace;

    fn tick(name: String) -> TickRequest {
        TickRequest::default().name(name)
    }

    fn fire(name: String, time: Time) -> FireRequest {
        FireRequest { name, time }
    }

    fn warn(tx: &mut Tx, text: String) -> Result<()> {
        tx.send(log(tx.key(), "warn", text)).map(|sent| sent.or_parked())
    }
}

pub fn read(view: &View, _: ReadTriggersRequest) -> Result<Triggers> {
    view.get_or_default(&TRIGGERS)
}

/// An unchanged schedule keeps its timing, and an unchanged topic keeps its position.
pub fn set(tx: &mut Tx, req: SetTriggersRequest) -> Result<Triggers> {
    let mut triggers = tx.get_or_default(&TRIGGERS)?;
    if let Some(schedule) = req.schedule.filter(|schedule| *schedule != triggers.schedule) {
        triggers::start_schedule::<Triggers>(tx, &schedule)?;
        triggers.schedule = schedule;
    }
    let old = triggers.clone();
    triggers.settings = req.settings.unwrap_or(triggers.settings);
    if let Some(topic) = req.topic.filter(|topic| *topic != triggers.topic) {
        subscription::end(tx, &triggers)?;
        (triggers.topic, triggers.position) = (topic, req.position);
    }
    if triggers != old {
        subscription::renew(tx, &triggers)?;
    }
    if triggers == Triggers::default() {
        tx.delete(&TRIGGERS)?
    } else {
        tx.put(&TRIGGERS, &triggers)?
    }
    Ok(triggers)
}

pub fn tick(tx: &mut Tx, req: TickRequest) -> Result<Done> {
    triggers::tick::<Triggers>(tx, &tx.get_or_default(&TRIGGERS)?.schedule, &req.why).map(|()| Done {})
}

pub async fn fire(job: Job, FireRequest { name, time }: FireRequest) -> Result<()> {
    let subject = Subject { service: "workflow", target: &name, name: "schedule", ..Subject::default() };
    let starting = Box::pin(start(&job, &name, format!("schedule-{time}"), Json(json!({ "time": time }))));
    in_span(&job, Cause::default(), subject, starting).await
}

pub async fn receive(cx: Cx, Receive { name, delivery, .. }: Receive<Workflows>) -> Result<Option<Report>> {
    let cx = &cx.in_background();
    if cx.call(ReadTriggersRequest { name: name.clone() }).await?.topic != delivery.event.topic {
        return Ok(None);
    }
    if has_earlier_run(cx, &delivery).await? {
        return Ok(Some(Report::default()));
    }
    let cause = Cause { context: delivery.cause, lineage: delivery.lineage as u8 };
    let Some(why) = start_for(cx, &name, &delivery.event, cause).await? else { return Ok(Some(Report::default())) };
    cx.call(log(&name, "error", format!("[{}] {why}", run_id(&delivery.event)))).await?;
    Ok(Some(Report::failure(why)))
}

fn run_id(event: &TopicEvent) -> String {
    format!("event-{}", event.id)
}

/// Returns whether the workflow that had the event before has started a run for it.
async fn has_earlier_run(cx: &Cx, delivery: &Delivery) -> Result<bool> {
    let Some(name) = Workflows::name_of(&delivery.predecessor) else { return Ok(false) };
    match runs::status(cx.clone(), StatusRequest::default().name(name.into()).id(run_id(&delivery.event))).await {
        Err(error) if error.is(&RUN_NOT_FOUND) => Ok(false),
        found => found.map(|_| true),
    }
}

/// Starts the run of an event, or returns why the event can have none.
async fn start_for(cx: &Cx, name: &str, event: &TopicEvent, cause: Cause) -> Result<Option<String>> {
    let input = Json(event.message.0.clone().into());
    if wire::exact::print(input.0.to_string()).len() > VALUE_BYTES_MAX {
        return Ok(Some(format!("an input may have {VALUE_BYTES_MAX} bytes")));
    }
    let subject = Subject { service: "workflow", target: name, name: &event.topic, ..Subject::default() };
    match in_span(cx, cause, subject, Box::pin(start(cx, name, run_id(event), input))).await {
        Err(error) if [400, 404, 413].contains(&error.code) => Ok(Some(error.detail)),
        // An earlier attempt has started the run, and a field of the event's record has changed since.
        Err(error) if error.is(&wire::error::reasons::ID_REUSED) => Ok(None),
        started => started.map(|()| None),
    }
}

/// Starts a run under a fixed request id, so that a repeated job does not start it again even if the run has finished
/// and expired in the meantime.
async fn start(cx: &Cx, name: &str, id: String, input: Json) -> Result<()> {
    let cx = cx.under(&format!(" start {name} {id}"));
    let context = Context { request_id: Invoker::Trigger.request_id(&id), ..Context::default() };
    runs::start(cx, StartRequest { name: name.into(), id, input, context }).await.map(drop)
}

pub fn warn(tx: &mut Tx, req: Warn<Workflows>) -> Result<()> {
    if tx.get(&TRIGGERS)?.is_some() { Triggers::warn(tx, req.text) } else { Ok(()) }
}

fn log(name: &str, level: &str, line: String) -> AppendRequest {
    AppendRequest::default().entity(workflow_entity(name)).lines(logs::lines(vec![(level.into(), line)]))
}
