//! Keeps a push from dropping a field whose values its migrations may not have carried over. Nothing undoes a drop.

use super::survey;
use crate::api::calls::Reader;
use crate::error::{Error, Result};
use crate::fetch::{self, conversions, stored};
use crate::model::migration::{ConversionState, Migration, Progress, database_of};
use crate::model::step::Entry;
use std::collections::BTreeMap;

/// Describes each drop from a converted table in which more records would not fit than now, or whose conversion has been
/// edited, or undone by a restore.
pub fn objections(api: &Reader, database: &Entry, pending: &[Migration]) -> Vec<String> {
    let objection = |(name, field): (&String, &String)| {
        let path = database.table_name(name);
        let unknown = |why: Error| Some(format!("the table could not be checked: {}", why.detail()));
        let why = reason(api, database, (name, &path), pending).unwrap_or_else(unknown)?;
        Some(format!("this push would delete the values of {field} in {path}, but {why}"))
    };
    database.drops().filter_map(objection).collect()
}

fn reason(api: &Reader, database: &Entry, (name, path): (&str, &str), pending: &[Migration]) -> Result<Option<String>> {
    let Some(live) = &database.live else { return Ok(None) };
    if let Some(why) = lost(api, path, pending)? {
        return Ok(Some(why));
    }
    if let Some(edited) = pending.iter().find(|it| it.converts(path) && it.has_earlier_results()) {
        let advice = "Check those, and drop the field in a later push";
        return Ok(Some(format!("{} was edited after it had converted records. {advice}", edited.path)));
    }
    // The effects of a script cannot be predicted.
    if !pending.iter().any(|it| it.converts(path)) || pending.iter().any(|it| it.converter().is_none()) {
        return Ok(None);
    }
    let found = survey::database(api, &database.name[0], database.canonical.database(), pending)?;
    let before = live.database.misfits().remove(name).unwrap_or_default();
    let is_worse = found.failures.is_empty() && found.misfit_counts.get(name).is_some_and(|after| *after > before);
    let advice = "Correct them, or drop the field in a later push";
    Ok(is_worse.then(|| format!("after its migrations: {}. {advice}", found.misfits.join("; "))))
}

/// Describes a finished conversion that a table has not been through, and that is not `pending` again.
fn lost(api: &Reader, table: &str, pending: &[Migration]) -> Result<Option<String>> {
    let (notes, mut lost, mut finished) = (stored::notes::<Progress>(api)?, BTreeMap::new(), vec![]);
    finished.extend(pending.iter().filter(|it| it.converts(table)).map(|it| &it.progress.name));
    let database = fetch::tables::state(api, database_of(table))?;
    for note in notes.iter().filter(|note| note.is_done && note.table == table) {
        match conversions::status(api, note.address())? {
            Some(status) if status.state != ConversionState::Finished && !database.has_recorded(note) => {
                _ = lost.insert(&note.name, note)
            }
            _ => finished.push(&note.name),
        }
    }
    // A renamed project has a note under each name, and the table knows only one of them.
    let lost = lost.into_values().find(|note| !finished.contains(&&note.name));
    Ok(lost
        .map(|note| format!("the table was restored or replaced after the migration {}. {}", note.name, note.advice())))
}
