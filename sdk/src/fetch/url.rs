//! A strict parser for HTTP URLs. It refuses any URL that two parsers could read differently.

use super::Policy;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::fmt;

/// A parsed `http` or `https` URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Url {
    pub https: bool,
    pub host: Host,
    pub port: u16,
    /// The path and query, starting with `/`. The fragment is removed, because it is never sent.
    pub path: String,
}

/// The host of a URL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    /// A domain name in lower case.
    Name(String),
    Address(IpAddr),
}

impl Url {
    /// Parses an absolute URL. The error says what is wrong with it.
    pub fn parse(text: &str) -> Result<Url, String> {
        Url::parse_with(Policy::Service, text)
    }

    pub(super) fn parse_with(policy: Policy, text: &str) -> Result<Url, String> {
        if text.len() > policy.url_max() {
            return Err(format!("has more than {} bytes", policy.url_max()));
        }
        // The URL standard leaves backslashes and backticks in a query, where they cannot affect the host.
        let strict_until = text.find(['?', '#']).filter(|_| policy == Policy::Script).unwrap_or(text.len());
        let is_refused = |&(at, c): &(usize, char)| match c {
            '\\' | '`' => at < strict_until,
            '<' | '>' | '"' => true,
            _ => !c.is_ascii_graphic(),
        };
        if let Some((_, c)) = text.char_indices().find(is_refused) {
            return Err(format!("{c:?} must be percent-encoded (a host name must use punycode)"));
        }
        let (scheme, rest) = text.split_once("://").ok_or("must begin with http:// or https://")?;
        let https = match scheme.to_ascii_lowercase().as_str() {
            "http" => false,
            "https" => true,
            _ => return Err("must begin with http:// or https://".into()),
        };
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        if authority.contains('@') {
            return Err("must not contain credentials".into());
        }
        let (host, port) = match authority.strip_prefix('[') {
            Some(literal) => {
                let (address, port) = literal.split_once(']').ok_or("the host's ] is missing")?;
                let address: Ipv6Addr = address.parse().map_err(|_| format!("[{address}] is not an IPv6 address"))?;
                (Host::Address(address.into()), port)
            }
            None => {
                let (name, port) = authority.split_at(authority.find(':').unwrap_or(authority.len()));
                (host(name)?, port)
            }
        };
        let port = match port.strip_prefix(':') {
            None if !port.is_empty() => return Err(format!("{port:?} after the host is not a port")),
            None | Some("") => Url::usual_port(https),
            Some(digits) if digits.bytes().all(|c| c.is_ascii_digit()) => {
                let port = digits.parse().ok().filter(|port| *port > 0);
                port.ok_or(format!("port {digits} is not within 1-65535"))?
            }
            Some(other) => return Err(format!("{other:?} is not a port")),
        };
        let path = path.split_once('#').map_or(path, |(path, _)| path);
        let path = if path.starts_with('/') { path.to_string() } else { format!("/{path}") };
        Ok(Url { https, host, port, path })
    }

    /// Resolves a reference, such as a `Location` header, against this URL.
    pub fn join(&self, reference: &str) -> Result<Url, String> {
        self.join_with(Policy::Service, reference)
    }

    pub(super) fn join_with(&self, policy: Policy, reference: &str) -> Result<Url, String> {
        let mut clean = String::new();
        for c in reference.trim().chars() {
            match c {
                '\0'..='\x1f' | '\x7f' => return Err("holds a control character".into()),
                '!'..='~' if policy == Policy::Service || !matches!(c, '<' | '>' | '"' | '`') => clean.push(c),
                _ => c.encode_utf8(&mut [0; 4]).bytes().for_each(|byte| clean += &format!("%{byte:02X}")),
            }
        }
        let scheme = if self.https { "https" } else { "http" };
        let base = format!("{scheme}://{}", self.authority());
        let own = self.path.split_once('?').map_or(self.path.as_str(), |(path, _)| path);
        let folder = own.rsplit_once('/').map_or("", |(folder, _)| folder);
        let begins_with_scheme = clean.find([':', '/', '?', '#']).is_some_and(|at| clean[at..].starts_with(':'));
        let absolute = match clean.chars().next() {
            _ if begins_with_scheme => clean,
            _ if clean.starts_with("//") => format!("{scheme}:{clean}"),
            None | Some('#') => format!("{base}{}", self.path),
            Some('?') => format!("{base}{own}{clean}"),
            Some('/') => format!("{base}{}", without_dots(&clean)),
            Some(_) => format!("{base}{}", without_dots(&format!("{folder}/{clean}"))),
        };
        Url::parse_with(policy, &absolute)
    }

    /// Returns the host and port in the form of a `Host` header.
    pub fn authority(&self) -> String {
        if self.port == Url::usual_port(self.https) {
            self.host.to_string()
        } else {
            format!("{}:{}", self.host, self.port)
        }
    }

    /// Returns whether both URLs have the same scheme, host and port.
    pub fn is_same_server(&self, other: &Url) -> bool {
        (self.https, &self.host, self.port) == (other.https, &other.host, other.port)
    }

    fn usual_port(https: bool) -> u16 {
        if https { 443 } else { 80 }
    }
}

fn host(name: &str) -> Result<Host, String> {
    if let Ok(address) = name.parse::<Ipv4Addr>() {
        return Ok(Host::Address(address.into()));
    }
    let last = name.strip_suffix('.').unwrap_or(name).rsplit('.').next().unwrap_or_default();
    // Some resolvers read hosts such as 127.1, 0x7f.1 and 2130706433 as IP addresses, and they disagree on how.
    if last.bytes().all(|c| c.is_ascii_digit()) || last.starts_with("0x") || last.starts_with("0X") {
        return Err(format!("{name:?} is not a valid host; write an IPv4 address as in 192.0.2.1"));
    }
    let fits = |c: u8| c.is_ascii_alphanumeric() || matches!(c, b'-' | b'_' | b'.');
    if name.len() > 253 || !name.bytes().all(fits) || name.starts_with('.') || name.contains("..") {
        return Err(format!("{name:?} is not a valid host"));
    }
    Ok(Host::Name(name.to_ascii_lowercase()))
}

/// Resolves dot segments, so that `/a/./b/../c` becomes `/a/c`. The query is left unchanged.
fn without_dots(path: &str) -> String {
    let (path, query) = path.split_at(path.find('?').unwrap_or(path.len()));
    let mut kept = vec![];
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => _ = kept.pop(),
            _ => kept.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        kept.push("");
    }
    format!("/{}{query}", kept.join("/"))
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Host::Name(name) => f.write_str(name),
            Host::Address(IpAddr::V4(address)) => address.fmt(f),
            Host::Address(IpAddr::V6(address)) => write!(f, "[{address}]"),
        }
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}{}", if self.https { "https" } else { "http" }, self.authority(), self.path)
    }
}
