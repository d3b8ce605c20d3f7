//! The parts of a new schema that do not protect what they seem to. The policy decides whether they are refused.

use super::schema::{Schema, TableSchema};
use super::{names, shape, tombstones};
use crate::service::table::part::Part;
use sdk::{Read, Result};
use serde_json::Value;

/// Describes the hazards of `schema`, which replaces `old`.
pub fn of(rows: &impl Read, old: Option<&Schema>, schema: &Schema) -> Result<Vec<String>> {
    let lookups = schema.source.lookups.keys();
    let mut found: Vec<String> = lookups.filter_map(|name| tombstones::warn_of_reuse(schema, name)).collect();
    for table in schema.tables.values() {
        let place = format!("tables.{}.schema", table.name);
        shape::visit_keywords(&place, names::shape_of(table).0, &mut |place, keyword, value| {
            found.extend(advice(keyword, value).map(|advice| format!("{place}: {keyword} has no effect. {advice}")));
        });
    }
    // Otherwise every table that is left out has a warning already.
    if schema.policy.refuses_hazards {
        for table in old.iter().flat_map(|old| old.tables.values()) {
            found.extend(missed_by_deletions(rows, schema, table)?);
        }
    }
    Ok(found)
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
