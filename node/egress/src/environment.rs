//! The proxy that `HTTPS_PROXY` and `NO_PROXY` choose for the CLI. A node ignores these variables.

use crate::proxy::{HostList, Proxy};
use crate::stream::Stream;
use sdk::fetch::Url;
use std::io;
use tokio::net::TcpStream;

/// As in curl, the name in lower case takes precedence.
fn variable(name: &str) -> Option<String> {
    [name.to_ascii_lowercase(), name.into()]
        .iter()
        .find_map(|name| std::env::var(name).ok().filter(|it| !it.is_empty()))
}

/// Opens a tunnel to `server`, which is `HOST:PORT`. Returns `None` if the environment names no proxy for it.
pub fn through_https_proxy(server: String) -> Option<impl Future<Output = io::Result<Box<dyn Stream>>>> {
    let proxy = variable("HTTPS_PROXY")?;
    let url = Url::parse(&format!("https://{server}")).ok()?;
    (!is_exempt(&variable("NO_PROXY").unwrap_or_default(), &url)).then(|| open(proxy, server))
}

/// Many programs share the list, so an entry in an unknown form is skipped.
fn is_exempt(list: &str, url: &Url) -> bool {
    let port = format!(":{}", url.port);
    let entries = list.split([',', ' ']).map(|entry| entry.strip_suffix(&port).unwrap_or(entry));
    entries.filter_map(|entry| HostList::parse(entry).ok()).any(|hosts| hosts.matches(&url.host))
}

async fn open(proxy: String, server: String) -> io::Result<Box<dyn Stream>> {
    let proxy = if proxy.contains("://") { proxy } else { format!("http://{proxy}") };
    let proxy = Proxy::parse(&proxy).map_err(io::Error::other)?;
    if proxy.url.https {
        return Err(io::Error::other("the proxy's URL must start with http://"));
    }
    let host = proxy.url.host.to_string();
    let stream = TcpStream::connect((host.trim_matches(['[', ']']), proxy.url.port)).await?;
    stream.set_nodelay(true)?;
    proxy.tunnel(Box::new(stream), &server).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_may_have_a_port_and_unknown_entries_are_skipped() {
        let url = Url::parse("https://api.corp.test:8443").unwrap();
        for (list, expected) in
            [("", false), ("<local>, .corp.test", true), ("corp.test:8443", true), ("corp.test:1", false)]
        {
            assert_eq!(is_exempt(list, &url), expected, "{list}");
        }
    }
}
