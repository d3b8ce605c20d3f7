//! Endpoints as tools, named `wallet_Credit`. A tool's call is an HTTP call like any other from the key check on.

use crate::accounts::scope;
use crate::door::{Answered, Caller, Doors, Known, check_request_id};
use crate::http::body::Given;
use crate::http::call::{Admitted, run};
use crate::http::reply;
use axum::http::request::Parts;
use sdk::describe::DescribedEndpoint;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Error, Kind};

/// An argument of every tool that writes: a model cannot set `Idempotency-Key`.
const REQUEST_ID: &str = "_request_id";

/// What the operator has opened to agents, whoever calls. Neither `_` nor `account` is among the described services.
fn offered(doors: &Doors) -> impl Iterator<Item = (&Arc<Known>, &DescribedEndpoint)> {
    let all =
        doors.catalogue.described().iter().flat_map(|service| service.endpoints.iter().map(move |one| (service, one)));
    all.filter(|(_, one)| one.kind != Kind::Stream && one.not_yet.is_empty())
        .filter_map(|(service, one)| Some((doors.catalogue.find(&service.name, &one.name).ok()?, one)))
        .filter(|(known, _)| scope::allow(&doors.mcp, &known.endpoint).is_ok())
}

/// Those of them that this caller may use.
pub fn list(doors: &Doors, caller: &Caller) -> Vec<Value> {
    let allowed = offered(doors).filter(|(known, _)| caller.may(&known.endpoint).is_ok());
    allowed.map(|(known, described)| tool(known, described)).collect()
}

fn tool(Known { endpoint, .. }: &Known, described: &DescribedEndpoint) -> Value {
    let mut schema = described.request.clone();
    wire::limits::open_api(&mut schema);
    if !endpoint.reads {
        let doc = "a new random id without spaces for each action; repeating a call under its id does not do it twice";
        schema["properties"][REQUEST_ID] = json!({"type": "string", "description": doc});
    }
    json!({
        "name": format!("{}_{}", endpoint.service, endpoint.name),
        "description": format!("{}\n\n{}", described.summary, described.doc).trim(),
        "inputSchema": schema,
        "annotations": {"readOnlyHint": endpoint.reads},
    })
}

/// The tool's result, good or bad. An error: there is no such tool.
pub async fn call(doors: &Doors, parts: Parts, mut params: Value) -> Result<Value, String> {
    let name = params["name"].as_str().and_then(|name| name.rsplit_once('_'));
    let found = offered(doors).find(|(known, _)| name == Some((known.endpoint.service, known.endpoint.name)));
    let (known, _) = found.ok_or("name: there is no such tool; tools/list names those there are")?;
    let answer = enter(doors, &parts, known, params["arguments"].take()).await;
    let (is_error, told) = (answer.is_err(), answer.unwrap_or_else(|error| reply::object(&error.at(&known.id))));
    Ok(json!({"content": [{"type": "text", "text": told.to_string()}], "structuredContent": told, "isError": is_error}))
}

async fn enter(doors: &Doors, parts: &Parts, known: &Arc<Known>, mut arguments: Value) -> Result<Value, Error> {
    let admitted = Admitted::check(doors, parts, Ok(known.clone())).await?;
    let id = arguments.as_object_mut().and_then(|fields| fields.shift_remove(REQUEST_ID)).filter(|id| !id.is_null());
    let given = if arguments.is_null() { Given::Nothing } else { Given::Json(arguments) };
    let mut entering = admitted.entering(given, Instant::now())?;
    if let Some(id) = id.as_ref().map(|id| id.as_str().unwrap_or_default()) {
        check_request_id(id)?;
        entering.request_id = RequestId::Caller(id.into());
    }
    match run(doors, known, entering).await? {
        Answered::Reply(reply) | Answered::Stale(reply) => known.shown(&reply),
        Answered::Items(_) => Err(reasons::BAD_BODY.refuse("a stream cannot be called for one reply")),
    }
}
