//! Passes the caller's scopes, request id and deadline to the services that run users' code.

use super::{Caller, secret, workers};
use actors::call::Call;
use actors::call_id::{self, CallId, Origin};
use guest::gateway::{Context, Invoker};
use serde_json::json;
use std::time::{Duration, Instant};
use wire::endpoint::encode;
use wire::endpoint::property::Property;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Kind};

/// Returns whether a [`Context`] must be added to the endpoint's requests. `Serve` is excluded, because the public
/// route builds its context. So is a program's own service, whose field `context` belongs to its callers.
pub(crate) fn takes_context(endpoint: &Endpoint) -> bool {
    (endpoint.kind == Kind::Handler || endpoint.has(Property::RunsPackage))
        && endpoint.name != "Serve"
        && endpoint.has(Property::BuiltIn)
        && !workers::is_about_workers(endpoint)
        && (endpoint.has(Property::HostsCode) || endpoint.has(Property::ManagesPackages))
}

/// Overwrites the request's `context`, whatever the client sent. A request without that field stays as it is.
pub(super) fn with_context(caller: &Caller, call: Call) -> Result<Call, Error> {
    let time = call.deadline.saturating_duration_since(Instant::now());
    add_context(call, caller.route().scopes(caller.actor().scopes), caller.depth(), time)
}

/// Like [`with_context`], but takes the caller's scopes, nesting depth and remaining `time` as arguments.
pub(crate) fn add_context(call: Call, scopes: Vec<String>, depth: u32, time: Duration) -> Result<Call, Error> {
    let keeps_results = call.endpoint.has(Property::KeepsResults);
    let invoker = match &call.request_id {
        // Any invoker other than `Caller` is encoded as a prefix of the request id, which a deployment that stores the
        // id would treat as part of it.
        _ if !keeps_results => Invoker::Caller,
        RequestId::None => Invoker::Caller,
        RequestId::Session { .. } => Invoker::Session,
        RequestId::Caller(id) => match CallId::parse(id).origin() {
            Origin::Session => Invoker::Session,
            Origin::Job => Invoker::Trigger,
            Origin::Caller | Origin::EndUser | Origin::Guest | Origin::Service => Invoker::Caller,
        },
    };
    let digest = call_id::describe(&call.request_id).map(|id| sdk::hex(&secret::digest(&id)));
    let request_id = digest.map(|digest| invoker.request_id(&digest)).unwrap_or_default();
    let time_ms = (time.as_millis() as u64).max(1);
    let context = Context { scopes, request_id, depth, time_ms };
    let body = if let Some(set_context) = call.endpoint.set_context {
        set_context(&call.body, &encode(&context)?)?
    } else {
        let mut request = (call.endpoint.request_to_json)(&call.body)?;
        request["context"] = json!(context);
        (call.endpoint.request_from_json)(request)?
    };
    Ok(Call { body: body.into(), ..call })
}
