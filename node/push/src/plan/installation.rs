//! Plans the installations of a push. Every mistake and breaking change is found before anything is changed.

use super::planner::Planner;
use crate::error::{Problem, Result, refused};
use crate::model::diff;
use crate::model::file::{Mistake, dotted};
use crate::model::migration::{MigrationCode, Pending};
use crate::model::notes::Declared;
use crate::model::package::{ANY_INSTALLATION, host_secrets};
use crate::model::project::{Installable, Project};
use crate::model::secrets::Secrets;
use crate::model::snapshot::{Compatibility, HostSecrets, Inside};
use crate::model::spec::{Env, Installation, as_set};
use crate::model::step::{Action, Entry, Plan, Step};
use service_package::MAIN_FUNCTION;

/// Compares an installation's origin, grants and interface, and gives its entry the form in which the account has it.
pub(super) fn compare(
    host: &mut Planner,
    step: &mut Step,
    source: &Installable,
    settings: &Installation,
) -> Result<()> {
    let (package, entry) = (&source.package, &mut step.entry);
    package.check_settings(settings)?;
    let unknown = settings.env.keys().filter(|name| !package.declares_variable(name));
    entry.warnings.extend(unknown.map(|name| format!("env.{name}: the package declares no such variable")));
    if *package.file.root.service.workers && package.file.root.scripts().next().is_none() {
        let why = "workers do not get this variable. Set it where they run";
        entry.warnings.extend(settings.env.keys().map(|name| format!("env.{name}: {why}")));
    }
    for (name, key) in host_secrets(settings) {
        if host.secret(key)?.is_none() {
            return refused(Problem::MissingSecret { place: format!("env.{name}"), key: key.into() });
        }
    }
    step.declared = Declared {
        source: settings.source.clone(),
        commit: settings.commit.clone(),
        variables: as_set(settings.env.keys()).into(),
        secrets: source.copies(settings, host.options).into(),
        rest: settings.rest.clone(),
    };
    let grants = as_set(settings.grants.iter()).into();
    entry.spec = Installation { grants, interface: package.interface()?.into(), ..Installation::default() }.into();
    entry.canonical = entry.spec.clone();
    if let Some(live) = &entry.live {
        let origin = diff::lines(entry.kind, &entry.note.declared, &step.declared);
        let changes = [origin, diff::lines(entry.kind, &live.spec, &entry.spec)].concat();
        step.details = live.problem.clone().map_or(changes, |problem| vec![problem]);
    }
    check_callers(host, entry)
}

/// Refuses an interface that is not valid, or that could break its callers without `--breaking`.
pub(super) fn check_callers(host: &Planner, entry: &mut Entry) -> Result<()> {
    let Compatibility { breaking_changes } = host.account.compatibility.get(&entry.name[0])?;
    let may_break = host.options.breaking.iter().any(|name| *name == entry.name[0] || name == ANY_INSTALLATION);
    if !breaking_changes.is_empty() && !may_break {
        return refused(Problem::BreaksCallers { name: entry.name[0].clone(), changes: breaking_changes.clone() });
    }
    entry.warnings.extend(breaking_changes.iter().map(|change| format!("this can break callers: {change}")));
    Ok(())
}

/// Returns the state inside an installation. The host's plan uses the secrets that it is given.
pub(super) fn open<'a>(host: &mut Planner<'a>, name: &String, declared: &Declared) -> Result<&'a Inside> {
    for original in declared.secrets.values() {
        host.secret(original)?;
    }
    host.account.installations.get(name)
}

/// Decides an installation's action from the plan of its package. `env` is for its migrations.
pub(super) fn decide(host: &mut Planner, step: &mut Step, inside: &Inside, mut plan: Plan, env: Env) -> Result<()> {
    // An entry without a note comes from a killed push. Applying it again lets a later version remove it.
    for inner in plan.steps.iter_mut().filter(|inner| inner.action == Action::Leave && inner.stored.is_none()) {
        inner.action = Action::Update;
    }
    nest(step, plan.steps);
    if step.entry.live.is_some() {
        step.details.extend(inside.unused_copies.iter().map(|key| format!("its secret {key} is deleted")));
        let HostSecrets { given, wanted, copied } = &inside.host_secrets;
        step.details.extend(wanted.difference(given).map(|key| format!("it reads the secret {key} at each call")));
        step.details.extend(given.difference(wanted).map(|key| format!("it can no longer read the secret {key}")));
        for (key, original) in copied {
            if inside.copies.get(key) != host.plan.secrets.0.get(original) {
                step.details.push(format!("the secret {original} is copied in"));
            }
        }
    }
    let pending = plan.pending;
    let differs = step.entry.live.is_none() || step.entry.note.declared != step.declared || !step.details.is_empty();
    if differs || !pending.migrations.is_empty() || step.inner.iter().any(Step::is_change) {
        step.action = if step.entry.live.is_some() { Action::Update } else { Action::Create };
        host.check_token(step)?;
        if let Some(name) = &pending.missing {
            let why = format!("lacks the migration {name}, which has run. Add a newer version");
            host.plan.objections.push(format!("{} {why}", dotted(&step.entry.path)));
        }
        add_migrations(step, pending, env);
    }
    host.plan.objections.extend(plan.objections.iter().map(|why| format!("{}.{why}", dotted(&step.entry.path))));
    let reworded = |mistake| for_installer(mistake, &step.entry.name[0], inside, &plan.secrets);
    host.plan.mistakes.extend(plan.mistakes.into_iter().map(reworded));
    Ok(())
}

