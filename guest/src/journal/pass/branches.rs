//! Lets a retry take another path than the attempt that failed.
//!
//! A write without a key is named by its number. Once a failed request has been made again, the writes that follow have
//! another cause, so their numbers say nothing about the journalled ones. Such a write gets a request id of its own,
//! provided that it cannot be a second copy of an earlier write. The journal then has a *branch*.

use super::{Fact, Mode, Pass};
use crate::journal::entry::{Digest, Entry, RequestKey, Write};
use crate::journal::mutants::Mutant;
use crate::journal::target::Made;
use sdk::records::{Change, Effect, Target};
use std::collections::BTreeMap;

/// The changes of each write of a retry, by [`Write::body`]. They are not stored, because each retry begins by
/// repeating those writes.
pub type Addressed = BTreeMap<Digest, Vec<Made>>;

impl Pass {
    fn made_by(&self, write: &Write) -> &[Made] {
        self.addressed.get(&write.body).map_or(&[], Vec::as_slice)
    }

    fn changes_of(&self, write: &Write) -> Vec<&Change> {
        self.made_by(write).iter().map(|made| &made.change).collect()
    }

    pub(super) fn has_branch(&self) -> bool {
        self.entries.contains(&Entry::Branch)
    }

    /// Returns the writes of the same endpoint that the pass has not repeated. A new write may be a changed copy of one.
    pub(super) fn rivals_of<'a>(&'a self, write: &'a Write) -> impl Iterator<Item = &'a Write> {
        self.unrepeated().filter(|old| old.endpoint.eq_ignore_ascii_case(&write.endpoint))
    }

    /// Returns whether a new write may be made although its number is taken.
    pub(super) fn may_branch(&self, write: &Write) -> bool {
        let has_other_cause = match self.mode {
            Mode::Replay => self.knows(Fact::MissingResponse) || self.has_branch(),
            Mode::Repeat(_) => true,
            Mode::Reread(_) => false,
        };
        // A payment on the other path may be a refund, which must not stay unnoticed beside a delivery.
        let leaves_payment = self.skipped().any(|old| self.may_pay(old)) && !Mutant::BranchPastPayment.is_on();
        let changes = self.changes_of(write);
        let is_safe = !changes.is_empty() && changes.iter().all(|change| self.is_no_copy(write, change));
        write.key.is_empty()
            && has_other_cause
            && !leaves_payment
            && (is_safe || Mutant::BranchAnyWrite.is_on())
            && !Mutant::NeverBranch.is_on()
    }

    fn is_no_copy(&self, write: &Write, change: &Change) -> bool {
        let is_elsewhere = |old: &Write| {
            let changes = self.changes_of(old);
            !changes.is_empty() && changes.iter().all(|old| old.target.place != change.target.place)
        };
        let exists = || self.journalled.iter().any(|(old, _)| self.overwrites(old, &change.target));
        match change.effect {
            Effect::Overwrites => true,
            Effect::Upserts if exists() => true,
            Effect::Upserts | Effect::Adds => self.rivals_of(write).all(is_elsewhere),
        }
    }

    /// Returns whether a write overwrites `target`, and can safely be made again.
    fn overwrites(&self, write: &Write, target: &Target) -> bool {
        let changes = self.changes_of(write);
        changes.iter().all(|change| change.effect != Effect::Adds) && changes.iter().any(|it| it.target == *target)
    }

    /// Returns what this pass has written, but the stored reply to `read` is too old to show. A new reply would be wrong
    /// too, because it would show the writes of the other path.
    pub fn written_since(&self, read: RequestKey) -> Vec<Target> {
        if !self.has_reply(read) || Mutant::ReplayOverwrittenRead.is_on() {
            return vec![];
        }
        let later =
            self.entries.iter().rev().take_while(|entry| entry.reply().is_none_or(|reply| reply.request != read));
        let begun = later.filter_map(Entry::write).filter(|write| self.begun.contains(*write));
        begun.flat_map(|write| self.changes_of(write)).map(|change| change.target.clone()).collect()
    }

