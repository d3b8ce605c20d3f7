//! `commons push` makes a [plan](super::plan), and carries it out as a [release](super::release).

use super::api::{Api, strings};
use super::file::File;
use super::installation::plan::{Installer, Migrations};
use super::kinds::{ALL, Context};
use super::migrations::{self, Migration, Pending};
use super::plan::{Action, Plan, Planner, Step};
use super::release::history::{History, Release};
use super::release::lock::Lock;
use super::release::report::{Report, count};
use super::release::stages::Rollout;
use super::release::{access, checkout, drops, outdated, triggers};
use super::{Result, build, environments, rehearsal, survey, watch};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::function::text;
use crate::output::{self, Format};
use crate::spinner::Spinner;
use clap::Args;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::PathBuf;

#[derive(Args, Default)]
pub struct Push {
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Use the values of [environments.NAME] in the project file
    #[arg(long, value_name = "NAME")]
    env: Option<String>,
    /// Check the project and show the differences, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Push again whenever a file changes; new migrations run only in a push without --watch
    #[arg(long, conflicts_with_all = ["prune", "rerun"])]
    watch: bool,
    /// Remove what this project pushed earlier but no longer lists; records, files and events are kept
    #[arg(long)]
    prune: bool,
    /// Accept a package whose new interface can break its callers
    #[arg(long)]
    breaking: bool,
    /// Run an unfinished or earlier migration again, even though some of its writes may then happen twice
    ///
    /// It also repeats the conversions that the restore of a database has undone.
    #[arg(long)]
    rerun: bool,
    /// Push despite an old checkout, another environment, a dropped field that may still be needed, or code that may get outdated records
    #[arg(long)]
    force: bool,
    /// An address at which the apps' pages reach a node; may be repeated [default: the cluster's public URL]
    #[arg(long = "url", value_name = "URL", value_parser = url)]
    urls: Vec<String>,
}

fn url(text: &str) -> Result<String, &'static str> {
    let is_url = sdk::fetch::Url::parse(text).is_ok();
    if is_url { Ok(text.trim_end_matches('/').into()) } else { Err("expected a URL such as https://n1.example.net") }
}

pub fn run(target: &ConnectArgs, asked: &Push, format: Format) -> Result<()> {
    let read = || {
        let file = File::read(&asked.folder)?.in_environment(asked.env.as_deref())?;
        if file.is_package() {
            let advice = "Try it with `commons test`, or run `commons add FOLDER --as NAME` in a project and push that";
            return Err(Failure::Usage(format!(
                "a project with [service] is a package, which is not pushed itself. {advice}"
            )));
        }
        Ok(file)
    };
    let file = read();
    if !asked.watch {
        let file = file?;
        return push(&Api::connect(target)?, &file, asked, format);
    }
    let (folder, api) = (file?.folder, Api::connect(target)?);
    watch::follow(&folder, asked.env.as_deref(), || {
        if let Err(failure) = read().and_then(|file| push(&api, &file, asked, format)) {
            failure.report(format, Some(target));
        }
    })
}

fn push(api: &Api, file: &File, asked: &Push, format: Format) -> Result<()> {
    let (me, report) = (api.call("account.Whoami", json!({}))?, Report::new(format, asked.dry_run));
    build::run(file, if asked.watch { build::Apps::Missing } else { build::Apps::All })?;
    push_as(api, file, asked, &me, &report)?;
    let (account, made) = (text(&me, "account"), report.changes.get());
    let changes = count(made, "change");
    output::remark(&match (made, asked.dry_run) {
        (0, _) => format!("the account {account} is up to date"),
        (_, true) => format!("a push would make {changes} in the account {account}"),
        (_, false) => format!("made {changes} in the account {account}"),
    });
    Ok(())
}

/// Pushes to the simulated cluster of `commons test`, and prints nothing except mistakes in the project.
pub fn silently(api: &Api, file: &File) -> Result<()> {
    push_as(api, file, &Push::default(), &json!({ "account": "", "scopes": ["admin"] }), &Report::default())
}

