//! Runs a function for `Call` and for its public URL.

use crate::api::*;
use futures::FutureExt;
use futures::future::BoxFuture;
use guest::directory::normal;
use guest::effects::Effects;
use guest::endpoint::PROJECT_PREFIX;
use guest::gateway::{Context, Invoker};
use guest::http::{HttpRequest, HttpResponse, Serve};
use guest::limit::{self, Client, Usage};
use guest::replies::{GuestService, Retriable};
use guest::run::{Guest, hide_details};
use guest::visit::{PublicService, Visitor};
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_event::changes;
use service_support_common::inner;
use std::sync::Arc;
use wire::endpoint::property::Property;

/// How much of an error response's body is quoted.
const QUOTED_CHARS_MAX: usize = 1000;

/// `commons push` runs each migration as a function whose name starts with this.
const MIGRATION_PREFIX: &str = "commons-migration-";

/// The entrypoint with which each export handles the endpoint of its name.
const ENDPOINTS_ENTRYPOINT: &str = "commons:endpoints";

/// A marker type that supplies this service's name to the internal endpoints that store replies.
#[derive(Clone, Default)]
pub struct Functions;

impl GuestService for Functions {
    const NAME: &'static str = "function";
    const UNDO_PROPERTIES: &'static [Property] = &[Property::RestoreStep];
}

impl PublicService for Functions {
    fn answer<'a>(cx: &'a Cx, request: Serve, visitor: Option<&'a Visitor>) -> BoxFuture<'a, Result<HttpResponse>> {
        answer(cx, request, visitor).boxed()
    }
}

/// Identifies an invocation of the function `name` by a trigger.
pub fn retriable<'a>(cx: &'a Cx, name: &str, context: &Context) -> Retriable<'a, Functions> {
    of_call(cx, name, context).for_trigger()
}

/// Identifies an invocation of the function `name` by a caller.
pub fn of_call<'a>(cx: &'a Cx, name: &str, context: &Context) -> Retriable<'a, Functions> {
    let invocation = Retriable::new(cx, &label(name), context);
    if name.starts_with(MIGRATION_PREFIX) { invocation.for_migration() } else { invocation }
}

/// Adds an end user to the request id. The ids of the function's own calls derive from it, and one user must never get
/// another user's stored replies.
pub fn separate_user(context: &mut Context, user: &str) {
    if !context.request_id.is_empty() {
        context.request_id = format!("{} of user {user}", context.request_id);
    }
}

/// Returns whether a function serves a project's endpoints or a declared trigger. It trusts its request, so no caller
/// may reach it directly, whatever its settings are.
pub fn serves_project(loaded: &Loaded) -> bool {
    let Func { name, topic, schedule, .. } = &loaded.function;
    let is_trigger = changes::is_topic(topic) || !schedule.is_empty();
    loaded.settings.entrypoint == ENDPOINTS_ENTRYPOINT && (name.starts_with(PROJECT_PREFIX) || is_trigger)
}

/// Returns whether a function with this entrypoint and topic gets the records of a table's changes.
pub(super) fn is_declared_trigger(entrypoint: &str, topic: &str) -> bool {
    entrypoint == ENDPOINTS_ENTRYPOINT && changes::is_topic(topic)
}

pub async fn call(cx: Cx, req: CallRequest) -> Result<CallResponse> {
    let CallRequest { name, request, context, any_status, .. } = req;
    let (cx, name) = (&cx, normal(&name));
    let invocation = of_call(cx, &name, &context).with_request(&request)?;
    // The code that makes this call may be serving a visitor.
    let may_be_for_visitor = context.depth > 0 && context.invoker().0 == Invoker::Caller;
    let invocation = if may_be_for_visitor { invocation.for_end_user() } else { invocation };
    let attempt = |effects: Arc<Effects>| async move {
        let loaded = inner::call(&cx.under(" load"), LoadRequest::default().name(name)).await?;
        if serves_project(&loaded) {
            return Err(NOT_FOUND.because(match loaded.function.name.starts_with(PROJECT_PREFIX) {
                true => "this function serves a project's endpoints: call them by their name",
                false => "this function is a declared trigger: only a change of its table or its schedule runs it",
            }));
        }
        count(cx, &loaded, &effects, None).await?;
        run(cx, &context, &loaded, post(cx, request), effects).await
    };
    reply(invocation.announce_and_run(attempt).await?, any_status)
}

/// Turns the function's response into the reply of `Call`.
pub fn reply(response: HttpResponse, any_status: bool) -> Result<CallResponse> {
    let status = Some(response.status);
    let with_status = |error: Error| error.with_failed_at(|at| at.status = status);
    let response = if any_status { response } else { succeeded(response).map_err(with_status)? };
    let reply = CallResponse::default().status(any_status.then_some(response.status.into()));
    let is_json = response.headers.iter().any(|header| header.name == "content-type" && is_json(&header.value));
    let value = match serde_json::from_slice(&response.body.0) {
        Ok(Value::Object(object)) => return Ok(reply.response(JsonObject(object))),
        _ if response.body.0.is_empty() => return Ok(reply),
        Ok(value) if is_json => value,
        Err(why) if is_json => return Err(FAILED.because(format!("function failed: its response is not JSON: {why}"))),
        _ => String::from_utf8_lossy(&response.body.0).into(),
    };
    Ok(reply.response(JsonObject(Map::from_iter([("result".into(), value)]))))
}

