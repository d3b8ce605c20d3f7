//! Receives snapshots from other nodes. Chunks are staged beside the live rows (P16), and the ready loop learns of a
//! snapshot only when it is complete. An interrupted snapshot is kept for a while, so that the transfer resumes if the
//! same snapshot is sent again.

#[cfg(test)]
mod tests;

use super::{DiskLevel, DiskPressure, LoopRequest, ReplicaCell, SendRequest};
use crate::consensus::{Generation, Input, StagedSnapshot};
use crate::meta::request::Incoming;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use storage::replica::{ReplicaState, ReplicaStore, Staged, Staging};
use wire::codec;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Which snapshot: a moment of a group's rows, which are the same wherever they come from, and how they are cut up.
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

/// What goes in front of a snapshot's chunks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotHead {
    pub group: GroupId,
    /// The replica it is for.
    pub to: ReplicaId,
    pub name: SnapshotName,
    /// About how many there are of it.
    pub bytes: u64,
    /// What the core over there wants the core here to hear, once all chunks are staged.
    pub message: wire::Bytes,
}

/// A snapshot that broke off is kept for so many looks ([`Receiver::sweep`], one a second).
pub const IDLE_SWEEPS_MAX: u32 = 120;
/// So many of them at most: as many as come in at a time.
const PARTIAL_MAX: usize = 2;

/// What has been received, whole or in part.
#[derive(Default)]
pub(super) struct Received {
    /// Until the applier flips to it or drops it.
    complete: Mutex<BTreeMap<(GroupId, Generation), Staged>>,
    coming: Mutex<IncomingSnapshots>,
}

#[derive(Default)]
struct IncomingSnapshots {
    /// One at most a group: the newest.
    groups: BTreeMap<GroupId, IncomingSnapshot>,
    /// Streams that ever came.
    streams: u64,
}

/// A snapshot that comes for a group.
struct IncomingSnapshot {
    replica: ReplicaId,
    name: SnapshotName,
    /// Which stream feeds it, or fed it last.
    stream: u64,
    /// Not while the stream that feeds it does.
    staging: Option<Staging>,
    /// Its stream broke off.
    broken: bool,
    bytes: u64,
    bytes_total: u64,
    /// Looks since it went on.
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

/// Why a snapshot was not taken. The sender hears it and begins again.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    #[error("its head does not decode: {0}")]
    Head(#[from] codec::CodecError),
    #[error("{0} of {1} is not on this node")]
    NoReplica(ReplicaId, GroupId),
    #[error(transparent)]
    Store(#[from] storage::replica::Error),
    #[error("it ended before its last chunk")]
    Cut,
    #[error("a newer one comes for the same group")]
    Overtaken,
    #[error("its {bytes} bytes do not fit: the disk has {free} bytes left; free some, or add a node")]
    NoDiskSpace { bytes: u64, free: u64 },
    #[error("the node is stopping")]
    Stopping,
}

/// Takes snapshots in. Clones are the same.
#[derive(Clone)]
pub struct Receiver {
    pub(super) slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    pub(super) received: Arc<Received>,
    pub(super) send: SendRequest,
    pub(super) disk: DiskPressure,
}

impl Receiver {
    /// Takes one snapshot. `have` is told the chunk to begin with, and after each chunk the next; `next` gives them in order,
    /// `None` once the sender is gone. Blocks while it waits for them.
    pub fn receive(
        &self,
        head: &[u8],
        mut have: impl FnMut(u64),
        mut next: impl FnMut() -> Option<Bytes>,
    ) -> Result<(), ReceiveError> {
        let head: SnapshotHead = codec::decode(head)?;
        let (group, to) = (head.group, head.to);
        let store = self.slots.get(&group).and_then(|slot| slot.get()).filter(|store| store.replica() == to);
        let store = store.ok_or(ReceiveError::NoReplica(to, group))?;
        self.fits(&head)?;
        let (stream, from) = self.begin(&head, &store)?;
        have(from.into());
        let staged = loop {
            let Some(chunk) = next() else {
                self.mark_interrupted(group, stream);
                return Err(ReceiveError::Cut);
            };
            match self.feed(group, stream, chunk)? {
                Fed::Whole(staged) => break staged,
                Fed::Next(next) => have(next.into()),
            }
        };
        // The flip flushes too, and tells if that fails; but no group of this node applies anything while it does.
        let _ = store.engine().flush();
        let generation = self.received.put(group, staged);
        let staged = StagedSnapshot { group, replica: to, generation, message: Bytes::from(head.message.0) };
        match (self.send)(LoopRequest::Input(Input::Staged(staged))) {
            None => Ok(()),
            Some(_) => Err(ReceiveError::Stopping),
        }
    }

    /// A snapshot lies beside the rows it replaces until it is whole.
    fn fits(&self, head: &SnapshotHead) -> Result<(), ReceiveError> {
        let free = self.disk.free_bytes();
        match self.disk.level() {
            DiskLevel::Fine => Ok(()),
            DiskLevel::Low if head.bytes < free / 2 => Ok(()),
            _ => Err(ReceiveError::NoDiskSpace { bytes: head.bytes, free }),
        }
    }

    /// Takes the place of what came for the group before, or goes on with it. Returns the stream's number and first chunk.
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

    /// One chunk into the rows, without the lock on all that comes.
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

    /// It is kept, and another goes for it if there are too many.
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

    /// Looked at once a second: lets go of what nobody goes on with, and of what came for replicas that are gone.
    pub fn sweep(&self) {
        let here = |group: &GroupId, replica: ReplicaId| {
            self.slots.get(group).and_then(|slot| slot.get()).is_some_and(|store| store.replica() == replica)
        };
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

    /// What is coming in right now.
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
    // What is left of it goes with the next flip or start.
    if let Err(error) = staging.abandon() {
        tracing::debug!(%error, "could not delete the rows of a partial snapshot");
    }
}
