//! This module serves the service descriptions that the console shows. `/openapi.json` is made from the same
//! descriptions, but is several megabytes long, so the console loads one service at a time.

use super::destructive::{is_destructive, suggests_deletion};
use crate::VERSION;
use crate::described::outline;
use crate::ingress::catalogue::did_you_mean;
use crate::ingress::http::{call, explore, installed, public, reply};
use crate::ingress::{IngressState, json as text};
use axum::body::Body;
use axum::extract::{Path, State, rejection::PathRejection};
use axum::http::{StatusCode, request::Parts};
use axum::response::Response;
use sdk::describe::{Described, DescribedEndpoint, rust, shell};
use serde_json::{Value, json};
use std::sync::Arc;
use wire::coerce::{Coercer, Origin};
use wire::{Error, Kind, error::reasons};

/// Lists every service with enough detail for the console's search.
pub async fn index(State(ingress): State<Arc<IngressState>>) -> Response {
    let services: Vec<Value> = ingress.catalogue.described().iter().map(list_entry).collect();
    answer(Ok(json!({"version": VERSION, "keyless": public::is_keyless(&ingress), "services": services})))
}

fn list_entry(service: &Described) -> Value {
    let brief = |one: &DescribedEndpoint| json!({"name": one.name, "summary": one.summary, "kind": one.kind});
    json!({
        "name": service.name,
        "display_name": service.display_name,
        "category": service.category,
        "summary": service.summary,
        "endpoints": service.endpoints.iter().map(brief).collect::<Vec<_>>(),
    })
}

/// Describes one service in full.
pub async fn service(State(ingress): State<Arc<IngressState>>, name: call::PathParam) -> Response {
    answer(
        name.map_err(|rejection| call::invalid_path(&rejection))
            .and_then(|Path(name)| full_description(&ingress, &name)),
    )
}

fn full_description(ingress: &IngressState, name: &str) -> Result<Value, Error> {
    let service = find(ingress, name)?;
    let mut full = json!(service);
    for (at, described) in service.endpoints.iter().enumerate() {
        let endpoint = &ingress.catalogue.find(name, &described.name)?.endpoint;
        full["endpoints"][at]["destructive"] = is_destructive(endpoint, described).into();
    }
    Ok(full)
}

/// Describes the caller's installations in full. Forms are made from the outlines of their schemas.
pub async fn installations(State(ingress): State<Arc<IngressState>>, parts: Parts) -> Response {
    let describe = |service: &Described| {
        let mut full = json!(service);
        for (at, described) in service.endpoints.iter().enumerate() {
            let endpoint = &mut full["endpoints"][at];
            endpoint["installed"] = true.into();
            endpoint["request"] = outline(&described.request);
            endpoint["destructive"] = (described.kind != Kind::Query && suggests_deletion(described)).into();
        }
        full
    };
    installed::answer(&ingress, &parts, |all| all.iter().map(describe).collect()).await
}

/// Formats the posted request as a curl command, a CLI command and Rust code, without calling the endpoint.
pub async fn snippets(
    State(ingress): State<Arc<IngressState>>,
    names: Result<Path<(String, String)>, PathRejection>,
    body: Body,
) -> Response {
    let written = async {
        let Path((service, name)) = names.map_err(|rejection| call::invalid_path(&rejection))?;
        let endpoint = find(&ingress, &service)?.endpoints.iter().find(|endpoint| endpoint.name == name);
        let missing = || reasons::NO_SUCH_ENDPOINT.refuse(format!("{service} has no endpoint {name:?}"));
        Ok(write(&service, endpoint.ok_or_else(missing)?, text::body(&explore::small_body(body).await?)?))
    };
    answer(written.await)
}

fn write(service: &str, endpoint: &DescribedEndpoint, typed: Value) -> Value {
    let coercer = Coercer::of(&endpoint.request);
    // An invalid request is shown unchanged. The user learns what is wrong by sending it.
    let request = coercer.coerce_partial(typed.clone(), Origin::Json).unwrap_or(typed);
    json!({
        "curl": shell::curl(service, &endpoint.name, &request),
        "cli": shell::command(service, &endpoint.name, &coercer.fields(), &request),
        "rust": rust::call(service, endpoint.kind, &endpoint.request, &request),
    })
}

fn find<'a>(ingress: &'a IngressState, name: &str) -> Result<&'a Described, Error> {
    let all = ingress.catalogue.described();
    all.iter().find(|service| service.name == name).ok_or_else(|| {
        let hint = did_you_mean(name, all.iter().map(|service| service.name.as_str()));
        reasons::NO_SUCH_SERVICE.refuse(format!("there is no service {name:?}{hint}"))
    })
}

fn answer(result: Result<Value, Error>) -> Response {
    match result {
        Ok(value) => reply::json(StatusCode::OK, &value),
        Err(error) => reply::error(&error.at("v1")),
    }
}