/// Returns whether a content type promises one JSON value.
fn is_json(content_type: &str) -> bool {
    content_type.contains("json") && !["ndjson", "jsonl", "json-seq"].iter().any(|lines| content_type.contains(lines))
}

pub async fn serve(cx: Cx, ServeRequest { id, name, request, context, .. }: ServeRequest) -> Result<HttpResponse> {
    answer(&cx, Serve::default().id(id).name(name).request(request).context(context), None).await
}

async fn answer(cx: &Cx, req: Serve, visitor: Option<&Visitor>) -> Result<HttpResponse> {
    let loaded = inner::call(cx, LoadRequest::default().name(req.name.clone())).await;
    let is_public = |function: &Func| function.id == req.id && function.version > 0 && !function.private;
    let loaded = match loaded {
        Ok(loaded) if is_public(&loaded.function) && !serves_project(&loaded) => loaded,
        Err(error) if !error.is(&NOT_FOUND) => return Err(error),
        _ => return Err(NOT_FOUND.because("not found")),
    };
    let invocation = Retriable::<Functions>::of_visit(cx, &label(&loaded.function.name), &req);
    let attempt = |effects: Arc<Effects>| async move {
        count(cx, &loaded, &effects, Some(limit::visitor(&req.request))).await?;
        run_as(cx, &req.context, label(&loaded.function.name), &loaded, req.request, effects, visitor).await
    };
    Visitor::run(visitor, &invocation, attempt).await.map_err(without_details)
}

/// Counts an attempt against the function's rate limits.
pub async fn count(cx: &Cx, loaded: &Loaded, attempt: &Effects, client: Option<Client>) -> Result<()> {
    let usage = Usage::one(label(&loaded.function.name), &loaded.settings.limit, client);
    limit::count::<Functions>(cx, attempt, usage).await
}

/// Removes the error details that only the function's owner may read, such as an exception or the key of a secret.
pub fn without_details(error: Error) -> Error {
    hide_details(error, "function failed: its log has the details")
}

/// Runs the version in use, and stores what it logged.
pub async fn run(
    cx: &Cx,
    context: &Context,
    loaded: &Loaded,
    request: HttpRequest,
    effects: Arc<Effects>,
) -> Result<HttpResponse> {
    run_as(cx, context, label(&loaded.function.name), loaded, request, effects, None).await
}

/// Like [`run`], but under any label and for any visitor.
pub async fn run_as(
    cx: &Cx,
    context: &Context,
    label: String,
    loaded: &Loaded,
    request: HttpRequest,
    effects: Arc<Effects>,
    visitor: Option<&Visitor>,
) -> Result<HttpResponse> {
    let Func { name, status, version, .. } = &loaded.function;
    if *version == 0 {
        return Err(NOT_DEPLOYED.because(format!("the function cannot be called yet: its status is {status}")));
    }
    let read = || read_code(cx, loaded).boxed();
    let guest = Guest { label, settings: &loaded.settings, digest: &loaded.code.digest, code: &read };
    let ran = guest.run_for(cx, context, request, &effects, visitor).await;
    append(cx, context, name, ran.logs).await;
    ran.result
}

/// Compiles a stored version on this node.
pub async fn check(cx: &Cx, context: &Context, loaded: &Loaded) -> Result<()> {
    let (label, read) = (label(&loaded.function.name), || read_code(cx, loaded).boxed());
    Guest { label, settings: &loaded.settings, digest: &loaded.code.digest, code: &read }.check(cx, context).await
}

pub async fn read_code(cx: &Cx, loaded: &Loaded) -> Result<Vec<u8>> {
    let (name, digest) = (&loaded.function.name, &loaded.code.digest);
    // Only some attempts read the code. Number these queries separately, so that later commands get the same request
    // ids in every attempt.
    let cx = cx.under(&format!(" code {name} {digest}"));
    loaded.code.read(&cx, |at| ReadCodeRequest { name: name.clone(), digest: digest.clone(), at }).await
}

/// Adds lines to the log. A failure is ignored, because the function has run and its caller needs the response.
pub async fn append(cx: &Cx, context: &Context, name: &str, lines: Vec<LogLine>) {
    if lines.is_empty() {
        return;
    }
    // A retry runs the function again, so its lines need a request id of their own.
    let fresh = || cx.under(&format!(" log {}", sdk::hex(&cx.node_context().random::<16>())));
    let cx = if context.request_id.is_empty() { cx.clone() } else { fresh() };
    let _ = cx.call(AppendRequest { name: name.into(), lines }).await;
}

pub fn label(name: &str) -> String {
    format!("function:{name}")
}

/// Builds the HTTP request that `Call` and the triggers use to pass a JSON object to the function.
pub fn post(cx: &Cx, object: JsonObject) -> HttpRequest {
    let json = wire::exact::print(Value::Object(object.0).to_string());
    HttpRequest::post_json(format!("{}/", cx.node_context().public_url()), json)
}

/// Turns a response with an error status into an error.
pub fn succeeded(response: HttpResponse) -> Result<HttpResponse> {
    if response.status < 400 {
        return Ok(response);
    }
    let body: String = String::from_utf8_lossy(&response.body.0).chars().take(QUOTED_CHARS_MAX).collect();
    Err(FAILED.because(format!("function failed: status {}: {body}", response.status)))
}
