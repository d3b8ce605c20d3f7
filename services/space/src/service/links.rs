//! The three public routes of `space`. A signed path is `ETAG/NAME`, so that a link is bound to one version of the
//! content and ends in the name under which a browser saves the file.

use super::rows::{PUBLIC, not_found};
use crate::api::*;
use sdk::prelude::*;
use sdk::public::{Links, PublicRequest, Route};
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

pub fn public(visit: &PublicRequest) -> Result<PieceRequest> {
    Ok(PieceRequest { name: visit.path.clone(), etag: visit.etag.clone(), at: visit.at, if_public: true })
}

pub fn download(visit: &PublicRequest) -> Result<PieceRequest> {
    let (etag, name) = visit.path.split_once('/').ok_or_else(not_found)?;
    Ok(PieceRequest { name: name.into(), etag: etag.into(), at: visit.at, if_public: false })
}

pub fn upload(visit: &PublicRequest) -> Result<PartRequest> {
    let PieceRequest { name, etag, at, .. } = download(visit)?;
    Ok(PartRequest { name, etag, at, content: Bytes(visit.content.clone()), last: visit.is_last })
}
