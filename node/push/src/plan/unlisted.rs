//! What becomes of the tables and rules that a release no longer has.

use crate::model::database::{Database, Table};
use crate::model::kind::normal;
use crate::model::live::Live;
use crate::model::spec::{SearchIndex, Spec};
use crate::model::step::Entry;

/// Returns an entry as the account has it, but without its rules. Returns `None` if it has none.
pub fn closed(entry: &Entry) -> Option<Spec> {
    let has_rules = |table: &Table| table.rules.by_verb().iter().any(|(_, rule)| !rule.is_empty());
    match entry.old() {
        Spec::Database(old) if old.tables.values().any(has_rules) => {
            let mut database = (**old).clone();
            database.tables_mut().for_each(|(_, table)| *table = table.without_rules());
            Some(database.into())
        }
        Spec::Search(old) if !old.read.is_empty() => {
            Some(SearchIndex { language: old.language.clone(), ..entry.last_declared().search().clone() }.into())
        }
        _ => None,
    }
}

/// Adds the tables that `db` does not let a schema leave out: those with records and references, and the tables that
/// they refer to. Returns a warning for each.
pub fn keep_referring_tables(new: &mut Database, live: Option<&Live>) -> Vec<String> {
    let Some(live) = live else { return vec![] };
    let (old, mut warnings) = (live.spec.database(), vec![]);
    let referring = live.database.declared().filter(|it| it.count.0 > 0 && !old.table(&it.name).references.is_empty());
    let mut needed = Vec::from_iter(referring.map(|table| table.name.clone()));
    while let Some(name) = needed.pop() {
        if new.find(&name).is_none() {
            let table = old.table(&name);
            needed.extend(table.references.values().filter_map(|to| to.split_whitespace().next()).map(normal));
            warnings.push(format!(
                "tables.{name} is closed to end users, but stays in the schema until no records depend on its references"
            ));
            new.tables.edit().insert(name, table.without_rules());
        }
    }
    warnings
}
