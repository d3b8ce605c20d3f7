//! Turns the new [declarations](super::schema::declared) of a schema into [upgrades] of the records, in the command that sets
//! the schema. The entries of an index hold no field names, so an index of a renamed field only gets a new name.

pub mod defaults;
pub mod old_names;

use super::conversion::migrations;
use super::integrity::{deletion_rows, history_rows, marks};
use super::rules::review;
use super::schema::declared::Declared;
use super::schema::syntax::bad;
use super::schema::{Schema, TableSchema, declared, names};
use super::{events, files};
use crate::api::*;
use crate::service::index::{State, indexed_names};
use crate::service::record::field;
use crate::service::record::upgrades::{self, UPGRADES, Upgrade};
use crate::service::table::head::TableState;
use crate::service::table::history;
use sdk::prelude::*;
use service_event::fields::{Alteration, FieldChange};
use std::collections::{BTreeMap, BTreeSet};

/// Records in `schema` the old names that are no longer declared, and refuses a definition that contradicts them.
pub fn retire_names(old: Option<&Schema>, schema: &mut Schema) -> Result<()> {
    schema.source.retired.clear();
    for (old, name) in old.into_iter().flat_map(|old| old.names().into_iter().map(move |name| (old, name))) {
        let mut retired = old_names(old, name);
        if let Some(table) = schema.tables.get_mut(name) {
            retired = still_retired(table, retired)?;
            table.declared.retired.clone_from(&retired);
        }
        if !retired.is_empty() && schema.names().contains(name) {
            schema.source.retired.insert(name.into(), retired);
        }
    }
    schema.tables.values().try_for_each(check_names)
}

/// Returns the names that no record of a table has, each with the name that has replaced it.
fn old_names(schema: &Schema, table: &str) -> BTreeMap<String, String> {
    let mut names = schema.source.retired.get(table).cloned().unwrap_or_default();
    names.extend(schema.declared(table).renamed.clone());
    names
}

fn still_retired(table: &TableSchema, earlier: BTreeMap<String, String>) -> Result<BTreeMap<String, String>> {
    let (declared, listed, mut retired) = (&table.declared, listed_names(table), BTreeMap::new());
    for (old, was) in earlier {
        let new = declared.current(&was);
        if let Some(other) = declared.renamed.get(&old).filter(|other| *other != new) {
            let why = format!("{old} has been renamed to {was} already. Write {old} = {was:?}, {was} = {other:?}");
            return Err(bad(&format!("tables.{}.renamed", table.name), why));
        }
        let is_reused = listed.contains(&old) && listed.contains(new);
        if declared.names(&old).count() == 1 && !is_reused && !declared.dropped.contains(new) {
            retired.insert(old, new.into());
        }
    }
    Ok(retired)
}

/// Returns the top-level names in a table's JSON Schema.
fn listed_names(table: &TableSchema) -> BTreeSet<String> {
    names::shape_of(table).names(&[]).into_iter().map(String::from).collect()
}

/// Returns the top-level names that a table's definition describes.
fn defined_names(table: &TableSchema) -> BTreeSet<String> {
    let others = table.fields.keys().chain(table.references.keys()).chain(table.declared.backfill.keys());
    let same = table.references.values().flat_map(|to| &to.same).map(|(own, _)| own);
    let others = others.chain(table.files.keys()).chain(same);
    others.chain(table.vector.iter().map(|vector| &vector.field)).cloned().chain(listed_names(table)).collect()
}

/// The resolver makes the same check for rules and lookups.
fn check_names(table: &TableSchema) -> Result<()> {
    let indexes = table.indexes.iter().map(|(name, _)| name).chain([&table.search]);
    for name in defined_names(table).into_iter().chain(indexes.flat_map(|index| indexed_names(index))) {
        let Some(why) = table.declared.objection(&name) else { continue };
        let advice = table.declared.retired.get(&name).map_or_else(String::new, |new| {
            format!(". To go back, declare renamed.{new} = {name:?}. For a new field, list both in the JSON Schema")
        });
        return Err(bad(&format!("tables.{}", table.name), format!("{why}, but the definition uses it{advice}")));
    }
    Ok(())
}

