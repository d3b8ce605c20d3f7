//! Opens a connection to an address: name resolution, TCP, TLS and the handshake.

use super::Me;
use super::connection_guard::{ConnectionGuard, Side};
use super::hello::{self, ConnectError, ConnectionClass, Hello};
use super::link::Link;
use super::peer::Peer;
use super::rejection::Rejection;
use super::shared::{NetworkState, check_formats};
use super::socket::{Socket, tune};
use crate::consensus::{FailedDial, Mutants};
use crate::trust::{Keyring, SERVER_NAME};
use futures::future::BoxFuture;
use rustls::pki_types::ServerName;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// Opens a stream to `host:port`.
pub type Dial = Arc<dyn Fn(String) -> BoxFuture<'static, Result<Box<dyn Socket>, ConnectError>> + Send + Sync>;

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
    let found: Vec<SocketAddr> = lookup_host(address).await.map_err(failed)?.collect();
    let share = DIAL_WITHIN / 2 / found.len().max(1) as u32;
    let (mut last, mut all_refuse) = ("the name has no address".to_string(), !found.is_empty());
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
    Err(if all_refuse { ConnectError::NotListening(last) } else { ConnectError::Failed(last) })
}

/// The timeout for name resolution, TCP, TLS and the handshake together.
pub const DIAL_WITHIN: Duration = Duration::from_secs(3);

fn failed(error: std::io::Error) -> ConnectError {
    ConnectError::Failed(error.to_string())
}

/// Opens a connection of the given class to a peer, including the handshake. If a Raft connection cannot be opened
/// because the peer's process has ended, this also reports the peer as down (P37).
pub async fn to_peer(
    shared: &NetworkState,
    peer: &Peer,
    class: ConnectionClass,
) -> Result<(Link, ConnectionGuard), String> {
    let Some(address) = (shared.address_of)(peer.node) else {
        return Err(format!("no address is known for {}", peer.node));
    };
    let (mut guard, secrets) = (None, shared.secrets());
    let opening = async {
        let mut link = Link::new((shared.dial)(address.clone()).await?);
        let check_hello = |theirs: &Hello| {
            shared.check_hello(theirs)?;
            if theirs.node != peer.node {
                return Err(Rejection::OtherNode { found: theirs.node, wanted: peer.node });
            }
            guard = Some(peer.lifecycle.admit(theirs, class, Side::Dialled, secrets)?);
            Ok(())
        };
        hello::dialled(&mut link, &shared.hello(class), check_hello).await?;
        Ok(link)
    };
    let opened = timeout(DIAL_WITHIN, opening).await;
    let opened = opened.unwrap_or_else(|_| Err(ConnectError::Failed(format!("no connection within {DIAL_WITHIN:?}"))));
    match (opened, guard) {
        (Ok(link), Some(guard)) => {
            shared.rejections.forget(&address);
            Ok((link, guard))
        }
        (Ok(_), None) => Err("the hello was not checked".into()),
        (Err(why), _) => {
            shared.failed(&address, &why);
            let is_refused = matches!(why, ConnectError::NotListening(_));
            let dial = FailedDial { is_refused, has_inbound: peer.has_inbound() };
            if class == ConnectionClass::Raft && dial.means_down(Mutants::default()) {
                shared.inbound.down(peer.node);
            }
            Err(format!("{} at {address}: {why}", peer.node))
        }
    }
}

/// Opens a one-shot connection to whichever node is at an address.
pub async fn to_address(dial: &Dial, address: &str, me: &Me) -> Result<Link, ConnectError> {
    let opening = async {
        let mut link = Link::new(dial(address.to_string()).await?);
        let Me { cluster, node, incarnation, formats } = *me;
        let ours = Hello { formats, cluster, node, incarnation, process: 0, class: ConnectionClass::OneShot };
        let check_hello = |theirs: &Hello| {
            check_formats(formats, theirs)?;
            match (theirs.cluster, cluster) {
                (Some(theirs), Some(ours)) if theirs != ours => Err(Rejection::OtherCluster { theirs, ours }),
                (None, Some(_)) => Err(Rejection::Joining),
                _ => Ok(()),
            }
        };
        hello::dialled(&mut link, &ours, check_hello).await?;
        Ok(link)
    };
    match timeout(DIAL_WITHIN, opening).await {
        Ok(opened) => opened,
        Err(_) => Err(ConnectError::Failed(format!("no connection within {DIAL_WITHIN:?}"))),
    }
}
