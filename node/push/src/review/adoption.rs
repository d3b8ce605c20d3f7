//! Finds the stored values that a database's new edition refuses. They would stop matching its rules and queries, so
//! a ban with an invalid time would end.

use super::survey;
use crate::api::calls::Reader;
use crate::model::database::Database;
use crate::model::file::dotted;
use crate::model::json_schema;
use crate::model::migration::Migration;
use crate::model::step::Entry;

/// Describes the values that would remain after the `pending` migrations. What a script does cannot be predicted, so
/// nothing is found until the scripts have run.
pub fn objection(api: &Reader, entry: &Entry, pending: &[Migration]) -> Option<String> {
    let (old, new) = (entry.live.as_ref()?.spec.database(), entry.canonical.database());
    if *new.edition <= *old.edition || pending.iter().any(|migration| migration.converter().is_none()) {
        return None;
    }
    let (path, edition) = (dotted(&entry.path), *new.edition);
    match survey::database(api, &entry.name[0], &with_optional_properties(new), pending) {
        Ok(found) if found.misfits.is_empty() => None,
        Ok(found) => Some(format!(
            "{path}: {}. Under edition {edition}, rules and queries may no longer match these values. Correct them by \
             hand or in a migration",
            found.misfits.join("; ")
        )),
        Err(why) => Some(format!("{path} could not be checked for edition {edition}: {}", why.detail())),
    }
}

/// A missing value does not count, because the old code writes records that a fill has yet to reach.
fn with_optional_properties(database: &Database) -> Database {
    let mut database = database.clone();
    for (_, table) in database.tables_mut().filter(|(_, table)| table.schema["required"].is_array()) {
        let mut required = json_schema::strings(&table.schema["required"]);
        // A name without a property stays, because nothing else declares it.
        required.retain(|name| table.schema["properties"].get(name).is_none());
        table.schema.edit()["required"] = required.into();
    }
    database
}
