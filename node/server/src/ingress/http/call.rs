//! Handles a call over HTTP, from resolving its path to building its response.

use super::body::{self, ParsedBody};
use super::connection_guard::ConnectionGuard;
use super::routes::Peer;
use super::{handshake, headers, origin, query, reply, stream};
use crate::accounts::Caller;
use crate::deadline::{DEADLINE_GRACE, time_for};
use crate::ingress::resolver::Address;
use crate::ingress::{IngressResponse, IngressState, METHOD, Operation, ResolvedEndpoint, too_late};
use crate::request::IngressRequest;
use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header, request::Parts};
use axum::response::Response;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};
use tokio::time::timeout_at;
use wire::coerce::{CoercionError, Origin, merge};
use wire::failed_at::FailedAt;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::unknown::Strictness;
use wire::{Error, Format, Kind, error::reasons};

/// The HTTP methods with which an endpoint can be called.
const METHODS: HeaderValue = HeaderValue::from_static("GET, POST, PUT, PATCH, DELETE, OPTIONS");

pub(super) type PathParam = Result<Path<String>, PathRejection>;
type ShortPathParams = Result<Path<(String, String)>, PathRejection>;
type LongPathParams = Result<Path<(String, String, String)>, PathRejection>;

/// What a request calls, as far as that is known before its caller is.
pub(super) enum Called<'a> {
    BuiltIn(Result<&'a Arc<Operation>, Error>),
    Installed(Address<'a>),
}

impl<'a> Called<'a> {
    fn named(ingress: &'a IngressState, service: &'a str, endpoint: &'a str) -> Called<'a> {
        match ingress.catalogue.address(service, endpoint) {
            Some(address) => Called::Installed(address),
            None => Called::found(ingress, ingress.catalogue.find(service, endpoint).cloned()),
        }
    }

    fn found(ingress: &'a IngressState, found: Result<Arc<ResolvedEndpoint>, Error>) -> Called<'a> {
        Called::BuiltIn(found.map(|resolved| ingress.catalogue.operation(&resolved)))
    }
}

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
        return Ok(handshake::accept(ingress.clone(), parts, admitted));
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
    let mut arriving = ingress.gate.arriving();
    let newest = admitted.operation.newest();
    let mut parsed = match parts.method {
        Method::GET => ParsedBody::Nothing,
        _ => body::read(&parts.headers, raw_body, &newest.endpoint, &mut arriving, |text| admitted.encode(text))
            .await
            .map_err(|error| error.at(&newest.id))?,
    };
    let (caller, operation) = (admitted.caller.clone(), admitted.operation.clone());
    let refused = |error: &Error| ingress.refused(&caller, &operation, error);
    let ignored = admitted.check_fields(&mut parsed).inspect_err(refused)?;
    let is_stream = operation.newest().endpoint.kind == Kind::Stream;
    let opening = is_stream.then(|| OpeningTime::now(ingress));
    let prepared = admitted.prepare(parsed, arrived).inspect_err(refused);
    drop(arriving);
    let (response, failed_at) = match prepared {
        Ok((resolved, request)) => {
            let has_id = request.request_id != RequestId::None;
            let (answer, failed_at) = run_detailed(ingress, &resolved, request).await;
            (answer.and_then(|answer| respond(&resolved, answer, has_id, guard)), failed_at)
        }
        Err(error) => (Err(error), FailedAt::default()),
    };
    let mut response = response.unwrap_or_else(|error| reply::detailed_error(&error, &failed_at));
    // Error responses list the ignored fields too, because such a field is often the cause.
    headers::set_ignored_fields(response.headers_mut(), &ignored);
    let date = opening.and_then(|opening| http_date(opening.get(ingress)?));
    response.headers_mut().extend(date.map(|date| (header::DATE, date)));
    Ok(response)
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

/// Dispatches a call and waits for its result, until shortly after its deadline.
pub async fn run(
    ingress: &IngressState,
    resolved: &Arc<ResolvedEndpoint>,
    ingress_request: IngressRequest,
) -> Result<IngressResponse, Error> {
    run_detailed(ingress, resolved, ingress_request).await.0
}

async fn run_detailed(
    ingress: &IngressState,
    resolved: &Arc<ResolvedEndpoint>,
    ingress_request: IngressRequest,
) -> (Result<IngressResponse, Error>, FailedAt) {
    let times_out_at = (ingress_request.deadline + DEADLINE_GRACE).into();
    let answer = timeout_at(times_out_at, ingress.enter_detailed(resolved, ingress_request)).await;
    answer.unwrap_or_else(|_| (Err(too_late(resolved)), FailedAt::default()))
}

/// The version of the endpoint that was chosen for a call, and the request for it.
pub type Prepared = (Arc<ResolvedEndpoint>, IngressRequest);

/// An authenticated and authorised call whose body has not been read yet.
pub struct Admitted {
    pub operation: Arc<Operation>,
    caller: Caller,
    request_id: RequestId,
    time: Duration,
    trace: Trace,
    stale_ok: bool,
    strictness: Strictness,
    active: Format,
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

    async fn check_from(
        ingress: &IngressState,
        parts: &Parts,
        peer: Option<Peer>,
        called: Called<'_>,
    ) -> Result<Admitted, Error> {
        let kind = match &called {
            Called::BuiltIn(found) => found.as_ref().ok().map(|operation| operation.released().endpoint.kind),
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
        let resolved = operation.released();
        // Scopes are checked before the body is read.
        let refused = |error: &Error| ingress.calls.refused(&caller, &resolved.endpoint, error);
        ingress.authorize(&caller, &resolved.endpoint).inspect_err(refused)?;
        let admit = || {
            Ok(Admitted {
                operation: Arc::clone(&operation),
                request_id: headers::request_id(&parts.headers)?,
                time: time_for(headers::time_limit(&parts.headers)?),
                trace: headers::trace(&parts.headers),
                stale_ok: headers::stale_ok(&parts.headers)?,
                strictness: if headers::strict(&parts.headers)? { Strictness::Strict } else { caller.strictness() },
                query: parts.uri.query().filter(|query| !query.is_empty()).map(query::parse).transpose()?,
                active: ingress.status.active_format(),
                caller,
            })
        };
        admit().map_err(|error: Error| error.at(&resolved.id))
    }

    fn encode(&self, text: &str) -> Option<ParsedBody> {
        let (resolved, body) = self.query.is_none().then(|| self.operation.select_text(text, self.active))??;
        Some(ParsedBody::Encoded(resolved, body))
    }

    /// Checks the query and the body together for unknown fields, and returns those that are ignored instead of
    /// refused. It first rounds integers beyond 64 bits where the request does not support them, so call it before
    /// [`Admitted::prepare`].
    pub fn check_fields(&self, parsed: &mut ParsedBody) -> Result<Vec<String>, Error> {
        if let ParsedBody::Json(body) = parsed {
            self.operation.restrict_integers(body, self.active);
        }
        let check = |request: &Value| self.operation.unknown_fields(request, self.strictness);
        match (&self.query, &*parsed) {
            (None, ParsedBody::Nothing) | (_, ParsedBody::Encoded(..)) => Ok(vec![]),
            (Some(only), ParsedBody::Nothing) | (None, ParsedBody::Json(only) | ParsedBody::Form(only)) => check(only),
            (Some(query), ParsedBody::Json(body) | ParsedBody::Form(body)) => {
                check(&merge(query.clone(), body.clone()))
            }
        }
    }

    /// Chooses the endpoint's version and encodes the request for it. The call's time runs from `arrived`.
    pub fn prepare(self, parsed: ParsedBody, arrived: Instant) -> Result<Prepared, Error> {
        let Admitted { operation, caller, request_id, time, trace, stale_ok, query, active, .. } = self;
        let newest = operation.newest();
        let (resolved, body) = match parsed {
            ParsedBody::Encoded(resolved, body) => (resolved, body),
            parsed => {
                let request = compose(&operation, query, parsed).map_err(|error| Error::from(error).at(&newest.id))?;
                operation.select(request, active, stale_ok)?
            }
        };
        Ok((resolved, IngressRequest { caller, request_id, deadline: arrived + time, trace, body, stale_ok }))
    }
}

/// Merges the query and the body into one JSON object. A field of the body overrides the same field of the query.
fn compose(operation: &Operation, query: Option<Value>, parsed: ParsedBody) -> Result<Value, CoercionError> {
    let schema = &operation.newest().request;
    let parse_fields = |fields| match operation.declared() {
        Some(declared) => Ok(declared.parse_fields(fields)),
        None => schema.coerce_partial(fields, Origin::Text),
    };
    let query = query.map(parse_fields).transpose()?;
    let body = match parsed {
        ParsedBody::Nothing | ParsedBody::Encoded(..) => json!({}),
        ParsedBody::Json(body) if query.is_none() => body,
        ParsedBody::Json(body) => schema.coerce_partial(body, Origin::Json)?,
        ParsedBody::Form(body) => parse_fields(body)?,
    };
    Ok(match query {
        Some(query) => merge(query, body),
        None => body,
    })
}