/// `me` is the reply of `account.Whoami`.
fn push_as(api: &Api, file: &File, asked: &Push, me: &Value, report: &Report) -> Result<()> {
    let (account, scopes) = (&text(me, "account"), &strings(&me["scopes"]));
    let context = Context {
        api,
        account,
        folder: &file.folder,
        prune: asked.prune,
        urls: &asked.urls,
        scopes,
        code: None,
        interface: None,
    };
    let pusher = Pusher { context, file, asked, report };
    let lock = if asked.dry_run { None } else { Lock::take(api)? };
    let environment = environments::objection(api, file)?;
    let mut history = History::read(api)?;
    let planned = pusher.plan(|planner, plan| migrations::pending(planner, plan, asked.rerun));
    // The values of another environment can be the cause of the mistakes.
    let (mut plan, mut pending, inner) =
        planned.inspect_err(|_| environment.iter().for_each(|why| report.warn(why)))?;
    pending.warnings.iter().for_each(|warning| report.warn(warning));
    if asked.watch {
        postpone(std::mem::take(&mut pending.migrations), &inner, &plan.steps, report)?;
    }
    let has_changes = !pending.migrations.is_empty() || plan.steps.iter().any(Step::is_change);
    let age = if has_changes { pusher.old_checkout(&plan, &pending, &history) } else { None };
    plan.objections.splice(..0, environment.into_iter().chain(age));
    let risks = pusher.risks(api, &plan.steps, &pending.migrations, &inner);
    // One flag overrides all objections, so a refusal must list them all.
    let objections = plan.objections.iter().chain(&risks);
    if !asked.force && (!plan.objections.is_empty() || (!risks.is_empty() && !asked.dry_run)) {
        let reasons: Vec<String> = objections.map(|why| report.secrets.hide(why)).collect();
        let reasons = reasons.join(". Also, ");
        return Err(Failure::Run(format!("{reasons}. Nothing was changed. To push anyway, pass --force")));
    }
    objections.for_each(|why| report.warn(why));
    if asked.dry_run {
        if !risks.is_empty() && !asked.force {
            report.warn("this push would need --force");
        }
        return pusher.preview(api, plan.steps, &pending.migrations, &inner);
    }
    if lock.is_some() {
        environments::remember(api, file)?;
    }
    pending.inherited.iter().try_for_each(|note| note.save(api))?;
    if !has_changes && (lock.is_none() || history.unfinished(&plan.project).is_empty()) {
        return plan.steps.iter_mut().try_for_each(|step| step.apply(api).and_then(|()| report.step(step)));
    }

    let commit = if lock.is_some() { checkout::commit(&file.folder) } else { String::new() };
    let release = Release { project: plan.project, token: text(me, "token"), commit, ..Release::default() };
    let mut rollout = Rollout::begin(context, report, lock.as_ref(), history, release)?;
    let is_final = plan.steps.iter().all(|step| !step.is_provisional);
    plan.steps.retain(|step| is_final || !waits_for_address(step));
    plan.steps.sort_by_key(|step| (ALL.iter().position(|kind| kind.id == step.entry.kind.id), step.is_provisional));
    let mut switched = rollout.switch(plan.steps, pending.migrations, inner);
    if !is_final && switched.is_ok() {
        switched = pusher
            .plan(|_, _| Ok(Pending::default()))
            .and_then(|(plan, _, inner)| rollout.switch(plan.steps, vec![], inner));
    }
    rollout.end(switched)
}

/// Returns whether a step waits for a second plan, in which the new apps have their addresses. New apps do not wait,
/// since creating them yields the address. Neither do databases and installations, which migrations need earlier.
fn waits_for_address(step: &Step) -> bool {
    match step.entry.kind.id {
        // Removals wait too, because a postponed entry may still use what they remove.
        _ if step.action == Action::Remove => true,
        "app" => step.is_provisional && step.entry.live.is_some(),
        "database" | "service" => false,
        _ => step.is_provisional,
    }
}

/// Lets `--watch` go on without its migrations, because a file is saved many times before it is finished. It refuses if
/// they would later convert what the new code has written, or miss the values of a dropped field. A package gets no
/// new code without its migrations, so its callers must not change either.
fn postpone(migrations: Vec<Migration>, inner: &Migrations, steps: &[Step], report: &Report) -> Result<()> {
    let waits = "waits for a push without --watch";
    let refuse = |what: &str| {
        Err(Failure::Run(format!("{what} {waits}, and so do all other changes, because they may depend on it")))
    };
    if let Some((name, _)) = inner.iter().find(|(_, pending)| !pending.is_empty()) {
        return refuse(&format!("a migration of services.{name}"));
    }
    let changed = steps.iter().filter(|step| step.action == Action::Update && !step.entry.kind.has_code);
    let has_new_rules = changed.flat_map(access::changes).any(|change| change.grants.is_some());
    let effect = if has_new_rules { ", but the new rules apply now, to records that it has not changed" } else { "" };
    let drops = steps.iter().any(|step| step.is_change() && drops::tables(&step.entry).next().is_some());
    for Migration { path, converter, .. } in migrations {
        if drops || converter.is_some() {
            return refuse(&path);
        }
        report.warn(&format!("{path} {waits}{effect}"));
    }
    Ok(())
}

struct Pusher<'a> {
    context: Context<'a>,
    file: &'a File,
    asked: &'a Push,
    report: &'a Report,
}

