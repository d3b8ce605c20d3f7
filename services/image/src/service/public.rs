//! The URLs of pictures. `/images/ACCOUNT/NAME` is public, and `/private-images/ACCOUNT/NAME` needs a signature.
//!
//! A public URL names the picture's version in the parameter `v`. It serves the current picture whatever that parameter
//! says, but caches may keep the response only if it names that picture.

use super::variants::{self, Source};
use crate::api::*;
use sdk::prelude::*;
use sdk::public::{Links, PublicRequest, Route, Served};
use service_support_common::inner;
use service_support_rules::may_be_public;
use std::time::Duration;

pub static IMAGES: Route = Route::owned("images");
pub static SIGNED: Route = Route::signed("private-images").with_unsigned_params(&["w", "h", "fit", "format"]);

const LINK_LIFETIME: Duration = Duration::from_hours(1);

/// A private picture gets the same error as a missing one.
pub fn not_found() -> Error {
    NOT_FOUND.because("not found")
}

pub async fn rules(cx: &Cx) -> Result<Vec<Rule>> {
    // This call has a request id of its own, so that it does not shift those of a handler's writes.
    Ok(inner::call(&cx.under(" rules"), ReadRulesRequest {}).await?.rules)
}

/// Returns the version of a picture that was stored at this time.
pub fn version(created: Time) -> String {
    format!("{:x}", created.0)
}

pub fn address(cx: &Cx, name: &str, version: &str, is_private: bool) -> String {
    match is_private {
        true => signed(cx, name, LINK_LIFETIME),
        false => format!("{}?v={version}", escape_slashes(&cx.links().to(&IMAGES, name), name)),
    }
}

fn signed(cx: &Cx, name: &str, lifetime: Duration) -> String {
    escape_slashes(&cx.links().signed(&SIGNED, name, cx.node_context().now().plus(lifetime)), name)
}

/// Escapes the slashes in the name, so that the name is a single URL segment, as `Delete` expects. The name's slashes
/// are the last ones in the URL. A signature stays valid, because it covers the decoded name.
fn escape_slashes(url: &str, name: &str) -> String {
    let mut parts: Vec<&str> = url.rsplitn(name.matches('/').count() + 1, '/').collect();
    parts.reverse();
    parts.join("%2F")
}

/// Returns whether a URL belongs to the caller. Only the account in its path is compared, because each node has its own
/// host unless a public URL is configured.
pub fn is_own(links: &Links, url: &str) -> bool {
    fn account(url: &str) -> Option<&str> {
        url.split(['?', '#']).next()?.rsplit('/').nth(1)
    }
    [&IMAGES, &SIGNED].iter().any(|route| account(&links.to(route, "")) == account(url))
}

pub async fn list(cx: Cx, ListRequest { limit, cursor, prefix }: ListRequest) -> Result<ListResponse> {
    let BelowResponse { mut images, cursor } = inner::call(&cx, BelowRequest { limit, cursor, prefix }).await?;
    let rules = rules(&cx).await?;
    for image in &mut images {
        image.details.private |= !may_be_public(&rules, &image.name);
        image.url = address(&cx, &image.name, &version(image.created), image.details.private);
    }
    Ok(ListResponse { images, cursor })
}

pub async fn link(cx: Cx, req: LinkRequest) -> Result<LinkResponse> {
    piece(&cx, &req.name, i64::MAX).await?;
    let lifetime = if req.ttl > 0 { Duration::from_secs(req.ttl.unsigned_abs()) } else { LINK_LIFETIME };
    Ok(LinkResponse { url: signed(&cx, &req.name, lifetime) })
}

pub fn request(visit: &PublicRequest) -> Result<ServeRequest> {
    // A page may append `?w=200` to a URL without noticing that it has a query already.
    let (version, appended) = visit.param("v").split_once('?').unwrap_or((visit.param("v"), ""));
    let param = |name: &str| match appended.split_once('=') {
        Some((given, value)) if given == name => value,
        _ => visit.param(name),
    };
    let side = |name| match param(name) {
        "" => Ok(0),
        given => given.parse().map_err(|_| BAD_EDIT.because(format!("{name}: must be a number of pixels"))),
    };
    let (name, format) = (visit.path.clone(), param("format").into());
    let version = i64::from_str_radix(version, 16).ok().map(Time);
    Ok(ServeRequest { name, at: visit.at, w: side("w")?, h: side("h")?, fit: fit(param("fit"))?, format, version })
}

pub fn fit(word: &str) -> Result<Fit> {
    if word.is_empty() {
        return Ok(Fit::default());
    }
    serde_json::from_value(word.into()).map_err(|_| BAD_EDIT.because("fit: must be fill, cover or contain"))
}

/// Serves a picture that is not private, unless a rule limits who may read it.
pub async fn serve(cx: Cx, req: ServeRequest) -> Result<Served> {
    let first = first_piece(&cx, &req).await?;
    let rules = inner::call(&cx, ReadRulesRequest {}).await?.rules;
    if first.details.private || !may_be_public(&rules, &req.name) {
        return Err(not_found());
    }
    let max_age = if req.version == Some(first.created) { first.served.max_age } else { 0 };
    Ok(respond(&cx, req, first).await?.cached(max_age))
}

pub async fn serve_link(cx: Cx, ServeLinkRequest { visit }: ServeLinkRequest) -> Result<Served> {
    let first = first_piece(&cx, &visit).await?;
    Ok(respond(&cx, visit, first).await?.cached(0))
}

/// No route uses this endpoint any more. It remains because its request type is part of a released API.
pub async fn serve_signed(cx: Cx, ServeSignedRequest { name, at }: ServeSignedRequest) -> Result<Served> {
    serve_link(cx, ServeLinkRequest { visit: ServeRequest { name, at, ..Default::default() } }).await
}

fn is_variant(req: &ServeRequest) -> bool {
    req.w > 0 || req.h > 0 || !req.format.is_empty()
}

/// For a variant, this reads only the picture's digest and details, because the content is needed only if the variant is
/// not cached.
async fn first_piece(cx: &Cx, req: &ServeRequest) -> Result<Piece> {
    piece(cx, &req.name, if is_variant(req) { i64::MAX } else { req.at }).await
}

async fn respond(cx: &Cx, req: ServeRequest, Piece { served, details, .. }: Piece) -> Result<Served> {
    match (is_variant(&req), details.variants) {
        (false, _) => Ok(served),
        (true, true) => variants::serve(cx, Source::Picture(&req.name), &req, served).await,
        (true, false) => {
            Err(BAD_EDIT.because("w, h, format: allowed only for a picture uploaded with `variants: true`"))
        }
    }
}

async fn piece(cx: &Cx, name: &str, at: i64) -> Result<Piece> {
    cx.call(PieceRequest { name: name.into(), at }).await.map_err(inner::as_own)
}
