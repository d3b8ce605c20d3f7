//! The network between nodes. Consensus frames, calls and snapshots each use their own *class* of connection.
//!
//! | class | carries | runs on |
//! |---|---|---|
//! | Raft | Consensus frames and keep-alives. It is kept open to every known node. | the dedicated thread "peers" |
//! | calls | Many calls at a time. It is dialled for the first call and kept open. | the runtime of [`Network::start`] |
//! | snapshot | One snapshot per connection. | the same runtime |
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
mod queue;
mod wait_queue;

mod rejection;
mod shared;
mod snapshots;
mod socket;
#[cfg(test)]
mod tests;
mod throttle;

pub use counters::Counters;
pub use frame::BODY_BYTES_MAX;
pub use network::{Network, PeerStatus};
pub use one_shot::{ask, knock};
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

/// Who this node is. Without a cluster (and as node 0) it waits for one: it may only [`ask`], and answers only others that
/// have none either.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Me {
    pub cluster: Option<ClusterId>,
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// What its program knows.
    pub formats: Formats,
}

impl Me {
    /// Who asks and is no member: it has no cluster yet, or its folder is not open.
    pub fn asking(cluster: Option<ClusterId>, formats: Formats) -> Me {
        Me { cluster, node: NodeId(0), incarnation: Incarnation(0), formats }
    }
}

/// `host:port` of a node, from the registry. Asked at each dial, and before anything is sent to a node not yet known.
pub type AddressLookup = Arc<dyn Fn(NodeId) -> Option<String> + Send + Sync>;

/// What other nodes' words come to.
#[async_trait]
pub trait Inbound: Send + Sync + 'static {
    /// Called on the thread of lane 1: it never blocks.
    fn raft(&self, from: NodeId, frame: Bytes);

    /// One call, on a task of its own. It is dropped, wherever it waits, when its caller is gone or its time is over.
    /// `from` is node 0 where somebody asks to join.
    async fn call(&self, from: NodeId, kind: u8, body: Bytes, time_left: Duration) -> Result<Bytes, wire::Error>;

    /// One snapshot. `have` is told the number of the chunk to begin with, and then after each chunk that of the next. The
    /// chunks also end when the sender is gone: the last one has to tell that it is the last.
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
    /// It did not get there: trying again, elsewhere too, is safe.
    #[error("not sent: {0}")]
    NotSent(String),
    /// It was sent, and the connection ended without an answer: nobody knows.
    #[error("lost on its way: {0}")]
    Lost(String),
    /// The other side's answer; or there was no room to send it.
    #[error(transparent)]
    Refused(wire::Error),
    /// It was sent, and there was no answer in time: nobody knows.
    #[error("no answer in time")]
    TimedOut,
}

/// A lock whose holder panicked is still whole: none here is held over a change of two things.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
