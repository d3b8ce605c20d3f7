//! Transfers snapshots, each over its own connection.
//!
//! With separate connections a slow transfer delays no other, TCP provides the backpressure, and a closed connection
//! signals an interrupted transfer.
//!
//! | sender | receiver |
//! |---|---|
//! | `Offer` | `Go`, when it has capacity. The snapshot is built only then, so that it does not age in the queue. |
//! | `Head` | `Have`, with the first chunk it needs. Chunks kept from an interrupted transfer are not sent again. |
//! | `Chunk`… `End` | `Have` after each chunk that it has staged. |
//! | | `Done`, or `Failed` with the reason. |
//!
//! The sender sends a round of chunks, waits until they are acknowledged, and then pauses for as long as its
//! [throttle](super::throttle) says. Both sides send keep-alives while the other waits.

mod send;
mod serve;

pub use send::{NOT_TAKEN, send};
pub use serve::serve;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

/// Each side sends something on every tick, and a transfer fails after this many silent ticks. Ticks are counted
/// instead of time, so that a process that was paused does not mistake its own pause for the peer's silence.
const QUIET_TICKS_MAX: u32 = 3;

/// Marks an offer as urgent, which puts it ahead of the others.
const URGENT: u8 = 1;

/// A snapshot that is to be sent.
pub struct OutgoingSnapshot {
    /// Called when the receiver is ready and the snapshot still has to be built.
    pub on_admitted: Box<dyn FnOnce() + Send>,
    pub data: oneshot::Receiver<SnapshotData>,
    /// Called every few seconds while the transfer is queued or running.
    pub on_progress: Box<dyn FnMut() + Send>,
}

/// A built snapshot.
pub struct SnapshotData {
    pub head: Bytes,
    /// Starts reading the chunks, from the given number on.
    pub chunks: Box<dyn FnOnce(u64) -> mpsc::Receiver<Bytes> + Send>,
}

impl OutgoingSnapshot {
    /// Wraps a snapshot that is already built.
    pub fn ready(data: SnapshotData, on_progress: Box<dyn FnMut() + Send>) -> OutgoingSnapshot {
        let (give, taken) = oneshot::channel();
        let _ = give.send(data);
        OutgoingSnapshot { on_admitted: Box::new(|| {}), data: taken, on_progress }
    }
}
