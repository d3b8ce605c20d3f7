//! Mutants: deliberate faults in a shard or router, which the simulations must detect.
//!
//! Without the `mutants` feature, which is off by default and in the shipped binary, [`Mutants`] is empty and its
//! checks cost nothing.

/// A deliberate fault that disables one correctness rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Mutant {
    /// Staged writes are kept when the speculative state closes, and are visible in the next epoch (P1).
    KeepStaged,
    /// The idempotency record is written in the entry after the command's own entry (P5).
    DeferRequestRow,
    /// The writes that a command made before it panicked take effect (P2).
    PanicKeepsOverlay,
    /// An application error is returned before the state that it was computed from is committed (P3).
    RefuseAtOnce,
    /// A message is deleted when it is sent, instead of when its receiver acknowledges it (P7).
    ForgetSent,
    /// A message that is delivered twice is processed twice (P7).
    TakeAgain,
    /// No undo is sent back for a rejected message (P8).
    NoUndo,
    /// A reply does not wait for the messages that its call has sent (P9).
    SettleAtOnce,
    /// A timer fires up to a second early (P13).
    RingEarly,
    /// A timer is not deleted when it fires (P13).
    RingAgain,
    /// A query does not wait for its read index (P4).
    ReadAtOnce,
    /// A call runs although its request id has a tombstone (P6).
    NoTombstone,
    /// An overdue name reservation is released, regardless of whether the claiming entity uses the name (P11).
    OverdueFrees,
    /// A handler's calls have no request ids (P12).
    NoInnerIds,
    /// A new entity gets a different id on every retry (P12).
    RandomEntity,
    /// A forwarded call gets five more seconds until its deadline (P14).
    HopAddsTime,
    /// A sweep deletes rows a second before they expire (P15).
    SweepEarly,
    /// A node that is cut off from the cluster answers queries from its local rows (P22).
    CutOffReads,
    /// Commands run on the rows of another account.
    WrongAccount,
    /// A message is delivered locally although older ones wait in the outbox (P7).
    OvertakeOutbox,
    /// When local delivery stops partway through a chain of messages, the rest are not stored in the outbox (P7).
    DropRestOfChain,
    /// All messages that one message sends inherit its id within the saga, so the first of them to finish ends the saga
    /// (P9).
    ShareSagaId,
    /// An entry's range deletions also delete the rows that were written after them (P3).
    RangeDeletesLast,
    /// A clock that is ahead of the wall clock follows only the groups on its own node (P13).
    IgnorePeerTimes,
    /// A read does not check the phase of its group (P45).
    TrustRouter,
    /// A command does not check the phase of its group, so one without effects answers from deleted rows (P45).
    RunOnRetiredRows,
    /// A source is sealed while its rows can still change (P45).
    SkipFreeze,
    /// A frozen source serves again although its round has not ended (P45).
    ThawWithoutDecision,
    /// A range that is deleted behind the scan stays in the targets (P45).
    DropRangeDelete,
    /// The changes since the last step of a copy are left out (P45).
    SealWithoutChanges,
    /// The switch does not wait for messages and sagas (P45).
    SwitchWithMessages,
    /// The switch does not wait until every replica has the whole copy (P45).
    SwitchOnQuorum,
    /// Idempotency records and tombstones are not copied (P45).
    ForgetRecords,
    /// The targets do not inherit the clocks and the history number of their source (P45).
    ClockZero,
    /// After a rebuild, the groups are not asked for a decision that meta has lost (P45).
    RebuildForgetsSwitch,
}

cluster::mutant_set!(Mutant);
