//! Plans a push.

use super::planner::{Checker, Planner};
use super::{api, entry, installation, migrations, public_url, sign_in, unlisted};
use crate::error::{Error, Result};
use crate::model::kind::{Kind, Name};
use crate::model::package::not_installed;
use crate::model::project::{Content, Definition, Options, Project};
use crate::model::snapshot::Snapshot;
use crate::model::spec::Env;
use crate::model::step::{Action, Plan, Step};
use crate::model::{generation, variables};

/// Returns the steps that give the account the project's set-up. It fails only if the snapshot lacks something that is
/// not the project's fault.
pub fn plan(project: &Project, account: &Snapshot, options: &Options, checker: &dyn Checker) -> Result<Plan> {
    let mut planner = Planner::new(&project.name, account, options, checker);
    planner.plan.mistakes.clone_from(&project.mistakes);
    planner.release.set(generation::release(&project.name, generation::of(project, &account.migrations)));
    for kind in Kind::ALL {
        for definition in project.of_kind(kind) {
            let step = listed(&mut planner, project, definition);
            add(&mut planner, project, kind, &definition.path, step)?;
        }
        for name in project.removed(kind, &account.notes) {
            let step = removed(&mut planner, kind, name);
            add(&mut planner, project, kind, &kind.path_of(name), step)?;
        }
    }
    let mut steps = std::mem::take(&mut planner.plan.steps);
    for step in steps.iter_mut().filter(|step| step.entry.is_installation()) {
        if let Some(definition) = definition_of(project, step)
            && let Err(why) = install(&mut planner, step, definition)
        {
            planner.plan.mistakes.push(project.file.locate(
                Some(definition.kind),
                &definition.path,
                why.into_problem()?,
            ));
        }
    }
    installation::warn_of_unlisted(project, &mut steps);
    for step in &mut steps {
        let called = definition_of(project, step).into_iter().flat_map(|definition| &definition.unlisted);
        let unknown = called.filter(|name| !account.installed.contains(*name));
        step.entry.warnings.extend(unknown.map(|name| not_installed(name)));
    }
    planner.plan.steps = steps;
    if !options.has_migrated {
        let (pending, mistakes) = migrations::pending(&planner, project)?;
        planner.plan.pending = pending;
        planner.plan.mistakes.extend(mistakes);
    }
    Ok(planner.finish())
}

fn definition_of<'a>(project: &'a Project, step: &Step) -> Option<&'a Definition> {
    project.of_kind(step.entry.kind).find(|definition| definition.name == step.entry.name)
}

/// Adds the step of an entry to the plan, or else its mistake.
fn add(planner: &mut Planner, project: &Project, kind: Kind, path: &[String], step: Result<Step>) -> Result<()> {
    match step.and_then(|step| planner.check_token(&step).map(|()| step)) {
        Ok(step) => planner.plan.steps.push(step),
        Err(why) => planner.plan.mistakes.push(project.file.locate(Some(kind), path, why.into_problem()?)),
    }
    Ok(())
}

fn listed(planner: &mut Planner, project: &Project, definition: &Definition) -> Result<Step> {
    let mut step = planner.step(definition.kind, &definition.name)?;
    let expanded = variables::expand(definition, &project.apps(), planner.account)?;
    step.is_provisional = expanded.is_provisional;
    step.entry.spec = expanded.spec;
    if !definition.is_of_api() {
        step.entry.path.clone_from(&definition.path);
    }
    if definition.kind == Kind::Api {
        return api::compare(planner, &mut step).map(|()| step);
    }
    sign_in::decide(planner, &mut step, &project.file);
    sign_in::check_enrolment(&mut step, project);
    public_url::decide(&mut step.entry)?;
    entry::compare(planner, &mut step, &definition.content)?;
    sign_in::store_once(planner, &mut step);
    Ok(step)
}

fn removed(planner: &mut Planner, kind: Kind, name: &Name) -> Result<Step> {
    let mut step = planner.step(kind, name)?;
    if *step.entry.note.memo.is_implied {
        step.action = Action::Forget;
        return Ok(step);
    }
    unlisted::remove(planner, &mut step)?;
    // The rollback of a removal must find the installation as it was.
    if kind == Kind::Installation && step.action == Action::Remove {
        step.inputs.clone_from(planner.account.contents.get(&name[0])?);
    }
    Ok(step)
}

/// Decides the step of an installation, whose package gets a plan of its own.
fn install(host: &mut Planner, step: &mut Step, definition: &Definition) -> Result<()> {
    let Content::Package(source) = definition.content.as_ref().map_err(Error::clone)? else { return Ok(()) };
    let settings = step.entry.spec.installation().clone();
    installation::compare(host, step, source, &settings)?;
    let inside = installation::open(host, &definition.name[0], &step.declared)?;
    let options = host.options.inside();
    let inner =
        plan(&source.configured(&settings), &inside.account, &options, &*host.checker.another(&options.scopes))?;
    installation::decide(host, step, inside, inner, source.package.env(&Env::new(), &settings))
}
