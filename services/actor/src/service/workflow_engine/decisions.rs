//! A run never drops work that may matter. It fails instead and names the rows, which a retry then *allows* or *skips*.
//!
//! That happens if a [cancellation](super::cancel) interrupts a step, if [cleanup](super::cleanup) is not marked, and
//! if the function [ends before its branches](super::unawaited).

use super::ending::End;
use super::journal::*;
use crate::api::runs::Remedies;
use sdk::prelude::*;
use wire::error::reasons::BAD_FIELD;

impl Journal {
    /// Fails the run until its owner has decided about the rows with these keys. `explain` describes the first of them.
    pub(super) fn await_decision(&mut self, keys: &[String], explain: impl Fn(&StoredStep) -> String) {
        let mut rows: Vec<_> =
            self.steps.iter_mut().filter(|(key, _)| keys.contains(key)).map(|(_, row)| row).collect();
        rows.sort_by_key(|row| row.position);
        rows.iter_mut().for_each(|row| row.decision = Decision::Awaited);
        let Some((first, others)) = rows.split_first() else { return };
        let mut error = explain(first);
        if !others.is_empty() {
            let names: Vec<_> = others.iter().map(|row| format!("{:?}", row.name)).collect();
            error += &format!(". The same applies to {}", names.join(", "));
        }
        self.conclude(End { error: Some(error), breaks_rule: true, ..End::default() });
    }

    /// Returns whether the run has failed only for lack of a decision.
    pub(super) fn awaits_decision(&self) -> bool {
        self.steps.values().any(|row| row.decision == Decision::Awaited)
    }

    /// Returns whether a row was requested after the cancellation without being marked as cleanup.
    pub(super) fn is_unmarked_cleanup(&self, row: &StoredStep) -> bool {
        self.state.is_cleaning_up() && row.order == 0 && !row.is_protected
    }

    /// Allows and skips the rows that a retry names. If it fails, it has changed nothing.
    pub fn decide(&mut self, Remedies { allow, skip, .. }: &Remedies) -> Result<()> {
        let is_undecided = |row: &StoredStep| row.decision == Decision::Awaited || self.is_unmarked_cleanup(row);
        let undecided: Vec<_> = self.steps.iter().filter(|(_, row)| is_undecided(row)).collect();
        for (field, names) in [("allow", allow), ("skip", skip)] {
            if let Some(name) = names.iter().find(|name| !undecided.iter().any(|(_, row)| row.name == **name)) {
                return Err(
                    BAD_FIELD.refuse(format!("{field}: the run has no step {name:?} that waits for a decision"))
                );
            }
        }
        if let Some(name) = skip.iter().find(|name| allow.contains(name)) {
            return Err(BAD_FIELD.refuse(format!("skip: the step {name:?} is also in allow")));
        }
        let keys: Vec<String> = undecided.into_iter().map(|(key, _)| key.clone()).collect();
        for (_, row) in self.steps.iter_mut().filter(|(key, _)| keys.contains(key)) {
            row.decision = match (allow.contains(&row.name), skip.contains(&row.name)) {
                (true, _) => Decision::Allowed,
                (_, true) => Decision::Skipped,
                _ => Decision::None,
            };
            row.is_protected |= row.decision == Decision::Allowed;
        }
        if self.state.is_cleaning_up() {
            self.throw_at(|row| skip.contains(&row.name));
        }
        Ok(())
    }
}
