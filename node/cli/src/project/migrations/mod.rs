//! The files in `migrations`, which run once each in the order of their numbers.
//!
//! A migration is a [`script`] that makes calls, or a [`conversion`] with a function of one record. This module finds
//! those that have not finished, and the [`runner`] runs them.

mod conversion;
mod converter;
mod restored;
mod runner;
mod script;

pub use converter::{Converter, take_list};
pub use restored::lost;
pub use runner::Runner;

use super::api::{Api, detail};
use super::notes::{self, digest};
use super::plan::{Planner, is_mistake};
use super::{Object, Result};
use crate::failure::Failure;
use converter::LazyEngine;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use service_support_guest::engine::Language;
use std::collections::BTreeSet;
use std::path::Path;

const FOLDER: &str = "migrations";
const EXTENSIONS: [&str; 4] = ["js", "mjs", "ts", "mts"];
const FUNCTION_PREFIX: &str = "commons-migration-";
const ENTRYPOINT: &str = "commonsMigration";
/// How long a step can be repeated safely. A request id is kept for 24 hours, and one hour is left for clock skew.
const REPEATABLE_SECS: i64 = 23 * 3600;
/// The most numbers in [`Progress::follows`], which must fit into a secret.
const FOLLOWS_MAX: usize = 200;

/// The *note* in which a push records the progress of one migration in the account. Later releases must be able to read
/// it.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    project: String,
    /// The file's name without its extension.
    name: String,
    /// The digest of the file.
    digest: String,
    is_done: bool,
    /// The request id of the current step, and when that step first began, in seconds.
    request_id: String,
    began: i64,
    /// What the previous step returned.
    resume: Value,
    /// Until this time, a push may be running the current step.
    leased_until: i64,
    /// The table of a conversion, which has the rest of its progress, and whether it changes values in place.
    table: String,
    is_in_place: bool,
    /// The numbers of the migrations that were just before this one in the folder. They tell a migration whose note was
    /// deleted from one that was inserted later. Notes of 0.1.2 lack them.
    follows: Option<Vec<u64>>,
}

impl Progress {
    fn key(&self) -> String {
        notes::key(FOLDER, &json!([self.project, self.name]))
    }

    /// Returns the fields that name a conversion in a request to `db`.
    fn address(&self) -> Value {
        json!({ "table": self.table, "name": format!("{}/{}", self.project, self.name) })
    }

    /// Returns the status of an unfinished conversion in `db`, or else null.
    fn status(&self, api: &Api) -> Result<Value> {
        if self.table.is_empty() || self.is_done {
            return Ok(Value::Null);
        }
        Ok(api.find("db.ReadConversion", self.address())?.unwrap_or_default()["status"].take())
    }

    /// Stores the note of a migration that no push is running.
    pub fn save(&self, api: &Api) -> Result<()> {
        api.call("secret.Set", json!({ "key": self.key(), "value": json!(self).to_string() })).map(drop)
    }
}

pub struct Migration {
    pub path: String,
    progress: Progress,
    /// The version of the note, or null if there is none.
    version: Value,
    /// Whether the file has changed since an earlier push began it.
    is_edited: bool,
    /// The request that deploys a script.
    request: Object,
    /// The function of a conversion.
    pub converter: Option<Converter>,
}

#[derive(Default)]
pub struct Pending {
    pub migrations: Vec<Migration>,
    /// The progress of the migrations that ran under an earlier name of the project, to be saved under its current
    /// name.
    pub inherited: Vec<Progress>,
    /// The newest migration that the account has begun or run, if the folder has none with such a high number.
    pub missing: Option<String>,
    pub mistakes: Vec<String>,
    pub warnings: Vec<String>,
}

pub fn is_function(name: &str) -> bool {
    name.starts_with(FUNCTION_PREFIX)
}

/// Returns whether a path in a project is that of a migration.
pub fn is_file(path: &Path) -> bool {
    path.parent() == Some(Path::new(FOLDER))
        && EXTENSIONS.iter().any(|known| path.extension().is_some_and(|is| is == *known))
}

fn number(name: &str) -> Option<u64> {
    name.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
}

fn digest_of(file: &Path) -> Result<String, String> {
    wire::text_file::read(file).map(|text| digest(text.replace("\r\n", "\n"))).map_err(|why| why.to_string())
}

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

