//! Receives snapshots from other nodes. Chunks are staged beside the live rows (P16), and the ready loop learns of a
//! snapshot only when it is complete. An interrupted snapshot is kept for a while, so that the transfer resumes if the
//! same snapshot is sent again. One that runs out of disk space is deleted at once.

mod admission;
mod attempt;
mod space;
#[cfg(test)]
mod tests;

pub use space::{FreeSpace, SnapshotSpace};

use super::{DiskLevel, DiskPressure, LoopRequest, ReplicaCell, SendRequest};
use crate::consensus::{Generation, Input, StagedSnapshot};
use crate::meta::controller::Shortage;
use crate::meta::request::Incoming;
use admission::Admission;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use storage::replica::{ReplicaState, ReplicaStore, Staged, Staging};
use wire::codec;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Identifies a snapshot by its log position and chunk size. Its chunks are the same whichever replica sends them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotName {
    pub index: Index,
    pub term: Term,
    pub chunk_bytes: u64,
}

impl SnapshotName {
    pub fn of(state: &ReplicaState, chunk_bytes: usize) -> SnapshotName {
        SnapshotName { index: state.applied, term: state.applied_term, chunk_bytes: chunk_bytes as u64 }
    }
}

/// The header that precedes a snapshot's chunks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotHead {
    pub group: GroupId,
    /// The replica it is for.
    pub to: ReplicaId,
    pub name: SnapshotName,
    /// An estimate of the snapshot's size.
    pub bytes: u64,
    /// The Raft message to pass to the core once all chunks are staged.
    pub message: wire::Bytes,
}

/// An interrupted snapshot is kept for this many calls of [`Receiver::sweep`], which runs once a second.
pub const IDLE_SWEEPS_MAX: u32 = 120;
/// The most interrupted snapshots that are kept. It equals the number that can be received at a time.
const PARTIAL_MAX: usize = 2;

/// The snapshots that have been received completely or in part.
#[derive(Default)]
pub(super) struct Received {
    /// Complete snapshots, until the applier installs or discards them.
    complete: Mutex<BTreeMap<(GroupId, Generation), Staged>>,
    coming: Mutex<IncomingSnapshots>,
    admission: Admission,
}

#[derive(Default)]
struct IncomingSnapshots {
    /// The newest incoming snapshot of each group.
    groups: BTreeMap<GroupId, IncomingSnapshot>,
    /// The number of streams so far, from which stream ids are taken.
    streams: u64,
}

/// A snapshot that is being received for a group.
struct IncomingSnapshot {
    replica: ReplicaId,
    name: SnapshotName,
    /// The id of the stream that is delivering the snapshot, or that did so last.
    stream: u64,
    /// `None` while a chunk is being written.
    staging: Option<Staging>,
    /// Its stream was interrupted.
    broken: bool,
    bytes: u64,
    bytes_total: u64,
    /// The number of calls of [`Receiver::sweep`] since the snapshot last made progress.
    idle_sweeps: u32,
}

impl IncomingSnapshots {
    fn of(&mut self, group: GroupId, stream: u64) -> Option<&mut IncomingSnapshot> {
        self.groups.get_mut(&group).filter(|coming| coming.stream == stream)
    }
}

impl Received {
    pub(super) fn put(&self, group: GroupId, staged: Staged) -> Generation {
        let generation = Generation(staged.state().generation.0.into());
        lock(&self.complete).insert((group, generation), staged);
        generation
    }

