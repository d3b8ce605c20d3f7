//! The endpoints that manage the public ids of apps.

use crate::api::*;
use guest::deployments::ID;
use guest::directory::{self, Claimed, check_name, normal};
use guest::http::Owned;
use guest::site;
use sdk::prelude::*;
use sdk::public::Route;
use service_support_common::inner;

/// The node's HTTP server handles this route itself, because an app accepts any method and sets its own headers.
const PUBLIC: Route = Route::shared("apps");

/// Fills in an app's URLs. They are not stored, because they depend on the cluster's settings.
pub fn addressed(cx: &Cx, app: App) -> Result<App> {
    let backend = cx.links().to(&PUBLIC, &app.id) + "/";
    let url = site::url(&cx.settings(), cx.node_context().public_url(), &app.id)?;
    Ok(app.url(url.unwrap_or_else(|| backend.clone())).backend(backend))
}

/// Returns the public id for a new app.
pub async fn claim_for(cx: &Cx, name: &str) -> Result<String> {
    let request = ClaimRequest::default().name(name.into()).account(cx.account().to_string());
    directory::claim_free(cx, &service_support_common::preview::public_id(cx, name).await?, |id| request.clone().id(id))
        .await
}

pub fn claim(tx: &mut Tx, req: ClaimRequest) -> Result<Claimed> {
    directory::claim(tx, &ID, Owned::new(req.account, req.name))
}

pub fn bind(tx: &mut Tx, req: BindRequest) -> Result<Done> {
    let change = if req.is_used { directory::bind } else { directory::release };
    change(tx, &ID, Owned::new(req.account, req.name)).map(|()| Done {})
}

pub async fn reserve(cx: Cx, req: ReserveRequest) -> Result<ReserveResponse> {
    let name = normal(&req.name);
    check_name(&name)?;
    Ok(ReserveResponse {
        reservation: inner::call(&cx, HoldRequest { name, account: cx.account().to_string() }).await?,
    })
}

pub fn hold(tx: &mut Tx, req: HoldRequest) -> Result<Reservation> {
    directory::reserve(tx, &ID, Owned::new(req.account, req.name))
}

pub fn locate(view: &View, _: LocateRequest) -> Result<Owned> {
    directory::resolve(view, &ID)?.ok_or_else(|| NOT_FOUND.because("not found"))
}

pub fn resolve(view: &View, req: ResolveRequest) -> Result<ResolveResponse> {
    directory::resolve(view, &ID)?.ok_or_else(|| NOT_FOUND.because(format!("{} does not exist", req.id)))?;
    Ok(ResolveResponse { url: view.links().to(&PUBLIC, &req.id) + "/" })
}
