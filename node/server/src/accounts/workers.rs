//! Admits the calls of `package` that concern workers. They name an installation in their request, and run in its
//! account, where the calls of its endpoints find the workers.

use super::caller::Caller;
use super::installations::{Installations, Installed, Route};
use super::scope::{self, PACKAGE};
use super::trust::TRUSTED;
use actors::call::{Call, Dispatch};
use service_package::{NOT_FOUND, ReplyRequest, ServeRequest, WorkersRequest};
use std::sync::Arc;
use wire::endpoint::decode;
use wire::{Endpoint, Error, Request};

/// Returns whether an endpoint is one of those.
pub(crate) fn is_about_workers(endpoint: &Endpoint) -> bool {
    scope::is_of_packages(endpoint)
        && [ServeRequest::ENDPOINT, ReplyRequest::ENDPOINT, WorkersRequest::ENDPOINT].contains(&endpoint.name)
}

/// Moves the call into its installation's account, and returns the caller as whom it must be made.
pub(crate) async fn enter(inside: &dyn Dispatch, caller: Caller, call: &mut Call) -> Result<Caller, Error> {
    let name = allowed_name(&caller.scopes(), call)?;
    let mut found: Option<Arc<Installed>> = None;
    if let Some(tenant) = caller.tenant() {
        found = tenant.installations(TRUSTED).await?.named(&name).cloned();
    }
    if found.is_none() {
        found = Installations::read(inside, caller.host(), call.deadline).await?.named(&name).cloned();
    }
    let missing = || NOT_FOUND.refuse(format!("no package is installed as {name:?}: push it first"));
    let installed = found.filter(|installed| !installed.is_project).ok_or_else(missing)?;
    // After a removal, workers may still answer the calls that they have.
    if installed.is_removed && call.endpoint.name == ServeRequest::ENDPOINT {
        return Err(Route::removed());
    }
    call.account = installed.account.clone();
    Ok(caller.with_route(Route::of_worker(installed)))
}

/// Returns the name of the call's installation, if the scopes allow that one.
fn allowed_name(scopes: &[String], call: &Call) -> Result<String, Error> {
    let name = match call.endpoint.name {
        ServeRequest::ENDPOINT => decode::<ServeRequest>(&call.body)?.name,
        ReplyRequest::ENDPOINT => decode::<ReplyRequest>(&call.body)?.installation()?.into(),
        _ => return Ok(decode::<WorkersRequest>(&call.body)?.name),
    };
    scope::need_to_serve(scopes, &name).or_else(|lacking| scope::need(scopes, PACKAGE).map_err(|_| lacking))?;
    Ok(name)
}
