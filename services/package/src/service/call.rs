//! Runs an endpoint of an installation.

use super::contract::{Compiled, Declared, compiled, result_of};
use super::versions;
use super::workers::{self, Work};
use crate::api::*;
use guest::endpoint::BUILT_IN_FIELDS;
use guest::http::user_header;
use guest::reader::Reader;
use guest::run::hide_details;
use sdk::end_user::EndUser;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_function::{EndpointCall, Loaded};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use wire::error::reasons::{BAD_BODY, BAD_FIELD, NOT_RUN};
use wire::exact;

pub async fn call(cx: Cx, req: CallRequest) -> Result<CallResponse> {
    run(cx, req, None).await
}

pub async fn stream(cx: Cx, mut req: CallRequest, sink: Sink<CallResponse>) -> Result<()> {
    // The caller's deadline is only for opening the stream.
    req.context.time_ms = 0;
    Reader::serve(&cx, sink, |json| CallResponse { json }, |reader| run(cx.clone(), req, Some(reader))).await.map(drop)
}

async fn run(cx: Cx, req: CallRequest, reader: Option<Reader>) -> Result<CallResponse> {
    let CallRequest { endpoint, declaration, json, user, context, project, worker_seconds } = req;
    let (active, request) = (compiled(&cx, declaration)?, parse(&json)?);
    if let Some((name, _)) = request.iter().find(|(_, value)| worker_seconds == 0 && loses_digits(value)) {
        return Err(BAD_FIELD.refuse(format!("{name:.64}: JavaScript would round an integer of this size")));
    }
    let fingerprint = if context.request_id.is_empty() { String::new() } else { sorted(request.clone()) };
    let end_user = user.map(Arc::new);
    let caller = end_user.as_deref();
    let limit = &active.limit.clone();
    let declared = Arc::new(Declared { active, of_code: OnceLock::new(), user: end_user.clone(), reader });
    let (cx, endpoint, contract) = (&cx, endpoint.as_str(), declared.clone());
    let has_built_in_fields = context.scopes.iter().any(|scope| scope == BUILT_IN_FIELDS);
    let admit = move |declaration: &Compiled, request: Map<String, Value>| {
        if !has_built_in_fields {
            declaration.check_declared(&request)?;
        }
        declaration.admit(request)
    };
    let admitted = admit(&declared.active, request);
    let function = &main_function(&project);
    let call = EndpointCall { function, endpoint, contract, user: caller, fingerprint: &fingerprint, limit };
    let response = if worker_seconds > 0 {
        let attempt = admitted.map(|request| {
            move |id: String| {
                let work = Work::new(id, endpoint, request, caller, declared.active.clone());
                workers::run(cx, work, Duration::from_secs(worker_seconds.into()))
            }
        });
        call.delegate(cx, context, attempt).await
    } else {
        let body = admitted.map(|mut request| {
            move |main: Arc<Loaded>| async move {
                if let Some(own) = other_declaration(cx, &main, endpoint, &declared.active, caller).await? {
                    request = admit(declared.of_code.get_or_init(|| own), parse(&json)?)?;
                }
                Ok::<_, Error>(exact::print(format!(
                    "[\"{endpoint}\",{request},{},{},{}]",
                    user_json(caller),
                    declared.active.stream,
                    Value::from_iter(declared.for_code().errors.keys().cloned())
                )))
            }
        });
        // This future is large, and the calls for workers should not pay for it.
        Box::pin(call.run(cx, context, body)).await
    };
    match response {
        Err(error) if caller.is_some() && worker_seconds > 0 => {
            Err(hide_details(error, "the endpoint's worker failed"))
        }
        Err(error) if caller.is_some() && error.failed_status().is_some() => {
            Err(Error { detail: "the endpoint cannot finish now: try again later".into(), ..error })
        }
        Err(error) if caller.is_some() => Err(hide_details(error, "the endpoint failed: its log has the details")),
        response => result_of(response?),
    }
}

pub async fn call_read_only(cx: Cx, req: CallReadOnlyRequest) -> Result<CallResponse> {
    call(cx, req.call).await
}

/// Describes the caller to the engine: a user as an object, a visitor as `false`, and anybody else as `null`.
fn user_json(caller: Option<&EndUser>) -> String {
    match caller {
        Some(user) if user.is_signed_in() => user_header(user).value,
        Some(_) => "false".into(),
        None => "null".into(),
    }
}

/// Returns the declaration that `main` was written for, unless that is the active one.
async fn other_declaration(
    cx: &Cx,
    main: &Loaded,
    endpoint: &str,
    active: &Compiled,
    caller: Option<&EndUser>,
) -> Result<Option<Arc<Compiled>>> {
    let Some(all) = versions::declarations(cx, main).await? else { return Ok(None) };
    let changing = || NOT_RUN.refuse(format!("a push or a rollback that changes {endpoint} has not finished"));
    let text = all.get(endpoint).ok_or_else(changing)?;
    if *text == active.comparable {
        return Ok(None);
    }
    let own = compiled(cx, text.clone())?;
    let is_admitted = caller.is_none_or(|user| own.visitors || (own.end_users && user.is_signed_in()));
    if own.reads == active.reads && own.stream == active.stream && is_admitted {
        Ok(Some(own))
    } else {
        Err(changing())
    }
}

fn parse(json: &str) -> Result<Map<String, Value>> {
    let not_an_object = |why| BAD_BODY.refuse(format!("the request must be a JSON object: {why}"));
    exact::parse_object(if json.trim().is_empty() { "{}" } else { json }).map_err(not_an_object)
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
