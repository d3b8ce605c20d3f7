//! Accepts HTTP connections, limits their number and idle time, and drains them at shutdown.

use super::connection_guard::ConnectionGuard;
use super::middleware::Middleware;
use super::public::OverTls;
use super::routes::Peer;
use super::timeout_stream::TimeoutStream;
use super::tls::Tls;
use crate::ingress::DRAIN;
use crate::log_throttle::LogThrottle;
use crate::shutdown::Stop;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::GracefulShutdown;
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

/// What a connection may ask of us.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub connections: usize,
    /// How many excess connections at a time get an error response. The rest of a flood is just closed.
    pub refusals: usize,
    /// The time from connecting to the end of the first request's head, and the longest that a client may not read.
    pub timeout: Duration,
    /// The time from a reply to the end of the next request's head. Load balancers commonly keep connections for 60 s.
    pub idle: Duration,
    /// Bytes of a head.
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

/// What we sent and the peer's machine never acknowledged: that peer is gone.
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(30);

const CLOSE: hyper::header::HeaderValue = hyper::header::HeaderValue::from_static("close");

const FULL: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nRetry-After: 1\r\n\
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
    let turned_away = Arc::new(Semaphore::new(limits.refusals));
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
                // Out of file descriptors, or a peer gone already: accepting again at once would spin.
                tracing::warn!(%error, "cannot accept an HTTP connection");
                sleep_until(tokio::time::Instant::now() + Duration::from_millis(50)).await;
                continue;
            }
        };
        let Ok(permit) = capacity.clone().try_acquire_owned() else {
            if throttle.is_due(peer.ip(), std::time::Instant::now()) {
                tracing::warn!(%peer, limit = limits.connections, "refused an HTTP connection because too many are open");
            }
            // Over TLS, to say so would cost a handshake.
            if tls.is_none()
                && let Ok(turn) = turned_away.clone().try_acquire_owned()
            {
                tokio::spawn(async move {
                    turn_away(stream).await;
                    drop(turn);
                });
            }
            continue;
        };
        prepare(&stream);
        let guard = ConnectionGuard::new(stop.clone(), Arc::new(permit));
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
    // Connections first; a WebSocket has left hyper's hands and shows by its place only.
    let ended = async {
        graceful.shutdown().await;
        let _ = capacity.acquire_many(u32::try_from(limits.connections).unwrap_or(u32::MAX)).await;
    };
    if timeout(DRAIN, ended).await.is_err() {
        tracing::warn!("closing HTTP connections whose calls did not finish within {} s", DRAIN.as_secs());
    }
    Ok(())
}

/// With TLS or without: hyper is compiled once for both.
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

/// Small replies leave at once, and a peer that vanished is noticed.
fn prepare(stream: &TcpStream) {
    let socket = socket2::SockRef::from(stream);
    let probe = socket2::TcpKeepalive::new().with_time(UNACKNOWLEDGED_MAX).with_interval(Duration::from_secs(10));
    // These fail if the peer has already disconnected, which the first read then reports.
    let _ = stream.set_nodelay(true);
    let _ = socket.set_tcp_keepalive(&probe.with_retries(3));
    let _ = socket.set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX));
}

/// Serves one until it ends; an upgraded one goes on without hyper.
pub async fn connection<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    stream: S,
    peer: SocketAddr,
    tls: Option<OverTls>,
    middleware: Arc<Middleware>,
    limits: Limits,
    watcher: hyper_util::server::graceful::Watcher,
    guard: ConnectionGuard,
) {
    // hyper watches the head of each request, but not what comes before it knows which HTTP it speaks.
    let begun = Arc::new(AtomicBool::new(false));
    let service = {
        let (begun, guard) = (begun.clone(), guard.clone());
        service_fn(move |mut request: hyper::Request<Incoming>| {
            begun.store(true, Ordering::Relaxed);
            request.extensions_mut().insert(Peer(peer));
            request.extensions_mut().insert(guard.clone());
            if let Some(tls) = tls {
                request.extensions_mut().insert(tls);
            }
            let (guard, version, middleware) = (guard.clone(), request.version(), middleware.clone());
            async move {
                let mut reply = middleware.answer(request.map(axum::body::Body::new)).await;
                // The client's next request goes to another node before this listener closes. HTTP/2 uses GOAWAY.
                let upgrades = reply.status() == hyper::StatusCode::SWITCHING_PROTOCOLS;
                if version <= hyper::Version::HTTP_11 && !upgrades && guard.is_leaving() {
                    reply.headers_mut().insert(hyper::header::CONNECTION, CLOSE);
                }
                Ok::<_, std::convert::Infallible>(reply)
            }
        })
    };
    let builder = builder(&limits);
    let io = TokioIo::new(TimeoutStream::new(stream, limits.timeout));
    let served = watcher.watch(builder.serve_connection_with_upgrades(io, service).into_owned());
    let late = sleep_until(tokio::time::Instant::now() + limits.timeout);
    tokio::pin!(served);
    let ended = tokio::select! {
        biased;
        ended = &mut served => Some(ended),
        () = late => None,
    };
    let ended = match ended {
        Some(ended) => ended,
        None if begun.load(Ordering::Relaxed) => served.await,
        None => {
            tracing::debug!(%peer, "closed a connection that sent no HTTP request");
            return;
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%peer, %error, "an HTTP connection ended early");
    }
    drop(guard);
}

fn builder(limits: &Limits) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.idle)
        .max_buf_size(limits.head_bytes)
        .max_headers(100);
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(limits.timeout)
        .keep_alive_timeout(limits.timeout)
        .max_concurrent_streams(256)
        // Who opens and resets without end (CVE-2023-44487) is hung up on. Not at once: a client that does not know our number
        // of streams yet may open hundreds too many, and each that is refused counts.
        .max_pending_accept_reset_streams(20)
        .max_local_error_reset_streams(1024)
        .max_header_list_size(limits.head_bytes as u32)
        .max_send_buf_size(64 << 10)
        .enable_connect_protocol();
    builder
}

/// Says so and reads what the other side sends meanwhile: a connection dropped with something unread is reset, and the
/// answer with it.
async fn turn_away(mut stream: TcpStream) {
    let _ = timeout(Duration::from_secs(1), async {
        stream.write_all(FULL).await?;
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
