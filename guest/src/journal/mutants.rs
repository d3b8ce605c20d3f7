//! Deliberate faults that each break one rule of the journal, and that its simulation must detect.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A retry gets a new time and new random values.
    ForgetTape,
    /// A write is sent before what led to it is stored.
    WriteBeforeAppend,
    /// A retry reads again.
    ForgetReplies,
    /// A refused write gets a new request id although the code has made another write in its place.
    RenewAfterFallback,
    /// A refused write keeps its request id.
    NeverRenew,
    /// An append succeeds although another attempt has appended first.
    IgnoreRevision,
    /// A write is sent although it differs from its entry.
    AllowChangedWrite,
    /// Code that reads everything again may leave out journalled writes.
    SkipWrites,
    /// A request that has failed is never made again.
    NeverRepeat,
    /// Code that has caught the refusal of a changed write may go on writing.
    WriteAfterConflict,
    /// A call gets a new request id although its endpoint refused only after it had written.
    RenewAfterEffect,
    /// An attempt succeeds although a restore has undone its writes.
    IgnoreRestore,
    /// A journal is extended without the request ids of its writes.
    ExtendNoWrite,
    /// A refusal expires although the code has made another write in its place.
    ExtendNoRefusal,
    /// A write whose number is taken is always refused.
    NeverBranch,
    /// A write gets a new request id although it may be a second copy of an earlier one.
    BranchAnyWrite,
    /// A retry takes another path although the earlier one has made a payment.
    BranchPastPayment,
    /// A write counts as made although a later path has overwritten its record.
    NeverSupersede,
    /// A read is replayed although a later path has written the record before it.
    ReplayOverwrittenRead,
    /// A failed request is repeated although the code has released its lock since.
    IgnoreRelease,
    /// A retry succeeds although the failed attempt has overwritten one of its writes.
    IgnoreLeftover,
    /// A failure is repeated although a payment has followed it.
    IgnorePayments,
    /// A fetch is sent again although a payment has followed its timeout.
    RepeatTimeout,
    /// Changed code may have new effects before it has repeated its payments.
    BypassPayment,
    /// A retry overwrites a record whatever its version is.
    NeverGuard,
    /// A journalled write that has never arrived is sent without a guard.
    GuardOnlyNewWrites,
    /// A guard is not journalled.
    ForgetGuard,
    /// The version of the code's own increment hides somebody else's edit.
    HideEdit,
    /// A journal is emptied whatever payments it has.
    EmptyAfterPayment,
    /// Only a payment after a failed request is taken for a refund.
    IgnoreRefunds,
    /// A write with a key gets a new request id when its journal is emptied.
    RenewKeyed,
    /// A write without a key keeps its request id when its journal is emptied.
    KeepUnkeyed,
}

#[cfg(test)]
thread_local! {
    pub static ACTIVE: std::cell::Cell<Option<Mutant>> = const { std::cell::Cell::new(None) };
}

impl Mutant {
    #[cfg(test)]
    pub fn is_on(self) -> bool {
        ACTIVE.get() == Some(self)
    }

    #[cfg(not(test))]
    pub const fn is_on(self) -> bool {
        false
    }
}
