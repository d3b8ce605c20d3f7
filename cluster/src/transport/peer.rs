//! The state kept for one peer: what is queued for it, and when something last arrived from it.

use super::call_queue::Calls;
use super::connection_guard::PeerLifecycle;
use super::locked;
use super::quality::Quality;
use super::queue::Queue;
use super::wait_queue::WaitQueue;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};
use wire::ids::NodeId;

/// How one node reaches another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LinkStatus {
    /// The nodes that relay the connection. The list is empty for a direct connection, and `None` without a connection.
    pub relays: Option<Vec<NodeId>>,
    /// Why the direct connection fails, if it does although the peer is running.
    pub fault: Option<String>,
    /// What is wrong with the lookup of the peer's name.
    pub dns_fault: Option<String>,
    /// Why the link is unreliable, if it is.
    pub unreliable: Option<String>,
}

pub type Report = Arc<BTreeMap<NodeId, LinkStatus>>;

pub struct Peer {
    pub node: NodeId,
    pub lifecycle: PeerLifecycle,
    born: Instant,
    /// When something last arrived, as milliseconds since `born` plus one. 0 means never.
    heard: AtomicU64,
    /// How often the Raft connection has opened. An increase ends the redial pause of the call connection.
    pub opened: AtomicU64,
    /// Notified when the peer dials us or answers through a relay, which shows that it is running.
    pub dialled_in: Notify,
    /// The number of open Raft connections that the peer has dialled.
    inbound: AtomicU64,
    last_error: Mutex<Option<String>>,
    /// The relays of the latest Raft connection. Calls and snapshots take the same route.
    pub relays: watch::Sender<Vec<NodeId>>,
    /// The peer's latest report on its links.
    pub report: Mutex<Report>,
    pub quality: Mutex<Quality>,
    wants_large_keep_alive: AtomicBool,
    pub raft: Queue,
    pub calls: Calls,
    /// Limits the concurrent snapshots to this peer.
    pub snapshots: WaitQueue,
}

/// Counts a Raft connection that the peer has dialled as open, until it is dropped.
pub struct InboundGuard<'a>(&'a Peer);

impl Drop for InboundGuard<'_> {
    fn drop(&mut self) {
        self.0.inbound.fetch_sub(1, Relaxed);
    }
}

impl Peer {
    pub fn new(node: NodeId, raft: Queue, calls: Calls, snapshots: WaitQueue) -> Peer {
        Peer {
            node,
            lifecycle: PeerLifecycle::default(),
            born: Instant::now(),
            heard: AtomicU64::new(0),
            opened: AtomicU64::new(0),
            dialled_in: Notify::new(),
            inbound: AtomicU64::new(0),
            last_error: Mutex::new(None),
            relays: watch::Sender::default(),
            report: Mutex::default(),
            quality: Mutex::default(),
            wants_large_keep_alive: AtomicBool::new(false),
            raft,
            calls,
            snapshots,
        }
    }

    pub fn count_inbound(&self) -> InboundGuard<'_> {
        self.inbound.fetch_add(1, Relaxed);
        InboundGuard(self)
    }

    /// Whether a Raft connection that the peer has dialled is open.
    pub fn has_inbound(&self) -> bool {
        self.inbound.load(Relaxed) > 0
    }

    /// Makes the Raft connection exchange large packets. If the link drops them, that connection falls silent and ends.
    pub fn request_large_keep_alive(&self) {
        self.wants_large_keep_alive.store(true, Relaxed);
    }

    /// Returns whether a large keep-alive was requested since the last call.
    pub fn take_keep_alive_request(&self) -> bool {
        self.wants_large_keep_alive.swap(false, Relaxed)
    }

    /// Records that something arrived on the Raft connection.
    pub fn record_activity(&self) {
        self.heard.store(self.born.elapsed().as_millis() as u64 + 1, Relaxed);
    }

    pub fn heard(&self) -> Option<Duration> {
        let at = self.heard.load(Relaxed).checked_sub(1)?;
        Some(self.born.elapsed().saturating_sub(Duration::from_millis(at)))
    }

    /// Returns why the Raft connection is down, if it is known to be.
    pub fn last_error(&self) -> Option<String> {
        locked(&self.last_error).clone()
    }

    /// Sets the last error and returns the previous one.
    pub fn set_last_error(&self, last_error: Option<String>) -> Option<String> {
        std::mem::replace(&mut *locked(&self.last_error), last_error)
    }
}
