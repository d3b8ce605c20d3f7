//! The ingress of `commons test`. It checks scopes, end users and fields as a real listener does, but has no tokens,
//! quotas or clock.

use super::resolver::Rights;
use super::screening::Screening;
use super::{Catalogue, Operation, ResolvedEndpoint, check_size, declared, gateway, json};
use crate::accounts::installations::{Installations, Route};
use crate::accounts::{end_users, guest_context, scope};
use crate::deadline::{FUNCTION_DEADLINE_MAX, runs_function, time_for_call};
use actors::call::{Answer, Call, Dispatch};
use guest::gateway::Pieces;
use sdk::end_user::{self, Audience, EndUser};
use sdk::runtime::RawItems;
use sdk::screen::Sender;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::rpc::RequestId;
use wire::{Error, Kind, installation};

pub use super::http::files::envelope::refuse_form;

/// A call of an authenticated caller.
pub struct Request {
    /// The caller's account. For an installation's code, it is the installation's.
    pub account: Arc<str>,
    pub scopes: Vec<String>,
    /// The caller, if it has a publishable token or an access token, or the user for whom code calls.
    pub user: Option<EndUser>,
    /// The nesting depth: how many guests (users' functions or apps) are waiting for this call to return.
    pub depth: u32,
    pub sender: Sender,
    pub service: String,
    pub endpoint: String,
    pub json: String,
    pub request_id: RequestId,
    /// The time of the call on the virtual clock, and how long its caller waits.
    pub now: Instant,
    pub time: Duration,
}

/// Returns the request id of a call that a user's function or app makes.
pub fn guest_request_id(request_id: &str) -> RequestId {
    gateway::request_id(request_id)
}

/// Makes a call, and returns the JSON of its reply.
pub async fn call(catalogue: &Catalogue, dispatcher: &dyn Dispatch, request: Request) -> Result<String, Error> {
    match enter(catalogue, dispatcher, request, false).await? {
        (resolved, Answer::Reply(reply) | Answer::Stale(reply)) => resolved.printed(&reply),
        (_, Answer::Items(_)) => Err(reasons::PANICKED.refuse("expected a single reply, but got a stream")),
    }
}

/// Opens a stream, and returns its items as JSON.
pub async fn stream(catalogue: &Catalogue, dispatcher: &dyn Dispatch, request: Request) -> Result<Pieces, Error> {
    let (resolved, Answer::Items(items)) = enter(catalogue, dispatcher, request, true).await? else {
        return Err(reasons::PANICKED.refuse("expected a stream, but got a single reply"));
    };
    let next = |(resolved, mut items, taken): (Arc<ResolvedEndpoint>, RawItems, u64)| async move {
        items.took(taken);
        let item = items.recv().await.transpose();
        let Some(item) = item.map_err(|error| resolved.ending(gateway::for_guest(error)))? else {
            return Ok(None);
        };
        Ok(Some((json::print(&resolved.shown(&item)?).into_bytes(), (resolved, items, 1))))
    };
    Ok(Box::pin(futures::stream::try_unfold((resolved, items, 0), next)))
}

async fn resolve(
    catalogue: &Catalogue,
    dispatcher: &dyn Dispatch,
    request: &Request,
) -> Result<(Route, Arc<Operation>), Error> {
    let Request { account, scopes, user, service, endpoint, now, time, .. } = request;
    let (address, of_code) = (catalogue.address(service, endpoint), installation::split(account));
    let (mut route, mut known) = (Route::default(), vec![]);
    if address.is_some() || of_code.is_some() {
        let all = Installations::read(dispatcher, installation::host(account), *now + *time).await?;
        if let Some((_, id)) = of_code {
            route = Route::of_code(all.with_id(id).ok_or_else(Route::removed)?.clone())?;
        }
        known.extend(all.iter().cloned());
    }
    match address {
        Some(address) => address.resolve(catalogue, Rights { route, scopes, user: user.clone().map(Arc::new) }, &known),
        None => Ok((route, catalogue.operation(catalogue.find(service, endpoint)?).clone())),
    }
}

