//! Encrypts outgoing datagrams and authenticates incoming ones. A datagram is accepted only if it comes from a cluster
//! member, is unmodified, and was addressed to the current incarnation of this node.
//!
//! Each incarnation of a node draws a random *token* and puts it in the header of its datagrams. It derives its
//! encryption key from the cluster's gossip key, its node id, its incarnation and its token. So no two processes use
//! the same key with the same sequence number, even if a data directory was copied.
//!
//! A datagram must also carry the receiver's token, which proves that it was created after the sender received
//! something from this incarnation of the receiver. An authentic datagram without that token is answered with a
//! *hello*, which is smaller than the datagram, and the sender then resends it with the token. While both incarnations
//! last, a window of sequence numbers prevents a datagram from being accepted twice.
//!
//! - This rejects, without any clock, a datagram that is replayed to the same incarnation, to a later one or to another
//!   node.
//! - It does not reject a datagram that was withheld. An attacker who can intercept a sender's datagrams can deliver
//!   each of them once, as long as the receiver runs and remembers that sender. A dead node then looks alive until
//!   those datagrams run out, which is tolerable because gossip only gives hints.
//! - A datagram that is replayed to a later incarnation costs one hello, whose header reveals only that this node is
//!   running.

use super::counters::DropReason;
use super::frame::{HEADER_BYTES, Header, Kind, PAYLOAD_BYTES_MAX};
use super::window::Window;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use wire::ids::{ClusterId, Incarnation, NodeId};

/// Returns the accepted keys with their ids, the encryption key first. It is called for each datagram.
pub type Keys = Arc<dyn Fn() -> Vec<(u32, [u8; 32])> + Send + Sync>;

/// The most processes accepted for one incarnation of a node. More than one means a copied data directory.
const DUPLICATES_MAX: usize = 4;
/// The number of sent messages that are kept for resending after a hello.
const REMEMBERED: usize = 32;
/// The most addresses whose tokens are cached. Beyond that, the cache is cleared and the tokens are learnt again.
const ADDRESSES: usize = 4096;

/// The result of opening a datagram that was not dropped.
#[derive(Debug, PartialEq, Eq)]
pub enum Incoming {
    /// An authenticated chitchat message.
    Gossip(Vec<u8>),
    /// An authenticated notice that this incarnation of a node has ended.
    Bye(NodeId, Incarnation),
    /// The datagram was authentic but lacked our token. The caller must send this hello.
    Introduce(SocketAddr, Vec<u8>),
    /// A hello asked for a message again. The caller must send this datagram.
    Resend(SocketAddr, Vec<u8>),
    /// The datagram was authentic but has no effect. It was for an earlier incarnation, or is a hello that asks for a
    /// message that is no longer kept.
    Stale,
    /// This node received a datagram from itself.
    Own,
}

/// The identity of the local process.
pub struct Identity {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// Random for each incarnation, and never 0.
    pub token: u64,
}

pub struct Session {
    me: Identity,
    keys: Keys,
    number: u64,
    sealing: Option<(u32, LessSafeKey)>,
    peers: BTreeMap<NodeId, PeerSessions>,
    tokens: BTreeMap<SocketAddr, u64>,
    sent: VecDeque<SentMessage>,
}

/// The senders of the latest known incarnation of a node. There are several only if its data directory was copied.
#[derive(Default)]
struct PeerSessions {
    incarnation: Incarnation,
    senders: Vec<SenderState>,
}

struct SenderState {
    token: u64,
    window: Window,
    opening: (u32, LessSafeKey),
}

struct SentMessage {
    number: u64,
    to: SocketAddr,
    message: Vec<u8>,
}

impl Session {
    pub fn new(me: Identity, keys: Keys) -> Session {
        Session {
            me,
            keys,
            number: 0,
            sealing: None,
            peers: BTreeMap::new(),
            tokens: BTreeMap::new(),
            sent: VecDeque::new(),
        }
    }

    /// Encrypts a chitchat message, and keeps it in case a hello asks for it again.
    pub fn gossip(&mut self, to: SocketAddr, message: Vec<u8>) -> Result<Vec<u8>, DropReason> {
        let sealed = self.seal(Kind::Gossip, self.token_of(to), &message)?;
        if self.sent.len() == REMEMBERED {
            self.sent.pop_front();
        }
        self.sent.push_back(SentMessage { number: self.number, to, message });
        Ok(sealed)
    }

    /// Returns a shutdown notice ([`Kind::Bye`]) for every peer whose token is known.
    pub fn byes(&mut self) -> Vec<(SocketAddr, Vec<u8>)> {
        let peers: Vec<_> = self.tokens.iter().map(|(to, token)| (*to, *token)).collect();
        peers.into_iter().filter_map(|(to, token)| Some((to, self.seal(Kind::Bye, token, &[]).ok()?))).collect()
    }

    /// Authenticates and decrypts a datagram.
    pub fn open(&mut self, from: SocketAddr, datagram: &mut [u8]) -> Result<Incoming, DropReason> {
        let head = Header::read(datagram)?;
        if head.cluster != self.me.cluster {
            return Err(DropReason::WrongCluster);
        }
        if head.node == self.me.node && head.token == self.me.token {
            return Ok(Incoming::Own);
        }
        let keys = (self.keys)();
        let (_, key) = keys.iter().find(|(id, _)| *id == head.key).ok_or(DropReason::WrongKey)?;
        let message = match self.sender(&head) {
            Some(sender) if sender.opening.0 == head.key => unseal(&sender.opening.1, &head, datagram)?,
            _ => unseal(&derive(key, head.node, head.incarnation, head.token), &head, datagram)?,
        };
        // The datagram is from a cluster member, but it may be old or meant for another receiver.
        if self.peers.get(&head.node).is_some_and(|peer| head.incarnation < peer.incarnation) {
            return Err(DropReason::Superseded);
        }
        if head.to != self.me.token {
            return Ok(self.introduce(&head, from));
        }
        self.take(&head, key)?;
        self.learn(from, head.token);
        Ok(match head.kind {
            Kind::Gossip => Incoming::Gossip(message.to_vec()),
            Kind::Bye => Incoming::Bye(head.node, head.incarnation),
            Kind::Hello => self.resend(message, head.token),
        })
    }

