//! Mutants: deliberate faults in a shard or router, which the simulations must detect.
//!
//! Without the `mutants` feature, which is off by default and in the shipped binary, [`Mutants`] is empty and its
//! checks cost nothing.

/// One rule left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Mutant {
    /// What was staged in a lost view lies under the next one (P1).
    KeepStaged,
    /// The reply kept under a request id goes with the entry after the command's (P5).
    DeferRequestRow,
    /// What a command wrote before it panicked happens (P2).
    PanicKeepsOverlay,
    /// A refusal does not wait for what it was computed from (P3).
    RefuseAtOnce,
    /// A message is forgotten when it leaves, not when its receiver has it (P7).
    ForgetSent,
    /// A message that arrives again happens again (P7).
    TakeAgain,
    /// Nobody undoes what sent a message that was refused (P8).
    NoUndo,
    /// A reply does not wait for what its call has sent (P9).
    SettleAtOnce,
    /// A timer rings up to a second early (P13).
    RingEarly,
    /// A timer that rang is still there (P13).
    RingAgain,
    /// A query does not wait for its read index (P4).
    ReadAtOnce,
    /// A call runs though its id has a tombstone (P6).
    NoTombstone,
    /// An overdue reservation frees its name, whatever the claimant says (P11).
    OverdueFrees,
    /// A handler's calls have no request ids (P12).
    NoInnerIds,
    /// A new entity has another name at every retry (P12).
    RandomEntity,
    /// A call that is sent on has five seconds more (P14).
    HopAddsTime,
    /// A sweep takes rows a second before they are due (P15).
    SweepEarly,
    /// A node that is cut off answers queries from the rows it has (P22).
    CutOffReads,
    /// Commands run on the rows of another account.
    WrongAccount,
    /// A message is delivered locally although older ones wait in the outbox (P7).
    OvertakeOutbox,
    /// When local delivery stops within a chain, the remaining messages are not stored (P7).
    DropRestOfChain,
    /// Several successors of a message take over its id, so the first of them ends the saga (P9).
    ShareSagaId,
    /// An entry's range deletions also delete the rows that were written after them (P3).
    RangeDeletesLast,
    /// A retry matches only a record with the kind of hash that the shard would write now (P5).
    OneKindOfHash,
}

/// The set of mutants that are on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mutants {
    #[cfg(feature = "mutants")]
    bits: u32,
}

impl Mutants {
    /// Adds one; without the feature it changes nothing.
    #[cfg_attr(not(feature = "mutants"), allow(unused_mut))]
    pub fn with(mut self, mutant: Mutant) -> Mutants {
        #[cfg(feature = "mutants")]
        {
            self.bits |= 1 << mutant as u32;
        }
        let _ = mutant;
        self
    }

    /// Whether the rule is left out.
    #[inline]
    pub fn has(self, mutant: Mutant) -> bool {
        let _ = mutant;
        #[cfg(feature = "mutants")]
        return self.bits & (1 << mutant as u32) != 0;
        #[cfg(not(feature = "mutants"))]
        false
    }
}
