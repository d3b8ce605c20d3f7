//! Serves `/publicapi/explore/…`, the catalogue in the form that M3O's clients browse. It needs no token.

mod documents;

use super::{call, public, query, reply};
use crate::ingress::catalogue::did_you_mean;
use crate::ingress::{IngressState, NO_SUCH_PATH, TOO_SLOW, json as text};
use axum::body::{Body, Bytes};
use axum::extract::{Path, Request, State};
use axum::http::{Method, StatusCode, header, request::Parts};
use axum::response::Response;
use documents::{examples, open_api, postman};
use http_body_util::{BodyExt, Limited};
use sdk::describe::Described;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tokio::time::timeout;
use wire::coerce::{Coercer, Origin, merge};
use wire::{Error, error::reasons};

/// The size limit of a body. It is small because callers are unauthenticated, and ample for any search.
const BODY_BYTES_MAX: usize = 16 << 10;
/// The time limit for receiving a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// The request fields of all five endpoints together.
static REQUEST_FIELDS: LazyLock<Coercer> = LazyLock::new(|| {
    let count = json!({"type": "integer", "format": "int64"});
    let text = json!({"type": "string"});
    Coercer::of(&json!({
        "type": "object",
        "properties": {
            "limit": count, "offset": count, "name": text, "search_term": text,
            "categories": {"type": "array", "items": text},
        },
        "required": ["limit", "offset", "name", "search_term", "categories"],
    }))
});

pub async fn answer(State(ingress): State<Arc<IngressState>>, what: call::PathParam, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let answer = async {
        public::admit(&ingress, &parts)?;
        let Path(what) = what.map_err(|rejection| call::invalid_path(&rejection))?;
        let fields = read(&parts, body).await?;
        of(ingress.catalogue.described(), &what, &fields, &public::server(&parts))
    };
    match answer.await {
        Ok(answer) => reply::json(StatusCode::OK, &answer),
        Err(error) => reply::error(&error.at("v1")),
    }
}

/// Reads the request from the query and the body, both of which are optional. The body's fields take precedence.
async fn read(parts: &Parts, body: Body) -> Result<Value, Error> {
    let from_query =
        REQUEST_FIELDS.coerce_partial(query::parse(parts.uri.query().unwrap_or_default())?, Origin::Text)?;
    if parts.method == Method::GET {
        return Ok(REQUEST_FIELDS.coerce(from_query, Origin::Json)?);
    }
    let bytes = small_body(body).await?;
    let media = parts.headers.get(header::CONTENT_TYPE).and_then(|media| media.to_str().ok()).unwrap_or_default();
    // `curl -d` sends the content type of a form even when the body is JSON.
    let is_form = media.starts_with("application/x-www-form-urlencoded") && !bytes.trim_ascii_start().starts_with(b"{");
    let from_body = match is_form {
        true => REQUEST_FIELDS.coerce_partial(query::parse(text::text(&bytes)?)?, Origin::Text)?,
        false => REQUEST_FIELDS.coerce_partial(text::body(&bytes)?, Origin::Json)?,
    };
    Ok(REQUEST_FIELDS.coerce(merge(from_query, from_body), Origin::Json)?)
}

/// Reads the body of an unauthenticated request, within tight limits.
pub async fn small_body(body: Body) -> Result<Bytes, Error> {
    let collected = timeout(BODY_TIMEOUT, Limited::new(body, BODY_BYTES_MAX).collect()).await;
    let late = |_| TOO_SLOW.refuse(format!("the body did not arrive within {} s", BODY_TIMEOUT.as_secs()));
    let large =
        |_| reasons::TOO_LARGE.refuse(format!("a catalogue request may have at most {} KiB", BODY_BYTES_MAX >> 10));
    Ok(collected.map_err(late)?.map_err(large)?.to_bytes())
}

