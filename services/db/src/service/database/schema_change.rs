//! Sets the schema of a database, and brings its tables in line with it.

use super::integrity::{marks, misfits, user_tables};
use super::rules::review;
use super::schema::catalog::{DATABASE, SCHEMA, check_open, defined, load, stored};
use super::schema::numbering::Numbering;
use super::schema::syntax::bad;
use super::schema::{Schema, Source, TableSchema, partial_index, vector_schema};
use super::{alteration, deletion, history};
use crate::api::inner::*;
use crate::api::*;
use crate::service::index::{FieldIndex, State, replacement};
use crate::service::record::stored::INCARNATION;
use crate::service::table::head::TableState;
use crate::service::table::kind::is_name;
use crate::service::table::part::{self, PART, Part};
use crate::service::table::rules::{RULES, StoredRules};
use sdk::prelude::*;
use serde_json::Map;
use sha2::{Digest, Sha256};

/// The maximum length of a table's full name, which includes the name of its database.
pub(super) const NAME_BYTES_MAX: usize = 64;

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
    if !req.if_schema.0.is_empty() && !old.as_ref().is_some_and(|old| is_shown_as(&old.source, &req.if_schema)) {
        return Err(OTHER_VERSION.because("if_schema: the schema has changed since it was read"));
    }
    let earlier = old.iter().flat_map(|old| old.names());
    let left_out = earlier.filter(|name| !tables.contains_key(*name)).map(String::from).collect();
    replace(tx, old.as_deref(), Source { lookups: req.lookups.0, tables, left_out, ..Default::default() })
}

fn is_shown_as(source: &Source, shown: &JsonObject) -> bool {
    let part = |name: &str| shown.0.get(name).and_then(|part| part.as_object());
    part("lookups") == Some(&source.lookups) && part("tables") == Some(&source.tables)
}

pub fn edit_table(tx: &mut Tx, req: EditTableRequest) -> Result<SetSchemaResponse> {
    let old = load(tx)?;
    let (table, mut source) = (defined(tx, &old, &req.table)?, old.source.clone());
    let definition = source.tables[&table.name].as_object_mut().expect("a stored definition is an object");
    // `ConfigureSearch` sets both keys, and leaves out a language that is empty.
    if req.parts.0.contains_key("search") && !req.parts.0.contains_key("language") {
        definition.shift_remove("language");
    }
    definition.extend(req.parts.0);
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
    schema.remember_declarations(old);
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
                    .push(format!("tables.{}.indexes: a unique index cannot be built: {why}. {advice}", table.name));
            }
        }
        let before = old.and_then(|old| old.tables.get(&table.name));
        align(&mut section, before, table, is_upgraded)?;
        warnings.extend(vector_schema::align(&mut section, &schema, table, is_upgraded)?);
        ready &= is_ready(&section)?;
        // This does not affect `ready`, because a caller may repeat the call until that is true.
        misfits::recount(&mut section, table)?;
    }
    user_tables::declare(tx, &schema)?;
    history::removal::declare(tx, &schema)?;
    Ok(SetSchemaResponse { changed, ready, warnings })
}

/// Updates a table's stored rules, indexes and other state to match its definition in the schema.
pub fn align(tx: &mut Tx, old: Option<&TableSchema>, table: &TableSchema, is_upgraded: bool) -> Result<()> {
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
    partial_index::check_replaced(table, &state.own.indexes)?;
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
    let has_other_checks = |old: &TableSchema| {
        old.types != table.types || old.json_schema != table.json_schema || old.references != table.references
    };
    let has_other_numbers = !table.numbers.is_empty() && old.is_none_or(|old| !has_same_sequences(old, table));
    if has_other_numbers {
        misfits::count_numbers(tx, table)?;
    }
    if is_upgraded || has_other_numbers || old.is_none_or(has_other_checks) {
        misfits::start(tx, table, &state)?;
    }
    state.save(tx).map(|_| ())
}

/// Whether the counters of the `old` definition cover all numbers of the new one.
fn has_same_sequences(old: &TableSchema, table: &TableSchema) -> bool {
    let is_known = |field: &str, numbering: &Numbering| {
        let mut known = old.numbers.iter().filter(|(name, _)| table.declared.current(name) == field);
        known.any(|(_, old)| numbering.continues(old, &table.declared))
    };
    table.numbers.iter().all(|(field, numbering)| is_known(field, numbering))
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
