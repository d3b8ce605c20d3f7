//! The modes of a pass, and which pass follows one that has failed.
//!
//! ```text
//! Replay ── fails on a stored failure ──▶ Repeat(Replayed) ──▶ Repeat(Real), if a fetch had timed out
//!    └───── must not get the stored replies ──▶ Reread(cause)
//! ```

use super::Pass;
use crate::journal::entry::{Entry, Source};
use crate::journal::mutants::Mutant;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// The code gets every stored observation, including failures, because it may have written a fallback for them.
    #[default]
    Replay,
    /// Requests that failed are made again.
    Repeat(Timers),
    /// The code gets new replies, and collects a journal that replaces the old one.
    Reread(Cause),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timers {
    Replayed,
    /// They take their real time, so that a fetch which timed out can succeed.
    Real,
}

/// Why the code must not get the stored replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// They have records in the form from before a migration or a rename.
    Migration,
    /// The call has succeeded and its response is made again, so the code's access checks must see current data.
    Finished,
    /// The request id may be somebody else's. The code gets a new time and new random values too.
    OtherCaller,
}

/// When a pass may make a new write, or succeed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Order {
    #[default]
    Any,
    /// Only after it has repeated every journalled write.
    JournalFirst,
}

/// Something that a pass has found in its journal, or that has happened to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fact {
    /// An earlier attempt has left a write in the journal.
    EarlierWrites,
    /// It has left a recording of the time, random values and the order of replies.
    EarlierTape,
    /// It has made a write while a fetch had no reply, which may have timed out.
    MissingResponse,
    /// The code has got a stored success.
    StoredReply,
    /// It has got a stored failure whose request may be made again.
    StoredFailure,
    /// It has got a stored failure that a payment has followed.
    FinalFailure,
    /// A request that was really sent has failed.
    NewFailure,
    /// The status of that failure was 401.
    ExpiredToken,
    /// A read or a safe fetch was really sent after the last journalled write.
    NewRead,
    /// A server has accepted a fetch such as a `POST` that was really sent.
    AcceptedFetch,
    /// A write was refused, because its table has been migrated since the stored reads.
    MigratedTable,
}

impl Mode {
    pub fn replaces_journal(self) -> bool {
        matches!(self, Mode::Reread(_))
    }

    /// Returns whether only safe fetches may be sent until the journalled writes have been repeated.
    pub(super) fn avoids_unsafe_fetches(self) -> bool {
        matches!(self, Mode::Reread(Cause::Migration | Cause::Finished))
    }
}

impl Pass {
    pub fn require_journal_first(&mut self) {
        self.order = Order::JournalFirst;
    }

    /// Returns whether the code gets the refusal of a write that differs from its entry. Otherwise it is stopped.
    pub fn reports_conflicts(&self) -> bool {
        self.mode == Mode::Replay && self.order == Order::Any
    }

    /// Returns whether the stored replies may be why the code fails, so that every resumed attempt would fail alike.
    pub fn may_fail_on_stored_reply(&self) -> bool {
        let has_other_cause = self.has_new_failure() || self.knows(Fact::StoredFailure) || self.knows(Fact::NewRead);
        self.knows(Fact::StoredReply) && (!has_other_cause || self.knows(Fact::ExpiredToken))
    }

    /// Returns the passes that follow this failed replay.
    pub fn following(&self) -> Vec<Pass> {
        assert_eq!((self.mode, self.stored), (Mode::Replay, self.entries.len()), "only a stored replay is followed");
        let is_explained = self.knows(Fact::NewFailure) || self.may_fail_on_read();
        if is_explained || self.setup.is_afresh || self.release_after_failure().is_some() || Mutant::NeverRepeat.is_on()
        {
            return vec![];
        }
        // A fetch without a reply has timed out, or else belongs to a parallel branch that the failure cut short.
        let has_open_fetch = !self.unanswered.is_empty();
        let has_timed_out = self.knows(Fact::MissingResponse) && self.knows(Fact::EarlierTape) && !has_open_fetch;
        let order = if has_open_fetch { Order::JournalFirst } else { self.order };
        let timers =
            [self.knows(Fact::StoredFailure).then_some(Timers::Replayed), has_timed_out.then_some(Timers::Real)];
        timers.into_iter().flatten().map(|timers| self.again(Mode::Repeat(timers), order)).collect()
    }

    /// Returns a pass that gets new replies. Its first new write stores its entries in place of the journal.
    pub fn reread(&self, cause: Cause) -> Pass {
        let mut next = self.again(Mode::Reread(cause), Order::JournalFirst);
        next.fetched = std::mem::take(&mut next.replies);
        next.fetched.retain(|_, reply| cause != Cause::OtherCaller && reply.source == Source::UnsafeFetch);
        next.entries.retain(|entry| match entry {
            Entry::Tape(_) => cause != Cause::OtherCaller,
            Entry::Caller(_) | Entry::Secrets { .. } | Entry::Inherited | Entry::Emptied(_) | Entry::Branch => true,
            Entry::Renewed(..) | Entry::Returning(..) | Entry::Guard(..) | Entry::Kept(_) | Entry::Superseded(_) => {
                true
            }
            // The pass collects these again.
            Entry::Reply(_) | Entry::Write(_) | Entry::Wrote(_) | Entry::Unanswered { .. } | Entry::Edited(..) => false,
            Entry::Incomplete | Entry::PartlyUndone | Entry::Halted | Entry::Finished | Entry::Response(_) => false,
            Entry::Label(_) | Entry::Code(_) | Entry::Reserved(_) | Entry::Delegated => false,
        });
        if cause == Cause::OtherCaller {
            next.paid.replies.clear();
            let is_seen = |entry: &Entry| entry.is_tape() || entry.reply().is_some();
            assert!(next.fetched.is_empty() && !next.entries.iter().any(is_seen), "callers share no observation");
        }
        next.observed_bytes = next.entries.iter().map(Entry::observed_bytes).sum();
        next.stored = 0;
        next
    }

    fn again(&self, mode: Mode, order: Order) -> Pass {
        let optional = self.last_refusals().map(|refused| refused.write.clone()).collect();
        let (setup, paid) = (self.setup.clone(), self.binding_payments());
        Pass { mode, order, optional, setup, paid, ..Pass::new(self.entries.clone(), self.stored) }
    }

    /// Takes over what an earlier pass of the same attempt has learnt from other servers.
    pub fn follow(&mut self, earlier: &mut Pass) {
        assert_ne!(self.mode, Mode::Replay, "an attempt has one replay");
        self.fetched.append(&mut earlier.fetched);
        self.addressed = std::mem::take(&mut earlier.addressed);
    }
}
