//! The network between nodes. Consensus frames, calls and snapshots each use their own *class* of connection.
//!
//! | class | carries | runs on |
//! |---|---|---|
//! | Raft | Consensus frames and keep-alives. It is kept open to every known node. | the dedicated thread "peers" |
//! | calls | Many calls at a time. It is dialled for the first call and kept open. | the runtime of [`Network::start`] |
//! | snapshot | One snapshot per connection. | the same runtime |
//! | relay | A connection between two other nodes whose link is broken. | where the carried class runs |
//! | one-shot | One call from a node that need not be a member. | the same runtime |
//!
//! So an election never waits for user requests, and a call never waits for a snapshot. The node that has something to
//! send dials the connection. Each connection begins with a handshake, which rejects a peer with a specific
//! [`Rejection`] if it belongs to another cluster, uses a format that is too old or too new, has this node's own id, or
//! is an old incarnation.
//!
//! This module knows nothing of groups, replicas or services. It gets addresses from the [`AddressLookup`] at each
//! dial, and its certificates from the keyring.

mod accept;
mod backoff;
mod call_queue;
mod calls;
mod connection_guard;
mod control;
mod counters;
mod dial;
mod frame;
mod hello;
mod link;
mod network;
mod one_shot;
mod peer;
mod peer_tasks;
mod quality;
mod queue;
mod reachability;
mod relay;
mod resolver;
mod wait_queue;

mod rejection;
mod shared;
mod snapshots;
mod socket;
mod tcp_stats;
#[cfg(test)]
mod tests;
mod throttle;

pub use counters::Counters;
pub use frame::BODY_BYTES_MAX;
pub use network::{Network, PeerStatus};
pub use one_shot::{ask, knock};
pub use peer::LinkStatus;
pub use rejection::{OTHER_FORMAT, OTHER_SECRET, Rejection, RejectionRecord};
pub use snapshots::{NOT_TAKEN, OutgoingSnapshot, SnapshotData};
pub use socket::Socket;

use async_trait::async_trait;
use bytes::Bytes;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use wire::Formats;
use wire::ids::{ClusterId, Incarnation, NodeId};

/// The identity of this node. A node without a cluster has id 0. Such a node may only make one-shot calls with [`ask`],
/// and it answers only other nodes that have no cluster either.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Me {
    pub cluster: Option<ClusterId>,
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// The formats that its binary supports.
    pub formats: Formats,
}

impl Me {
    /// Returns the identity of a caller that is not a member, because it has no cluster or its data directory is not
    /// open.
    pub fn asking(cluster: Option<ClusterId>, formats: Formats) -> Me {
        Me { cluster, node: NodeId(0), incarnation: Incarnation(0), formats }
    }
}

/// Returns a node's `host:port` from the registry. It is called at each dial, and before sending to an unknown node.
pub type AddressLookup = Arc<dyn Fn(NodeId) -> Option<String> + Send + Sync>;

/// Handles what other nodes send.
#[async_trait]
pub trait Inbound: Send + Sync + 'static {
    /// Handles a consensus frame. It runs on the thread of the Raft connections and must not block.
    fn raft(&self, from: NodeId, frame: Bytes);

    /// Handles the notice that a peer's process seems to have ended: its Raft connections are closed, and its port
    /// refuses new ones. The notice is repeated after every refused dial. It runs on the same thread as
    /// [`Inbound::raft`].
    fn down(&self, _peer: NodeId) {}

    /// Handles one call, on its own task. The future is dropped when the caller is gone or the deadline passes. `from`
    /// is node 0 for a caller that wants to join.
    async fn call(&self, from: NodeId, kind: u8, body: Bytes, time_left: Duration) -> Result<Bytes, wire::Error>;

    /// Receives one snapshot. The handler sends the number of the next chunk that it needs to `have`, at the start and
    /// after each chunk. `chunks` also ends if the sender is gone, so the last chunk must identify itself.
    async fn snapshot(
        &self,
        from: NodeId,
        head: Bytes,
        chunks: mpsc::Receiver<Bytes>,
        have: watch::Sender<Option<u64>>,
    ) -> Result<(), String>;
}

/// Why a call has no answer.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum CallError {
    /// The call did not reach the peer, so it is safe to retry on any node.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The call was sent, and the connection ended without a response. The outcome is unknown.
    #[error("sent, but no valid response arrived: {0}")]
    Lost(String),
    /// The peer returned an error, or too many calls were in flight to send this one.
    #[error(transparent)]
    Refused(wire::Error),
    /// The call was sent, and no response came in time. The outcome is unknown.
    #[error("no answer in time")]
    TimedOut,
}

/// Locks a mutex and ignores poisoning. That is safe because every update under these locks is a single step, so a
/// panic cannot leave one half done.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
