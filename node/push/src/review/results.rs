//! Keeps a conversion from storing what the new schema forbids. `db` cannot check that, because the schema is relaxed
//! while records are converted, and a later conversion may still change them.

use super::survey;
use crate::api::calls::Reader;
use crate::model::file::dotted;
use crate::model::kind::normal;
use crate::model::migration::{Migration, database_of};
use crate::model::step::Entry;

/// Describes the records to which the `pending` conversions would give a field that the database does not admit. A later
/// script may correct them, and what it does cannot be predicted.
pub fn objection(api: &Reader, entry: &Entry, pending: &[Migration]) -> Option<String> {
    let name = normal(&entry.name[0]);
    let is_own = |migration: &&Migration| migration.converter().is_some_and(|it| database_of(&it.table) == name);
    let mut from_first = pending.iter().skip_while(|migration| !is_own(migration)).peekable();
    from_first.peek()?;
    if !entry.live.as_ref()?.database.has_records() || from_first.any(|migration| migration.converter().is_none()) {
        return None;
    }
    let path = dotted(&entry.path);
    match survey::database(api, &entry.name[0], entry.canonical.database(), pending) {
        Ok(found) if found.bad_results.is_empty() => None,
        Ok(found) => Some(format!("{path}: {}. Correct the migration or the schema", found.bad_results.join("; "))),
        Err(why) => Some(format!("{path} could not be checked against its migrations: {}", why.detail())),
    }
}
