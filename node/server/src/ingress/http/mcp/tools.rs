//! Presents endpoints as MCP tools, with names such as `wallet_Credit`. From the token check onwards, a tool call takes
//! the same path as any HTTP call.

use crate::accounts::{Caller, scope};
use crate::ingress::http::body::ParsedBody;
use crate::ingress::http::call::{Admitted, run};
use crate::ingress::http::console::destructive::is_destructive;
use crate::ingress::http::reply;
use crate::ingress::{IngressResponse, IngressState, ResolvedEndpoint, check_request_id};
use axum::http::request::Parts;
use sdk::describe::DescribedEndpoint;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Instant;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::unknown::Strictness;
use wire::{Error, Kind};

/// The request id argument of every tool that writes. It exists because a model cannot set `Idempotency-Key`.
pub const REQUEST_ID: &str = "_request_id";
/// Models often leave out the underscore.
pub const REQUEST_ID_ALIAS: &str = "request_id";
/// How the names of endpoints begin that replace or discard something, but that are not marked as destructive.
const OVERWRITING: [&str; 20] = [
    "Cancel",
    "Configure",
    "Copy",
    "Deploy",
    "Disable",
    "Edit",
    "Import",
    "Index",
    "Move",
    "Put",
    "Rename",
    "Replace",
    "Reset",
    "Rollback",
    "Rotate",
    "Save",
    "Schedule",
    "Set",
    "Update",
    "Upload",
];

/// An endpoint as a tool.
#[derive(Clone, Copy)]
pub struct Tool<'a> {
    pub resolved: &'a Arc<ResolvedEndpoint>,
    pub described: &'a DescribedEndpoint,
}

/// Returns the endpoints that the operator offers to agents with `--mcp`, regardless of the caller. They never include
/// the system service `_` or `account`, because the catalogue does not describe those.
pub fn offered(ingress: &IngressState) -> impl Iterator<Item = Tool<'_>> {
    let all = ingress
        .catalogue
        .described()
        .iter()
        .flat_map(|service| service.endpoints.iter().map(move |one| (service, one)));
    all.filter(|(_, one)| one.kind != Kind::Stream && one.not_yet.is_empty())
        .filter_map(|(service, one)| Some((ingress.catalogue.find(&service.name, &one.name).ok()?, one)))
        .filter(|(resolved, _)| scope::allow(&ingress.mcp, &resolved.endpoint).is_ok())
        .map(|(resolved, described)| Tool { resolved, described })
}

/// Returns the offered tools that this caller may use.
pub fn allowed<'a>(ingress: &'a IngressState, caller: &Caller) -> Vec<Tool<'a>> {
    offered(ingress).filter(|tool| ingress.authorize(caller, &tool.resolved.endpoint).is_ok()).collect()
}

pub fn list(ingress: &IngressState, caller: &Caller) -> Value {
    allowed(ingress, caller).into_iter().map(Tool::definition).collect()
}

/// Calls a tool and returns its result, which may describe a failed call. Returns `None` if there is no such tool.
pub async fn call(ingress: &IngressState, parts: &Parts, mut params: Value) -> Option<Value> {
    let tool = offered(ingress).find(|tool| params["name"] == tool.name())?;
    let strictness = if tool.can_lose_data() { Strictness::Strict } else { Strictness::Lenient };
    Some(tool.call(ingress, parts, params["arguments"].take(), strictness).await)
}

/// Returns a reply or an error as the result of a tool.
pub fn result(answer: Result<Value, Error>, ignored: &[String]) -> Value {
    let is_error = answer.is_err();
    let result = answer.unwrap_or_else(|error| reply::object(&error));
    let mut content = vec![json!({"type": "text", "text": crate::ingress::json::print(&result)})];
    if !ignored.is_empty() {
        // A model does not see response headers.
        let text = format!("These arguments are unknown and were ignored: {}", ignored.join(", "));
        content.push(json!({"type": "text", "text": text}));
    }
    json!({"content": content, "structuredContent": result, "isError": is_error})
}

/// Returns the error for arguments that a tool does not have.
pub fn unknown_arguments(names: &str) -> Error {
    reasons::UNKNOWN_FIELD.refuse(format!("nothing was done, because these arguments are unknown: {names}"))
}

impl Tool<'_> {
    pub fn name(self) -> String {
        format!("{}_{}", self.resolved.endpoint.service, self.resolved.endpoint.name)
    }

    pub fn definition(self) -> Value {
        let (endpoint, mut schema) = (&self.resolved.endpoint, self.described.request.clone());
        wire::limits::open_api(&mut schema);
        if let Some(keywords) = schema.as_object_mut() {
            keywords.retain(|keyword, _| !["title", "description"].contains(&keyword.as_str()));
        }
        schema["additionalProperties"] = false.into();
        let nested = schema.get_mut("$defs").and_then(Value::as_object_mut).into_iter().flatten();
        for (_, object) in nested.filter(|(_, part)| part.get("properties").is_some()) {
            object["additionalProperties"] = false.into();
        }
        if !endpoint.reads {
            let doc = "a new random id without spaces for each action; a call repeated with the same id runs only once";
            schema["properties"][REQUEST_ID] = json!({"type": "string", "description": doc});
        }
        json!({
            "name": self.name(),
            "description": format!("{}\n\n{}", self.described.summary, self.described.doc).trim(),
            "inputSchema": schema,
            // Clients run read-only tools without asking, and every call of `ai` is paid for.
            "annotations": {"readOnlyHint": endpoint.reads && endpoint.service != "ai"},
        })
    }

    fn can_lose_data(self) -> bool {
        let endpoint = &self.resolved.endpoint;
        let overwrites = !endpoint.reads && OVERWRITING.iter().any(|verb| endpoint.name.starts_with(verb));
        overwrites || is_destructive(endpoint, self.described)
    }

    pub async fn call(self, ingress: &IngressState, parts: &Parts, arguments: Value, strictness: Strictness) -> Value {
        let mut ignored = vec![];
        let answer = self.enter(ingress, parts, arguments, strictness, &mut ignored).await;
        result(answer.map_err(|error| error.at(&self.resolved.id)), &ignored)
    }

    async fn enter(
        self,
        ingress: &IngressState,
        parts: &Parts,
        mut arguments: Value,
        strictness: Strictness,
        ignored: &mut Vec<String>,
    ) -> Result<Value, Error> {
        let admitted = Admitted::check(ingress, parts, Ok(self.resolved.clone())).await?;
        let id = self.take_request_id(&mut arguments);
        let mut parsed = if arguments.is_null() { ParsedBody::Nothing } else { ParsedBody::Json(arguments) };
        let unknown = admitted.check_fields(&mut parsed)?;
        if strictness == Strictness::Strict && !unknown.is_empty() {
            return Err(unknown_arguments(&unknown.join(", ")));
        }
        *ignored = unknown;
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

    fn take_request_id(self, arguments: &mut Value) -> Option<Value> {
        let fields = arguments.as_object_mut()?;
        [REQUEST_ID, REQUEST_ID_ALIAS]
            .into_iter()
            .filter(|name| self.described.request["properties"].get(*name).is_none())
            .find_map(|name| fields.shift_remove(name).filter(|id| !id.is_null()))
    }
}
