//! Runs an endpoint of an installation.

use super::contract::{Compiled, result_of};
use crate::api::*;
use lru::LruCache;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_function::EndpointCall;
use service_support_guest::http::user_header;
use service_support_guest::run::hide_details;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError};
use wire::error::reasons::{BAD_BODY, BAD_FIELD};
use wire::exact;

const CACHED_MAX: NonZeroUsize = NonZeroUsize::new(1024).unwrap();

/// A node's compiled declarations, by their text.
struct Cache(Mutex<LruCache<String, Arc<Compiled>>>);

impl Default for Cache {
    fn default() -> Cache {
        Cache(Mutex::new(LruCache::new(CACHED_MAX)))
    }
}

pub async fn call(cx: Cx, req: CallRequest) -> Result<CallResponse> {
    let CallRequest { endpoint, declaration, json, user, context } = req;
    let (contract, request) = (compiled(&cx, declaration)?, parse(&json)?);
    let fingerprint = if context.request_id.is_empty() { String::new() } else { sorted(request.clone()) };
    let user_json = user.as_ref().map_or_else(|| "null".into(), |user| user_header(user).value);
    let body =
        contract.admit(request).map(|request| format!("[\"{endpoint}\",{request},{user_json}]")).map(exact::print);
    let user = user.as_ref().map(|user| user.id.as_str());
    let call =
        EndpointCall { function: MAIN_FUNCTION, endpoint: &endpoint, contract, user, fingerprint: &fingerprint, body };
    match call.run(&cx, context).await {
        Err(error) if user.is_some() => Err(hide_details(error, "the endpoint failed: its log has the details")),
        response => result_of(response?),
    }
}

pub async fn call_read_only(cx: Cx, req: CallReadOnlyRequest) -> Result<CallResponse> {
    call(cx, req.call).await
}

fn compiled(cx: &Cx, declaration: String) -> Result<Arc<Compiled>> {
    let cache = cx.node_context().resources().get_or_default::<Cache>();
    let lock = || cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(compiled) = lock().get(&declaration) {
        return Ok(compiled.clone());
    }
    let compiled = Arc::new(Compiled::new(&declaration)?);
    lock().put(declaration, compiled.clone());
    Ok(compiled)
}

fn parse(json: &str) -> Result<Map<String, Value>> {
    let not_an_object = |why| BAD_BODY.refuse(format!("the request must be a JSON object: {why}"));
    let request = exact::parse_object(if json.trim().is_empty() { "{}" } else { json }).map_err(not_an_object)?;
    if let Some((name, _)) = request.iter().find(|(_, value)| loses_digits(value)) {
        return Err(BAD_FIELD.refuse(format!("{name:.64}: JavaScript would round an integer of this size")));
    }
    Ok(request)
}

/// Returns whether a value contains an integer that a double cannot hold.
fn loses_digits(value: &Value) -> bool {
    let changes = |digits: &str| digits.parse::<f64>().is_ok_and(|double| double.to_string() != digits);
    match value {
        Value::Number(number) => number.as_i128().is_some_and(|n| n.abs() > 1 << 53 && changes(&n.to_string())),
        Value::Array(items) => items.iter().any(loses_digits),
        Value::Object(fields) => exact::digits(value).map_or_else(|| fields.values().any(loses_digits), changes),
        _ => false,
    }
}

/// Prints a request so that the order of its fields does not matter.
fn sorted(request: Map<String, Value>) -> String {
    let mut request = Value::Object(request);
    request.sort_all_objects();
    request.to_string()
}
