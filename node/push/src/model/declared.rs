//! Carries a table's `renamed`, `backfill` and `dropped` through the stages of a release, and back.
//!
//! `db` accepts a field's old name anywhere in a definition. Names are translated here only where the parts of two
//! definitions are compared or merged.

use super::database::{Database, Table, without_rule};
use super::{indexes, json_schema};
use crate::document::{Document, Field, Map, Object};
use crate::error::{Problem, Result, refused};
use std::collections::BTreeSet;

/// Makes a stage between two releases serve the code of both.
pub fn before_switch(stage: &mut Database, live: &Database, wanted: &Database) {
    for (name, table) in stage.tables_mut() {
        let Some(new) = wanted.find(name) else { continue };
        let old = live.find(name).unwrap_or(Table::empty());
        declare_both(table, old, new);
        for (field, to) in old.references.iter().filter(|(field, _)| new.is_dropped(field)) {
            table.references.edit().insert(field.clone(), to.clone());
        }
        // A protected field stays protected until it is dropped. Its rule may need a lookup that is gone.
        for (field, setter) in old.fields.iter().filter(|(field, _)| new.is_dropped(field)) {
            if !table.fields.contains_key(field) {
                table.protect(field, without_rule(setter));
            }
        }
    }
}

/// Adds the declarations that bring an `earlier` database back. The names of the `live` one keep working.
pub fn revert(earlier: &mut Database, live: &Database) -> Result<()> {
    let explicit = earlier.with_explicit_schemas();
    for (name, table) in earlier.tables_mut() {
        let schema = &explicit.table(name).schema;
        let Some(live) = live.find(name) else { continue };
        let was_dropped = |field: &str| live.names(field).iter().any(|name| table.is_dropped(name));
        if let Some(field) = live.dropped.iter().find(|field| !was_dropped(field)) {
            return refused(Problem::FieldDropped { table: format!("tables.{name}"), field: field.clone() });
        }
        // A name that is no longer dropped may have new values.
        table.dropped.edit().retain(|field| live.is_dropped(field));
        table.renamed = reversed_renames(table, live).into();
        let mut backfill = backfills(table, [live, &*table]);
        backfill.retain(|field, _| !table.is_number(field));
        // `db` admits any value of a backfilled field, even where the schema has kept end users from setting it.
        for field in backfill.keys() {
            if table.names(field).iter().all(|name| !is_defined(table, name) && json_schema::forbids(schema, name)) {
                table.protect(field, "server");
            }
        }
        table.backfill.set(backfill);
        omit_empty(table);
    }
    Ok(())
}

/// Keeps an `earlier` database from deleting entries of the `live` histories. Returns a warning for each other period.
pub fn keep_histories(earlier: &mut Database, live: &Database) -> Vec<String> {
    let mut warnings = vec![];
    for (name, table) in earlier.tables_mut() {
        let Some(live) = live.find(name).map(|live| &live.history) else { continue };
        let (was, is) = (table.history.keep.cloned(), &*live.keep);
        if table.history.is_shorter_than(live) {
            table.history.edit().keep = live.keep.clone();
            warnings.push(format!("tables.{name}.history.keep stays {is}, because {was} would delete entries"));
        } else if live.is_shorter_than(&table.history) {
            warnings
                .push(format!("tables.{name}: the entries that history.keep = {is:?} has deleted do not come back"));
        }
    }
    warnings
}

/// Returns the renames of an `earlier` table, and those that lead from the live names back to its own.
fn reversed_renames(earlier: &Table, live: &Table) -> Map<String> {
    let mut renamed = earlier.renamed.cloned();
    for old in live.renamed.keys() {
        let all = live.names(old);
        let is_used = |name: &str| is_defined(earlier, name) || is_in_vector(earlier, name) || earlier.groups_by(name);
        let is_known = |name: &&&str| earlier.names(name).len() > 1 || is_used(name);
        let is_first = |name: &&&str| live.renamed.values().all(|new| new != **name);
        let own = earlier.current(all.iter().find(is_known).or(all.iter().find(is_first)).unwrap_or(&all[0]));
        for name in all.iter().filter(|name| **name != own) {
            renamed.entry(name.to_string()).or_insert(own.into());
        }
    }
    renamed
}

/// Returns the tables and fields, by their live names, that `wanted` backfills and the `live` database does not.
pub fn new_backfills<'a>(wanted: &'a Database, live: &'a Database) -> Vec<(&'a str, &'a str)> {
    let mut found = vec![];
    for (name, table) in wanted.tables.iter() {
        let Some(live) = live.find(name) else { continue };
        let fields = table.backfill.keys().map(|field| live.current(field));
        found.extend(fields.filter(|field| !is_filled(live, field)).map(|field| (name.as_str(), field)));
    }
    found
}

