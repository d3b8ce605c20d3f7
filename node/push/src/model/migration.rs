//! The files in `migrations`, which run once each in the order of their numbers.
//!
//! A migration is a *script* that makes calls, or a *conversion* with a function of one record.

use super::database::Database;
use super::json_schema;
use super::kind::normal;
use super::notes::{Stored, digest};
use super::spec::Code;
use crate::document::{Object, to_json};
use crate::error::Result;
use guest::engine::Language;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::path::{Path, PathBuf};

pub const FOLDER: &str = "migrations";
const EXTENSIONS: [&str; 4] = ["js", "mjs", "ts", "mts"];
const FUNCTION_PREFIX: &str = "commons-migration-";
pub const ENTRYPOINT: &str = "commonsMigration";
pub const WRITTEN_SINCE: &str = "its table has been written since the restore, and it would convert those values too";

#[derive(Clone)]
pub struct MigrationFile {
    pub path: PathBuf,
    /// The file's name without its extension.
    pub name: String,
    /// The digest of its text, or why it cannot be read.
    pub digest: Result<String, String>,
}

impl MigrationFile {
    /// Returns whether a note is about a file with the same number and text.
    pub fn is_copy_of(&self, note: &Progress) -> bool {
        number(&self.name) == number(&note.name) && self.digest.as_ref() == Ok(&note.digest)
    }

    pub fn is_same(&self, note: &Progress) -> bool {
        self.name == note.name || self.is_copy_of(note)
    }
}

#[derive(Clone)]
pub enum MigrationCode {
    /// The private function that runs the script.
    Script(Box<Code>),
    Conversion(Converter),
}

/// The function of a conversion.
#[derive(Clone)]
pub struct Converter {
    /// The normalised name, such as `shop/items`.
    pub table: String,
    /// The only fields that the function sets. If there are none, it changes values in place.
    pub fills: Vec<String>,
    pub source: String,
    pub language: Language,
}

impl Converter {
    pub fn holds(&self) -> bool {
        self.fills.is_empty()
    }
}

/// The *note* in which a push records the progress of one migration in the account. Later releases must be able to read
/// it.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    pub project: String,
    /// The file's name without its extension.
    pub name: String,
    /// The digest of the file.
    pub digest: String,
    pub is_done: bool,
    /// The request id of the current step, and when that step first began, in seconds.
    pub request_id: String,
    pub began: i64,
    /// What the previous step returned.
    pub resume: Value,
    /// Until this time, a push may be running the current step.
    pub leased_until: i64,
    /// The table of a conversion, which has the rest of its progress, and whether it changes values in place.
    pub table: String,
    pub is_in_place: bool,
    /// The numbers of the migrations that were just before this one in the folder. They tell a migration whose note was
    /// deleted from one that was inserted later. Notes of 0.1.2 lack them.
    pub follows: Option<Vec<u64>>,
    /// Whether the note was copied from an earlier name of the project, so that its time is not that of the migration.
    /// Notes of 0.1.3 lack this.
    pub is_inherited: bool,
    /// The fields of its table that were backfilled before a conversion. Notes of 0.1.3 lack them.
    pub backfills: Option<Vec<String>>,
    /// Whether the table is known to have begun a fill. A table keeps no trace of one that is cancelled.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_begun: bool,
    /// Whether a fill begins a [generation](super::generation). Those that ran with 0.1.4 or earlier do not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_fill_of_generation: bool,
}

impl Stored for Progress {
    const FOLDER: &'static str = FOLDER;

    fn id(&self) -> impl Serialize {
        (&self.project, &self.name)
    }
}

impl Progress {
    /// Returns the name under which a database knows the migration.
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.project, self.name)
    }

    /// Returns whether the migration's table refuses the code and pages from before it.
    pub fn begins_generation(&self) -> bool {
        self.is_in_place || self.is_fill_of_generation
    }

    pub fn address(&self) -> Address {
        Address { table: self.table.clone(), name: self.full_name() }
    }

    /// Returns the name under which a script is deployed.
    pub fn function(&self) -> String {
        format!("{FUNCTION_PREFIX}{}", &digest(to_json(&self.id()))[..16])
    }

    /// Says how to repeat a finished migration.
    pub fn advice(&self) -> String {
        format!(
            "If its records still need that migration, run `commons call secret DeleteNote --key {} --yes`, and push with --rerun",
            self.key()
        )
    }
}

/// What names a conversion in a request to `db`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Address {
    pub table: String,
    /// The empty name stands for all conversions of the table.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
pub struct ConversionStatus {
    pub state: ConversionState,
    /// Whether the scan has reached the end of the table.
    pub scanned: bool,
    pub passed: usize,
    pub total: usize,
    /// Whether it has changed a record.
    pub changed: bool,
    /// Whether its table takes no writes.
    #[serde(skip)]
    pub is_held: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ConversionState {
    /// The table has no trace of the conversion.
    #[default]
    #[serde(rename = "")]
    NotBegun,
    Running,
    Finished,
    Cancelled,
    #[serde(other)]
    Other,
}

/// What a conversion does to one record, in the form that `db.Convert` takes.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Converted {
    pub set: Object,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unset: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub puts: Vec<Put>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The filled fields that an edit of the record has not affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep: Option<Vec<String>>,
}

