//! A snapshot in transit, and the thread that receives it.

use bytes::Bytes;
use cluster::runtime::{Receiver, SnapshotName};
use std::sync::mpsc;
use std::thread::JoinHandle;
use wire::ids::{GroupId, ReplicaId};

/// A consistent snapshot of a group's rows.
#[derive(Clone)]
pub struct SnapshotData {
    pub(super) name: SnapshotName,
    pub(super) chunks: Vec<Bytes>,
}

/// A snapshot transfer in progress.
pub struct Stream {
    pub(super) from: (usize, u64),
    pub(super) to: (usize, u64),
    pub(super) group: GroupId,
    pub(super) replica: ReplicaId,
    pub(super) head: Bytes,
    pub(super) chunks: Vec<Bytes>,
    /// The index of the next chunk to send.
    pub(super) next: usize,
    pub(super) incoming: Option<Incoming>,
}

impl Stream {
    /// Returns the number of chunks that the receiver has.
    pub fn sent(&self) -> usize {
        self.next
    }
}

enum ReceiverEvent {
    /// The receiver already has all chunks before this one.
    StartsAt(u64),
    NeedsChunk,
    Ended(Result<(), String>),
}

/// The receiving side of a transfer. Its thread runs in lockstep with the world.
pub(super) struct Incoming {
    pub(super) feed: Option<mpsc::Sender<Bytes>>,
    events: mpsc::Receiver<ReceiverEvent>,
    thread: Option<JoinHandle<()>>,
    /// The chunk at which the receiver started or resumed.
    pub(super) from: Option<u64>,
}

impl Incoming {
    pub(super) fn begin(receiver: Receiver, head: Bytes) -> Incoming {
        let ((feed, chunks), (sender, events)) = (mpsc::channel(), mpsc::channel());
        let thread = std::thread::spawn(move || {
            let (wants, has) = (sender.clone(), sender.clone());
            let have = |next| drop(has.send(ReceiverEvent::StartsAt(next)));
            let next = || {
                // The send fails only if the world has dropped the transfer.
                wants.send(ReceiverEvent::NeedsChunk).ok()?;
                chunks.recv().ok()
            };
            let ended = receiver.receive(&head, have, next).map_err(|error| error.to_string());
            let _ = sender.send(ReceiverEvent::Ended(ended));
        });
        Incoming { feed: Some(feed), events, thread: Some(thread), from: None }
    }

    /// Waits for the receiver. Returns its result if it has ended, or `None` if it asks for another chunk.
    pub(super) fn wait(&mut self) -> Option<Result<(), String>> {
        loop {
            match self.events.recv() {
                Ok(ReceiverEvent::StartsAt(next)) => _ = self.from.get_or_insert(next),
                Ok(ReceiverEvent::NeedsChunk) => return None,
                Ok(ReceiverEvent::Ended(ended)) => return Some(ended),
                Err(_) => return Some(Err("the receiver panicked".into())),
            }
        }
    }
}

impl Drop for Incoming {
    /// Ends the receiver's thread by closing its channel, and joins it before the world continues.
    fn drop(&mut self) {
        self.feed = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
