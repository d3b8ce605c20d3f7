//! The outputs of the core: effects that the driver must carry out, and the outcomes of requests.

use super::input::{BatchId, Generation, SnapshotId, Ticket};
use super::role::Role;
use super::seed::Conf;
use bytes::Bytes;
use storage::log::{LogBatch, Start};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Whether a batch needs its own fsync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sync {
    /// The driver reports `Synced` only after an fsync.
    Disk,
    /// No message depends on the batch, so it only has to be written in order (Raft §1.5). An fsync is allowed but not
    /// required.
    Order,
}

/// An action for the driver. Effects of the same kind must keep their order, but different kinds may overlap.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Send a message to the node that holds replica `to`. The message may be lost.
    Send { group: GroupId, to: ReplicaId, bytes: Bytes },
    /// Write a batch to the log. Each call of [`super::Core::turn`] produces at most one, for all replicas together.
    Append { id: BatchId, batch: LogBatch, sync: Sync },
    /// Apply these entries in order. They are committed and on this node's disk.
    Apply { group: GroupId, entries: Vec<Committed> },
    /// Switch the replica to the rows of a received snapshot, which are stored as `generation`, with position `applied`
    /// and membership `conf`. Then sync, and delete the old rows.
    Flip { group: GroupId, replica: ReplicaId, generation: Generation, applied: Start, conf: Conf },
    /// Delete the rows of a staged snapshot that arrived too late or is a duplicate.
    Discard { group: GroupId, generation: Generation },
    /// Build a snapshot of the applied state when `to`'s node can receive it, then report `SnapshotBuilt`.
    Build { group: GroupId, to: ReplicaId },
    /// Stream the snapshot and `message` to `to`'s node, where it arrives as `Staged`. Then report `SnapshotSent`.
    Stream { group: GroupId, to: ReplicaId, snapshot: SnapshotId, message: Bytes },
    /// The snapshot is no longer needed, although streams in flight may still read it.
    Release { group: GroupId, snapshot: SnapshotId },
    /// Flush this group's state, so that its log can be purged or a change of voters is durable.
    Flush { group: GroupId },
    /// Deliver the outcome of a request.
    Answer { ticket: Ticket, outcome: Outcome },
    /// The role, term, leader or membership changed. This precedes the first `Apply` after the change.
    Role { group: GroupId, role: Role, term: Term, leader: Option<ReplicaId>, conf: Conf },
}

/// A committed entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    pub index: Index,
    pub term: Term,
    pub what: EntryPayload,
    /// The ticket of the proposal, if this process proposed the entry. It is answered once the driver reports the entry
    /// as applied.
    pub ticket: Option<Ticket>,
}

/// The content of a committed entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryPayload {
    /// An empty entry, such as a leader's first. Only the applied index advances.
    Nothing,
    /// The bytes that were proposed.
    Entry(Bytes),
    /// The membership from this entry on. It must be written in the same state batch (Raft §1.7).
    Members(Conf),
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The entry is on a quorum's disks and applied on this node.
    Committed(Index),
    /// The request did not take effect and never will.
    NotRun,
    /// This node cannot know the outcome, because a snapshot skipped the entry or the replica is gone.
    Unknown,
    /// The read may proceed. This index is applied locally and covers all that was committed when the read arrived.
    ReadAt(Index),
    /// This replica does not lead in the given term, and the request did not take effect.
    NotLeader(Option<ReplicaId>),
    /// The membership change is not allowed at present, and did not take effect.
    Refused(ChangeRejection),
}

/// Why a change of membership was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeRejection {
    /// Another change is not applied yet, or a new leader has not applied its first entry.
    ChangePending,
    /// The change would remove or demote the leader.
    Leader,
    /// The learner is too far behind to vote.
    Behind,
    /// Too few of the remaining voters have responded to form a quorum.
    NoQuorum,
    /// The change is invalid in this membership: the replica is unknown or already present, or no voter would remain.
    Impossible,
}
