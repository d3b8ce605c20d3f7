//! Spells out what a database's definition implies, so that the definitions of two releases can be compared and merged.

use super::database::{Database, Table};
use super::json_schema;
use crate::document::{Object, to_object};
use service_support_query::field_types::{self, Openness, TableTypes};
use std::collections::BTreeMap;

const OTHERS: &str = "additionalProperties";

impl Database {
    pub(crate) fn field_types(&self) -> BTreeMap<String, TableTypes> {
        field_types::compile(&to_object(&self.tables))
    }

    /// Returns the definition with the backfills that its defaults imply.
    pub(crate) fn with_implied_backfills(&self) -> Database {
        let mut database = self.clone();
        for (name, types) in &self.field_types() {
            let table = &mut database.tables.edit()[name];
            for (field, default) in types.fields().filter_map(|(field, it)| Some((field, it.default.clone()?))) {
                table.backfill.edit().entry(field).or_insert(default);
            }
        }
        database
    }

    /// Returns the definition with JSON Schemas that say by themselves which fields they admit.
    pub(crate) fn with_explicit_schemas(&self) -> Database {
        let mut database = self.clone();
        for (name, types) in &self.field_types() {
            if types.openness != Openness::Open {
                close(&mut database.tables.edit()[name], types);
            }
        }
        database
    }

    /// Makes explicit schemas keep their meaning in `db`, which closes an object that says nothing about other fields. A
    /// table gets back the schema of one of the `originals` if that is equivalent, so that `db` need not check its
    /// records again.
    pub(crate) fn restate(&mut self, originals: &[&Database]) {
        let types = self.field_types();
        let releases = Vec::from_iter(originals.iter().map(|original| original.field_types()));
        let originals = Vec::from_iter(originals.iter().map(|original| (original, original.with_explicit_schemas())));
        for (name, table) in self.tables_mut() {
            let is_equivalent = |it: &Table| it.schema == table.schema && declares_all_of(table, it);
            if let Some((original, _)) = originals.iter().find(|(_, explicit)| is_equivalent(explicit.table(name))) {
                table.schema = original.table(name).schema.clone();
                continue;
            }
            let own = table.clone();
            let is_open_in = |tables: &BTreeMap<String, TableTypes>, path: &[String]| {
                let Some(release) = tables.get(name) else { return false };
                let is_open_as = |field: &str| release.record.is_open_at(&[&[field.to_string()], &path[1..]].concat());
                own.names(&path[0]).into_iter().any(is_open_as)
            };
            // A nested object takes any name if the whole stage does, or if that object does in one of the releases.
            let is_open = |path: &[String]| {
                types[name].openness == Openness::Unstated || releases.iter().any(|release| is_open_in(release, path))
            };
            if table.schema.is_object() {
                json_schema::open_nested_objects(table.schema.edit(), &[], &is_open);
            }
            if types[name].openness == Openness::Unstated {
                table.schema.edit()[OTHERS] = true.into();
            } else if types[name].openness == Openness::Closed
                && json_schema::properties(&table.schema).next().is_some()
            {
                // A table that `db` closes by itself lets records keep the fields that neither release declares.
                table.schema.edit().as_object_mut().and_then(|keywords| keywords.shift_remove(OTHERS));
            }
        }
    }
}

/// Returns whether a table has all declarations that `other` makes outside its JSON Schema.
fn declares_all_of(table: &Table, other: &Table) -> bool {
    other.fields.keys().all(|name| table.fields.contains_key(name))
        && other.references.keys().all(|name| table.references.contains_key(name))
        && other.files.keys().all(|name| table.files.contains_key(name))
        && other.numbers.keys().all(|name| table.numbers.contains_key(name))
        && other.backfill.keys().all(|name| table.backfill.contains_key(name))
}

fn close(table: &mut Table, types: &TableTypes) {
    let mut schema = json_schema::normalised(&table.schema, table);
    for (name, _) in types.fields().filter(|(name, _)| *name != "id") {
        if schema["properties"].get(name).is_none() {
            schema["properties"][name] = Object::new().into();
        }
    }
    schema[OTHERS] = false.into();
    table.schema.set(schema);
}
