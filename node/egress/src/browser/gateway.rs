//! The SOCKS5 proxy (RFC 1928) through which one browser reaches the network. The browser passes host names unresolved,
//! and the proxy checks each one like any other address that a caller has chosen. Only TCP is relayed.

use crate::dial::Target;
use crate::permits::lock;
use crate::{Client, Stream};
use sdk::fetch::{ChosenBy, Host};
use sdk::{Error, Result};
use service_support_network::address;
use service_support_network::browser::PAGE_FAILED;
use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};

/// The most bytes that one page may send and receive.
const PAGE_BYTES_MAX: usize = 30 << 20;
/// The most open connections of one page. They do not count against the limits on concurrent outbound calls, since a
/// browser keeps idle connections open.
const CONNECTIONS_MAX: usize = 128;
const FAILURES_KEPT: usize = 256;

const VERSION: u8 = 5;
const NO_AUTHENTICATION: u8 = 0;
const CONNECT: u8 = 1;
const DOMAIN_NAME: u8 = 3;
const SUCCEEDED: u8 = 0;
const NOT_ALLOWED: u8 = 2;

/// A running proxy. Dropping it closes the listener and all connections.
pub(super) struct Gateway {
    port: u16,
    page: Arc<Page>,
    listener: AbortHandle,
}

struct Page {
    client: Client,
    bytes: AtomicUsize,
    /// SOCKS cannot tell the browser why a connection failed, so the reason is kept here.
    failures: Mutex<BTreeMap<(Host, u16), Error>>,
}

impl Gateway {
    pub(super) async fn start(client: Client) -> io::Result<Gateway> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let page = Arc::new(Page { client, bytes: AtomicUsize::new(0), failures: Mutex::default() });
        let (port, shared) = (listener.local_addr()?.port(), page.clone());
        let accept = async move {
            let mut connections = JoinSet::new();
            while let Ok((browser, _)) = listener.accept().await {
                while connections.try_join_next().is_some() {}
                if connections.len() < CONNECTIONS_MAX {
                    connections.spawn(shared.clone().serve(browser));
                }
            }
        };
        Ok(Gateway { port, page, listener: tokio::spawn(accept).abort_handle() })
    }

    pub(super) fn port(&self) -> u16 {
        self.port
    }

    /// Returns why the server of this URL could not be reached, if that is known.
    pub(super) fn failure(&self, url: &str) -> Option<Error> {
        let url = address::strict(&address::web_url(url).ok()?).ok()?;
        let error = lock(&self.page.failures).remove(&(url.host, url.port))?;
        Some(if error.code == 502 { PAGE_FAILED.refuse(error.detail) } else { error })
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.listener.abort();
    }
}

impl Page {
    async fn serve(self: Arc<Page>, mut browser: TcpStream) -> io::Result<()> {
        browser.set_nodelay(true)?;
        let (host, port) = handshake(&mut browser).await?;
        let server = self.connect(&host, port).await;
        let status = if server.is_ok() { SUCCEEDED } else { NOT_ALLOWED };
        let server = server.map_err(|error| {
            let mut failures = lock(&self.failures);
            if failures.len() < FAILURES_KEPT {
                failures.insert((host, port), error);
            }
        });
        // The reply ends with the address that was bound, which browsers ignore.
        browser.write_all(&[VERSION, status, 0, 1, 0, 0, 0, 0, 0, 0]).await?;
        let Ok(server) = server else { return Ok(()) };
        let ((from_browser, to_browser), (from_server, to_server)) = (browser.split(), tokio::io::split(server));
        tokio::try_join!(self.relay(from_browser, to_server), self.relay(from_server, to_browser)).map(drop)
    }

    async fn connect(&self, host: &Host, port: u16) -> Result<Box<dyn Stream>> {
        let (target, config) =
            (Target { host, port, chosen_by: ChosenBy::Caller }, self.client.configs.current().await?);
        self.client.reach_server(&config, target, config.proxy_for(host)).await.map_err(|error| error.at(host))
    }

    async fn relay(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        let mut buffer = vec![0; 16 << 10];
        loop {
            let length = from.read(&mut buffer).await?;
            if length == 0 {
                return to.shutdown().await;
            }
            if self.bytes.fetch_add(length, Ordering::Relaxed) + length > PAGE_BYTES_MAX {
                return Err(io::Error::other("the page is too large"));
            }
            to.write_all(&buffer[..length]).await?;
            to.flush().await?;
        }
    }
}

/// Reads the SOCKS greeting and request. Chromium sends every host as a domain name, even an IP address.
async fn handshake(browser: &mut TcpStream) -> io::Result<(Host, u16)> {
    let unsupported = || io::Error::other("not a SOCKS5 request for a TCP connection");
    if browser.read_u8().await? != VERSION || !sized(browser).await?.contains(&NO_AUTHENTICATION) {
        return Err(unsupported());
    }
    browser.write_all(&[VERSION, NO_AUTHENTICATION]).await?;
    if browser.read_u32().await?.to_be_bytes() != [VERSION, CONNECT, 0, DOMAIN_NAME] {
        return Err(unsupported());
    }
    let (host, _) =
        address::host_and_port(&String::from_utf8_lossy(&sized(browser).await?)).map_err(io::Error::other)?;
    Ok((host, browser.read_u16().await?))
}

/// Reads a one-byte length, and then that many bytes.
async fn sized(browser: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; browser.read_u8().await?.into()];
    browser.read_exact(&mut bytes).await?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Reach;
    use crate::tests::options::Node;

    /// Asks a gateway for a connection to a listener of the test, and returns the status of its reply.
    async fn request(gateway: &Gateway, listener: &TcpListener) -> (TcpStream, u8) {
        let mut browser = TcpStream::connect((Ipv4Addr::LOCALHOST, gateway.port())).await.unwrap();
        let port = listener.local_addr().unwrap().port().to_be_bytes();
        browser.write_all(&[&b"\x05\x01\x00\x05\x01\x00\x03\x08one.test"[..], &port].concat()).await.unwrap();
        let mut replies = [0; 12];
        browser.read_exact(&mut replies).await.unwrap();
        (browser, replies[3])
    }

    #[tokio::test]
    async fn a_forbidden_address_is_refused_and_the_reason_is_recorded() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let gateway = Gateway::start(Node::new(Reach::Public).client).await.unwrap();
        assert_eq!(request(&gateway, &listener).await.1, NOT_ALLOWED);
        let url = format!("http://one.test:{}/", listener.local_addr().unwrap().port());
        assert_eq!(gateway.failure(&url).unwrap().reason, "forbidden_address");
    }

    #[tokio::test]
    async fn an_endless_download_is_cut_off() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let gateway = Gateway::start(Node::new(Reach::Private).client).await.unwrap();
        let (mut browser, status) = request(&gateway, &listener).await;
        let mut server = listener.accept().await.unwrap().0;
        tokio::spawn(async move { while server.write_all(&[0; 64 << 10]).await.is_ok() {} });
        let received = tokio::io::copy(&mut browser, &mut tokio::io::sink()).await.unwrap() as usize;
        assert!(
            status == SUCCEEDED && (PAGE_BYTES_MAX - (16 << 10)..=PAGE_BYTES_MAX).contains(&received),
            "{received}"
        );
    }
}
