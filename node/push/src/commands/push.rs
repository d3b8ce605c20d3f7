//! A push: it reads the project, fetches the account's state, plans, reviews the plan, and applies it as a release.

use super::account::Account;
use crate::api::calls::Writer;
use crate::api::tokens::Identity;
use crate::apply::lock::Lock;
use crate::apply::rehearsal::Rehearsal;
use crate::apply::stages::Rollout;
use crate::apply::{self, store};
use crate::error::{Error, Result};
use crate::fetch::snapshot::Fetcher;
use crate::fetch::stored;
use crate::model::file::File;
use crate::model::history::{History, Release, Status};
use crate::model::kind::Kind;
use crate::model::migration::{Migration, MigrationCode};
use crate::model::project::Options;
use crate::model::step::{Action, Plan, Step};
use crate::plan::{self, access};
use crate::read::{self, checkout};
use crate::report::{Report, Reporter, Verbosity, count};
use crate::review;
use std::sync::atomic::{AtomicU64, Ordering};

pub use crate::review::backlog::WaitingEvents;

/// The flags of `commons push`.
#[derive(Default)]
pub struct PushFlags {
    pub dry_run: bool,
    pub watch: bool,
    pub prune: bool,
    /// The installations whose callers may be broken.
    pub breaking: Vec<String>,
    pub rerun: bool,
    pub force: bool,
    pub waiting_events: Option<WaitingEvents>,
    pub urls: Vec<String>,
}

impl Account {
    pub fn push(&self, me: &Identity, file: &File, asked: &PushFlags, reporter: &dyn Reporter) -> Result<()> {
        let report = Report::new(reporter, if asked.dry_run { Verbosity::DryRun } else { Verbosity::Normal });
        Pusher { api: &self.api, me, file, asked, report: &report, own_release: &self.own_release }.push()?;
        let (account, made) = (&me.account, report.changes());
        let changes = count(made, "change");
        reporter.remark(&match (made, asked.dry_run) {
            (0, _) => format!("the account {account} is up to date"),
            (_, true) => format!("a push would make {changes} in the account {account}"),
            (_, false) => format!("made {changes} in the account {account}"),
        });
        Ok(())
    }
}

pub(super) struct Pusher<'a> {
    pub api: &'a Writer,
    pub me: &'a Identity,
    pub file: &'a File,
    pub asked: &'a PushFlags,
    pub report: &'a Report<'a>,
    pub own_release: &'a AtomicU64,
}

