//! Describes an account's installations to its own tokens. Unlike the catalogue, these descriptions are never public
//! or cached.

use super::{origin, public, reply};
use crate::accounts::{Caller, scope};
use crate::ingress::IngressState;
use crate::{VERSION, described};
use axum::extract::State;
use axum::http::{StatusCode, request::Parts};
use axum::response::Response;
use sdk::describe::openapi::{Key, Options, document};
use sdk::describe::{Described, DescribedEndpoint};
use serde_json::{Value, json};
use std::sync::Arc;
use wire::{Error, Kind};

const ABOUT: &str = "\
These are the endpoints of installed packages that your token may call. Call one with a POST of a JSON object.

Every error is the same JSON object. If its `outcome` is `unknown`, retry with the same `Idempotency-Key`.";

/// Returns the active installations with the endpoints that the caller may call. An end user is told of none.
pub async fn visible_to(ingress: &IngressState, caller: &Caller) -> Result<Vec<Described>, Error> {
    if caller.is_end_user() {
        return Ok(vec![]);
    }
    let (installations, mut all) = (ingress.access.installations(caller.host()).await?, vec![]);
    for installed in installations.iter().filter(|installed| installed.is_active) {
        let mut service = described::installation(&installed.name, &installed.interface);
        service.endpoints.retain(|endpoint| {
            let reads = installed.interface.endpoints[&endpoint.name].reads;
            scope::allow_named(&caller.scopes(), &installed.name, &endpoint.name, reads).is_ok()
        });
        all.extend((!service.endpoints.is_empty()).then_some(service));
    }
    all.sort_by(|a: &Described, b| a.name.cmp(&b.name));
    Ok(all)
}

/// Returns whether `scopes` allow this endpoint of the installation `name`.
pub fn is_allowed(scopes: &[String], name: &str, endpoint: &DescribedEndpoint) -> bool {
    scope::allow_named(scopes, name, &endpoint.name, endpoint.kind == Kind::Query).is_ok()
}

/// Authenticates a request, and answers it with what `write` makes of the installations that its caller may see.
pub async fn answer(ingress: &IngressState, parts: &Parts, write: impl FnOnce(Vec<Described>) -> Value) -> Response {
    let visible = async { visible_to(ingress, &origin::enter(ingress, parts, None).await?).await };
    match visible.await {
        Ok(all) => reply::sensitive(reply::json(StatusCode::OK, &write(all))),
        Err(error) => reply::error(&error.at("v1")),
    }
}

/// Serves `GET /packages.openapi.json`.
pub async fn openapi(State(ingress): State<Arc<IngressState>>, parts: Parts) -> Response {
    let key = if public::is_keyless(&ingress) { Key::Optional } else { Key::Needed };
    let options = Options { server: public::server(&parts), key, ..Options::default() };
    answer(&ingress, &parts, |all| openapi_document(all, &options)).await
}

/// [`document`] rewrites schemas by the conventions of built-in services. It therefore gets only their names, and the
/// authors' schemas are filled in afterwards.
fn openapi_document(mut services: Vec<Described>, options: &Options) -> Value {
    let mut schemas = vec![];
    for service in &mut services {
        for endpoint in &mut service.endpoints {
            // Unlike a query, an endpoint that only reads can take several steps.
            if endpoint.kind == Kind::Query {
                endpoint.kind = Kind::Handler;
            }
            for (side, schema) in [("Request", &mut endpoint.request), ("Response", &mut endpoint.response)] {
                let title = format!("{}{side}", endpoint.name);
                schemas.push((format!("{}.{title}", service.name), std::mem::replace(schema, json!({"title": title}))));
            }
        }
    }
    let mut whole = document(&services, VERSION, options);
    whole["info"] = json!({"title": "Installed packages", "version": VERSION, "description": ABOUT});
    for (name, schema) in schemas {
        whole["components"]["schemas"][&name] = described::embedded(&schema, &format!("#/components/schemas/{name}"));
    }
    for path in whole["paths"].as_object_mut().into_iter().flat_map(|paths| paths.values_mut()) {
        path["post"]["requestBody"]["required"] = true.into();
    }
    whole
}
