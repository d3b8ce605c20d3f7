//! The RPC listener, which carries the frames of [`wire::frame`] over TCP for the Rust client and the CLI. Other nodes
//! connect to the same port. Connections between machines use TLS, and clients on the same machine may omit it.
//!
//! A client sends `Hello` and receives `Welcome`. Many calls can then be in flight, and replies arrive in any order. A
//! stream sends as many items as it has credit for. A client that breaks the protocol is disconnected and logged.

mod arrive;
mod connection;
mod flow;
mod hello;
mod request;
mod socket;
mod system;
mod table;
mod waiting;

pub use waiting::serve_waiting;

use crate::accounts::Caller;
use crate::ingress::IngressState;
use crate::log_throttle::LogThrottle;
use crate::shutdown::Stop;
use arrive::{Incoming, arrive};
use bytes::BytesMut;
use cluster::trust::Keyring;
use connection::Connection;
use futures::future::BoxFuture;
use hello::Origin;
use socket::Socket;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::DuplexStream;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};
use tokio_rustls::server::TlsStream;

/// A handler that serves the connection of another node until it ends.
pub type Nodes = Arc<dyn Fn(TlsStream<TcpStream>, SocketAddr) -> BoxFuture<'static, ()> + Send + Sync>;

/// The keys with which the listener authenticates itself and other nodes.
#[derive(Clone)]
pub struct Trust {
    pub keyring: Keyring,
    /// The handler for other nodes' connections. Without one, they are rejected.
    pub nodes: Option<Nodes>,
}

/// The limits of the RPC listener.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub connections: usize,
    /// How many extra connections are accepted at a time once `connections` is reached, to see whether they come from
    /// other nodes. This keeps clients from locking nodes out.
    pub spare: usize,
    /// The time limit from connecting to receiving the whole hello, including the TLS handshake.
    pub hello_within: Duration,
    /// The time limit from a frame's first byte to its last. It also limits how long a client may go without reading.
    pub patience: Duration,
    /// How long a connection may be idle before it is closed. The client's session then ends too (P5).
    pub idle: Duration,
    /// The most calls in flight on one connection, and the most bytes of their requests.
    pub calls: usize,
    pub bytes: usize,
    /// The limit on the bytes of unsent replies. Beyond it, the connection reads no further calls or credit.
    pub unsent: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            connections: 4_096,
            spare: 64,
            hello_within: Duration::from_secs(10),
            patience: Duration::from_secs(30),
            idle: Duration::from_secs(600),
            calls: 4_096,
            bytes: 32 << 20,
            unsent: 1 << 20,
        }
    }
}

/// Serves plain frames until `stop`, then lets the calls in flight finish. It is meant for tests and benchmarks.
pub async fn serve(listener: TcpListener, ingress: Arc<IngressState>, stop: Stop) -> io::Result<()> {
    serve_within(listener, ingress, Limits::default(), stop).await
}

/// As [`serve`], with other limits.
pub async fn serve_within(
    listener: TcpListener,
    ingress: Arc<IngressState>,
    limits: Limits,
    stop: Stop,
) -> io::Result<()> {
    serve_with(listener, ingress, limits, None, stop).await
}

/// Serves TLS connections from any peer, and unencrypted connections only from this machine.
///
/// Connections from other nodes stay open when the listener stops, because calls in flight still need their quorum. The
/// caller that supplied [`Trust::nodes`] closes them.
pub async fn serve_with(
    listener: TcpListener,
    ingress: Arc<IngressState>,
    limits: Limits,
    trust: Option<Trust>,
    mut stop: Stop,
) -> io::Result<()> {
    let capacity = Arc::new(Semaphore::new(limits.connections));
    let spare = Arc::new(Semaphore::new(if trust.is_some() { limits.spare } else { 0 }));
    let refusals = Arc::new(Semaphore::new(limits.spare.max(1)));
    let ingress_listener = Arc::new(Listener { ingress, limits, trust, throttle: LogThrottle::default() });
    let mut connections = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            biased;
            () = stop.wait() => break,
            // Remove finished tasks, or the set would grow without limit.
            Some(_) = connections.join_next(), if !connections.is_empty() => continue,
            accepted = listener.accept() => accepted,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                // The process is out of file descriptors, or the peer is already gone. Retrying at once would spin.
                tracing::warn!(%error, "cannot accept an RPC connection");
                sleep_until(Instant::now() + Duration::from_millis(50)).await;
                continue;
            }
        };
        if let Err(error) = set_socket_options(&stream) {
            tracing::debug!(%peer, %error, "a connection closed before it was set up");
            continue;
        }
        let slot = match (capacity.clone().try_acquire_owned(), spare.clone().try_acquire_owned()) {
            (Ok(slot), _) => ConnectionSlot::Client(slot),
            (_, Ok(slot)) => ConnectionSlot::Spare(slot),
            _ => {
                if ingress_listener.throttle.is_due(peer.ip(), std::time::Instant::now()) {
                    tracing::warn!(%peer, limit = limits.connections, "refused an RPC connection because too many are open");
                }
                // Sending a rejection holds a file descriptor, so connections beyond the limit of concurrent rejections
                // are just closed.
                if let Ok(refusal_slot) = refusals.clone().try_acquire_owned() {
                    connections.spawn(async move {
                        hello::reject_overloaded(stream).await;
                        drop(refusal_slot);
                    });
                }
                continue;
            }
        };
        let (ingress_listener, stop) = (ingress_listener.clone(), stop.clone());
        connections.spawn(async move {
            match ingress_listener.serve_connection(stream, peer, slot, stop).await {
                Ok(()) => tracing::debug!(%peer, "an RPC connection ended"),
                Err(why) => tracing::warn!(%peer, %why, "an RPC connection was closed"),
            }
        });
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
    Ok(())
}

