//! Serves the public routes of services ([`sdk::public`]). They need no token, and ignore one that is sent.
//!
//! A route is served below `/NAME/` on any host. It is also served at the root of the subdomain `NAME` of the public
//! URL's host, where nothing else is served. Likewise, an app's host or custom domain serves only that app.

mod content;
mod form;
mod get;
mod guests;
mod put;
mod sandboxing;

use super::{Https, admitted, files, public, reply};
use crate::deadline::DEADLINE_DEFAULT;
use crate::ingress::{IngressResponse, IngressState, METHOD, ResolvedEndpoint};
use crate::request::IngressRequest;
use actors::clock::wait_for_time;
use actors::lookup::LookupMap;
use axum::body::{Body, HttpBody};
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, header};
use axum::response::Response;
use bytes::Bytes;
use futures::FutureExt;
use guest::http::Owned;
use guest::site;
use sdk::Service;
use sdk::fetch::{Host, Url};
use sdk::memory::Pool;
use sdk::public::{NO_SUCH_LINK, PublicRequest, Routed, Served, Site};
use sdk::settings::Settings;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Error, Kind, Source};

/// The size of the pool of routes that are served without a node's.
const OWN_MEMORY_BYTES: u64 = 1 << 30;

/// All public routes of a node.
pub struct Routes {
    by_name: LookupMap<&'static str, (Routed, Arc<ResolvedEndpoint>)>,
    site: Site,
    /// The public URL's host, if that is a name.
    domain: Option<String>,
    /// The memory for content that waits for its reader.
    memory: content::Memory,
    guests: Vec<Arc<guests::GuestRoute>>,
    settings: Arc<Settings>,
    https: Option<Https>,
}

/// The web origin from which a response is served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    /// The origin of the console and the API.
    Node,
    /// The route's or the app's own host.
    Route,
}

/// A request that matches a public route.
#[derive(Clone)]
struct RouteMatch {
    routed: Routed,
    resolved: Arc<ResolvedEndpoint>,
    origin: Origin,
    /// The path and query after the route's name.
    rest: String,
}

/// A request to a public route whose URL has been verified.
struct RouteCall {
    ingress: Arc<IngressState>,
    found: RouteMatch,
    account: Arc<str>,
    visit: PublicRequest,
}

/// Which rows a route's query may read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reading {
    Linearizable,
    Stale,
}

impl Routes {
    pub fn new(services: &[Service], site: Site, settings: Arc<Settings>) -> Routes {
        let mut by_name = LookupMap::default();
        for routed in services.iter().flat_map(Service::routes) {
            let (name, resolved) = (routed.route.name(), Arc::new(ResolvedEndpoint::of(routed.endpoint.clone())));
            assert!(by_name.insert(name, (routed.clone(), resolved)).is_none(), "two routes are called /{name}");
        }
        let domain = match Url::parse(site.url()) {
            Ok(Url { host: Host::Name(name), .. }) => Some(name),
            _ => None,
        };
        Routes {
            by_name,
            site,
            domain,
            memory: content::Memory::new(Pool::new(OWN_MEMORY_BYTES)),
            guests: guests::routes(services),
            settings,
            https: None,
        }
    }

    pub(crate) fn with_memory(self, pool: Pool) -> Routes {
        Routes { memory: content::Memory::new(pool), ..self }
    }

    /// Adds the custom domains of apps, and the challenges and redirects that go with certificates.
    pub(crate) fn with_https(self, https: Https) -> Routes {
        Routes { https: Some(https), ..self }
    }

    /// Returns the handler for ACME challenges and HTTPS redirects, which runs before [`Routes::divert`]. It is `None`
    /// if the cluster has no domains.
    pub(super) fn https(&self) -> Option<&Https> {
        self.https.as_ref().filter(|https| !https.domains.is_unused())
    }

    fn find_app(&self, parts: &Parts) -> Option<guests::Target> {
        let host = public::host_name(parts);
        if let Some(id) = site::id_of(&self.settings, self.domain.as_deref().unwrap_or_default(), &host) {
            return guests::at_host(&self.guests, id, None, parts);
        }
        // Use the account and name that are stored with the domain instead of looking up the app's id. Another account
        // may have taken that id after the app was erased.
        let app = self.https()?.domains.app(&host)?;
        guests::at_host(&self.guests, &app.id, Some(Owned::new(app.account, app.name)), parts)
    }

