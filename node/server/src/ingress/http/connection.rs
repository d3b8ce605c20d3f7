//! Accepts HTTP connections, limits their number and idle time, and drains them at shutdown.

use super::charged_body::ChargedBody;
use super::client_address::Peer;
use super::connection_guard::ConnectionGuard;
use super::middleware::{Client, Middleware};
use super::public::OverTls;
use super::timeout_stream::TimeoutStream;
use super::tls::Tls;
use crate::ingress::DRAIN;
use crate::log_throttle::LogThrottle;
use crate::send_budget::{Backlog, limit_unsent};
use crate::shutdown::Stop;
use axum::response::Response;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::GracefulShutdown;
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep_until, timeout};
use tokio_rustls::TlsAcceptor;

/// The limits of the HTTP listener.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub connections: usize,
    /// The number of excess connections that can be sent an error response concurrently. Further connections are closed
    /// without a response.
    pub refusals: usize,
    /// The time limit from connecting to the end of the first request's headers. It also limits how long a client may
    /// go without reading.
    pub timeout: Duration,
    /// The time from a reply to the end of the next request's head. Load balancers commonly keep connections for 60 s.
    pub idle: Duration,
    /// The size limit of a request's head, in bytes.
    pub head_bytes: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            connections: 4_096,
            refusals: 64,
            timeout: Duration::from_secs(20),
            idle: Duration::from_secs(75),
            head_bytes: 32 << 10,
        }
    }
}

/// A peer that does not acknowledge sent data for this long is considered gone.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(30);

const CLOSE: hyper::header::HeaderValue = hyper::header::HeaderValue::from_static("close");

const RESPONSE_503: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nRetry-After: 1\r\n\
Commons-Outcome: not_run\r\nCommons-Source: cluster\r\nConnection: close\r\nContent-Length: 165\r\n\r\n\
{\"id\":\"v1\",\"code\":503,\"detail\":\"too many connections: try again shortly\",\"status\":\"Service Unavailable\",\
\"reason\":\"overloaded\",\"outcome\":\"not_run\",\"source\":\"cluster\"}";

pub async fn serve(
    listener: TcpListener,
    tls: Option<Tls>,
    middleware: Arc<Middleware>,
    limits: Limits,
    mut stop: Stop,
) -> io::Result<()> {
    let capacity = Arc::new(Semaphore::new(limits.connections));
    let refusal_slots = Arc::new(Semaphore::new(limits.refusals));
    let throttle = LogThrottle::default();
    let graceful = GracefulShutdown::new();
    loop {
        let accepted = tokio::select! {
            biased;
            () = stop.wait() => break,
            accepted = listener.accept() => accepted,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) if is_fatal(&error) => return Err(error),
            Err(error) => {
                // The process is out of file descriptors, or the peer is already gone. Retrying at once would spin.
                tracing::warn!(%error, "cannot accept an HTTP connection");
                sleep_until(tokio::time::Instant::now() + Duration::from_millis(50)).await;
                continue;
            }
        };
        let Ok(permit) = capacity.clone().try_acquire_owned() else {
            if throttle.is_due(peer.ip(), std::time::Instant::now()) {
                tracing::warn!(%peer, limit = limits.connections, "refused an HTTP connection because too many are open");
            }
            // A TLS connection is closed without a response, because sending one would cost a handshake.
            if tls.is_none()
                && let Ok(refusal_slot) = refusal_slots.clone().try_acquire_owned()
            {
                tokio::spawn(async move {
                    send_overloaded(stream).await;
                    drop(refusal_slot);
                });
            }
            continue;
        };
        set_socket_options(&stream);
        limit_unsent(&stream);
        let guard = ConnectionGuard::new(stop.clone(), Arc::new(permit), middleware.ingress.gate.unsent.open());
        let opening = open(stream, tls.as_ref().map(Tls::acceptor), limits.timeout, stop.clone());
        let (middleware, watcher, tls) = (middleware.clone(), graceful.watcher(), tls.as_ref().map(|_| OverTls));
        tokio::spawn(async move {
            match opening.await {
                Ok(stream) => connection(stream, peer, tls, middleware, limits, watcher, guard).await,
                Err(error) => tracing::debug!(%peer, %error, "a TLS handshake failed"),
            }
        });
    }
    drop(listener);
    // Wait for hyper's connections first. An upgraded WebSocket is no longer tracked by hyper, so only its connection
    // permit shows that it is still open.
    let ended = async {
        graceful.shutdown().await;
        let _ = capacity.acquire_many(u32::try_from(limits.connections).unwrap_or(u32::MAX)).await;
    };
    if timeout(DRAIN, ended).await.is_err() {
        tracing::warn!("closing HTTP connections whose calls did not finish within {} s", DRAIN.as_secs());
    }
    Ok(())
}

/// A connection with or without TLS. As a trait object, it lets hyper be compiled once for both.
trait Duplex: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Duplex for S {}

