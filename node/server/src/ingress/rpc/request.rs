//! Validates a call that has arrived over RPC, and builds the request that is dispatched.

use super::flow::Arrived;
use super::table::Codec;
use crate::accounts::Caller;
use crate::deadline::time_for_call;
use crate::ingress::{IngressState, Operation, ResolvedEndpoint, check_request_id, json, text_bytes_max, too_large};
use crate::request::IngressRequest;
use std::sync::Arc;
use wire::Error;
use wire::error::reasons;
use wire::rpc::{Body, Call, RequestId};

pub fn codec_and_size(call: &Call) -> (Codec, usize) {
    match &call.body {
        Body::Binary { bytes, .. } => (Codec::Binary, bytes.0.len()),
        Body::Json(text) => (Codec::Json, text.0.len()),
    }
}

/// `found` is the operation that the lookup of an installation has found, if the call has needed one. `check_room` is
/// asked before the body is parsed.
pub fn prepare(
    ingress: &IngressState,
    Arrived { call, trace, received, time_limit }: Arrived,
    caller: Caller,
    found: Option<&Arc<Operation>>,
    check_room: impl FnOnce() -> Result<(), Error>,
) -> Result<(Arc<ResolvedEndpoint>, IngressRequest), Error> {
    let resolved = match found {
        Some(operation) => operation.resolved(),
        None => ingress.catalogue.find(&call.service, &call.endpoint)?,
    };
    let at_endpoint = |error: Error| error.at(&resolved.id);
    if let RequestId::Caller(id) = &call.request_id {
        check_request_id(id).map_err(at_endpoint)?;
    }
    let (sent, max) = match codec_and_size(&call) {
        (Codec::Binary, sent) => (sent, resolved.endpoint.body_bytes_max),
        (Codec::Json, sent) => (sent, text_bytes_max(&resolved.endpoint)),
    };
    if sent > max {
        return Err(at_endpoint(too_large(max)));
    }
    check_room().map_err(at_endpoint)?;
    // The binary request of a package's endpoint names the user, so only the node may build it.
    let takes_binary = found.is_none_or(|operation| operation.declared().is_none());
    let body = match call.body {
        Body::Binary { schema, bytes } if schema == resolved.schema && takes_binary => bytes.0.into(),
        Body::Binary { .. } => {
            return Err(at_endpoint(
                reasons::OTHER_SCHEMA.refuse("this node has another version of the types: send JSON"),
            ));
        }
        Body::Json(text) => {
            // As over HTTP, a missing scope is reported before any error in the request's fields.
            ingress.authorize(&caller, &resolved.endpoint)?;
            let operation = found.unwrap_or_else(|| ingress.catalogue.operation(resolved));
            operation.read_text(json::text(&text.0).map_err(at_endpoint)?)?
        }
    };
    let deadline = received + time_for_call(&resolved.endpoint, &call.request_id, time_limit);
    let Call { request_id, stale_ok, .. } = call;
    Ok((resolved.clone(), IngressRequest { caller, request_id, deadline, trace, body, stale_ok }))
}