/// Serves a client that came through the HTTP listener, or tells it why that listener has refused its token.
pub(super) async fn serve_tunnel(
    stream: DuplexStream,
    caller: Result<Caller, wire::Error>,
    ingress: Arc<IngressState>,
    stop: Stop,
) -> Result<(), String> {
    let (origin, limits) = (Origin::Tunnel(Box::new(caller)), Limits::default());
    let deadline = Instant::now() + limits.hello_within;
    Connection::serve(stream, BytesMut::new(), origin, ingress, limits, deadline, stop).await
}

/// The slot that a connection holds until it ends or turns out to come from a node.
enum ConnectionSlot {
    Client(OwnedSemaphorePermit),
    /// An extra slot, used while all client slots are taken to find out whether the peer is a node.
    Spare(OwnedSemaphorePermit),
}

struct Listener {
    ingress: Arc<IngressState>,
    limits: Limits,
    trust: Option<Trust>,
    throttle: LogThrottle,
}

impl Listener {
    async fn serve_connection(
        &self,
        stream: TcpStream,
        peer: SocketAddr,
        slot: ConnectionSlot,
        mut stop: Stop,
    ) -> Result<(), String> {
        let deadline = Instant::now() + self.limits.hello_within;
        let Some(trust) = &self.trust else {
            return self.client(stream, BytesMut::new(), peer, slot, deadline, stop).await;
        };
        let incoming = tokio::select! {
            biased;
            () = stop.wait() => return Ok(()),
            result = timeout_at(deadline, arrive(stream, peer, trust)) => result.map_err(|_| "the peer sent no hello in time")?,
        };
        let incoming = match incoming {
            Err(why) if !self.throttle.is_due(peer.ip(), std::time::Instant::now()) => {
                tracing::debug!(%peer, why, "rejected another connection from this address");
                return Ok(());
            }
            incoming => incoming?,
        };
        match incoming {
            Incoming::Plain(stream, input) => {
                crate::send_budget::limit_unsent(&stream);
                self.client(stream, input, peer, slot, deadline, stop).await
            }
            Incoming::Client(stream) => {
                crate::send_budget::limit_unsent(stream.get_ref().0);
                self.client(stream, BytesMut::new(), peer, slot, deadline, stop).await
            }
            Incoming::RemotePlain(stream) => {
                hello::ask_for_tls(stream).await;
                Err("a client on another machine connected without TLS".into())
            }
            Incoming::Node(stream) => {
                if let Some(nodes) = &trust.nodes {
                    tokio::spawn(nodes(stream, peer));
                }
                Ok(())
            }
            Incoming::Gone => Ok(()),
        }
    }

    async fn client(
        &self,
        stream: impl Socket,
        input: BytesMut,
        peer: SocketAddr,
        slot: ConnectionSlot,
        deadline: Instant,
        stop: Stop,
    ) -> Result<(), String> {
        match slot {
            ConnectionSlot::Client(_permit) => {
                Connection::serve(
                    stream,
                    input,
                    Origin::Listener(peer),
                    self.ingress.clone(),
                    self.limits,
                    deadline,
                    stop,
                )
                .await
            }
            ConnectionSlot::Spare(_permit) => {
                hello::reject_overloaded(stream).await;
                Err(format!("{} clients are connected, which is the limit", self.limits.connections))
            }
        }
    }
}

/// Sets the socket options that send small frames at once and detect a peer that has vanished.
fn set_socket_options(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let probe = socket2::TcpKeepalive::new().with_time(Duration::from_secs(30)).with_interval(Duration::from_secs(10));
    socket2::SockRef::from(stream).set_tcp_keepalive(&probe.with_retries(3))
}

#[cfg(test)]
mod tests;
