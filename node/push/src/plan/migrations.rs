//! Finds the migrations that a push must run, from the folder, the notes and the records in the databases.

use super::planner::Planner;
use super::recorded;
use super::restored::{self, CONVERSION_SCOPES};
use super::restored::{Migrated, Review};
use crate::error::{Error, Problem, Result, invalid, refused};
use crate::model::file::Mistake;
use crate::model::migration::ConversionState::{Cancelled, Finished, NotBegun, Running};
use crate::model::migration::{
    self, Converter, Migration, MigrationCode, MigrationFile, Pending, Progress, cancel_command, database_of, number,
};
use crate::model::notes::{Stored, Versioned};
use crate::model::project::Project;
use crate::model::snapshot::MigrationState;
use std::collections::BTreeSet;

/// How long a step can be repeated safely. A request id is kept for 24 hours, and one hour is left for clock skew.
const REPEATABLE_SECS: i64 = 23 * 3600;
/// The most numbers in [`Progress::follows`], which must fit into a secret.
const FOLLOWS_MAX: usize = 200;

struct Selector<'a> {
    planner: &'a Planner<'a>,
    state: &'a MigrationState,
    /// The names that the project has had.
    names: BTreeSet<&'a str>,
    review: Review<'a>,
    pending: Pending,
    mistakes: Vec<Mistake>,
}

/// Returns the migrations that have not finished, after checking them.
pub(super) fn pending(planner: &Planner, project: &Project) -> Result<(Pending, Vec<Mistake>)> {
    let (state, files) = (&planner.account.migrations, &project.migrations);
    let names = state.names_of(project);
    let mut own: Vec<_> = state.all().filter(|old| names.contains(old.project.as_str())).collect();
    own.sort_by_key(|old| number(&old.name));
    let databases = &Migrated::all(&planner.plan);
    let review = Review { planner, databases, own: &own, state, incomplete: BTreeSet::new() };
    let mut selector = Selector { planner, state, names, review, pending: Pending::default(), mistakes: vec![] };
    for (at, file) in files.iter().enumerate() {
        match selector.select(file, &files[..at]) {
            Ok(migration) => selector.pending.migrations.extend(migration),
            Err(why) => selector.refuse(file.path.display().to_string(), why.into_problem()?),
        }
    }
    selector.mistakes.extend(recorded::apply(planner, databases, &mut selector.pending));
    selector.pending.warnings.extend(selector.pending.migrations.iter().filter_map(|it| warning(it, databases)));
    let newest = files.last().and_then(|file| number(&file.name));
    for (at, old) in own.iter().enumerate() {
        selector.check_note(old, &own[at..], newest)?;
    }
    Ok((selector.pending, selector.mistakes))
}

