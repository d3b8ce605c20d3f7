//! `commons rollback` restores what the newest release has changed. It is a release itself, with the same stages.

use super::account::Account;
use crate::api::calls::Reader;
use crate::api::tokens::Identity;
use crate::apply::lock::Lock;
use crate::apply::migrations::progress;
use crate::apply::stages::Rollout;
use crate::apply::stages::recovery::plan_restore;
use crate::error::{Error, Result};
use crate::fetch::stored;
use crate::model::earlier::Earlier;
use crate::model::file::{File, Mistake};
use crate::model::history::{History, Release, Status};
use crate::model::project::{Options, Project};
use crate::report::{Report, Reporter, Verbosity, count};
use crate::review;
use crate::review::backlog::WaitingEvents;
use crate::tools::Tools;
use std::path::PathBuf;

/// The arguments of `commons rollback`.
pub struct RollbackFlags {
    /// The folder that names the project. Without one, the account must have only one project.
    pub folder: Option<PathBuf>,
    pub dry_run: bool,
    pub force: bool,
    pub waiting_events: Option<WaitingEvents>,
}

impl Account {
    pub fn roll_back(&self, asked: &RollbackFlags, reporter: &dyn Reporter) -> Result<()> {
        let report = Report::new(reporter, if asked.dry_run { Verbosity::DryRun } else { Verbosity::Normal });
        let (api, Identity { account, token, scopes, .. }) = (&self.api, self.identity()?);
        let newest = |history: &History| history.0.first().map(|release| release.number);
        let seen = newest(&stored::history(api)?);
        let lock = if asked.dry_run { None } else { Lock::take(api, &report)? };
        let history = stored::history(api)?;
        if lock.is_none() && !asked.dry_run {
            return Err(Error::Run("a rollback needs the scope secret, and an account within its quota".into()));
        } else if newest(&history) != seen
            || (lock.as_ref().is_some_and(|lock| lock.has_waited) && is_rollback(&history))
        {
            return Err(Error::Run(
                "another release has just been made. Check `commons releases`, and try again".into(),
            ));
        }
        let project = project(api.tools, asked, &history)?;
        let (number, earlier) = previous(api, &history, &project)?;

        let discards_waiting_events = asked.waiting_events == Some(WaitingEvents::Discard);
        let options = Options { account: account.clone(), scopes, discards_waiting_events, ..Options::default() };
        let mut plan = plan_restore(api, &report, &options, &project, &earlier)?;
        if plan.mistakes.is_empty() && history.in_effect(&project).is_some_and(|release| release.status == Status::Done)
        {
            plan.mistakes.extend(earlier.dropped_field());
        }
        let objections = review::rollback::objections(api, &report, &plan, &earlier)?;
        if !plan.mistakes.is_empty() || (!objections.is_empty() && !asked.force) {
            plan.mistakes.iter().map(Mistake::to_string).chain(objections).for_each(|why| report.remark(&why));
            let why = match plan.mistakes.is_empty() {
                true => ". Remove the causes above, push a correction, or pass --force",
                false => "",
            };
            return Err(Error::Run(format!("release {number} cannot be rolled back, so nothing was changed{why}")));
        }
        objections.iter().for_each(|why| report.warn(why));
        earlier.migrations.iter().for_each(|name| report.warn(&format!("what the migration {name} has written stays")));
        let backlogs = review::backlog::find(api, &plan.steps, true);
        review::backlog::need_choice(&report, &backlogs, asked.waiting_events, asked.dry_run)?;
        review::pinned::warn_of_runs(api, &report, &plan.steps);
        if asked.dry_run {
            let all = Vec::from_iter(&plan.steps);
            all.iter().for_each(|step| review::backlog::warn_of_collection(&report, &all, step));
            plan.steps.iter().try_for_each(|step| report.step(step))?;
        } else {
            let release = Release { project, token, undoes: Some(number), ..Release::default() };
            let mut rollout = Rollout::begin(api, options, &report, lock.as_ref(), history, release)?;
            rollout.undone_migrations.clone_from(&earlier.migrations);
            let mut switched = rollout.switch(plan.steps, vec![]);
            if !earlier.migrations.is_empty() {
                switched = switched.and_then(|()| progress::release_holds(api, &plan.project));
            }
            rollout.end(switched)?;
        }
        let (verb, changes) = (if asked.dry_run { "would roll" } else { "rolled" }, count(report.changes(), "change"));
        report.remark(&format!("{verb} back release {number} with {changes} in the account {account}"));
        Ok(())
    }
}

/// Returns whether the newest release is a finished rollback. Two people who roll back at once mean the same release.
fn is_rollback(history: &History) -> bool {
    history.0.first().is_some_and(|newest| newest.undoes.is_some() && newest.status == Status::Done)
}

fn project(tools: &Tools, asked: &RollbackFlags, history: &History) -> Result<String> {
    if let Some(folder) = &asked.folder {
        return Ok(Project::outline(tools, &File::read(folder)?).name);
    }
    let project = history.0.first().map(|newest| newest.project.clone()).unwrap_or_default();
    if history.0.iter().any(|release| release.project != project) {
        return Err(Error::Usage("the account has several projects, so name the folder of one".into()));
    }
    Ok(project)
}

/// Returns the number of the release to undo, and the state before it.
fn previous(api: &Reader, history: &History, project: &str) -> Result<(u64, Earlier)> {
    let Some(release) = history.in_effect(project) else {
        return Err(Error::Run("the project has no release to roll back in this account".into()));
    };
    let why = match stored::earlier(api, release)? {
        Some(earlier) if earlier.is_first && release.status == Status::Done => "it is the project's first",
        Some(earlier) => return Ok((release.number, earlier)),
        None => "the set-up before it is no longer stored. Push the earlier commit instead",
    };
    Err(Error::Run(format!("release {} cannot be rolled back, because {why}", release.number)))
}
