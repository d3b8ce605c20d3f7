//! Decides whether a write repeats a journalled one, is new, or must be refused.

use super::{Begun, Conflict, Fact, Mode, Pass};
use crate::journal::entry::{Entry, Write};
use crate::journal::mutants::Mutant;

impl Pass {
    /// Matches a write with the journal. It may be sent once [`Pass::due`] entries are stored.
    pub fn begin_write(&mut self, mut write: Write) -> Result<Begun, Conflict> {
        // A deploy may have added the write's key, or removed it.
        let found = self.journalled.iter_mut().filter(|(old, is_repeated)| {
            !is_repeated
                && old.body == write.body
                && (old.key == write.key || old.key.is_empty() || write.key.is_empty())
        });
        let found = found.min_by_key(|(old, _)| old.key != write.key);
        let is_repeated = found.is_some();
        if let Some((old, is_repeated)) = found {
            (write, *is_repeated) = (old.clone(), true);
            if self.mode.replaces_journal() {
                self.push_write(&write);
            }
        } else {
            self.check_new(&write)?;
            if !self.admits_new_effect() {
                return Err(Conflict::TooEarly);
            }
            if self.has_branch() || self.is_taken(&write) && self.may_branch(&write) {
                self.branch(&mut write);
            }
            self.push_write(&write);
            // Even a write that follows from the request alone can differ in a retry, after a deploy.
            if !Mutant::WriteBeforeAppend.is_on() {
                self.due = self.entries.len();
            }
        }
        assert!(is_repeated || self.missing().is_none(), "no new write overtakes one that must be repeated first");
        assert!(is_repeated || self.entries.last().and_then(Entry::write) == Some(&write), "a new write has an entry");
        self.begun.extend(self.knows(Fact::EarlierWrites).then(|| write.clone()));
        self.refusals_seen.push(self.refused.len());
        Ok(Begun { write, is_repeated, refusals_seen: self.refused.len() })
    }

    /// Returns whether a new write has the name of a journalled one.
    fn is_taken(&self, write: &Write) -> bool {
        // Code may use one key for several entities, so a key is free again once its writes have been repeated.
        let is_taken = |(old, is_repeated): &(Write, bool)| {
            old.has_endpoint_and_key_of(write)
                && if write.key.is_empty() { old.number == write.number } else { !is_repeated }
        };
        self.journalled.iter().any(is_taken) || self.changes_kept_write(write)
    }

    fn check_new(&self, write: &Write) -> Result<(), Conflict> {
        // After a branch, a changed write may have moved to a number that is free.
        let may_have_moved = write.key.is_empty() && self.rivals_of(write).next().is_some() && self.has_branch();
        if (may_have_moved || self.is_taken(write)) && !self.may_branch(write) && !Mutant::AllowChangedWrite.is_on() {
            return Err(Conflict::Changed);
        }
        // A replay that has left its recording may have drawn a new random key for a write that it has made before.
        let has_left_tape = self.mode == Mode::Replay
            && self.knows(Fact::EarlierTape)
            && self.entries[self.stored..].iter().any(Entry::is_tape);
        if has_left_tape && self.skipped().any(|old| old.key != write.key && old.endpoint == write.endpoint) {
            return Err(Conflict::TooEarly);
        }
        self.missing().map_or(Ok(()), |_| Err(Conflict::TooEarly))
    }
}
