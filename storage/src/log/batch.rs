//! The input of an append: what one iteration of the Raft ready loop asks the log to write.

use bytes::Bytes;
use wire::ids::{Index, ReplicaId, Term};

/// The log writes of one iteration of the ready loop. They become durable together, with one fsync, or not at all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogBatch {
    /// At most one element for each replica.
    pub appends: Vec<ReplicaAppend>,
}

/// The changes to one replica's log. They are applied in the order of the fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaAppend {
    pub replica: ReplicaId,
    /// Discards every entry and restarts the log after this point, for a bootstrap or a snapshot. The hard state stays
    /// unless a new one is given.
    pub reset: Option<Start>,
    /// Entries with consecutive indexes. Any stored entries from the first of these indexes on are removed first.
    pub entries: Vec<Entry>,
    pub hard_state: Option<HardState>,
    /// Discards the entries up to and including this point. It becomes the log's start, whose term can still be looked
    /// up.
    pub purge: Option<Start>,
    /// Discards the replica's whole log, because the replica was removed.
    pub destroy: bool,
}

/// The point right before a log's first entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Start {
    pub index: Index,
    pub term: Term,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub index: Index,
    pub term: Term,
    pub kind: EntryKind,
    pub data: Bytes,
    /// The consensus library's context for a membership change. It is empty for other entries.
    pub context: Bytes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    Normal,
    /// A membership change (`ConfChange`).
    Change,
    /// A membership change of several steps (`ConfChangeV2`).
    ChangeV2,
}

/// A replica's Raft hard state. It is written atomically with the entries of the same batch and is never lost
/// (Raft §2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    pub term: Term,
    /// The replica that received the vote in `term`, or 0 if there was no vote.
    pub vote: ReplicaId,
    pub commit: Index,
}
