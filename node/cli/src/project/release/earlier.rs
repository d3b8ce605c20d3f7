//! The state of entries before a release changed them, and the plan that restores it.
//!
//! Scripts are saved as text. The files of apps and other large code are named by their version, which the service
//! keeps. Values that may be secret are replaced as in a pull.

use super::triggers;
use crate::failure::Failure;
use crate::function::text;
use crate::project::api::{Api, detail, items, strings};
use crate::project::file::dotted;
use crate::project::installation::{self, Inside};
use crate::project::kinds::{ALL, Entry, Live, Name, declared, functions};
use crate::project::migrations::Migration;
use crate::project::notes::Note;
use crate::project::plan::{Action, Plan, Planner, Step, is_mistake};
use crate::project::{Object, Result, diff, migrations, pull};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// A longer script of a function is restored from its version.
const SOURCE_BYTES_MAX: usize = 256 << 10;
const PREFIXES: &str = "prefixes";

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Earlier {
    entries: Vec<Saved>,
    /// The names of the release's migrations.
    pub migrations: Vec<String>,
    /// Whether the project had pushed nothing before.
    pub is_first: bool,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Saved {
    kind: String,
    name: Name,
    /// The entry as the service returned it, or `None` if it did not exist.
    value: Option<Object>,
    /// The private keys with their real values. They are known only to the command that read them.
    #[serde(skip)]
    private: Object,
    /// The keys that have a placeholder in `value`.
    hidden: Vec<String>,
    version: Value,
    /// The entry's note, without the token of an app's pages.
    note: Option<Note>,
    /// The prefixes of the rules for files that the release claims.
    prefixes: Vec<String>,
    /// The version of the state of a class of actors.
    state_version: Option<u64>,
    /// How many records of each table did not fit.
    misfits: BTreeMap<String, u64>,
    /// The fields of each table that are declared as dropped, before or in the release.
    dropped: BTreeMap<String, Vec<String>>,
    /// The state inside an installation.
    #[serde(skip_serializing_if = "Option::is_none")]
    inner: Option<Earlier>,
    /// The [`installation::contents`] of one that the release removes.
    #[serde(skip_serializing_if = "Option::is_none")]
    contents: Option<String>,
}

/// Returns how many records of each table of a database do not fit, or have not been checked yet.
pub fn misfits(live: &Live) -> BTreeMap<String, u64> {
    let count = |table: &Value, field| text(table, field).parse::<u64>().unwrap_or_default();
    let tables = items(&live.reply["states"]).filter(|table| table["in_schema"] == true);
    tables.map(|it| (text(it, "name"), count(it, "misfit_count") + count(it, "unchecked"))).collect()
}

fn prefixes(note: &Note) -> Vec<String> {
    note.memo.get(PREFIXES).map(strings).unwrap_or_default()
}

impl Earlier {
    fn find(&self, entry: &Entry) -> Option<&Saved> {
        self.entries.iter().find(|saved| saved.kind == entry.kind.id && saved.name == entry.name)
    }

    /// Saves the entry that a step changes, unless an older state of it is known.
    pub fn add(&mut self, step: &Step) {
        self.keep(Saved::of(step));
    }

    fn keep(&mut self, new: Saved) {
        match self.entries.iter_mut().find(|old| old.kind == new.kind && old.name == new.name) {
            Some(old) => {
                old.dropped = new.dropped;
                old.inner.iter_mut().zip(new.inner).for_each(|(old, new)| old.absorb(new));
            }
            None => self.entries.push(new),
        }
    }

    pub fn add_migrations(&mut self, migrations: &[Migration]) {
        self.migrations.retain(|name| migrations.iter().all(|migration| migration.name() != name));
        self.migrations.extend(migrations.iter().map(|migration| migration.name().to_string()));
    }

    pub fn add_inner_migrations(&mut self, installation: &str, migrations: &[Migration]) {
        let named = self.entries.iter_mut().filter(|saved| saved.name == [installation]);
        named.filter_map(|saved| saved.inner.as_mut()).for_each(|inner| inner.add_migrations(migrations));
    }

    pub fn inside(&self, installation: &Entry) -> Option<&Earlier> {
        self.find(installation)?.inner.as_ref()
    }

    /// Adds what a later, unfinished release has saved.
    pub fn absorb(&mut self, later: Earlier) {
        later.entries.into_iter().for_each(|saved| self.keep(saved));
        self.migrations.extend(later.migrations);
        self.is_first |= later.is_first;
    }

    /// Returns whether a table of a database has more records that do not fit than it had before.
    pub fn has_more_misfits(&self, database: &Entry, counts: &BTreeMap<String, u64>) -> bool {
        let before = |table: &String| self.find(database).and_then(|saved| saved.misfits.get(table).copied());
        counts.iter().any(|(table, count)| *count > before(table).unwrap_or_default())
    }

    /// Returns why the earlier code of a class could not serve its actors, if that is so.
    pub fn newer_state(&self, class: &Entry) -> Option<String> {
        let (old, new) = (self.find(class)?.state_version?, class.live.as_ref()?.reply["state_version"].as_u64()?);
        (new > old).then(|| format!("its actors may have state of version {new}, which version {old} cannot read"))
    }

    /// Describes the values that the release's migrations have changed in place, which the earlier code would misread.
    pub fn changes_in_place(&self, api: &Api, project: &str) -> Result<Vec<String>> {
        let mut found = vec![];
        if self.migrations.is_empty() {
            return Ok(found);
        }
        for table in migrations::held(api, project)? {
            found.push(format!("an unfinished migration has changed values of {table} in place"));
        }
        for name in migrations::in_place(api, project)?.iter().filter(|name| self.migrations.contains(name)) {
            found.push(format!("the migration {name} has changed values in place"));
        }
        Ok(found)
    }

    /// Describes a field that the release has dropped, if it has finished. A later one may have removed the declaration.
    pub fn dropped_field(&self) -> Option<String> {
        let describe = |saved: &Saved, (name, fields): (&String, &Vec<String>)| {
            let before = saved.value.as_ref()?.get("tables")?.get(name)?;
            let field = fields.iter().find(|field| !declared::is_dropped(before, field))?;
            Some(format!("{}/{name}: the field {field} has been dropped, and its data is gone", saved.name[0]))
        };
        self.entries.iter().find_map(|saved| match &saved.inner {
            Some(inner) => inner.dropped_field().map(|why| format!("services.{}: {why}", saved.name[0])),
            None => saved.dropped.iter().find_map(|table| describe(saved, table)),
        })
    }

    /// Returns an entry as it was.
    pub fn value(&self, entry: &Entry) -> Option<&Object> {
        self.find(entry)?.value.as_ref()
    }

    /// Returns the steps that restore the entries. Those that cannot be restored are the plan's mistakes.
    pub fn plan(&self, planner: &Planner, project: &str) -> Result<Plan> {
        let (api, mut plan) = (planner.context.api, Plan { project: project.into(), ..Plan::default() });
        let notes = Note::all(api)?;
        for kind in ALL {
            for saved in self.entries.iter().filter(|saved| saved.kind == kind.id) {
                let (name, live) = (saved.name.clone(), kind.read_one(api, &saved.name)?);
                let about = || notes.iter().filter(|note| note.kind == kind.id && note.name == saved.name);
                let stored = about().find(|note| note.project == project).cloned();
                let new = Note { project: project.into(), kind: kind.id.into(), name: name.clone(), ..Note::default() };
                let note = stored.clone().unwrap_or(new);
                let mut step = Step::new(Entry { live, note, ..Entry::new(kind, name, Object::new()) }, stored);
                let planned = match &saved.value {
                    Some(value) if step.entry.is_installation() => saved.reinstall(planner, &mut step, value),
                    Some(value) => saved.restore(planner, &mut step, value),
                    None => {
                        let other = about().find(|it| it.project != project && !it.is_only_found);
                        planner.plan_removal(&mut step, other).and_then(|()| stop_new_work(planner, &mut step))
                    }
                };
                match planned.and_then(|()| planner.check_token(kind, step.action)) {
                    Ok(()) if step.action == Action::Leave => {}
                    Ok(()) => plan.steps.push(step),
                    Err(why) if is_mistake(&why) => {
                        plan.mistakes.push(format!("{}: {}", dotted(&step.entry.path), detail(&why)));
                    }
                    Err(why) => return Err(why),
                }
            }
        }
        plan.share_released_domains();
        Ok(plan)
    }
}

/// Takes the triggers from a new workflow that must stay for its runs, because the restored code does their work again.
fn stop_new_work(planner: &Planner, step: &mut Step) -> Result<()> {
    let has = |key: &str| step.action == Action::Keep && triggers::named(step.entry.old(key)).is_some();
    if has("webhook_url") {
        step.entry.warnings.push("it is in use, so it stays, and its webhook still gets new events".into());
    } else if triggers::KEYS.into_iter().any(has) {
        let mut saved = Saved { version: Value::Null, ..Saved::of(step) };
        let mut value = saved.value.take().unwrap_or_default();
        value.extend(triggers::KEYS.map(|key| (key.into(), "".into())));
        // The entry no longer matches the file that it was pushed from.
        saved.note.get_or_insert_default().inputs.clear();
        saved.restore(planner, step, &value)?;
        step.entry.warnings.push("it stays for its unfinished runs, but no topic or schedule starts new ones".into());
    }
    Ok(())
}

impl Saved {
    fn of(step: &Step) -> Saved {
        let (entry, kind) = (&step.entry, step.entry.kind);
        let inner = entry.is_installation().then(|| Earlier {
            entries: step.inner.iter().filter(|inner| inner.is_change()).map(Saved::of).collect(),
            ..Earlier::default()
        });
        let absent = Saved { kind: kind.id.into(), name: entry.name.clone(), inner, ..Saved::default() };
        // An unfinished installation has never answered a call.
        let live = entry.live.as_ref().filter(|live| !entry.is_installation() || live.problem.is_none());
        let Some(live) = live else { return absent };
        let (mut value, mut private, mut note) = (live.value.clone(), live.value.clone(), step.stored.clone());
        let hidden = pull::hide(kind, &kind.path_of(&entry.name), &mut value, live, note.as_ref());
        private.retain(|key, _| kind.private.contains(&key.as_str()));
        if kind.id == "function" && entry.old("source").as_str().is_some_and(|it| it.len() > SOURCE_BYTES_MAX) {
            value.shift_remove("source");
        }
        if let Some(note) = &mut note {
            note.memo.retain(|key, _| key == PREFIXES);
            if note.seen != live.digest() {
                (note.is_applied, note.inputs) = (false, String::new());
            }
        }
        let mut dropped = BTreeMap::<String, Vec<String>>::new();
        for (name, table) in
            [&live.value, &entry.canonical].iter().filter_map(|it| it.get("tables")?.as_object()).flatten()
        {
            dropped.entry(name.clone()).or_default().extend(strings(&table["dropped"]));
        }
        Saved {
            value: Some(value),
            private,
            hidden,
            version: live.version.clone(),
            note,
            prefixes: prefixes(&entry.note),
            state_version: live.reply["state_version"].as_u64().filter(|_| kind.id == "actor"),
            misfits: misfits(live),
            dropped,
            contents: Some(step.inputs.clone()).filter(|digest| entry.is_installation() && !digest.is_empty()),
            ..absent
        }
    }

    /// Makes `step` restore an installation that existed.
    fn reinstall(&self, planner: &Planner, step: &mut Step, value: &Object) -> Result<()> {
        let (note, earlier) = (self.note.clone().unwrap_or_default(), self.inner.clone().unwrap_or_default());
        let inside = Inside::open(planner, &self.name[0], &note.declared)?;
        if inside.stored.as_ref().is_none_or(|stored| stored.version != self.version) {
            return Err(Failure::Run("it has been erased since. Push the earlier commit instead".into()));
        }
        if let Some(contents) = self.contents.as_ref().filter(|_| earlier.entries.is_empty())
            && *contents != installation::contents(planner.context.api, &self.name[0])?
        {
            return Err(Failure::Run("it has had another version since. Push the earlier commit instead".into()));
        }
        let plan = earlier.plan(&inside.planner(planner.context), installation::PROJECT)?;
        if !plan.mistakes.is_empty() {
            return Err(Failure::Run(plan.mistakes.join("; ")));
        }
        installation::nest(step, plan.steps);
        let entry = &mut step.entry;
        (entry.value, entry.canonical) = (value.clone(), value.clone());
        entry
            .warnings
            .extend(earlier.migrations.iter().map(|name| format!("what the migration {name} has written stays")));
        step.details = entry.live.iter().flat_map(|live| diff::lines(&live.value, value, &|_| false)).collect();
        step.action = if entry.live.is_some() { Action::Update } else { Action::Create };
        (step.declared, step.undone_migrations) = (note.declared, earlier.migrations);
        Ok(())
    }

    /// Makes `step` restore an entry that existed.
    fn restore(&self, planner: &Planner, step: &mut Step, value: &Object) -> Result<()> {
        let (kind, entry) = (step.entry.kind, &mut step.entry);
        if kind.has_code {
            functions::until_deployed(planner.context.api, entry)?;
        }
        let live = entry.live.clone().unwrap_or_default();
        // Version 0 is code that has never been deployed successfully.
        if kind.has_code && (live.version == self.version || self.version[1] == 0) {
            return Ok(());
        }
        let note = self.note.clone().unwrap_or(Note { is_only_found: true, ..Note::default() });
        entry.value = value.clone().into_iter().chain(self.private.clone()).collect();
        let has_source = entry.get("source").as_str().is_some_and(|source| !source.is_empty());
        match kind.id {
            "database" => declared::revert(&mut entry.value, &live.value).map_err(Failure::Run)?,
            "files" | "images" => {
                let own = [prefixes(&note), prefixes(&entry.note), self.prefixes.clone()].concat();
                entry.value.retain(|prefix, _| own.contains(prefix));
                entry.value.extend(live.value.clone().into_iter().filter(|(prefix, _)| !own.contains(prefix)));
                entry.note.memo.clone_from(&note.memo);
            }
            "app" | "function" if !has_source || !self.hidden.is_empty() => {
                entry.version = self.kept_version(planner.context.api, entry)?;
            }
            _ => {}
        }
        let mut missing = None;
        if entry.version.is_none() {
            if kind.has_code && !has_source {
                let why = "the cluster no longer has its earlier code. Push the earlier commit instead";
                return Err(Failure::Run(why.into()));
            }
            missing = planner.resolve_secrets(entry)?.1;
            if self.private.is_empty() && !self.hidden.is_empty() {
                let keys = self.hidden.join(", ");
                entry.warnings.push(format!("these values may be secret, so they were not saved: {keys}"));
            }
        }
        entry.canonical = entry.value.clone();
        entry.canonical.retain(|key, _| !kind.unreadable.contains(&key.as_str()));
        step.details =
            diff::lines(&live.value, &entry.canonical, &|key| key == "source" || kind.private.contains(&key));
        step.details.extend(entry.version.map(|version| format!("version: {} -> {version}", live.version[1])));
        if step.details.is_empty() && entry.note.declared == note.declared {
            return Ok(());
        }
        step.action = if entry.live.is_some() { Action::Update } else { Action::Create };
        step.details.retain(|_| entry.live.is_some());
        // The next push deploys an app again, which renews the copy of its files that a pull reads.
        step.inputs = if kind.id == "app" { String::new() } else { note.inputs.clone() };
        (step.declared, step.restored) = (note.declared.clone(), Some(note));
        missing.map_or(Ok(()), Err)
    }

    /// Returns the number of the saved version, if the service still has it.
    fn kept_version(&self, api: &Api, entry: &Entry) -> Result<Option<u64>> {
        if entry.live.as_ref().is_none_or(|live| live.version[0] != self.version[0]) {
            return Ok(None);
        }
        let kept = api.call(&format!("{}.Versions", entry.kind.service()), json!({ "name": entry.name[0] }))?;
        Ok(self.version[1].as_u64().filter(|number| items(&kept["versions"]).any(|it| it["version"] == *number)))
    }
}
