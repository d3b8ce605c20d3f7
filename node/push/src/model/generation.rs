//! A project's *generation* rises with each migration that converts or fills records. Code and pages send it as their
//! `release`, so that they need a new deployment only when the meaning of a value may have changed.

use super::migration::{MigrationCode, MigrationFile, Progress, number};
use super::project::Project;
use super::snapshot::MigrationState;

/// Returns the generation that a migration begins. Generation 0 is before all of them, and their numbers start at 0.
pub fn after(migration: &str) -> u64 {
    number(migration).map_or(0, |number| number.saturating_add(1))
}

/// Returns the generation that a push reaches. Finished migrations count even if their files have been deleted.
pub fn of(project: &Project, state: &MigrationState) -> u64 {
    let names = state.names_of(project);
    let counts = |note: &&Progress| note.is_done || project.migrations.iter().any(|file| file.is_same(note));
    let begun =
        state.all().filter(|note| note.begins_generation() && names.contains(note.project.as_str())).filter(counts);
    let converts = |file: &&MigrationFile| matches!(state.code.get(&file.path), Ok(MigrationCode::Conversion(_)));
    let pending = project.migrations.iter().filter(converts).map(|file| after(&file.name));
    begun.map(|note| after(&note.name)).chain(pending).max().unwrap_or(0)
}

pub fn release(project: &str, generation: u64) -> String {
    format!("{project}/{generation}")
}

/// Returns the generation in a release, if that belongs to the project.
pub fn in_release(project: &str, release: &str) -> Option<u64> {
    release.strip_prefix(project)?.strip_prefix('/')?.parse().ok()
}
