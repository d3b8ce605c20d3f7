//! Keeps a page of an earlier release from creating records that lack a filled field on which read access depends.

use super::waiting::has_word;
use crate::model::database::Database;
use crate::model::migration::Migration;
use crate::model::step::Entry;

/// Describes each field that a `pending` migration fills and a read rule uses, if end users can leave it out.
pub fn objections(entry: &Entry, pending: &[Migration]) -> Vec<String> {
    let (old, new) = (entry.old().database(), entry.canonical.database());
    let mut found = vec![];
    for (name, types) in new.field_types().iter().filter(|_| new.policy().guards_filled_fields) {
        if [old, new].iter().any(|database| ["", "false"].contains(&database.table(name).rules.create.trim())) {
            continue;
        }
        let table = entry.table_name(name);
        let converters = pending.iter().filter(|it| it.converts(&table)).filter_map(Migration::converter);
        for field in converters.flat_map(|converter| &converter.fills) {
            // A default would hide the omission, and need not be what the migration computes.
            let is_demanded = types.get(field).is_some_and(|it| it.is_required && it.default.is_none());
            if !is_demanded && decides_reads(new, field) {
                found.push(format!(
                    "a page that is still open can create records in {table} without {field}, which a read rule uses. \
                     Make {field} required, without a default"
                ));
            }
        }
    }
    found
}

/// Returns whether a read rule or a lookup has this name. Those of other tables can reach it through references.
fn decides_reads(database: &Database, field: &str) -> bool {
    let rules = database.tables.iter().map(|(_, table)| table.rules.read.as_str());
    rules.chain(database.lookups.values().map(|lookup| lookup.as_str())).any(|text| has_word(text, field))
}
