//! Keeps a page of an earlier release from creating records that lack a filled field on which read access depends.

use super::tested;
use crate::model::database::Database;
use crate::model::migration::Migration;
use crate::model::step::Entry;

/// Describes each field that a `pending` migration fills and a read rule uses, if end users can leave it out.
pub fn objections(entry: &Entry, pending: &[Migration]) -> Vec<String> {
    let (old, new) = (entry.old().database(), entry.canonical.database());
    let mut found = vec![];
    for (name, types) in &new.field_types() {
        if [old, new].iter().any(|database| ["", "false"].contains(&database.table(name).rules.create.trim())) {
            continue;
        }
        let table = entry.table_name(name);
        let converters = pending.iter().filter(|it| it.converts(&table)).filter_map(Migration::converter);
        for field in converters.flat_map(|converter| &converter.fills) {
            let (is_required, has_default) =
                types.get(field).map_or((false, false), |it| (it.is_required, it.default.is_some()));
            let advice = match new.table(name).fields.get(field).map(|setter| setter.trim()) {
                Some("creator" | "created_at" | "updated_at") => None,
                // No page can send this field, so only a default can give it a value.
                Some("server") => {
                    (!has_default).then(|| format!("Give {field} a default that keeps the record private"))
                }
                // A default would hide the omission, and need not be what the migration computes.
                _ => (!is_required || has_default).then(|| format!("Make {field} required, without a default")),
            };
            found.extend(advice.filter(|_| decides_reads(new, name, field)).map(|advice| {
                format!(
                    "a page that is still open can create records in {table} without {field}, which a read rule uses. \
                     {advice}"
                )
            }));
        }
    }
    found
}

/// Returns whether a read rule or a lookup may test a field of `table`.
fn decides_reads(database: &Database, table: &str, field: &str) -> bool {
    let rules = database.tables.iter().map(|(name, it)| (name.as_str(), it.rules.read.as_str()));
    tested::by_rules(database, rules, table, field)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Document;
    use serde_json::json;

    #[test]
    fn only_a_test_of_the_tables_own_field_decides_reads() {
        for (own, other, lookup, expected) in [
            ("user == $user", "true", "other.id", true),
            ("owner == $user", "true", "other.id", false),
            ("true", "user == $user", "other.user where user == $user", false),
            ("true", "item.user == $user", "other.id", true),
            ("true", "item.`user` == $user", "other.id", true),
            ("true", "any(Items.other, user == $user)", "other.id", true),
            ("true", "true", "items.id where user == $user", true),
        ] {
            let tables = json!({"items": {"rules": {"read": own}}, "other": {"rules": {"read": other}}});
            let database = Database::parse(json!({"tables": tables, "lookups": {"mine": lookup}}));
            assert_eq!(decides_reads(&database, "items", "user"), expected, "{own}; {other}; {lookup}");
        }
    }
}