async fn enter(
    catalogue: &Catalogue,
    dispatcher: &dyn Dispatch,
    request: Request,
    is_stream: bool,
) -> Result<(Arc<ResolvedEndpoint>, Answer), Error> {
    let (route, operation) = resolve(catalogue, dispatcher, &request).await?;
    let Request { account, scopes, user, depth, sender, json, request_id, now, time, .. } = request;
    let found = operation.resolved();
    let mut entry = catalogue.user_entry(&found.endpoint);
    match user.as_ref().filter(|_| operation.declared().is_none()) {
        Some(user) => {
            let open = entry
                .filter(|_| route.opened().is_none())
                .ok_or_else(|| end_user::closed(&found.endpoint).at("v1.blocked"))?;
            route.allow(&scopes, &found.endpoint)?;
            open.admit(user).map_err(|error| error.at("v1"))?;
        }
        None => {
            route.allow(&scopes, &found.endpoint)?;
            entry = entry.filter(|entry| entry.audience == Audience::AnyToken);
        }
    }
    if user.is_some() {
        route.may_act_for_user(&found.endpoint)?;
    }
    let at_endpoint = |error: Error| error.at(&found.id);
    if !is_stream && declared::is_stream(&found.endpoint) {
        return Err(at_endpoint(declared::refuse_as_stream()));
    }
    if [crate::accounts::SERVICE, scope::OPERATORS].contains(&found.endpoint.service) {
        return Err(at_endpoint(
            reasons::NO_SUCH_ENDPOINT.refuse("tokens, quotas and nodes cannot be managed in a test"),
        ));
    }
    if (found.endpoint.kind == Kind::Stream) != is_stream {
        let why = if is_stream { "this endpoint is not a stream" } else { "this endpoint is a stream" };
        return Err(at_endpoint(reasons::BAD_BODY.refuse(why)));
    }
    let request_id = declared::request_id_for(operation.declared(), request_id).map_err(at_endpoint)?;
    // A test, like a client without a timeout, does not shorten a function's time.
    let asked = if depth == 0 && runs_function(&found.endpoint) { FUNCTION_DEADLINE_MAX } else { time };
    let time = time_for_call(&found.endpoint, &request_id, Some(asked));
    let (endpoint, body) = (found.endpoint.clone(), operation.read_text(&json)?);
    let account = route.account().cloned().unwrap_or_else(|| installation::host(&account).into());
    let screening = Screening {
        dispatcher,
        recent: None,
        sender: &sender,
        account: &account,
        route: &route,
        scopes: scopes.as_slice().into(),
        is_deployed_code: depth > 0,
        deadline: now + time,
    };
    check_size(&endpoint, body.len()).and_then(|()| endpoint.check(&body)).map_err(at_endpoint)?;
    if let Some(screen) = catalogue.screen(&endpoint, &sender, screening.is_deployed_code) {
        (screen.admit)(&screening, &sender, &endpoint, &body).await.map_err(at_endpoint)?;
    }
    // Code derives its request ids from one that is already separate for each user.
    let request_id = match user.as_ref().filter(|_| depth == 0) {
        Some(user) => end_users::request_ids::separate(user, &endpoint, &body, request_id).map_err(at_endpoint)?,
        None => request_id,
    };
    let mut call =
        Call { account, endpoint, request_id, deadline: now + time, trace: Default::default(), body, stale_ok: false };
    route.allow_request(&scopes, &call)?;
    call = route.confine(call)?;
    if guest_context::takes_context(&call.endpoint) {
        call = guest_context::add_context(call, route.scopes(scopes), depth, time)?;
    }
    let answer = match entry {
        Some(entry) => {
            let user = user.unwrap_or_else(|| EndUser::default().token("root".into()).is_server(true));
            end_users::run(dispatcher, entry, user, call).await
        }
        None => dispatcher.call(call).await,
    };
    Ok((found.clone(), answer.map_err(|error| found.identify(gateway::for_guest(error)))?))
}
