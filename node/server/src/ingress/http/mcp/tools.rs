//! Presents endpoints as MCP tools, with names such as `wallet_Credit`. From the token check onwards, a tool call takes
//! the same path as any HTTP call.

use crate::accounts::{Caller, scope};
use crate::ingress::http::body::ParsedBody;
use crate::ingress::http::call::{Admitted, run};
use crate::ingress::http::reply;
use crate::ingress::{IngressResponse, IngressState, ResolvedEndpoint, check_request_id};
use axum::http::request::Parts;
use sdk::describe::DescribedEndpoint;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Error, Kind};

/// The request id argument of every tool that writes. It exists because a model cannot set `Idempotency-Key`.
const REQUEST_ID: &str = "_request_id";

/// Returns the endpoints that the operator offers to agents with `--mcp`, regardless of the caller. They never include
/// the system service `_` or `account`, because the catalogue does not describe those.
fn offered(ingress: &IngressState) -> impl Iterator<Item = (&Arc<ResolvedEndpoint>, &DescribedEndpoint)> {
    let all = ingress
        .catalogue
        .described()
        .iter()
        .flat_map(|service| service.endpoints.iter().map(move |one| (service, one)));
    all.filter(|(_, one)| one.kind != Kind::Stream && one.not_yet.is_empty())
        .filter_map(|(service, one)| Some((ingress.catalogue.find(&service.name, &one.name).ok()?, one)))
        .filter(|(resolved, _)| scope::allow(&ingress.mcp, &resolved.endpoint).is_ok())
}

/// Returns the offered tools that this caller may use.
pub fn list(ingress: &IngressState, caller: &Caller) -> Vec<Value> {
    let allowed = offered(ingress).filter(|(resolved, _)| ingress.authorize(caller, &resolved.endpoint).is_ok());
    allowed.map(|(resolved, described)| tool(resolved, described)).collect()
}

fn tool(ResolvedEndpoint { endpoint, .. }: &ResolvedEndpoint, described: &DescribedEndpoint) -> Value {
    let mut schema = described.request.clone();
    wire::limits::open_api(&mut schema);
    if !endpoint.reads {
        let doc = "a new random id without spaces for each action; a call repeated with the same id runs only once";
        schema["properties"][REQUEST_ID] = json!({"type": "string", "description": doc});
    }
    json!({
        "name": format!("{}_{}", endpoint.service, endpoint.name),
        "description": format!("{}\n\n{}", described.summary, described.doc).trim(),
        "inputSchema": schema,
        "annotations": {"readOnlyHint": endpoint.reads},
    })
}

/// Calls a tool and returns its result, which may describe a failed call. Returns an error only if there is no such
/// tool.
pub async fn call(ingress: &IngressState, parts: Parts, mut params: Value) -> Result<Value, String> {
    let name = params["name"].as_str().and_then(|name| name.rsplit_once('_'));
    let found =
        offered(ingress).find(|(resolved, _)| name == Some((resolved.endpoint.service, resolved.endpoint.name)));
    let (resolved, _) = found.ok_or("name: there is no such tool; tools/list returns the available tools")?;
    let mut ignored = vec![];
    let answer = enter(ingress, &parts, resolved, params["arguments"].take(), &mut ignored).await;
    let is_error = answer.is_err();
    let result = answer.unwrap_or_else(|error| reply::object(&error.at(&resolved.id)));
    let mut content = vec![json!({"type": "text", "text": crate::ingress::json::print(&result)})];
    if !ignored.is_empty() {
        // A model does not see response headers.
        let text = format!("These arguments are unknown and were ignored: {}", ignored.join(", "));
        content.push(json!({"type": "text", "text": text}));
    }
    Ok(json!({"content": content, "structuredContent": result, "isError": is_error}))
}

async fn enter(
    ingress: &IngressState,
    parts: &Parts,
    resolved: &Arc<ResolvedEndpoint>,
    mut arguments: Value,
    ignored: &mut Vec<String>,
) -> Result<Value, Error> {
    let admitted = Admitted::check(ingress, parts, Ok(resolved.clone())).await?;
    let id = arguments.as_object_mut().and_then(|fields| fields.shift_remove(REQUEST_ID)).filter(|id| !id.is_null());
    let mut parsed = if arguments.is_null() { ParsedBody::Nothing } else { ParsedBody::Json(arguments) };
    *ignored = admitted.check_fields(&mut parsed)?;
    let (resolved, mut request) = admitted.prepare(parsed, Instant::now())?;
    if let Some(id) = id.as_ref().map(|id| id.as_str().unwrap_or_default()) {
        check_request_id(id)?;
        request.request_id = RequestId::Caller(id.into());
    }
    match run(ingress, &resolved, request).await? {
        IngressResponse::Reply(reply) | IngressResponse::Stale(reply) => resolved.shown(&reply),
        IngressResponse::Items(_) => {
            Err(reasons::BAD_BODY.refuse("this endpoint returns a stream, not a single reply"))
        }
    }
}