/// Returns the migrations that have not finished, after checking them.
pub fn pending(planner: &Planner, project: &str, rerun: bool) -> Result<Pending> {
    let (folder, mut pending) = (planner.context.folder.join(FOLDER), Pending::default());
    let listed = match std::fs::read_dir(&folder).and_then(Iterator::collect::<std::io::Result<Vec<_>>>) {
        Err(why) if why.kind() == std::io::ErrorKind::NotFound => vec![],
        listed => listed.map_err(|why| Failure::Usage(format!("{}: {why}", folder.display())))?,
    };
    let name_of = |path: &Path| path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let mut files: Vec<_> = listed.iter().map(|file| file.path()).filter(|path| path.is_file()).collect();
    // Ignore files such as a README or an editor's backup. Keep scripts in unsupported languages, so that they are
    // reported as mistakes.
    files.retain(|path| {
        let is_script = EXTENSIONS.iter().any(|known| path.extension().is_some_and(|is| is == *known));
        let is_other_language =
            ["sql", "py", "sh", "cjs"].iter().any(|known| path.extension().is_some_and(|is| is == *known));
        (is_script || is_other_language) && !name_of(path).starts_with('.')
    });
    if !files.is_empty() {
        actors::unbuilt::check("function").map_err(|error| Failure::Run(format!("migrations: {}", error.detail)))?;
    }
    files.sort_by_key(|path| (number(&name_of(path)), path.clone()));
    let mut notes: Vec<(Progress, Value)> = notes::load(planner.context.api, FOLDER)?;
    // The project's own notes take precedence.
    notes.sort_by_key(|(old, _)| old.project != project);
    // Renaming the project must not run its migrations again. So if all migrations that ran under another project name
    // are in this folder, unchanged, that name counts as an earlier name of this project.
    let is_here = |old: &Progress| {
        let mut numbered = files.iter().filter(|file| number(&name_of(file)) == number(&old.name));
        numbered.any(|file| digest_of(file).is_ok_and(|is| is == old.digest))
    };
    let mut names: BTreeSet<&str> = notes.iter().map(|(old, _)| old.project.as_str()).collect();
    names.retain(|name| notes.iter().all(|(old, _)| old.project != *name || is_here(old)));
    names.insert(project);
    let engine = LazyEngine::new();
    for (at, file) in files.iter().enumerate() {
        let (name, path) = (name_of(file), file.display().to_string());
        let checked = match number(&name) {
            None => Err("the name must start with a number, as in 0001-add-status.js".to_string()),
            Some(_) if !EXTENSIONS.iter().any(|known| file.extension().is_some_and(|is| is == *known)) => {
                Err("a migration is a .js or .ts file".into())
            }
            same if at > 0 && number(&name_of(&files[at - 1])) == same => {
                Err("another migration has this number".into())
            }
            Some(_) => digest_of(file),
        };
        let migration = checked.map_err(Failure::Usage).and_then(|digest| {
            let earlier = files[..at].iter().rev().take(FOLLOWS_MAX);
            let follows = Some(earlier.filter_map(|file| number(&name_of(file))).collect());
            let new = Progress { project: project.into(), name, digest, follows, ..Progress::default() };
            let Some((progress, version)) = resumed(new, &notes, &names, rerun, &mut pending)? else {
                return Ok(None);
            };
            let request = planner.context.read_code(file)?.request;
            let is_edited = notes.iter().any(|(old, _)| old.key() == progress.key() && old.digest != progress.digest);
            let migration = Migration { path: path.clone(), request, progress, version, is_edited, converter: None };
            migration.checked(planner, &engine).map(Some)
        });
        match migration {
            Ok(migration) => pending.migrations.extend(migration),
            Err(failure) if is_mistake(&failure) => pending.mistakes.push(format!("{path}: {}", detail(&failure))),
            Err(failure) => return Err(failure),
        }
    }
    let newest = files.last().and_then(|file| number(&name_of(file)));
    let mut own: Vec<_> = notes.iter().map(|(old, _)| old).filter(|old| names.contains(old.project.as_str())).collect();
    own.sort_by_key(|old| number(&old.name));
    for (at, old) in own.iter().enumerate() {
        pending.warnings.extend(restored::half_converted(planner.context.api, old));
        let status = old.status(planner.context.api)?;
        let is_continued = pending.migrations.iter().any(|it| it.progress.address() == old.address());
        // A fill can go on following writes while other changes are pushed.
        let is_in_the_way = old.is_in_place || pending.migrations.iter().any(|it| it.progress.table == old.table);
        if status["state"] == "running" && is_in_the_way && !is_continued && pending.mistakes.is_empty() {
            pending.mistakes.push(format!(
                "the migration {} has begun to convert {}, but is no longer in the folder in that form. Put it back, or \
                 give it up with `{}`",
                old.name,
                old.table,
                cancel_command(planner.context.api, &old.table)
            ));
        }
        let is_given_up = old.is_in_place && is_continued && (status["state"] == "" || status["state"] == "cancelled");
        if let Some(script) = own[at..].iter().find(|later| later.table.is_empty()).filter(|_| is_given_up && !rerun) {
            pending.mistakes.push(format!(
                "the migration {} was given up after {} had begun, so it would also convert what that has written \
                 to {}. Check those records, and pass --rerun to run it anyway",
                old.name, script.name, old.table
            ));
        }
        // A conversion that failed before it changed anything has left no trace.
        if number(&old.name) > newest && status["state"] != "" {
            pending.missing = Some(old.name.clone());
        }
    }
    Ok(pending)
}

