//! The transport of chitchat, which sends its messages over UDP in encrypted datagrams.
//!
//! chitchat stops when `recv` returns an error, so this transport never returns one. It counts failed sends and
//! receives instead.

use super::counters::{DropReason, Stats};
use super::session::{Incoming, Session};
use async_trait::async_trait;
use chitchat::transport::{Socket, Transport};
use chitchat::{ChitchatMessage, Deserializable, Serializable};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::net::UdpSocket;
use wire::ids::{Incarnation, NodeId};

/// Larger than any UDP datagram.
const BUFFER: usize = 1 << 16;
/// After this many consecutive receive errors, each further one is followed by a pause.
const ERRORS_BEFORE_PAUSE: u32 = 8;
const PAUSE: Duration = Duration::from_millis(50);

/// The socket and its session. chitchat's loop and ours share it, both on the gossip thread.
pub struct EncryptedSocket {
    socket: UdpSocket,
    session: Mutex<Session>,
    stats: Arc<Stats>,
    departures: Mutex<Vec<(NodeId, Incarnation)>>,
    local_address: SocketAddr,
}

impl EncryptedSocket {
    pub fn new(socket: UdpSocket, session: Session, stats: Arc<Stats>) -> io::Result<Arc<EncryptedSocket>> {
        let local_address = socket.local_addr()?;
        Ok(Arc::new(EncryptedSocket {
            socket,
            session: Mutex::new(session),
            stats,
            departures: Mutex::default(),
            local_address,
        }))
    }

    /// Announces this node's shutdown to every known peer, without waiting.
    pub fn bye(&self) {
        let byes = self.session().byes();
        byes.into_iter().for_each(|(to, bye)| self.send_now(to, &bye));
    }

    /// Returns the nodes that announced their shutdown since the previous call.
    pub fn departures(&self) -> Vec<(NodeId, Incarnation)> {
        std::mem::take(&mut *self.departures.lock().expect("no thread panics while it holds this lock"))
    }

    fn session(&self) -> MutexGuard<'_, Session> {
        self.session.lock().expect("no thread panics while it holds the session lock")
    }

    /// Maps an address to this socket's address family.
    fn reach(&self, to: SocketAddr) -> SocketAddr {
        match to.ip() {
            IpAddr::V4(ip) if self.local_address.is_ipv6() => (ip.to_ipv6_mapped(), to.port()).into(),
            _ => to,
        }
    }

    /// Sends without waiting. The datagram is lost if the socket's buffer is full.
    fn send_now(&self, to: SocketAddr, datagram: &[u8]) {
        self.sent(to, self.socket.try_send_to(datagram, self.reach(to)));
    }

    fn sent(&self, to: SocketAddr, result: io::Result<usize>) {
        match result {
            Ok(length) => {
                let mut counters = self.stats.count();
                counters.sent += 1;
                counters.largest = counters.largest.max(length as u64);
            }
            Err(error) => {
                self.stats.count().send_errors += 1;
                if self.stats.first(format!("sending: {}", error.kind()), to.ip()) {
                    tracing::warn!(%to, %error, "could not send gossip; will retry without logging this again");
                }
            }
        }
    }

    /// Returns the chitchat message in a datagram, if it contains one.
    fn take(&self, from: SocketAddr, datagram: &mut [u8]) -> Option<ChitchatMessage> {
        let opened = self.session().open(from, datagram);
        let message = match opened {
            Err(refusal) => {
                self.stats.refuse(refusal, from.ip());
                return None;
            }
            Ok(Incoming::Own) => {
                self.stats.count().own += 1;
                return None;
            }
            Ok(Incoming::Introduce(to, hello)) => {
                self.stats.count().introduced += 1;
                self.send_now(to, &hello);
                return None;
            }
            Ok(Incoming::Resend(to, datagram_again)) => {
                self.stats.count().received += 1;
                self.send_now(to, &datagram_again);
                return None;
            }
            Ok(Incoming::Bye(node, incarnation)) => {
                self.stats.count().received += 1;
                self.departures.lock().expect("the lock is never poisoned").push((node, incarnation));
                return None;
            }
            Ok(Incoming::Stale) => {
                self.stats.count().stale += 1;
                return None;
            }
            Ok(Incoming::Gossip(message)) => message,
        };
        match ChitchatMessage::deserialize(&mut &message[..]) {
            Ok(message) => {
                self.stats.count().received += 1;
                Some(message)
            }
            Err(_) => {
                self.stats.refuse(DropReason::BadMessage, from.ip());
                None
            }
        }
    }

    async fn receive(&self, buffer: &mut [u8], errors: &mut u32) -> Option<(SocketAddr, ChitchatMessage)> {
        match self.socket.recv_from(buffer).await {
            Ok((length, from)) => {
                *errors = 0;
                let from = SocketAddr::new(from.ip().to_canonical(), from.port());
                self.take(from, &mut buffer[..length]).map(|message| (from, message))
            }
            Err(error) => {
                self.stats.count().receive_errors += 1;
                if self.stats.first(format!("receiving: {}", error.kind()), self.local_address.ip()) {
                    tracing::warn!(%error, "could not receive gossip; will retry without logging this again");
                }
                *errors = errors.saturating_add(1);
                if *errors > ERRORS_BEFORE_PAUSE {
                    // tidy: sleep because a persistent error must not cause a busy loop; there is no event to wait for
                    tokio::time::sleep(PAUSE).await;
                }
                None
            }
        }
    }
}

/// Hands the socket, which is bound before chitchat starts, to chitchat.
pub struct BoundTransport(pub Arc<EncryptedSocket>);

#[async_trait]
impl Transport for BoundTransport {
    async fn open(&self, _: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        Ok(Box::new(ChitchatSocket { encrypted: self.0.clone(), buffer: vec![0; BUFFER], errors: 0 }))
    }
}

struct ChitchatSocket {
    encrypted: Arc<EncryptedSocket>,
    buffer: Vec<u8>,
    errors: u32,
}

#[async_trait]
impl Socket for ChitchatSocket {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        let mut bytes = Vec::with_capacity(message.serialized_len());
        message.serialize(&mut bytes);
        let encrypted = self.encrypted.session().gossip(to, bytes);
        match encrypted {
            Ok(datagram) => {
                let result = self.encrypted.socket.send_to(&datagram, self.encrypted.reach(to)).await;
                self.encrypted.sent(to, result);
            }
            // No error is returned, because chitchat would log it in every round.
            Err(refusal) => {
                self.encrypted.stats.refuse(refusal, to.ip());
            }
        }
        Ok(())
    }

    async fn recv(&mut self) -> anyhow::Result<(SocketAddr, ChitchatMessage)> {
        loop {
            if let Some(received) = self.encrypted.receive(&mut self.buffer, &mut self.errors).await {
                return Ok(received);
            }
        }
    }
}
