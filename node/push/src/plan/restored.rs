//! Finds the migrations that the restore of a database has undone, although their notes still say that they are done.
//!
//! A conversion changes only its database, so a push with `--rerun` repeats it where that is safe. A plain push only
//! warns, because the restore may have been meant to undo it. A script may have changed anything, so it always gets a
//! warning. The note stays as it is until the conversion has ended again, and each push decides anew.

use super::planner::Planner;
use crate::document::Document;
use crate::error::Result;
use crate::model::database::{Database, Table};
use crate::model::kind::Kind;
use crate::model::live::DatabaseState;
use crate::model::migration::{
    ConversionState, Migration, Pending, Progress, WRITTEN_SINCE, database_of, name_of, number,
};
use crate::model::notes::Versioned;
use crate::model::snapshot::MigrationState;
use crate::model::step::{Action, Entry, Plan};
use jiff::Timestamp;
use std::collections::BTreeSet;

pub const CONVERSION_SCOPES: [&str; 3] = ["db:Convert", "db:ReadConversion", "secret:Set"];

/// One of the databases that a project's migrations can reach.
pub struct Migrated {
    pub name: String,
    pub state: DatabaseState,
    /// Its definitions in the account and in the file, with all their backfills.
    live: Database,
    wanted: Database,
}

impl Migrated {
    pub fn all(plan: &Plan) -> Vec<Migrated> {
        let kept = plan.steps.iter().filter(|step| !matches!(step.action, Action::Remove | Action::Forget));
        let entries = kept.map(|step| &step.entry).filter(|entry| entry.kind == Kind::Database);
        let state = |entry: &Entry| entry.live.as_ref().map(|live| live.database.clone()).unwrap_or_default();
        let migrated = |entry: &Entry| Migrated {
            name: entry.name[0].clone(),
            state: state(entry),
            live: entry.old().database().with_implied_backfills(),
            wanted: entry.canonical.database().with_implied_backfills(),
        };
        entries.map(migrated).collect()
    }

    fn wanted(&self, table: &str) -> &Table {
        self.wanted.find(name_of(table)).unwrap_or(Table::empty())
    }

    /// Returns the fields of a table that the project backfills.
    pub fn backfills(&self, table: &str) -> Vec<String> {
        self.wanted(table).backfill.keys().cloned().collect()
    }

    /// Returns the backfilled fields that a conversion is not known to have seen when it first ran.
    pub fn later_backfills(&self, note: &Progress) -> Vec<String> {
        let was_filled = |name: &str| note.backfills.iter().flatten().any(|field| field == name);
        let mut fields = self.backfills(&note.table);
        fields.retain(|field| !self.wanted(&note.table).names(field).into_iter().any(was_filled));
        fields
    }

    /// Returns whether a conversion can run in its original order with the backfills of its table.
    pub fn can_order_backfills(&self, note: &Progress) -> bool {
        let applied = &self.live.table(name_of(&note.table)).backfill;
        let is_applied =
            |field: &str| self.wanted(&note.table).names(field).into_iter().any(|name| applied.get(name).is_some());
        self.later_backfills(note).iter().all(|field| note.backfills.is_some() && !is_applied(field))
    }
}

/// Notes the backfills that precede a new conversion, or finds those that must follow a repeated one.
pub fn order_backfills(migration: &mut Migration, databases: &[Migrated]) {
    let table = &migration.progress.table;
    let Some(database) = databases.iter().find(|database| database.name == database_of(table)) else { return };
    if migration.is_repeated {
        migration.later_backfills = database.later_backfills(&migration.progress);
    } else {
        migration.progress.backfills = Some(database.backfills(table));
    }
}

pub(super) struct Review<'a> {
    pub planner: &'a Planner<'a>,
    pub databases: &'a [Migrated],
    /// The project's notes, in the order of their numbers.
    pub own: &'a [&'a Progress],
    pub state: &'a MigrationState,
    /// The databases that lack an earlier migration which is not repeated.
    pub incomplete: BTreeSet<&'a str>,
}

