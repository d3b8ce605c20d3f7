//! Admits the calls of `package` that concern workers. They name an installation in their request, and run in its
//! account, where the calls of its endpoints find the workers.

use super::caller::Caller;
use super::installations::{Installed, Route};
use super::scope;
use super::tenant::Tenants;
use super::trust::TRUSTED;
use actors::call::Call;
use service_package::{NOT_FOUND, ReplyRequest, ServeRequest, WorkersRequest};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::decode;
use wire::{Endpoint, Error, Request};

/// Returns whether an endpoint is one of those.
pub(crate) fn is_about_workers(endpoint: &Endpoint) -> bool {
    scope::is_of_packages(endpoint)
        && [ServeRequest::ENDPOINT, ReplyRequest::ENDPOINT, WorkersRequest::ENDPOINT].contains(&endpoint.name)
}

/// Finds the installations that such calls name.
pub(crate) struct WorkerAccess(pub(super) Option<Arc<Tenants>>);

impl WorkerAccess {
    /// Moves the call into its installation's account, and returns the caller as whom it must be made.
    pub(crate) async fn enter(self, caller: Caller, call: &mut Call) -> Result<Caller, Error> {
        let name = allowed_name(&caller.scopes(), call)?;
        let found = self.find(caller.host(), &name).await?.filter(|installed| !installed.is_project);
        let missing = || NOT_FOUND.refuse(format!("no package is installed as {name:?}: push it first"));
        let installed = found.ok_or_else(missing)?;
        // After a removal, workers may still answer the calls that they have.
        if installed.is_removed && call.endpoint.name == ServeRequest::ENDPOINT {
            return Err(Route::removed());
        }
        call.account = installed.account.clone();
        Ok(caller.with_route(Route::of_worker(installed)))
    }

    async fn find(&self, host: &str, name: &str) -> Result<Option<Arc<Installed>>, Error> {
        let Some(tenants) = &self.0 else { return Ok(None) };
        let Some(tenant) = tenants.find(host).await? else { return Ok(None) };
        if let Some(installed) = tenant.installations(TRUSTED).await?.named(name) {
            return Ok(Some(installed.clone()));
        }
        Ok(tenant.installations(Duration::ZERO).await?.named(name).cloned())
    }
}

/// Fails if a worker's stream from its host has lost its grant. The gateway checks the streams of deployed code.
pub(crate) async fn confirm_grant(caller: &Caller, endpoint: &Endpoint) -> Result<(), Error> {
    let route = caller.route();
    let own = route.code().filter(|_| route.target().is_none() && !caller.is_guest());
    let (Some(own), Some(tenant)) = (own, caller.tenant()) else { return Ok(()) };
    let current = Box::pin(tenant.installation(&own.id)).await?.ok_or_else(Route::removed)?;
    Route::of_code(current)?.to_host()?.allow(&caller.scopes(), endpoint)
}

/// Returns the name of the call's installation, if the scopes allow that one.
fn allowed_name(scopes: &[String], call: &Call) -> Result<String, Error> {
    let name = match call.endpoint.name {
        ServeRequest::ENDPOINT => decode::<ServeRequest>(&call.body)?.name,
        ReplyRequest::ENDPOINT => decode::<ReplyRequest>(&call.body)?.installation()?.into(),
        _ => return Ok(decode::<WorkersRequest>(&call.body)?.name),
    };
    scope::need_to_serve(scopes, &name)?;
    Ok(name)
}
