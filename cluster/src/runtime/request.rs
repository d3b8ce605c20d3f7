//! The requests that other threads send to the ready loop.

use crate::consensus::{Change, GroupView, Input, Outcome, ReplicaSeed};
use crate::group::{Done, LogDone, ReadDone};
use bytes::Bytes;
use std::ops::RangeInclusive;
use storage::replica::ReplicaStore;
use wire::ids::{GroupId, ReplicaId, Term};

/// A request to the ready loop.
pub enum LoopRequest {
    Propose {
        group: GroupId,
        term: Term,
        entry: Bytes,
        done: Done,
    },
    Read {
        group: GroupId,
        done: ReadDone,
    },
    /// Change the membership of a group that this node leads.
    Change {
        group: GroupId,
        change: Change,
        done: ChangeDone,
    },
    /// Return the views of all local replicas.
    Look {
        done: ViewsDone,
    },
    /// Return the unapplied entries of a replica, or `None` if they cannot be read now.
    Tail {
        group: GroupId,
        replica: ReplicaId,
        done: TailDone,
    },
    /// Return entries for the log archive.
    ReadLog {
        group: GroupId,
        indexes: RangeInclusive<u64>,
        done: LogDone,
    },
    /// Add a replica to this node, as soon as the group's previous replica has been destroyed.
    Open {
        seed: ReplicaSeed,
        store: ReplicaStore,
    },
    /// Destroy a replica that meta has dropped.
    Destroy {
        group: GroupId,
        replica: ReplicaId,
    },
    /// Flush the group's state soon.
    Flush(GroupId),
    Input(Input),
}

pub type ChangeDone = Box<dyn FnOnce(Outcome) + Send>;

pub type TailDone = Box<dyn FnOnce(Option<Vec<storage::log::Entry>>) + Send>;

pub type ViewsDone = Box<dyn FnOnce(Vec<GroupView>) + Send>;

impl LoopRequest {
    /// Returns roughly how many bytes the request adds to the log.
    pub fn size_bytes(&self) -> usize {
        match self {
            LoopRequest::Propose { entry, .. } => entry.len(),
            // On a follower, the log batch consists of these messages' entries.
            LoopRequest::Input(Input::Message { bytes, .. }) => bytes.len(),
            _ => 0,
        }
    }
}
