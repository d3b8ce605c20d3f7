//! The state that all connections of a node share: its identity, its peers, its limits and its counters.

use super::connection_guard::Secrets;
use super::counters::{AtomicCounters, count};
use super::hello::{ConnectError, ConnectionClass, Hello};
use super::peer::{Peer, Report};
use super::rejection::{Rejection, RejectionLog};
use super::socket::Socket;
use super::throttle::Throttle;
use super::wait_queue::WaitQueue;
use super::{AddressLookup, Inbound, Me};
use futures::future::BoxFuture;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use wire::ids::NodeId;
use wire::{Format, Formats};

/// Opens a stream to `host:port`.
pub type Dial = Arc<dyn Fn(String) -> BoxFuture<'static, Result<Box<dyn Socket>, ConnectError>> + Send + Sync>;

/// The limits and timeouts of the transport. Tests use smaller ones.
#[derive(Clone, Debug)]
pub struct Limits {
    /// A Raft connection sends a keep-alive after this long without a frame.
    pub keep_alive: Duration,
    /// A Raft connection is dead after this long without receiving anything.
    pub silence: Duration,
    /// The timeout for the handshake of an incoming connection.
    pub hello_within: Duration,
    pub raft_queue_bytes: usize,
    /// The most calls in flight to one peer, and from one connection.
    pub calls: usize,
    /// The most bytes of call bodies in flight to one peer.
    pub call_bytes: usize,
    /// The most one-shot connections at a time.
    pub asking: usize,
    /// A one-shot connection is closed after being idle for this long.
    pub one_shot_idle: Duration,
    /// The most incoming snapshots at a time.
    pub snapshots: usize,
    /// A snapshot transfer fails after about this much silence. Keep-alives are sent at one third of this interval.
    pub snapshot_silence: Duration,
    pub snapshot_bytes_per_second: u64,
    /// The rate limit for snapshots that only rebalance replicas. It applies while every group led by this node is
    /// fully replicated.
    pub move_bytes_per_second: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            keep_alive: Duration::from_millis(250),
            silence: Duration::from_secs(2),
            hello_within: Duration::from_secs(5),
            raft_queue_bytes: 8 << 20,
            calls: 4096,
            call_bytes: 64 << 20,
            asking: 64,
            one_shot_idle: Duration::from_secs(30),
            snapshots: 2,
            snapshot_silence: Duration::from_secs(10),
            snapshot_bytes_per_second: 64 << 20,
            move_bytes_per_second: 64 << 20,
        }
    }
}

pub struct NetworkState {
    pub me: Me,
    /// The cluster's active format. Older formats are no longer offered.
    pub active: AtomicU32,
    /// The random id of this process; see [`Hello::process`].
    pub process: u64,
    pub address_of: AddressLookup,
    pub dial: Dial,
    pub secrets: Secrets,
    pub inbound: Arc<dyn Inbound>,
    pub limits: Limits,
    /// The runtime that runs only the Raft connections.
    pub peers_runtime: Handle,
    pub peers_thread: Mutex<Option<JoinHandle<()>>>,
    /// The runtime for calls and snapshots.
    pub runtime: Handle,
    pub peers: RwLock<BTreeMap<NodeId, Arc<Peer>>>,
    /// This node's report on its links.
    pub report: Mutex<Report>,
    pub stopped: watch::Sender<bool>,
    /// The node is shutting down and accepts no more calls.
    pub leaving: watch::Sender<bool>,
    /// The number of connections on which peers' calls are being served.
    pub serving: watch::Sender<usize>,
    pub rejections: RejectionLog,
    pub counters: AtomicCounters,
    pub asking: Arc<Semaphore>,
    /// Limits the concurrent incoming snapshots.
    pub incoming: WaitQueue,
    pub throttle: Throttle,
}

/// Rejects a peer that has no format in common with this node.
pub fn check_formats(ours: Formats, theirs: &Hello) -> Result<(), Rejection> {
    match ours.common(theirs.formats) {
        Some(_) => Ok(()),
        None => Err(Rejection::Version { theirs: theirs.formats, ours }),
    }
}

impl NetworkState {
    pub fn hello(&self, class: ConnectionClass) -> Hello {
        let Me { cluster, node, incarnation, .. } = self.me;
        Hello { formats: self.formats(), cluster, node, incarnation, process: self.process, class }
    }

    /// Returns the formats that this node offers to peers.
    pub fn formats(&self) -> Formats {
        self.me.formats.for_peers().since(Format(self.active.load(Relaxed)))
    }

    /// Returns a watch on the secrets for a new connection. It fires only when they are replaced after this call.
    pub fn secrets(&self) -> Secrets {
        let mut secrets = self.secrets.clone();
        secrets.mark_unchanged();
        secrets
    }

    /// Runs the checks on a peer that need only its hello.
    pub fn check_hello(&self, theirs: &Hello) -> Result<(), Rejection> {
        check_formats(self.formats(), theirs)?;
        let Some(ours) = self.me.cluster else {
            // Two nodes without a cluster may make one-shot calls to each other in order to bootstrap.
            return match (theirs.cluster, theirs.class) {
                (None, ConnectionClass::OneShot) => Ok(()),
                _ => Err(Rejection::Joining),
            };
        };
        match theirs.cluster {
            Some(theirs) if theirs != ours => Err(Rejection::OtherCluster { theirs, ours }),
            None if theirs.class == ConnectionClass::OneShot => Ok(()),
            None => Err(Rejection::NotJoined),
            Some(_) if theirs.node == self.me.node && theirs.process == self.process => Err(Rejection::OwnAddress),
            Some(_) if theirs.node == self.me.node => Err(Rejection::OwnNode(theirs.node)),
            Some(_) => Ok(()),
        }
    }

    pub fn known(&self, node: NodeId) -> Option<Arc<Peer>> {
        self.peers.read().unwrap_or_else(PoisonError::into_inner).get(&node).cloned()
    }

    /// Ends every connection and prevents new ones.
    pub fn stop(&self) {
        self.stopped.send_replace(true);
        let peers = std::mem::take(&mut *self.peers.write().unwrap_or_else(PoisonError::into_inner));
        peers.values().for_each(|peer| peer.lifecycle.leave());
        let thread = self.peers_thread.lock().unwrap_or_else(PoisonError::into_inner).take();
        // Joining the thread releases what its tasks hold. The caller may be one of those tasks, and must not join
        // itself.
        if let Some(thread) = thread.filter(|thread| thread.thread().id() != thread::current().id()) {
            let _ = thread.join();
        }
    }

    /// Records a failed connection attempt.
    pub fn failed(&self, address: &str, why: &ConnectError) {
        count(&self.counters.failed);
        if let ConnectError::Refused(rejection) = why {
            self.rejections.add(address.to_string(), rejection);
        }
    }
}
