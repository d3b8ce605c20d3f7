//! The writes that have had no effect, and what a journal keeps when its pass ends.

use super::{Begun, Pass, Refused, Rejection};
use crate::journal::entry::{Entry, RequestKey};
use crate::journal::mutants::Mutant;
use crate::outdated::is_held;
use sdk::Error;

impl Pass {
    /// Notes the error of a write. After any error but a refusal, a concurrent attempt may still make the write.
    pub fn fail_write(&mut self, begun: Begun, request: RequestKey, short_id: String, error: &Error) {
        let was_never_made = is_held(error) && !begun.is_repeated;
        let rejection = Rejection::of(error);
        if rejection.is_some() || was_never_made {
            self.note_no_effect(begun, request, short_id, rejection == Some(Rejection::Stored));
        }
    }

    /// Notes that a call which began as a write has reached an endpoint of a package that only reads.
    pub fn end_read(&mut self, begun: Begun, request: RequestKey) {
        self.note_no_effect(begun, request, String::new(), false);
    }

    fn note_no_effect(&mut self, begun: Begun, request: RequestKey, short_id: String, is_stored: bool) {
        if let Some(at) = self.refusals_seen.iter().position(|seen| *seen == begun.refusals_seen) {
            self.refusals_seen.swap_remove(at);
        }
        self.refused.push(Refused { write: begun.write, request, short_id, is_stored });
    }

    /// Returns the refusals after which no write began that may have taken effect. Such a write may be the code's
    /// fallback for the refused one, and the two must not both take effect.
    pub(super) fn last_refusals(&self) -> impl Iterator<Item = &Refused> {
        let seen = self.refusals_seen.iter().copied().max().filter(|_| !Mutant::RenewAfterFallback.is_on());
        self.refused[seen.unwrap_or(0)..].iter().filter(|refused| {
            let mut later = self.journalled.iter().skip_while(|(write, _)| *write != refused.write);
            later.all(|(_, is_repeated)| *is_repeated)
        })
    }

    /// Ends a pass whose response is not stored. It drops what follows the last write that may have taken effect, and
    /// makes the rest due. With `renews`, the last refused writes get new request ids.
    pub fn end(&mut self, renews: bool) {
        let renews = renews && !Mutant::NeverRenew.is_on();
        let dropped: Vec<_> = self.last_refusals().filter(|refused| renews || !refused.is_stored).collect();
        let mut kept = self.entries.clone();
        kept.retain(|entry| match entry {
            Entry::Write(write) | Entry::Guard(write, _) => dropped.iter().all(|refused| refused.write != *write),
            Entry::Reply(reply) => dropped.iter().all(|refused| refused.request != reply.request),
            _ => true,
        });
        let bodies = Vec::from_iter(kept.iter().filter_map(Entry::write).map(|write| write.body));
        kept.retain(|entry| !matches!(entry, Entry::Returning(body, _) if !bodies.contains(body)));
        let rest = kept.split_off(kept.iter().rposition(|entry| entry.write().is_some()).map_or(0, |last| last + 1));
        kept.extend(rest.into_iter().filter(|entry| !entry.is_observation()));
        let renewed = dropped.iter().filter(|refused| refused.is_stored);
        kept.extend(renewed.map(|refused| Entry::Renewed(refused.short_id.clone(), refused.write.renewals + 1)));
        let count = |entries: &[Entry]| entries.iter().filter_map(Entry::write).count();
        assert!(count(&kept) + dropped.len() >= count(&self.entries), "only writes without an effect are dropped");
        let has_writes = kept.iter().any(|entry| matches!(entry, Entry::Write(_) | Entry::Renewed(..)));
        self.due = if self.stored > 0 || has_writes && !self.mode.replaces_journal() { kept.len() } else { 0 };
        if !kept.starts_with(&self.entries[..self.stored]) {
            self.stored = 0;
        }
        self.entries = kept;
    }

    /// Ends a visitor's pass that has succeeded, but whose response is not stored.
    pub fn finish(&mut self) {
        self.end(false);
        self.entries.push(Entry::Finished);
        self.due = self.entries.len();
    }

    /// Makes a journal without the observations due, if it has stored any.
    pub fn drop_observations(&mut self) {
        if self.entries[..self.stored].iter().any(Entry::is_observation) {
            self.entries.retain(|entry| !entry.is_observation());
            self.entries.insert(1, Entry::Incomplete);
            (self.stored, self.due) = (0, self.entries.len());
        }
    }
}
