//! What a database knows about its migrations, so that a push can tell which of them a restore has undone.
//!
//! A [conversion](super::conversion) is recorded with its table. This module records the other migrations, and the last
//! restore. Its rows are written since format 7.

use super::catalog;
use super::schema::Schema;
use crate::api::*;
use crate::service::table::head::TableState;
use sdk::prelude::*;

/// The names of the recorded migrations, oldest first.
pub static RECORDED: Row<Vec<String>> = Row::new("migrations").large();
/// The point of a restore that is running. The imported rows may include an earlier [`RESTORED`].
pub static RESTORING_TO: Row<Time> = Row::new("restoring_to");
pub static RESTORED: Row<DatabaseRestore> = Row::new("restored");
/// The version that a restored table has for as long as only conversions write to it.
pub static RESTORED_VERSION: Row<i64> = Row::new("restored_version");

/// Beyond this number, the oldest names are forgotten.
const RECORDED_MAX: usize = 1000;

/// Returns whether the rows of this module may be written.
pub fn are_recorded(rows: &impl Read) -> bool {
    // Gate: a database's record of migrations and restores.
    rows.is_active(sdk::Format::V7)
}

pub fn record(tx: &mut Tx, req: RecordMigrationRequest) -> Result<RecordMigrationResponse> {
    catalog::load(tx)?;
    let mut names = tx.get_or_default(&RECORDED)?;
    names.retain(|name| *name != req.name);
    names.push(req.name);
    names.drain(..names.len().saturating_sub(RECORDED_MAX));
    tx.put(&RECORDED, &names).map(|()| RecordMigrationResponse {})
}

/// Records a restore whose tables have got their new versions.
pub fn after_restore(tx: &mut Tx, schema: &Schema) -> Result<()> {
    let Some(point) = tx.get(&RESTORING_TO)? else { return Ok(()) };
    tx.delete(&RESTORING_TO)?;
    tx.put(&RESTORED, &DatabaseRestore { point, time: tx.now() })?;
    for table in schema.names() {
        let mut section = tx.section(table);
        let version = TableState::load(&section)?.head.version;
        section.put(&RESTORED_VERSION, &version)?;
    }
    Ok(())
}

/// Returns [`TableStatus::as_restored`].
pub fn is_as_restored(section: &impl Read, state: &TableState) -> Result<bool> {
    Ok(section.get(&RESTORED_VERSION)? == Some(state.head.version))
}