fn add_migrations(step: &mut Step, pending: Pending, mut env: Env) {
    step.entry.warnings.extend(pending.warnings);
    step.migrations = pending.migrations;
    if step.is_provisional && !step.migrations.is_empty() {
        env.retain(|_, value| !value.contains(".invalid"));
        step.entry.warnings.push("its migrations run without the variables that name a new app".into());
    }
    for migration in &mut step.migrations {
        if let MigrationCode::Script(code) = &mut migration.code {
            code.env.set(env.clone());
        }
    }
}

/// Rewords a mistake of the pushed project in terms of the package and its installation.
fn for_installer(mistake: Mistake, name: &str, inside: &Inside, secrets: &Secrets) -> Mistake {
    let reword = |text: &str| secrets.hide(text).replace(&format!("functions.{MAIN_FUNCTION}"), "service");
    let problem = match mistake.problem {
        Problem::MissingSecret { place, key } => {
            Problem::MissingSecretInInstallation { place, key, name: name.into(), exists: inside.version.is_some() }
        }
        // Only a service's own words can quote a secret.
        Problem::Invalid(why) => Problem::Invalid(reword(&why)),
        other => other,
    };
    Mistake { kind: mistake.kind, place: reword(&mistake.place), problem }
}

/// Makes `steps` the inner steps of an installation's step. `main` switches last, because it calls the other code.
pub fn nest(step: &mut Step, mut steps: Vec<Step>) {
    steps.sort_by_key(|inner| inner.entry.is_main());
    for Step { entry, .. } in &mut steps {
        // A table's topic opens nothing to others here, because only the package writes to its tables.
        let tables = entry.spec.database().tables.iter();
        let topics: Vec<_> = tables.map(|(table, _)| format!("tables.{table}.topic:")).collect();
        // tidy: text because `db.SetSchema` names the key of a warning only at the start of its text.
        entry.warnings.retain(|warning| !topics.iter().any(|key| warning.starts_with(key)));
        let own = if entry.is_main() { vec!["main".into()] } else { entry.path.clone() };
        entry.path = [step.entry.path.clone(), own].concat();
    }
    step.inner = steps;
}

/// Warns if the file no longer lists an installation that another one calls.
pub fn warn_of_unlisted(project: &Project, steps: &mut [Step]) {
    let installations = steps.iter_mut().filter(|step| step.entry.is_installation());
    let (unlisted, others): (Vec<_>, Vec<_>) =
        installations.partition(|step| !project.file.root.services.contains_key(&step.entry.name[0]));
    for Step { entry: old, .. } in unlisted.into_iter().filter(|step| step.entry.live.is_some()) {
        for other in &others {
            let name = &other.entry.name[0];
            if other.entry.spec.installation().may_call(&old.name[0]) {
                old.warnings.push(format!("{name} has a grant to call it, and gets 404 from now on"));
            }
        }
    }
}

/// Describes each installation that seems to have been renamed, and would start without its data.
pub fn renamed(steps: &[Step]) -> Vec<String> {
    let with = |action: Action| steps.iter().filter(move |step| step.entry.is_installation() && step.action == action);
    let describe = |new: &Step| {
        let source = new.declared.source.typed()?;
        let old = with(Action::Remove).find(|old| old.entry.note.declared.source.typed() == Some(source))?;
        let (old, new) = (dotted(&old.entry.path), &new.entry.name[0]);
        Some(format!(
            "{old}: its data does not move to {new}, because an installation cannot be renamed. Keep its name"
        ))
    };
    with(Action::Create).filter_map(describe).collect()
}
