//! Says why a table is held, and whether the push that holds it is still running.
//!
//! A running push takes a step every few seconds, even while it works on something else.

use super::state::{self, Conversion};
use crate::service::database::schema::catalog;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use std::time::Duration;

/// When a conversion of a held table last took a step.
pub static LAST_STEP: Row<Time> = Row::new("conversion_last_step");

/// The lock of a killed push expires after the same time.
const INTERRUPTED_AFTER: Duration = Duration::from_secs(30);

pub struct Hold {
    /// The full name of the table.
    table: String,
    migration: String,
    last_step: Option<Time>,
}

impl Hold {
    pub fn of(rows: &impl Read, table: &str) -> Result<Option<Hold>> {
        let section = rows.read_section(table);
        let Some(holder) = state::running(&section)?.into_iter().find(Conversion::refuses_writes) else {
            return Ok(None);
        };
        // A project without a name leaves only the slash before the migration's name.
        let migration = holder.name.trim_start_matches('/').into();
        Ok(Some(Hold { table: format!("{}{table}", rows.key()), migration, last_step: section.get(&LAST_STEP)? }))
    }

    fn is_interrupted(&self, rows: &impl Read) -> bool {
        self.last_step.is_none_or(|time| time.plus(INTERRUPTED_AFTER) <= rows.now())
    }

    /// Names the table, the migration and the remedy.
    pub fn explain(&self, rows: &impl Read) -> String {
        let Hold { table, migration, .. } = self;
        let state = if self.is_interrupted(rows) {
            "was interrupted. Run"
        } else {
            "is changing it until the release is live. If that push has stopped, run"
        };
        format!(
            "table {table} takes no writes, because the migration {migration} {state} `commons push` again to finish it"
        )
    }
}

/// Notes that a conversion of the table in this section has taken a step.
pub fn note_step(section: &mut Tx, running: &[Conversion]) -> Result<()> {
    let now = section.now();
    if running.iter().any(Conversion::refuses_writes) {
        section.put(&LAST_STEP, &now)
    } else {
        section.delete(&LAST_STEP)
    }
}

/// Counts the tables of a database that an interrupted push has left held, for the doctor.
pub fn closed_tables(view: &View) -> Result<Option<Observation>> {
    let mut closed = vec![];
    for table in catalog::load(view)?.names() {
        closed.extend(Hold::of(view, table)?.filter(|hold| hold.is_interrupted(view)));
    }
    let time = closed.iter().filter_map(|hold| hold.last_step).max().unwrap_or_default();
    let names: Vec<_> = closed.iter().map(|hold| format!("{} (migration {:?})", hold.table, hold.migration)).collect();
    Ok(Some(Measure::ClosedTables.counted(names.join(" and "), closed.len() as u64, time)))
}
