//! The parts of a new schema that do not protect what they seem to.

use crate::service::database::integrity::tombstones;
use crate::service::database::schema::{OnDelete, Schema, TableSchema, names, shape};
use crate::service::table::part::Part;
use sdk::{Read, Result};
use serde_json::Value;
use service_support_query::field_types::{FieldType, TableTypes};
use std::collections::BTreeSet;

/// Describes the hazards of `schema`, which replaces `old`.
pub fn of(rows: &impl Read, old: Option<&Schema>, schema: &Schema) -> Result<Vec<String>> {
    let lookups = schema.source.lookups.keys();
    let mut found: Vec<String> = lookups.filter_map(|name| tombstones::warn_of_reuse(schema, name)).collect();
    for table in schema.tables.values() {
        let place = format!("tables.{}.schema", table.name);
        shape::visit_keywords(&place, names::shape_of(table).0, &mut |place, keyword, value| {
            found.extend(advice(keyword, value).map(|advice| format!("{place}: {keyword} has no effect. {advice}")));
        });
        found.extend(default_in_list(&table.types.record, false).map(|path| {
            format!("{place}: the default of {path} has no effect in a list. Give the items a schema without it")
        }));
    }
    for table in old.iter().flat_map(|old| old.tables.values()) {
        found.extend(missed_by_deletions(rows, schema, table)?);
    }
    Ok(found)
}

/// Warns that a new type, format or default can change which stored records a rule or lookup matches. `tested` has the
/// tables and the top-level fields that it tests.
pub fn of_adoption(
    rows: &impl Read,
    old: Option<&Schema>,
    schema: &Schema,
    place: &str,
    tested: &[(String, String)],
) -> Result<Vec<String>> {
    let mut found = vec![];
    for (table, name) in BTreeSet::from_iter(tested) {
        let Some(change) = old.and_then(|old| change_of(old, schema, table, name)) else { continue };
        if Part::load(&rows.read_section(table))?.count > 0 {
            found.push(format!("{place}: may match other records than before. It tests {table}.{name}, {change}"));
        }
    }
    Ok(found)
}

/// Warns of the references through which a deletion changes records that `Undelete` cannot bring back.
pub fn of_undeleting(schema: &Schema) -> Vec<String> {
    let mut found = vec![];
    for (table, history) in schema.tables.values().filter_map(|table| Some((table, table.history.as_ref()?))) {
        for (child, field, to) in schema.referrers(&table.name) {
            if to.on_delete != OnDelete::Restrict && child.history.as_ref().is_none_or(|own| own.keep < history.keep) {
                found.push(format!(
                    "tables.{0}.references.{field}: undoing a deletion in {1} cannot restore what it has changed in \
                     {0}. Give {0} a history that is kept as long as that of {1}",
                    child.name, table.name
                ));
            }
        }
    }
    found
}

fn change_of(old: &Schema, schema: &Schema, table: &str, name: &str) -> Option<&'static str> {
    let (new, undeclared) = (schema.tables.get(table)?, TableTypes::default());
    let before = old.tables.get(table).map_or(&undeclared, |table| &table.types);
    let is_filled = new.declared.new_backfills(old.declared(table)).contains_key(name);
    new.types.change_since(before, name).or(is_filled.then_some("which the stored records that lack it are given"))
}

fn advice(keyword: &str, value: &Value) -> Option<&'static str> {
    match keyword {
        "readOnly" if *value == true => Some("To keep end users from setting a field, list it in `fields` as server"),
        "writeOnly" if *value == true => {
            Some("Readers see whole records, so give the field a table with its own rules")
        }
        _ => None,
    }
}

/// Returns the path of the first field of a list's items that has a default.
fn default_in_list(value: &FieldType, is_in_list: bool) -> Option<String> {
    let in_field = |(name, field): (&str, &FieldType)| match field.default {
        Some(_) if is_in_list => Some(name.to_string()),
        _ => Some(format!("{name}.{}", default_in_list(field, is_in_list)?)),
    };
    value.fields().find_map(in_field).or_else(|| default_in_list(value.items.as_ref()?, true))
}

/// Reports an earlier table that `schema` leaves out although its records refer to a table that stays.
fn missed_by_deletions(rows: &impl Read, schema: &Schema, table: &TableSchema) -> Result<Option<String>> {
    if !schema.source.left_out.contains(&table.name) || Part::load(&rows.read_section(&table.name))?.count == 0 {
        return Ok(None);
    }
    let reference = table.references.values().find(|to| schema.tables.contains_key(&to.table));
    Ok(reference.map(|to| {
        format!(
            "tables.{}: cannot be left out, because deletions in {} would miss its records. Keep it without rules, or \
             delete it with DropTable",
            table.name, to.table
        )
    }))
}
