//! Opens a connection to an address: name resolution, TCP, TLS and the handshake.

use super::Me;
use super::connection_guard::{ConnectionGuard, Side};
use super::frame::{Frame, Kind};
use super::hello::{self, ConnectError, ConnectionClass, Hello};
use super::link::Link;
use super::peer::Peer;
use super::rejection::Rejection;
use super::resolver::RESOLVER;
use super::shared::{Dial, NetworkState, check_formats};
use super::socket::{Socket, tune};
use crate::consensus::{FailedDial, Mutants};
use crate::trust::{Keyring, SERVER_NAME};
use bytes::Bytes;
use rustls::pki_types::ServerName;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use wire::ids::NodeId;

/// Dials over TLS. It reads the keyring at each dial, because secrets rotate.
pub fn over_tls(keyring: Keyring) -> Dial {
    Arc::new(move |address| {
        let connector = TlsConnector::from(keyring.node_client());
        Box::pin(async move {
            let tcp = connect(&address).await?;
            let name = ServerName::try_from(SERVER_NAME).map_err(|why| ConnectError::Failed(why.to_string()))?;
            match connector.connect(name, tcp).await {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn Socket>),
                Err(error) => Err(hello::trust(&error).map_or_else(|| failed(error), ConnectError::Refused)),
            }
        })
    })
}

/// Resolves the name and tries each of its addresses.
pub async fn connect(address: &str) -> Result<TcpStream, ConnectError> {
    let found = RESOLVER.resolve(address).await.map_err(ConnectError::Failed)?;
    let share = DIAL_WITHIN / 2 / found.len().max(1) as u32;
    let (mut last, mut all_refuse) = (String::new(), true);
    for address in found {
        // Each address gets a share of the time, so that one that drops packets leaves time for the next.
        match timeout(share.max(Duration::from_millis(200)), TcpStream::connect(address)).await {
            Ok(Ok(tcp)) => {
                tune(&tcp).map_err(failed)?;
                return Ok(tcp);
            }
            Ok(Err(error)) => {
                all_refuse &= error.kind() == std::io::ErrorKind::ConnectionRefused;
                last = error.to_string();
            }
            Err(_) => (last, all_refuse) = ("no answer to the connection attempt".into(), false),
        }
    }
    if let Some(fault) = RESOLVER.fault(address) {
        last = format!("{last} at its last known address, and {fault}");
    }
    Err(if all_refuse { ConnectError::NotListening(last) } else { ConnectError::Failed(last) })
}

/// The timeout for name resolution, TCP, TLS and the handshake together.
pub const DIAL_WITHIN: Duration = Duration::from_secs(3);

fn failed(error: std::io::Error) -> ConnectError {
    ConnectError::Failed(error.to_string())
}

/// Returns a node's `host:port`.
pub fn address(shared: &NetworkState, node: NodeId) -> Result<String, ConnectError> {
    (shared.address_of)(node).ok_or_else(|| ConnectError::Failed(format!("no address is known for {node}")))
}

/// Opens a connection to a peer, and records a failure. A Raft connection is dialled directly, and the other classes
/// follow the route of the open one. If a Raft connection cannot be opened because the peer's process has ended, this
/// also reports the peer as down (P37).
pub async fn to_peer(
    shared: &NetworkState,
    peer: &Peer,
    class: ConnectionClass,
) -> Result<(Link, ConnectionGuard), String> {
    let address = address(shared, peer.node).map_err(|why| why.to_string())?;
    let (is_raft, began) = (class == ConnectionClass::Raft, Instant::now());
    let relays = if is_raft { Vec::new() } else { peer.relays.borrow().clone() };
    let why = match open(shared, peer, class, &relays).await {
        Ok(opened) => {
            shared.rejections.forget(&address);
            return Ok(opened);
        }
        Err(why) => why,
    };
    shared.failed(&address, &why);
    let dial = FailedDial { is_refused: matches!(why, ConnectError::NotListening(_)), has_inbound: peer.has_inbound() };
    if !is_raft {
        peer.request_large_keep_alive();
    } else if dial.means_down(Mutants::default()) {
        shared.inbound.down(peer.node);
    } else if began.elapsed() >= DIAL_WITHIN && peer.opened.load(Relaxed) > 0 {
        // If the peer noticed the silence first and closed the Raft connection, calls may still be waiting on the link.
        peer.lifecycle.silent(Side::Dialled);
    }
    Err(format!("{} at {address}: {why}", peer.node))
}

