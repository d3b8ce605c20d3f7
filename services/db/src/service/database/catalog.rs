//! Stores the schema of a database, and brings its tables in line with it.

use super::schema::{Schema, Source, TableSchema, bad};
use super::{alteration, deletion, marks, misfits, review};
use crate::api::{inner::*, *};
use crate::service::index::{FieldIndex, State, replacement};
use crate::service::table::head::TableState;
use crate::service::table::kind::is_name;
use crate::service::table::part::{self, PART, Part};
use crate::service::table::rules::{RULES, StoredRules};
use lru::LruCache;
use sdk::prelude::*;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use std::cell::RefCell;
use std::num::NonZeroUsize;
use std::rc::Rc;
use wire::error::reasons::STORAGE;

/// The SHA-256 of [`SCHEMA`]. A database exists if it has this row.
pub static DATABASE: Row<[u8; 32]> = Row::new("database");
/// The [`Source`] as JSON.
pub static SCHEMA: Row<String> = Row::new("schema").large();
/// This row exists while the database's rows are being imported.
pub static RESTORE: Row<()> = Row::new("restore");
/// A random number that is stored with each table, and distinguishes it from earlier tables of the same name.
pub static INCARNATION: Row<u64> = Row::new("incarnation");

/// The maximum length of a table's full name, which includes the name of its database.
const NAME_BYTES_MAX: usize = 64;
const SCHEMAS_CACHED: NonZeroUsize = NonZeroUsize::new(32).unwrap();

thread_local! {
    /// A cache of parsed schemas, keyed by the digest of their text. A parsed schema depends only on its text, so
    /// accounts can share the entries.
    static PARSED: RefCell<LruCache<[u8; 32], Rc<Schema>>> = RefCell::new(LruCache::new(SCHEMAS_CACHED));
}

/// Returns the name of the database that `rows` belong to.
pub fn name(rows: &impl Read) -> &str {
    rows.key().trim_end_matches('/')
}

/// Returns the schema, if the database exists, even during a restore.
pub fn stored(rows: &impl Read) -> Result<Option<Rc<Schema>>> {
    let own = rows.read_section("");
    let Some(digest) = own.get(&DATABASE)? else { return Ok(None) };
    if let Some(schema) = PARSED.with_borrow_mut(|parsed| parsed.get(&digest).cloned()) {
        return Ok(Some(schema));
    }
    let text = own.get_or_default(&SCHEMA)?;
    let broken = |why: String| STORAGE.refuse(format!("the stored schema cannot be used: {why}"));
    let source = serde_json::from_str(&text).map_err(|why| broken(why.to_string()))?;
    let schema = Rc::new(Schema::parse(source).map_err(|error| broken(error.detail))?);
    // A digest that was imported from a backup may not match the text, so the cache key is computed from the text.
    PARSED.with_borrow_mut(|parsed| parsed.put(Sha256::digest(&text).into(), schema.clone()));
    Ok(Some(schema))
}

fn check_open(rows: &impl Read) -> Result<()> {
    match rows.read_section("").get(&RESTORE)? {
        // This is not stored under the request id, so that a retry runs once the restore has finished.
        Some(()) => Err(RESTORING.refuse(format!("database {} is being restored", name(rows)))),
        None => Ok(()),
    }
}

pub fn no_database(rows: &impl Read) -> Error {
    NO_DATABASE.because(format!("database {} not found: create it with SetSchema", name(rows)))
}

/// Returns the schema of a database that exists and is open to calls.
pub fn load(rows: &impl Read) -> Result<Rc<Schema>> {
    check_open(rows)?;
    stored(rows)?.ok_or_else(|| no_database(rows))
}

/// Returns the normalised name of a table within its database. `given` may start with the database's name.
pub fn table_name(rows: &impl Read, given: &str) -> Result<String> {
    let name = normalized(given);
    let name = name.strip_prefix(rows.key()).unwrap_or(&name);
    if !is_name(name) || !rows.key().ends_with('/') {
        return Err(BAD_TABLE.because(format!("table name {given} is invalid: name a table of the database")));
    }
    Ok(name.into())
}

