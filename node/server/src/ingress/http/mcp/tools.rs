//! Presents endpoints as MCP tools, with names such as `wallet_Credit`. From the token check onwards, a tool call takes
//! the same path as any HTTP call.

use crate::accounts::risk::Risk;
use crate::accounts::{Caller, scope};
use crate::ingress::http::admitted::{Admitted, run};
use crate::ingress::http::body::ParsedBody;
use crate::ingress::http::console::destructive::is_destructive;
use crate::ingress::http::{installed, reply};
use crate::ingress::{IngressResponse, IngressState, check_request_id};
use axum::http::request::Parts;
use sdk::Service;
use sdk::describe::{Described, DescribedEndpoint};
use sdk::runtime::Run;
use serde_json::{Value, json};
use std::time::Instant;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Kind};

/// The request id argument of every tool that writes. It exists because a model cannot set `Idempotency-Key`.
pub const REQUEST_ID: &str = "_request_id";
/// Models often leave out the underscore.
pub const REQUEST_ID_ALIAS: &str = "request_id";

/// An endpoint as a tool.
#[derive(Clone, Copy)]
pub struct Tool<'a> {
    pub service: &'a Described,
    /// It is `None` for the endpoint of an installation.
    built_in: Option<&'a Endpoint>,
    pub described: &'a DescribedEndpoint,
}

/// Returns the endpoints that the operator offers to agents with `--mcp`, regardless of the caller. They never include
/// the system service `_` or `account`, because the catalogue does not describe those.
pub fn offered(ingress: &IngressState) -> impl Iterator<Item = Tool<'_>> {
    let catalogue = &ingress.catalogue;
    catalogue.definitions().iter().zip(catalogue.described()).flat_map(move |(definition, service)| {
        offered_by(ingress, definition).filter_map(move |endpoint| {
            let described = service.endpoints.iter().find(|one| one.name == endpoint.name)?;
            Some(Tool { service, built_in: Some(endpoint), described })
        })
    })
}

/// Counts the [`offered`] tools without describing them, which would delay a node's start.
pub fn count(ingress: &IngressState) -> usize {
    ingress.catalogue.definitions().iter().flat_map(|service| offered_by(ingress, service)).count()
}

fn offered_by<'a>(ingress: &'a IngressState, service: &'a Service) -> impl Iterator<Item = &'a Endpoint> {
    service.endpoints().filter(move |endpoint| {
        let is_implemented = !matches!(service.run(endpoint.name), Some((_, Run::NotYet(_))));
        // `package.Describe` needs no scope, and would show endpoints that the operator does not offer.
        let is_offered = scope::allow(&ingress.mcp, endpoint).is_ok() && scope::allow(&[], endpoint).is_err();
        !endpoint.internal && endpoint.kind != Kind::Stream && is_implemented && is_offered
    })
}

/// Returns the caller's installations, unless `--mcp` offers none or the request names a `tool` that cannot be theirs.
pub async fn installations(ingress: &IngressState, caller: &Caller, tool: &Value) -> Result<Vec<Described>, Error> {
    let mut services = ingress.mcp.iter().map(|offered| scope::parts(offered).0);
    let is_offered = services.any(|service| service == scope::ANY || wire::installation::is_name(service));
    if is_offered && tool.as_str().is_none_or(wire::installation::is_name) {
        return installed::visible_to(ingress, caller).await;
    }
    Ok(vec![])
}

fn of_installations<'a>(ingress: &IngressState, installations: &'a [Described]) -> Vec<Tool<'a>> {
    let all = installations
        .iter()
        .flat_map(|service| service.endpoints.iter().map(move |described| Tool { service, built_in: None, described }));
    all.filter(|tool| installed::is_allowed(&ingress.mcp, &tool.service.name, tool.described)).collect()
}

/// Returns the offered tools that this caller may use, with those of its `installations`.
pub fn allowed<'a>(ingress: &'a IngressState, caller: &Caller, installations: &'a [Described]) -> Vec<Tool<'a>> {
    let is_allowed = |endpoint: &Endpoint| ingress.authorize(caller, endpoint).is_ok();
    let built_in = offered(ingress).filter(|tool| tool.built_in.is_some_and(is_allowed));
    built_in.chain(of_installations(ingress, installations)).collect()
}

pub async fn list(ingress: &IngressState, caller: &Caller) -> Result<Value, Error> {
    let installations = installations(ingress, caller, &Value::Null).await?;
    Ok(allowed(ingress, caller, &installations).into_iter().map(Tool::definition).collect())
}

