//! Lane 3: snapshots, each over a connection of its own.
//!
//! So one that is slow holds up no other, TCP itself pushes back, and one that is broken off is told by its closing.
//!
//! | sender | receiver |
//! |---|---|
//! | `Offer` | `Go` once it is this snapshot's turn: only now it is built, else it would grow old in line |
//! | `Head` | `Have`: the chunk to begin with. What it kept of one that broke off need not come again |
//! | `Chunk`… `End` | `Have` after each: they are in its rows |
//! | | `Done`, or `Failed` and why |
//!
//! A round of chunks leaves, is taken in, and then the sender rests as long as its [throttle](super::throttle) says. While
//! one side waits the other says now and then that it lives.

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