/// Returns the names that a table's new renames and backfills give to its records. If an old name is
/// `retired`, its rename has happened before, and brings that name back.
pub fn added_names<'a>(old: &'a Table, new: &'a Table, retired: Option<&Map<String>>) -> Vec<&'a str> {
    let renamed = new.renamed.keys().filter(|name| !old.names(name).contains(&new.current(name)));
    let filled = new.backfill.keys().filter(|name| !is_filled(old, name));
    let is_retired = |name: &str| retired.is_some_and(|all| all.contains_key(name));
    renamed.chain(filled).map(|name| if is_retired(name) { name.as_str() } else { new.current(name) }).collect()
}

/// Returns the fields that the `live` table defines, and that an `earlier` one does not know under any name.
pub fn newer_fields<'a>(earlier: &Table, live: &'a Table) -> BTreeSet<&'a str> {
    let is_known = |name: &str| is_defined(earlier, name) || is_read(earlier, name);
    defined(live).filter(|field| !live.names(field).into_iter().any(is_known)).collect()
}

/// Refuses a table that removes the declaration of a rename while it still uses the old name.
pub fn check_removal(name: &str, old: &Table, new: &Table) -> Result<()> {
    let is_left = |field: &&String| new.names(field).len() == 1 && (is_defined(new, field) || is_read(new, field));
    let Some(field) = old.renamed.keys().find(is_left) else { return Ok(()) };
    refused(Problem::UsesOldName { table: name.into(), field: field.clone(), current: old.current(field).into() })
}

impl Table {
    /// Replaces the old names in the top-level properties, backfills and indexes, and in the keys of the other
    /// declarations of fields.
    pub fn with_current_names(&self) -> Table {
        let mut table = self.clone();
        if let Some(schema) = table.schema.typed_mut() {
            json_schema::rename_fields(schema, self);
        }
        self.rename_keys(&mut table.fields);
        self.rename_keys(&mut table.references);
        self.rename_keys(&mut table.files);
        self.rename_keys(&mut table.numbers);
        if let Some(backfill) = table.backfill.typed_mut() {
            *backfill = backfills(self, [self]);
        }
        for index in table.indexes.typed_mut().into_iter().flatten() {
            indexes::rename_keys(index, &mut |name| self.current(name).into());
        }
        table
    }

    fn rename_keys<T: Clone>(&self, declarations: &mut Field<Map<T>>) {
        if let Some(all) = declarations.typed_mut() {
            *all = self.with_current_keys(all);
        }
    }
}

/// Gives `table` the renames and backfills of both definitions, and only the drops that they share.
fn declare_both(table: &mut Table, old: &Table, new: &Table) {
    let remaining = old.renamed.cloned().into_iter().filter(|(name, _)| new.names(name).len() == 1);
    table.renamed.set(remaining.chain(new.renamed.cloned()).collect());
    table.backfill = backfills(table, [old, new]).into();
    let was_dropped = |field: &&String| table.names(field).iter().any(|name| old.is_dropped(name));
    table.dropped = Vec::from_iter(new.dropped.iter().filter(was_dropped).cloned()).into();
    omit_empty(table);
}

/// Merges backfills under the names of `table`. A later definition takes precedence.
fn backfills<'a>(table: &Table, definitions: impl IntoIterator<Item = &'a Table>) -> Object {
    let all = definitions.into_iter().flat_map(|definition| definition.backfill.iter());
    all.map(|(name, value)| (table.current(name).into(), value.clone())).collect()
}

/// Leaves out empty declarations, so that the table equals one that never had them.
fn omit_empty(table: &mut Table) {
    table.renamed.omit_zero();
    table.backfill.omit_zero();
    table.dropped.omit_zero();
}

fn is_filled(table: &Table, field: &str) -> bool {
    table.names(field).into_iter().any(|name| table.backfill.contains_key(name))
}

fn defined(table: &Table) -> impl Iterator<Item = &str> {
    let declared = table.fields.keys().chain(table.references.keys()).chain(table.backfill.keys());
    let declared = declared.chain(table.files.keys()).chain(table.numbers.keys()).map(String::as_str);
    json_schema::properties(&table.schema).chain(declared).chain(json_schema::required(&table.schema))
}

pub(crate) fn is_defined(table: &Table, name: &str) -> bool {
    defined(table).any(|field| field == name)
}

fn is_in_vector(table: &Table, name: &str) -> bool {
    *table.vector.from == name || *table.vector.field == name
}

/// Returns whether a table's rules, indexes, search, vector, `per` or `same` name one of its own fields.
fn is_read(table: &Table, name: &str) -> bool {
    let rules = table.all_rules().map(|(_, rule)| rule);
    let unquoted = rules.flat_map(|rule| rule.split(['\'', '"']).step_by(2));
    let words = unquoted.flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && !"_.$".contains(c)));
    let mut paths = words.chain(table.search.iter().map(String::as_str));
    paths.any(|path| path.split('.').next() == Some(name))
        || is_in_vector(table, name)
        || table.groups_by(name)
        || table.indexes.iter().any(|index| indexes::has_field(index, |field| field == name))
}