fn cancel_command(api: &Api, table: &str) -> String {
    format!("commons call {} Convert --table {table} --step cancel", api.route("db").1)
}

/// Says how to go on with a table that is held.
fn advice(api: &Api, table: &str) -> String {
    format!(
        "{table} takes no writes, because a migration has begun to change its values in place. To finish, correct the \
         cause and push again: no record is converted twice. To open the table as it is, run `{}`",
        cancel_command(api, table)
    )
}

/// Returns the notes of a project's migrations that change values in place.
fn notes_in_place(api: &Api, project: &str) -> Result<Vec<Progress>> {
    let notes = notes::load::<Progress>(api, FOLDER)?.into_iter().map(|(note, _)| note);
    Ok(notes.filter(|note| note.project == project && note.is_in_place).collect())
}

/// Returns the names of the finished migrations that have changed values in place.
pub fn in_place(api: &Api, project: &str) -> Result<Vec<String>> {
    Ok(notes_in_place(api, project)?.into_iter().filter(|note| note.is_done).map(|note| note.name).collect())
}

/// Returns the tables that unfinished migrations hold.
pub fn held(api: &Api, project: &str) -> Result<Vec<String>> {
    let mut tables = BTreeSet::new();
    for note in notes_in_place(api, project)? {
        tables.extend((note.status(api)?["state"] == "running").then_some(note.table));
    }
    Ok(tables.into_iter().collect())
}

/// Makes the fills among these migrations pending again, so that the next push converts what the old code has written.
pub fn reopen(api: &Api, project: &str, names: &[String]) -> Result<()> {
    let notes = notes::load::<Progress>(api, FOLDER)?;
    // Each goes in front of those that are running.
    for name in names.iter().rev() {
        let mut own = notes.iter().map(|(note, _)| note).filter(|note| note.project == project && note.name == *name);
        if let Some(note) = own.find(|note| !note.table.is_empty() && !note.is_in_place) {
            Progress { is_done: false, ..note.clone() }.save(api)?;
            let mut request = note.address();
            request["step"] = "reopen".into();
            api.find("db.Convert", request)?;
        }
    }
    Ok(())
}

/// Opens the held tables, and leaves their records as they are.
pub fn release_holds(api: &Api, project: &str) -> Result<()> {
    let cancel = |table| api.call("db.Convert", json!({ "table": table, "step": "cancel" })).map(drop);
    held(api, project)?.into_iter().try_for_each(cancel)
}

