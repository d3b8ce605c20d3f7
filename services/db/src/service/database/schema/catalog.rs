//! The stored schema of a database, and how calls find their tables in it.

use super::{Schema, TableSchema};
use crate::api::inner::*;
use crate::api::*;
use crate::service::table::kind::is_name;
use lru::LruCache;
use sdk::prelude::*;
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::cell::RefCell;
use std::num::NonZeroUsize;
use std::rc::Rc;
use wire::error::reasons::STORAGE;

/// The SHA-256 of [`SCHEMA`]. A database exists if it has this row.
pub static DATABASE: Row<[u8; 32]> = Row::new("database");
/// The [`Source`](super::Source) as JSON.
pub static SCHEMA: Row<String> = Row::new("schema").large();
/// This row exists while the database's rows are being imported.
pub static RESTORE: Row<()> = Row::new("restore");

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

pub fn check_open(rows: &impl Read) -> Result<()> {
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
    check_in_database(table)?;
    load(rows)
}

pub fn check_in_database(table: &str) -> Result<()> {
    if !table.contains('/') {
        return Err(BAD_TABLE.because(format!("table {table} is not in a database: give a name like shop/orders")));
    }
    Ok(())
}

/// Returns the indexes that a table's definition lists, as they are written.
pub fn listed_indexes(schema: &Schema, table: &TableSchema) -> Vec<Value> {
    schema.source.tables[&table.name]["indexes"].as_array().cloned().unwrap_or_default()
}
