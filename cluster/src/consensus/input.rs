//! The inputs of the core: messages, requests, ticks, and notices that an effect has completed.

use super::seed::{Conf, ReplicaSeed};
use bytes::Bytes;
use std::time::Duration;
use wire::Format;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// The sequence number of a log batch. It starts at 1 each time the core opens, and has no gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchId(pub u64);

/// Identifies a request, which is answered exactly once. The driver chooses it, and keeps it unique while it is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// One version of a replica's rows in the state engine (P16). Rows are stored under (replica, generation).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Generation(pub u64);

/// The driver's id for a snapshot that it has built.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SnapshotId(pub u64);

/// An event or a request for the core.
#[derive(Clone, Debug)]
pub enum Input {
    /// The timer fired. It is ignored before [`super::Core::next_tick`], and missed ticks are dropped (Raft §1.3).
    Tick,
    /// A message from a peer's [`super::Effect::Send`].
    Message { group: GroupId, to: ReplicaId, bytes: Bytes },
    /// The process that ran this replica of another node seems to have ended (P37). A wrong report is safe.
    Down { group: GroupId, replica: ReplicaId },
    /// Append `entry`, if this replica leads in exactly `term`; else [`super::Outcome::NotLeader`].
    Propose { group: GroupId, ticket: Ticket, entry: Bytes, term: Term },
    /// Find an index at which a read is linearizable (P26). Works on any replica that knows a leader.
    Read { group: GroupId, ticket: Ticket },
    /// This batch and all before it are on disk (or only written, for [`super::Sync::Order`]).
    Synced(BatchId),
    /// All entries up to `index` are applied.
    Applied { group: GroupId, index: Index },
    /// The state up to `index` is on disk.
    Flushed { group: GroupId, index: Index },
    /// All chunks of a peer's snapshot are stored, as a new [`Generation`] of the replica's rows (Raft §3).
    Staged(StagedSnapshot),
    /// The generation named in [`super::Effect::Flip`] is now live, and that change is on disk.
    Flipped { group: GroupId, generation: Generation },
    /// A [`super::Effect::Stream`] ended. `ok` is true if the receiver staged the whole snapshot.
    SnapshotSent { group: GroupId, to: ReplicaId, ok: bool },
    /// The snapshot transfer to `to`, whether queued or running, reported that it is still active.
    SnapshotMoved { group: GroupId, to: ReplicaId },
    /// The snapshot that [`super::Effect::Build`] requested is ready.
    SnapshotBuilt(SnapshotHandle),
    /// Change the membership; see [`Change`].
    Change { group: GroupId, ticket: Ticket, change: Change },
    /// Transfer leadership to `to`. A failure is not reported, so watch [`super::Effect::Role`] (Raft §4).
    Transfer { group: GroupId, to: ReplicaId },
    /// Step down if this replica is the leader. It is used when the leader's clock cannot be trusted (P13).
    StepDown { group: GroupId },
    /// Take part in consensus only until this time, when the node's lease ends (P29). `None` lifts the limit.
    ActiveUntil(Option<Duration>),
    /// The cluster's active format. Until the core is told, it sends only what every release understands.
    ActiveFormat(Format),
    /// A replica is placed on this node.
    Open(ReplicaSeed),
    /// Retain the entries after this index for the log archive.
    HoldLog { group: GroupId, after: Index },
    /// Destroy the replica. The meta group orders this only after a quorum of the new members has flushed its removal
    /// (Raft §4).
    Destroy { group: GroupId, replica: ReplicaId },
}

/// A snapshot of applied state that the driver holds ready to stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotHandle {
    pub group: GroupId,
    pub id: SnapshotId,
    /// The index of the *applied* state in the snapshot. The index, term and membership are all read from one
    /// consistent view (Raft §3).
    pub index: Index,
    pub term: Term,
    pub conf: Conf,
}

/// A snapshot that has been received completely but is not live yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StagedSnapshot {
    pub group: GroupId,
    /// The replica it was sent to.
    pub replica: ReplicaId,
    /// The generation that holds its rows.
    pub generation: Generation,
    /// The message of [`super::Effect::Stream`].
    pub message: Bytes,
}

/// A membership change. The next one is allowed only when this one is applied (Raft §4). The leader cannot be removed
/// or demoted, so it must transfer leadership first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Adds a learner. Its id must never have been used before.
    AddLearner(ReplicaId),
    /// A learner that has nearly caught up becomes a voter.
    Promote(ReplicaId),
    /// Removes `out` and promotes the learner `into` in its place, through a joint configuration that ends
    /// automatically.
    Swap { into: ReplicaId, out: ReplicaId },
    /// A voter becomes a learner.
    Demote(ReplicaId),
    /// Removes a voter or learner. The replica still answers vote requests until [`Input::Destroy`] (Raft §4).
    Remove(ReplicaId),
}