    fn find(&self, parts: &Parts) -> Option<RouteMatch> {
        let target = parts.uri.path_and_query()?.as_str().strip_prefix('/')?;
        let found = |name: &str, origin, rest: &str| {
            let (routed, resolved) = self.by_name.get(name)?.clone();
            Some(RouteMatch { routed, resolved, origin, rest: rest.into() })
        };
        let host = public::lowercase(public::host(parts));
        let label = host.split(':').next()?.split_once('.').filter(|(_, of)| Some(*of) == self.domain.as_deref());
        let by_host = label.and_then(|(name, _)| found(name, Origin::Route, target));
        by_host.or_else(|| target.split_once('/').and_then(|(name, rest)| found(name, Origin::Node, rest)))
    }

    /// Returns what the request addresses, if it matches a public route.
    pub(super) fn divert(&self, parts: &Parts) -> Option<Diverted<'_>> {
        let found = self.find(parts);
        let is_routes_host = found.as_ref().is_some_and(|found| found.origin == Origin::Route);
        let app = if is_routes_host { None } else { self.find_app(parts) };
        let Some(found) = found.filter(|_| app.is_none()) else {
            let target = app.or_else(|| guests::find(&self.guests, parts))?;
            return Some(Diverted(Destination::Guest(target)));
        };
        Some(Diverted(Destination::Route(self, found)))
    }
}

/// What a request for a public URL addresses.
pub(super) struct Diverted<'a>(Destination<'a>);

enum Destination<'a> {
    Route(&'a Routes, RouteMatch),
    Guest(guests::Target),
}

impl Diverted<'_> {
    /// Returns whether the request is for an app's own host.
    pub fn is_apps_host(&self) -> bool {
        matches!(&self.0, Destination::Guest(target) if target.origin == Origin::Route)
    }

    pub async fn answer(self, ingress: Arc<IngressState>, parts: Parts, body: Body) -> Response {
        let method = parts.method.clone();
        let mut response = match self.0 {
            Destination::Route(routes, found) => answer(routes, ingress, found, parts, body).boxed().await,
            Destination::Guest(target) => guests::answer(ingress, target, parts, body).boxed().await,
        };
        // A successful CONNECT has neither a length nor a body (RFC 9110, 9.3.6).
        let is_tunnel = method == Method::CONNECT && response.status().is_success();
        if let Some(bytes) = response.body().size_hint().exact().filter(|_| !is_tunnel) {
            response.headers_mut().entry(header::CONTENT_LENGTH).or_insert_with(|| bytes.into());
        }
        if is_tunnel || method == Method::HEAD {
            *response.body_mut() = Body::empty();
        }
        response
    }
}

async fn answer(
    routes: &Routes,
    ingress: Arc<IngressState>,
    found: RouteMatch,
    parts: Parts,
    mut body: Body,
) -> Response {
    let (route, service) = (found.routed.route, found.resolved.endpoint.service);
    let allowed = if route.is_upload() { "PUT, HEAD, OPTIONS" } else { "GET, HEAD, OPTIONS" };
    let answered = async {
        let is_form = parts.method == Method::POST && route.name() == form::ROUTE;
        let form = if is_form { Some(form::as_query(&found.rest, std::mem::take(&mut body)).await?) } else { None };
        let now = match route.is_signed() {
            true => wait_for_time(Instant::now() + DEADLINE_DEFAULT, || ingress.dispatch.cluster_time()).await?,
            false => sdk::Time::default(),
        };
        let (account, visit) = routes.site.open(&route, form.as_ref().unwrap_or(&found.rest), now)?;
        // No grant lets a package publish files. Its signed links work, because they expire and cannot be guessed.
        if wire::installation::split(&account).is_some() && !route.is_signed() {
            return Err(NO_SUCH_LINK.refuse("not found"));
        }
        let mut route_call = RouteCall { ingress, found, account, visit };
        route_call.visit.is_head = parts.method == Method::HEAD;
        match (&parts.method, route.is_upload()) {
            (&Method::GET | &Method::HEAD, false) => get::get(route_call, &parts, &routes.memory).await,
            _ if is_form => get::get(route_call, &parts, &routes.memory).await,
            (&Method::PUT, true) => put::put(route_call, &parts, &mut body).await,
            (&Method::HEAD, true) => put::upload_progress(route_call).await,
            (method, _) => Err(METHOD.refuse(format!("{method} is not allowed for this link: use {allowed}"))),
        }
    };
    let mut response = answered.await.unwrap_or_else(|error| {
        files::put::drain(body);
        reply::error(&Error { id: service.into(), ..error })
    });
    if response.status() == METHOD.code {
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static(allowed));
    }
    sandboxing::add_security_headers(response.headers_mut());
    response
}