impl Pusher<'_> {
    /// Plans the push with the migrations that `pending` finds, and fails if the project has mistakes.
    fn plan(&self, pending: impl FnOnce(&Planner, &Plan) -> Result<Pending>) -> Result<(Plan, Pending, Migrations)> {
        let (context, secrets, spinner) = (self.context, &self.report.secrets, Spinner::start("checking"));
        let rehearsal = rehearsal::start(&context.api.runtime, context.scopes, secrets);
        let planner = Planner { context, rehearsal: &rehearsal, secrets };
        let mut plan = planner.plan(self.file)?;
        let mut pending = pending(&planner, &plan)?;
        let Push { breaking, rerun, .. } = *self.asked;
        let inner = Installer { host: &planner, file: self.file, breaking, rerun }.complete(&mut plan)?;
        drop(spinner);
        plan.mistakes.append(&mut pending.mistakes);
        if plan.mistakes.is_empty() {
            return Ok((plan, pending, inner));
        }
        plan.mistakes.iter().for_each(|mistake| self.report.remark(mistake));
        let mistakes = count(plan.mistakes.len(), "mistake");
        Err(Failure::Usage(match self.report.changes.get() {
            _ if context.api.is_simulation() => format!("it has {mistakes}"),
            0 => format!("{mistakes}, so nothing was changed"),
            _ => format!("the project has {mistakes}"),
        }))
    }

    /// Describes how the checkout is older than the account's data or rules, if it is.
    fn old_checkout(&self, plan: &Plan, pending: &Pending, history: &History) -> Option<String> {
        if let Some(name) = &pending.missing {
            return Some(format!(
                "this checkout lacks the migration {name}, so it may undo a newer release. Update the checkout"
            ));
        }
        let Release { number, commit, .. } = history.in_effect(&plan.project)?;
        let was_ended = |id: &String| history.0.iter().any(|release| release.ended_access.contains(id));
        let mut changes = plan.steps.iter().flat_map(access::changes);
        let returning = changes.find(|change| change.grants.as_ref().is_some_and(was_ended)).map(|change| change.line);
        let lacks = format!("this checkout lacks the commit {commit:.8} of release {number}");
        match (checkout::has_commit(&self.file.folder, commit), returning) {
            (Some(false), Some(line)) => {
                return Some(format!("{lacks}, and would bring back earlier {line}. Update the checkout"));
            }
            // A rebased or squashed branch lacks the commit too, so that alone is no reason to refuse.
            (Some(false), None) => self.report.warn(&lacks),
            (None, Some(line)) => self.report.warn(&format!(
                "this checkout may be older than release {number}, because it brings back earlier {line}"
            )),
            _ => {}
        }
        None
    }

    /// Returns how the push could lose values, or give new code records that it would misread.
    fn risks(&self, api: &Api, steps: &[Step], migrations: &[Migration], inner: &Migrations) -> Vec<String> {
        let of_step = |Step { entry, inner: steps, .. }: &Step| match entry.kind.id {
            "database" => drops::objections(api, entry, migrations),
            "service" if !steps.is_empty() => {
                self.risks(&api.inside(&entry.name[0]), steps, &inner[&entry.name[0]], inner)
            }
            _ => vec![],
        };
        let mut found: Vec<String> = steps.iter().flat_map(of_step).collect();
        let readers = outdated::readers(api, self.report, steps, migrations);
        // The work that waits for a held table cannot finish before this push does.
        if readers.is_empty() || migrations.iter().any(|it| it.holds_its_table(api)) {
            readers.iter().for_each(|why| self.report.warn(why));
        } else {
            found.push(format!(
                "{}. Push a rename or a backfill first, and such code once the earlier work has finished. This risk does \
                 not apply to pinned runs, or to code that accepts both forms",
                readers.join("; ")
            ));
        }
        found
    }

    /// Prints what a push would do, and what it would find in the real data.
    fn preview(&self, api: &Api, steps: Vec<Step>, migrations: &[Migration], inner: &Migrations) -> Result<()> {
        triggers::warn(self.report, &steps);
        let (report, mut samples) = (self.report, BTreeMap::new());
        let (removals, steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.action == Action::Remove);
        let (code, data): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.entry.kind.is_after_migrations());
        for mut step in data {
            if !step.inner.is_empty() {
                let name = &step.entry.name[0];
                self.preview(&api.inside(name), std::mem::take(&mut step.inner), &inner[name], inner)?;
            }
            report.step(&step)?;
            let entry = &step.entry;
            let found = match (entry.kind.id, step.action) {
                ("database", Action::Update | Action::Leave) => {
                    survey::database(api, &entry.name[0], &entry.canonical, migrations)?
                }
                ("table", Action::Update) => survey::table(api, &entry.name[0], entry.get("indexes"))?,
                _ => continue,
            };
            report.warn_of(&step, &[found.misfits, found.duplicates, found.failures, found.remarks].concat());
            samples.extend(found.samples);
        }
        for migration in migrations {
            let details = [migration.details(), samples.remove(&migration.path).unwrap_or_default()].concat();
            report.change("run", &migration.path, &details, "")?;
        }
        code.into_iter().chain(removals.into_iter().rev()).try_for_each(|step| report.step(&step))
    }
}
