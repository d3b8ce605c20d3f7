//! A call over HTTP, from its path to its reply.

use super::body::{self, Given};
use super::connection_guard::ConnectionGuard;
use super::{handshake, headers, origin, query, reply, stream};
use crate::accounts::Caller;
use crate::deadline::{DEADLINE_GRACE, time_for};
use crate::ingress::{IngressResponse, IngressState, METHOD, ResolvedEndpoint, too_late};
use crate::request::IngressRequest;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header, request::Parts};
use axum::response::Response;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::timeout_at;
use wire::fit::{Origin, merge};
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Error, error::reasons};

/// What calls an endpoint.
const METHODS: HeaderValue = HeaderValue::from_static("GET, POST, PUT, PATCH, DELETE, OPTIONS");

pub(super) type Named = Result<Path<String>, PathRejection>;
type Names = Result<Path<(String, String)>, PathRejection>;
type LongNames = Result<Path<(String, String, String)>, PathRejection>;

/// `/v1/wallet/Credit`
pub async fn short(State(ingress): State<Arc<IngressState>>, names: Names, request: Request) -> Response {
    let found = match &names {
        Ok(Path((service, endpoint))) => ingress.catalogue.find(service, endpoint).cloned(),
        Err(wrong) => Err(no_path(wrong)),
    };
    to(&ingress, found, request).await
}

/// `/v1/wallet/Wallet/Credit`: M3O's own OpenAPI files have it so.
pub async fn long(State(ingress): State<Arc<IngressState>>, names: LongNames, request: Request) -> Response {
    let found = match &names {
        Ok(Path((service, again, endpoint))) if service.eq_ignore_ascii_case(again) => {
            ingress.catalogue.find(service, endpoint).cloned()
        }
        Ok(Path((service, _, endpoint))) => {
            let right = format!("/v1/{service}/{service}/{endpoint}");
            let detail = format!("No such API: the long form repeats the service's name, as in {right}");
            Err(reasons::NO_SUCH_ENDPOINT.refuse(detail).at("v1"))
        }
        Err(wrong) => Err(no_path(wrong)),
    };
    to(&ingress, found, request).await
}

/// As [`answer`], a refusal being a response like any other.
pub async fn to(
    ingress: &Arc<IngressState>,
    found: Result<Arc<ResolvedEndpoint>, Error>,
    request: Request,
) -> Response {
    answer(ingress, found, request).await.unwrap_or_else(|error| reply::error(&error))
}

/// The path is no text.
pub(super) fn no_path(wrong: &PathRejection) -> Error {
    reasons::NO_SUCH_ENDPOINT.refuse(format!("No such API: {}", wrong.body_text())).at("v1")
}

pub(super) async fn answer(
    ingress: &Arc<IngressState>,
    found: Result<Arc<ResolvedEndpoint>, Error>,
    request: Request,
) -> Result<Response, Error> {
    let arrived = Instant::now();
    let (parts, sent) = request.into_parts();
    if handshake::is_asked(&parts) {
        let admitted = Admitted::check(ingress, &parts, found).await;
        return Ok(handshake::accept(ingress.clone(), parts, admitted));
    }
    if !matches!(parts.method, Method::POST | Method::GET | Method::PUT | Method::PATCH | Method::DELETE) {
        let refused = METHOD.refuse(format!("{} calls no endpoint: use POST", parts.method)).at("v1");
        let mut response = reply::error(&refused);
        response.headers_mut().insert(header::ALLOW, METHODS);
        return Ok(response);
    }
    let admitted = Admitted::check(ingress, &parts, found).await?;
    let resolved = admitted.resolved.clone();
    let mut arriving = ingress.gate.arriving();
    let given = match parts.method {
        Method::GET => Given::Nothing,
        _ => body::read(&parts.headers, sent, &resolved.endpoint, &mut arriving)
            .await
            .map_err(|error| error.at(&resolved.id))?,
    };
    let has_id = admitted.request_id != RequestId::None;
    let entering = admitted.entering(given, arrived)?;
    drop(arriving);
    let mut response = match run(ingress, &resolved, entering).await? {
        IngressResponse::Reply(bytes) => reply::json(StatusCode::OK, &resolved.shown(&bytes)?),
        IngressResponse::Stale(bytes) => {
            let mut response = reply::json(StatusCode::OK, &resolved.shown(&bytes)?);
            headers::tell_stale(response.headers_mut());
            response
        }
        IngressResponse::Items(items) => {
            stream::reply(resolved.clone(), items, parts.extensions.get::<ConnectionGuard>().cloned())
        }
    };
    if resolved.endpoint.sensitive {
        response = reply::sensitive(response);
    }
    if has_id {
        headers::tell_how_long_the_id_is_kept(response.headers_mut());
    }
    Ok(response)
}

