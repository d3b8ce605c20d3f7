//! The interface of a consensus group, as seen by the code that writes to it and reads from it.

use crate::entry::Entry;
use bytes::Bytes;
use futures::channel::oneshot;
use std::ops::RangeInclusive;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// The outcome of a proposal. It is reported exactly once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settled {
    /// The entry is on a quorum's disks and applied to this node's rows.
    Applied,
    /// The entry has no effect and never will: it was rejected, was overwritten in the log, or had an outdated fencing
    /// token (P1).
    NotRun,
    /// Leadership was lost before the outcome was known. The entry may still be applied.
    Unknown,
}

/// This node cannot confirm the group's state, because it does not lead or is cut off from the quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotLeading;

/// Consecutive log entries, read from a replica's memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSlice {
    pub replica: ReplicaId,
    /// The index of the first entry. It is later than the one asked for if the log has been purged.
    pub first: Index,
    /// The term and the encoded [`Entry`] of each log entry. The bytes are empty if the entry changes no rows.
    pub entries: Vec<(Term, Bytes)>,
    /// The last applied index. Entries after it might not be committed yet.
    pub applied: Index,
    /// How much of the node's budget for held entries [`Group::hold_log`] uses, in all of its groups.
    pub unarchived_percent: u8,
}

pub type LogDone = Box<dyn FnOnce(Option<LogSlice>) + Send>;
pub type Done = Box<dyn FnOnce(Settled) + Send>;
pub type ReadDone = Box<dyn FnOnce(Result<(), NotLeading>) + Send>;

/// One group's replicated log. No method blocks. The callbacks run on the runtime's threads and must not block either.
pub trait Group: Send + Sync + 'static {
    fn id(&self) -> GroupId;

    /// Returns the term in which this node leads the group, or `None` if it is not the leader.
    fn leading(&self) -> Option<Term>;

    /// Returns the group's leader, whether local or remote, as far as this node's replica knows.
    fn leader(&self) -> Option<ReplicaId>;

    /// Like [`Group::leading`], but only if this node is also the only voter. Rows read before the call are then
    /// linearizable.
    fn sole(&self) -> Option<Term>;

    /// Appends `entry` if this node still leads in `term`. Proposals of one caller keep their order.
    fn propose(&self, term: Term, entry: Entry, done: Done);

    /// Runs a ReadIndex round that begins after this call. `done` is called once everything committed by then is
    /// applied on this node.
    fn read(&self, done: ReadDone);

    /// Reads up to about a megabyte of the entries at these indexes, if this node has a working replica of the group.
    fn read_log(&self, _indexes: RangeInclusive<u64>, done: LogDone) {
        done(None);
    }

    /// Asks this node's replica to retain the entries after an index for two minutes, as far as its memory allows.
    fn hold_log(&self, _after: Index) {}
}

/// Proposes an entry, and waits for its outcome.
pub async fn commit(group: &dyn Group, term: Term, entry: Entry) -> Settled {
    let (done, settled) = oneshot::channel();
    group.propose(term, entry, Box::new(move |how| _ = done.send(how)));
    // The outcome is lost only if the node is shutting down.
    settled.await.unwrap_or(Settled::Unknown)
}
