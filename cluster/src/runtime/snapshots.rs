//! Builds snapshots for other nodes. When the receiver is ready, a point-in-time view of the rows is held open, and it
//! is streamed as often as needed.
//!
//! Each snapshot has a thread that holds the engine's view, and each stream has another that blocks while the receiver
//! is busy. There are few such threads, because a node receives two snapshots at a time and a queued snapshot is not
//! built yet.
//!
//! If two transfers to one replica overlap, only the result of the newer one is reported. The receiver aborts the older
//! one, and if that were reported as a failure, Raft would start a third transfer, which would abort the second, and so
//! on for ever.

use super::receive::{SnapshotHead, SnapshotName};
use super::{LoopRequest, PeerSenderCell, ReplicaCell, SendRequest, members};
use crate::consensus::{Input, SnapshotHandle, SnapshotId};
use crate::transport::{OutgoingSnapshot, SnapshotData};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use storage::replica::{CHUNK_BYTES, Rows};
use tokio::sync::{mpsc as chunks, oneshot};
use wire::codec;
use wire::ids::{GroupId, ReplicaId};

/// A snapshot job from the ready loop.
pub enum SnapshotJob {
    Build { group: GroupId, to: ReplicaId },
    Stream { group: GroupId, to: ReplicaId, snapshot: SnapshotId, message: Bytes },
    Release { snapshot: SnapshotId },
}

/// The number of chunks that are read before the receiver needs them.
const CHUNKS_AHEAD: usize = 2;

/// A replica on another node.
type Peer = (GroupId, ReplicaId);

/// A request to stream a snapshot, starting at chunk `from`.
struct StreamRequest {
    from: u32,
    chunks: chunks::Sender<Bytes>,
}

/// A point-in-time view of a group's rows that is held open.
struct HeldSnapshot {
    /// The peer and the number of the transfer for which it was built.
    by: (Peer, u64),
    stream_requests: Sender<StreamRequest>,
    name: SnapshotName,
    bytes: u64,
}

/// The snapshots that are held open or queued. Clones share the state.
#[derive(Clone)]
pub(super) struct Snapshots {
    slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    send: SendRequest,
    peer_sender: PeerSenderCell,
    shared: Arc<Mutex<SnapshotsState>>,
}

#[derive(Default)]
struct SnapshotsState {
    held: BTreeMap<SnapshotId, HeldSnapshot>,
    built: u64,
    /// Transfers that are waiting for the receiver's admission, and whose snapshot is not built yet.
    awaiting_data: BTreeMap<Peer, (u64, oneshot::Sender<SnapshotData>)>,
    /// The number of the newest transfer to each peer.
    newest: BTreeMap<Peer, u64>,
    transfers: u64,
}

impl SnapshotsState {
    fn next(&mut self, peer: Peer) -> u64 {
        self.transfers += 1;
        self.newest.insert(peer, self.transfers);
        self.transfers
    }

    /// Ends the transfer with this number, if it is still waiting for its snapshot.
    fn cancel(&mut self, peer: Peer, number: u64) {
        if self.awaiting_data.get(&peer).is_some_and(|(of, _)| *of == number) {
            self.awaiting_data.remove(&peer);
        }
    }
}

impl Snapshots {
    pub(super) fn new(
        slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
        send: SendRequest,
        peer_sender: PeerSenderCell,
    ) -> Snapshots {
        Snapshots { slots, send, peer_sender, shared: Arc::default() }
    }

    pub(super) fn carry_out(&self, job: SnapshotJob) {
        match job {
            SnapshotJob::Build { group, to } => self.enqueue(group, to),
            SnapshotJob::Stream { group, to, snapshot, message } => self.stream(group, to, snapshot, message),
            SnapshotJob::Release { snapshot } => {
                let mut shared = self.lock();
                if let Some(HeldSnapshot { by: (peer, queued), .. }) = shared.held.remove(&snapshot) {
                    shared.cancel(peer, queued);
                }
            }
        }
    }

    /// Queues a transfer to the peer, unless one is queued already.
    fn enqueue(&self, group: GroupId, to: ReplicaId) {
        let (give, data) = oneshot::channel();
        let number = {
            let mut shared = self.lock();
            if shared.awaiting_data.contains_key(&(group, to)) {
                return;
            }
            let number = shared.next((group, to));
            shared.awaiting_data.insert((group, to), (number, give));
            number
        };
        let on_admitted = {
            let this = self.clone();
            Box::new(move || this.build(group, to, number))
        };
        self.start_transfer(group, to, number, on_admitted, data);
    }

