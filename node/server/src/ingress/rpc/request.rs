//! Validates a call that has arrived over RPC, and builds the request that is dispatched.

use super::flow::Arrived;
use super::table::Codec;
use crate::accounts::Caller;
use crate::deadline::time_for_call;
use crate::ingress::{IngressState, Operation, ResolvedEndpoint, check_request_id, json, text_bytes_max, too_large};
use crate::request::IngressRequest;
use std::sync::Arc;
use wire::Error;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::rpc::{Body, Call, RequestId};

pub fn codec_and_size(call: &Call) -> (Codec, usize) {
    match &call.body {
        Body::Binary { bytes, .. } => (Codec::Binary, bytes.0.len()),
        Body::Json(text) => (Codec::Json, text.0.len()),
    }
}

#[expect(clippy::large_enum_variant, reason = "nearly every call is ready, and must not pay for an allocation")]
pub enum Prepared {
    Ready(Arc<ResolvedEndpoint>, IngressRequest),
    /// The meaning of the request depends on an edition, which must be looked up.
    Unscreened(Box<(Arrived, Caller, Arc<Operation>)>),
}

/// Finds the operation that reads a call, if that takes a lookup: of its installation, or else of an edition.
pub async fn resolve(
    ingress: &IngressState,
    arrived: &mut Arrived,
    mut caller: Caller,
    unscreened: Option<Arc<Operation>>,
) -> Result<(Caller, Arc<Operation>), Error> {
    let call = &arrived.call;
    let (Some(mut operation), Body::Json(text)) = (unscreened, &call.body) else {
        let address = ingress.catalogue.address(&call.service, &call.endpoint);
        return ingress.resolve(&caller, address.expect("the name is not a built-in one")).await;
    };
    let request = json::body(&text.0)?;
    ingress.apply_edition(&mut caller, &mut operation, &request, arrived.lookup_deadline(), call.stale_ok).await?;
    arrived.is_screened = true;
    Ok((caller, operation))
}

/// `found` is the result of [`resolve`], if the call has needed that. `check_room` is asked before the body is parsed.
pub fn prepare(
    ingress: &IngressState,
    Arrived { call, trace, received, time_limit, is_screened }: Arrived,
    caller: Caller,
    found: Option<&Arc<Operation>>,
    check_room: impl FnOnce() -> Result<(), Error>,
) -> Result<Prepared, Error> {
    let resolved = match found {
        Some(operation) => operation.extension(&call.endpoint).unwrap_or(operation.released()),
        None => ingress.catalogue.find_any_version(&call.service, &call.endpoint)?,
    };
    let at_endpoint = |error: Error| error.at(&resolved.id);
    if let RequestId::Caller(id) = &call.request_id {
        check_request_id(id).map_err(at_endpoint)?;
    }
    let operation = || found.unwrap_or_else(|| ingress.catalogue.operation(resolved));
    let (sent, max) = match codec_and_size(&call) {
        (Codec::Binary, sent) => (sent, resolved.endpoint.body_bytes_max),
        (Codec::Json, sent) => (sent, text_bytes_max(&operation().newest().endpoint)),
    };
    if sent > max {
        return Err(at_endpoint(too_large(max)));
    }
    check_room().map_err(at_endpoint)?;
    // The binary request of a package's endpoint names the user, so only the node may build it.
    let takes_binary = found.is_none_or(|operation| operation.declared().is_none());
    let (resolved, body) = match call.body {
        Body::Binary { schema, bytes } if schema == resolved.schema && takes_binary => {
            (resolved.clone(), bytes.0.into())
        }
        Body::Binary { .. } => {
            return Err(at_endpoint(
                reasons::OTHER_SCHEMA.refuse("this node has another version of the types: send JSON"),
            ));
        }
        Body::Json(ref text) => 'json: {
            // As over HTTP, a missing scope is reported before any error in the request's fields.
            ingress.authorize(&caller, &resolved.endpoint)?;
            // Workers send JSON for every call, because the client has no types of services.
            if resolved.endpoint.has(Property::ForWorkers)
                && let Ok(text) = std::str::from_utf8(&text.0)
                && let Some(direct) = operation().select_text(text, ingress.status.active_format())
            {
                break 'json direct;
            }
            let (mut request, active) = (json::body(&text.0).map_err(at_endpoint)?, ingress.status.active_format());
            let mut operation = operation();
            if resolved.endpoint.extends.is_some() {
                // Only a typed client names an extension, and its JSON spells out the fields that it has not set.
                operation = operation.with_all_extensions();
            } else if !is_screened && operation.screen_for(&request).is_some() {
                let arrived = Arrived { call, trace, received, time_limit, is_screened };
                return Ok(Prepared::Unscreened(Box::new((arrived, caller, operation.clone()))));
            }
            operation.restrict_integers(&mut request, active);
            // A reply frame has no place for the names of ignored fields.
            operation.unknown_fields(&request, caller.strictness())?;
            match resolved.endpoint.extends {
                Some(_) => (resolved.clone(), resolved.body(request)?),
                None => operation.select(request, active, call.stale_ok)?,
            }
        }
    };
    let deadline = received + time_for_call(&resolved.endpoint, &call.request_id, time_limit);
    Ok(Prepared::Ready(
        resolved,
        IngressRequest { caller, request_id: call.request_id, deadline, trace, body, stale_ok: call.stale_ok },
    ))
}
