//! Finds out from their text whether the rules of a database may test a field. In doubt, they do.

use super::waiting::positions;
use crate::model::database::{Database, without_rule};
use crate::model::kind::normal;

/// Returns whether any rule or lookup may test a field of `table`.
pub fn by_any_rule(database: &Database, table: &str, field: &str) -> bool {
    let mut rules = vec![];
    for (name, definition) in database.tables.iter() {
        let of_fields = definition.fields.values().map(|it| it.trim()).filter(|it| without_rule(it) != *it);
        let texts = definition.all_rules().map(|(_, rule)| rule).chain(of_fields);
        rules.extend(texts.map(|text| (name.as_str(), text)));
    }
    by_rules(database, rules, table, field)
}

/// Returns whether a lookup or one of `rules` may test a field of `table`. Each rule comes after the name of its table.
fn by_rules<'a>(
    database: &'a Database,
    rules: impl IntoIterator<Item = (&'a str, &'a str)>,
    table: &str,
    field: &str,
) -> bool {
    let lookups = database.lookups.values().filter_map(|lookup| lookup.split_once('.'));
    let table = normal(table);
    rules.into_iter().chain(lookups).any(|(tested, text)| {
        // The conditions inside `any` and `count` test the fields of the table that they name.
        let reaches_table = normal(tested.trim()) == table || !positions(&normal(text), &table).is_empty();
        positions(text, field).into_iter().any(|at| match text[..at].trim_end_matches(['"', '`']).chars().next_back() {
            Some('$') => false,
            // A reference can lead from any table to this one.
            Some('.') => true,
            _ => reaches_table,
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Document;
    use serde_json::json;

    #[test]
    fn only_a_test_of_the_tables_own_field_counts() {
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
            assert_eq!(by_any_rule(&database, "items", "user"), expected, "{own}; {other}; {lookup}");
        }
    }
}
