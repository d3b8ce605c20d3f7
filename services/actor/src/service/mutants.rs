//! Mutants: deliberate faults that each break one rule of the service, and that the simulations must detect.
//!
//! Without the feature `mutants`, which the shipped binary lacks, none of them can be switched on.

/// A deliberate fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A turn is committed although another one came first (P33).
    CommitStaleTurn,
    /// A turn whose commit is rejected as stale still sends its messages (P33).
    SendWithoutCommit,
    /// A message that failed keeps its effects (P33).
    KeepFailedEffects,
    /// A retried call posts its message again (P34).
    PostAgain,
    /// A result is not stored for retries (P34).
    ForgetResult,
    /// A new message overtakes the last waiting message (P34).
    Overtake,
    /// A call to a service gets a new request id in each attempt (P34).
    CallAgain,
    /// A runner keeps using the code that it has loaded, even after a deploy (P35).
    KeepCode,
    /// Nothing starts a new runner when a runner is lost (P36).
    NeverWake,
    /// The calls of a workflow's step get new request ids in each attempt (P38).
    RenumberStep,
    /// A step that may run only once is repeated after an interruption (P38).
    RepeatOnce,
    /// A turn that ran before its message was stored is accepted although another turn came first (P41).
    AcceptStaleBegunTurn,
    /// The payload hash covers the turn that is attached to a message (P41).
    HashBegunTurn,
    /// A call runs its turn at once although earlier messages are waiting (P41).
    RunAheadOfInbox,
    /// A retry returns the result of its own run instead of the stored one (P41).
    TrustOwnRun,
    /// A worker gets a call's message under an id that was not stored (P42).
    OfferUnstored,
    /// A call reserves a turn for its message although earlier messages are waiting (P42).
    ReserveAheadOfInbox,
    /// Every node with workers offers a turn that was passed to one of them (P42).
    OfferOnEveryNode,
    /// An actor that has cleared itself is deleted before its calls have been made (P33).
    ForgetCallsOfCleared,
}

#[cfg(feature = "mutants")]
thread_local! {
    /// A simulation runs its whole cluster in one thread.
    static ACTIVE: std::cell::Cell<Option<Mutant>> = const { std::cell::Cell::new(None) };
}

#[cfg(feature = "mutants")]
impl Mutant {
    /// Switches the mutant on in this thread while `run` runs.
    pub fn during<T>(self, run: impl FnOnce() -> T) -> T {
        ACTIVE.set(Some(self));
        let result = run();
        ACTIVE.set(None);
        result
    }

    pub(crate) fn is_on(self) -> bool {
        ACTIVE.get() == Some(self)
    }
}

#[cfg(not(feature = "mutants"))]
impl Mutant {
    pub(crate) const fn is_on(self) -> bool {
        false
    }
}