fn of(all: &[Described], what: &str, fields: &Value, server: &str) -> Result<Value, Error> {
    let word = |name: &str| fields[name].as_str().unwrap_or_default();
    match what.to_ascii_lowercase().as_str() {
        "index" => {
            let count = |name: &str| fields[name].as_u64().and_then(|n| usize::try_from(n).ok()).filter(|&n| n > 0);
            let page = all.iter().skip(count("offset").unwrap_or(0)).take(count("limit").unwrap_or(usize::MAX));
            Ok(json!({"apis": page.map(list_entry).collect::<Vec<_>>()}))
        }
        "search" => {
            let categories: Vec<String> = fields["categories"].as_array().into_iter().flatten().map(lower).collect();
            Ok(json!({"apis": search(all, word("search_term"), &categories).map(list_entry).collect::<Vec<_>>()}))
        }
        "api" => api(all, word("name"), server),
        "listcategories" => {
            let categories: BTreeSet<&str> = all.iter().map(|service| service.category.as_str()).collect();
            Ok(json!({"categories": categories.into_iter().filter(|name| !name.is_empty()).collect::<Vec<_>>()}))
        }
        "pricing" => Ok(json!({"prices": all.iter().map(price_entry).collect::<Vec<_>>()})),
        _ => {
            let what =
                format!("No such API: the catalogue has Index, Search, API, ListCategories and Pricing, not {what:?}");
            Err(NO_SUCH_PATH.refuse(what))
        }
    }
}

fn lower(word: &Value) -> String {
    word.as_str().unwrap_or_default().trim().to_lowercase()
}

/// Returns the matching services: first those that match by name, then by an endpoint, then by description. Each group
/// is ordered by name.
fn search<'a>(all: &'a [Described], term: &str, categories: &[String]) -> impl Iterator<Item = &'a Described> {
    let term = term.trim().to_lowercase();
    let has = |text: &str| text.to_lowercase().contains(&term);
    let rank = |service: &Described| {
        if has(&service.name) || has(&service.display_name) {
            return Some(0);
        }
        let endpoint = service.endpoints.iter().any(|endpoint| has(&service.long_name(&endpoint.name)));
        if endpoint { Some(1) } else { has(&service.summary).then_some(2) }
    };
    let wanted =
        all.iter().filter(|service| categories.is_empty() || categories.contains(&service.category.to_lowercase()));
    let mut found: Vec<(u8, &Described)> = wanted.filter_map(|service| Some((rank(service)?, service))).collect();
    found.sort_by_key(|(rank, _)| *rank);
    found.into_iter().map(|(_, service)| service)
}

/// Returns a service's entry in a list.
fn list_entry(service: &Described) -> Value {
    let endpoints = service.endpoints.iter().map(|endpoint| json!({"name": service.long_name(&endpoint.name)}));
    json!({
        "name": service.name,
        "description": service.summary,
        "category": service.category,
        "icon": "",
        "endpoints": endpoints.collect::<Vec<_>>(),
        "display_name": service.display_name,
    })
}

fn api(all: &[Described], name: &str, server: &str) -> Result<Value, Error> {
    let service = all.iter().find(|service| service.name.eq_ignore_ascii_case(name.trim())).ok_or_else(|| {
        let hint = did_you_mean(name, all.iter().map(|service| service.name.as_str()));
        reasons::NO_SUCH_SERVICE.refuse(format!("No such API: there is no service {name:?}{hint}"))
    })?;
    let open_api_json = open_api(service, server).to_string();
    Ok(json!({
        "summary": list_entry(service),
        "api": {
            "id": service.name,
            "name": service.name,
            "description": service.summary,
            "open_api_json": open_api_json,
            "pricing": zero_prices(service),
            "owner_id": "commons",
            "examples_json": examples(service).to_string(),
            "category": service.category,
            "icon": "",
            "postman_json": postman(service, server).to_string(),
            "display_name": service.display_name,
            "quotas": zero_prices(service),
        },
    }))
}

fn price_entry(service: &Described) -> Value {
    json!({
        "name": service.name,
        "id": service.name,
        "pricing": zero_prices(service),
        "display_name": service.display_name,
        "icon": "",
        "quotas": zero_prices(service),
    })
}

/// Returns a price of zero for each endpoint, because all are free. The zeros are strings, like all 64-bit integers.
fn zero_prices(service: &Described) -> Map<String, Value> {
    service.endpoints.iter().map(|endpoint| (service.long_name(&endpoint.name), "0".into())).collect()
}