/// Upgrades the records and the indexes of a table. Returns whether there are new upgrades.
pub fn apply(tx: &mut Tx, old: Option<&Schema>, schema: &Schema, table: &TableSchema) -> Result<bool> {
    let (declared, place) = (&table.declared, format!("tables.{}", table.name));
    let before = old.map(|old| old.declared(&table.name).clone()).unwrap_or_default();
    let mut filled = declared.new_backfills(&before);
    let mut unfit = table.bad_fields("", &filled)?.into_iter();
    if let Some(unfit) = unfit.find(|it| it.field.split('.').next().is_some_and(|name| filled.contains_key(name))) {
        let is_written = schema.source.tables[&table.name]["backfill"].get(field::first_name(&unfit.field)).is_some();
        let key = if is_written { ".backfill." } else { ".schema: the default of " };
        return Err(bad(&format!("{place}{key}{}", unfit.field), unfit.problem));
    }
    let is_new = |name: &&String| before.dropped.iter().all(|known| declared.current(known) != *name);
    let written = schema.source.tables[&table.name]["dropped"].as_array().map_or(&[][..], Vec::as_slice);
    if let Some(name) = declared.dropped.iter().filter(is_new).find(|name| written.iter().all(|it| it != *name)) {
        let why = format!(
            "dropping an old name of {name} would delete the values of {name}. To end the old name, remove it from \
             `renamed`. To delete the field, drop {name}"
        );
        return Err(bad(&format!("{place}.dropped"), why));
    }
    let Some(old) = old else { return Ok(false) };

    let (mut state, mut changes) = (TableState::load(&tx.read_section(&table.name))?, vec![]);
    for to in declared.targets() {
        changes.extend(rename(old, table, &state, to)?);
    }
    changes.extend(declared.dropped.iter().filter(is_new).cloned().map(FieldChange::Drop));
    let nested = defaults::changes(&tx.read_section(&table.name), old.tables.get(&table.name), table, &mut filled)?;
    changes.extend((!filled.is_empty()).then_some(FieldChange::Fill(JsonObject(filled))));
    changes.extend(nested);
    // A rename that is declared again changes no record, but brings its old name back.
    if !changes.is_empty() || declared.renamed.keys().any(|name| !before.renamed.contains_key(name)) {
        let restored = tx.get_or_default(&migrations::RESTORES)?.last().map(|restore| restore.time);
        let alteration = Alteration { changes: changes.clone(), renamed: declared.renamed.clone(), restored };
        events::upgrade(tx, old, table, &alteration)?;
    }
    if changes.is_empty() {
        return Ok(false);
    }

    let (version, at) = (state.head.version, tx.now());
    history_rows::note_changes(&mut tx.section(&table.name), version, &changes)?;
    let drops_values = changes.iter().any(|change| matches!(change, FieldChange::Drop(_)));
    if drops_values && schema.source.with_files.contains(&table.name) {
        files::collector::sweep(tx)?;
    }
    let mut all = upgrades::of(&tx.read_section(&table.name))?;
    all.retain(|upgrade| !upgrade.is_finished() || upgrade.at.plus(2 * history::KEPT_FOR) > at);
    for change in changes {
        for name in with_other_values(&change) {
            check_unused(tx, table, name)?;
        }
        replace_indexes(&mut tx.section(&table.name), old.tables.get(&table.name), table, &mut state, &change)?;
        if let FieldChange::Rename { to, sources, .. } = &change {
            let renamed = sources.iter().map(|source| (source.clone(), to.clone())).collect();
            let only_this = Declared { renamed, ..Default::default() };
            state.own.indexes.iter_mut().for_each(|index| index.field = only_this.keys(&index.field));
        }
        all.push(Upgrade { change, version, at, rewritten: if state.head.count == 0 { version } else { 0 } });
    }
    let mut section = tx.section(&table.name);
    section.put(&UPGRADES, &all)?;
    state.save(&mut section).map(|_| true)
}

