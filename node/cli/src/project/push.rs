//! `commons push` prints its [plan](super::plan), and carries it out.

use super::api::{Api, detail, strings};
use super::file::{File, dotted};
use super::kinds::{ALL, Context};
use super::migrations::{self, Migration, Runner};
use super::plan::{Action, Planner, Step};
use super::secrets::Secrets;
use super::{Result, rehearsal, watch};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::function::{printable, text};
use crate::output::{self, Format};
use crate::spinner::Spinner;
use clap::Args;
use serde_json::{Value, json};
use std::path::PathBuf;

#[derive(Args, Default)]
pub struct Push {
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Check the project and show the differences, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Push again whenever a file changes; new migrations run only in a push without --watch
    #[arg(long, conflicts_with_all = ["prune", "rerun"])]
    watch: bool,
    /// Remove what this project pushed earlier but no longer lists; records, files and events are kept
    #[arg(long)]
    prune: bool,
    /// Run an unfinished migration again, even though some of its writes may then happen twice
    #[arg(long)]
    rerun: bool,
    /// An address at which the apps' pages reach a node; may be repeated [default: the cluster's public URL]
    #[arg(long = "url", value_name = "URL", value_parser = url)]
    urls: Vec<String>,
}

fn url(text: &str) -> Result<String, &'static str> {
    let is_url = sdk::fetch::Url::parse(text).is_ok();
    if is_url { Ok(text.trim_end_matches('/').into()) } else { Err("expected a URL such as https://n1.example.net") }
}

pub fn run(target: &ConnectArgs, asked: &Push, format: Format) -> Result<()> {
    let file = File::read(&asked.folder);
    if !asked.watch {
        let file = file?;
        return push(&Api::connect(target)?, &file, asked, format);
    }
    let (folder, api) = (file?.folder, Api::connect(target)?);
    watch::follow(&folder, || {
        if let Err(failure) = File::read(&folder).and_then(|file| push(&api, &file, asked, format)) {
            failure.report(format, Some(target));
        }
    })
}

fn push(api: &Api, file: &File, asked: &Push, format: Format) -> Result<()> {
    let me = api.call("account.Whoami", json!({}))?;
    let account = text(&me, "account");
    let made = passes(api, file, asked, format, &account, &strings(&me["scopes"]))?;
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
    passes(api, file, &Push::default(), Format::Table, "", &["admin".into()]).map(drop)
}

/// Pushes the project in one or two passes, and returns the number of changes.
fn passes(api: &Api, file: &File, asked: &Push, format: Format, account: &str, scopes: &[String]) -> Result<usize> {
    let (secrets, is_dry) = (Secrets::default(), asked.dry_run);
    let mut pusher = Pusher { api, account, format, secrets, is_dry, is_second_pass: false, changes: 0 };
    if !pusher.pass(file, asked, scopes)? {
        pusher.is_second_pass = true;
        pusher.pass(file, asked, scopes)?;
    }
    Ok(pusher.changes)
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

struct Pusher<'a> {
    api: &'a Api,
    account: &'a str,
    format: Format,
    secrets: Secrets,
    is_dry: bool,
    is_second_pass: bool,
    changes: usize,
}

