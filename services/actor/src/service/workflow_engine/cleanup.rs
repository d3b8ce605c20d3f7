//! What a run does after its [cancellation](super::cancel) has been thrown.
//!
//! Only *protected* rows, which have `cancellable: false`, still begin. Any other new row is *undecided*: it may be or
//! lead to a refund that must not vanish, or work that must not be done. It therefore fails the run, and a retry
//! [allows or skips](super::decisions) it.

use super::cancel::ADVICE;
use super::ending::End;
use super::journal::*;
use super::replay::Replayed;
use crate::api::runs::RunStepRequest;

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
        let is_unmarked = |key: &&String| self.steps.get(*key).is_some_and(|row| self.is_unmarked_cleanup(row));
        let unmarked: Vec<String> = open.iter().filter(is_unmarked).cloned().collect();
        if !unmarked.is_empty() {
            self.await_decision(&unmarked, explain_unmarked);
        } else if let Some(mut end) = end.filter(|_| open.is_empty()) {
            self.conclude(self.take_failed_cleanup(&mut end).unwrap_or(end));
        }
        false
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
}

fn explain_unmarked(row: &StoredStep) -> String {
    format!("{} was requested after the cancellation. {ADVICE}", row.title())
}
