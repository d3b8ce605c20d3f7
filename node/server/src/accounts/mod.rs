//! Accounts, their tokens, quotas and usage, and the audit log.
//!
//! All of these are rows of an ordinary service, `account`, which is called the *registry*. It has one entity for each
//! account, and its rows belong to a reserved account for which no token acts. Callers reach it through `interceptor`,
//! which tells it who they are. The listeners authenticate against a copy of the account's rows that is at most one
//! second old (`tenant`).

mod access;
pub mod api;
mod audit;
mod budgets;
mod caller;
pub(crate) mod certificates;
pub(crate) mod end_users;
pub(crate) mod erasures;
pub(crate) mod guest_context;
pub mod installations;
pub(crate) mod interceptor;
pub(crate) mod meter;
mod outcomes;
pub(crate) mod pause;
pub(crate) mod previews;
pub mod private;
#[cfg(test)]
mod properties_tests;
pub(crate) mod quota;
mod refusals;
mod registry;
pub mod restores;
pub mod risk;
mod rows;
pub(crate) mod scope;
pub(crate) mod secret;
pub(crate) mod settings;
mod storage;
mod sweep;
pub(crate) mod tenant;
#[cfg(test)]
mod tests;
mod trust;
mod usage;
mod window;
pub(crate) mod workers;

pub use access::Access;
pub use caller::Caller;
pub use scope::allow_every_request as scopes_allow;
pub use trust::TRUSTED;

use actors::call::{Answer, Call, Dispatch};
use actors::call_id::CallId;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Request};

/// The service's name.
pub const SERVICE: &str = "account";
/// The account that every new cluster has, and that the cluster token acts for.
pub const LOCAL: &str = "local";
/// The reserved account that owns the registry's rows.
const SYSTEM: &str = "_";

/// Returns the registry service for the router. Clients can reach only [`api::endpoints`].
pub fn service() -> sdk::Service {
    previews::declare(registry::service())
}

/// Calls the registry on behalf of the node itself.
pub(crate) async fn ask<R: Request>(
    inside: &dyn Dispatch,
    request: &R,
    deadline: Instant,
) -> Result<R::Response, Error> {
    ask_as(inside, SYSTEM.into(), RequestId::None, request, deadline).await
}

/// Like [`ask`], on behalf of an operator's call. The request takes effect once under that call's request id.
pub(crate) async fn ask_for<R: Request>(inside: &dyn Dispatch, request: &R, call: &Call) -> Result<R::Response, Error> {
    let request_id = separate(&call.account, &call.request_id);
    ask_as(inside, SYSTEM.into(), request_id, request, call.deadline).await
}

/// Makes a call on behalf of the node itself, against the rows of `account`.
async fn ask_as<R: Request>(
    inside: &dyn Dispatch,
    account: Arc<str>,
    request_id: RequestId,
    request: &R,
    deadline: Instant,
) -> Result<R::Response, Error> {
    let call = Call {
        account,
        endpoint: callable(Endpoint::of::<R>()),
        request_id,
        deadline,
        trace: Default::default(),
        body: wire::endpoint::encode(request)?.into(),
        stale_ok: false,
    };
    match inside.call(call).await? {
        Answer::Reply(reply) => wire::endpoint::decode(&reply),
        _ => unreachable!("the call is not a stream, and does not allow a stale reply"),
    }
}

/// Gives `caller` a separate namespace of request ids, because the registry runs the calls of all callers under one
/// account.
fn separate(caller: &str, id: &RequestId) -> RequestId {
    let id = match id {
        RequestId::None => return RequestId::None,
        RequestId::Caller(id) => CallId::parse(id).key().into(),
        RequestId::Session { client, n, .. } => format!("{client} {n}"),
    };
    RequestId::Caller(sdk::hex(&secret::digest(&format!("{caller} {id}"))))
}

/// Locks a mutex and ignores poisoning, because no panic leaves this module's data half changed.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a copy of an internal endpoint that the router accepts, so that the node itself can call it. Clients cannot
/// reach the copy, because the catalogue has no internal endpoints.
pub(crate) fn callable(mut endpoint: Endpoint) -> Endpoint {
    // Changing an endpoint copies it.
    if endpoint.internal {
        endpoint.internal = false;
    }
    endpoint
}
