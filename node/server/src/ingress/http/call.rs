//! Handles a call over HTTP, from resolving its path to building its response.

use super::admitted::{Admitted, Called, run};
use super::body::{self, ParsedBody};
use super::client_address::Peer;
use super::connection_guard::ConnectionGuard;
use super::{handshake, headers, reply, socket, stream};
use crate::ingress::{IngressResponse, IngressState, METHOD, ResolvedEndpoint, declared};
use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header, request::Parts};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use std::time::{Instant, UNIX_EPOCH};
use wire::rpc::RequestId;
use wire::{Error, Kind, error::reasons};

/// The HTTP methods with which an endpoint can be called.
const METHODS: HeaderValue = HeaderValue::from_static("GET, POST, PUT, PATCH, DELETE, OPTIONS");

pub(super) type PathParam = Result<Path<String>, PathRejection>;
type ShortPathParams = Result<Path<(String, String)>, PathRejection>;
type LongPathParams = Result<Path<(String, String, String)>, PathRejection>;

/// Handles the short form of a path, such as `/v1/wallet/Credit`.
pub async fn short(State(ingress): State<Arc<IngressState>>, names: ShortPathParams, request: Request) -> Response {
    let called = match &names {
        Ok(Path((service, endpoint))) => Called::named(&ingress, service, endpoint),
        Err(rejection) => Called::BuiltIn(Err(invalid_path(rejection))),
    };
    answer_called(&ingress, called, request).await.unwrap_or_else(|error| reply::error(&error))
}

/// Handles the long form of a path, such as `/v1/wallet/Wallet/Credit`, which M3O's own OpenAPI files use.
pub async fn long(State(ingress): State<Arc<IngressState>>, names: LongPathParams, request: Request) -> Response {
    let called = match &names {
        Ok(Path((service, again, endpoint))) if service.eq_ignore_ascii_case(again) => {
            Called::named(&ingress, service, endpoint)
        }
        Ok(Path((service, _, endpoint))) => {
            let right = format!("/v1/{service}/{service}/{endpoint}");
            let detail = format!("No such API: the long form repeats the service's name, as in {right}");
            Called::BuiltIn(Err(reasons::NO_SUCH_ENDPOINT.refuse(detail).at("v1")))
        }
        Err(rejection) => Called::BuiltIn(Err(invalid_path(rejection))),
    };
    answer_called(&ingress, called, request).await.unwrap_or_else(|error| reply::error(&error))
}

/// Returns the error for a path that is not valid UTF-8.
pub(super) fn invalid_path(rejection: &PathRejection) -> Error {
    reasons::NO_SUCH_ENDPOINT.refuse(format!("No such API: {}", rejection.body_text())).at("v1")
}

pub(super) async fn answer(
    ingress: &Arc<IngressState>,
    found: Result<Arc<ResolvedEndpoint>, Error>,
    request: Request,
) -> Result<Response, Error> {
    answer_called(ingress, Called::found(ingress, found), request).await
}

async fn answer_called(ingress: &Arc<IngressState>, called: Called<'_>, request: Request) -> Result<Response, Error> {
    let (parts, raw_body) = request.into_parts();
    if handshake::is_requested(&parts) {
        let admitted = Admitted::check_from(ingress, &parts, parts.extensions.get().copied(), called).await;
        return Ok(socket::accept(ingress.clone(), parts, admitted));
    }
    if !matches!(parts.method, Method::POST | Method::GET | Method::PUT | Method::PATCH | Method::DELETE) {
        let refused = METHOD.refuse(format!("{} is not supported: use POST", parts.method)).at("v1");
        let mut response = reply::error(&refused);
        response.headers_mut().insert(header::ALLOW, METHODS);
        return Ok(response);
    }
    plain(ingress, called, &parts, raw_body, parts.extensions.get().copied(), parts.extensions.get()).await
}

/// Answers a call that has a valid method and is not a WebSocket handshake.
pub(super) async fn plain(
    ingress: &IngressState,
    called: Called<'_>,
    parts: &Parts,
    raw_body: Body,
    peer: Option<Peer>,
    guard: Option<&ConnectionGuard>,
) -> Result<Response, Error> {
    let arrived = Instant::now();
    let admitted = Admitted::check_from(ingress, parts, peer, called).await?;
    let (caller, operation) = (admitted.caller.clone(), admitted.operation.clone());
    let ResolvedEndpoint { endpoint, id, .. } = &**operation.resolved();
    if declared::is_stream(endpoint) && wants_no_stream(parts) {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let mut arriving = ingress.gate.arriving();
    let parsed = match parts.method {
        Method::GET => ParsedBody::Nothing,
        _ => body::read(&parts.headers, raw_body, endpoint, &mut arriving, |text| admitted.encode(text))
            .await
            .map_err(|error| error.at(id))?,
    };
    let opening = (endpoint.kind == Kind::Stream).then(|| OpeningTime::now(ingress));
    let prepared = admitted.prepare(parsed, arrived);
    drop(arriving);
    let (resolved, request) = prepared.inspect_err(|error| ingress.refused(&caller, &operation, error))?;
    let has_id = request.request_id != RequestId::None;
    let response = run(ingress, &resolved, request).await.and_then(|answer| respond(&resolved, answer, has_id, guard));
    let mut response = response.unwrap_or_else(|error| reply::error(&error));
    let date = opening.and_then(|opening| http_date(opening.get(ingress)?));
    response.headers_mut().extend(date.map(|date| (header::DATE, date)));
    Ok(response)
}

/// Returns whether the client does not know the kind of a declared endpoint, and would open a stream in another way.
fn wants_no_stream(parts: &Parts) -> bool {
    parts.headers.get(header::ACCEPT).is_some_and(|accepted| accepted == "application/json; stream=no")
}

/// The cluster's time just before a stream is opened. A client resumes from it if the stream breaks before its first
/// item.
pub(super) struct OpeningTime {
    at: Instant,
    time: Option<sdk::Time>,
}

impl OpeningTime {
    pub fn now(ingress: &IngressState) -> OpeningTime {
        OpeningTime { at: Instant::now(), time: ingress.dispatch.cluster_time().ok() }
    }

    /// Call this once the stream is open. A node that did not know the time may have learned it meanwhile.
    pub fn get(self, ingress: &IngressState) -> Option<sdk::Time> {
        let counted_back = |now: sdk::Time| sdk::Time(now.0 - self.at.elapsed().as_nanos() as i64);
        self.time.or_else(|| ingress.dispatch.cluster_time().ok().map(counted_back))
    }
}

fn http_date(time: sdk::Time) -> Option<HeaderValue> {
    httpdate::fmt_http_date(UNIX_EPOCH + sdk::Time::default().until(time)).try_into().ok()
}

fn respond(
    resolved: &Arc<ResolvedEndpoint>,
    answer: IngressResponse,
    has_id: bool,
    guard: Option<&ConnectionGuard>,
) -> Result<Response, Error> {
    let mut response = match answer {
        IngressResponse::Reply(bytes) => reply::printed(StatusCode::OK, resolved.printed(&bytes)?),
        IngressResponse::Stale(bytes) => {
            let mut response = reply::printed(StatusCode::OK, resolved.printed(&bytes)?);
            headers::set_stale(response.headers_mut());
            response
        }
        IngressResponse::Items(items) => stream::reply(resolved.clone(), items, guard.cloned()),
    };
    if resolved.endpoint.sensitive {
        response = reply::sensitive(response);
    }
    if has_id {
        headers::set_idempotency_retention(response.headers_mut(), &resolved.endpoint);
    }
    Ok(response)
}
