//! `commons rollback` restores what the newest release has changed. It is a release itself, with the same stages.

use super::earlier::Earlier;
use super::history::{History, Release, Status};
use super::lock::Lock;
use super::report::{Report, count};
use super::stages::Rollout;
use super::{outdated, relax, triggers};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::function::text;
use crate::output::Format;
use crate::project::api::{Api, strings};
use crate::project::entries::Entries;
use crate::project::file::{self, File, dotted};
use crate::project::kinds::{Context, Entry, declared};
use crate::project::plan::{Action, Planner, Step};
use crate::project::{Result, installation, migrations, rehearsal, survey};
use clap::Args;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

#[derive(Args)]
pub struct Rollback {
    /// The project's folder, which only names the project [default: this folder, or the account's only project]
    #[arg(value_name = "DIR")]
    folder: Option<PathBuf>,
    /// Check the data and show the differences, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Roll back even though the data no longer fits the previous release
    #[arg(long)]
    force: bool,
}

pub fn run(target: &ConnectArgs, asked: &Rollback, format: Format) -> Result<()> {
    let (api, report) = (&Api::connect(target)?, Report::new(format, asked.dry_run));
    let me = api.call("account.Whoami", json!({}))?;
    let (account, scopes) = (text(&me, "account"), strings(&me["scopes"]));
    let newest = |history: &History| history.0.first().map(|release| release.number);
    let seen = newest(&History::read(api)?);
    let lock = if asked.dry_run { None } else { Lock::take(api)? };
    let history = History::read(api)?;
    if lock.is_none() && !asked.dry_run {
        return Err(Failure::Run("a rollback needs the scope secret, and an account within its quota".into()));
    } else if newest(&history) != seen || (lock.as_ref().is_some_and(|lock| lock.has_waited) && is_rollback(&history)) {
        return Err(Failure::Run("another release has just been made. Check `commons releases`, and try again".into()));
    }
    let project = project(asked, &history)?;
    let (number, earlier) = previous(api, &history, &project)?;

    let context = Context {
        api,
        account: &account,
        folder: Path::new(""),
        prune: true,
        urls: &[],
        scopes: &scopes,
        code: None,
        interface: None,
    };
    let rehearsal = rehearsal::start(&api.runtime, &scopes, &report.secrets);
    let mut plan = earlier.plan(&Planner { context, rehearsal: &rehearsal, secrets: &report.secrets }, &project)?;
    if plan.mistakes.is_empty() && history.in_effect(&project).is_some_and(|release| release.status == Status::Done) {
        plan.mistakes.extend(earlier.dropped_field());
    }
    let objections = objections(api, &report, &project, &plan.steps, &earlier)?;
    if !plan.mistakes.is_empty() || (!objections.is_empty() && !asked.force) {
        plan.mistakes.iter().chain(&objections).for_each(|why| report.remark(why));
        let why = match plan.mistakes.is_empty() {
            true => {
                ". The data no longer fits the previous release: let any waiting work finish, push a correction, or pass --force"
            }
            false => "",
        };
        return Err(Failure::Run(format!("release {number} cannot be rolled back, so nothing was changed{why}")));
    }
    objections.iter().for_each(|why| report.warn(why));
    earlier.migrations.iter().for_each(|name| report.warn(&format!("what the migration {name} has written stays")));
    if asked.dry_run {
        triggers::warn(&report, &plan.steps);
        plan.steps.iter().try_for_each(|step| report.step(step))?;
    } else {
        migrations::reopen(api, &project, &earlier.migrations)?;
        let release = Release { project, token: text(&me, "token"), undoes: Some(number), ..Release::default() };
        let mut rollout = Rollout::begin(context, &report, lock.as_ref(), history, release)?;
        let mut switched = rollout.switch(plan.steps, vec![], Default::default());
        if !earlier.migrations.is_empty() {
            switched = switched.and_then(|()| migrations::release_holds(api, &plan.project));
        }
        rollout.end(switched)?;
    }
    let (verb, changes) = (if asked.dry_run { "would roll" } else { "rolled" }, count(report.changes.get(), "change"));
    report.remark(&format!("{verb} back release {number} with {changes} in the account {account}"));
    Ok(())
}

/// Returns whether the newest release is a finished rollback. Two people who roll back at once mean the same release.
fn is_rollback(history: &History) -> bool {
    history.0.first().is_some_and(|newest| newest.undoes.is_some() && newest.status == Status::Done)
}