impl Pusher<'_> {
    /// Plans and applies the project. Returns `false` if some entries need a second pass, because they use the address
    /// of an app that did not exist yet.
    fn pass(&mut self, file: &File, asked: &Push, scopes: &[String]) -> Result<bool> {
        let (api, account, spinner) = (self.api, self.account, Spinner::start("checking"));
        let context = Context { api, account, folder: &file.folder, prune: asked.prune, urls: &asked.urls, scopes };
        let rehearsal = rehearsal::start(&api.runtime, scopes, &self.secrets);
        let planner = Planner { context, rehearsal: &rehearsal, secrets: &self.secrets };
        let mut plan = planner.plan(file)?;
        let pending = if self.is_second_pass {
            Default::default()
        } else {
            migrations::pending(&planner, &plan.project, asked.rerun)?
        };
        drop(spinner);
        plan.mistakes.extend(pending.mistakes);
        if !plan.mistakes.is_empty() {
            plan.mistakes.iter().for_each(|mistake| self.remark(mistake));
            if api.is_simulation() {
                return Err(Failure::Usage(format!("it has {}", count(plan.mistakes.len(), "mistake"))));
            }
            let changed = if self.changes == 0 { "nothing" } else { "nothing more" };
            return Err(Failure::Usage(format!("{}, so {changed} was changed", count(plan.mistakes.len(), "mistake"))));
        }
        pending.warnings.iter().for_each(|warning| self.remark(&format!("warning: {warning}")));
        if !self.is_dry {
            pending.inherited.iter().try_for_each(|note| note.save(api))?;
        }
        let is_final = self.is_dry || plan.steps.iter().all(|step| !step.is_provisional);
        // Steps that need the address of a new app wait for the second pass. New apps do not wait, since creating them
        // yields the address. Neither do databases, which migrations need before any app is created.
        let waits = |step: &Step| match step.entry.kind.id {
            // Removals wait too, because a postponed entry may still use what they remove.
            _ if step.action == Action::Remove => true,
            "app" => step.is_provisional && step.entry.live.is_some(),
            "database" => false,
            _ => step.is_provisional,
        };
        plan.steps.retain(|step| is_final || !waits(step));
        // New code may rely on migrated data, and a migration may need what is about to be removed.
        let (removals, steps): (Vec<_>, Vec<_>) =
            plan.steps.into_iter().partition(|step| step.action == Action::Remove);
        let (mut code, mut data): (Vec<_>, Vec<_>) =
            steps.into_iter().partition(|step| step.entry.kind.is_after_migrations());
        // Apps that use a placeholder address go last. That address may fail an app's health check, which must not keep
        // the other apps from being created.
        code.sort_by_key(|step| (ALL.iter().position(|kind| kind.id == step.entry.kind.id), step.is_provisional));
        data.iter_mut().try_for_each(|step| self.take(step))?;
        let migrates = !pending.migrations.is_empty() && !asked.watch;
        let mut runner = Runner::new(api);
        for migration in pending.migrations {
            // With --watch, migrations do not run, because a file is saved many times before it is finished.
            match asked.watch {
                true => self.remark(&format!("warning: {} waits for a push without --watch", migration.path)),
                false => self.migrate(&mut runner, migration)?,
            }
        }
        let mut failures = vec![];
        for step in
            data.iter_mut().filter(|step| !self.is_dry && matches!(step.action, Action::Create | Action::Update))
        {
            failures.extend(self.review(step, migrates)?);
        }
        code.iter_mut().try_for_each(|step| self.take(step))?;
        runner.settle()?;
        runner.finish()?;
        removals.into_iter().rev().try_for_each(|mut step| self.take(&mut step))?;
        // A second pass applies the failed entries again, and reports them.
        if failures.is_empty() || !is_final {
            return Ok(is_final);
        }
        failures.iter().for_each(|failure| self.remark(failure));
        let changes = count(self.changes, "change");
        Err(Failure::Run(format!(
            "made {changes}, but a unique index is not enforced. Remove the duplicates, by hand or in a migration, \
             and push again. To give the index up, remove it from the file and push with --prune"
        )))
    }

    /// Warns of the records that do not fit an applied entry, and returns its failures. Migrations may have repaired
    /// those records, so after them the entry is first applied again.
    fn review(&self, step: &mut Step, has_migrated: bool) -> Result<Vec<String>> {
        let path = dotted(&step.entry.path);
        let has_findings = step.entry.live.iter().any(|live| !live.failures.is_empty() || !live.warnings.is_empty());
        if has_migrated && (has_findings || !step.entry.failures.is_empty()) {
            let _spinner = Spinner::start("checking records");
            self.apply(step).map_err(|why| self.stopped(&path, &why))?;
        }
        let Some(live) = &step.entry.live else { return Ok(vec![]) };
        live.warnings.iter().for_each(|warning| self.remark(&format!("warning: {path}: {warning}")));
        Ok(live.failures.iter().chain(&step.entry.failures).map(|why| format!("{path}: {why}")).collect())
    }

    fn take(&mut self, step: &mut Step) -> Result<()> {
        let path = dotted(&step.entry.path);
        if !self.is_dry {
            let _spinner = Spinner::start("pushing");
            self.apply(step).map_err(|why| self.stopped(&path, &why))?;
        }
        if self.api.is_simulation() {
            return Ok(());
        }
        let Step { action, entry, details, .. } = step;
        let verb = match action {
            Action::Create => Some("create"),
            Action::Update => Some("update"),
            Action::Remove => Some("remove"),
            Action::Keep => (!self.is_second_pass).then_some("keep"),
            Action::Leave | Action::Forget => None,
        };
        if let Some(verb) = verb {
            self.changes += usize::from(*action != Action::Keep);
            self.show(verb, &path, details, &entry.url)?;
        }
        if !entry.kept.is_empty() && !self.is_second_pass {
            let line = |part| format!("{part} is not in the file, but only --prune removes it");
            self.show("keep", &path, &entry.kept.iter().map(line).collect::<Vec<_>>(), "")?;
        }
        // An unchanged database may have mistakes that the release which pushed it did not look for.
        let is_reported = verb.is_some() || *action == Action::Forget || (self.is_dry && entry.kind.id == "database");
        let mut shown = std::collections::BTreeSet::new();
        for warning in entry.warnings.iter().filter(|warning| is_reported && shown.insert(*warning)) {
            self.remark(&format!("warning: {path}: {warning}"));
        }
        Ok(())
    }

    fn apply(&self, step: &mut Step) -> Result<()> {
        let (api, kind, entry) = (self.api, step.entry.kind, &mut step.entry);
        match step.action {
            Action::Keep => return Ok(()),
            Action::Forget => return entry.note.delete(api),
            Action::Remove => {
                match kind.remove {
                    Some(remove) => remove(api, entry)?,
                    None => (kind.apply)(api, entry)?,
                }
                return entry.note.delete(api);
            }
            Action::Create | Action::Update => {
                (kind.apply)(api, entry)?;
                (entry.live, entry.note.is_applied) = (kind.read_one(api, &entry.name)?, true);
                entry.note.is_only_found = false;
            }
            Action::Leave => entry.note.is_only_found |= step.stored.is_none(),
        }
        let seen = entry.live.as_ref().map(|live| live.digest()).unwrap_or_default();
        entry.note.is_applied &= step.action != Action::Leave || entry.note.seen == seen;
        (entry.note.seen, entry.note.inputs, entry.note.declared) = (seen, step.inputs.clone(), step.declared.clone());
        if step.stored.as_ref() == Some(&entry.note) { Ok(()) } else { entry.note.save(api) }
    }

    fn migrate(&mut self, runner: &mut Runner, migration: Migration) -> Result<()> {
        let path = migration.path.clone();
        if !self.is_dry {
            runner.run(migration).map_err(|why| self.stopped(&path, &why))?;
        }
        if self.api.is_simulation() {
            return Ok(());
        }
        self.changes += 1;
        self.show("run", &path, &[], "")
    }

    fn stopped(&self, path: &str, why: &Failure) -> Failure {
        let cause = format!("{path}: {}", detail(why));
        if self.api.is_simulation() {
            return Failure::Usage(cause);
        }
        self.remark(&cause);
        Failure::Run(format!(
            "the push stopped at {path}, after {}. Push again to continue",
            count(self.changes, "change")
        ))
    }

    fn show(&self, action: &str, path: &str, details: &[String], url: &str) -> Result<()> {
        let details: Vec<String> = details.iter().map(|line| self.secrets.hide(line)).collect();
        let item = json!({ "action": action, "path": path, "details": details, "url": url });
        output::show_item(self.format, &item, |_: &Value| {
            let lines: String = details.iter().map(|line| format!("\n        {line}")).collect();
            printable(&format!("{}{lines}", format!("{action:6}  {path}  {url}").trim_end()))
        })
    }

    fn remark(&self, text: &str) {
        output::remark(&printable(&self.secrets.hide(text)));
    }
}
