//! The errors of opening, reading or updating a replica's state, and of transferring a snapshot.

use super::Generation;
use crate::state;
use wire::ids::{Index, ReplicaId};

/// An error of the replica layer, which is built on the state engine.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Engine(#[from] state::Error),
    /// A newer version of Commons wrote this data. Nothing was changed.
    #[error("{what} has layout version {version}, but this binary reads up to {known}: start the newer binary again")]
    Newer { what: String, version: u8, known: u8 },
    /// The checksum is valid but the content is not, because of a bug or a forged row. It must be treated like damage.
    #[error("{what} cannot be read: {why}")]
    Malformed { what: String, why: &'static str },
    /// A replica id is never reused (Raft §4).
    #[error("replica {0} was on this node before: its id must not be used again")]
    Used(ReplicaId),
    /// The replica was destroyed while a handle to it was still in use.
    #[error("replica {0} is not on this node")]
    Gone(ReplicaId),
    /// A chunk is damaged, is out of order or belongs to another snapshot. The whole transfer must start again.
    #[error("snapshot chunk {chunk}: {why}")]
    Chunk { chunk: u32, why: &'static str },
    /// The snapshot is not ahead of the replica's applied index. The staged snapshot may be abandoned.
    #[error("a snapshot at {snapshot} is not ahead of the replica at {applied}")]
    Behind { snapshot: Index, applied: Index },
    /// Another snapshot was installed while this one was staged.
    #[error("a snapshot was staged as {staged}, but the replica has since advanced to {current}")]
    Superseded { staged: Generation, current: Generation },
}

impl Error {
    /// Returns whether the data on this disk differs from what was written (P17). A newer layout is not damage, because
    /// a newer binary can read it.
    pub fn is_damage(&self) -> bool {
        match self {
            Error::Engine(error) => error.is_damage(),
            Error::Malformed { .. } => true,
            _ => false,
        }
    }

    /// Returns whether the node must stop (see [`state::Error::is_fatal`]). A bad snapshot or a wrong id is not fatal,
    /// because the sender is at fault and not this disk.
    pub fn is_fatal(&self) -> bool {
        match self {
            Error::Engine(error) => error.is_fatal(),
            Error::Newer { .. } | Error::Malformed { .. } => true,
            Error::Used(_) | Error::Gone(_) | Error::Chunk { .. } | Error::Behind { .. } | Error::Superseded { .. } => {
                false
            }
        }
    }
}
