//! Ends a release, and returns to the previous one after a failure.

use super::installations::callers_first;
use super::{Rollout, at};
use crate::api::calls::Reader;
use crate::api::db::ConvertStep;
use crate::apply::migrations::{progress, writers};
use crate::apply::rehearsal::Rehearsal;
use crate::apply::reservations;
use crate::error::{Error, Result};
use crate::fetch::snapshot::Fetcher;
use crate::model::earlier::Earlier;
use crate::model::file::{Mistake, dotted};
use crate::model::history::Status;
use crate::model::kind::Kind;
use crate::model::project::Options;
use crate::model::step::{Plan, Step};
use crate::plan::{self, relax, triggers};
use crate::report::Report;
use crate::review::rollback::changes_in_place;

/// Reads the account, and plans the way back to an earlier state.
pub fn plan_restore(
    api: &Reader,
    report: &Report,
    options: &Options,
    project: &str,
    earlier: &Earlier,
) -> Result<Plan> {
    let rehearsal = Rehearsal::start(api.tools, &api.runtime, &options.scopes);
    let account = Fetcher { api, empty: &rehearsal.api, options }.for_rollback(earlier)?;
    plan::restore::plan(earlier, project, &account, options, &rehearsal).inspect(|plan| report.add_secrets(plan))
}

impl Rollout<'_> {
    /// Completes the release if it has `switched`, and otherwise returns to the old one.
    pub fn end(mut self, switched: Result<()>) -> Result<()> {
        let has_switched = switched.is_ok();
        let Err(why) = switched.and_then(|()| self.tighten()) else { return self.close(Status::Done) };
        if self.api.is_simulation() {
            return Err(Error::Usage(why.detail()));
        }
        let Some(&stage) = self.stages.last() else { return Err(why) };
        self.report.remark(&why.detail());
        let command = if self.history.0[0].undoes.is_some() { "rollback" } else { "push" };
        let again = format!("Run `commons {command}` again to finish");
        self.lock.iter().for_each(|lock| lock.confirm());
        let outcome = match self.runner.abandon(has_switched) {
            _ if self.api.lease.has_ended() => format!("It has lost its lock. {again}"),
            Some(advice) => advice,
            None if has_switched => format!("The new release is serving. {again}"),
            None => match self.undo() {
                Ok(is_complete) => {
                    self.history.0[0].earlier.take_if(|_| is_complete);
                    self.history.0[0].reservations.clear();
                    "The previous release keeps serving".into()
                }
                Err(why) => format!("The previous release is not fully restored: {}. {again}", why.detail()),
            },
        };
        // If this fails too, the release is listed as interrupted.
        let _ = self.close(Status::Failed);
        let outcome = self.report.hide(&outcome);
        Err(Error::Run(format!("the {command} stopped at the stage {stage}. {outcome}")))
    }

    /// Restores as many entries as it can. Returns `false` if [`Rollout::restore`] does for one.
    pub(super) fn undo(&self) -> Result<bool> {
        let (api, project) = (self.api, self.history.0[0].project.clone());
        let mut plan = plan_restore(api, self.report, &self.options, &project, &self.earlier)?;
        // A killed push may have converted or dropped what the old code needs.
        let dropped = plan.mistakes.iter().find(|mistake| mistake.kind == Some(Kind::Database)).map(Mistake::to_string);
        if let Some(why) = changes_in_place(api, &project, &self.earlier)?.pop().or(dropped) {
            return Err(Error::Run(why));
        }
        let mut failures = Vec::from_iter(plan.mistakes.iter().map(Mistake::to_string));
        // A fill may have finished, in an installation or in a killed push, and must follow the old code again.
        let migrations = [&self.earlier.migrations[..], &self.undone_migrations[..]].concat();
        let reopen =
            |step: ConvertStep| progress::reopen(api, &project, &migrations, step).err().map(|why| why.detail());
        if plan.steps.iter().any(|step| step.is_change() && step.entry.kind.has_code()) {
            failures.extend(reopen(ConvertStep::Hold));
        }
        plan.steps.iter().for_each(|step| self.report.warn_of(step, &step.entry.warnings));
        let all = Vec::from_iter(&plan.steps);
        let reserved = [
            reservations::cancel(api, &self.history.0[0].reservations, &[]),
            reservations::keep_positions(api, self.report, &all),
            reservations::reserve(api, &all, false),
        ];
        failures.extend(reserved.iter().filter_map(|result| result.as_ref().err()).map(Error::detail));
        failures.extend(writers::admit_returning(api, &project, &all).err().as_ref().map(Error::detail));
        triggers::successors_first(&mut plan.steps);
        self.close_affected_rules(plan.steps.iter().collect())?;
        // Databases get their old rules first, and their old validation only once the new code has gone.
        for step in plan.steps.iter_mut().filter(|step| step.sets(Kind::Database)) {
            let stage = relax::abandoned(step.entry.canonical.database(), step.entry.old().database());
            if let Err(why) = self.stage_database(&mut step.entry, stage) {
                failures.push(format!("{}: {}", dotted(&step.entry.path), why.detail()));
            }
        }
        let (removals, mut steps): (Vec<_>, Vec<_>) = plan.steps.into_iter().partition(|it| it.action.is_removal());
        steps.extend(removals.into_iter().rev());
        let (installed, mut steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|it| it.entry.is_installation());
        steps.extend(callers_first(installed));
        steps.sort_by_key(|step| step.entry.kind == Kind::Database);
        let mut is_complete = true;
        for step in &mut steps {
            match at(&dotted(&step.entry.path), self.restore(step)) {
                Ok(is_restored) => is_complete &= is_restored,
                Err(why) => failures.push(why.detail()),
            }
        }
        failures.extend(reopen(ConvertStep::Reopen));
        if !failures.is_empty() {
            return Err(Error::Run(failures.join("; ")));
        }
        Ok(is_complete)
    }

    /// Applies a step of [`Rollout::undo`]. Returns `false` if a database keeps its relaxed validation, because the old
    /// code could otherwise not edit the records that have been written meanwhile.
    fn restore(&self, step: &mut Step) -> Result<bool> {
        if let Some(why) = self.earlier.newer_state(&step.entry) {
            return Err(Error::Run(why));
        }
        if step.sets(Kind::Installation) {
            return self.restore_installation(step);
        }
        let relaxed = step.entry.old().clone();
        if !step.sets(Kind::Database) || relaxed == step.entry.canonical {
            return self.apply(step).map(|()| true);
        }
        if self.earlier.migrations.is_empty() {
            self.apply(step)?;
            let misfits = step.entry.live.as_ref().map(|live| live.database.misfits()).unwrap_or_default();
            if !self.earlier.has_more_misfits(&step.entry, &misfits) {
                return Ok(true);
            }
            self.stage(&mut step.entry, relaxed)?;
        }
        self.report.warn_of(step, &["it admits the records of both releases until the next push".into()]);
        Ok(false)
    }
}