    fn sender(&self, head: &Header) -> Option<&SenderState> {
        let peer = self.peers.get(&head.node).filter(|peer| peer.incarnation == head.incarnation)?;
        peer.senders.iter().find(|sender| sender.token == head.token)
    }

    /// Records a datagram in its sender's replay window. The datagram must carry our token, or it could be a replay of
    /// an old one.
    fn take(&mut self, head: &Header, key: &[u8; 32]) -> Result<(), DropReason> {
        let peer = self.peers.entry(head.node).or_default();
        if head.incarnation > peer.incarnation {
            *peer = PeerSessions { incarnation: head.incarnation, senders: Vec::new() };
        }
        let at = match peer.senders.iter().position(|sender| sender.token == head.token) {
            Some(at) => at,
            // Reject the new sender instead of evicting an existing one, because an evicted sender's datagrams could be
            // replayed.
            None if peer.senders.len() == DUPLICATES_MAX => return Err(DropReason::TooManyDuplicates),
            None => {
                let opening = (head.key, derive(key, head.node, head.incarnation, head.token));
                peer.senders.push(SenderState { token: head.token, window: Window::default(), opening });
                peer.senders.len() - 1
            }
        };
        let sender = &mut peer.senders[at];
        if sender.opening.0 != head.key {
            sender.opening = (head.key, derive(key, head.node, head.incarnation, head.token));
        }
        if sender.window.take(head.number) { Ok(()) } else { Err(DropReason::Replayed) }
    }

    /// Answers with a hello and stores nothing from the datagram, since it may be a replay. A live sender will resend
    /// it.
    fn introduce(&mut self, head: &Header, from: SocketAddr) -> Incoming {
        if head.kind != Kind::Gossip {
            return Incoming::Stale;
        }
        match self.seal(Kind::Hello, head.token, &head.number.to_be_bytes()) {
            Ok(hello) => Incoming::Introduce(from, hello),
            Err(_) => Incoming::Stale,
        }
    }

    /// Resends a message to its original address, which may differ from the source address of the hello.
    fn resend(&mut self, hello: &[u8], token: u64) -> Incoming {
        let number = hello.try_into().map(u64::from_be_bytes).unwrap_or_default();
        let Some(at) = self.sent.iter().position(|sent| sent.number == number) else { return Incoming::Stale };
        let Some(sent) = self.sent.remove(at) else { return Incoming::Stale };
        self.learn(sent.to, token);
        match self.seal(Kind::Gossip, token, &sent.message) {
            Ok(sealed) => Incoming::Resend(sent.to, sealed),
            Err(_) => Incoming::Stale,
        }
    }

    fn learn(&mut self, address: SocketAddr, token: u64) {
        if self.tokens.len() >= ADDRESSES && !self.tokens.contains_key(&address) {
            self.tokens.clear();
        }
        self.tokens.insert(address, token);
    }

    fn token_of(&self, address: SocketAddr) -> u64 {
        self.tokens.get(&address).copied().unwrap_or_default()
    }

    fn seal(&mut self, kind: Kind, to: u64, message: &[u8]) -> Result<Vec<u8>, DropReason> {
        if message.len() > PAYLOAD_BYTES_MAX {
            return Err(DropReason::TooLarge);
        }
        let (id, key) = (self.keys)().first().copied().ok_or(DropReason::WrongKey)?;
        if self.sealing.as_ref().is_none_or(|(current, _)| *current != id) {
            self.sealing = Some((id, derive(&key, self.me.node, self.me.incarnation, self.me.token)));
        }
        let Some((_, sealing)) = &self.sealing else { return Err(DropReason::WrongKey) };
        self.number += 1;
        let head = Header {
            kind,
            key: id,
            cluster: self.me.cluster,
            node: self.me.node,
            incarnation: self.me.incarnation,
            token: self.me.token,
            number: self.number,
            to,
        }
        .bytes();
        let mut sealed = message.to_vec();
        sealing
            .seal_in_place_append_tag(nonce(self.number), Aad::from(head), &mut sealed)
            .map_err(|_| DropReason::TooLarge)?;
        Ok([&head[..], &sealed].concat())
    }
}

fn unseal<'a>(key: &LessSafeKey, head: &Header, datagram: &'a mut [u8]) -> Result<&'a [u8], DropReason> {
    let (clear, sealed) = datagram.split_at_mut(HEADER_BYTES);
    let opened = key.open_in_place(nonce(head.number), Aad::from(&*clear), sealed);
    opened.map(|message| &*message).map_err(|_| DropReason::BadSeal)
}

/// The sequence number is a safe nonce, because it is used once per process and each process has its own key.
fn nonce(number: u64) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[NONCE_LEN - 8..].copy_from_slice(&number.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

fn derive(key: &[u8; 32], node: NodeId, incarnation: Incarnation, token: u64) -> LessSafeKey {
    let identity: Vec<u8> = [node.0, incarnation.0, token].iter().flat_map(|number| number.to_be_bytes()).collect();
    let derived = Salt::new(HKDF_SHA256, b"commons gossip, a life's key").extract(key);
    let info = [&identity[..]];
    let derived = derived.expand(&info, &CHACHA20_POLY1305).expect("32 bytes are within HKDF's output limit");
    LessSafeKey::new(UnboundKey::from(derived))
}