/// Returns the progress from which a migration must start, with the version of its stored note, or `None` if the
/// migration has already run. `names` are the names that the project has had.
fn resumed(
    new: Progress,
    notes: &[(Progress, Value)],
    names: &BTreeSet<&str>,
    rerun: bool,
    pending: &mut Pending,
) -> Result<Option<(Progress, Value)>> {
    let refuse = |why: String| Err(Failure::Usage(why));
    let is_own = |old: &Progress| names.contains(old.project.as_str());
    let is_same =
        |old: &Progress| old.name == new.name || (old.digest == new.digest && number(&old.name) == number(&new.name));
    let Some((old, version)) = notes.iter().find(|(old, _)| is_own(old) && is_same(old)) else {
        if let Some((other, _)) = notes.iter().find(|(old, _)| is_same(old)) {
            return refuse(format!(
                "the project {:?} has run {}, but its migrations differ from these, so it is unclear whether this one \
                 has run. If you have renamed that project, keep the old name, or push once with all its migrations as \
                 they were when they ran. If this is another project, rename this file and add a comment to it",
                other.project, other.name
            ));
        }
        if let Some((old, _)) = notes.iter().find(|(old, _)| is_own(old) && old.digest == new.digest) {
            return refuse(format!(
                "it has already run as {}. To run it again, change it, for example by adding a comment",
                old.name
            ));
        }
        let later =
            notes.iter().map(|(old, _)| old).filter(|old| is_own(old) && number(&old.name) >= number(&new.name));
        let too_low = |later: &Progress| format!("{} has already run, so this one needs a higher number", later.name);
        let is_inserted = |later: &Progress| {
            later.follows.as_ref().zip(number(&new.name)).is_some_and(|(follows, own)| !follows.contains(&own))
        };
        return match later.min_by_key(|old| number(&old.name)) {
            Some(later) if number(&later.name) == number(&new.name) || is_inserted(later) => refuse(too_low(later)),
            Some(later) if !rerun => {
                refuse(too_low(later) + ". If you have deleted its secret to repeat it, pass --rerun")
            }
            _ => Ok(Some((new, Value::Null))),
        };
    };
    let is_edited = old.digest != new.digest;
    if old.is_done {
        if old.project != new.project {
            let (name, earlier) = (&old.name, &old.project);
            pending
                .warnings
                .push(format!("the migration {name} ran in the project {earlier:?}, and does not run again"));
            pending.inherited.push(Progress { project: new.project, ..old.clone() });
        }
        pending.warnings.extend(
            is_edited.then(|| format!("the migration {} was edited after it ran, and does not run again", old.name)),
        );
        return Ok(None);
    }
    // A conversion goes on from its cursor, whatever has changed since.
    if !old.table.is_empty() {
        let effect =
            "any records that it has converted keep their values. Correct them in a new migration without `fills`";
        pending
            .warnings
            .extend(is_edited.then(|| format!("the migration {} was edited after it began, and {effect}", old.name)));
        return Ok(Some((Progress { digest: new.digest, ..old.clone() }, version.clone())));
    }
    // Under its own request id, a step can be repeated even while it runs.
    if rerun && old.leased_until > now() {
        return refuse(format!("another push may be running it. Try again in {} s", old.leased_until - now()));
    }
    if !rerun && (is_edited || now() - old.began > REPEATABLE_SECS) {
        let cause = if is_edited { "it has been edited since" } else { "it is too late to continue safely" };
        return refuse(format!(
            "an earlier run did not finish, and {cause}. Check what it has written, and pass --rerun to run it again"
        ));
    }
    let request_id = if rerun { String::new() } else { old.request_id.clone() };
    Ok(Some((Progress { digest: new.digest, request_id, ..old.clone() }, version.clone())))
}

/// Appends a handler to a migration. In the handler, a name such as `$migrate` stands for that export.
fn with_handler(source: &str, handler: &str) -> String {
    // A bundler may rename a function, and export it as in `migrate2 as migrate`.
    let is_letter = |letter: char| letter.is_alphanumeric() || "_$".contains(letter);
    let exports = source.rsplit_once("export {").and_then(|(_, rest)| rest.split('}').next()).unwrap_or_default();
    let mut handler = handler.to_string();
    for name in ["migrate", "convert", "table", "fills"] {
        let renamed = exports.split(',').find_map(|export| export.trim().strip_suffix(&format!(" as {name}")));
        handler = handler.replace(&format!("${name}"), renamed.filter(|it| it.chars().all(is_letter)).unwrap_or(name));
    }
    format!("{source}\n;\n{handler}")
}

