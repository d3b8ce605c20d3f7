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
    /// Code that runs on fresh observations may leave out journalled writes.
    SkipWrites,
    /// Code never gets fresh observations.
    NeverFresh,
    /// Rule 6: code that has caught the refusal of a changed write may go on writing.
    WriteAfterConflict,
    /// Rule 7: a `cache.Set` may be skipped although the code reads its key.
    SkipReadMarker,
    /// A call gets a new request id although its endpoint refused only after it had written.
    RenewAfterEffect,
    /// An attempt succeeds although a restore has undone its writes.
    IgnoreRestore,
    /// A journal is extended without the request ids of its writes.
    ExtendNoWrite,
    /// A refusal expires although the code has made another write in its place.
    ExtendNoRefusal,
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
