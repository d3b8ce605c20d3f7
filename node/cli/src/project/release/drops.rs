//! Keeps a push from dropping a field whose values its migrations may not have carried over. Nothing undoes a drop.

use super::earlier;
use crate::project::api::{Api, detail, strings};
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

/// Describes each drop from a converted table in which more records would not fit than now, or whose conversion has been
/// edited, or undone by a restore.
pub fn objections(api: &Api, database: &Entry, pending: &[Migration]) -> Vec<String> {
    let objection = |(name, field): (&String, String)| {
        let path = normal(&format!("{}/{name}", database.name[0]));
        let unknown = |why| Some(format!("the table could not be checked: {}", detail(&why)));
        let why = reason(api, database, (name, &path), pending).unwrap_or_else(unknown)?;
        Some(format!("this push would delete the values of {field} in {path}, but {why}"))
    };
    tables(database).filter_map(objection).collect()
}

fn reason(api: &Api, database: &Entry, (name, path): (&str, &str), pending: &[Migration]) -> Result<Option<String>> {
    let Some(live) = &database.live else { return Ok(None) };
    if let Some(why) = migrations::lost(api, path, pending)? {
        return Ok(Some(why));
    }
    if let Some(edited) = pending.iter().find(|it| it.converts(path) && it.has_earlier_results(api)) {
        let advice = "Check those, and drop the field in a later push";
        return Ok(Some(format!("{} was edited after it had converted records. {advice}", edited.path)));
    }
    // The effects of a script cannot be predicted.
    if !pending.iter().any(|it| it.converts(path)) || pending.iter().any(|it| it.converter.is_none()) {
        return Ok(None);
    }
    let found = survey::database(api, &database.name[0], &database.canonical, pending)?;
    let before = earlier::misfits(live).remove(name).unwrap_or_default();
    let is_worse = found.failures.is_empty() && found.misfit_counts.get(name).is_some_and(|after| *after > before);
    let advice = "Correct them, or drop the field in a later push";
    Ok(is_worse.then(|| format!("after its migrations: {}. {advice}", found.misfits.join("; "))))
}
