//! Decides what a push must do, and finds its mistakes. Planning only reads the account.

use super::api::{Api, detail, strings};
use super::diff::{self, without_defaults};
use super::entries::Entries;
use super::file::File;
use super::kinds::{ALL, Context, Entry, Kind, Name};
use super::notes::{DECLARED_BYTES_MAX, Note, digest};
use super::secrets::{self, Secrets};
use super::{Object, Result, rehearsal, variables};
use crate::failure::Failure;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The keys that always hold a credential, so that their values must not be in the file.
const CREDENTIALS: [&str; 3] = ["client_secret", "secret", "authorization"];

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    Create,
    Update,
    Remove,
    /// The account already matches the entry in the file.
    Leave,
    /// The entry is no longer in the file, and stays in the account.
    Keep,
    /// The entry is no longer in the file, and all that is left to delete is the note that a push stored about it.
    Forget,
}

impl Action {
    /// Returns the word for an action that changes the account.
    pub fn verb(self) -> Option<&'static str> {
        match self {
            Action::Create => Some("create"),
            Action::Update => Some("update"),
            Action::Remove => Some("remove"),
            Action::Leave | Action::Keep | Action::Forget => None,
        }
    }
}

pub struct Step {
    pub action: Action,
    pub entry: Entry,
    /// The differences, or why the entry is kept.
    pub details: Vec<String>,
    /// Whether the entry needs the address of an app that does not exist yet.
    pub is_provisional: bool,
    /// The entry's note, as it is currently stored in the account.
    pub stored: Option<Note>,
    /// The values that are saved in the note once the entry is applied.
    pub inputs: String,
    pub declared: Object,
    /// If the step restores an earlier state, this is the note that the entry had then.
    pub restored: Option<Note>,
    /// For an installation, the steps inside it, and its migrations in the release that is rolled back.
    pub inner: Vec<Step>,
    pub undone_migrations: Vec<String>,
}

impl Step {
    pub fn new(entry: Entry, stored: Option<Note>) -> Step {
        let (details, is_provisional, inputs, declared, restored, inner, undone_migrations) = Default::default();
        Step {
            action: Action::Leave,
            entry,
            details,
            is_provisional,
            stored,
            inputs,
            declared,
            restored,
            inner,
            undone_migrations,
        }
    }

    pub fn is_change(&self) -> bool {
        self.action.verb().is_some()
    }

    /// Makes the change, and brings the entry's note up to date.
    pub fn apply(&mut self, api: &Api) -> Result<()> {
        let (kind, entry) = (self.entry.kind, &mut self.entry);
        match self.action {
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
                entry.live = kind.read_one(api, &entry.name)?;
                (entry.note.is_applied, entry.note.is_only_found) =
                    self.restored.as_ref().map_or((true, false), |note| (note.is_applied, note.is_only_found));
            }
            Action::Leave => {
                self.inner.iter_mut().try_for_each(|inner| inner.apply(&api.inside(&entry.name[0])))?;
                entry.note.is_only_found |= self.stored.is_none();
            }
        }
        let seen = entry.live.as_ref().map(|live| live.digest()).unwrap_or_default();
        entry.note.is_applied &= self.action != Action::Leave || entry.note.seen == seen;
        (entry.note.seen, entry.note.inputs, entry.note.declared) = (seen, self.inputs.clone(), self.declared.clone());
        if self.stored.as_ref() == Some(&entry.note) { Ok(()) } else { entry.note.save(api) }
    }
}

#[derive(Default)]
pub struct Plan {
    pub project: String,
    pub steps: Vec<Step>,
    pub mistakes: Vec<String>,
    /// The reasons to refuse the plan that `--force` overrides.
    pub objections: Vec<String>,
}

impl Plan {
    /// Tells the steps for domains which domains the other steps give up.
    pub fn share_released_domains(&mut self) {
        let released = released_domains(&self.steps);
        for step in self.steps.iter_mut().filter(|step| step.entry.kind.id == "domains") {
            step.entry.released.clone_from(&released);
        }
    }
}

pub struct Planner<'a> {
    pub context: Context<'a>,
    pub rehearsal: &'a Api,
    pub secrets: &'a Secrets,
}

