//! The files in `migrations`, which run once each in the order of their numbers.
//!
//! A migration is a [`script`] that makes calls, or a [`conversion`] with a function of one record. [`pending()`] finds
//! those that have not finished, and the [`runner`] runs them.

mod conversion;
mod converter;
mod databases;
mod heartbeat;
mod pending;
mod restored;
mod runner;
mod script;

pub use converter::{Converter, take_list};
pub use pending::pending;
pub use restored::lost;
pub use runner::Runner;

use super::api::{Api, detail};
use super::kinds::databases::normal;
use super::kinds::declared;
use super::notes::{self, digest};
use super::plan::Planner;
use super::{Object, Result};
use crate::failure::Failure;
use converter::LazyEngine;
use databases::{Database, database_of};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use service_support_guest::engine::Language;
use std::collections::BTreeSet;
use std::path::Path;

const FOLDER: &str = "migrations";
const EXTENSIONS: [&str; 4] = ["js", "mjs", "ts", "mts"];
const FUNCTION_PREFIX: &str = "commons-migration-";
const ENTRYPOINT: &str = "commonsMigration";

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
    /// Whether the note was copied from an earlier name of the project, so that its time is not that of the migration.
    /// Notes of 0.1.3 lack this.
    is_inherited: bool,
    /// The fields of its table that were backfilled before a conversion. Notes of 0.1.3 lack them.
    backfills: Option<Vec<String>>,
}

impl Progress {
    fn key(&self) -> String {
        notes::key(FOLDER, &json!([self.project, self.name]))
    }

    /// Returns the name under which a database knows the migration.
    fn full_name(&self) -> String {
        format!("{}/{}", self.project, self.name)
    }

    /// Returns the fields that name a conversion in a request to `db`.
    fn address(&self) -> Value {
        json!({ "table": self.table, "name": self.full_name() })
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
    /// Whether it had finished before a [restore](restored) undid it.
    is_repeated: bool,
    /// The project's databases, each of which records a script.
    databases: Vec<String>,
    /// The fields whose backfills must wait for a repeated conversion, because they were declared after it.
    later_backfills: Vec<String>,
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

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

fn conversion_scopes() -> [String; 3] {
    ["db:Convert", "db:ReadConversion", "secret:Set"].map(String::from)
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
    let (own, mut tables) = (notes_in_place(api, project)?, BTreeSet::new());
    // A repetition runs under its finished note, which may have an earlier name of the project.
    let is_own = |note: &Progress| {
        let is_same = |it: &Progress| it.name == note.name && it.table == note.table;
        own.iter().any(|it| is_same(it) && (note.is_done || note.project == project))
    };
    for (note, _) in notes::load::<Progress>(api, FOLDER)?.into_iter().filter(|(note, _)| is_own(note)) {
        match restored::state(api, &note) {
            // Only a project with an unfinished note needs the scope to read conversions.
            Err(Failure::Call(client::Error::Answered(error))) if note.is_done && error.code == 403 => {}
            state => tables.extend((state?.as_deref() == Some("running")).then_some(note.table)),
        }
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

/// Returns the definition of a database without the backfills that must wait for one of the `pending` migrations.
pub fn without_later_backfills(database: &str, wanted: &Object, pending: &[Migration]) -> Object {
    let mut wanted = wanted.clone();
    for (name, table) in wanted.get_mut("tables").and_then(Value::as_object_mut).into_iter().flatten() {
        let path = format!("{}/{}", normal(database), normal(name));
        for migration in pending.iter().filter(|migration| migration.converts(&path)) {
            declared::remove_backfills(table, &migration.later_backfills);
        }
    }
    wanted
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
            planner.need(&conversion_scopes())?;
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

    /// Notes the backfills that precede a new conversion, or finds those that must follow a repeated one.
    fn order_backfills(&mut self, databases: &[Database]) {
        let table = &self.progress.table;
        let Some(database) = databases.iter().find(|database| database.name == database_of(table)) else { return };
        if self.is_repeated {
            self.later_backfills = database.later_backfills(&self.progress);
        } else {
            self.progress.backfills = Some(database.backfills(table));
        }
    }

    pub fn delays_backfills(&self) -> bool {
        !self.later_backfills.is_empty()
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
