//! The inputs of a plan, and the checks of scopes and secrets that all its parts need.

use crate::document::{Field, Object};
use crate::error::{Error, Problem, Result, invalid, refused};
use crate::model::database::EMBED_SCOPE;
use crate::model::kind::{Kind, Name};
use crate::model::notes::Note;
use crate::model::project::Options;
use crate::model::secrets::{self, Secret, Secrets};
use crate::model::snapshot::Snapshot;
use crate::model::spec::{Code, Spec};
use crate::model::step::{Action, Entry, Plan, Step};
use serde_json::Value;
use std::collections::BTreeMap;

/// The keys that always hold a credential, so that their values must not be in the file.
const CREDENTIALS: [&str; 3] = ["client_secret", "secret", "authorization"];

/// The rules of the services. They are asked, and not repeated here, so that a plan refuses what a node would refuse.
pub trait Checker {
    /// Returns what an empty account makes of an entry.
    fn try_entry(&self, entry: &Entry, secrets: &Secrets) -> Result<Tried>;

    /// Checks the function that runs a migration.
    fn try_script(&self, name: &str, code: &Code) -> Result<()>;

    /// Refuses unless these scopes exist, and the token has them.
    fn check_scopes(&self, wanted: &[String]) -> Result<(), String>;

    /// Returns a checker for another empty account, whose token has these scopes.
    fn another(&self, scopes: &[String]) -> Box<dyn Checker>;
}

pub struct Tried {
    /// The entry in the form in which the service returns it, if it does.
    pub canonical: Option<Spec>,
    pub warnings: Vec<String>,
}

pub(super) struct Planner<'a> {
    pub account: &'a Snapshot,
    pub options: &'a Options,
    pub checker: &'a dyn Checker,
    /// The release that the project's code sends. A rollback has none.
    pub release: Field<String>,
    /// The plan so far.
    pub plan: Plan,
}

/// What the planner has learnt from the secrets of an entry.
#[derive(Default)]
pub(super) struct Resolved {
    /// The versions of the secrets whose values are now in the entry.
    pub versions: Vec<String>,
    /// A placeholder that stands for a value which is set in the account, but cannot be read. The entry cannot change.
    pub missing: Option<Problem>,
}

impl<'a> Planner<'a> {
    pub fn new(project: &str, account: &'a Snapshot, options: &'a Options, checker: &'a dyn Checker) -> Planner<'a> {
        Planner {
            account,
            options,
            checker,
            release: Field::default(),
            plan: Plan { project: project.into(), ..Plan::default() },
        }
    }

    /// Returns a step that leaves an entry as it is.
    pub fn step(&self, kind: Kind, name: &Name) -> Result<Step> {
        let project = &self.plan.project;
        let stored = self.account.notes.iter().find(|note| note.project == *project && note.is_about(kind, name));
        let new = Note { project: project.clone(), kind: kind.id().into(), name: name.clone(), ..Note::default() };
        let mut live = self.account.live(kind, name)?.cloned();
        if let Some(live) = live.as_mut().filter(|_| stored.is_some_and(|note| *note.memo.is_stopped)) {
            live.problem = Some("it was stopped, and starts again".into());
        }
        let entry = Entry {
            live,
            note: stored.cloned().unwrap_or(new),
            ..Entry::new(kind, name.clone(), Spec::new(kind, Object::new()))
        };
        Ok(Step::new(entry, stored.cloned()))
    }

    /// Returns another project that has pushed an entry. Projects share the rules for files without a conflict, because
    /// each owns different prefixes.
    pub fn other_owner(&self, entry: &Entry) -> Option<&'a str> {
        let is_listed = |note: &&Note| !note.is_only_found && !*note.memo.is_implied && !*note.memo.is_stopped;
        let mut others = self.account.notes.iter().filter(is_listed).filter(|note| note.project != self.plan.project);
        let found = others.find(|note| note.is_about(entry.kind, &entry.name) && !entry.kind.is_file_rules());
        found.map(|note| note.project.as_str())
    }

    pub fn check_token(&self, step: &Step) -> Result<()> {
        let (old, new) = (step.entry.old().database(), step.entry.canonical.database());
        let gets_topic = new.tables.iter().any(|(name, it)| !it.topic.is_empty() && it.topic != old.table(name).topic);
        if gets_topic {
            self.need(&["event:Publish"])?;
        }
        if new.tables.iter().any(|(name, table)| table.starts_embedding(old.table(name))) {
            self.need(&[EMBED_SCOPE])?;
        }
        if let Some(hook) = step.entry.spec.sign_in().before_sign_up.nonzero().filter(|_| step.is_change()) {
            let (service, endpoint) = hook.split_once('.').unwrap_or(("function", "Call"));
            self.need(&[&format!("{service}:{endpoint}")])?;
        }
        if step.is_change() {
            self.need(&[&format!("{}:write", step.entry.kind.service()), "secret:Set"])
        } else {
            Ok(())
        }
    }