/// Opens a connection to a peer through the given relays, if any, including all handshakes.
pub async fn open(
    shared: &NetworkState,
    peer: &Peer,
    class: ConnectionClass,
    relays: &[NodeId],
) -> Result<(Link, ConnectionGuard), ConnectError> {
    let hop = |at: usize| relays.get(at).copied().unwrap_or(peer.node);
    let check_node = |theirs: &Hello, wanted: NodeId| {
        shared.check_hello(theirs)?;
        if theirs.node == wanted { Ok(()) } else { Err(Rejection::OtherNode { found: theirs.node, wanted }) }
    };
    let opening = async {
        let (mut guard, secrets) = (None, shared.secrets());
        let mut link = Link::new((shared.dial)(address(shared, hop(0))?).await?);
        for (at, &relay) in relays.iter().enumerate() {
            hello::dialled(&mut link, &shared.hello(ConnectionClass::Relay), |theirs| check_node(theirs, relay))
                .await?;
            link.put(&Frame { what: class as u8, ..Frame::new(Kind::Relay, hop(at + 1).0, Bytes::new()) });
            if !link.receive().await.is_ok_and(|answer| answer.kind == Kind::Go) {
                return Err(ConnectError::Failed(format!("the relay {relay} cannot reach {}", hop(at + 1))));
            }
        }
        let check_hello = |theirs: &Hello| {
            check_node(theirs, peer.node)?;
            guard = Some(peer.lifecycle.admit(theirs, class, Side::Dialled, secrets)?);
            Ok(())
        };
        hello::dialled(&mut link, &shared.hello(class), check_hello).await?;
        Ok((link, guard.ok_or_else(|| ConnectError::Failed("the hello was not checked".into()))?))
    };
    let opened = timeout(DIAL_WITHIN, opening).await;
    // An attempt that gets no answer at all fails sooner, with an error of its own.
    let cause = "the handshake hangs, as when large packets are dropped or the process is frozen";
    opened.unwrap_or_else(|_| Err(ConnectError::Failed(format!("no connection within {DIAL_WITHIN:?}: {cause}"))))
}

/// Opens a one-shot connection to whichever node is at an address, and returns it with that node's id.
pub async fn to_address(dial: &Dial, address: &str, me: &Me) -> Result<(Link, NodeId), ConnectError> {
    let opening = async {
        let mut link = Link::new(dial(address.to_string()).await?);
        let Me { cluster, node, incarnation, formats } = *me;
        let formats = formats.for_peers();
        let ours = Hello { formats, cluster, node, incarnation, process: 0, class: ConnectionClass::OneShot };
        let check_hello = |theirs: &Hello| {
            check_formats(formats, theirs)?;
            match (theirs.cluster, cluster) {
                (Some(theirs), Some(ours)) if theirs != ours => Err(Rejection::OtherCluster { theirs, ours }),
                (None, Some(_)) => Err(Rejection::Joining),
                _ => Ok(()),
            }
        };
        let theirs = hello::dialled(&mut link, &ours, check_hello).await?;
        Ok((link, theirs.node))
    };
    match timeout(DIAL_WITHIN, opening).await {
        Ok(opened) => opened,
        Err(_) => Err(ConnectError::Failed(format!("no connection within {DIAL_WITHIN:?}"))),
    }
}