impl Migration {
    /// Finds out which kind of migration this is, and checks its code and the scopes that it needs.
    fn checked(mut self, planner: &Planner, engine: &LazyEngine) -> Result<Migration> {
        let source = self.request.get("source").and_then(Value::as_str);
        let source = source.ok_or_else(|| Failure::Usage("a migration may be at most 2 MiB".into()))?;
        if source.contains("convert") {
            let language = if self.request["runtime"] == "ts" { Language::TypeScript } else { Language::JavaScript };
            self.converter = match Converter::load(source, language, engine, planner.context.api.runtime.handle()) {
                // A script does not depend on this machine's engine, and may make calls at its top level.
                Err(Failure::Run(_)) if source.contains("migrate") => None,
                loaded => loaded.map_err(|why| Failure::Usage(detail(&why)))?,
            };
        }
        self.progress.table = self.converter.as_ref().map(|it| it.table.clone()).unwrap_or_default();
        self.progress.is_in_place = self.converter.as_ref().is_some_and(Converter::holds);
        if self.converter.is_some() {
            planner.need(&["db:Convert".into(), "db:ReadConversion".into(), "secret:Set".into()])?;
            // This fails before anything is changed if the cluster is too old.
            self.progress.status(planner.context.api)?;
            return Ok(self);
        }
        let id = digest(json!([self.progress.project, self.progress.name]).to_string());
        let fields = [
            ("name", json!(format!("{FUNCTION_PREFIX}{}", &id[..16]))),
            ("source", json!(with_handler(source, include_str!("migrate.js.txt")))),
            ("entrypoint", json!(ENTRYPOINT)),
            ("private", json!(true)),
        ];
        self.request.extend(fields.map(|(key, value)| (key.to_string(), value)));
        planner.need(&["function:write".into(), "secret:Set".into()])?;
        self.deploy(planner.rehearsal).map(|()| self)
    }

    pub fn converts(&self, table: &str) -> bool {
        self.converter.as_ref().is_some_and(|converter| converter.table == table)
    }

    /// Returns whether an earlier push has left its table closed to writes.
    pub fn holds_its_table(&self, api: &Api) -> bool {
        self.progress.is_in_place && self.progress.status(api).is_ok_and(|status| status["state"] == "running")
    }

    /// Returns whether an earlier version of its function may have changed records.
    pub fn has_earlier_results(&self, api: &Api) -> bool {
        self.is_edited && !self.progress.status(api).is_ok_and(|status| status["changed"] == false)
    }

    /// Gives a script environment variables.
    pub fn set_env(&mut self, env: &Object) {
        self.request.insert("env_vars".into(), env.clone().into());
    }

    pub fn name(&self) -> &str {
        &self.progress.name
    }

    /// Says what a conversion means for the running application.
    pub fn details(&self) -> Vec<String> {
        let line = |Converter { table, fills, .. }: &Converter| match fills.is_empty() {
            true => format!("changes {table} in place, so other writes to it get 503 until the switch"),
            false => format!("fills {} in {table}, which stays online", fills.join(", ")),
        };
        self.converter.iter().map(line).collect()
    }

    /// Returns how many of the table's first records an earlier push has changed in place.
    pub fn converted(&self, api: &Api) -> Result<usize> {
        let status = if self.progress.is_in_place { self.progress.status(api)? } else { Value::Null };
        Ok(if status["scanned"] == true { usize::MAX } else { status["passed"].as_u64().unwrap_or(0) as usize })
    }

    fn mark_done(&mut self, api: &Api) -> Result<()> {
        self.progress.is_done = true;
        self.save(api)
    }

    /// Stores the note, unless another push has changed it.
    fn save(&mut self, api: &Api) -> Result<()> {
        let key = self.progress.key();
        let value = json!(self.progress).to_string();
        let request =
            json!({ "key": key, "value": value, "if_version": self.version, "if_absent": self.version.is_null() });
        let taken = || Failure::Run("another push is running it".into());
        match api.call("secret.Set", request) {
            Err(Failure::Call(client::Error::Answered(error))) if error.code == 409 => return Err(taken()),
            other => other?,
        };
        let mut stored = api.call("secret.Get", json!({ "key": key }))?;
        self.version = stored["version"].take();
        if stored["value"] == value { Ok(()) } else { Err(taken()) }
    }
}
