//! Lets the requests of standalone tables work on the tables of a database.
//!
//! A request with a slash in its table's id arrives at the database's entity. It then runs on that table's section of
//! the entity's rows, or edits the schema. [`by_kind`] passes every other request to the code for standalone tables.

use super::conversion::guard;
use super::events::{self, Events};
use super::history::former_owners::{self, has_owners};
use super::integrity::{misfits, numbers};
use super::rules::review;
use super::schema::{Schema, TableSchema, catalog};
use super::transaction::imports;
use super::{deletion, files, schema_change};
use crate::api::inner::*;
use crate::api::*;
use crate::service::index::definition;
use crate::service::table::kind::Kind;
use crate::service::table::part::Part;
use crate::service::table::{directory, head};
use crate::service::vector;
use sdk::prelude::*;
use serde_json::{Map, Value, json};

/// Runs a query or a command with the function for its table's kind.
pub fn by_kind<Rows, R: Addressed, T>(
    rows: Rows,
    req: R,
    standalone: impl FnOnce(Rows, R) -> T,
    database: impl FnOnce(Rows, R) -> T,
) -> T {
    match Kind::of(req.address()) {
        Kind::Standalone => standalone(rows, req),
        Kind::Database => database(rows, req),
    }
}

pub fn query<R: Addressed, T>(view: &View, req: R, run: fn(&View, R) -> Result<T>) -> Result<T> {
    by_kind(view, req, run, |view, req| {
        let table = catalog::existing(view, &*catalog::load(view)?, req.address())?;
        run(&view.read_section(&table), req)
    })
}

pub fn command<R: Addressed, T>(tx: &mut Tx, req: R, run: fn(&mut Tx, R) -> Result<T>) -> Result<T> {
    by_kind(tx, req, run, |tx, req| {
        let table = catalog::existing(tx, &*catalog::load(tx)?, req.address())?;
        run(&mut tx.section(&table), req)
    })
}

/// Runs a timer's command in its table's section. The timer may have been restored into a database with another name,
/// and may fire before the restore has finished, so the database is not checked.
pub fn timer<R: Addressed, T>(tx: &mut Tx, req: R, run: fn(&mut Tx, R) -> Result<T>) -> Result<T> {
    let table = req.address().split_once('/').map_or("", |(_, table)| table).to_string();
    run(&mut tx.section(&table), req)
}

pub fn limit(tx: &mut Tx, req: LimitRequest) -> Result<Done> {
    if req.split_rows > 0 {
        return Err(BAD_TABLE.because("split_rows: the tables of a database do not spread over several parts"));
    }
    command(tx, req, head::limit)
}

pub fn clear(tx: &mut Tx, req: ClearRequest) -> Result<Done> {
    let schema = catalog::load(tx)?;
    let name = catalog::existing(tx, &schema, &req.table)?;
    schema.check_unused(&name)?;
    if let Some(user) = schema.tables.get(&name).and_then(|table| user_of_deletions(tx, &schema, table)) {
        let detail = format!("{user} needs each record that is deleted from {name}: use DeleteWhere with exists(id)");
        return Err(TABLE_IN_USE.because(detail));
    }
    guard::check_write(tx, &name, false)?;
    if schema.source.with_files.contains(&name) {
        files::collector::sweep(tx)?;
    }
    let mut section = tx.section(&name);
    guard::forget_all(&mut section)?;
    head::clear(&mut section, req)?;
    misfits::forget(&mut section)?;
    imports::forget(&mut section)?;
    vector::change(&mut section, |tx, state| state.clear(tx))?;
    let mut events = Events::new("");
    if let Some(table) = schema.tables.get(&name) {
        events.add(&section, table, "truncate", head::TableState::load(&section)?.head.version, None, None)?;
    }
    events.publish(&mut section).map(|()| Done {})
}

/// Names what must learn of each record that is deleted from a table, if anything must.
fn user_of_deletions(rows: &impl Read, schema: &Schema, table: &TableSchema) -> Option<&'static str> {
    if table.has_trigger_for("delete") {
        Some("a trigger")
    } else if table.history.is_some() {
        Some("the history")
    } else if has_owners(table) && !events::topics(rows, schema, &table.name).is_empty() {
        Some("a later erasure of the table's events")
    } else {
        None
    }
}

pub fn drop_table(tx: &mut Tx, req: DropTableRequest) -> Result<DropTableResponse> {
    if Kind::of(&req.table) == Kind::Standalone {
        return directory::drop_table(tx, req);
    }
    let old = catalog::load(tx)?;
    let name = catalog::existing(tx, &old, &req.table)?;
    old.check_unused(&name)?;
    review::check_unread(&old, &name)?;
    let mut source = old.source.clone();
    source.tables.shift_remove(&name);
    source.left_out.remove(&name);
    former_owners::erase_events(tx, &old, &name)?;
    tx.section(&name).delete_all()?;
    numbers::forget(tx, &name);
    if old.source.with_files.contains(&name) {
        files::collector::sweep(tx)?;
    }
    guard::note_changed_fields(tx, &name, &[])?;
    deletion::cancel(tx, &old, &name)?;
    schema_change::replace(tx, Some(&old), source).map(|_| DropTableResponse {})
}

pub fn add_index(tx: &mut Tx, mut req: AddIndexRequest) -> Result<CreateIndexResponse> {
    let schema = catalog::load(tx)?;
    let table = catalog::defined(tx, &schema, &req.table)?;
    let mut listed = catalog::listed_indexes(&schema, table);
    let fields = definition::fields(&table.declared.keys(&req.field));
    req.field = table.index_name(&req.field);
    match table.indexes[..listed.len()].iter().find(|(name, _)| *name == req.field) {
        Some((_, unique)) if *unique == req.unique => {}
        Some(_) => return Err(ALREADY_EXISTS.because(format!("field {} has another index already", req.field))),
        None => listed.push(json!({"fields": fields, "unique": req.unique})),
    }
    set_indexes(tx, req.table, listed)?;
    let indexes = Part::load(&tx.read_section(&table.name))?.indexes;
    let created = indexes.iter().find(|index| index.field == req.field && index.unique == req.unique);
    Ok(CreateIndexResponse { ready: created.is_some_and(|index| index.shown().ready) })
}

pub fn end_index(tx: &mut Tx, req: EndIndexRequest) -> Result<Done> {
    let schema = catalog::load(tx)?;
    let table = catalog::defined(tx, &schema, &req.table)?;
    let mut listed = catalog::listed_indexes(&schema, table);
    match table.indexes.iter().position(|(name, _)| *name == table.index_name(&req.field)) {
        Some(at) if at < listed.len() => listed.remove(at),
        Some(_) => return Err(TABLE_IN_USE.because(format!("a reference or a lookup needs the index {}", req.field))),
        None => return Err(NOT_FOUND.because(format!("field {} has no index", req.field))),
    };
    set_indexes(tx, req.table, listed).map(|()| Done {})
}

fn set_indexes(tx: &mut Tx, table: String, listed: Vec<Value>) -> Result<()> {
    schema_change::edit_table(tx, edit(table, "indexes", listed.into())).map(|_| ())
}

/// Returns the request that replaces one part of a table's definition.
pub fn edit(table: String, key: &str, part: Value) -> EditTableRequest {
    EditTableRequest { table, parts: JsonObject(Map::from_iter([(key.into(), part)])) }
}
