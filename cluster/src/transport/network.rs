//! [`Network`] is the public handle to all connections between this node and the others.

use super::connection_guard::Secrets;
use super::counters::{AtomicCounters, Counters, count};
use super::dial;
use super::rejection::{RejectionLog, RejectionRecord};
use super::shared::{Dial, Limits, NetworkState};
use super::socket::Socket;
use super::throttle::Throttle;
use super::wait_queue::WaitQueue;
use super::{AddressLookup, CallError, Inbound, LinkStatus, Me, OutgoingSnapshot, accept, control, snapshots};
use crate::trust::Keyring;
use bytes::Bytes;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Semaphore, watch};
use wire::Format;
use wire::ids::NodeId;

/// All connections between this node and others. Clones share them, and they end when the last clone is dropped.
#[derive(Clone)]
pub struct Network {
    shared: Arc<NetworkState>,
    /// The keyring for dialling. It is `None` in tests without TLS.
    keyring: Option<Keyring>,
    _stop: Arc<StopOnDrop>,
}

struct StopOnDrop(Arc<NetworkState>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop();
    }
}

/// The status of a known peer.
#[derive(Clone, Debug)]
pub struct PeerStatus {
    pub node: NodeId,
    /// The time since anything arrived from it.
    pub heard: Option<Duration>,
    /// Why it is not connected.
    pub last_error: Option<String>,
}

impl Network {
    /// Starts the network. Calls and snapshots run on the current Tokio runtime, and the Raft connections get their own
    /// thread.
    pub fn start(
        me: Me,
        keyring: Keyring,
        address_of: AddressLookup,
        inbound: Arc<dyn Inbound>,
        move_bytes_per_second: u64,
    ) -> io::Result<Network> {
        let secrets = keyring.watch();
        let dial = dial::over_tls(keyring.clone());
        let limits = Limits { move_bytes_per_second, ..Limits::default() };
        let network = Network::start_with(me, dial, secrets, address_of, inbound, limits)?;
        Ok(Network { keyring: Some(keyring), ..network })
    }

    pub(super) fn start_with(
        me: Me,
        dial: Dial,
        secrets: Secrets,
        address_of: AddressLookup,
        inbound: Arc<dyn Inbound>,
        limits: Limits,
    ) -> io::Result<Network> {
        let stopped = watch::Sender::new(false);
        let (peers_runtime, peers_thread) = spawn_peers_thread(stopped.subscribe())?;
        let shared = Arc::new(NetworkState {
            me,
            active: AtomicU32::new(0),
            process: SmallRng::from_os_rng().random::<u64>().max(1),
            address_of,
            dial,
            secrets,
            inbound,
            peers_runtime,
            peers_thread: Mutex::new(Some(peers_thread)),
            runtime: Handle::try_current().map_err(io::Error::other)?,
            peers: RwLock::default(),
            report: Mutex::default(),
            stopped,
            leaving: watch::Sender::new(false),
            serving: watch::Sender::new(0),
            rejections: RejectionLog::default(),
            counters: AtomicCounters::default(),
            asking: Arc::new(Semaphore::new(limits.asking)),
            incoming: WaitQueue::new(limits.snapshots),
            throttle: Throttle::new(limits.snapshot_bytes_per_second, limits.move_bytes_per_second),
            limits,
        });
        Ok(Network { _stop: Arc::new(StopOnDrop(shared.clone())), keyring: None, shared })
    }

    /// Returns the keyring, if the network uses TLS.
    pub fn keyring(&self) -> Option<&Keyring> {
        self.keyring.as_ref()
    }

    /// Serves an accepted connection, after its TLS handshake, until it ends. Dropping the future closes the
    /// connection.
    pub async fn serve(&self, stream: impl Socket, peer: SocketAddr) -> Result<(), String> {
        accept::serve(&self.shared, Box::new(stream), peer).await
    }

    /// Sets the cluster's nodes. Connections to them are opened and kept, and connections to other nodes end.
    pub fn set_peers(&self, nodes: Vec<NodeId>) {
        self.shared.set_peers(&nodes);
    }

    /// Raises the active format. Peers that do not support it are rejected from now on.
    pub fn set_active_format(&self, active: Format) {
        self.shared.active.fetch_max(active.0, Relaxed);
    }

    /// Queues a frame for a node. The frame is dropped and counted if the queue is full or the node is unreachable.
    pub fn raft(&self, to: NodeId, frame: Bytes) {
        control::send(&self.shared, self.shared.reachable(to).as_deref(), frame);
    }

