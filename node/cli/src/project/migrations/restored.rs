//! Finds the migrations that the restore of a database has undone, although their notes still say that they are done.
//!
//! A conversion changes only its database, so a push with `--rerun` repeats it where that is safe. A plain push only
//! warns, because the restore may have been meant to undo it. A script may have changed anything, so it always gets a
//! warning. The note stays as it is until the conversion has ended again, and each push decides anew.

use super::databases::{Database, database_of};
use super::{FOLDER, Migration, Pending, Progress, conversion_scopes, number};
use crate::project::api::Api;
use crate::project::plan::Planner;
use crate::project::{Result, notes};
use jiff::Timestamp;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

pub const WRITTEN_SINCE: &str = "its table has been written since the restore, and it would convert those values too";

pub struct Review<'a> {
    pub planner: &'a Planner<'a>,
    pub databases: &'a [Database],
    /// Whether the push has `--rerun`.
    pub rerun: bool,
    /// The project's notes.
    pub own: &'a [&'a Progress],
    /// All notes of the account. A database knows a migration under the name that its project had at the time, and the
    /// notes under that name stop counting as `own` once a migration is edited.
    pub notes: &'a [(Progress, Value)],
    /// The databases that lack an earlier migration which is not repeated.
    pub incomplete: BTreeSet<&'a str>,
}

