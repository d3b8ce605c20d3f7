//! Admits a call, builds its request and runs it. Plain HTTP, WebSockets and MCP share these steps.

use super::body::ParsedBody;
use super::client_address::Peer;
use super::{headers, origin, query};
use crate::accounts::Caller;
use crate::deadline::{DEADLINE_GRACE, time_for_call};
use crate::ingress::resolver::Address;
use crate::ingress::{IngressResponse, IngressState, Operation, ResolvedEndpoint, too_late};
use crate::request::IngressRequest;
use axum::http::request::Parts;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::timeout_at;
use wire::Error;
use wire::coerce::{CoercionError, Origin, merge};
use wire::frame::Trace;
use wire::rpc::RequestId;

/// What a request calls, as far as that is known before its caller is.
pub(super) enum Called<'a> {
    BuiltIn(Result<&'a Arc<Operation>, Error>),
    Installed(Address<'a>),
}

impl<'a> Called<'a> {
    pub(super) fn named(ingress: &'a IngressState, service: &'a str, endpoint: &'a str) -> Called<'a> {
        match ingress.catalogue.address(service, endpoint) {
            Some(address) => Called::Installed(address),
            None => Called::found(ingress, ingress.catalogue.find(service, endpoint).cloned()),
        }
    }

    pub(super) fn found(ingress: &'a IngressState, found: Result<Arc<ResolvedEndpoint>, Error>) -> Called<'a> {
        Called::BuiltIn(found.map(|resolved| ingress.catalogue.operation(&resolved)))
    }
}

/// Dispatches a call and waits for its result, until shortly after its deadline.
pub async fn run(
    ingress: &IngressState,
    resolved: &Arc<ResolvedEndpoint>,
    ingress_request: IngressRequest,
) -> Result<IngressResponse, Error> {
    let times_out_at = (ingress_request.deadline + DEADLINE_GRACE).into();
    let answer = timeout_at(times_out_at, ingress.enter(resolved, ingress_request)).await;
    answer.unwrap_or_else(|_| Err(too_late(resolved)))
}

/// The endpoint of a call, and the request for it.
pub type Prepared = (Arc<ResolvedEndpoint>, IngressRequest);

/// An authenticated and authorised call whose body has not been read yet.
pub struct Admitted {
    pub operation: Arc<Operation>,
    pub(super) caller: Caller,
    pub(super) request_id: RequestId,
    pub(super) time: Duration,
    trace: Trace,
    stale_ok: bool,
    /// The query parameters as they were sent, with every value as text.
    query: Option<Value>,
}

impl Admitted {
    /// Checks the token, the endpoint and the headers. The token comes first, so that a caller without one does not
    /// learn which endpoints exist.
    pub async fn check(
        ingress: &IngressState,
        parts: &Parts,
        found: Result<Arc<ResolvedEndpoint>, Error>,
    ) -> Result<Admitted, Error> {
        Admitted::check_from(ingress, parts, parts.extensions.get().copied(), Called::found(ingress, found)).await
    }

    /// Like [`Admitted::check`], for the name of a built-in service or of an installation.
    pub async fn named(
        ingress: &IngressState,
        parts: &Parts,
        service: &str,
        endpoint: &str,
    ) -> Result<Admitted, Error> {
        let called = Called::named(ingress, service, endpoint);
        Admitted::check_from(ingress, parts, parts.extensions.get().copied(), called).await
    }

    pub(super) async fn check_from(
        ingress: &IngressState,
        parts: &Parts,
        peer: Option<Peer>,
        called: Called<'_>,
    ) -> Result<Admitted, Error> {
        let kind = match &called {
            Called::BuiltIn(found) => found.as_ref().ok().map(|operation| operation.resolved().endpoint.kind),
            Called::Installed(address) => Some(address.kind(&ingress.catalogue)),
        };
        let caller = origin::enter_from(ingress, parts, peer, kind).await?;
        let (caller, operation) = match called {
            Called::BuiltIn(found) => (caller, Cow::Borrowed(found?)),
            Called::Installed(address) => {
                let (caller, operation) = Box::pin(ingress.resolve(&caller, address)).await?;
                (caller, Cow::Owned(operation))
            }
        };
        let resolved = operation.resolved();
        // Scopes are checked before the body is read.
        let refused = |error: &Error| ingress.calls.refused(&caller, &resolved.endpoint, error);
        ingress.authorize(&caller, &resolved.endpoint).inspect_err(refused)?;
        headers::keep_trace_state(&parts.headers, caller.host(), &ingress.calls.trace_states);
        let admit = || {
            let caller = caller.with_sender(headers::sender(&parts.headers)?);
            let request_id = headers::request_id(&parts.headers)?;
            Ok(Admitted {
                operation: Arc::clone(&operation),
                time: time_for_call(&resolved.endpoint, &request_id, headers::time_limit(&parts.headers)?),
                request_id,
                trace: headers::trace(&parts.headers),
                stale_ok: headers::stale_ok(&parts.headers)?,
                query: parts.uri.query().filter(|query| !query.is_empty()).map(query::parse).transpose()?,
                caller,
            })
        };
        admit().map_err(|error: Error| error.at(&resolved.id))
    }

    pub(super) fn encode(&self, text: &str) -> Option<ParsedBody> {
        self.query.is_none().then(|| self.operation.encode_directly(text))?.map(ParsedBody::Encoded)
    }

    /// Checks the fields of the query and the body together, and encodes them. The call's time runs from `arrived`.
    pub fn prepare(self, parsed: ParsedBody, arrived: Instant) -> Result<Prepared, Error> {
        let Admitted { operation, caller, request_id, time, trace, stale_ok, query } = self;
        let resolved = operation.resolved().clone();
        if let Some(request) = as_sent(&query, &parsed) {
            operation.check_fields(&request)?;
        }
        let body = match parsed {
            ParsedBody::Encoded(body) => body,
            parsed => {
                let request =
                    compose(&operation, query, parsed).map_err(|error| Error::from(error).at(&resolved.id))?;
                operation.encode(request)?
            }
        };
        Ok((resolved, IngressRequest { caller, request_id, deadline: arrived + time, trace, body, stale_ok }))
    }
}

/// Returns the fields of the query and the body before their coercion, unless there are none to check.
fn as_sent<'a>(query: &'a Option<Value>, parsed: &'a ParsedBody) -> Option<Cow<'a, Value>> {
    match (query, parsed) {
        (None, ParsedBody::Nothing) | (_, ParsedBody::Encoded(..)) => None,
        (Some(only), ParsedBody::Nothing) | (None, ParsedBody::Json(only) | ParsedBody::Form(only)) => {
            Some(Cow::Borrowed(only))
        }
        (Some(query), ParsedBody::Json(body) | ParsedBody::Form(body)) => {
            Some(Cow::Owned(merge(query.clone(), body.clone())))
        }
    }
}

/// Merges the query and the body into one JSON object. A field of the body overrides the same field of the query.
fn compose(operation: &Operation, query: Option<Value>, parsed: ParsedBody) -> Result<Value, CoercionError> {
    let endpoint = &operation.resolved().endpoint;
    let parse_fields = |fields| match operation.declared() {
        Some(declared) => Ok(declared.parse_fields(fields)),
        None => endpoint.request_schema().coerce_partial(fields, Origin::Text),
    };
    let query = query.map(parse_fields).transpose()?;
    let body = match parsed {
        ParsedBody::Nothing | ParsedBody::Encoded(..) => json!({}),
        ParsedBody::Json(body) if query.is_none() || operation.declared().is_some() => body,
        ParsedBody::Json(mut body) => {
            endpoint.normalize_integers(&mut body);
            endpoint.request_schema().coerce_partial(body, Origin::Json)?
        }
        ParsedBody::Form(body) => parse_fields(body)?,
    };
    Ok(match query {
        Some(query) => merge(query, body),
        None => body,
    })
}
