//! Plans a rollback, or the recovery from a failed push.

use super::planner::{Checker, Planner};
use super::{installation, kinds, unlisted};
use crate::error::{Problem, Result, invalid, refused};
use crate::model::earlier::{Earlier, Saved};
use crate::model::file::{Mistake, dotted};
use crate::model::kind::Kind;
use crate::model::notes::Note;
use crate::model::package::PROJECT;
use crate::model::project::Options;
use crate::model::snapshot::Snapshot;
use crate::model::spec::Spec;
use crate::model::step::{Action, Plan, Step};
use crate::model::{declared, diff};

/// Returns the steps that restore the entries. Those that cannot be restored are the plan's mistakes.
pub fn plan(
    earlier: &Earlier,
    project: &str,
    account: &Snapshot,
    options: &Options,
    checker: &dyn Checker,
) -> Result<Plan> {
    let options = &Options { prune: true, ..options.clone() };
    let mut planner = Planner::new(project, account, options, checker);
    for kind in Kind::ALL {
        for saved in earlier.of_kind(kind) {
            let mut step = planner.step(kind, &saved.name)?;
            let planned = match saved.spec(kind) {
                Some(spec) if kind == Kind::Installation => reinstall(&mut planner, &mut step, saved, spec),
                Some(_) if saved.is_stopped() => {
                    step.action = if unlisted::is_acting(&step.entry) { Action::Stop } else { Action::Leave };
                    Ok(())
                }
                Some(spec) => restore(&mut planner, &mut step, saved, spec),
                None => unlisted::remove(&mut planner, &mut step),
            };
            match planned.and_then(|()| planner.check_token(&step)) {
                Ok(()) if step.action == Action::Leave => {}
                Ok(()) => planner.plan.steps.push(step),
                Err(why) => {
                    let place = dotted(&step.entry.path);
                    planner.plan.mistakes.push(Mistake { kind: Some(kind), place, problem: why.into_problem()? });
                }
            }
        }
    }
    Ok(planner.finish())
}

/// Makes `step` restore an installation that existed.
fn reinstall(host: &mut Planner, step: &mut Step, saved: &Saved, spec: Spec) -> Result<()> {
    let (note, earlier) = (saved.note.clone().unwrap_or_default(), saved.inner.clone().unwrap_or_default());
    let inside = installation::open(host, &saved.name[0], &note.declared)?;
    if inside.version.as_ref() != Some(&saved.version) {
        return refused(Problem::InstallationErased);
    }
    if let Some(contents) = saved.contents.as_ref().filter(|_| earlier.entries.is_empty())
        && contents != host.account.contents.get(&saved.name[0])?
    {
        return refused(Problem::InstallationReplaced);
    }
    let options = host.options.inside();
    let inner = plan(&earlier, PROJECT, &inside.account, &options, &*host.checker.another(&options.scopes))?;
    if !inner.mistakes.is_empty() {
        return invalid(Vec::from_iter(inner.mistakes.iter().map(Mistake::to_string)).join("; "));
    }
    installation::nest(step, inner.steps);
    let entry = &mut step.entry;
    step.details = entry.live.iter().flat_map(|live| diff::lines(entry.kind, &live.spec, &spec)).collect();
    (entry.spec, entry.canonical) = (spec.clone(), spec);
    let stays = |name| format!("what the migration {name} has written stays");
    entry.warnings.extend(earlier.migrations.iter().map(stays));
    step.action = if entry.live.is_some() { Action::Update } else { Action::Create };
    (step.declared, step.undone_migrations) = (note.declared, earlier.migrations);
    Ok(())
}

/// Makes `step` restore an entry that existed.
fn restore(planner: &mut Planner, step: &mut Step, saved: &Saved, mut spec: Spec) -> Result<()> {
    let (kind, entry) = (step.entry.kind, &mut step.entry);
    let is_stopped = *entry.note.memo.is_stopped;
    if saved.is_current(entry.live.as_ref()) && !is_stopped {
        return Ok(());
    }
    if entry.has_workers() {
        entry.warnings.push("workers run this class, so it stays as it is. Roll back the workers yourself".into());
        return Ok(());
    }
    let note = saved.note.clone().unwrap_or(Note { is_only_found: true, ..Note::default() });
    let mut keeps_history = false;
    match &mut spec {
        Spec::Database(database) => {
            declared::revert(database, entry.old().database())?;
            let warnings = declared::keep_histories(database, entry.old().database());
            keeps_history = !warnings.is_empty();
            entry.warnings.extend(warnings);
            entry.warnings.extend(kinds::keep_referring_tables(database, entry.live.as_ref()));
        }
        Spec::SignIn(_) | Spec::Domains(_) => entry.note.memo.clone_from(&note.memo),
        Spec::FileRules(rules) => {
            let own = [&note.memo.prefixes[..], &entry.note.memo.prefixes[..], &saved.prefixes[..]].concat();
            rules.retain(|prefix, _| own.contains(prefix));
            rules.extend(entry.old().file_rules().clone().into_iter().filter(|(prefix, _)| !own.contains(prefix)));
            entry.note.memo.clone_from(&note.memo);
        }
        _ => {}
    }
    entry.spec = spec;
    if let Some(version) = saved.wanted_version(kind, entry.live.as_ref()) {
        let kept = planner.account.versions.get(&(kind, entry.name.clone()))?;
        entry.version = kept.contains(&version).then_some(version);
    }
    let mut missing = None;
    if entry.version.is_none() {
        if kind.has_code() && entry.spec.code().source.is_empty() {
            return refused(Problem::CodeGone);
        }
        missing = planner.resolve_secrets(entry)?.missing;
        if saved.private.is_empty() && !saved.hidden.is_empty() {
            let keys = saved.hidden.join(", ");
            entry.warnings.push(format!("these values may be secret, so they were not saved: {keys}"));
        }
    }
    entry.canonical = entry.spec.readable(kind);
    step.details = diff::lines(kind, entry.old(), &entry.canonical);
    if let (Some(live), Some(version)) = (&entry.live, entry.version) {
        step.details.push(format!("version: {} -> {version}", live.deployment.version));
    }
    // A history that keeps its period needs a step too, which shows the warning.
    if step.details.is_empty() && entry.note.declared == note.declared && !is_stopped && !keeps_history {
        return Ok(());
    }
    step.action = if entry.live.is_some() { Action::Update } else { Action::Create };
    step.is_renewal = entry.has_same_script();
    step.details.retain(|_| entry.live.is_some());
    // The next push deploys an app again, which renews the copy of its files that a pull reads.
    step.inputs = if kind == Kind::App { String::new() } else { note.inputs.clone() };
    (step.declared, step.restored) = (note.declared.clone(), Some(note));
    missing.map_or(Ok(()), refused)
}