    /// Refuses unless the token has these scopes.
    pub fn need(&self, scopes: &[&str]) -> Result<()> {
        if self.options.scopes.iter().any(|scope| scope == "admin" || scope == "*") {
            return Ok(());
        }
        let scopes = Vec::from_iter(scopes.iter().map(|scope| scope.to_string()));
        self.checker.check_scopes(&scopes).or_else(|why| refused(Problem::Forbidden(why)))
    }

    /// Returns a secret if it exists, and adds it to those that the plan uses.
    pub fn secret(&mut self, key: &str) -> Result<Option<&'a Secret>> {
        let found = self.account.secrets.get(&key.into())?.as_ref();
        self.plan.secrets.0.extend(found.map(|secret| (key.into(), secret.value.clone())));
        Ok(found)
    }

    /// Replaces the names of secrets by their values, except in `env`, whose secrets the node reads itself.
    pub fn resolve_secrets(&mut self, entry: &mut Entry) -> Result<Resolved> {
        let mut resolved = Resolved::default();
        let (mut keys, old_keys) = (entry.spec.to_object(), entry.old().to_object());
        let path = entry.kind.path_of(&entry.name);
        for (key, value) in keys.iter_mut().filter(|(key, _)| entry.kind.is_private(key)) {
            let (is_env, old) = (key == "env", old_keys.get(key));
            let is_hidden = entry.live.iter().any(|live| live.hidden.contains(&key.as_str()));
            let leaves: Vec<(&String, &mut Value, Option<&Value>)> = match value {
                Value::Object(all) => {
                    all.iter_mut().map(|(name, leaf)| (name, leaf, old.and_then(|old| old.get(name)))).collect()
                }
                _ if is_env => return Err(Error::Usage("env: must be a table, such as { MODE = \"test\" }".into())),
                leaf => vec![(key, leaf, old)],
            };
            for (last, leaf, old) in leaves {
                let place = if last == key { key.clone() } else { format!("{key}.{last}") };
                let Some(name) = secrets::named(leaf).map(String::from) else {
                    if is_env && leaf.as_str().is_none_or(str::is_empty) {
                        return invalid(format!("{place}: must be a non-empty string in quotes"));
                    } else if !is_env && *leaf != "" && CREDENTIALS.contains(&last.to_lowercase().as_str()) {
                        return refused(Problem::SecretInFile { place });
                    }
                    continue;
                };
                let missing = Problem::MissingSecret { place, key: name.clone() };
                let is_placeholder = *leaf == secrets::placeholder(&path, last);
                match (self.secret(&name)?, old.and_then(Value::as_str)) {
                    (Some(_), _) if is_env => {}
                    (Some(Secret { value, version, .. }), _) => {
                        // A value that was stored from a file ends in a line break.
                        *leaf =
                            if key == "body" { value.as_str() } else { value.trim_end_matches(['\r', '\n']) }.into();
                        resolved.versions.push(version.clone());
                    }
                    (None, Some(old)) if is_placeholder && !old.is_empty() => {
                        self.plan.secrets.0.insert(name, old.into());
                        *leaf = old.into();
                    }
                    (None, _) if is_placeholder && is_hidden => resolved.missing = Some(missing),
                    (None, _) => return refused(missing),
                }
            }
        }
        entry.spec = Spec::new(entry.kind, keys);
        Ok(resolved)
    }

    /// Returns the plan, after telling the steps for domains which domains the other steps give up.
    pub fn finish(mut self) -> Plan {
        let released = released_domains(&self.plan.steps);
        for step in self.plan.steps.iter_mut().filter(|step| step.entry.kind == Kind::Domains) {
            step.entry.released.clone_from(&released);
        }
        self.plan
    }
}

/// Returns the domains that the steps remove from apps, each with the name of its app.
fn released_domains(steps: &[Step]) -> BTreeMap<String, String> {
    let mut released = BTreeMap::new();
    for Step { action, entry, .. } in steps {
        let old = match (entry.kind, action, &entry.live) {
            (Kind::App, Action::Remove, Some(live)) => live.deployment.custom_domains.clone(),
            (Kind::Domains, Action::Update | Action::Remove, Some(live)) => live.spec.domains().domains.cloned(),
            _ => continue,
        };
        let new = &entry.spec.domains().domains;
        let lost = old.into_iter().filter(|domain| !new.contains(domain));
        released.extend(lost.map(|domain| (domain, entry.name[0].clone())));
    }
    released
}
