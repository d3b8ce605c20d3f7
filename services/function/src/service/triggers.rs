//! Calls a function on a schedule, and for the events that its topic delivers.

use super::rows::{FUNCTION, Record};
use super::{invoke, subscription};
use crate::api::*;
use guest::deployments::{Deployed, LOG};
use guest::gateway::{Context, Invoker};
use guest::http::{Header, HttpRequest};
use guest::triggers::{self, Cause, Overlap, Scheduled, in_span};
use guest::{logs, retries};
use sdk::is_account_blocked;
use sdk::prelude::*;
use sdk::trace::Subject;
use serde_json::json;
use service_event::delivery::Report;
use service_event::trigger::{Consumers, Delivery, Functions, Receive, Warn};
use std::sync::Arc;
use wire::Outcome;

/// The header with which the runtime of scripts reports an exception that must not be retried.
const FINAL_HEADER: &str = "commons-final";

impl Scheduled for Record {
    type Tick = TickRequest;
    type Fire = FireRequest;
    const OVERLAP: Overlap = Overlap::Skip;

    fn tick(name: String) -> TickRequest {
        TickRequest::default().name(name)
    }

    fn fire(name: String, time: Time) -> FireRequest {
        FireRequest { name, time }
    }

    fn warn(tx: &mut Tx, text: String) -> Result<()> {
        logs::append(tx, &LOG, logs::lines(vec![("warn".into(), text)]))
    }
}

/// Makes `new` the function's triggers. An unchanged schedule keeps its timing, and an unchanged topic keeps its
/// position. The caller must [renew](subscription::renew) the subscription.
pub fn set(tx: &mut Tx, record: &mut Record, new: Triggers) -> Result<()> {
    let is_first = record.shown.version == 0;
    if is_first || record.shown.schedule != new.schedule {
        triggers::start_schedule::<Record>(tx, &new.schedule)?;
    }
    if is_first || record.shown.topic != new.topic {
        subscription::end(tx, record)?;
        record.position = new.after;
    }
    let shown = &mut record.shown;
    if !new.topic.is_empty() {
        shown.consumer_group = new.settings.group_of(&invoke::label(tx.key()));
    }
    (shown.private, shown.schedule, shown.topic) = (new.private, new.schedule, new.topic);
    shown.set_trigger_settings(new.settings);
    Ok(())
}

pub fn tick(tx: &mut Tx, req: TickRequest) -> Result<Done> {
    triggers::tick::<Record>(tx, &Record::read(tx)?.shown.schedule, &req.why).map(|()| Done {})
}

/// A scheduled call is repeated only if the function did not start, its account was blocked, or its node died.
pub async fn fire(job: Job, req: FireRequest) -> Result<()> {
    let loaded = job.call(LoadRequest::default().name(req.name)).await?;
    if loaded.settings.is_slow() {
        job.lengthen_lease();
    }
    let body = JsonObject(serde_json::Map::from_iter([("time".into(), json!(req.time))]));
    let request = with(invoke::post(&job, body), [("trigger", "schedule")]);
    match run(&job, &loaded, &loaded.function.name, job.id(), vec![request], &mut Report::default()).await {
        Err(error) if error.outcome == Outcome::NotRun => Err(error),
        _ => Ok(()),
    }
}

pub async fn receive(cx: Cx, Receive { name, mut delivery, .. }: Receive<Functions>) -> Result<Option<Report>> {
    let cx = &cx.in_background();
    let loaded = match cx.call(LoadRequest::default().name(name)).await {
        Ok(loaded) if loaded.function.reads_topic() && loaded.function.topic == delivery.event.topic => loaded,
        Err(error) if !error.is(&NOT_FOUND) => return Err(error),
        _ => return Ok(None),
    };
    match (delivery.change.take(), invoke::is_declared_trigger(&loaded.settings.entrypoint, &loaded.function.topic)) {
        (Some(change), true) => delivery.event.message = change,
        (Some(_), false) => delivery.earlier.clear(),
        // The table has not published this event.
        (None, true) => return Ok(Some(Report::default())),
        (None, false) => {}
    }
    let mut kind = Report::default();
    match handle(cx, &loaded, delivery, &mut kind).await {
        Ok(()) => Ok(Some(Report::default().is_stored(kind.is_stored))),
        Err(error) if is_account_blocked(&error) || error.outcome == Outcome::NotRun => Err(error),
        Err(error) => Ok(Some(Report::failure(error.detail).is_refusal(kind.is_refusal).is_final(kind.is_final))),
    }
}

/// Passes an event to the function, under the request ids of the function that first got it.
async fn handle(cx: &Cx, loaded: &Loaded, delivery: Delivery, kind: &mut Report) -> Result<()> {
    let Delivery { event, earlier, origin, cause, lineage, .. } = delivery;
    // Code that was deployed after a field changed may need the new form.
    let known = earlier.into_iter().filter(|form| form.until >= loaded.function.updated).map(|form| form.message);
    let post = |message| with(invoke::post(cx, message), [("trigger", "event"), ("event-id", &event.id)]);
    let forms = std::iter::once(event.message).chain(known).map(post).collect();
    let (origin, id) = (Functions::name_of(&origin).unwrap_or(&origin), format!("event {}", event.id));
    let subject =
        Subject { service: "function", target: &loaded.function.name, name: &event.topic, ..Subject::default() };
    let cause = Cause { context: cause, lineage: lineage as u8 };
    in_span(cx, cause, subject, Box::pin(run(cx, loaded, origin, &id, forms, kind))).await
}

/// Runs the function with the first of a request's `forms`, and treats an error status as a failure. If the code does not
/// repeat the writes of an earlier attempt, it gets the next form, from which that attempt may have built them. The
/// `kind` of its failure or success is noted.
async fn run(
    cx: &Cx,
    loaded: &Loaded,
    origin: &str,
    id: &str,
    forms: Vec<HttpRequest>,
    kind: &mut Report,
) -> Result<()> {
    let context = Context { request_id: Invoker::Trigger.request_id(id), ..Context::default() };
    let mut forms = forms.into_iter().peekable();
    let response = loop {
        let (request, mut made) = (forms.next().expect("a request has a first form"), None);
        let attempt = |effects| invoke::run(cx, &context, loaded, request, Arc::clone(made.insert(effects)));
        let result = invoke::retriable(cx, origin, &context).run(attempt).await;
        let has_failed = !result.as_ref().is_ok_and(|response| response.status < 400);
        // No attempt is made if a response is stored already.
        kind.is_stored = made.as_ref().is_none_or(|effects| effects.has_stored_response());
        if !(has_failed && forms.peek().is_some() && made.is_some_and(|effects| effects.has_diverged())) {
            break result.inspect_err(|error| kind.is_final = retries::is_final(error))?;
        }
    };
    kind.is_refusal = retries::is_refusal(response.status);
    kind.is_final = response.headers.iter().any(|header| header.name == FINAL_HEADER);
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

pub fn warn(tx: &mut Tx, req: Warn<Functions>) -> Result<()> {
    if tx.get(&FUNCTION)?.is_some() { Record::warn(tx, req.text) } else { Ok(()) }
}
