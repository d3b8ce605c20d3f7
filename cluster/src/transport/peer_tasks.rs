//! Adds and removes peers, and supervises the tasks that keep their connections open.

use super::call_queue::Calls;
use super::peer::Peer;
use super::queue::Queue;
use super::shared::NetworkState;
use super::wait_queue::WaitQueue;
use super::{calls, control};
use futures::FutureExt;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, PoisonError};
use tokio::runtime::Handle;
use wire::ids::NodeId;

/// The most concurrent snapshots to one peer. Sending more than the peer accepts at once would only hold connections
/// open.
const SNAPSHOTS_TO_A_PEER: usize = 2;

impl NetworkState {
    /// Returns the peer, if it is known or has an address.
    pub fn reachable(self: &Arc<Self>, node: NodeId) -> Option<Arc<Peer>> {
        self.known(node).or_else(|| (self.address_of)(node).and_then(|_| self.peer(node)))
    }

    /// Returns the peer. An unknown peer is added first, and a Raft connection to it is kept open from then on. Returns
    /// `None` for this node itself and after a stop.
    pub fn peer(self: &Arc<Self>, node: NodeId) -> Option<Arc<Peer>> {
        let mut peers = self.peers.write().unwrap_or_else(PoisonError::into_inner);
        if node == self.me.node || *self.stopped.borrow() {
            return None;
        }
        if let Some(peer) = peers.get(&node) {
            return Some(peer.clone());
        }
        let (calls, asked) = Calls::new(self.limits.calls, self.limits.call_bytes);
        let queue = Queue::new(self.limits.raft_queue_bytes);
        let peer = Arc::new(Peer::new(node, queue, calls, WaitQueue::new(SNAPSHOTS_TO_A_PEER)));
        peers.insert(node, peer.clone());
        self.supervise(&self.peers_runtime, &peer, control::keep(self.clone(), peer.clone()));
        self.supervise(&self.runtime, &peer, calls::keep(self.clone(), peer.clone(), asked));
        Some(peer)
    }

    /// Spawns a peer's task. If the task panics, the peer is dropped and added again, so that its connections restart.
    fn supervise(
        self: &Arc<Self>,
        runtime: &Handle,
        peer: &Arc<Peer>,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        let (shared, peer) = (self.clone(), peer.clone());
        runtime.spawn(async move {
            if AssertUnwindSafe(task).catch_unwind().await.is_err() {
                tracing::error!(node = %peer.node, "a connection task panicked; see the panic message above");
                let mut peers = shared.peers.write().unwrap_or_else(PoisonError::into_inner);
                let known = peers.get(&peer.node).is_some_and(|known| Arc::ptr_eq(known, &peer));
                if known {
                    peers.remove(&peer.node);
                }
                drop(peers);
                peer.lifecycle.leave();
                if known {
                    shared.peer(peer.node);
                }
            }
        });
    }

    /// Replaces the set of known peers.
    pub fn set_peers(self: &Arc<Self>, nodes: &[NodeId]) {
        let mut left = Vec::new();
        self.peers.write().unwrap_or_else(PoisonError::into_inner).retain(|node, peer| {
            let stays = nodes.contains(node);
            if !stays {
                left.push(peer.clone());
            }
            stays
        });
        left.iter().for_each(|peer| peer.lifecycle.leave());
        for &node in nodes {
            self.peer(node);
        }
    }
}
