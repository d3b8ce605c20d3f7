//! Keeps a push from dropping a field whose values its migrations may not have carried over. Nothing undoes a drop.

use super::earlier;
use crate::failure::Failure;
use crate::project::api::{Api, strings};
use crate::project::kinds::{Entry, databases::normal, declared};
use crate::project::migrations::Migration;
use crate::project::{Result, survey};

/// Refuses a database that drops a field of a converted table, if more of its records would not fit than now.
pub fn check(api: &Api, database: &Entry, pending: &[Migration]) -> Result<()> {
    let (Some(live), Some(tables)) = (&database.live, database.canonical.get("tables")) else { return Ok(()) };
    for (name, table) in tables.as_object().into_iter().flatten() {
        let is_new = |field: &String| !declared::is_dropped(&database.old("tables")[name], field);
        let Some(field) = strings(&table["dropped"]).into_iter().find(is_new) else { continue };
        let path = normal(&format!("{}/{name}", database.name[0]));
        let converts = |migration: &Migration| migration.converter.as_ref().is_some_and(|it| it.table == path);
        // The effects of a script cannot be predicted.
        if pending.iter().any(converts) && pending.iter().all(|it| it.converter.is_some()) {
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