/// Performs the TLS handshake, if the listener uses TLS.
async fn open(
    stream: TcpStream,
    tls: Option<TlsAcceptor>,
    within: Duration,
    mut stop: Stop,
) -> io::Result<Box<dyn Duplex>> {
    let Some(tls) = tls else { return Ok(Box::new(stream)) };
    tokio::select! {
        biased;
        opened = timeout(within, tls.accept(stream)) => Ok(Box::new(opened??)),
        () = stop.wait() => Err(io::Error::other("the node stops")),
    }
}

/// Sets the socket options that send small replies at once and detect a peer that has vanished.
fn set_socket_options(stream: &TcpStream) {
    let socket = socket2::SockRef::from(stream);
    let probe = socket2::TcpKeepalive::new().with_time(UNACKNOWLEDGED_MAX).with_interval(Duration::from_secs(10));
    // These fail if the peer has already disconnected, which the first read then reports.
    let _ = stream.set_nodelay(true);
    let _ = socket.set_tcp_keepalive(&probe.with_retries(3));
    // Other systems give up on unacknowledged data after their own retransmission timeout.
    #[cfg(target_os = "linux")]
    let _ = socket.set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX));
}

/// What the requests of one connection share.
struct ConnectionState {
    middleware: Arc<Middleware>,
    client: Client,
    backlog: Backlog,
    /// Whether a request has arrived. hyper has a timeout for the head of each request, but none for the time before it
    /// has detected the HTTP version.
    has_request: AtomicBool,
}

impl ConnectionState {
    async fn answer(self: Arc<Self>, request: hyper::Request<Incoming>) -> Result<Response<ChargedBody>, Infallible> {
        let version = request.version();
        let mut reply = self.middleware.answer(request.map(axum::body::Body::new), &self.client).await;
        // While the node shuts down, close the connection after this reply, so that the client's next request goes to
        // another node. HTTP/2 uses GOAWAY instead.
        let can_close = version <= hyper::Version::HTTP_11 && reply.status() != hyper::StatusCode::SWITCHING_PROTOCOLS;
        if can_close && self.client.guard.as_ref().is_some_and(ConnectionGuard::is_leaving) {
            reply.headers_mut().insert(hyper::header::CONNECTION, CLOSE);
        }
        Ok(reply.map(|body| ChargedBody::new(body, self.backlog.clone())))
    }
}

/// Serves one connection until it ends. An upgraded connection continues without hyper.
pub async fn connection<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    stream: S,
    peer: SocketAddr,
    tls: Option<OverTls>,
    middleware: Arc<Middleware>,
    limits: Limits,
    watcher: hyper_util::server::graceful::Watcher,
    guard: ConnectionGuard,
) {
    let backlog = guard.backlog.clone();
    let io = TokioIo::new(TimeoutStream::new(stream, limits.timeout, backlog.clone()));
    let client = Client { peer: Peer(peer), tls, guard: Some(guard) };
    let state = Arc::new(ConnectionState { middleware, client, backlog, has_request: AtomicBool::new(false) });
    let service = {
        let state = state.clone();
        service_fn(move |request: hyper::Request<Incoming>| {
            state.has_request.store(true, Ordering::Relaxed);
            state.clone().answer(request)
        })
    };
    let builder = builder(&limits);
    let served = watcher.watch(builder.serve_connection_with_upgrades(io, service).into_owned());
    let first_request_timeout = sleep_until(tokio::time::Instant::now() + limits.timeout);
    tokio::pin!(served);
    let ended = tokio::select! {
        biased;
        ended = &mut served => Some(ended),
        () = first_request_timeout => None,
    };
    let ended = match ended {
        Some(ended) => ended,
        None if state.has_request.load(Ordering::Relaxed) => served.await,
        None => {
            tracing::debug!(%peer, "closed a connection that sent no HTTP request");
            return;
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%peer, %error, "an HTTP connection ended early");
    }
}

fn builder(limits: &Limits) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    // Keep hyper's default limit of 100 headers, because setting a limit explicitly would slow its parser down.
    builder.http1().timer(TokioTimer::new()).header_read_timeout(limits.idle).max_buf_size(limits.head_bytes);
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(limits.timeout)
        .keep_alive_timeout(limits.timeout)
        .max_concurrent_streams(256)
        // Disconnect a client that keeps opening and resetting streams (CVE-2023-44487). The limits leave some slack,
        // because a client that does not know the stream limit yet may open hundreds too many, and each refused stream
        // counts.
        .max_pending_accept_reset_streams(20)
        .max_local_error_reset_streams(1024)
        .max_header_list_size(limits.head_bytes as u32)
        .max_send_buf_size(64 << 10)
        .enable_connect_protocol();
    builder
}

/// Sends the 503 response and then drains the client's input. Closing a connection with unread input resets it, and the
/// client could lose the response.
async fn send_overloaded(mut stream: TcpStream) {
    let _ = timeout(Duration::from_secs(1), async {
        stream.write_all(RESPONSE_503).await?;
        stream.shutdown().await?;
        let mut unread = [0; 1 << 10];
        while stream.read(&mut unread).await? > 0 {}
        io::Result::Ok(())
    })
    .await;
}

fn is_fatal(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported)
}