    /// Returns whether a new reply may be why the pass has failed, so that its stored failures must stand. They
    /// stand only if the code has done more about them than overwrite records, which may be a fallback.
    pub(super) fn may_fail_on_read(&self) -> bool {
        let is_failure = |entry: &&Entry| {
            entry.reply().and_then(|reply| self.replies.get(&reply.request)).is_some_and(|reply| reply.has_failed())
        };
        let may_be_fallback = |entry: &Entry| match entry {
            Entry::Write(write) if self.begun.contains(write) => {
                let changes = self.changes_of(write);
                changes.is_empty() || changes.iter().any(|change| change.effect == Effect::Adds)
            }
            Entry::Reply(reply) => reply.is_accepted(),
            _ => false,
        };
        let mut later = self.entries.iter().skip_while(|entry| !is_failure(entry));
        let may_repeat = self.knows(Fact::StoredFailure) && !self.knows(Fact::AcceptedFetch);
        self.knows(Fact::NewRead) && (!may_repeat || later.any(may_be_fallback))
    }

    /// Returns whether the code has got a stored failure whose request is not made again.
    pub fn keeps_failure(&self) -> bool {
        self.knows(Fact::FinalFailure) || self.knows(Fact::StoredFailure) && self.may_fail_on_read()
    }

    /// Returns a write with which the code has answered a failure by taking back an earlier one, as in releasing a lock.
    /// A pass that repeated the failed request would wrongly take the earlier write to be in effect.
    pub fn release_after_failure(&self) -> Option<&Write> {
        let would_repeat = self.knows(Fact::StoredFailure) && !self.knows(Fact::NewFailure) && !self.may_fail_on_read();
        if !would_repeat || self.setup.is_afresh || Mutant::IgnoreRelease.is_on() {
            return None;
        }
        let (mut changes, mut before_failure): (Vec<&Made>, _) = (vec![], 0);
        for entry in &self.entries {
            match entry {
                Entry::Reply(reply) if self.replies.get(&reply.request).is_some_and(|it| it.has_failed()) => {
                    before_failure = changes.len();
                }
                Entry::Write(write) if self.refused.iter().all(|refused| refused.write != *write) => {
                    let releases = |change: &Made| changes[..before_failure].iter().any(|old| change.releases(old));
                    if self.made_by(write).iter().any(releases) {
                        return Some(write);
                    }
                    changes.extend(self.made_by(write));
                }
                _ => {}
            }
        }
        None
    }

    /// Returns a write of another path whose value a field still has, although this pass takes the field to be its own.
    pub fn leftover(&self) -> Option<&Write> {
        if !self.knows(Fact::EarlierWrites) || Mutant::IgnoreLeftover.is_on() {
            return None;
        }
        let mut last_writes = BTreeMap::new();
        for write in self.entries.iter().filter_map(Entry::write).filter(|write| !self.optional.contains(write)) {
            for change in self.changes_of(write) {
                for field in change.fields.iter().map(|name| (&change.target, name)) {
                    if self.begun.contains(write) || last_writes.contains_key(&field) {
                        last_writes.insert(field, write);
                    }
                }
            }
        }
        last_writes.into_values().find(|write| !self.begun.contains(*write))
    }

    /// Prepares the journal for a new write on a branch, and gives that write an unused request id.
    pub(super) fn branch(&mut self, write: &mut Write) {
        if !self.has_branch() {
            self.entries.push(Entry::Branch);
        }
        assert!(!self.mode.replaces_journal() || self.missing().is_none(), "new reads may explain a changed write");
        // If the code goes on to repeat an earlier write to the same record, as in a `finally`, that must come last.
        let is_superseded = |old: &&Write| {
            old.key.is_empty() && self.changes_of(write).iter().any(|change| self.overwrites(old, &change.target))
        };
        let mut superseded: Vec<Write> = self.unrepeated().filter(is_superseded).cloned().collect();
        superseded.retain(|_| !Mutant::NeverSupersede.is_on());
        self.journalled.retain(|(old, _)| !superseded.contains(old));
        self.entries.extend(superseded.into_iter().map(Entry::Superseded));

        let earlier = self.entries.iter().filter_map(Entry::used_id).chain(self.unrepeated());
        let namesakes = earlier.filter(|old| old.has_endpoint_and_key_of(write) && old.number == write.number);
        if let Some(last) = namesakes.map(|old| old.renewals).max().filter(|_| write.key.is_empty()) {
            write.renewals = write.renewals.max(last + 1);
        }
    }
}
