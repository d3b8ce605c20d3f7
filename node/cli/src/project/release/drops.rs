//! Keeps a push from dropping a field whose values its migrations may not have carried over. Nothing undoes a drop.

use super::earlier;
use crate::failure::Failure;
use crate::project::api::{Api, strings};
use crate::project::kinds::{Entry, databases::normal, declared};
use crate::project::migrations::{self, Migration};
use crate::project::{Result, survey};

/// Returns each table in which an entry newly drops fields, with the first of them.
pub fn tables(database: &Entry) -> impl Iterator<Item = (&String, String)> {
    let tables = database.canonical.get("tables").and_then(|tables| tables.as_object());
    tables.into_iter().flatten().filter_map(|(name, table)| {
        let is_new = |field: &String| !declared::is_dropped(&database.old("tables")[name], field);
        Some((name, strings(&table["dropped"]).into_iter().find(is_new)?))
    })
}

/// Refuses a database that drops a field of a converted table, if more of its records would not fit than now, or if the
/// conversion has been edited, or undone by a restore.
pub fn check(api: &Api, database: &Entry, pending: &[Migration]) -> Result<()> {
    let Some(live) = &database.live else { return Ok(()) };
    for (name, field) in tables(database) {
        let path = normal(&format!("{}/{name}", database.name[0]));
        if let Some(why) = migrations::lost(api, &path)? {
            return Err(Failure::Run(format!(
                "this push would delete the values of {field} in {path}, but {why}. To drop the field anyway, pass \
                 --force. Nothing was changed"
            )));
        }
        if let Some(edited) = pending.iter().find(|it| it.converts(&path) && it.has_earlier_results(api)) {
            return Err(Failure::Run(format!(
                "this push would delete the values of {field} in {path}, but {} was edited after it had converted records. \
                 Nothing was changed. Check those, and drop the field in a later push, or pass --force",
                edited.path
            )));
        }
        // The effects of a script cannot be predicted.
        if pending.iter().any(|it| it.converts(&path)) && pending.iter().all(|it| it.converter.is_some()) {
            let found = survey::database(api, &database.name[0], &database.canonical, pending)?;
            let before = earlier::misfits(live).remove(name).unwrap_or_default();
            if found.failures.is_empty() && found.misfit_counts.get(name).is_some_and(|after| *after > before) {
                return Err(Failure::Run(format!(
                    "this push would delete the values of {field} in {path}, but after its migrations: {}. Nothing was \
                     changed. Correct them, drop the field in a later push, or pass --force",
                    found.misfits.join("; ")
                )));
            }
        }
    }
    Ok(())
}
