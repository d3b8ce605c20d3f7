//! The endpoints that manage public ids. A public id names a function in its URL, and is unique across accounts.

use crate::api::*;
use guest::deployments::ID;
use guest::directory::{self, Claimed, check_name, normal};
use guest::http::Owned;
use sdk::prelude::*;
use sdk::public::Route;
use service_support_common::inner;

/// The route of public URLs. The HTTP server has its own handler for it, because a function takes any method and sets
/// its own headers.
const PUBLIC: Route = Route::shared("fn");

pub fn url(rows: &impl Read, id: &str) -> String {
    rows.links().to(&PUBLIC, id)
}

/// Returns the public id that a function should have if it is free. A function of an installation has one only while it
/// is public, which needs a grant. Its id starts with the installation's name, to leave the host's functions theirs.
pub async fn wanted(cx: &Cx, name: &str, is_private: bool) -> Result<Option<String>> {
    if wire::installation::split(&cx.account()).is_none() {
        return Ok(Some(name.into()));
    }
    if is_private { Ok(None) } else { directory::granted_id(cx, name).await.map(Some) }
}

/// Assigns a function's public id to it, or frees the id.
pub fn send_binding(tx: &mut Tx, binding: BindRequest) -> Result<()> {
    if !binding.id.is_empty() {
        tx.send(binding)?.or_parked();
    }
    Ok(())
}

/// Claims `id` for a function, or another id if that is taken.
pub async fn claim_for(cx: &Cx, name: &str, id: &str) -> Result<String> {
    let request = ClaimRequest::default().name(name.into()).account(cx.account().to_string());
    directory::claim_free(cx, &service_support_common::preview::public_id(cx, id).await?, |id| request.clone().id(id))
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

pub fn resolve(view: &View, _: ResolveRequest) -> Result<Owned> {
    directory::resolve(view, &ID)?.ok_or_else(|| NOT_FOUND.because("not found"))
}

pub fn proxy(view: &View, req: ProxyRequest) -> Result<ProxyResponse> {
    resolve(view, ResolveRequest::default()).map(|_| ProxyResponse { url: url(view, &req.id) })
}