impl Planner<'_> {
    pub fn plan(&self, file: &File) -> Result<Plan> {
        let Entries { project, all, mistakes } = Entries::of(file);
        // An entry with a mistake is missing from `all`, and must not look as if it had been removed.
        let is_complete = mistakes.is_empty();
        let mut plan = Plan { project: project.clone(), mistakes, ..Plan::default() };
        let (own, others): (Vec<_>, Vec<_>) =
            Note::all(self.context.api)?.into_iter().partition(|note| note.project == project);
        let apps: Vec<_> = all.iter().filter(|entry| entry.kind.id == "app").map(|app| &app.name[0]).collect();
        for kind in ALL {
            let mut entries: Vec<_> =
                all.iter().filter(|entry| entry.kind.id == kind.id).map(|entry| (entry.clone(), true)).collect();
            for note in own.iter().filter(|note| is_complete && note.kind == kind.id) {
                if entries.iter().all(|(entry, _)| entry.name != note.name) {
                    entries.push((Entry::new(kind, note.name.clone(), Object::new()), false));
                }
            }
            let names: Vec<Name> = entries.iter().map(|(entry, _)| entry.name.clone()).collect();
            // Read all entries at once. If that fails, for example on an invalid name, each entry is read separately
            // below, so that the error is reported for the right entry.
            let mut lives = if names.is_empty() { None } else { (kind.read)(self.context.api, &names).ok() };
            for (mut entry, is_in_file) in entries {
                let (path, name) = (entry.path.clone(), entry.name.clone());
                let is_about = |note: &&Note| note.kind == kind.id && note.name == name;
                let stored = own.iter().find(is_about).cloned();
                let new =
                    Note { project: project.clone(), kind: kind.id.into(), name: name.clone(), ..Note::default() };
                entry.note = stored.clone().unwrap_or(new);
                // Another project's claim on the entry for file rules is not a conflict, because projects share that
                // entry and each owns different prefixes.
                let mut owners = others.iter().filter(|note| !note.is_only_found);
                let other = owners.find(is_about).filter(|_| !(kind.keys)().is_empty());
                let live =
                    lives.as_mut().map_or_else(|| kind.read_one(self.context.api, &name), |all| Ok(all.remove(&name)));
                let step = live.and_then(|live| {
                    entry.live = live;
                    let is_provisional = !variables::expand(self.context.api, &mut entry, &apps)?;
                    let mut step = Step { is_provisional, ..Step::new(entry, stored) };
                    let decide = if is_in_file { Self::compare } else { Self::plan_removal };
                    decide(self, &mut step, other)?;
                    self.check_token(kind, step.action).map(|()| step)
                });
                match step {
                    Ok(step) => plan.steps.push(step),
                    Err(failure) if is_mistake(&failure) => plan.mistakes.push(file.mistake(&path, &detail(&failure))),
                    Err(failure) => return Err(failure),
                }
            }
        }
        plan.share_released_domains();
        Ok(plan)
    }

    pub fn check_token(&self, kind: &Kind, action: Action) -> Result<()> {
        if !matches!(action, Action::Create | Action::Update | Action::Remove) {
            return Ok(());
        }
        self.need(&[format!("{}:write", kind.service()), "secret:Set".into()])
    }

    /// Refuses unless the token has these scopes.
    pub fn need(&self, scopes: &[String]) -> Result<()> {
        if self.context.scopes.iter().any(|scope| scope == "admin" || scope == "*") {
            return Ok(());
        }
        rehearsal::check_scopes(self.context.scopes, scopes).map_err(|error| Failure::Usage(error.detail))
    }

    pub fn plan_removal(&self, step: &mut Step, other: Option<&Note>) -> Result<()> {
        let (Some(live), None) = (&step.entry.live, other) else {
            step.action = Action::Forget;
            return Ok(());
        };
        if step.entry.note.is_only_found {
            step.action = Action::Forget;
            step.entry
                .warnings
                .push("it is not in the file, but stays, because no push has created or changed it".into());
            return Ok(());
        }
        if let Some(why) = live.in_use.clone().or((!self.context.prune).then(|| "only --prune removes it".into())) {
            (step.action, step.details) = (Action::Keep, vec![format!("it is not in the file, but {why}")]);
            return Ok(());
        }
        if step.entry.kind.remove.is_none() {
            self.compare(step, None)?;
        }
        step.action = if step.entry.kind.remove.is_none() && step.action == Action::Leave {
            Action::Forget
        } else {
            Action::Remove
        };
        Ok(())
    }

    /// Sets the step's action to `Create`, `Update` or `Leave`.
    fn compare(&self, step: &mut Step, other: Option<&Note>) -> Result<()> {
        let (kind, entry) = (step.entry.kind, &mut step.entry);
        let shared = other.map(|note| format!("the project {:?} also pushes this entry", note.project));
        // An installation is compared later, by a plan of its own.
        if entry.is_installation() {
            entry.warnings.extend(shared);
            return Ok(());
        }
        step.declared = entry.value.clone();
        if let Some(Value::Object(env)) = step.declared.get_mut("env") {
            env.retain(|_, value| secrets::named(value).is_some());
        }
        step.declared.retain(|key, value| {
            kind.unreadable.contains(&key.as_str())
                || (kind.private.contains(&key.as_str()) && (key == "env" || secrets::named(value).is_some()))
        });
        if json!(step.declared).to_string().len() > DECLARED_BYTES_MAX {
            let keys = kind.unreadable.join(", ");
            return Err(Failure::Usage(format!("{keys}: the total size limit is {} KiB", DECLARED_BYTES_MAX >> 10)));
        }
        (kind.prepare)(entry, &self.context)?;
        let written = json!([entry.value, entry.upload.as_ref().map(digest)]);
        let (mut versions, missing) = self.resolve_secrets(entry)?;
        let readable = |entry: &Entry| {
            let mut value = entry.value.clone();
            value.retain(|key, _| !kind.unreadable.contains(&key.as_str()));
            value
        };
        // Comparing with the account detects changes to the keys that the service returns, so the digest normally omits
        // them. Entries with code include them, because their comparison is skipped if the digest is unchanged.
        let unreadable = if kind.has_code { written } else { json!(step.declared) };
        versions.sort();
        let mut inputs = json!([unreadable, versions]);
        inputs.sort_all_objects();
        step.inputs = digest(inputs.to_string());
        let problem = entry.live.as_ref().and_then(|live| live.problem.clone());
        let is_as_pushed = entry.live.as_ref().is_some_and(|live| entry.note.seen == live.digest())
            && entry.note.inputs == step.inputs;
        if kind.has_code && is_as_pushed && problem.is_none() {
            return Ok(());
        }
        if let Some(why) = missing {
            let [new, old] = [readable(entry), entry.live.clone().unwrap_or_default().value];
            let is_same = without_defaults(new, &Value::Null) == without_defaults(old, &Value::Null);
            return if is_same { Ok(()) } else { Err(why) };
        }

        let mut trial = Entry { live: None, warnings: vec![], ..entry.clone() };
        (kind.apply)(self.rehearsal, &mut trial).map_err(|failure| naming_kept(failure, &entry.kept))?;
        entry.canonical =
            kind.read_one(self.rehearsal, &entry.name)?.map_or_else(|| readable(entry), |live| live.value);
        (kind.complete)(entry);
        entry.warnings.extend(trial.warnings);
        let Some(live) = &entry.live else {
            step.action = Action::Create;
            return (kind.check_change)(entry, &self.context);
        };
        step.details =
            diff::lines(&live.value, &entry.canonical, &|key| key == "source" || kind.private.contains(&key));
        step.details.extend(problem);
        let is_set = |key: &&&str| entry.value.contains_key(**key) || entry.note.declared.contains_key(**key);
        let unseen: Vec<&str> =
            entry.upload.iter().map(|_| &"files").chain(kind.unreadable.iter().filter(is_set)).copied().collect();
        let is_known = entry.note.inputs == step.inputs && (is_as_pushed || !step.details.is_empty());
        if !is_known && !unseen.is_empty() && (step.details.is_empty() || !kind.has_code) {
            step.details.push(format!("{}: may differ from this project's last push", unseen.join(" or ")));
        }
        if step.details.is_empty() {
            return Ok(());
        }
        step.action = Action::Update;
        entry.warnings.extend(shared);
        (kind.check_change)(entry, &self.context)
    }

    /// Replaces the names of secrets by their values, except in `env`, whose secrets the node reads itself. Returns the
    /// versions of the secrets that were read. It also returns an error for the caller to report if a placeholder
    /// stands for a value that is set in the account but cannot be read.
    pub fn resolve_secrets(&self, entry: &mut Entry) -> Result<(Vec<String>, Option<Failure>)> {
        let (mut versions, mut missing) = (vec![], None);
        let (path, live) = (entry.kind.path_of(&entry.name), entry.live.clone().unwrap_or_default());
        for (key, value) in entry.value.iter_mut().filter(|(key, _)| entry.kind.private.contains(&key.as_str())) {
            let (is_env, old) = (key == "env", live.value.get(key));
            let leaves: Vec<(&String, &mut Value, Option<&Value>)> = match value {
                Value::Object(all) => {
                    all.iter_mut().map(|(name, leaf)| (name, leaf, old.and_then(|old| old.get(name)))).collect()
                }
                _ if is_env => return Err(Failure::Usage("env: must be a table, such as { MODE = \"test\" }".into())),
                leaf => vec![(key, leaf, old)],
            };
            for (last, leaf, old) in leaves {
                let place = if last == key { key.clone() } else { format!("{key}.{last}") };
                let wrong = |why: &str| Failure::Usage(format!("{place}: {why}"));
                let Some(secret) = secrets::named(leaf).map(String::from) else {
                    if is_env && leaf.as_str().is_none_or(str::is_empty) {
                        return Err(wrong("must be a non-empty string in quotes"));
                    } else if !is_env && *leaf != "" && CREDENTIALS.contains(&last.to_lowercase().as_str()) {
                        return Err(wrong(
                            "a secret does not belong in this file. Store it with secret.Set, and write \"secret:KEY\"",
                        ));
                    }
                    continue;
                };
                let absent = wrong(&secrets::absent(&secret));
                let is_placeholder = *leaf == secrets::placeholder(&path, last);
                match (self.secrets.read(self.context.api, &secret)?, old.and_then(Value::as_str)) {
                    (Some(_), _) if is_env => {}
                    (Some((value, version)), _) => {
                        // A value that was stored from a file ends in a line break.
                        *leaf = if key == "body" { &*value } else { value.trim_end_matches(['\r', '\n']) }.into();
                        versions.push(version);
                    }
                    (None, Some(old)) if is_placeholder && !old.is_empty() => {
                        self.secrets.remember(&secret, old);
                        *leaf = old.into();
                    }
                    (None, _) if is_placeholder && live.hidden.contains(&key.as_str()) => missing = Some(absent),
                    (None, _) => return Err(absent),
                }
            }
        }
        Ok((versions, missing))
    }
}