impl Selector<'_> {
    fn refuse(&mut self, place: String, problem: Problem) {
        self.mistakes.push(Mistake { kind: None, place, problem });
    }

    /// Returns the migration of a file, unless it has already run.
    fn select(&mut self, file: &MigrationFile, earlier: &[MigrationFile]) -> Result<Option<Migration>> {
        if number(&file.name).is_none() {
            return invalid("the name must start with a number, as in 0001-add-status.js");
        } else if !migration::has_known_extension(&file.path) {
            return invalid("a migration is a .js or .ts file");
        } else if earlier.last().is_some_and(|previous| number(&previous.name) == number(&file.name)) {
            return invalid("another migration has this number");
        }
        let new = Progress {
            project: self.planner.plan.project.clone(),
            name: file.name.clone(),
            digest: file.digest.clone().map_err(Error::Usage)?,
            follows: Some(earlier.iter().rev().take(FOLLOWS_MAX).filter_map(|file| number(&file.name)).collect()),
            ..Progress::default()
        };
        let progress = match self.state.note_of(file, &self.names) {
            None => Some(self.first_run(file, new)?),
            Some(old) if old.is_done => self.repetition(old, new)?,
            Some(old) => Some(self.continuation(old, new)?),
        };
        progress.map_or(Ok(None), |progress| self.with_code(file, progress))
    }

    fn first_run(&mut self, file: &MigrationFile, new: Progress) -> Result<Progress> {
        let refuse = |why: String| refused(Problem::MigrationConflict(why));
        let own = self.review.own;
        if let Some(other) = self.state.all().find(|old| file.is_same(old)) {
            return refuse(format!(
                "the project {:?} has run {}, but its migrations differ from these, so it is unclear whether this one \
                 has run. If you have renamed that project, keep the old name, or push once with all its migrations as \
                 they were when they ran. If this is another project, rename this file and add a comment to it",
                other.project, other.name
            ));
        }
        if let Some(old) = own.iter().find(|old| old.digest == new.digest) {
            return refuse(format!(
                "it has already run as {}. To run it again, change it, for example by adding a comment",
                old.name
            ));
        }
        let later = own.iter().filter(|old| number(&old.name) >= number(&new.name));
        let too_low = |later: &Progress| format!("{} has already run, so this one needs a higher number", later.name);
        let is_inserted = |later: &Progress| {
            later.follows.as_ref().zip(number(&new.name)).is_some_and(|(follows, own)| !follows.contains(&own))
        };
        match later.min_by_key(|old| number(&old.name)) {
            Some(later) if number(&later.name) == number(&new.name) || is_inserted(later) => refuse(too_low(later)),
            Some(later) if !self.planner.options.rerun => refused(Problem::NeedsRerun(
                too_low(later) + ". If you have deleted its note to repeat it, pass --rerun",
            )),
            later => {
                self.pending.warnings.extend(later.map(|later| {
                    format!("the migration {} runs after {}, although it has a lower number", new.name, later.name)
                }));
                Ok(new)
            }
        }
    }

    /// Returns the progress from which a finished migration starts again, if a restore has undone it.
    fn repetition(&mut self, old: &Progress, new: Progress) -> Result<Option<Progress>> {
        let (pending, is_edited) = (&mut self.pending, old.digest != new.digest);
        if let Some(undone) = self.review.repetition(old, pending)? {
            return Ok(Some(Progress { digest: new.digest, is_done: false, ..undone }));
        }
        if old.project != new.project {
            let (name, earlier) = (&old.name, &old.project);
            pending
                .warnings
                .push(format!("the migration {name} ran in the project {earlier:?}, and does not run again"));
            pending.inherited.push(Progress { project: new.project, is_inherited: true, ..old.clone() });
        }
        pending.warnings.extend(
            is_edited.then(|| format!("the migration {} was edited after it ran, and does not run again", old.name)),
        );
        Ok(None)
    }

    /// Returns the progress from which an unfinished migration goes on.
    fn continuation(&mut self, old: &Progress, new: Progress) -> Result<Progress> {
        let (pending, is_edited) = (&mut self.pending, old.digest != new.digest);
        let (rerun, now) = (self.planner.options.rerun, self.state.now);
        // A conversion goes on from its cursor, whatever has changed since.
        if !old.table.is_empty() {
            let effect =
                "any records that it has converted keep their values. Correct them in a new migration without `fills`";
            pending.warnings.extend(
                is_edited.then(|| format!("the migration {} was edited after it began, and {effect}", old.name)),
            );
            return Ok(Progress { digest: new.digest, ..old.clone() });
        }
        // Under its own request id, a step can be repeated even while it runs.
        if rerun && old.leased_until > now {
            return refused(Problem::MigrationConflict(format!(
                "another push may be running it. Try again in {} s",
                old.leased_until - now
            )));
        }
        if !rerun && (is_edited || now - old.began > REPEATABLE_SECS) {
            let cause = if is_edited { "it has been edited since" } else { "it is too late to continue safely" };
            return refused(Problem::NeedsRerun(format!(
                "an earlier run did not finish, and {cause}. Check what it has written, and pass --rerun to run it again"
            )));
        }
        let request_id = if rerun { String::new() } else { old.request_id.clone() };
        Ok(Progress { digest: new.digest, request_id, ..old.clone() })
    }

    /// Checks a migration's code and the scopes that it needs.
    fn with_code(&mut self, file: &MigrationFile, progress: Progress) -> Result<Option<Migration>> {
        let stored = self.state.notes.iter().find(|old| old.note.key() == progress.key());
        let note = stored.map(|stored| &stored.note);
        let mut migration = Migration {
            path: file.path.display().to_string(),
            version: stored.map(|stored| stored.version.clone()),
            is_edited: note.is_some_and(|old| old.digest != progress.digest),
            is_repeated: note.is_some_and(|old| old.is_done),
            progress,
            databases: self.review.databases.iter().map(|database| database.name.clone()).collect(),
            later_backfills: vec![],
            notes_beginning: false,
            code: self.state.code.get(&file.path)?.clone(),
            status: None,
        };
        migration.progress.table = migration.converter().map(|it| it.table.clone()).unwrap_or_default();
        migration.progress.is_in_place = migration.converter().is_some_and(Converter::holds);
        migration.progress.is_fill_of_generation = migration.converter().is_some_and(|it| !it.holds());
        if let MigrationCode::Script(code) = &migration.code {
            self.planner.need(&["function:write", "secret:Set"])?;
            self.planner.checker.try_script(&migration.progress.function(), code)?;
        } else {
            self.planner.need(&CONVERSION_SCOPES)?;
            migration.status = *self.state.conversions.get(&migration.progress.address())?;
            restored::order_backfills(&mut migration, self.review.databases);
            if !migration.is_repeated {
                self.refuse_cancelled(&migration, stored)?;
                migration.notes_beginning = !migration.progress.is_in_place;
            }
        }
        let is_same_kind =
            |old: &Progress| migration.converts(&old.table) && migration.progress.is_in_place == old.is_in_place;
        if migration.is_repeated && !note.is_some_and(is_same_kind) {
            let why = "its table or its kind has changed since it ran, so the restore does not make it run again";
            self.pending.warnings.push(format!("{}: {why}", migration.path));
            self.review.incomplete.extend(note.map(|old| database_of(&old.table)));
            return Ok(None);
        }
        Ok(Some(migration))
    }

    /// Refuses a conversion that would miss the edits since it was cancelled.
    fn refuse_cancelled(&self, migration: &Migration, stored: Option<&Versioned<Progress>>) -> Result<()> {
        let table = &migration.progress.table;
        let database = self.review.databases.iter().find(|database| database.name == database_of(table));
        let is_restored = |time| database.is_some_and(|database| database.state.is_restored_since(time));
        let is_cancelled = match migration.status.map(|status| status.state) {
            Some(NotBegun) => stored.is_some_and(|old| old.note.has_begun && !is_restored(old.time)),
            state => state == Some(Cancelled),
        };
        if !is_cancelled || self.planner.options.rerun {
            return Ok(());
        }
        refused(Problem::NeedsRerun(format!(
            "it was cancelled, so it would miss the edits since then to the records of {table} that it had converted. \
             Replace it by a migration with a higher number, or check those records and pass --rerun"
        )))
    }

    /// Compares a note with the pending migrations. `newest` is the highest number in the folder.
    fn check_note(&mut self, old: &Progress, later: &[&Progress], newest: Option<u64>) -> Result<()> {
        let state = if old.is_done { None } else { self.state.state(old)? };
        let pending = &mut self.pending;
        let is_continued = pending.migrations.iter().any(|it| it.progress.address() == old.address());
        if !is_continued {
            pending.warnings.extend(restored::half_converted(self.state, old));
        }
        // A fill can go on following writes while other changes are pushed.
        let is_in_the_way = old.is_in_place || pending.migrations.iter().any(|it| it.progress.table == old.table);
        if state == Some(Running) && is_in_the_way && !is_continued && self.mistakes.is_empty() {
            let why = format!(
                "the migration {} has begun to convert {}, but is no longer in the folder in that form. Put it back, or \
                 give it up with `{}`",
                old.name,
                old.table,
                cancel_command(&self.state.service, &old.table)
            );
            self.refuse(String::new(), Problem::MigrationConflict(why));
        }
        let is_given_up = old.is_in_place && is_continued && matches!(state, Some(NotBegun | Cancelled));
        if let Some(script) =
            later.iter().find(|later| later.table.is_empty()).filter(|_| is_given_up && !self.planner.options.rerun)
        {
            let why = format!(
                "the migration {} was given up after {} had begun, so it would also convert what that has written \
                 to {}. Check those records, and pass --rerun to run it anyway",
                old.name, script.name, old.table
            );
            self.refuse(String::new(), Problem::NeedsRerun(why));
        }
        // A conversion that failed before it changed anything has left no trace.
        if number(&old.name) > newest && state != Some(NotBegun) {
            self.pending.missing = Some(old.name.clone());
        }
        Ok(())
    }
}

/// Warns of a migration about which its database knows more than its note.
fn warning(migration: &Migration, databases: &[Migrated]) -> Option<String> {
    let Progress { name, table, is_in_place, .. } = &migration.progress;
    let has_note = migration.version.is_some();
    let what = match migration.status.map(|status| status.state) {
        Some(Cancelled) => format!(
            "was cancelled, and continues where it stopped. It misses any edits since then to the records of {table} \
             that it had converted, so check those"
        ),
        _ if migration.is_repeated => format!("runs again, because a restore of {table} has undone it"),
        Some(NotBegun) if has_note && !is_in_place => format!(
            "starts again. If it was cancelled, the fields that it had filled miss any edits to {table} since then, \
             so check those"
        ),
        Some(Finished) if !has_note => format!("has lost its note, but has run on {table}, and converts nothing"),
        None if !has_note && databases.iter().any(|database| database.state.has_recorded(&migration.progress)) => {
            "has already run, but its note was deleted, so it runs again and repeats its writes".into()
        }
        _ => return None,
    };
    Some(format!("the migration {name} {what}"))
}
