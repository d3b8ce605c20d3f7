//! Decides about migrations whose notes have been deleted, from what the databases know about them.

use super::planner::Planner;
use super::restored::Migrated;
use crate::error::Problem;
use crate::model::file::Mistake;
use crate::model::migration::{ConversionState, Migration, Pending, Progress};

/// Gives the migrations that have run their notes back, unless `--rerun` asks to repeat them. Returns a mistake for
/// each one that comes before them and is not known to have run.
pub(super) fn apply(planner: &Planner, databases: &[Migrated], pending: &mut Pending) -> Vec<Mistake> {
    let has_lost_note = |it: &Migration| {
        let is_finished = it.status.is_some_and(|status| status.state == ConversionState::Finished);
        it.version.is_none() && (is_finished || databases.iter().any(|db| db.state.has_recorded(&it.progress)))
    };
    let Some(last) = pending.migrations.iter().rposition(has_lost_note) else { return vec![] };
    let mistake = |it: &Migration| {
        let why = format!(
            "{} has already run, so this one needs a higher number. If it has run too, record that with `commons \
             call {} RecordMigration --database DATABASE --name {:?}`",
            pending.migrations[last].name(),
            planner.account.migrations.service,
            it.progress.full_name()
        );
        Mistake { kind: None, place: it.path.clone(), problem: Problem::MigrationConflict(why) }
    };
    // A conversion of a table that does not exist, or that is still running, has no record yet.
    let is_new = |it: &&Migration| match it.status {
        Some(status) => status.state == ConversionState::NotBegun,
        None => it.converter().is_none(),
    };
    let unknown = pending.migrations[..last].iter().filter(|it| it.version.is_none() && !has_lost_note(it));
    let mistakes = unknown.filter(is_new).map(mistake).collect();
    for done in pending.migrations.extract_if(.., |it| has_lost_note(it) && !planner.options.rerun) {
        pending.warnings.push(format!("the migration {} has lost its note, and does not run again", done.name()));
        pending.inherited.push(Progress { is_done: true, backfills: None, ..done.progress });
    }
    mistakes
}