fn project(asked: &Rollback, history: &History) -> Result<String> {
    if let Some(folder) = asked.folder.as_deref().or(Path::new(file::NAME).exists().then_some(Path::new("."))) {
        return Ok(Entries::of(&File::read(folder)?).project);
    }
    let project = history.0.first().map(|newest| newest.project.clone()).unwrap_or_default();
    if history.0.iter().any(|release| release.project != project) {
        return Err(Failure::Usage("the account has several projects, so name the folder of one".into()));
    }
    Ok(project)
}

/// Returns the number of the release to undo, and the state before it.
fn previous(api: &Api, history: &History, project: &str) -> Result<(u64, Earlier)> {
    let Some(release) = history.in_effect(project) else {
        return Err(Failure::Run("the project has no release to roll back in this account".into()));
    };
    let why = match release.read_earlier(api)? {
        Some(earlier) if earlier.is_first && release.status == Status::Done => "it is the project's first",
        Some(earlier) => return Ok((release.number, earlier)),
        None => "the set-up before it is no longer stored. Push the earlier commit instead",
    };
    Err(Failure::Run(format!("release {} cannot be rolled back, because {why}", release.number)))
}

/// Returns the reasons why today's data does not fit the earlier set-up.
fn objections(api: &Api, report: &Report, project: &str, steps: &[Step], earlier: &Earlier) -> Result<Vec<String>> {
    let mut found = earlier.changes_in_place(api, project)?;
    found.extend(outdated::readers(api, report, steps, &[]));
    for Step { entry, inner, .. } in steps.iter().filter(|step| step.action == Action::Update) {
        if let Some(earlier) = earlier.inside(entry) {
            let (path, inside) = (dotted(&entry.path), api.inside(&entry.name[0]));
            let placed = |why: String| if why.starts_with(&path) { why } else { format!("{path}: {why}") };
            found.extend(objections(&inside, report, installation::PROJECT, inner, earlier)?.into_iter().map(placed));
        }
        let reasons = match entry.kind.id {
            "database" => {
                let mut survey = survey::database(api, &entry.name[0], &entry.value, &[])?;
                if !earlier.has_more_misfits(entry, &survey.misfit_counts) {
                    survey.misfits.clear();
                }
                [survey.misfits, survey.duplicates, repeated_backfills(api, entry), exposed_fields(api, entry, earlier)]
                    .concat()
            }
            "table" => survey::table(api, &entry.name[0], entry.get("indexes"))?.duplicates,
            _ => Vec::from_iter(earlier.newer_state(entry)),
        };
        found.extend(reasons.iter().map(|why| format!("{}: {why}", dotted(&entry.path))));
    }
    Ok(found)
}

/// Describes the backfills that the release has ended, and that would now reach records which were left without a value.
fn repeated_backfills(api: &Api, database: &Entry) -> Vec<String> {
    let objection = |(table, field): (&str, &str)| {
        may_have(api, database, table, "not exists", field)
            .then(|| format!("tables.{table}: the earlier backfill would fill every record that lacks {field}"))
    };
    let repeated = database.live.iter().flat_map(|live| declared::new_backfills(&database.value, &live.value));
    repeated.filter_map(objection).collect()
}

/// Describes the fields that the release has added together with a read rule or its lookup, and that the earlier
/// rule could expose.
fn exposed_fields(api: &Api, database: &Entry, earlier: &Earlier) -> Vec<String> {
    let (Some(earlier), Some(now)) = (earlier.value(database), &database.live) else { return vec![] };
    let objection = |(table, before): (&String, &Value)| {
        let live = &database.old("tables")[table];
        let [was, is] = [before, live].map(|table| table["rules"]["read"].as_str().unwrap_or_default().trim());
        let is_same = was == is && !relax::uses_changed_lookup(was, earlier, &now.value);
        if is_same || ["", "false"].contains(&was) || is == "true" {
            return None;
        }
        let mut newer = declared::newer_fields(before, live).into_iter();
        let field = newer.find(|field| may_have(api, database, table, "exists", field))?;
        Some(format!(
            "tables.{table}: the earlier read rule `{was}` would apply to records with the newer field {field}"
        ))
    };
    let tables = earlier.get("tables").and_then(Value::as_object);
    tables.into_iter().flatten().filter_map(objection).collect()
}

/// Returns whether a table has a record whose field passes a test, or is too large to find that out.
fn may_have(api: &Api, database: &Entry, table: &str, test: &str, field: &str) -> bool {
    let query = format!("{test}(`{}`)", field.replace('`', "``"));
    let counted = api.call("db.Count", json!({ "table": format!("{}/{table}", database.name[0]), "query": query }));
    !counted.is_ok_and(|reply| reply["count"] == 0)
}