impl Pusher<'_> {
    pub fn push(&self) -> Result<()> {
        let Pusher { api, file, asked, report, .. } = *self;
        let lock = if asked.dry_run { None } else { Lock::take(api, report)? };
        let other_environment = stored::other_environment(api, file)?;
        let mut history = stored::history(api)?;
        let has_project = history.0.iter().any(|release| release.project == *file.root.name);
        // A forgotten or mistaken `--env` must not give production the domains and variables of staging.
        let environment = other_environment.as_ref().and_then(|name| match name.as_str() {
            "" if !has_project => None,
            "" => Some(format!(
                "this account has been pushed to without --env, and this push makes it the environment {}",
                file.environment
            )),
            _ => Some(format!(
                "this account is the environment {name}, which this push changes. Pass --env {name} to keep it"
            )),
        });
        // The values of another environment can be the cause of the mistakes.
        let mut plan =
            self.plan(&self.options()).inspect_err(|_| environment.iter().for_each(|why| report.warn(why)))?;
        plan.pending.warnings.iter().for_each(|warning| report.warn(warning));
        if asked.watch {
            postpone(std::mem::take(&mut plan.pending.migrations), &plan.steps, report)?;
        }
        let has_changes = !plan.pending.migrations.is_empty() || plan.steps.iter().any(Step::is_change);
        let age = if has_changes { self.old_checkout(&plan, &history) } else { None };
        plan.objections.splice(..0, environment.into_iter().chain(age));
        let has_undone_release = history.0.iter().any(|release| release.status != Status::Done);
        let backlogs = review::backlog::find(api, &plan.steps, has_undone_release);
        review::backlog::need_choice(report, &backlogs, asked.waiting_events, asked.dry_run)?;
        self.review(&plan)?;
        if asked.dry_run {
            return review::push::preview(api, report, plan.steps, &plan.pending.migrations);
        }
        if lock.is_some() && other_environment.is_some() {
            store::environment(api, file)?;
        }
        plan.pending.inherited.iter().try_for_each(|note| store::note(api, note))?;
        if !has_changes && (lock.is_none() || history.unfinished(&plan.project).is_empty()) {
            return plan
                .steps
                .iter_mut()
                .try_for_each(|step| apply::entries::apply(api, step).and_then(|()| report.step(step)));
        }
        self.release(plan, lock.as_ref(), history)
    }

    fn options(&self) -> Options {
        Options {
            account: self.me.account.clone(),
            scopes: self.me.scopes.clone(),
            prune: self.asked.prune,
            breaking: self.asked.breaking.clone(),
            rerun: self.asked.rerun,
            force: self.asked.force,
            discards_waiting_events: self.asked.waiting_events == Some(WaitingEvents::Discard),
            urls: self.asked.urls.clone(),
            has_migrated: false,
            is_simulation: self.api.is_simulation(),
        }
    }

    /// Plans the push, and fails if the project has mistakes.
    fn plan(&self, options: &Options) -> Result<Plan> {
        let (api, activity) = (self.api, self.report.reporter.activity("checking"));
        let rehearsal = Rehearsal::start(api.tools, &api.runtime, &options.scopes);
        let project = read::content::project(api.tools, self.file, options)?;
        let account = Fetcher { api, empty: &rehearsal.api, options }.for_push(&project)?;
        let plan = plan::push::plan(&project, &account, options, &rehearsal)?;
        drop(activity);
        self.report.add_secrets(&plan);
        if plan.mistakes.is_empty() {
            return Ok(plan);
        }
        plan.mistakes.iter().for_each(|mistake| self.report.remark(&mistake.to_string()));
        let mistakes = count(plan.mistakes.len(), "mistake");
        Err(Error::Usage(match self.report.changes() {
            _ if api.is_simulation() => format!("it has {mistakes}"),
            0 => format!("{mistakes}, so nothing was changed"),
            _ => format!("the project has {mistakes}"),
        }))
    }

    /// Refuses a plan with objections or risks, unless they are overridden.
    fn review(&self, plan: &Plan) -> Result<()> {
        let Pusher { api, asked, report, .. } = *self;
        let mut risks = review::push::risks(api, report, &plan.steps, &plan.pending.migrations);
        risks.extend(review::removed_fields::risks(api, report, plan));
        // One flag overrides all objections, so a refusal must list them all.
        let objections = plan.objections.iter().chain(&risks);
        if !asked.force && (!plan.objections.is_empty() || (!risks.is_empty() && !asked.dry_run)) {
            let reasons: Vec<String> = objections.map(|why| report.hide(why)).collect();
            let reasons = reasons.join(". Also, ");
            return Err(Error::Run(format!("{reasons}. Nothing was changed. To push anyway, pass --force")));
        }
        objections.for_each(|why| report.warn(why));
        if !risks.is_empty() && !asked.force {
            report.warn("this push would need --force");
        }
        review::pinned::warn_of_runs(api, report, &plan.steps);
        Ok(())
    }

    fn release(&self, mut plan: Plan, lock: Option<&Lock>, history: History) -> Result<()> {
        let commit = if lock.is_some() { checkout::commit(&self.file.folder) } else { String::new() };
        let release = Release { project: plan.project, token: self.me.token.clone(), commit, ..Release::default() };
        let mut rollout = Rollout::begin(self.api, self.options(), self.report, lock, history, release)?;
        self.own_release.store(rollout.number(), Ordering::Relaxed);
        let is_final = plan.steps.iter().all(|step| !step.is_provisional);
        plan.steps.retain(|step| is_final || !waits_for_address(step));
        plan.steps.sort_by_key(|step| (step.entry.kind, step.is_provisional));
        let mut switched = rollout.switch(plan.steps, plan.pending.migrations);
        if !is_final && switched.is_ok() {
            let options = Options { has_migrated: true, ..self.options() };
            switched = self.plan(&options).and_then(|plan| rollout.switch(plan.steps, vec![]));
        }
        rollout.end(switched)
    }

    /// Describes how the checkout is older than the account's data or rules, if it is.
    fn old_checkout(&self, plan: &Plan, history: &History) -> Option<String> {
        if let Some(name) = &plan.pending.missing {
            return Some(format!(
                "this checkout lacks the migration {name}, so it may undo a newer release. Update the checkout"
            ));
        }
        let Release { number, commit, .. } = history.in_effect(&plan.project)?;
        // A checkout whose release was rolled back is not an old one.
        let pushes = || history.0.iter().filter(|release| release.undoes.is_none());
        let was_ended = |id: &String| pushes().any(|release| release.ended_access.contains(id));
        let mut changes = plan.steps.iter().flat_map(access::changes);
        let returning = changes.find(|change| change.grants.as_ref().is_some_and(was_ended)).map(|change| change.line);
        let lacks = format!("this checkout lacks the commit {commit:.8} of release {number}");
        match (checkout::has_commit(&self.file.folder, commit), returning) {
            (Some(false), Some(line)) => {
                return Some(format!("{lacks}, and would bring back earlier {line}. Update the checkout"));
            }
            // A rebased or squashed branch lacks the commit too, so that alone is no reason to refuse.
            (Some(false), None) => self.report.warn(&lacks),
            (None, Some(line)) if !commit.is_empty() => {
                return Some(format!(
                    "this checkout would bring back earlier {line}, and has no git history to show that it is newer \
                     than release {number}. Push from a full clone, or run `git fetch --unshallow`"
                ));
            }
            // Under `--watch`, the checkout is known to be the one that has made the release.
            (None, Some(line)) if self.own_release.load(Ordering::Relaxed) != *number => {
                return Some(format!(
                    "this checkout may be older than release {number}, because it would bring back earlier {line}"
                ));
            }
            _ => {}
        }
        None
    }
}

