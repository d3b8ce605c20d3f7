//! The services' public routes ([`sdk::public`]): no key is asked, and none is looked at.
//!
//! A route answers below `/NAME/` of any host, and at the root of `NAME.` + the public URL's host, where nothing else does.

mod get;
mod inert;
mod put;

use super::{call, files, public, reply};
use crate::door::{Answered, DEADLINE_DEFAULT, Doors, Entering, Known, METHOD};
use actors::surroundings::{Real, Surroundings};
use axum::Router;
use axum::extract::{Extension, Request, State};
use axum::http::{HeaderValue, Method, header, request::Parts};
use axum::response::Response;
use sdk::Service;
use sdk::fetch::{Host, Url};
use sdk::public::{NO_SUCH_LINK, Routed, Served, Site, Visit};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Semaphore;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Error, Source};

/// Pieces that wait for their readers. Apart from the gate's bounds: strangers who read slowly take no caller's place.
const PIECES_HELD_MAX: usize = 1024;

/// All public routes of a node.
pub struct Routes {
    by_name: BTreeMap<&'static str, (Routed, Arc<Known>)>,
    site: Site,
    /// The public URL's host, if that is a name.
    domain: Option<String>,
    held: Arc<Semaphore>,
}

/// Whose origin a reply has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    /// That of the console and the API.
    Node,
    /// The route's own host.
    Route,
}

/// A request that is a route's.
#[derive(Clone)]
struct Found {
    routed: Routed,
    known: Arc<Known>,
    origin: Origin,
    /// Path and query behind the route's name.
    rest: String,
}

/// Somebody whose address was good.
struct Visitor {
    doors: Arc<Doors>,
    found: Found,
    account: Arc<str>,
    visit: Visit,
}

impl Routes {
    pub fn new(services: &[Service], site: Site) -> Routes {
        let mut by_name = BTreeMap::new();
        for routed in services.iter().flat_map(Service::routes) {
            let (name, known) = (routed.route.name(), Arc::new(Known::of(routed.endpoint.clone())));
            assert!(by_name.insert(name, (routed.clone(), known)).is_none(), "two routes are called /{name}");
        }
        let domain = match Url::parse(site.url()) {
            Ok(Url { host: Host::Name(name), .. }) => Some(name),
            _ => None,
        };
        Routes { by_name, site, domain, held: Arc::new(Semaphore::new(PIECES_HELD_MAX)) }
    }

    fn find(&self, parts: &Parts) -> Option<Found> {
        let target = parts.uri.path_and_query()?.as_str().strip_prefix('/')?;
        let found = |name: &str, origin, rest: &str| {
            let (routed, known) = self.by_name.get(name)?.clone();
            Some(Found { routed, known, origin, rest: rest.into() })
        };
        let host = public::host(parts).to_ascii_lowercase();
        let label = host.split(':').next()?.split_once('.').filter(|(_, of)| Some(*of) == self.domain.as_deref());
        let by_host = label.and_then(|(name, _)| found(name, Origin::Route, target));
        by_host.or_else(|| target.split_once('/').and_then(|(name, rest)| found(name, Origin::Node, rest)))
    }
}

/// The routes, ready to answer.
pub(super) struct Visits {
    routes: Arc<Routes>,
    router: Router,
}

impl Visits {
    pub fn new(routes: Routes, doors: Arc<Doors>) -> Visits {
        let routes = Arc::new(routes);
        Visits { router: Router::new().fallback(answer).with_state((routes.clone(), doors)), routes }
    }

    /// Who answers, if the request is a route's.
    pub fn divert(&self, parts: &mut Parts) -> Option<&Router> {
        let found = self.routes.find(parts)?;
        parts.extensions.insert(found);
        Some(&self.router)
    }
}

async fn answer(
    State((routes, doors)): State<(Arc<Routes>, Arc<Doors>)>,
    Extension(found): Extension<Found>,
    request: Request,
) -> Response {
    let (parts, mut body) = request.into_parts();
    let (route, service) = (found.routed.route, found.known.endpoint.service);
    let allowed = if route.is_upload() { "PUT, HEAD, OPTIONS" } else { "GET, HEAD, OPTIONS" };
    let answered = async {
        let (account, visit) = routes.site.open(&route, &found.rest, sdk::Time(Real.wall_ns()))?;
        let mut visitor = Visitor { doors, found, account, visit };
        visitor.visit.is_head = parts.method == Method::HEAD;
        match (&parts.method, route.is_upload()) {
            (&Method::GET | &Method::HEAD, false) => get::get(visitor, &parts, &routes.held).await,
            (&Method::PUT, true) => put::put(visitor, &parts, &mut body).await,
            (&Method::HEAD, true) => put::how_far(visitor).await,
            (method, _) => Err(METHOD.refuse(format!("{method} is not for this link: use {allowed}"))),
        }
    };
    let mut response = answered.await.unwrap_or_else(|error| {
        files::put::drain(body);
        reply::error(&Error { id: service.into(), ..error })
    });
    if response.status() == METHOD.code {
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static(allowed));
    }
    inert::every_reply(response.headers_mut());
    response
}

impl Visitor {
    /// Asks the route's endpoint once, as the account that made the link.
    async fn ask(&self, request_id: RequestId) -> Result<Served, Error> {
        let caller = self.doors.access.visitor(&self.account).await.map_err(for_strangers)?;
        let body = (self.found.routed.request)(&self.visit)?.into();
        // Strangers do not say what is traced.
        let (deadline, trace) = (Instant::now() + DEADLINE_DEFAULT, Trace::default());
        let entering = Entering { caller, request_id, deadline, trace, body, stale_ok: false };
        match call::run(&self.doors, &self.found.known, entering).await.map_err(for_strangers)? {
            Answered::Reply(reply) | Answered::Stale(reply) => wire::endpoint::decode(&reply),
            Answered::Items(_) => Err(reasons::PANICKED.refuse("a route cannot lead to a stream")),
        }
    }

    /// Asks again while the cluster says "not now": a transfer that is under way outlasts an election.
    async fn insist(&self, request_id: RequestId) -> Result<Served, Error> {
        let deadline = Instant::now() + files::PART_WITHIN;
        loop {
            match self.ask(request_id.clone()).await {
                Err(error) if files::is_passing(&error) && Instant::now() < deadline => {
                    tokio::time::sleep_until((Instant::now() + files::AGAIN).into()).await;
                }
                answer => return answer,
            }
        }
    }
}

/// What the cluster says of an account or of its nodes may name them.
fn for_strangers(error: Error) -> Error {
    // Whether it is suspended or gone is the account's own business.
    if error.source == Source::Cluster && matches!(error.code, 401 | 403) {
        return NO_SUCH_LINK.refuse("not found");
    }
    let is_about_the_request = error.source == Source::Service || matches!(error.code, 400 | 409 | 413);
    if is_about_the_request { error } else { Error { detail: error.status().into(), ..error } }
}

/// A service's word as a header.
fn value(text: &str) -> Result<HeaderValue, Error> {
    HeaderValue::from_str(text).map_err(|_| reasons::PANICKED.refuse("the service's answer fits into no header"))
}