/// Calls a tool and returns its result, which may describe a failed call. Returns `None` if there is no such tool.
pub async fn call(ingress: &IngressState, caller: &Caller, parts: &Parts, mut params: Value) -> Option<Value> {
    let installations = match installations(ingress, caller, &params["name"]).await {
        Ok(installations) => installations,
        Err(error) => return Some(result(Err(error.at("mcp")))),
    };
    let tool =
        offered(ingress).chain(of_installations(ingress, &installations)).find(|tool| params["name"] == tool.name())?;
    Some(tool.call(ingress, parts, params["arguments"].take()).await)
}

/// Returns a reply or an error as the result of a tool.
pub fn result(answer: Result<Value, Error>) -> Value {
    let is_error = answer.is_err();
    let result = answer.unwrap_or_else(|error| reply::object(&error));
    let content = [json!({"type": "text", "text": crate::ingress::json::print(&result)})];
    json!({"content": content, "structuredContent": result, "isError": is_error})
}

impl Tool<'_> {
    pub fn name(self) -> String {
        format!("{}_{}", self.service.name, self.described.name)
    }

    pub fn definition(self) -> Value {
        let mut schema = self.described.request.clone();
        if let Some(keywords) = schema.as_object_mut() {
            keywords.retain(|keyword, _| !["title", "description"].contains(&keyword.as_str()));
        }
        if self.built_in.is_some() {
            wire::limits::open_api(&mut schema);
            schema["additionalProperties"] = false.into();
            let nested = schema.get_mut("$defs").and_then(Value::as_object_mut).into_iter().flatten();
            for (_, object) in nested.filter(|(_, part)| part.get("properties").is_some()) {
                object["additionalProperties"] = false.into();
            }
        }
        let reads = self.built_in.map_or(self.described.kind == Kind::Query, |endpoint| endpoint.reads);
        let needs_approval = self.built_in.is_some_and(|endpoint| endpoint.has(Property::NeedsApproval));
        if !reads && !self.has_field(REQUEST_ID) {
            let doc = "a new random id without spaces for each action; a call repeated with the same id runs only once";
            schema["properties"][REQUEST_ID] = json!({"type": "string", "description": doc});
        }
        let applies = |risk: &Risk| self.built_in.is_some_and(|endpoint| risk.applies_to(endpoint));
        let risks: Vec<&str> = Risk::ALL.into_iter().filter(applies).map(Risk::phrase).collect();
        let mut description = format!("{}\n\n{}", self.described.summary, self.described.doc).trim().to_string();
        if !risks.is_empty() {
            description += &format!("\n\nIt can {}.", risks.join(" and "));
        }
        // Clients run read-only tools without asking.
        let mut annotations = json!({"readOnlyHint": reads && risks.is_empty() && !needs_approval});
        // The hint is never false, because some clients then do not ask either.
        if !reads && (self.can_lose_data() || self.built_in.is_some_and(|endpoint| endpoint.has(Property::Destroys))) {
            annotations["destructiveHint"] = true.into();
        }
        json!({
            "name": self.name(),
            "description": description,
            "inputSchema": schema,
            "annotations": annotations,
        })
    }

    fn has_field(self, name: &str) -> bool {
        self.described.fields.iter().any(|field| field.name == name)
    }

    fn can_lose_data(self) -> bool {
        // Only our own endpoints declare whether they overwrite data.
        let declaring = self.built_in.filter(|endpoint| endpoint.has(Property::BuiltIn));
        declaring.is_none_or(|endpoint| endpoint.has(Property::Overwrites) || is_destructive(endpoint, self.described))
    }

    pub async fn call(self, ingress: &IngressState, parts: &Parts, arguments: Value) -> Value {
        let answer = self.enter(ingress, parts, arguments).await;
        let id = format!("{}.{}", self.service.name, self.described.name).to_lowercase();
        result(answer.map_err(|error| error.at(&id)))
    }

    async fn enter(self, ingress: &IngressState, parts: &Parts, mut arguments: Value) -> Result<Value, Error> {
        let admitted = Admitted::named(ingress, parts, &self.service.name, &self.described.name).await?;
        let id = self.take_request_id(&mut arguments);
        let parsed = if arguments.is_null() { ParsedBody::Nothing } else { ParsedBody::Json(arguments) };
        let (resolved, mut request) = admitted.prepare(parsed, Instant::now())?;
        scope::allow_request(&ingress.mcp, &resolved.endpoint, &request.body)?;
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
            .filter(|name| !self.has_field(name))
            .find_map(|name| fields.shift_remove(name).filter(|id| !id.is_null()))
    }
}
