//! Plans the installations of a push. Every mistake and breaking change is found before anything is changed.

use super::{Inside, nest, project};
use crate::describe::{installation_in, not_installed};
use crate::function::text;
use crate::project::api::{Api, detail, strings};
use crate::project::file::{File, SERVICES, dotted};
use crate::project::kinds::services::{self, COPY_PREFIX};
use crate::project::kinds::{Entry, mistake};
use crate::project::migrations::{self, Migration, Pending};
use crate::project::package::{Package, is_env, is_texts};
use crate::project::plan::{Action, Plan, Planner, Step, is_mistake};
use crate::project::{Object, Result, diff, secrets};
use serde_json::{Value, json};
use service_package::{Interface, MAIN_FUNCTION};
use std::cell::LazyCell;
use std::collections::BTreeMap;

/// The pending migrations of each installation.
pub type Migrations = BTreeMap<String, Vec<Migration>>;

pub struct Installer<'a> {
    pub host: &'a Planner<'a>,
    pub file: &'a File,
    /// The flags of the push.
    pub breaking: bool,
    pub rerun: bool,
}

impl Installer<'_> {
    /// Decides the steps of the file's installations, which the host's planner has left open.
    pub fn complete(&self, plan: &mut Plan) -> Result<Migrations> {
        let mut all = Migrations::new();
        for step in plan.steps.iter_mut().filter(|step| step.entry.is_installation() && step.action == Action::Leave) {
            match self.decide(step) {
                Ok(pending) => {
                    if let Some(name) = pending.missing.filter(|_| step.is_change()) {
                        let why = format!("lacks the migration {name}, which has run. Add a newer version");
                        plan.objections.push(format!("{} {why}", dotted(&step.entry.path)));
                    }
                    plan.mistakes.extend(pending.mistakes);
                    all.insert(step.entry.name[0].clone(), pending.migrations);
                }
                Err(why) if is_mistake(&why) => plan.mistakes.push(self.file.mistake(&step.entry.path, &detail(&why))),
                Err(why) => return Err(why),
            }
        }
        // The rollback of a removal must find the installation as it was.
        for step in plan.steps.iter_mut().filter(|step| step.entry.is_installation() && step.action == Action::Remove) {
            step.inputs = super::contents(self.host.context.api, &step.entry.name[0])?;
        }
        self.warn_of_unlisted(plan);
        self.warn_of_unknown_scopes(plan);
        Ok(all)
    }

    /// Warns of the scopes and grants for an installation that is neither in the file nor in the account.
    fn warn_of_unknown_scopes(&self, plan: &mut Plan) {
        let listed = self.file.root.get(SERVICES).unwrap_or(&Value::Null);
        let installed = LazyCell::new(|| self.host.context.api.call("package.Describe", json!({})).unwrap_or_default());
        for Step { entry, .. } in &mut plan.steps {
            let scopes = ["scopes", "publishable", "grants"].map(|key| strings(entry.get(key))).concat();
            let names = scopes.iter().filter_map(|scope| installation_in(scope));
            let unknown = names.filter(|name| listed[*name].is_null() && installed["interfaces"][*name].is_null());
            entry.warnings.extend(unknown.map(not_installed));
        }
    }

    /// Warns if the file no longer lists an installation that another one calls, or that seems to have been renamed.
    fn warn_of_unlisted(&self, plan: &mut Plan) {
        let listed = self.file.root.get(SERVICES).unwrap_or(&Value::Null);
        let installations = plan.steps.iter_mut().filter(|step| step.entry.is_installation());
        let (unlisted, others): (Vec<_>, Vec<_>) =
            installations.partition(|step| listed[&step.entry.name[0]].is_null());
        for Step { entry: old, .. } in unlisted.into_iter().filter(|step| step.entry.live.is_some()) {
            for other in &others {
                let (name, source) = (&other.entry.name[0], other.declared.get("source"));
                if services::calls(&other.entry, old) {
                    old.warnings.push(format!("{name} has a grant to call it, and gets 404 once it is removed"));
                }
                if other.action == Action::Create && source.is_some() && source == old.note.declared.get("source") {
                    old.warnings
                        .push(format!("its data does not move to {name}, because an installation cannot be renamed"));
                }
            }
        }
    }

    fn decide(&self, step: &mut Step) -> Result<Pending> {
        let name = step.entry.name[0].clone();
        let package = Package::read(&self.file.package_folder(&name)?)?;
        let (env, grants) = settings(&mut step.entry, &package)?;
        let project = project::of(&package, &env, &grants);
        step.declared = self.declared(&step.entry, &env, &project)?;
        self.compare_interface(step, &package, grants)?;

        let inside = Inside::open(self.host, &name, &step.declared)?;
        let interface = step.entry.get("interface").clone();
        let mut planner = inside.planner(self.host.context);
        planner.context.interface = Some(&interface);
        (planner.context.folder, planner.context.code) = (project.folder.as_path(), Some(&package.code));
        let mut plan = planner.plan(&project)?;
        let mut pending = migrations::pending(&planner, &plan, self.rerun)?;
        plan.mistakes.append(&mut pending.mistakes);
        pending.mistakes = plan.mistakes.iter().map(|why| for_installer(why, &name, &inside)).collect();
        // An entry without a note comes from a killed push. Applying it again lets a later version remove it.
        for inner in plan.steps.iter_mut().filter(|inner| inner.action == Action::Leave && inner.stored.is_none()) {
            inner.action = Action::Update;
        }
        nest(step, plan.steps);
        if step.entry.live.is_some() {
            step.details.extend(self.changed_secrets(&inside.api, &step.declared)?);
        }
        let differs =
            step.entry.live.is_none() || step.entry.note.declared != step.declared || !step.details.is_empty();
        if differs || !pending.migrations.is_empty() || step.inner.iter().any(Step::is_change) {
            step.action = if step.entry.live.is_some() { Action::Update } else { Action::Create };
            self.host.check_token(step.entry.kind, step.action)?;
            self.review_migrations(step, &mut pending, project::env(&package, &Value::Null, &env));
        }
        Ok(pending)
    }

    /// Returns what the entry's note records: the package's origin, and the names of its variables and secrets.
    fn declared(&self, entry: &Entry, env: &Object, project: &File) -> Result<Object> {
        let (api, mut copies) = (self.host.context.api, Object::new());
        for (name, key) in env.iter().filter_map(|(name, value)| Some((name, secrets::named(value)?))) {
            if self.host.secrets.read(api, key)?.is_none() {
                return mistake(format!("env.{name}: {}", secrets::absent(key)));
            }
            copies.insert(format!("{COPY_PREFIX}{key}"), key.into());
        }
        // A test cannot store a package's own secrets before the installation exists, so it leaves them in the host.
        if api.is_simulation() {
            for key in secrets::all_named(&project.root) {
                copies.entry(key).or_insert(key.into());
            }
        }
        let mut declared = entry.value.clone();
        declared.retain(|key, _| key == "source" || key == "commit");
        declared.insert("variables".into(), services::sorted(env.keys().cloned().collect()));
        declared.insert("secrets".into(), copies.into());
        Ok(declared)
    }

    /// Gives the entry the form in which the account has it, and lets the cluster check a change.
    fn compare_interface(&self, step: &mut Step, package: &Package, grants: Vec<String>) -> Result<()> {
        let (entry, interface) =
            (&mut step.entry, json!({ "summary": package.summary, "endpoints": package.endpoints }));
        let interface: Interface =
            serde_json::from_value(interface).or_else(|why| mistake(format!("endpoints: {why}")))?;
        entry.value =
            Object::from_iter([("grants".into(), services::sorted(grants)), ("interface".into(), json!(interface))]);
        entry.canonical = entry.value.clone();
        if let Some(live) = &entry.live {
            let origin = diff::lines(&entry.note.declared, &step.declared, &|_| false);
            let changes = [origin, diff::lines(&live.value, &entry.value, &|_| false)].concat();
            step.details = live.problem.clone().map_or(changes, |problem| vec![problem]);
        }
        let mut request = entry.request("name");
        (request["breaking"], request["dry_run"]) = (true.into(), true.into());
        // New code gets the old grants too, so the token is checked even if they stay the same.
        let checked = self.host.context.api.call("package.Prepare", request)?;
        entry.warnings.extend(strings(&checked["warnings"]));
        let breaking = strings(&checked["breaking_changes"]);
        if !breaking.is_empty() && !self.breaking {
            let changes = breaking.join("; ");
            return mistake(format!(
                "the new interface can break its callers: {changes}. To accept that, pass --breaking"
            ));
        }
        entry.warnings.extend(breaking.iter().map(|change| format!("this can break callers: {change}")));
        Ok(())
    }

    fn changed_secrets(&self, inside: &Api, declared: &Object) -> Result<Vec<String>> {
        let unused = services::unused_copies(inside, declared)?;
        let mut lines: Vec<_> = unused.iter().map(|key| format!("its secret {key} is deleted")).collect();
        for (key, original) in services::copies(declared) {
            let copy = inside.find("secret.Get", json!({ "key": key }))?.map(|found| text(&found, "value"));
            if copy != self.host.secrets.known(original) {
                lines.push(format!("the secret {original} is copied in"));
            }
        }
        Ok(lines)
    }

    fn review_migrations(&self, step: &mut Step, pending: &mut Pending, mut env: Object) {
        step.entry.warnings.append(&mut pending.warnings);
        if pending.migrations.is_empty() {
            return;
        }
        if step.is_provisional {
            env.retain(|_, value| !value.as_str().is_some_and(|text| text.contains(".invalid")));
            step.entry.warnings.push("its migrations run without the variables that name a new app".into());
        }
        pending.migrations.iter_mut().for_each(|migration| migration.set_env(&env));
    }
}