/// Returns the change that gives a field the name `to`, unless the records can have it under no other name.
fn rename(old: &Schema, table: &TableSchema, state: &TableState, to: &str) -> Result<Option<FieldChange>> {
    let absent = old_names(old, &table.name);
    let mut names: Vec<String> = table.declared.names(to).map(String::from).collect();
    names.retain(|name| !absent.contains_key(name));
    if names == [to] {
        return Ok(None);
    }
    let mut used = review::tested_names(old, &table.name);
    used.extend(old.tables.get(&table.name).into_iter().flat_map(defined_names));
    let mut known: Vec<String> = names.iter().filter(|name| used.contains(*name)).cloned().collect();
    if known.len() > 1 && state.head.count > 0 {
        let why =
            format!("{} are different fields in the current schema. Merge them with a migration", known.join(" and "));
        return Err(bad(&format!("tables.{}.renamed", table.name), why));
    }
    if known.is_empty() {
        let indexed: Vec<String> = state.own.indexes.iter().flat_map(|index| indexed_names(&index.field)).collect();
        known = names.iter().filter(|name| indexed.contains(name)).cloned().collect();
    }
    let (sources, strays) = match &known[..] {
        // The schema got the new name before the rename was declared, so a record may have either name.
        [only] if only == to => (names.into_iter().rev().collect(), vec![]),
        // A value under another name has passed none of the field's protections and unique indexes.
        [only] => names.into_iter().partition(|name| name == only),
        _ => (names, vec![]),
    };
    Ok(Some(FieldChange::Rename { to: to.into(), sources, strays }))
}

/// Returns the names under which a record may have another value after a change than it had before.
fn with_other_values(change: &FieldChange) -> Vec<&String> {
    match change {
        FieldChange::Rename { sources, strays, .. } => {
            if sources.len() == 1 { strays } else { sources }.iter().collect()
        }
        FieldChange::Fill(fields) => fields.0.keys().collect(),
        FieldChange::Drop(name) => vec![name],
        FieldChange::FillWithin(path, _) => path.iter().take(1).collect(),
    }
}

/// Refuses to change the values by which a running deletion finds its records.
fn check_unused(tx: &Tx, table: &TableSchema, name: &str) -> Result<()> {
    let is_followed = table.references.contains_key(name) && !marks::running(tx)?.is_empty();
    let is_tested = |query: &String| table.declared.names(name).any(|name| declared::mentions(query, name));
    if is_followed || deletion_rows::running_queries(tx)?.iter().any(is_tested) {
        return Err(TABLE_IN_USE.because(format!("a deletion uses {name}: send the schema again when it is done")));
    }
    Ok(())
}

/// Erases or outdates the indexes of the fields whose values change. Those that the definition still lists are then
/// built again.
fn replace_indexes(
    tx: &mut Tx,
    old: Option<&TableSchema>,
    table: &TableSchema,
    state: &mut TableState,
    change: &FieldChange,
) -> Result<()> {
    let changed = with_other_values(change);
    for mut index in std::mem::take(&mut state.own.indexes) {
        let is_affected = match change {
            FieldChange::FillWithin(outer, fields) => {
                defaults::is_indexed(&index.field, &Vec::from_iter(outer.iter().chain(fields.0.keys()).cloned()))
            }
            _ => true,
        };
        let Some(name) = indexed_names(&index.field).into_iter().find(|name| is_affected && changed.contains(&name))
        else {
            state.own.indexes.push(index);
            continue;
        };
        let is_enforced = index.unique && index.state == State::Ready && state.head.count > 0;
        // Another field type may give the same index another name.
        let own = table.declared.keys(&index.field);
        let is_same =
            |name: &String| *name == table.index_name(&own) || old.is_some_and(|it| it.index_name(name) == own);
        if is_enforced && table.indexes.iter().any(|(name, is_unique)| *is_unique && is_same(name)) {
            let why = format!("new values of {name} could break the unique index {}. Use a migration", index.field);
            return Err(bad(&format!("tables.{}", table.name), why));
        }
        if let FieldChange::Fill(fields) = change
            && index.outdate(tx, fields)?
        {
            state.own.indexes.push(index);
        } else {
            index.erase(tx)?;
        }
    }
    Ok(())
}

/// Returns how many rows a query may read. While the index of a backfilled, renamed or retyped field is being built,
/// a query that would use it may have to read the whole table instead.
pub fn scan_rows(state: &TableState) -> i64 {
    let mut building = state.own.indexes.iter().filter(|index| matches!(index.state, State::Building(_)));
    let is_rebuilding = building.any(|index| !indexed_names(&index.field).is_empty());
    state.head.scan_rows + if is_rebuilding { state.head.count } else { 0 }
}