/// Returns the name of a table that exists, even if the current schema no longer lists it.
pub fn existing(rows: &impl Read, schema: &Schema, given: &str) -> Result<String> {
    let table = table_name(rows, given)?;
    if !schema.tables.contains_key(&table) && !schema.source.left_out.contains(&table) {
        return Err(NO_TABLE.because(format!("table {}{table} not found: add it with SetSchema", rows.key())));
    }
    Ok(table)
}

/// Returns a table that the schema names.
pub fn defined<'a>(rows: &impl Read, schema: &'a Schema, given: &str) -> Result<&'a TableSchema> {
    let table = existing(rows, schema, given)?;
    let left_out = || NO_TABLE.because(format!("table {}{table} is left out of the schema", rows.key()));
    schema.tables.get(&table).ok_or_else(left_out)
}

/// Like [`load`], for a public request that names a table. It fails if the table is standalone.
pub fn load_for(rows: &impl Read, table: &str) -> Result<Rc<Schema>> {
    if !table.contains('/') {
        return Err(BAD_TABLE.because(format!("table {table} is not in a database: give a name like shop/orders")));
    }
    load(rows)
}

pub fn check_table_name(rows: &impl Read, name: &str) -> Result<()> {
    if is_name(name) && rows.key().len() + name.len() <= NAME_BYTES_MAX {
        return Ok(());
    }
    let why = format!("must consist of letters, digits, _ and -, and fit {NAME_BYTES_MAX} bytes");
    Err(bad(&format!("tables.{name}"), format!("the name {why} together with the database's name")))
}

pub fn set_schema(tx: &mut Tx, req: SetSchemaRequest) -> Result<SetSchemaResponse> {
    if !is_name(&req.database) {
        return Err(bad("database", "the name must consist of letters, digits, _ and -"));
    }
    check_open(tx)?;
    let mut tables = Map::new();
    for (name, definition) in req.tables.0 {
        check_table_name(tx, &name)?;
        if tables.insert(normalized(&name), definition).is_some() {
            return Err(bad(&format!("tables.{name}"), "another table has this name, apart from case and hyphens"));
        }
    }
    let old = stored(tx)?;
    let earlier = old.iter().flat_map(|old| old.names());
    let left_out = earlier.filter(|name| !tables.contains_key(*name)).map(String::from).collect();
    replace(
        tx,
        old.as_deref(),
        Source { lookups: req.lookups.0, tables, left_out, strict: req.strict, ..Default::default() },
    )
}

pub fn edit_table(tx: &mut Tx, req: EditTableRequest) -> Result<SetSchemaResponse> {
    let old = load(tx)?;
    let (table, mut source) = (defined(tx, &old, &req.table)?, old.source.clone());
    for (key, part) in req.parts.0 {
        source.tables[&table.name][key] = part;
    }
    let mut reply = replace(tx, Some(&old), source)?;
    let new = load(tx)?;
    reply.warnings = review::of_rules(&new, defined(tx, &new, &req.table)?)?;
    Ok(reply)
}

/// Makes `source` the schema. If the schema is unchanged, this only restarts the builds of failed indexes, and the
/// checks of tables whose records have been repaired.
pub fn replace(tx: &mut Tx, old: Option<&Schema>, source: Source) -> Result<SetSchemaResponse> {
    if serde_json::to_string(&source).map_err(|why| bad("tables", why))?.len() > SCHEMA_BYTES_MAX {
        return Err(bad("tables", format!("a schema has at most {SCHEMA_BYTES_MAX} bytes")));
    }
    let mut schema = Schema::parse(source)?;
    alteration::retire_names(old, &mut schema)?;
    let text = serde_json::to_string(&schema.source).map_err(|why| bad("tables", why))?;
    let changed = old.is_none_or(|old| old.source != schema.source);
    if changed {
        schema.compile()?;
        old.map_or(Ok(()), |old| marks::check_schema(tx, old, &schema))?;
        old.map_or(Ok(()), |old| deletion::check_schema(tx, old, &schema))?;
        tx.put(&DATABASE, &Sha256::digest(&text).into())?;
        tx.put(&SCHEMA, &text)?;
    }
    let (mut ready, mut warnings) = (true, [review::check(tx, old, &schema)?, schema.warnings.clone()].concat());
    for table in schema.tables.values() {
        let is_upgraded = changed && alteration::apply(tx, old, &schema, table)?;
        let mut section = tx.section(&table.name);
        for index in Part::load(&section)?.indexes {
            if let State::Failed(why) = index.state
                && table.indexes.contains(&(index.field, true))
            {
                let advice = "Correct the records, and send the schema again";
                warnings
                    .push(format!("tables.{}.indexes: a unique index is not enforced: {why}. {advice}", table.name));
            }
        }
        let before = old.and_then(|old| old.tables.get(&table.name));
        if !table.topic.is_empty() && before.is_none_or(|before| before.topic != table.topic) {
            warnings.push(format!(
                "tables.{}.topic: whoever may write to the table now publishes to {:?}, even without the scope event",
                table.name, table.topic
            ));
        }
        align(&mut section, before, table, is_upgraded)?;
        ready &= is_ready(&section)?;
        // This does not affect `ready`, because a caller may repeat the call until that is true.
        misfits::recount(&mut section, table)?;
    }
    Ok(SetSchemaResponse { changed, ready, warnings })
}

