//! Serves the public URLs of *guests*, which are users' functions and apps, such as `/fn/ID`. These URLs take any
//! method and need no token.
//!
//! These paths share the console's origin. A response is therefore sandboxed, and loses the headers that would affect
//! the whole origin. Cookies and Commons tokens, which belong to that origin, are not passed to the code.
//!
//! An app also has a host of its own. There it serves every path, receives its cookies and is not sandboxed.

mod owners;
mod relay;
mod response;
mod upload;
mod user;

use super::{Origin, redact_for_visitors, sandboxing};
use crate::accounts::secret;
use crate::ingress::http::origin::{client, credential};
use crate::ingress::http::{admitted, files, headers, public, reply};
use crate::ingress::{IngressResponse, IngressState, ResolvedEndpoint};
use crate::request::IngressRequest;
use crate::telemetry::Observed;
use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use guest::code::Piece;
use guest::gateway::{Context, SERVICES};
use guest::http::{ADDRESS_HEADER, DEPTH_HEADER, Header, HttpRequest, Owned, Resolve, Serve, Span, user_header};
use guest::visit::{SIGNAL, VISIT, Visit};
use owners::RecentOwners;
use sdk::Service;
use sdk::public::{ANYBODY, NO_SUCH_LINK};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Error;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;

/// The default time limit of a function or app, plus a margin for the reply.
const TIME: Duration = Duration::from_secs(31);
const ID_BYTES_MAX: usize = 63;

