//! Staging writes the chunks of a received snapshot into a new generation, while the current one stays in use (P16).

use super::SnapshotHeader;
use super::read::{Body, Chunk};
use crate::replica::hash::RowHasher;
use crate::replica::{Error, Generation, ReplicaState, ReplicaStore, keys};
use crate::state::Op;
use bytes::Bytes;
use std::mem;
use wire::ids::ReplicaId;

/// A snapshot that is being received. Dropping it midway leaves its rows in the engine. [`Staging::abandon`], the next
/// [`ReplicaStore::flip`] or the next start deletes them.
#[derive(Debug)]
pub struct Staging {
    store: ReplicaStore,
    generation: Generation,
    next: u32,
    progress: Progress,
}

#[derive(Debug)]
enum Progress {
    Head,
    Rows {
        header: SnapshotHeader,
        hasher: Box<RowHasher>,
        last: Option<Bytes>,
    },
    /// The transfer failed or is complete, so no more chunks are accepted.
    Ended,
}

/// A snapshot that was completely received and verified, but is not yet the replica's state.
#[derive(Debug)]
pub struct Staged {
    replica: ReplicaId,
    generation: Generation,
    header: SnapshotHeader,
    rows: u64,
}

impl Staging {
    fn new(store: ReplicaStore, generation: Generation) -> Staging {
        Staging { store, generation, next: 0, progress: Progress::Head }
    }

    /// Accepts the next chunk and writes its rows as one engine batch. After the last chunk it returns the staged
    /// snapshot.
    ///
    /// Any error ends the transfer. Call [`Staging::abandon`], and start again from the first chunk.
    pub fn feed(&mut self, chunk: Bytes) -> Result<Option<Staged>, Error> {
        // `self.progress` is set again only on success, so after an error it stays `Ended`.
        let progress = mem::replace(&mut self.progress, Progress::Ended);
        let chunk = Chunk::read(chunk, self.next)?;
        if chunk.number != self.next {
            return Err(self.bad("it arrived out of order"));
        }
        match (progress, chunk.body) {
            (Progress::Head, Body::Head { conf_state }) => {
                let header = SnapshotHeader { applied: chunk.header.0, applied_term: chunk.header.1, conf_state };
                self.progress = Progress::Rows { header, hasher: Box::default(), last: None };
            }
            (Progress::Rows { header, .. }, _) if chunk.header != (header.applied, header.applied_term) => {
                return Err(self.bad("it belongs to another snapshot"));
            }
            (Progress::Rows { header, mut hasher, mut last }, Body::Rows(rows)) => {
                self.write(rows, &mut hasher, &mut last)?;
                self.progress = Progress::Rows { header, hasher, last };
            }
            (Progress::Rows { header, hasher, .. }, Body::End { rows, hash }) => {
                if (rows, hash) != (hasher.rows, hasher.hash()) {
                    return Err(self.bad("its rows are not those that were sent"));
                }
                return Ok(Some(Staged { replica: self.store.replica(), generation: self.generation, header, rows }));
            }
            (Progress::Ended, _) => return Err(self.bad("the transfer had ended")),
            (Progress::Head, _) | (_, Body::Head { .. }) => return Err(self.bad("its kind is not expected here")),
        }
        self.next += 1;
        Ok(None)
    }

    /// Returns the number of the next expected chunk. All earlier chunks are stored. Returns `None` after an error or
    /// after the last chunk.
    pub fn next(&self) -> Option<u32> {
        match self.progress {
            Progress::Head | Progress::Rows { .. } => Some(self.next),
            Progress::Ended => None,
        }
    }

    /// Returns the snapshot's header, which is known after the first chunk.
    pub fn header(&self) -> Option<&SnapshotHeader> {
        match &self.progress {
            Progress::Rows { header, .. } => Some(header),
            Progress::Head | Progress::Ended => None,
        }
    }

    /// Deletes what was received.
    pub fn abandon(self) -> Result<(), Error> {
        self.store.drop_staged(self.generation)
    }

    fn write(&self, rows: Vec<(Bytes, Bytes)>, hasher: &mut RowHasher, last: &mut Option<Bytes>) -> Result<(), Error> {
        let prefix = keys::rows_prefix(self.store.replica(), self.generation);
        let mut ops = Vec::with_capacity(rows.len());
        for (key, value) in rows {
            if last.as_ref().is_some_and(|last| *last >= key) {
                return Err(self.bad("its rows are out of order"));
            }
            hasher.row(&key, &value);
            ops.push(Op::Put { key: keys::row(&prefix, &key), value });
            *last = Some(key);
        }
        self.store.write_staged(self.generation, ops)
    }

    fn bad(&self, why: &'static str) -> Error {
        Error::Chunk { chunk: self.next, why }
    }
}

impl Staged {
    pub fn replica(&self) -> ReplicaId {
        self.replica
    }

    pub fn header(&self) -> &SnapshotHeader {
        &self.header
    }

    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Returns the state that the replica has once this snapshot is installed.
    pub fn state(&self) -> ReplicaState {
        let SnapshotHeader { applied, applied_term, conf_state } = self.header.clone();
        ReplicaState { generation: self.generation, applied, applied_term, conf_state }
    }
}

impl ReplicaStore {
    /// Starts receiving a snapshot into a new generation. The current generation continues to serve reads and apply
    /// entries.
    pub fn stage(&self) -> Result<Staging, Error> {
        Ok(Staging::new(self.clone(), self.next_generation()?))
    }

    /// Discards a completely staged snapshot.
    pub fn abandon(&self, staged: Staged) -> Result<(), Error> {
        assert_eq!(staged.replica(), self.replica(), "the snapshot was staged for another replica");
        self.drop_staged(staged.state().generation)
    }

    /// Makes a staged snapshot the replica's state and deletes the previous state, in one batch that is durable when
    /// this returns.
    ///
    /// Nothing may be applied to the replica meanwhile (Raft §3). A snapshot that is not ahead of the replica is
    /// rejected and stays staged.
    pub fn flip(&self, staged: &Staged) -> Result<ReplicaState, Error> {
        assert_eq!(staged.replica(), self.replica(), "the snapshot was staged for another replica");
        self.install_staged(staged.state())
    }
}