/// Updates a table's stored rules, indexes and other state to match its definition in the schema.
fn align(tx: &mut Tx, old: Option<&TableSchema>, table: &TableSchema, is_upgraded: bool) -> Result<()> {
    if tx.get(&INCARNATION)?.is_none() {
        let incarnation = tx.random();
        tx.put(&INCARNATION, &incarnation)?;
    }
    // The rules that are enforced come from the schema. This copy is what `ReadRules` returns, and a read rule in it
    // makes the table keep a history of replaced records for watchers.
    if tx.get_or_default(&RULES)?.rules != table.rules {
        tx.put(&RULES, &StoredRules { rules: table.rules.clone(), read_since: 0 })?;
    }
    let mut state = TableState::load(tx)?;
    let before = old.iter().flat_map(|old| &old.indexes);
    let before: Vec<_> = before.map(|(name, unique)| (table.declared.keys(name), *unique)).collect();
    replacement::reconcile(tx, &mut state.own.indexes, &before, &table.indexes, &mut state.head.indexes_made)?;
    if let Some(outdated) = state.own.search_index().filter(|index| index.field != table.search) {
        state.own.drop_index(tx, outdated.number)?;
    }
    if !table.search.is_empty() && state.own.search_index().is_none() {
        state.head.indexes_made += 1;
        let mut search = FieldIndex::new(state.head.indexes_made, table.search.clone());
        match state.own.count {
            0 => search.build(tx)?,
            _ => tx.set_timer("build", tx.now(), BuildRequest { part: format!("{}{}", tx.key(), table.name) })?,
        }
        state.own.indexes.push(search);
    }
    if is_upgraded || old.is_none_or(|old| old.json_schema != table.json_schema || old.references != table.references) {
        misfits::start(tx, table, &state)?;
    }
    state.save(tx).map(|_| ())
}

/// Continues the builds of a table's indexes. In a database, it then removes the indexes that they have replaced.
pub fn build_indexes(tx: &mut Tx, req: BuildRequest) -> Result<Done> {
    part::build_indexes(tx, req)?;
    let schema = if check_open(tx).is_ok() { stored(tx)? } else { None };
    match schema.as_ref().and_then(|schema| schema.tables.get(tx.section_name())) {
        Some(table) => retire_indexes(tx, table).map(|()| Done {}),
        None => Ok(Done {}),
    }
}

pub fn retire_indexes(tx: &mut Tx, table: &TableSchema) -> Result<()> {
    let mut part = Part::load(tx)?;
    let count = part.indexes.len();
    replacement::retire(tx, &mut part.indexes, &table.indexes)?;
    if part.indexes.len() < count { tx.put(&PART, &part) } else { Ok(()) }
}

/// Returns whether the indexes of the table in this section are built and its records are checked.
pub fn is_ready(rows: &impl Read) -> Result<bool> {
    let is_built = Part::load(rows)?.indexes.iter().all(|index| index.state == State::Ready);
    Ok(is_built && rows.get_or_default(&misfits::PROGRESS)?.unchecked == 0)
}

/// Returns the indexes that a table's definition lists, as they are written.
pub fn listed_indexes(schema: &Schema, table: &TableSchema) -> Vec<Value> {
    schema.source.tables[&table.name]["indexes"].as_array().cloned().unwrap_or_default()
}