impl RouteCall {
    /// Encodes the request for the route's endpoint.
    fn request(&self) -> Result<Bytes, Error> {
        Ok((self.found.routed.request)(&self.visit)?.into())
    }

    async fn call_once(&self, time: Duration) -> Result<Served, Error> {
        self.attempt(self.request()?, RequestId::None, time, Reading::Linearizable).await
    }

    /// Retries temporary errors of the cluster, so that a transfer outlasts an election.
    async fn call_with_retries(&self, request: Bytes, request_id: RequestId) -> Result<Served, Error> {
        let deadline = Instant::now() + files::PART_TIMEOUT;
        loop {
            match self.attempt(request.clone(), request_id.clone(), DEADLINE_DEFAULT, Reading::Linearizable).await {
                Err(error) if files::is_transient(&error) && Instant::now() < deadline => {
                    tokio::time::sleep_until((Instant::now() + files::RETRY_DELAY).into()).await;
                }
                answer => return answer,
            }
        }
    }

    /// Reads a further piece of the content whose tag is `visit.etag`. That content never changes, so the nearest
    /// replica may serve it. If that replica has something else, a linearizable read decides (P4).
    async fn read_piece(&self) -> Result<Served, Error> {
        let request = self.request()?;
        if self.found.resolved.endpoint.kind == Kind::Query
            && let Ok(piece) = self.attempt(request.clone(), RequestId::None, DEADLINE_DEFAULT, Reading::Stale).await
            && piece.etag == self.visit.etag
        {
            return Ok(piece);
        }
        self.call_with_retries(request, RequestId::None).await
    }

    /// Calls the route's endpoint, as the account that created the link.
    async fn attempt(&self, body: Bytes, id: RequestId, time: Duration, reading: Reading) -> Result<Served, Error> {
        let caller = self.ingress.access.visitor(&self.account).await.map_err(redact_for_visitors)?;
        // Anonymous visitors cannot ask for tracing.
        let (deadline, trace, stale_ok) = (Instant::now() + time, Trace::default(), reading == Reading::Stale);
        let ingress_request = IngressRequest { caller, request_id: id, deadline, trace, body, stale_ok };
        match admitted::run(&self.ingress, &self.found.resolved, ingress_request).await.map_err(redact_for_visitors)? {
            IngressResponse::Reply(reply) | IngressResponse::Stale(reply) => wire::endpoint::decode(&reply),
            IngressResponse::Items(_) => Err(reasons::PANICKED.refuse("a public route's endpoint must not stream")),
        }
    }
}

/// Hides the details of the cluster's errors from anonymous visitors, because they may name the account or nodes.
fn redact_for_visitors(error: Error) -> Error {
    // A visitor must not learn whether the account is suspended or deleted.
    let is_full = error.is(&crate::accounts::api::STORAGE_QUOTA);
    if error.source == Source::Cluster && matches!(error.code, 401 | 403) && !is_full {
        return NO_SUCH_LINK.refuse("not found");
    }
    let error = error.without_details();
    let is_about_the_request = error.source == Source::Service || matches!(error.code, 400 | 409 | 413);
    if is_about_the_request { error } else { Error { detail: error.status().into(), ..error } }
}

/// Converts a service's text into a header value.
fn value(text: &str) -> Result<HeaderValue, Error> {
    HeaderValue::from_str(text).map_err(|_| reasons::PANICKED.refuse("the service returned an invalid header value"))
}