impl Review<'_> {
    /// Returns the note under which a finished migration must run again. Call it in the order of the migrations.
    pub fn repetition(&mut self, done: &Progress, pending: &mut Pending) -> Result<Option<Progress>> {
        let api = self.planner.context.api;
        let may_convert = self.planner.need(&conversion_scopes()).is_ok();
        let is_restored = self.databases.iter().any(Database::is_restored);
        let (note, state) = match self.as_in_table(done) {
            Ok(found) => found,
            Err(why) if may_convert && is_restored => return Err(why),
            // A push without pending conversions does not need the scope to read them.
            Err(_) => (done.clone(), None),
        };
        match state.as_deref() {
            // The table has held or followed every write since.
            Some("running") => return Ok(may_convert.then_some(note)),
            Some("finished") => return Ok(None),
            None if may_convert && !note.table.is_empty() => return Ok(None),
            _ => {}
        }
        for database in self.databases {
            let Some(restored) = self.undone_at(&note, database)? else { continue };
            let why = if note.table.is_empty() {
                "a script may also have changed other data"
            } else if !may_convert {
                "this token lacks the scope db:Convert or db:ReadConversion"
            } else if note.is_in_place && database.unwritten_since(&note.table).is_none_or(|it| it > restored) {
                WRITTEN_SINCE
            } else if self.incomplete.contains(database.name.as_str())
                || self.is_overtaken(&note, database, restored)?
            {
                "it would run out of order"
            } else if !database.can_order_backfills(&note) {
                "it might convert the values of a backfill that was declared after it"
            } else if self.rerun {
                return Ok(Some(note));
            } else if !database.later_backfills(&note).is_empty() {
                "a push without --rerun applies a later backfill, whose values it would then convert"
            } else {
                pending.warnings.push(format!(
                    "the database {} was restored to before the migration {}. To repeat it, push with --rerun before \
                     anything writes to {}. Otherwise run `{}`",
                    database.name,
                    note.name,
                    note.table,
                    record_command(api, database, done),
                ));
                continue;
            };
            self.incomplete.insert(&database.name);
            pending.warnings.push(format!(
                "the database {} was restored to before the migration {}, which does not run again, because {why}. \
                 {}. Otherwise run `{}`",
                database.name,
                note.name,
                advice(done),
                record_command(api, database, done),
            ));
        }
        Ok(None)
    }

    fn notes_of(&self, migration: &Progress) -> impl Iterator<Item = &Progress> {
        let notes = self.notes.iter().map(|(note, _)| note);
        notes.filter(move |note| note.name == migration.name && note.table == migration.table)
    }

    /// Returns the note under which the table knows a conversion, and its state there.
    fn as_in_table(&self, done: &Progress) -> Result<(Progress, Option<String>)> {
        let mut found = (done.clone(), None);
        for note in self.notes_of(done) {
            match state(self.planner.context.api, note)? {
                Some(state) if !state.is_empty() => return Ok((note.clone(), Some(state))),
                state => found.1 = state,
            }
        }
        Ok(found)
    }

    /// Returns the time of the restore that has undone a migration. A missing record proves nothing by itself, because
    /// a table or a database may be newer than the migration.
    fn undone_at(&self, migration: &Progress, database: &Database) -> Result<Option<Timestamp>> {
        let is_affected = migration.table.is_empty() || database_of(&migration.table) == database.name;
        let is_missing = is_affected && !self.notes_of(migration).any(|note| database.has_recorded(note));
        if !is_missing || !database.is_restored() {
            return Ok(None);
        }
        Ok(self.time_of(migration)?.and_then(|time| database.undone_at(time)))
    }

    /// Returns whether a later migration has run on the database since it was `restored`.
    fn is_overtaken(&self, migration: &Progress, database: &Database, restored: Timestamp) -> Result<bool> {
        for later in self.own.iter().filter(|note| note.is_done && number(&note.name) > number(&migration.name)) {
            let is_affected = later.table.is_empty() || database_of(&later.table) == database.name;
            if is_affected && self.time_of(later)? > Some(restored) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns when a migration has finished.
    fn time_of(&self, migration: &Progress) -> Result<Option<Timestamp>> {
        let originals = self.notes_of(migration).filter(|note| !note.is_inherited);
        let times = originals.map(|note| notes::time(self.planner.context.api, &note.key()));
        Ok(times.collect::<Result<Vec<_>>>()?.into_iter().min())
    }
}

/// Returns the state of a conversion in its table, or `None` if there is no such table.
pub fn state(api: &Api, note: &Progress) -> Result<Option<String>> {
    if note.table.is_empty() {
        return Ok(None);
    }
    let page = api.find("db.ReadConversion", note.address())?.unwrap_or_default();
    Ok(page["status"]["state"].as_str().map(String::from))
}

/// Warns of a finished conversion that is running again, because its database was restored to that moment.
pub fn half_converted(api: &Api, note: &Progress) -> Option<String> {
    let (name, table) = (&note.name, &note.table);
    let effect = if note.is_in_place { " and takes no writes" } else { "" };
    (note.is_done && state(api, note).ok()?? == "running").then(|| {
        format!(
            "{table} was restored to a moment during the migration {name}, so it may be half converted{effect}. A push \
             with that file and the scope db:Convert finishes it"
        )
    })
}

/// Describes a finished conversion that a table has not been through, and that is not `pending` again.
pub fn lost(api: &Api, table: &str, pending: &[Migration]) -> Result<Option<String>> {
    let (notes, mut lost, mut finished) = (notes::load::<Progress>(api, FOLDER)?, BTreeMap::new(), vec![]);
    finished.extend(pending.iter().filter(|it| it.converts(table)).map(|it| &it.progress.name));
    let database = Database::read(api, database_of(table))?;
    for (note, _) in notes.iter().filter(|(note, _)| note.is_done && note.table == table) {
        match api.find("db.ReadConversion", note.address())? {
            Some(page) if page["status"]["state"] != "finished" && !database.has_recorded(note) => {
                _ = lost.insert(&note.name, note)
            }
            _ => finished.push(&note.name),
        }
    }
    // A renamed project has a note under each name, and the table knows only one of them.
    let lost = lost.into_values().find(|note| !finished.contains(&&note.name));
    Ok(lost
        .map(|note| format!("the table was restored or replaced after the migration {}. {}", note.name, advice(note))))
}

fn advice(note: &Progress) -> String {
    format!("If its records still need that migration, delete the secret {}, and push with --rerun", note.key())
}

/// Returns the command that tells a database that it does not need a migration again.
fn record_command(api: &Api, database: &Database, note: &Progress) -> String {
    let service = api.route("db").1;
    format!("commons call {service} RecordMigration --database {} --name {:?}", database.name, note.full_name())
}
