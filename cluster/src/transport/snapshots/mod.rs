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

/// Each side says something at least every third of a silence; so many ticks of it without a word, and it is gone.
/// Ticks, since a process that was stopped for a while has not heard, but has been spoken to.
const QUIET_TICKS_MAX: u32 = 3;

/// In a knock: before all that are not.
const URGENT: u8 = 1;

/// A snapshot that is to be sent.
pub struct OutgoingSnapshot {
    /// The receiver has room and the cargo is not there: it is time to make it.
    pub on_admitted: Box<dyn FnOnce() + Send>,
    pub data: oneshot::Receiver<SnapshotData>,
    /// It is alive, in line or on its way; said every few seconds.
    pub on_progress: Box<dyn FnMut() + Send>,
}

/// A snapshot that is there.
pub struct SnapshotData {
    pub head: Bytes,
    /// Begins to read it, with the chunk of this number.
    pub chunks: Box<dyn FnOnce(u64) -> mpsc::Receiver<Bytes> + Send>,
}

impl OutgoingSnapshot {
    /// One whose cargo is there.
    pub fn ready(data: SnapshotData, on_progress: Box<dyn FnMut() + Send>) -> OutgoingSnapshot {
        let (give, taken) = oneshot::channel();
        let _ = give.send(data);
        OutgoingSnapshot { on_admitted: Box::new(|| {}), data: taken, on_progress }
    }
}