    fn stream(&self, group: GroupId, to: ReplicaId, snapshot: SnapshotId, message: Bytes) {
        let (data, waiting) = {
            let mut shared = self.lock();
            let data = shared.held.get(&snapshot).map(|held| snapshot_data(held, group, to, message));
            (data, shared.awaiting_data.remove(&(group, to)))
        };
        let Some(data) = data else { return self.ended(group, to, false) };
        let unsent = match waiting {
            Some((_, queued)) => queued.send(data).err(),
            None => Some(data),
        };
        if let Some(data) = unsent {
            let (give, taken) = oneshot::channel();
            let _ = give.send(data);
            let number = self.lock().next((group, to));
            self.start_transfer(group, to, number, Box::new(|| {}), taken);
        }
    }

    fn start_transfer(
        &self,
        group: GroupId,
        to: ReplicaId,
        number: u64,
        on_admitted: Box<dyn FnOnce() + Send>,
        data: oneshot::Receiver<SnapshotData>,
    ) {
        let ended = {
            let this = self.clone();
            Box::new(move |ok| {
                let mut shared = this.lock();
                shared.cancel((group, to), number);
                let counts = shared.newest.get(&(group, to)) == Some(&number);
                if counts {
                    shared.newest.remove(&(group, to));
                }
                drop(shared);
                if counts {
                    this.ended(group, to, ok);
                }
            })
        };
        let Some(peers) = self.peer_sender.get() else { return ended(false) };
        let send = self.send.clone();
        let on_progress = Box::new(move || send_input(&send, Input::SnapshotMoved { group, to }));
        (peers.ship)(group, to, OutgoingSnapshot { on_admitted, data, on_progress }, ended);
    }

    fn ended(&self, group: GroupId, to: ReplicaId, ok: bool) {
        send_input(&self.send, Input::SnapshotSent { group, to, ok });
    }

    fn build(&self, group: GroupId, to: ReplicaId, queued: u64) {
        let Some(store) = self.slots.get(&group).and_then(|slot| slot.get()) else {
            return self.lock().cancel((group, to), queued);
        };
        let this = self.clone();
        let hold = move || {
            let bytes = store.bytes();
            let held = store.view(|rows| {
                this.hold(rows, ((group, to), queued), bytes);
                Ok(())
            });
            if let Err(error) = held {
                // The consensus core requests the snapshot again after a timeout.
                tracing::error!(%group, %error, "could not build a snapshot");
            }
        };
        if let Err(error) = thread::Builder::new().name(format!("snapshot-{group}")).spawn(hold) {
            tracing::error!(%group, %error, "could not start a thread to build a snapshot");
        }
    }

    /// Holds the view open until the snapshot is released and no stream reads it.
    fn hold(&self, rows: &Rows<'_>, by: (Peer, u64), bytes: u64) {
        let (state, group) = (rows.state(), by.0.0);
        let Ok((_, conf)) = members(state) else { return };
        let (stream_requests, begun) = mpsc::channel();
        let name = SnapshotName::of(state, CHUNK_BYTES);
        let id = {
            let mut shared = self.lock();
            shared.built += 1;
            let id = SnapshotId(shared.built);
            shared.held.insert(id, HeldSnapshot { by, stream_requests, name, bytes });
            id
        };
        let handle = SnapshotHandle { group, id, index: state.applied, term: state.applied_term, conf };
        send_input(&self.send, Input::SnapshotBuilt(handle));
        serve(rows, group, &begun);
    }

