//! Sends one HTTP/1.1 request over a new connection, plain or TLS. A connection never carries a second request.

use super::Client;
use http_body_util::{BodyExt, Full};
use hyper::body::{Body, Bytes, Incoming};
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderName, HeaderValue, LOCATION, USER_AGENT};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use sdk::fetch::{ANSWER_TOO_LARGE, BAD_ANSWER, BAD_FETCH, Fetch, Fetched, Host, TLS_FAILED, UNREACHABLE, Url};
use sdk::{Error, Result};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::rustls::pki_types::ServerName;
use wire::error::Outcome;

/// For each address of a name.
const CONNECT: Duration = Duration::from_secs(2);
/// Of those a name has, so many are tried.
const ADDRESSES_TRIED: usize = 4;
/// What an answer's head may take.
const HEAD_BYTES_MAX: usize = 64 << 10;

/// What came back.
pub(super) enum HopOutcome {
    Answer(Fetched),
    /// Look there, says a server.
    Elsewhere {
        status: u16,
        location: String,
    },
}

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// Connects to one of the addresses, which are checked, and to nothing else.
pub(super) async fn dial(url: &Url, checked: &[SocketAddr]) -> Result<TcpStream> {
    let mut last = None;
    for address in checked.iter().take(ADDRESSES_TRIED) {
        match tokio::time::timeout(CONNECT, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                let _ = stream.set_nodelay(true);
                return Ok(stream);
            }
            Ok(Err(why)) => last = Some(why.to_string()),
            Err(_) => last = Some(format!("no connection within {} s", CONNECT.as_secs())),
        }
    }
    Err(UNREACHABLE.refuse(format!("{}: {}", url.host, last.unwrap_or_default())))
}

impl Client {
    /// Under TLS if the URL says so.
    pub(super) async fn secure(&self, url: &Url, stream: TcpStream) -> Result<Box<dyn Stream>> {
        if !url.https {
            return Ok(Box::new(stream));
        }
        let failed = |why: String| TLS_FAILED.refuse(format!("{}: {why}", url.host));
        let name = match &url.host {
            Host::Name(name) => ServerName::try_from(name.trim_end_matches('.').to_string()),
            Host::Address(address) => Ok(ServerName::from(*address)),
        };
        let name = name.map_err(|why| failed(why.to_string()))?;
        let stream = self.tls.connect(name, stream).await.map_err(|why| failed(why.to_string()))?;
        Ok(Box::new(stream))
    }
}

/// `sent` is raised before the first byte of the request leaves.
pub(super) async fn exchange(
    fetch: &Fetch,
    url: &Url,
    stream: Box<dyn Stream>,
    agent: &'static str,
    sent: &AtomicBool,
) -> Result<HopOutcome> {
    let request = request(fetch, url, agent)?;
    let mut http = http1::Builder::new();
    http.max_buf_size(HEAD_BYTES_MAX);
    let (mut sender, connection) = http.handshake(TokioIo::new(stream)).await.map_err(|why| broken(url, &why))?;
    let asking = async move {
        sent.store(true, Ordering::Relaxed);
        let response = sender.send_request(request).await.map_err(|why| broken(url, &why))?;
        hear(response, fetch, url).await
    };
    // Nothing is spawned: whoever drops this call drops its connection.
    tokio::pin!(asking);
    tokio::select! {
        biased;
        outcome = &mut asking => outcome,
        // It ends first when the server closes it behind the answer; what is read by then is still to be taken.
        _ = connection => asking.await,
    }
}

fn request(fetch: &Fetch, url: &Url, agent: &'static str) -> Result<Request<Full<Bytes>>> {
    let bad = |why: String| BAD_FETCH.refuse(why);
    let mut request = Request::new(Full::new(Bytes::from(fetch.body.clone())));
    *request.method_mut() = fetch.method.name().parse().map_err(|_| bad("method".into()))?;
    *request.uri_mut() = url.path.parse().map_err(|why| bad(format!("url: {why}")))?;
    let headers = request.headers_mut();
    let host = HeaderValue::from_str(&url.authority()).map_err(|why| bad(format!("url: {why}")))?;
    headers.insert(HOST, host);
    headers.insert(USER_AGENT, HeaderValue::from_static(agent));
    for (name, value) in &fetch.headers {
        let name: HeaderName = name.parse().map_err(|_| bad(format!("headers: {name}")))?;
        let value = HeaderValue::from_str(value).map_err(|_| bad(format!("headers: {name}")))?;
        if name == USER_AGENT {
            headers.remove(&name);
        }
        headers.append(name, value);
    }
    Ok(request)
}

async fn hear(response: Response<Incoming>, fetch: &Fetch, url: &Url) -> Result<HopOutcome> {
    let (head, mut body) = response.into_parts();
    let status = head.status.as_u16();
    if let Some(location) = head.headers.get(LOCATION).filter(|_| matches!(status, 301..=303 | 307 | 308)) {
        return Ok(HopOutcome::Elsewhere {
            status,
            location: String::from_utf8_lossy(location.as_bytes()).into_owned(),
        });
    }
    let too_large = || ran(ANSWER_TOO_LARGE.refuse(format!("{}: more than {} bytes", url.host, fetch.max_body)));
    if body.size_hint().lower() > fetch.max_body as u64 {
        return Err(too_large());
    }
    let mut read = Vec::new();
    while let Some(frame) = body.frame().await {
        // Trailers are ignored.
        let Ok(piece) = frame.map_err(|why| broken(url, &why))?.into_data() else { continue };
        if read.len() + piece.len() > fetch.max_body {
            return Err(too_large());
        }
        read.extend_from_slice(&piece);
    }
    let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    let headers = head.headers.iter().map(|(name, value)| (name.to_string(), text(value))).collect();
    Ok(HopOutcome::Answer(Fetched { status, headers, body: read, url: url.to_string() }))
}

fn broken(url: &Url, why: &hyper::Error) -> Error {
    ran(BAD_ANSWER.refuse(format!("{}: {why}", url.host)))
}

/// The request may have arrived and done what it does.
fn ran(error: Error) -> Error {
    error.with_outcome(Outcome::Unknown)
}