/// Returns the entry's variables and grants.
fn settings(entry: &mut Entry, package: &Package) -> Result<(Object, Vec<String>)> {
    if !entry.value.get("env").is_none_or(is_env) {
        return mistake("env: must be a table of texts, such as { MODE = \"test\" }");
    } else if !entry.value.get("grants").is_none_or(is_texts) {
        return mistake("grants: must be a list, such as [\"event:Publish\"]");
    }
    let (env, grants) = (entry.get("env").as_object().cloned().unwrap_or_default(), strings(entry.get("grants")));
    let ungranted = package.ungranted(&grants);
    if !ungranted.is_empty() {
        return mistake(format!("grants: the package also needs {}", ungranted.join(", ")));
    }
    let is_declared =
        |name: &str| package.env.contains_key(name) || package.code_entries().any(|code| !code["env"][name].is_null());
    let unknown = env.keys().filter(|name| !is_declared(name));
    entry.warnings.extend(unknown.map(|name| format!("env.{name}: the package declares no such variable")));
    Ok((env, grants))
}

/// Rewords a mistake of the pushed project in terms of the package and its installation.
fn for_installer(why: &str, name: &str, inside: &Inside) -> String {
    let why = inside.secrets.hide(why).replace(&format!("functions.{MAIN_FUNCTION}"), "service");
    let Some((place, rest)) = why.split_once(secrets::ABSENT) else { return why };
    let key = rest.split(". ").next().unwrap_or_default();
    let first = if inside.stored.is_some() {
        String::new()
    } else {
        format!("`commons call package Prepare --name {name}` and ")
    };
    format!(
        "{place}the installation has no secret {key}. Set the variable in the env of [services.{name}], or store the \
         secret with {first}`commons call {name}.secret Set --key {key} --value-file FILE`"
    )
}
