//! Connects to a node by its URL, through a [tunnel](crate::tunnel).

use super::{CONNECT_TIMEOUT, dial, is_loopback};
use crate::tls::{self, Tls};
use crate::tunnel::Transport;
use crate::{Error, tunnel};
use futures::future::{FutureExt, select_ok};
use std::io;
use std::time::Duration;
use tokio::io::DuplexStream;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::handshake::client::Request;
use tokio_tungstenite::tungstenite::http::{HeaderValue, Uri, header};
use tokio_tungstenite::{client_async, tungstenite};

/// How long only the proxy is tried.
const PROXY_HEAD_START: Duration = Duration::from_secs(1);
/// A direct attempt ends this much before the time limit, so that the proxy's refusal can still be reported.
const REPORT_MARGIN: Duration = Duration::from_millis(100);

/// Returns whether an address is a URL, and not the `HOST:PORT` of an RPC listener.
pub fn is_url(address: &str) -> bool {
    address.contains("://")
}

/// Where a URL leads, and the request that opens the tunnel there.
pub struct Target {
    host: String,
    port: u16,
    is_secure: bool,
    request: Request,
}

impl Target {
    pub fn parse(url: &str, token: &str) -> Result<Target, Error> {
        // The error does not quote the URL, which may hold a password.
        let invalid = || Error::Unsendable("a node's URL has the form https://HOST or https://HOST:PORT".into());
        let uri: Uri = url.trim().parse().map_err(|_| invalid())?;
        let authority = uri.authority().filter(|_| !url.contains(['@', '?', '#'])).ok_or_else(invalid)?;
        let (is_secure, default_port) = match uri.scheme_str() {
            Some("https") => (true, 443),
            Some("http") => (false, 80),
            _ => return Err(invalid()),
        };
        let host = authority.host();
        let port = if host == authority.as_str() { default_port } else { authority.port_u16().ok_or_else(invalid)? };
        if !is_secure && !is_loopback(&format!("{host}:{port}")) {
            return Err(Error::Unsendable(format!("{url} would send the token unencrypted: use https://")));
        }
        let address = format!("ws://{authority}{}{}", uri.path().trim_end_matches('/'), tunnel::PATH);
        let mut request = address.into_client_request().map_err(|_| invalid())?;
        if !token.is_empty() {
            let value = HeaderValue::try_from(format!("Bearer {token}")).ok().filter(|_| token.is_ascii());
            let value = value.ok_or_else(|| Error::Unsendable("the token has characters that no token has".into()))?;
            request.headers_mut().insert(header::AUTHORIZATION, value);
        }
        Ok(Target { host: host.into(), port, is_secure, request })
    }

    /// Prefers the proxy, if there is one. A node that it cannot reach is called directly.
    pub async fn connect(self, tls: Option<&Tls>) -> io::Result<DuplexStream> {
        let server = format!("{}:{}", self.host, self.port);
        let direct = async { self.open(tls, dial(&server).await?).await }.boxed();
        let proxy = tunnel::PROXY.get().filter(|_| !is_loopback(&server));
        let Some(opening) = proxy.and_then(|open| open(server.clone())) else { return direct.await };
        let mut proxied = async { self.open(tls, opening.await?).await }.boxed();
        let report_at = Instant::now() + CONNECT_TIMEOUT - REPORT_MARGIN;
        match timeout(PROXY_HEAD_START, &mut proxied).await {
            Ok(Ok(stream)) => Ok(stream),
            Ok(Err(refusal)) => {
                let opened = timeout_at(report_at, direct).await.unwrap_or_else(|late| Err(late.into()));
                opened.map_err(|why| io::Error::other(format!("through HTTPS_PROXY: {refusal}; directly: {why}")))
            }
            Err(_) => select_ok([proxied, direct]).await.map(|(stream, _)| stream),
        }
    }

    async fn open(&self, tls: Option<&Tls>, stream: impl Transport) -> io::Result<DuplexStream> {
        match self.is_secure {
            true => upgrade(self.request.clone(), tls::https(tls, &self.host, stream).await?).await,
            false => upgrade(self.request.clone(), stream).await,
        }
    }
}

async fn upgrade(request: Request, stream: impl Transport) -> io::Result<DuplexStream> {
    let (socket, _) = client_async(request, stream).await.map_err(|error| match error {
        tungstenite::Error::Http(response) => {
            io::Error::other(format!("it answered {} instead of opening a WebSocket", response.status()))
        }
        other => io::Error::other(other),
    })?;
    let (stream, copy) = tunnel::open(socket);
    tokio::spawn(copy);
    Ok(stream)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_the_host_the_port_and_the_path_of_a_proxy() {
        for (url, expected) in [
            ("https://api.example.net", ("api.example.net", 443, "/v1/_/rpc")),
            ("HTTPS://api.example.net:8443/\r", ("api.example.net", 8443, "/v1/_/rpc")),
            ("http://[::1]/commons/", ("[::1]", 80, "/commons/v1/_/rpc")),
        ] {
            let target = Target::parse(url, "cmn_1").unwrap();
            assert_eq!((target.host.as_str(), target.port, target.request.uri().path()), expected);
        }
    }

    #[test]
    fn a_url_that_could_expose_the_token_is_refused() {
        for (url, expected) in [
            ("http://api.example.net", "unencrypted"),
            ("http://localhost.example.net:80", "unencrypted"),
            ("http://localhost@example.net", "has the form"),
            ("https://example.net:99999", "has the form"),
            ("ftp://example.net", "has the form"),
        ] {
            assert!(Target::parse(url, "cmn_1").is_err_and(|error| error.to_string().contains(expected)), "{url}");
        }
    }
}