    fn lock(&self) -> MutexGuard<'_, SnapshotsState> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the data of a held snapshot. Reading starts when the receiver has named its first chunk.
fn snapshot_data(held: &HeldSnapshot, group: GroupId, to: ReplicaId, message: Bytes) -> SnapshotData {
    let head = SnapshotHead { group, to, name: held.name, bytes: held.bytes, message: wire::Bytes(message.to_vec()) };
    let head = codec::encode(&head).expect("encoding a snapshot header cannot fail").into();
    let stream_requests = held.stream_requests.clone();
    let chunks = Box::new(move |from: u64| {
        let (chunks, stream) = chunks::channel(CHUNKS_AHEAD);
        // A chunk number beyond the end yields no chunks, and the receiver then reports the missing last chunk.
        let from = u32::try_from(from).unwrap_or(u32::MAX);
        // This fails only if the snapshot's thread is gone, and then the chunks end at once.
        let _ = stream_requests.send(StreamRequest { from, chunks });
        stream
    });
    SnapshotData { head, chunks }
}

/// Serves each stream request on its own thread, so that a slow receiver delays no other.
fn serve(rows: &Rows<'_>, group: GroupId, begun: &Receiver<StreamRequest>) {
    thread::scope(|scope| {
        while let Ok(StreamRequest { from, chunks }) = begun.recv() {
            let read = move || {
                let mut pass_on = |chunk| match chunks.blocking_send(chunk) {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                };
                if let Err(error) = rows.snapshot(CHUNK_BYTES, from, &mut pass_on) {
                    // The receiver will report the missing last chunk.
                    tracing::error!(%group, %error, "could not read a snapshot");
                }
            };
            if let Err(error) = thread::Builder::new().name(format!("stream-{group}")).spawn_scoped(scope, read) {
                tracing::error!(%group, %error, "could not start a thread to stream a snapshot");
            }
        }
    });
}

fn send_input(send: &SendRequest, input: Input) {
    // This fails only if the node is stopping.
    let _ = send(LoopRequest::Input(input));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::SendSnapshot;
    use crate::runtime::{PeerSender, join};
    use storage::state::{Engine, Memory};

    const GROUP: GroupId = GroupId(1);
    const TO: ReplicaId = ReplicaId(3);

    type Shipped = Arc<Mutex<Vec<(OutgoingSnapshot, Box<dyn FnOnce(bool) + Send>)>>>;

    /// Returns a `Snapshots`, the inputs that it sends to the ready loop, and the transfers that it starts, in order.
    fn snapshots() -> (Snapshots, mpsc::Receiver<Input>, Shipped) {
        let engine: Arc<dyn Engine> = Arc::new(Memory::new());
        let (_, store) = join(&engine, GROUP, ReplicaId(1)).unwrap();
        let (tell, told) = mpsc::channel();
        let tell = Mutex::new(tell);
        let send: SendRequest = Arc::new(move |ask| {
            if let LoopRequest::Input(input) = ask {
                tell.lock().unwrap().send(input).unwrap();
            }
            None
        });
        let transfers = Shipped::default();
        let ship: SendSnapshot = {
            let transfers = transfers.clone();
            Arc::new(move |_, _, freight, ended| transfers.lock().unwrap().push((freight, ended)))
        };
        let peer_sender = PeerSenderCell::default();
        let peers = PeerSender { node_of: Arc::new(|_, _| None), send: Arc::new(|_, _| {}), ship };
        assert!(peer_sender.set(peers).is_ok());
        let slots = Arc::new(BTreeMap::from([(GROUP, ReplicaCell::of(store))]));
        (Snapshots::new(slots, send, peer_sender), told, transfers)
    }

    fn build(snapshots: &Snapshots) {
        snapshots.carry_out(SnapshotJob::Build { group: GROUP, to: TO });
    }

    fn stream(snapshots: &Snapshots, snapshot: SnapshotId) {
        snapshots.carry_out(SnapshotJob::Stream { group: GROUP, to: TO, snapshot, message: Bytes::new() });
    }

    /// Signals that the receiver is ready, and returns the id of the snapshot that is built in response.
    fn on_admitted(transfers: &Shipped, at: usize, told: &mpsc::Receiver<Input>) -> SnapshotId {
        let on_admitted = std::mem::replace(&mut transfers.lock().unwrap()[at].0.on_admitted, Box::new(|| {}));
        on_admitted();
        match told.recv().unwrap() {
            Input::SnapshotBuilt(handle) => handle.id,
            other => panic!("{other:?}"),
        }
    }

    fn end(transfers: &Shipped, at: usize, ok: bool) {
        let ended = std::mem::replace(&mut transfers.lock().unwrap()[at].1, Box::new(|_| {}));
        ended(ok);
    }

    #[test]
    fn the_result_of_an_older_transfer_is_not_reported_for_the_newer_one() {
        let (snapshots, told, transfers) = snapshots();
        build(&snapshots);
        let built = on_admitted(&transfers, 0, &told);
        stream(&snapshots, built);
        // The leader assumes that the snapshot was lost, and sends it again.
        stream(&snapshots, built);
        assert_eq!(transfers.lock().unwrap().len(), 2);
        end(&transfers, 0, false);
        assert!(told.try_recv().is_err(), "the failure of the older transfer must not be reported");
        end(&transfers, 1, true);
        assert!(matches!(told.recv().unwrap(), Input::SnapshotSent { ok: true, .. }));
        stream(&snapshots, built);
        end(&transfers, 2, false);
        assert!(matches!(told.recv().unwrap(), Input::SnapshotSent { ok: false, .. }));
    }

    #[test]
    fn releasing_a_snapshot_cancels_only_its_own_queued_transfer() {
        let (snapshots, told, transfers) = snapshots();
        build(&snapshots);
        let first = on_admitted(&transfers, 0, &told);
        stream(&snapshots, first);
        // A second snapshot is built for the same replica, which releases the first.
        build(&snapshots);
        let second = on_admitted(&transfers, 1, &told);
        snapshots.carry_out(SnapshotJob::Release { snapshot: first });
        stream(&snapshots, second);
        let mut transfers = transfers.lock().unwrap();
        assert_eq!(transfers.len(), 2, "the second snapshot uses the transfer that it was built for");
        assert!(transfers[1].0.data.try_recv().is_ok());
    }
}
