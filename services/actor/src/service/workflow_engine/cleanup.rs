//! What a run does after its [cancellation](super::cancel) has been thrown.
//!
//! Only *protected* rows, which have `cancellable: false`, still begin. Any other new row is *undecided*: it may be or
//! lead to a refund that must not vanish, or work that must not be done. It therefore fails the run, and a retry allows
//! or skips it.

use super::ending::End;
use super::journal::*;
use super::replay::Replayed;
use crate::api::runs::{Remedies, RunStepRequest};
use sdk::prelude::*;
use wire::error::reasons::BAD_FIELD;

impl Journal {
    /// Like [`Journal::advance`], but the run ends only when all its branches have finished their cleanup.
    pub fn advance_cleanup(
        &mut self,
        mut replayed: Replayed,
        entity: &str,
        attempts: &mut Vec<RunStepRequest>,
    ) -> bool {
        let has_failed = replayed.end.as_ref().is_some_and(|end| end.error.is_some() && !self.has_cancelled(&end.step));
        if has_failed || self.check(&replayed).is_err() {
            return self.advance(replayed, entity, attempts);
        }
        let (end, finished) = (replayed.end.take(), self.state.finished);
        let open: Vec<String> = replayed.open.iter().map(|wanted| key(wanted.kind, &wanted.name)).collect();
        let has_more = self.advance(replayed, entity, attempts);
        if has_more || self.is_busy() || self.state.finished != finished {
            return has_more;
        }
        let undecided = open.iter().filter_map(|key| self.steps.get(key)).filter(|row| self.is_undecided(row));
        if let Some(error) = error_of_undecided(undecided) {
            self.conclude(End { error: Some(error), breaks_rule: true, ..End::default() });
        } else if let Some(mut end) = end.filter(|_| open.is_empty()) {
            self.conclude(self.take_failed_cleanup(&mut end).unwrap_or(end));
        }
        false
    }

    fn is_undecided(&self, row: &StoredStep) -> bool {
        self.state.is_cleaning_up() && row.order == 0 && !row.is_protected
    }

    /// Returns a failure of the cleanup that the function could not throw, because it had ended or did not await it.
    fn take_failed_cleanup(&self, end: &mut End) -> Option<End> {
        if let Some(row) = self.steps.values().find(|row| row.is_protected && row.has_failed() && row.order > end.after)
        {
            let error =
                format!("the step {:?} failed during the cancellation: {}", row.name, row.error.as_ref()?.message);
            return Some(End { error: Some(error), step: row.name.clone(), breaks_rule: true, ..End::default() });
        }
        let unawaited = end.unawaited.take()?;
        let is_cancelled_work = self.steps.values().any(|row| row.name == unawaited.step && !row.is_protected);
        (!is_cancelled_work).then_some(*unawaited)
    }

    /// Allows and skips the undecided steps that a retry names. If it fails, it has changed nothing.
    pub fn decide(&mut self, Remedies { allow, skip, .. }: &Remedies) -> Result<()> {
        for (field, names) in [("allow", allow), ("skip", skip)] {
            let is_unknown =
                |name: &&String| !self.steps.values().any(|row| row.name == **name && self.is_undecided(row));
            if let Some(name) = names.iter().find(is_unknown) {
                let why =
                    format!("{field}: the run has no step {name:?} that waits for a decision after a cancellation");
                return Err(BAD_FIELD.refuse(why));
            }
        }
        if let Some(name) = skip.iter().find(|name| allow.contains(name)) {
            return Err(BAD_FIELD.refuse(format!("skip: the step {name:?} is also in allow")));
        }
        for row in self.steps.values_mut().filter(|row| row.order == 0 && allow.contains(&row.name)) {
            row.is_protected = true;
        }
        self.throw_at(|row| skip.contains(&row.name));
        Ok(())
    }
}

fn error_of_undecided<'a>(mut rows: impl Iterator<Item = &'a StoredStep>) -> Option<String> {
    let first = rows.next()?;
    let others: Vec<String> = rows.map(|row| format!("{:?}", row.name)).collect();
    let others = if others.is_empty() { String::new() } else { format!(". The same applies to {}", others.join(", ")) };
    let kind = if first.kind == Kind::Signal { "wait".into() } else { word(first.kind) };
    Some(format!(
        "the {kind} {:?} was requested after the cancellation. If it is cleanup, retry the run with allow, and give \
         it the option cancellable: false. Otherwise retry with skip, or cancel the run without undo{others}",
        first.name
    ))
}