impl Review<'_> {
    /// Returns the note under which a finished migration must run again. Call it in the order of the migrations.
    pub fn repetition(&mut self, done: &Progress, pending: &mut Pending) -> Result<Option<Progress>> {
        let may_convert = self.planner.need(&CONVERSION_SCOPES).is_ok();
        let is_restored = self.databases.iter().any(|database| database.state.is_restored());
        let (note, state) = match self.as_in_table(done) {
            Ok(found) => found,
            Err(why) if may_convert && is_restored => return Err(why),
            // A push without pending conversions does not need the scope to read them.
            Err(_) => (done.clone(), None),
        };
        match state {
            // The table has held or followed every write since.
            Some(ConversionState::Running) => return Ok(may_convert.then_some(note)),
            Some(ConversionState::Finished) => return Ok(None),
            None if may_convert && !note.table.is_empty() => return Ok(None),
            _ => {}
        }
        for database in self.databases {
            let Some(restored) = self.undone_at(&note, database) else { continue };
            let why = if note.table.is_empty() {
                "a script may also have changed other data"
            } else if !may_convert {
                "this token lacks the scope db:Convert or db:ReadConversion"
            } else if note.is_in_place && database.state.unwritten_since(&note.table).is_none_or(|it| it > restored) {
                WRITTEN_SINCE
            } else if self.incomplete.contains(database.name.as_str()) || self.is_overtaken(&note, database, restored) {
                "it would run out of order"
            } else if !database.can_order_backfills(&note) {
                "it might convert the values of a backfill that was declared after it"
            } else if self.planner.options.rerun {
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
                    self.record_command(database, done),
                ));
                continue;
            };
            self.incomplete.insert(&database.name);
            pending.warnings.push(format!(
                "the database {} was restored to before the migration {}, which does not run again, because {why}. \
                 {}. Otherwise run `{}`",
                database.name,
                note.name,
                done.advice(),
                self.record_command(database, done),
            ));
        }
        Ok(None)
    }

    /// Returns the note under which the table knows a conversion, and its state there.
    fn as_in_table(&self, done: &Progress) -> Result<(Progress, Option<ConversionState>)> {
        let mut found = (done.clone(), None);
        for Versioned { note, .. } in self.state.copies_of(done) {
            match self.state.state(note)? {
                state @ (None | Some(ConversionState::NotBegun)) => found.1 = state,
                state => return Ok((note.clone(), state)),
            }
        }
        Ok(found)
    }

    /// Returns the time of the restore that has undone a migration. A missing record proves nothing by itself, because
    /// a table or a database may be newer than the migration.
    fn undone_at(&self, migration: &Progress, database: &Migrated) -> Option<Timestamp> {
        let is_recorded = self.state.copies_of(migration).any(|copy| database.state.has_recorded(&copy.note));
        database.state.undone_at(self.time_of(migration)?).filter(|_| affects(migration, database) && !is_recorded)
    }

    /// Returns whether a later migration has run on the database since it was `restored`.
    fn is_overtaken(&self, migration: &Progress, database: &Migrated, restored: Timestamp) -> bool {
        let mut later = self.own.iter().filter(|note| note.is_done && number(&note.name) > number(&migration.name));
        later.any(|later| affects(later, database) && self.time_of(later) > Some(restored))
    }

    /// Returns when a migration has finished.
    fn time_of(&self, migration: &Progress) -> Option<Timestamp> {
        self.state.copies_of(migration).filter(|copy| !copy.note.is_inherited).map(|copy| copy.time).min()
    }

    /// Returns the command that tells a database that it does not need a migration again.
    fn record_command(&self, database: &Migrated, note: &Progress) -> String {
        let service = &self.state.service;
        format!("commons call {service} RecordMigration --database {} --name {:?}", database.name, note.full_name())
    }
}

fn affects(migration: &Progress, database: &Migrated) -> bool {
    migration.table.is_empty() || database_of(&migration.table) == database.name
}

/// Warns of a finished conversion that is running again, because its database was restored to that moment.
pub fn half_converted(state: &MigrationState, note: &Progress) -> Option<String> {
    let (name, table) = (&note.name, &note.table);
    let effect = if note.is_in_place { " and takes no writes" } else { "" };
    (note.is_done && state.state(note).ok()?? == ConversionState::Running).then(|| {
        format!(
            "{table} was restored to a moment during the migration {name}, so it may be half converted{effect}. A push \
             with that file and the scope db:Convert finishes it"
        )
    })
}