/// A record that a conversion creates in another table.
#[derive(Clone, Serialize, Deserialize)]
pub struct Put {
    pub table: String,
    pub record: Value,
}

/// A migration that a push must run.
pub struct Migration {
    pub path: String,
    pub progress: Progress,
    /// The version of the note, if there is one.
    pub version: Option<String>,
    /// Whether the file has changed since an earlier push began it.
    pub is_edited: bool,
    /// Whether it had finished before a restore undid it.
    pub is_repeated: bool,
    /// The project's databases, each of which records a script.
    pub databases: Vec<String>,
    /// The fields whose backfills must wait for a repeated conversion, because they were declared after it.
    pub later_backfills: Vec<String>,
    /// Whether the push sets [`Progress::has_begun`].
    pub notes_beginning: bool,
    pub code: MigrationCode,
    /// How far a conversion had come when it was planned.
    pub status: Option<ConversionStatus>,
}

#[derive(Default)]
pub struct Pending {
    pub migrations: Vec<Migration>,
    /// The notes to save for finished migrations that ran under an earlier name of the project, or have lost theirs.
    pub inherited: Vec<Progress>,
    /// The newest migration that the account has begun or run, if the folder has none with such a high number.
    pub missing: Option<String>,
    pub warnings: Vec<String>,
}

impl Migration {
    pub fn name(&self) -> &str {
        &self.progress.name
    }

    pub fn converter(&self) -> Option<&Converter> {
        if let MigrationCode::Conversion(converter) = &self.code { Some(converter) } else { None }
    }

    pub fn converts(&self, table: &str) -> bool {
        self.converter().is_some_and(|converter| converter.table == table)
    }

    pub fn delays_backfills(&self) -> bool {
        !self.later_backfills.is_empty()
    }

    /// Says what a conversion means for the running application.
    pub fn details(&self) -> Vec<String> {
        let line = |Converter { table, fills, .. }: &Converter| match fills.is_empty() {
            true => format!("changes {table} in place, so other writes to it get 503 until the switch"),
            false => format!("fills {} in {table}, so other writes to it get 503 during the switch", fills.join(", ")),
        };
        self.converter().into_iter().map(line).collect()
    }

    /// Returns whether an earlier push has left its table closed to writes.
    pub fn holds_its_table(&self) -> bool {
        self.status.is_some_and(|status| status.is_held && status.state == ConversionState::Running)
    }

    /// Returns whether an earlier version of its function may have changed records.
    pub fn has_earlier_results(&self) -> bool {
        self.is_edited && self.status.is_none_or(|status| status.changed)
    }

    /// Returns how many of the table's first records an earlier push has changed in place.
    pub fn converted(&self) -> usize {
        let status = self.status.filter(|_| self.progress.is_in_place).unwrap_or_default();
        if status.scanned { usize::MAX } else { status.passed }
    }
}

/// Returns the definition of a database without the backfills that must wait for one of the `pending` migrations.
pub fn without_later_backfills(database: &str, wanted: &Database, pending: &[Migration]) -> Database {
    let mut stage = wanted.clone();
    for (name, table) in stage.tables_mut() {
        let named = wanted.table(name);
        for migration in pending.iter().filter(|migration| migration.converts(&normal(&format!("{database}/{name}")))) {
            let is_later =
                |name: &str| migration.later_backfills.iter().any(|field| named.current(field) == named.current(name));
            table.backfill.edit().retain(|name, _| !is_later(name));
            table.backfill.omit_zero();
            if migration.delays_backfills() && table.schema.is_object() {
                table.schema.set(json_schema::normalised(&table.schema, named));
                json_schema::remove_defaults(table.schema.edit(), &is_later);
            }
        }
    }
    stage
}

pub fn has_known_extension(path: &Path) -> bool {
    EXTENSIONS.iter().any(|known| path.extension().is_some_and(|is| is == *known))
}

/// Returns whether a path in a project is that of a migration.
pub fn is_file(path: &Path) -> bool {
    path.parent() == Some(Path::new(FOLDER)) && has_known_extension(path)
}

pub fn is_function(name: &str) -> bool {
    name.starts_with(FUNCTION_PREFIX)
}

pub fn number(name: &str) -> Option<u64> {
    name.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
}

pub fn database_of(table: &str) -> &str {
    table.split('/').next().unwrap_or_default()
}

/// Returns the name of a table within its database.
pub fn name_of(table: &str) -> &str {
    table.split_once('/').unwrap_or_default().1
}

/// `service` is the name under which commands reach the account's `db`.
pub fn cancel_command(service: &str, table: &str) -> String {
    format!("commons call {service} Convert --table {table} --step cancel")
}
