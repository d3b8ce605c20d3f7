//! What a database knows about its migrations, so that a push can tell which of them a restore has undone.
//!
//! A [conversion](crate::service::database::conversion) is recorded with its table. This module records the other migrations, and the
//! restores.

use crate::api::*;
use crate::service::database::schema::catalog;
use crate::service::table::head::TableState;
use sdk::prelude::*;

/// The names of the recorded migrations, oldest first.
pub static RECORDED: Row<Vec<String>> = Row::new("migrations").large();
/// The point of a restore that is running.
pub static RESTORING_TO: Row<Time> = Row::new("restoring_to");
/// The restores, oldest first. A backup includes this row, so a restore adds itself to those of its backup.
pub static RESTORES: Row<Vec<DatabaseRestore>> = Row::new("restores");
/// The time of a restore, and the version that a table has for as long as only conversions have written to it since.
pub static UNWRITTEN: Row<(Time, i64)> = Row::new("unwritten");

/// Beyond this number, the oldest names are forgotten.
const RECORDED_MAX: usize = 1000;
const RESTORES_MAX: usize = 100;

pub fn record(tx: &mut Tx, req: RecordMigrationRequest) -> Result<RecordMigrationResponse> {
    catalog::load(tx)?;
    let mut names = tx.get_or_default(&RECORDED)?;
    names.retain(|name| *name != req.name);
    names.push(req.name);
    names.drain(..names.len().saturating_sub(RECORDED_MAX));
    tx.put(&RECORDED, &names).map(|()| RecordMigrationResponse {})
}

/// Records the restore that is ending, if its point is known, and then returns its time.
pub fn record_restore(tx: &mut Tx) -> Result<Option<Time>> {
    let Some(point) = tx.get(&RESTORING_TO)? else { return Ok(None) };
    tx.delete(&RESTORING_TO)?;
    let (mut restores, time) = (tx.get_or_default(&RESTORES)?, tx.now());
    restores.push(DatabaseRestore { point, time });
    restores.drain(..restores.len().saturating_sub(RESTORES_MAX));
    tx.put(&RESTORES, &restores).map(|()| Some(time))
}

/// Returns [`TableStatus::unwritten_since`].
pub fn unwritten_since(section: &impl Read, state: &TableState) -> Result<Option<Time>> {
    Ok(section.get(&UNWRITTEN)?.and_then(|(since, version)| (version == state.head.version).then_some(since)))
}

/// Keeps [`TableStatus::unwritten_since`] when a restore or a conversion has given a table a new version.
pub fn set_unwritten_since(section: &mut Tx, state: &TableState, since: Option<Time>) -> Result<()> {
    since.map_or(Ok(()), |since| section.put(&UNWRITTEN, &(since, state.head.version)))
}
