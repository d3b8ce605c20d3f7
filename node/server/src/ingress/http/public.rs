//! The checks and addresses shared by the pages that need no token: the catalogue, the OpenAPI document and the
//! console.

use super::{headers, origin};
use crate::ingress::IngressState;
use axum::http::{HeaderName, HeaderValue, header, request::Parts, uri::Authority};
use std::borrow::Cow;
use wire::Error;

const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
/// The address to use if the request names no valid host.
pub const DEFAULT_HOST: &str = "localhost:8080";

/// Admits every request, except one from a foreign page to a node in dev mode (P21). No token is required, and an
/// invalid token does not bypass the check.
pub fn admit(ingress: &IngressState, parts: &Parts) -> Result<(), Error> {
    let is_root = || headers::key(&parts.headers).is_some_and(|key| ingress.access.is_root(&key));
    if is_keyless(ingress) && !is_root() { origin::refuse_foreign(parts, None) } else { Ok(()) }
}

/// Returns whether callers on this machine need no token.
pub fn is_keyless(ingress: &IngressState) -> bool {
    ingress.access.is_keyless()
}

/// Returns the requested `host:port`. The result has no characters that are special in HTML, JSON or a shell.
pub fn host(parts: &Parts) -> &str {
    let given = parts.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let given = given.or_else(|| parts.uri.authority().map(Authority::as_str));
    let plain = |host: &&str| {
        let fits = host.len() <= 255 && !host.is_empty();
        fits && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte))
    };
    given.filter(plain).unwrap_or(DEFAULT_HOST)
}

/// Returns the requested host in lower case, without a port or a final dot.
pub fn host_name(parts: &Parts) -> Cow<'_, str> {
    lowercase(host(parts).split(':').next().unwrap_or_default().trim_end_matches('.'))
}

pub fn lowercase(host: &str) -> Cow<'_, str> {
    if host.bytes().any(|byte| byte.is_ascii_uppercase()) { host.to_ascii_lowercase().into() } else { host.into() }
}

/// Marks each request that arrived over TLS.
#[derive(Clone, Copy)]
pub struct OverTls;

/// Returns the node's base URL. The scheme is `https` over TLS, or if a proxy reports that it terminates TLS.
pub fn server(parts: &Parts) -> String {
    let is_tls = parts.extensions.get::<OverTls>().is_some()
        || parts.headers.get(FORWARDED_PROTO).is_some_and(|scheme| scheme == HeaderValue::from_static("https"));
    format!("{}://{}", if is_tls { "https" } else { "http" }, host(parts))
}