/// Returns whether a failure is about the entry, and not about the cluster or the connection.
pub fn is_mistake(failure: &Failure) -> bool {
    match failure {
        Failure::Call(error) => {
            error.answer().is_some_and(|error| error.code < 500 && ![401, 429].contains(&error.code))
        }
        Failure::Usage(_) | Failure::Run(_) => true,
    }
}

/// Adds to a mistake the parts of its entry that are no longer in the file, because the mistake may be in one of them.
fn naming_kept(failure: Failure, kept: &[String]) -> Failure {
    if kept.is_empty() || !is_mistake(&failure) {
        return failure;
    }
    Failure::Usage(format!("{} (without --prune, the push keeps {})", detail(&failure), kept.join(", ")))
}

/// Returns the domains that the steps remove from apps, each with the name of its app.
fn released_domains(steps: &[Step]) -> BTreeMap<String, String> {
    let mut released = BTreeMap::new();
    for Step { action, entry, .. } in steps {
        let old = match (entry.kind.id, action, &entry.live) {
            ("app", Action::Remove, Some(live)) => strings(&live.reply["custom_domains"]),
            ("domains", Action::Update | Action::Remove, Some(live)) => strings(&live.reply["domains"]),
            _ => continue,
        };
        let new = strings(entry.get("domains"));
        let lost = old.into_iter().filter(|domain| !new.contains(domain));
        released.extend(lost.map(|domain| (domain, entry.name[0].clone())));
    }
    released
}
