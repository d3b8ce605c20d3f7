//! Finds the address of the client behind the proxies that the operator trusts.
//!
//! Each proxy appends the address that connected to it to `X-Forwarded-For`, and a client can put anything before that.
//! The list is therefore read from its end, and only as far as trusted proxies have written it.

use axum::http::HeaderMap;
use ipnet::IpNet;
use std::net::{IpAddr, SocketAddr};

/// The peer's address. It is stored in the `extensions` of each request that goes through an axum router.
#[derive(Clone, Copy, Debug)]
pub struct Peer(pub SocketAddr);

/// Parses a trusted proxy: an address such as `10.0.0.5`, or a network such as `10.0.0.0/8`.
pub fn parse_proxy(text: &str) -> Result<IpNet, String> {
    let text = text.trim();
    let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(|address| address.to_canonical().into()));
    network.map_err(|_| "expected an address such as 10.0.0.5, or a network such as 10.0.0.0/8".into())
}

/// Returns the client's address. If a proxy's entry is missing or malformed, that proxy counts as the client.
pub fn of(peer: IpAddr, headers: &HeaderMap, trusted: &[IpNet]) -> IpAddr {
    let mut client = peer.to_canonical();
    if trusted.is_empty() {
        return client;
    }
    let lines = headers.get_all("x-forwarded-for").into_iter();
    let mut entries = lines.rev().flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
    while trusted.iter().any(|network| network.contains(&client))
        && let Some(previous) = entries.next().and_then(parse_entry)
    {
        client = previous.to_canonical();
    }
    client
}

/// Some load balancers append the client's port.
fn parse_entry(entry: &[u8]) -> Option<IpAddr> {
    let entry = std::str::from_utf8(entry).ok()?.trim();
    entry.parse().ok().or_else(|| entry.parse::<SocketAddr>().ok().map(|address| address.ip()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    #[test]
    fn only_entries_from_trusted_proxies_are_used() {
        let trusted = ["10.0.0.0/8", " ::1"].map(|proxy| parse_proxy(proxy).unwrap());
        for (peer, lines, client) in [
            ("192.0.2.1", &["198.51.100.7"][..], "192.0.2.1"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("10.0.0.1", &["198.51.100.7"], "198.51.100.7"),
            ("::ffff:10.0.0.1", &["10.9.9.9, 198.51.100.7 ,10.0.0.2"], "198.51.100.7"),
            ("::1", &["192.0.2.9", "198.51.100.7:4711"], "198.51.100.7"),
            ("::1", &["é, [2001:db8::1]:4711"], "2001:db8::1"),
            ("10.0.0.1", &["192.0.2.9, unknown, 10.0.0.2"], "10.0.0.2"),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append("x-forwarded-for", HeaderValue::from_bytes(line.as_bytes()).unwrap());
            }
            assert_eq!(of(peer.parse().unwrap(), &headers, &trusted).to_string(), client, "{peer} {lines:?}");
        }
        assert!(parse_proxy("proxy.example.com").is_err() && parse_proxy("10.0.0.0/33").is_err());
    }
}
