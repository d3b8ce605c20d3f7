//! Mutants are deliberate bugs, each of which disables one rule, and the simulator must find them all (Raft §10).
//!
//! Outside the crate's unit tests and without the feature `mutants`, a [`Mutants`] set is always empty and checking it
//! costs nothing. The feature is off by default and in the released binary.

/// A deliberate bug that disables one rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Mutant {
    /// Calls `on_persist_ready` and sends its messages before the fsync (Raft §1.6).
    AckBeforeSync,
    /// Sends the persisted messages before the fsync (Raft §1.4).
    MessagesBeforeSync,
    /// Reports an empty `Ready` as persisted at once, even while earlier ones are outstanding (Raft §1.6).
    EmptyShortcut,
    /// Allows ticks, `MsgTimeoutNow` and a second snapshot during an installation (Raft §3).
    TickInstalling,
    /// Never reports a lost snapshot as failed (Raft §3).
    NoSnapshotDeadline,
    /// The log is purged up to the applied index instead of the flushed index (Raft §3).
    PurgeToApplied,
    /// A leader that is no longer a voter keeps leading (Raft §4).
    NonVoterLeads,
    /// A sole voter sends messages before its vote is durable (Raft §4).
    SoleVoterSends,
    /// A sole voter ticks while its log has unsynced entries (Raft §4).
    SoleVoterTicks,
    /// Accepts proposals from peers (Raft §1.2).
    PeersPropose,
    /// Reuses read contexts after a restart (Raft §5).
    RepeatedContexts,
    /// Grants votes immediately after a start (Raft §6).
    NoRefusal,
    /// A lease stays valid after a leadership transfer (Raft §6).
    LeaseAfterTransfer,
    /// Missed ticks are made up in a burst (Raft §6).
    TickDebt,
    /// Leases last 50 % too long (Raft §6).
    LeaseTooLong,
    /// Enables `batch_append` in raft-rs, which loses entries.
    BatchAppend,
    /// Election timeouts come from the thread's random number generator instead of the seed (Raft §7).
    RandomTimeouts,
    /// A voter is removed without checking that the remaining voters are alive.
    ShrinkUnasked,
    /// Any failed connection attempt is taken to mean that the peer is down (Raft §11).
    DownWithoutRefusal,
    /// A peer counts as down although its own connection is still open (Raft §11).
    DownDespiteInbound,
    /// A follower forgets its leader when any replica is down (Raft §11).
    ForgetAnyLeader,
    /// A follower forgets a leader that may hold a lease (Raft §11).
    ForgetUnderLease,
    /// A replica that has just started refuses votes even after its leader is down (Raft §11).
    KeepRefusingVotes,
    /// An early campaign (one that starts before the election timeout) raises the term without a pre-vote (Raft §11).
    SkipPreVote,
    /// All voters campaign at the same time (Raft §11).
    CampaignTogether,
    /// The pre-vote of an early campaign is not repeated (Raft §11).
    CampaignOnce,
    /// Early campaigns have no limit (Raft §11).
    CampaignForEver,
    /// Early campaigns continue after a message from the leader (Raft §11).
    CampaignDespiteLeader,
    /// Early campaigns continue while an election is in progress (Raft §11).
    InterruptElections,
    /// A candidate waits for its election timeout after a split vote (Raft §11).
    WaitAfterSplitVote,
    /// A read joins a round that began before it (Raft §5).
    JoinRound,
    /// A replica that no longer leads answers a short round (Raft §5).
    FormerLeaderAnswers,
    /// A leader answers a short round of another term (Raft §5).
    AnswerAnyTerm,
    /// A short round is begun and answered before the leader has committed an entry of its term (Raft §5).
    AnswerBeforeCommit,
    /// A leader answers a short round however many voters there are (Raft §5).
    AnswerAmongFive,
    /// A leader answers the short round of a learner or of a removed replica (Raft §5).
    AnswerNonVoter,
    /// A leader answers a short round while the membership is changing (Raft §5).
    AnswerDuringChange,
    /// Answering a short round gives the leader a lease (Raft §5, §6).
    LeaseFromRequest,
    /// A leader starts a second full round for a duplicated request (P26).
    RepeatedRequests,
    /// A replica from a copy takes part like any other (P44).
    CopyTakesPart,
    /// A copy waits only for enough answers to make a majority (P44).
    CopyAsksMajority,
    /// A copy does not wait for the answers of learners (P44).
    CopySkipsLearners,
    /// A copy asks the members that it remembers, although an answer names newer ones (P44).
    CopyKeepsMembers,
    /// A copy accepts answers that were meant for an earlier process (P44).
    CopyTakesOldAnswers,
    /// A copy does not take the highest term of the answers (P44).
    CopyKeepsTerm,
    /// A copy grants a vote in the highest term of the answers (P44).
    CopyVotesAgain,
    /// A copy votes for a log that is older than an answer (P44).
    CopyVotesForOldLog,
    /// A copy campaigns before it has caught up (P44).
    CopyCampaigns,
    /// A copy counts as saved before what it has learned is on disk (P44).
    CopySavedBeforeSync,
}

/// Declares `Mutants`, a set of the variants of an enum. This is a macro so that each crate's own feature `mutants`
/// decides whether its set can hold anything.
#[doc(hidden)]
#[macro_export]
macro_rules! mutant_set {
    ($mutant:ty) => {
        /// The set of mutants that are on.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Mutants {
            #[cfg(any(test, feature = "mutants"))]
            bits: u64,
        }

        impl Mutants {
            /// Enables a mutant. This does nothing, except in unit tests and with the feature `mutants`.
            #[cfg_attr(not(any(test, feature = "mutants")), allow(unused_mut))]
            pub fn with(mut self, mutant: $mutant) -> Mutants {
                #[cfg(any(test, feature = "mutants"))]
                {
                    self.bits |= 1 << mutant as u32;
                }
                let _ = mutant;
                self
            }

            /// Whether the mutant is enabled.
            #[inline]
            pub fn has(self, mutant: $mutant) -> bool {
                let _ = mutant;
                #[cfg(any(test, feature = "mutants"))]
                return self.bits & (1 << mutant as u32) != 0;
                #[cfg(not(any(test, feature = "mutants")))]
                false
            }
        }
    };
}

mutant_set!(Mutant);
