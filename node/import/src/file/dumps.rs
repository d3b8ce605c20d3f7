//! Recognises the dumps of other databases, which are not lists of rows, and says how to import them.

use super::FileFormat;
use super::fields::Fields;
use super::parsed::Record;
use serde_json::Value;
use service_support_common::workbook;
use std::fs::File;
use std::io::Read;
use std::path::Path;

const HEAD_BYTES: u64 = 64 << 10;
const SQLITE_MAGIC: &[u8] = b"SQLite format 3\0";

const SQLITE: &str = "this is a SQLite file. To import all its tables and PocketBase's users, name only a database: \
    `commons db import DATABASE FILE`";
const POCKETBASE: &str = "this is PocketBase's folder: run `commons db import DATABASE FOLDER/data.db`";
const SQLITE_LOG: &str = "this is SQLite's write-ahead log: import the file beside it whose name does not end in -wal";
const EACH_TABLE: &str = "save each table with `psql DATABASE -At -c 'select to_jsonb(t) from TABLE t' > TABLE.jsonl`, and import those files";
const MYSQL: &str = "this is a dump of MySQL. Load it with `mysql DATABASE < FILE`, save each table with \
    `mysql DATABASE -NBr -e \"select json_object('id', id, ...) from TABLE\" > TABLE.jsonl`, and import those files";
const SQL: &str = "this is a script of SQL. If it is for SQLite, run `sqlite3 data.db < FILE` and then \
    `commons db import DATABASE data.db`. Otherwise load it into its database, and save each table as JSON or CSV";
const MONGODB: &str = "this is a dump of MongoDB: convert it with `bsondump FILE > TABLE.jsonl`";
const FIRESTORE: &str = "this is a managed export of Firestore, which cannot be read. Use Firebase's Admin SDK to save \
    each collection as a JSON list of its documents with their ids";
const PARQUET: &str = "this is a Parquet file: save its rows as JSON or CSV";

/// The key under which Firestore's export tools put collections.
const COLLECTIONS: &str = "__collections__";
/// The filter of `jq` that turns an object of documents into rows.
pub const TO_ROWS: &str = "to_entries[] | .value + {id: .key}";

pub fn is_sqlite(path: &Path) -> bool {
    head(path).starts_with(SQLITE_MAGIC)
}

pub fn is_workbook(path: &Path) -> bool {
    let head = head(path);
    head.starts_with(workbook::MAGIC) || head.starts_with(workbook::OLD_MAGIC)
}

/// Returns the start of a regular file. Those who read the rest report why it cannot be read.
fn head(path: &Path) -> Vec<u8> {
    let mut head = vec![];
    if path.is_file() {
        let _ = File::open(path).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    }
    head
}

/// Returns the way to import a file or folder, if it is a dump.
pub fn recipe(path: &Path) -> Option<String> {
    let (head, name) = (head(path), path.file_name().unwrap_or_default().to_string_lossy());
    if head.starts_with(b"PGDMP") || head.starts_with(b"toc.dat\0") || path.join("toc.dat").exists() {
        return Some(format!("this is a dump of PostgreSQL. Load it with `pg_restore -d DATABASE FILE`, {EACH_TABLE}"));
    }
    let is_binary = head.iter().any(|byte| (1..9).contains(byte));
    let is_metadata = |name: &str| name.ends_with("export_metadata");
    let mut entries = path.read_dir().into_iter().flatten().flatten();
    let recipe = match head[..] {
        _ if head.starts_with(SQLITE_MAGIC) => SQLITE,
        _ if is_sqlite(&path.join("data.db")) => POCKETBASE,
        [0x37, 0x7f, 0x06, 0x82 | 0x83, ..] => SQLITE_LOG,
        _ if is_binary && head.starts_with(b"PAR1") => PARQUET,
        _ if is_binary && name.ends_with(".bson") => MONGODB,
        _ if is_binary && (is_metadata(&name) || (name.starts_with("output-") && !name.contains('.'))) => FIRESTORE,
        _ if entries.any(|entry| is_metadata(&entry.file_name().to_string_lossy())) => FIRESTORE,
        _ => return script_recipe(&charset::decode(&head, None).to_lowercase(), path),
    };
    Some(recipe.into())
}

/// `head` is in lower case.
fn script_recipe(head: &str, path: &Path) -> Option<String> {
    let has_banner = |name: &str| head.lines().take(5).any(|line| line.starts_with("-- ") && line.contains(name));
    if has_banner("postgresql database") {
        return Some(format!("this is a dump of PostgreSQL. Load it with `psql DATABASE -f FILE`, {EACH_TABLE}"));
    }
    if ["mysql dump", "mariadb dump", "phpmyadmin sql dump"].into_iter().any(has_banner) {
        return Some(MYSQL.into());
    }
    // A header such as `Drop type code,Rate` begins like a statement.
    if FileFormat::of(path) == Some(FileFormat::Csv) {
        return None;
    }
    let mut rest = head.trim_start();
    while let Some((_, end)) = [("--", "\n"), ("/*", "*/")].into_iter().find(|(start, _)| rest.starts_with(start)) {
        rest = rest.split_once(end)?.1.trim_start_matches(';').trim_start();
    }
    let line = rest.lines().next()?;
    let is_statement = match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["create" | "drop" | "alter", "table" | "database" | "schema" | "extension" | "type" | "view", _, ..] => true,
        ["insert", "into", _, ..] | ["begin;"] | ["begin" | "start", "transaction;"] | ["copy", .., "stdin;"] => true,
        // A header with semicolons can begin with these words too.
        ["set" | "pragma" | "use", .., last] => last.ends_with(';') && line.matches(';').count() == 1,
        _ => false,
    };
    is_statement.then(|| SQL.into())
}

/// Returns the way to get the rows out of a file's only object, unless that object is a record.
pub fn object_recipe(object: &Record, fields: &Fields) -> Option<String> {
    if let Some((name, _)) = object.iter().find(|(_, value)| value[0].is_object()) {
        return Some(format!("the file is one object, not a list: take its rows out with `jq .{name}`"));
    }
    if object.keys().any(|name| fields.find(name).is_some() || fields.renamed(name).is_some()) {
        return None;
    }
    let path = collection(object)?;
    let path = if path.is_empty() { path } else { format!("{path} | ") };
    Some(format!(
        "the file has documents keyed by their ids, as Firestore's exports do. Save each collection as rows, with \
         `jq -c '{path}{TO_ROWS}' FILE > TABLE.jsonl`. If it is one record, put it in [ ]"
    ))
}

/// Finds the first object of documents, and returns its path for `jq`.
fn collection(object: &Record) -> Option<String> {
    let has_only_objects = !object.is_empty() && object.values().all(Value::is_object);
    let inner = object.iter().filter(|(name, _)| has_only_objects || *name == COLLECTIONS).find_map(|(name, value)| {
        let path = collection(value.as_object().filter(|it| !is_document(it))?)?;
        let is_plain = name.chars().all(|letter| letter.is_alphanumeric() || "_- ".contains(letter));
        Some(format!(".\"{}\"{path}", if is_plain { name } else { "COLLECTION" }))
    });
    inner.or_else(|| has_only_objects.then(String::new))
}

fn is_document(object: &Record) -> bool {
    object.contains_key(COLLECTIONS) || object.values().any(|value| super::firebase::timestamp(value).is_some())
}
