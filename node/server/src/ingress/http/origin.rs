//! Authenticates HTTP requests. For requests without a token in dev mode, it also checks that they do not come from a
//! foreign web page (P21).

use super::client_address::Peer;
use super::{client_address, handshake, headers};
use crate::accounts::Caller;
use crate::accounts::secret::is_commons_token;
use crate::hint::Credential;
use crate::ingress::IngressState;
use axum::http::{HeaderMap, HeaderName, Method, header, request::Parts, uri::Authority};
use std::borrow::Cow;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use wire::{Error, Kind, error::reasons};

const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// Authenticates the caller. `kind` is the kind of the called endpoint, if the request calls one.
pub async fn enter(ingress: &IngressState, parts: &Parts, kind: Option<Kind>) -> Result<Caller, Error> {
    enter_from(ingress, parts, parts.extensions.get().copied(), kind).await
}

/// Like [`enter`], but takes the peer's address as an argument instead of reading it from `parts.extensions`.
pub async fn enter_from(
    ingress: &IngressState,
    parts: &Parts,
    peer: Option<Peer>,
    kind: Option<Kind>,
) -> Result<Caller, Error> {
    let is_local = peer.is_some_and(|peer| peer.0.ip().to_canonical().is_loopback());
    let token = token(parts);
    let in_url = token_in_url(parts);
    // Refuse a call whose only token is in the URL. Dev mode would otherwise run the call as the operator, and not as
    // the account that the caller meant.
    if !token.as_deref().is_some_and(is_commons_token) && in_url.is_some_and(is_commons_token) {
        return Err(reasons::UNAUTHORIZED.refuse("Unauthorized").at("v1"));
    }
    let client = peer.map(|peer| client_behind_proxies(ingress, parts, peer));
    let caller = ingress.access.check(token.as_deref(), is_local).await.inspect_err(|error| {
        if let Some(client) = client.filter(|_| token.is_some() && error.is(&reasons::UNAUTHORIZED)) {
            ingress.access.log_refused(client);
        }
    })?;
    if caller.is_keyless() {
        refuse_foreign(parts, kind)?;
    }
    let tool = parts.headers.contains_key("commons-tool").then_some("console");
    Ok(caller.with_address(client).with_tool(tool))
}

/// Returns the address of the client, which may be behind trusted proxies.
pub(super) fn client(ingress: &IngressState, parts: &Parts) -> Option<IpAddr> {
    parts.extensions.get().map(|peer| client_behind_proxies(ingress, parts, *peer))
}

fn client_behind_proxies(ingress: &IngressState, parts: &Parts, Peer(peer): Peer) -> IpAddr {
    client_address::of(peer.ip(), &parts.headers, ingress.access.trusted_proxies())
}

/// Classifies what the request presents as its token.
pub fn credential(parts: &Parts) -> Credential {
    match (Credential::of(token(parts).as_deref()), token_in_url(parts)) {
        (Credential::Missing, Some(_)) => Credential::InUrl,
        (Credential::Foreign, Some(in_url)) if is_commons_token(in_url) => Credential::InUrl,
        (credential, _) => credential,
    }
}

/// Returns the token of the `Authorization` header or, for a WebSocket, of its subprotocols.
fn token(parts: &Parts) -> Option<Cow<'_, str>> {
    let subprotocol = || handshake::key(&parts.headers).filter(|_| handshake::is_requested(parts)).map(Cow::Borrowed);
    headers::key(&parts.headers).or_else(subprotocol)
}

/// Returns a query parameter that looks like an attempt to authenticate. Such a token is never accepted, because URLs
/// end up in logs.
fn token_in_url(parts: &Parts) -> Option<&str> {
    let mut pairs = parts.uri.query()?.split('&').filter_map(|pair| pair.split_once('='));
    pairs.find(|(name, _)| ["token", "access_token"].contains(name)).map(|(_, value)| value)
}

/// Rejects a request from a foreign page or for a foreign host. It applies to requests without a token in dev mode.
pub fn refuse_foreign(parts: &Parts, kind: Option<Kind>) -> Result<(), Error> {
    require_local(parts, kind).map_err(|why| {
        let detail = format!("{why}: in dev mode only pages and programs on this machine may call without a token");
        reasons::FOREIGN_ORIGIN.refuse(detail).at("v1")
    })
}

fn require_local(parts: &Parts, kind: Option<Kind>) -> Result<(), String> {
    // A foreign name that resolves to this machine (DNS rebinding) is visible in the requested host.
    let hosts = parts.headers.get_all(header::HOST).iter().map(|host| host.to_str().unwrap_or_default());
    let requested_hosts: Vec<&str> = hosts.chain(parts.uri.authority().map(Authority::as_str)).collect();
    if requested_hosts.is_empty() {
        return Err("no Host was given".into());
    }
    if let Some(foreign) = requested_hosts.iter().find(|host| !is_loopback(host)) {
        return Err(format!("Host {foreign:?} is not this machine"));
    }
    for origin in parts.headers.get_all(header::ORIGIN) {
        let origin = origin.to_str().unwrap_or_default();
        let host = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
        if !host.is_some_and(is_loopback) {
            return Err(format!("Origin {origin:?} is not this machine"));
        }
    }
    let sites: Vec<&str> = sites(&parts.headers);
    if sites.contains(&"cross-site") {
        return Err("another site sent this request (Sec-Fetch-Site: cross-site)".into());
    }
    // An `<img>` on another local page sends no `Origin`, so such a GET must not change anything. A page's WebSocket
    // always sends `Origin`.
    let writes = matches!(kind, Some(Kind::Command | Kind::Handler));
    let is_get = parts.method == Method::GET && !handshake::is_requested(parts);
    if is_get && writes && !sites.iter().all(|site| matches!(*site, "same-origin" | "none")) {
        return Err("a GET from another page may not change anything: use POST".into());
    }
    Ok(())
}

fn sites(headers: &HeaderMap) -> Vec<&str> {
    headers.get_all(SEC_FETCH_SITE).iter().map(|site| site.to_str().unwrap_or_default()).collect()
}

/// Returns whether a host is loopback, such as `localhost`, `127.0.0.1` or `[::1]`, with or without a port.
/// `NAME.localhost` is not among them, because the pages of apps run there.
fn is_loopback(host: &str) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    // Reject `user@host`, in which the first part could disguise the real host.
    if host.contains('@') {
        return false;
    }
    let name = authority.host();
    let bare = name.trim_start_matches('[').trim_end_matches(']');
    name.eq_ignore_ascii_case("localhost")
        || bare.parse::<Ipv4Addr>().is_ok_and(|ip| ip.is_loopback())
        || bare.parse::<Ipv6Addr>().is_ok_and(|ip| IpAddr::V6(ip).to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_hosts_count_as_this_machine() {
        for own in
            ["localhost", "LOCALHOST:8080", "127.0.0.1", "127.8.9.1:1", "[::1]", "[::1]:8080", "[::ffff:127.0.0.1]:1"]
        {
            assert!(is_loopback(own), "{own}");
        }
        for foreign in [
            "",
            "evil.com",
            "localhost.evil.com",
            "app.localhost:8080",
            "127.0.0.1.evil.com",
            "10.0.0.1",
            "[::2]",
            "localhost@evil.com",
            "evil@localhost",
            "a b",
        ] {
            assert!(!is_loopback(foreign), "{foreign}");
        }
    }
}
