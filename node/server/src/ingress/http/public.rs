//! The checks and addresses shared by the pages that need no token: the catalogue, the OpenAPI document and the
//! console.

use super::{headers, origin};
use crate::ingress::IngressState;
use axum::http::{HeaderName, HeaderValue, header, request::Parts, uri::Authority};
use wire::Error;

const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
/// The address to use if the request names no valid host.
pub const HERE: &str = "localhost:8080";

/// Everybody is let in but a foreign page that reads a developer's node (P21): no key is asked, and a wrong one is no way round.
pub fn admit(ingress: &IngressState, parts: &Parts) -> Result<(), Error> {
    let is_root = || headers::key(&parts.headers).is_some_and(|key| ingress.access.is_root(&key));
    if is_keyless(ingress) && !is_root() { origin::refuse_foreign(parts, None) } else { Ok(()) }
}

/// Does a caller of this machine need no key?
pub fn is_keyless(ingress: &IngressState) -> bool {
    ingress.access.is_keyless()
}

/// The address that was asked, `host:port`: nothing that would mean something in HTML, JSON or a shell.
pub fn host(parts: &Parts) -> String {
    let given = parts.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let given = given.or_else(|| parts.uri.authority().map(Authority::as_str));
    let plain = |host: &&str| {
        let fits = host.len() <= 255 && !host.is_empty();
        fits && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte))
    };
    given.filter(plain).unwrap_or(HERE).to_string()
}

/// Marks each request that arrived over TLS.
#[derive(Clone, Copy)]
pub struct OverTls;

/// `https://host` over TLS, or where a proxy says that it speaks TLS for us.
pub fn server(parts: &Parts) -> String {
    let is_tls = parts.extensions.get::<OverTls>().is_some()
        || parts.headers.get(FORWARDED_PROTO).is_some_and(|scheme| scheme == HeaderValue::from_static("https"));
    format!("{}://{}", if is_tls { "https" } else { "http" }, host(parts))
}
