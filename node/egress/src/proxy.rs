//! HTTP proxies. Every connection through a proxy is a `CONNECT` tunnel, even for plain HTTP. Only a tunnel lets the
//! client choose the IP address that it has checked while the request still carries the host name.

use crate::stream::Stream;
use base64::prelude::{BASE64_STANDARD, Engine};
use ipnet::IpNet;
use percent_encoding::percent_decode_str;
use sdk::fetch::{Host, Url};
use std::io;
use std::net::IpAddr;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

/// The most bytes in a proxy's reply to `CONNECT`.
const REPLY_BYTES_MAX: u64 = 16 << 10;

/// A proxy with its credentials. It has no `Debug`, so that they cannot be logged.
pub(crate) struct Proxy {
    pub url: Url,
    authorization: Option<String>,
}

impl Proxy {
    /// Parses `http://[USER:PASSWORD@]HOST[:PORT]`. The error repeats no part of the text, which is secret.
    pub(crate) fn parse(text: &str) -> Result<Proxy, String> {
        let invalid = || "expected a proxy such as http://HOST:PORT or http://USER:PASSWORD@HOST:PORT".to_string();
        let (scheme, rest) = text.split_once("://").ok_or_else(invalid)?;
        let (credentials, server) = rest.rsplit_once('@').map_or((None, rest), |(left, right)| (Some(left), right));
        let url = Url::parse(&format!("{scheme}://{server}")).ok().filter(|url| url.path == "/").ok_or_else(invalid)?;
        let basic = |credentials: &str| {
            let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
            let decoded: Vec<u8> = percent_decode_str(user).chain(*b":").chain(percent_decode_str(password)).collect();
            format!("Basic {}", BASE64_STANDARD.encode(decoded))
        };
        Ok(Proxy { url, authorization: credentials.map(basic) })
    }

    /// Parses the proxy of one request. `authorization` takes the place of credentials in the URL.
    pub(crate) fn with_authorization(url: &str, authorization: Option<&str>) -> Result<Proxy, String> {
        if authorization.is_some_and(|value| !value.bytes().all(|byte| matches!(byte, b' '..=b'~'))) {
            return Err("the proxy's credentials may hold only printable ASCII".into());
        }
        let proxy = Proxy::parse(url)?;
        Ok(Proxy { authorization: authorization.map(String::from).or(proxy.authorization), ..proxy })
    }

    /// Asks the proxy at the other end of `stream` for a tunnel to `target`, which is `host:port`.
    pub(crate) async fn tunnel(&self, stream: Box<dyn Stream>, target: &str) -> io::Result<Box<dyn Stream>> {
        let authorization = self.authorization.as_ref().map(|value| format!("Proxy-Authorization: {value}\r\n"));
        let request =
            format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{}\r\n", authorization.unwrap_or_default());
        // The buffer stays with the stream, because the target's greeting may arrive together with the proxy's reply.
        let mut stream = BufReader::new(stream);
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        let (mut reply, mut head) = ((&mut stream).take(REPLY_BYTES_MAX), vec![]);
        while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
            if reply.read_until(b'\n', &mut head).await? == 0 {
                return Err(io::Error::other("the proxy sent an incomplete reply"));
            }
        }
        let head = String::from_utf8_lossy(&head);
        match head.strip_prefix("HTTP/1.").and_then(|rest| rest.split_whitespace().nth(1)?.parse::<u16>().ok()) {
            Some(200..300) => Ok(Box::new(stream)),
            Some(401 | 407) => Err(io::Error::other("the proxy rejected this cluster's credentials")),
            Some(status) => Err(io::Error::other(format!("the proxy answered CONNECT with status {status}"))),
            None => Err(io::Error::other("the proxy's reply is not HTTP")),
        }
    }
}

/// A list of hosts, such as those that are called without the cluster's proxy.
#[derive(Default)]
pub(crate) struct HostList {
    has_all: bool,
    domains: Vec<String>,
    ranges: Vec<IpNet>,
}

impl HostList {
    /// Parses a list in the usual form of the `NO_PROXY` variable.
    pub(crate) fn parse(list: &str) -> Result<HostList, String> {
        let mut bypass = HostList::default();
        for entry in list.split(|c: char| c == ',' || c.is_whitespace()).filter(|entry| !entry.is_empty()) {
            let address = entry.trim_matches(['[', ']']).parse::<IpAddr>().ok().map(IpNet::from);
            let domain = entry.trim_start_matches("*.").trim_matches('.').to_ascii_lowercase();
            if entry == "*" {
                bypass.has_all = true;
            } else if let Some(range) = address.or_else(|| entry.parse().ok()) {
                bypass.ranges.push(range);
            } else if Url::parse(&format!("http://{domain}")).is_ok_and(|url| url.host.to_string() == domain) {
                bypass.domains.push(domain);
            } else {
                return Err(format!("{entry:?} is not a domain, an address or a range such as 10.0.0.0/8"));
            }
        }
        Ok(bypass)
    }

    /// Returns whether the host is in the list. A name is not resolved, so ranges match only literal addresses.
    pub(crate) fn matches(&self, host: &Host) -> bool {
        let is_within = |name: &str, domain: &str| {
            name.trim_end_matches('.').strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        };
        self.has_all
            || match host {
                Host::Name(name) => self.domains.iter().any(|domain| is_within(name, domain)),
                Host::Address(address) => self.ranges.iter().any(|range| range.contains(&address.to_canonical())),
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bypass_list_matches_domains_and_ranges() {
        let bypass = HostList::parse("Corp.Test, .lan.test,*.a.test 10.0.0.0/8,\n[::1]").unwrap();
        let matches = |host: &&str| bypass.matches(&Url::parse(&format!("http://{host}/")).unwrap().host);
        assert!(["corp.test", "x.corp.test.", "lan.test", "b.a.test", "10.1.2.3", "[::1]"].iter().all(matches));
        assert!(!["notcorp.test", "corp.test.evil.test", "11.0.0.1", "[::2]"].iter().any(matches));
        for invalid in ["a.test:80", "http://a.test", "10.0.0.0/33"] {
            assert!(HostList::parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn credentials_are_decoded_and_never_repeated_in_an_error() {
        let proxy = Proxy::parse("http://ann:p%40ss@proxy.test:3128/").unwrap();
        assert_eq!((proxy.url.port, proxy.authorization.as_deref()), (3128, Some("Basic YW5uOnBAc3M=")));
        for invalid in ["ann:hunter2@proxy.test", "socks5://ann:hunter2@proxy.test", "http://ann:hunter2"] {
            assert!(Proxy::parse(invalid).is_err_and(|why| !why.contains("hunter2")), "{invalid}");
        }
        assert!(Proxy::with_authorization("http://proxy.test", Some("a\r\nX: b")).is_err());
    }
}