/// Returns whether a step waits for a second plan, in which the new apps have their addresses. New apps do not wait,
/// since creating them yields the address. Neither do databases and installations, which migrations need earlier.
fn waits_for_address(step: &Step) -> bool {
    match step.entry.kind {
        // Removals wait too, because a postponed entry may still use what they remove.
        _ if step.action.is_removal() => true,
        Kind::App => step.is_provisional && step.entry.live.is_some(),
        Kind::Database | Kind::Installation => false,
        _ => step.is_provisional,
    }
}

/// Lets `--watch` go on without its migrations, because a file is saved many times before it is finished. It refuses if
/// they would later convert what the new code has written, or miss the values of a dropped field, or if new rules
/// would apply to records that they have not changed yet. A package gets no new code without its migrations, so its callers must not change either.
fn postpone(migrations: Vec<Migration>, steps: &[Step], report: &Report) -> Result<()> {
    let waits = "waits for a push without --watch";
    let refuse = |what: &str| {
        Err(Error::Run(format!("{what} {waits}, and so do all other changes, because they may depend on it")))
    };
    if let Some(name) = steps.iter().filter(|step| !step.migrations.is_empty()).map(|step| &step.entry.name[0]).min() {
        return refuse(&format!("a migration of services.{name}"));
    }
    let changed = steps.iter().filter(|step| step.action == Action::Update && !step.entry.kind.has_code());
    let has_new_rules = changed.flat_map(access::changes).any(|change| change.grants.is_some());
    let drops = steps.iter().any(|step| step.is_change() && step.entry.deletes_data());
    for Migration { path, code, .. } in migrations {
        if drops || has_new_rules || matches!(code, MigrationCode::Conversion(_)) {
            return refuse(&path);
        }
        report.warn(&format!("{path} {waits}"));
    }
    Ok(())
}