    /// Calls a node. Dropping the future cancels the call.
    pub async fn call(&self, to: NodeId, kind: u8, body: Bytes, deadline: Instant) -> Result<Bytes, CallError> {
        let peer = self.shared.reachable(to).ok_or_else(|| no_address(to))?;
        let answer = peer.calls.call(kind, body, deadline).await;
        if let Err(CallError::Refused(error)) = &answer
            && error.is(&wire::error::reasons::OVERLOADED)
        {
            count(&self.shared.counters.calls_overloaded);
        }
        answer
    }

    /// Dials `address`, and returns the id of the node of this cluster that answers there.
    pub async fn node_at(&self, address: &str) -> Result<NodeId, String> {
        let me = Me::asking(self.shared.me.cluster, self.shared.me.formats);
        let opened = dial::to_address(&self.shared.dial, address, &me).await;
        opened.map(|(_, node)| node).map_err(|why| why.to_string())
    }

    /// Sends a snapshot as soon as the node can receive it, and waits until it is accepted. Urgent snapshots go first.
    pub async fn snapshot(&self, to: NodeId, urgent: bool, snapshot: OutgoingSnapshot) -> Result<(), CallError> {
        let peer = self.shared.reachable(to).ok_or_else(|| no_address(to))?;
        snapshots::send(&self.shared, &peer, snapshot, urgent).await
    }

    /// Sets how urgent outgoing snapshots are (see [`crate::consensus::GroupView::pressure`]). `fully_replicated` means
    /// that every group led by this node has its full number of up-to-date replicas.
    pub fn set_snapshot_pressure(&self, pressure: u8, fully_replicated: bool) {
        self.shared.throttle.set_pressure(pressure, fully_replicated);
    }

    /// Returns the time since anything arrived on the node's Raft connection. A live node sends something every 250 ms.
    pub fn heard(&self, node: NodeId) -> Option<Duration> {
        self.shared.known(node)?.heard()
    }

    /// All known nodes.
    pub fn states(&self) -> Vec<PeerStatus> {
        let peers = self.shared.peers.read().unwrap_or_else(PoisonError::into_inner);
        let state = |(&node, peer): (&NodeId, &Arc<super::peer::Peer>)| PeerStatus {
            node,
            heard: peer.heard(),
            last_error: peer.last_error(),
        };
        peers.iter().map(state).collect()
    }

    /// Returns the links of this node and of the nodes that it hears, by the node that dials and the node that accepts.
    pub fn links(&self) -> BTreeMap<(NodeId, NodeId), LinkStatus> {
        let mut links = BTreeMap::new();
        for (from, report) in self.shared.reports() {
            links.extend(report.iter().map(|(to, link)| ((from, *to), link.clone())));
        }
        links
    }

    pub(crate) fn is_poorly_linked(&self) -> bool {
        self.shared.is_poorly_linked()
    }

    /// Returns the last rejection for each address. An entry is cleared when a dial to that address succeeds.
    pub fn rejections(&self) -> Vec<RejectionRecord> {
        self.shared.rejections.last()
    }

    pub fn counters(&self) -> Counters {
        let refused: BTreeMap<_, _> = self.shared.rejections.counted();
        self.shared.counters.now(refused)
    }

    #[cfg(test)]
    pub(super) fn snapshots_waiting(&self) -> usize {
        self.shared.incoming.len()
    }

    /// Tells all peers to stop calling this node, and waits until their calls in flight are answered. Returns false on
    /// a timeout. The caller must already have stopped accepting connections.
    pub async fn drain(&self, within: Duration) -> bool {
        self.shared.leaving.send_replace(true);
        let mut serving = self.shared.serving.subscribe();
        tokio::time::timeout(within, serving.wait_for(|lanes| *lanes == 0)).await.is_ok()
    }

    /// Ends all connections and the thread of the Raft connections. No new connection is opened afterwards.
    pub fn stop(&self) {
        self.shared.stop();
    }
}

fn no_address(to: NodeId) -> CallError {
    CallError::NotSent(format!("no address is known for {to}, or it is this node"))
}

/// Starts a runtime for the Raft connections alone, so that no other work can delay an election.
fn spawn_peers_thread(mut stopped: watch::Receiver<bool>) -> io::Result<(Handle, JoinHandle<()>)> {
    let (handle_sender, handle_receiver) = std::sync::mpsc::channel();
    let run = move || {
        let runtime = Builder::new_current_thread().enable_all().build();
        let _ = handle_sender.send(runtime.as_ref().map(|runtime| runtime.handle().clone()).map_err(|why| why.kind()));
        if let Ok(runtime) = runtime {
            let _ = runtime.block_on(stopped.wait_for(|stopped| *stopped));
            // A pending name lookup must not delay the shutdown.
            runtime.shutdown_background();
        }
    };
    let thread = thread::Builder::new().name("peers".into()).spawn(run)?;
    Ok((handle_receiver.recv().map_err(io::Error::other)??, thread))
}