/// Hands it inside and waits for it, a little longer than it may take.
pub async fn run(
    ingress: &IngressState,
    resolved: &Arc<ResolvedEndpoint>,
    entering: IngressRequest,
) -> Result<IngressResponse, Error> {
    let given_up = (entering.deadline + DEADLINE_GRACE).into();
    timeout_at(given_up, ingress.enter(resolved, entering)).await.unwrap_or_else(|_| Err(too_late(resolved)))
}

/// A caller that was let in, and what its request says outside of the body.
pub struct Admitted {
    pub resolved: Arc<ResolvedEndpoint>,
    caller: Caller,
    request_id: RequestId,
    time: Duration,
    trace: Trace,
    stale_ok: bool,
    /// The query parameters, fitted.
    under: Option<Value>,
}

impl Admitted {
    /// The key comes first: what is behind the door is told to nobody without one.
    pub async fn check(
        ingress: &IngressState,
        parts: &Parts,
        found: Result<Arc<ResolvedEndpoint>, Error>,
    ) -> Result<Admitted, Error> {
        let caller = origin::enter(ingress, parts, found.as_ref().ok().map(|resolved| resolved.endpoint.kind)).await?;
        let resolved = found?;
        // Before its body is read.
        caller.may(&resolved.endpoint)?;
        let admit = || {
            Ok(Admitted {
                caller,
                request_id: headers::request_id(&parts.headers)?,
                time: time_for(headers::time_limit(&parts.headers)?),
                trace: headers::trace(&parts.headers),
                stale_ok: headers::stale_ok(&parts.headers)?,
                under: match parts.uri.query().filter(|query| !query.is_empty()) {
                    Some(text) => Some(resolved.request.take_part(query::parse(text)?, Origin::Text)?),
                    None => None,
                },
                resolved: resolved.clone(),
            })
        };
        admit().map_err(|error: Error| error.at(&resolved.id))
    }

    /// With its body, ready to go inside. `arrived`: its time runs from then.
    pub fn entering(self, given: Given, arrived: Instant) -> Result<IngressRequest, Error> {
        let Admitted { resolved, caller, request_id, time, trace, stale_ok, under } = self;
        let body = compose(&resolved, under, given).and_then(resolved.endpoint.request_from_json);
        let body = body.map_err(|error| error.at(&resolved.id))?.into();
        Ok(IngressRequest { caller, request_id, deadline: arrived + time, trace, body, stale_ok })
    }
}

/// Query and body as one strict object: what the body says wins.
fn compose(resolved: &ResolvedEndpoint, under: Option<Value>, given: Given) -> Result<Value, Error> {
    let over = match (given, &under) {
        (Given::Nothing, None) => json!({}),
        (Given::Nothing, Some(_)) => return Ok(resolved.request.take(under.unwrap_or_default(), Origin::Json)?),
        (Given::Json(value), None) => return Ok(resolved.request.take(value, Origin::Json)?),
        (Given::Json(value), Some(_)) => resolved.request.take_part(value, Origin::Json)?,
        (Given::Form(value), _) => resolved.request.take_part(value, Origin::Text)?,
    };
    Ok(resolved.request.take(merge(under.unwrap_or_else(|| json!({})), over), Origin::Json)?)
}
