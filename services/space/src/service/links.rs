//! The three public routes of `space`. A signed path is `ETAG/NAME`, so that a link is bound to one version of the
//! content and ends in the name under which a browser saves the file.

use super::rows::{PUBLIC, not_found};
use crate::api::*;
use sdk::prelude::*;
use sdk::public::{Links, PublicRequest, Route, Served};
use service_support_common::inner;
use service_support_rules as rules;
use std::time::Duration;

pub static SPACE: Route = Route::owned("space");
pub static DOWNLOAD: Route = Route::signed("download");
pub static UPLOAD: Route = Route::pipelined_upload("upload");

const DEFAULT_LINK_SECS: u64 = 300;

/// Returns the object's permanent URL, or an empty string if the object is private.
pub fn permanent(links: &Links, name: &str, visibility: &str) -> String {
    if visibility == PUBLIC { links.to(&SPACE, name) } else { String::new() }
}

pub fn signed(rows: &impl Read, route: &Route, etag: &str, until: Time) -> String {
    rows.links().signed(route, &format!("{etag}/{}", rows.key()), until)
}

pub fn until(rows: &impl Read, expires_in: i64) -> Time {
    rows.now().plus(Duration::from_secs(if expires_in == 0 { DEFAULT_LINK_SECS } else { expires_in.unsigned_abs() }))
}

pub fn public(visit: &PublicRequest) -> Result<ServeRequest> {
    Ok(ServeRequest { name: visit.path.clone(), etag: visit.etag.clone(), at: visit.at })
}

/// Serves a public object, unless a rule limits who may read it. It then gets the same error as a missing one.
pub async fn serve(cx: Cx, ServeRequest { name, etag, at }: ServeRequest) -> Result<Served> {
    let request = PieceRequest { name, etag, at, if_public: true };
    if !request.etag.is_empty() {
        // The download has been admitted, and the content of an etag never changes.
        return wire::endpoint::decode(&cx.read_immutable(request).await.map_err(inner::as_own)?);
    }
    if !may_be_public(&cx, &request.name).await? {
        return Err(not_found());
    }
    inner::call(&cx, request).await
}

/// Returns whether the rules allow `name` to have a public URL.
pub async fn may_be_public(cx: &Cx, name: &str) -> Result<bool> {
    // This call has a request id of its own, so that it does not shift those of a handler's writes.
    let rules = inner::call(&cx.under(" rules"), ReadRulesRequest {}).await?.rules;
    Ok(rules::may_be_public(&rules, name))
}

pub fn download(visit: &PublicRequest) -> Result<PieceRequest> {
    let (etag, name) = visit.path.split_once('/').ok_or_else(not_found)?;
    Ok(PieceRequest { name: name.into(), etag: etag.into(), at: visit.at, if_public: false })
}

pub fn upload(visit: &PublicRequest) -> Result<ReceiveRequest> {
    let PieceRequest { name, etag, at, .. } = download(visit)?;
    let part = PartRequest { name, etag, at, content: Bytes(visit.content.clone()), last: visit.is_last };
    Ok(ReceiveRequest { part, check: visit.check.clone() })
}