    pub(super) fn take(&self, group: GroupId, generation: Generation) -> Option<Staged> {
        lock(&self.complete).remove(&(group, generation))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Why a snapshot was not accepted. The sender gets this error and starts again.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    #[error("could not decode the snapshot's header: {0}")]
    Head(#[from] codec::CodecError),
    #[error("{0} of {1} is not on this node")]
    NoReplica(ReplicaId, GroupId),
    #[error(transparent)]
    Store(#[from] storage::replica::Error),
    #[error("the snapshot ended before its last chunk")]
    Cut,
    #[error("a newer snapshot is arriving for the same group")]
    Overtaken,
    #[error("too little disk space ({free} bytes) for a snapshot of {group}: free some space, or add a node")]
    NoDiskSpace { group: GroupId, free: u64 },
    #[error("the node is stopping")]
    Stopping,
}

/// Receives snapshots. Clones share the state.
#[derive(Clone)]
pub struct Receiver {
    pub(super) slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    pub(super) received: Arc<Received>,
    pub(super) send: SendRequest,
    pub(super) disk: DiskPressure,
}

impl Receiver {
    /// Receives one snapshot, and blocks while it waits for chunks. `have` is called with the number of the next chunk
    /// needed, at the start and after each chunk. `next` returns the chunks in order, or `None` if the sender is gone.
    pub fn receive(
        &self,
        head: &[u8],
        mut have: impl FnMut(u64),
        mut next: impl FnMut() -> Option<Bytes>,
    ) -> Result<(), ReceiveError> {
        let head: SnapshotHead = codec::decode(head)?;
        let (group, to) = (head.group, head.to);
        let store = self.store_of(group).filter(|store| store.replica() == to);
        let store = store.ok_or(ReceiveError::NoReplica(to, group))?;
        let admission = &self.received.admission;
        let no_space = || ReceiveError::NoDiskSpace { group, free: self.disk.free_bytes() };
        if self.disk.level() >= DiskLevel::Full || !admission.admits(group, &store, self.is_alone(group)) {
            return Err(no_space());
        }
        let mut allowance = admission.allowance(&store);
        let (stream, from) = self.begin(&head, &store)?;
        have(from.into());
        let staged = loop {
            let Some(chunk) = next() else {
                self.mark_interrupted(group, stream);
                return Err(ReceiveError::Cut);
            };
            if !admission.take(&mut allowance, &store, chunk.len() as u64) {
                self.discard(group, stream)?;
                admission.ran_out(group, &store, &allowance);
                return Err(no_space());
            }
            match self.feed(group, stream, chunk)? {
                Fed::Whole(staged) => break staged,
                Fed::Next(next) => have(next.into()),
            }
        };
        admission.received(group, &store);
        // Flush now to shorten the switch to the snapshot's rows, during which no group can apply entries. The switch
        // flushes again and reports any error.
        let _ = store.engine().flush();
        let generation = self.received.put(group, staged);
        let staged = StagedSnapshot { group, replica: to, generation, message: Bytes::from(head.message.0) };
        match (self.send)(LoopRequest::Input(Input::Staged(staged))) {
            None => Ok(()),
            Some(_) => Err(ReceiveError::Stopping),
        }
    }

    fn store_of(&self, group: GroupId) -> Option<ReplicaStore> {
        self.slots.get(&group)?.get()
    }

    /// Whether no snapshot of another group is arriving.
    fn is_alone(&self, group: GroupId) -> bool {
        lock(&self.received.coming).groups.iter().all(|(other, coming)| *other == group || coming.broken)
    }

    /// Deletes the rows that a stream has staged.
    fn discard(&self, group: GroupId, stream: u64) -> Result<(), ReceiveError> {
        let mut coming = lock(&self.received.coming);
        coming.of(group, stream).ok_or(ReceiveError::Overtaken)?;
        let partial = coming.groups.remove(&group);
        drop(coming);
        partial.into_iter().for_each(abandon);
        Ok(())
    }

    /// Resumes the group's partial snapshot if it is the same one, and otherwise replaces it. Returns the stream's id
    /// and the first chunk needed.
    fn begin(&self, head: &SnapshotHead, store: &ReplicaStore) -> Result<(u64, u32), ReceiveError> {
        let mut coming = lock(&self.received.coming);
        coming.streams += 1;
        let stream = coming.streams;
        let before = coming.groups.remove(&head.group);
        let (kept, dropped) = match before {
            Some(before) if before.replica == head.to && before.name == head.name => (Some(before), None),
            other => (None, other),
        };
        let resumed = kept.and_then(|kept| kept.staging.map(|staging| (staging, kept.bytes)));
        let (staging, bytes) = match resumed.filter(|(staging, _)| staging.next().is_some()) {
            Some(resumed) => resumed,
            None => (store.stage()?, 0),
        };
        let from = staging.next().unwrap_or_default();
        coming.groups.insert(
            head.group,
            IncomingSnapshot {
                replica: head.to,
                name: head.name,
                stream,
                staging: Some(staging),
                broken: false,
                bytes,
                bytes_total: head.bytes.max(bytes),
                idle_sweeps: 0,
            },
        );
        drop(coming);
        dropped.into_iter().for_each(abandon);
        Ok((stream, from))
    }

    /// Stages one chunk, without holding the shared lock during the write.
    fn feed(&self, group: GroupId, stream: u64, chunk: Bytes) -> Result<Fed, ReceiveError> {
        let bytes = chunk.len() as u64;
        let mut staging = {
            let mut coming = lock(&self.received.coming);
            coming.of(group, stream).and_then(|coming| coming.staging.take()).ok_or(ReceiveError::Overtaken)?
        };
        let fed = staging.feed(chunk);
        let mut coming = lock(&self.received.coming);
        let Some(own) = coming.of(group, stream) else {
            drop(coming);
            give_up(staging);
            return Err(ReceiveError::Overtaken);
        };
        match fed {
            Ok(None) => {
                own.bytes += bytes;
                own.bytes_total = own.bytes_total.max(own.bytes);
                own.idle_sweeps = 0;
                let next = staging.next().unwrap_or_default();
                own.staging = Some(staging);
                Ok(Fed::Next(next))
            }
            Ok(Some(staged)) => {
                coming.groups.remove(&group);
                Ok(Fed::Whole(staged))
            }
            Err(error) => {
                coming.groups.remove(&group);
                drop(coming);
                give_up(staging);
                Err(error.into())
            }
        }
    }

    /// Keeps an interrupted snapshot for resuming, and drops the oldest if there are too many.
    fn mark_interrupted(&self, group: GroupId, stream: u64) {
        let mut coming = lock(&self.received.coming);
        if let Some(broken) = coming.of(group, stream) {
            broken.broken = true;
        }
        let partials = coming.groups.iter().filter(|(_, coming)| coming.broken);
        let mut partials: Vec<(u32, GroupId)> =
            partials.map(|(group, partial)| (partial.idle_sweeps, *group)).collect();
        partials.sort_unstable();
        let oldest = partials.into_iter().skip(PARTIAL_MAX);
        let dropped: Vec<IncomingSnapshot> = oldest.filter_map(|(_, group)| coming.groups.remove(&group)).collect();
        drop(coming);
        dropped.into_iter().for_each(abandon);
    }

    /// Drops interrupted snapshots that were not resumed, and those of destroyed replicas. It runs once a second.
    pub fn sweep(&self) {
        self.received.admission.sweep(|group| self.store_of(group));
        let here =
            |group: &GroupId, replica: ReplicaId| self.store_of(*group).is_some_and(|store| store.replica() == replica);
        let mut coming = lock(&self.received.coming);
        let mut dropped = Vec::new();
        for (group, partial) in std::mem::take(&mut coming.groups) {
            let idle_sweeps = partial.idle_sweeps.saturating_add(1);
            if here(&group, partial.replica) && (!partial.broken || idle_sweeps <= IDLE_SWEEPS_MAX) {
                coming.groups.insert(group, IncomingSnapshot { idle_sweeps, ..partial });
            } else {
                dropped.push(partial);
            }
        }
        drop(coming);
        dropped.into_iter().for_each(abandon);
    }

    /// Returns the disk space for snapshots, which the disk monitor measures.
    pub fn space(&self) -> SnapshotSpace {
        self.received.admission.space.clone()
    }

    /// Returns the replicas whose snapshots do not fit on the disk. While any snapshot is arriving, it returns none,
    /// because it is not known how much room there will be.
    pub fn shortages(&self) -> Vec<Shortage> {
        if lock(&self.received.coming).groups.values().any(|coming| !coming.broken) {
            return Vec::new();
        }
        self.received.admission.shortages(|group| self.store_of(group))
    }

    /// Returns the progress of the incoming snapshots.
    pub fn incoming(&self) -> Vec<Incoming> {
        let coming = lock(&self.received.coming);
        let one = |(group, coming): (&GroupId, &IncomingSnapshot)| Incoming {
            group: *group,
            replica: coming.replica,
            bytes: coming.bytes,
            bytes_total: coming.bytes_total,
            quiet_s: coming.idle_sweeps,
        };
        coming.groups.iter().map(one).collect()
    }
}

enum Fed {
    /// The number of the next chunk.
    Next(u32),
    Whole(Staged),
}

fn abandon(partial: IncomingSnapshot) {
    partial.staging.into_iter().for_each(give_up);
}

fn give_up(staging: Staging) {
    // Any leftover rows are deleted at the next snapshot installation or restart.
    if let Err(error) = staging.abandon() {
        tracing::debug!(%error, "could not delete the rows of a partial snapshot");
    }
}