/// Headers that are not forwarded. They apply to only one connection, or describe an encoding or framing of the body
/// that changes on the way.
const HOP_BY_HOP: &[&str] = &[
    "connection",
    "content-length",
    "expect",
    "keep-alive",
    "proxy-authorization",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// The endpoints that serve one URL prefix.
pub(super) struct GuestRoute {
    prefix: &'static str,
    resolve: Arc<ResolvedEndpoint>,
    owners: RecentOwners,
    visit: Arc<ResolvedEndpoint>,
    signal: Arc<ResolvedEndpoint>,
    /// The query that reads stored bodies, which only apps have.
    content: Option<Arc<ResolvedEndpoint>>,
}

/// The function or app that a request addresses.
#[derive(Clone)]
pub(super) struct Target {
    route: Arc<GuestRoute>,
    id: String,
    /// The path and query after the id.
    rest: String,
    pub origin: Origin,
    /// The app's account and name, if they are already known from the request's custom domain.
    owned: Option<Owned>,
}

/// The body of a request that no guest has taken.
enum Unserved {
    Arriving(Body),
    Whole(Vec<u8>),
}

pub(super) fn routes(services: &[Service]) -> Vec<Arc<GuestRoute>> {
    let route = |&(name, prefix): &(&str, &'static str)| {
        let service = services.iter().find(|service| service.name() == name)?;
        let endpoint = |name: &str| {
            let found = service.endpoints().find(|endpoint| endpoint.name == name && endpoint.internal)?;
            Some(Arc::new(ResolvedEndpoint::of(crate::accounts::callable(found.clone()))))
        };
        let resolve = endpoint("Resolve").or_else(|| endpoint("Locate"))?;
        let (visit, signal) = (endpoint(VISIT)?, endpoint(SIGNAL)?);
        let (owners, content) = (RecentOwners::default(), endpoint("ReadContent"));
        Some(Arc::new(GuestRoute { prefix, resolve, owners, visit, signal, content }))
    };
    SERVICES.iter().filter_map(route).collect()
}

pub(super) fn find(routes: &[Arc<GuestRoute>], parts: &Parts) -> Option<Target> {
    let (prefix, target) = parts.uri.path_and_query()?.as_str().strip_prefix('/')?.split_once('/')?;
    let route = routes.iter().find(|route| route.prefix == prefix)?.clone();
    let (id, rest) = target.split_at(target.find(['/', '?']).unwrap_or(target.len()));
    let rest = format!("/{}", rest.strip_prefix('/').unwrap_or(rest));
    Some(Target { route, id: id.into(), rest, origin: Origin::Node, owned: None })
}

/// Returns the target of a request that was sent to the dedicated host of the app `id`.
pub(super) fn at_host(routes: &[Arc<GuestRoute>], id: &str, owned: Option<Owned>, parts: &Parts) -> Option<Target> {
    let route = routes.iter().find(|route| route.visit.endpoint.has(Property::ServesSites))?.clone();
    let target = parts.uri.path_and_query().map_or("", |target| target.as_str());
    let rest = format!("/{}", target.strip_prefix('/').unwrap_or(target));
    Some(Target { route, id: id.into(), rest, origin: Origin::Route, owned })
}

pub(super) async fn answer(ingress: Arc<IngressState>, target: Target, parts: Parts, body: Body) -> Response {
    let (mut body, mut observed) = (Some(Unserved::Arriving(body)), None);
    let mut served = resolve_and_serve(&ingress, &target, &parts, &mut body, &mut observed).await;
    if let Some(Unserved::Arriving(body)) = body {
        files::put::drain(body);
    }
    let route = served.as_mut().ok().and_then(|response| response.headers_mut().remove(headers::ROUTE));
    let route = route.as_ref().and_then(|route| route.to_str().ok()).unwrap_or_default();
    match (observed, &served) {
        (Some(observed), Ok(response)) => observed.responded(response.status().as_u16(), route),
        (Some(observed), Err(error)) => observed.end(Some(error)),
        (None, _) => {}
    }
    let service = target.route.visit.endpoint.service;
    let mut response = served.unwrap_or_else(|error| {
        let mut response = reply::error(&Error { id: service.into(), ..error });
        reply::explain_unauthorized(&mut response, || credential(&parts));
        response
    });
    match target.origin {
        Origin::Node if target.route.visit.endpoint.has(Property::ServesSites) => {
            sandboxing::add_security_headers(response.headers_mut())
        }
        Origin::Node => sandboxing::add_headers_of_function(&mut response),
        Origin::Route => {
            response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
            // This keeps two apps from joining their origins through `document.domain`.
            response.headers_mut().insert("origin-agent-cluster", HeaderValue::from_static("?1"));
        }
    }
    response
}

/// Tries the id's recent owner first, if the request is short enough to be passed on to another one.
async fn resolve_and_serve(
    ingress: &Arc<IngressState>,
    target: &Target,
    parts: &Parts,
    body: &mut Option<Unserved>,
    observed: &mut Option<Observed>,
) -> Result<Response, Error> {
    if let Some(owned) = &target.owned {
        return serve(ingress, target, owned, parts, body, observed).await;
    }
    let is_short = matches!(body, Some(Unserved::Arriving(body)) if upload::is_short(&parts.headers, body));
    let Some(recent) = target.route.owners.get(&target.id).filter(|_| is_short) else {
        let owned = resolve(ingress, target).await?;
        return serve(ingress, target, &owned, parts, body, observed).await;
    };
    let refusal = match serve(ingress, target, &recent, parts, body, observed).await {
        Err(error) if body.is_some() => error,
        served => return served,
    };
    let owned = resolve(ingress, target).await;
    if owned.as_ref().is_ok_and(|owned| *owned == recent) {
        return Err(refusal);
    }
    // The request may not be meant for the former owner, whose log must not show it.
    observed.take().into_iter().for_each(Observed::discard);
    serve(ingress, target, &owned?, parts, body, observed).await
}

async fn resolve(ingress: &IngressState, Target { route, id, .. }: &Target) -> Result<Owned, Error> {
    if id.is_empty() || id.len() > ID_BYTES_MAX {
        return Err(NO_SUCH_LINK.refuse("not found"));
    }
    let (asked, request) = (Instant::now(), Resolve::default().id(id.clone()));
    let owned = Box::pin(call_as_visitor::<Owned>(ingress, ANYBODY, &route.resolve, &request)).await;
    route.owners.set(id, owned.as_ref().ok(), asked);
    owned
}

/// Sets `observed` as soon as the account is known. If the request is turned away, `unserved` keeps its body.
async fn serve(
    ingress: &Arc<IngressState>,
    Target { route, id, rest, origin, .. }: &Target,
    owned: &Owned,
    parts: &Parts,
    unserved: &mut Option<Unserved>,
    observed: &mut Option<Observed>,
) -> Result<Response, Error> {
    let user = match route.visit.endpoint.has(Property::ServesSites) {
        true => user::signed_in(ingress, &owned.account, &parts.headers).await?,
        false => None,
    };
    let caller = ingress.access.visitor(&owned.account).await.map_err(redact_for_visitors)?;
    if caller.route().target().is_some_and(|installed| !installed.is_public(&owned.name)) {
        return Err(NO_SUCH_LINK.refuse("not found"));
    }
    let (asked, deadline) = (headers::trace(&parts.headers), Instant::now() + TIME);
    let observed = observed.insert(ingress.calls.observe(&route.visit.endpoint, &caller, asked, deadline));
    headers::keep_trace_state(&parts.headers, caller.host(), &ingress.calls.trace_states);
    observed.describe_visit(&owned.name, parts.method.as_str(), rest);
    observed.set_user(user.as_ref().map_or("", |user| user.id.as_str()));
    let (trace, caller) = (observed.context(), caller.with_address(client(ingress, parts)));
    let (body, unread) = match unserved.take() {
        Some(Unserved::Arriving(body)) => upload::start(ingress, &parts.headers, body).await?,
        Some(Unserved::Whole(body)) => (body, None),
        None => return Err(reasons::PANICKED.refuse("the body of the request has been used")),
    };
    let mut headers = passed_headers(parts, *origin);
    headers.extend(client(ingress, parts).map(|address| Header::new(ADDRESS_HEADER, address.to_string())));
    headers.extend(user.as_deref().map(user_header));
    let length = unread.as_ref().and_then(|unread| unread.length);
    headers.extend(length.map(|length| Header::new("content-length", length.to_string())));
    if *origin == Origin::Node {
        headers.push(Header::new("x-forwarded-prefix", format!("/{}/{id}", route.prefix)));
    }
    let request = HttpRequest::default().method(parts.method.to_string()).url(public::server(parts) + rest);
    let request = request.headers(headers).body(wire::Bytes(body));
    let depth = parts.headers.get(DEPTH_HEADER).and_then(|depth| depth.to_str().ok()?.parse().ok()).unwrap_or(0);
    let (request_id, time_ms) = (request_id(parts, &request)?, TIME.as_millis() as u64);
    let context = Context { scopes: vec![], request_id, depth, time_ms };
    let serve = Serve::default().id(id.clone()).name(owned.name.clone()).request(request).context(context);
    let visit = Visit::default().serve(serve).id(sdk::hex(&rand::random::<[u8; 16]>())).has_more(unread.is_some());
    let visited = relay::visit(ingress, route, caller, trace, &visit, unread, parts).await;
    if visited.as_ref().is_err_and(|failed| failed.is_unserved) && !visit.has_more {
        *unserved = Some(Unserved::Whole(visit.serve.request.body.0));
    }
    let (mut served, streamed) = visited.map_err(|failed| failed.error)?;
    let stored = served.stored.take().zip(route.content.clone());
    let buttons = if *origin == Origin::Node { sandboxing::OnlyButtons::find(&served.body.0) } else { None };
    let mut response = response::of(served, *origin)?;
    if let Some((span, read)) = stored {
        response.headers_mut().insert(header::CONTENT_LENGTH, span.bytes.into());
        *response.body_mut() = stored_body(ingress.clone(), owned.account.clone(), read, span);
    } else if let Some(body) = streamed {
        // By default nginx buffers a response.
        response.headers_mut().entry("x-accel-buffering").or_insert(HeaderValue::from_static("no"));
        *response.body_mut() = body;
    } else if let Some(buttons) = buttons {
        response.extensions_mut().insert(buttons);
    }
    Ok(response)
}

/// Returns a body that reads each stored piece only after the client has consumed the previous piece.
fn stored_body(ingress: Arc<IngressState>, account: String, read: Arc<ResolvedEndpoint>, span: Span) -> Body {
    Body::from_stream(futures::stream::try_unfold(span, move |span| {
        let (ingress, account, read) = (ingress.clone(), account.clone(), read.clone());
        async move {
            if span.bytes == 0 {
                return Ok::<_, Error>(None);
            }
            let piece = call_as_visitor::<Piece>(&ingress, &account, &read, &span).await?.content.0;
            let (at, bytes) = (span.at + piece.len() as u64, span.bytes.saturating_sub(piece.len() as u64));
            Ok(Some((piece, span.at(at).bytes(bytes))))
        }
    }))
}

/// Calls an endpoint as a visitor of `account`.
async fn call_as_visitor<T: DeserializeOwned>(
    ingress: &IngressState,
    account: &str,
    resolved: &Arc<ResolvedEndpoint>,
    request: &impl Serialize,
) -> Result<T, Error> {
    match enter(ingress, account, resolved, request).await? {
        IngressResponse::Reply(reply) | IngressResponse::Stale(reply) => wire::endpoint::decode(&reply),
        IngressResponse::Items(_) => Err(reasons::PANICKED.refuse("expected a single reply, but got a stream")),
    }
}

async fn enter(
    ingress: &IngressState,
    account: &str,
    resolved: &Arc<ResolvedEndpoint>,
    request: &impl Serialize,
) -> Result<IngressResponse, Error> {
    let caller = ingress.access.visitor(account).await.map_err(redact_for_visitors)?;
    let (body, deadline) = (wire::endpoint::encode(request)?.into(), Instant::now() + TIME);
    let request_id = RequestId::None;
    let ingress_request =
        IngressRequest { caller, request_id, deadline, trace: Trace::default(), body, stale_ok: false };
    admitted::run(ingress, resolved, ingress_request).await.map_err(redact_for_visitors)
}

fn passed_headers(parts: &Parts, origin: Origin) -> Vec<Header> {
    let has_token = headers::key(&parts.headers).is_some_and(|key| secret::is_commons_token(&key));
    let is_withheld = |name: &str| {
        HOP_BY_HOP.contains(&name)
            || ["content-encoding", "x-forwarded-prefix"].contains(&name)
            || origin == Origin::Node && name == "cookie"
            || name.starts_with("commons-")
            || has_token && name == "authorization"
    };
    let passed = parts.headers.iter().filter(|(name, _)| !is_withheld(name.as_str()));
    passed.map(|(name, value)| Header::new(name.as_str(), String::from_utf8_lossy(value.as_bytes()))).collect()
}

/// Derives the invocation's id from `Idempotency-Key`. Visitors share one account, so the request and its credentials
/// are hashed into the id too. A visitor who guesses another's key therefore gets none of that visitor's stored
/// replies. Of a streamed body only the start is hashed, so no response to such a request is stored.
fn request_id(parts: &Parts, request: &HttpRequest) -> Result<String, Error> {
    let RequestId::Caller(key) = headers::request_id(&parts.headers)? else { return Ok(String::new()) };
    let is_credential =
        |name: &str| ["auth", "cookie", "token", "api-key", "session"].iter().any(|word| name.contains(word));
    let credentials: Vec<_> = request.headers.iter().filter(|header| is_credential(&header.name)).collect();
    let target = parts.uri.path_and_query().map(|target| target.as_str());
    let covered = wire::endpoint::encode(&(key, &request.method, target, credentials, &request.body))?;
    Ok(sdk::hex(&Sha256::digest(covered)))
}
