//! The stored progress of the running and recent [deletions](crate::service::database::deletion) of a database.

use super::marks::{self, Cascade, timer};
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

/// The deletions that did not finish in their first step and so continued in the background, by id.
pub static DELETIONS: Table<String, Deletion> = Table::new("deletions").large();
const STEP_FAILED: &str = "a step could not be committed";
/// The most deletions that are stored. When a new deletion needs room, the oldest finished one is removed.
pub const KEPT_MAX: usize = 20;

#[derive(Serialize, Deserialize)]
pub struct Deletion {
    pub status: DeletionStatus,
    pub began: Time,
    pub query: String,
    pub params: JsonObject,
    /// The table's version when the deletion began. Records that are created later are not deleted.
    pub until: i64,
    /// The `created` version up to which the table has been scanned. It is `None` while a query finds the records
    /// cheaply.
    pub scanned: Option<i64>,
    /// Where release 0.1.2 was within a large cascade. This release finds its root again, and begins a new cascade.
    pub opened: Vec<(String, String, String)>,
    pub survey: Vec<(String, String, usize, Bytes)>,
}

pub fn all(rows: &impl Read) -> Result<Vec<Deletion>> {
    let mut all: Vec<_> = rows.scan(&DELETIONS).take(KEPT_MAX)?.into_iter().map(|(_, deletion)| deletion).collect();
    all.sort_by_key(|deletion| deletion.began.0);
    for Deletion { status, .. } in &mut all {
        // A timer is removed if its command fails, for example because it would change too much at once.
        if !status.done && rows.timer(&timer(&status.id))?.is_none() {
            (status.done, status.failure) = (true, STEP_FAILED.into());
        }
    }
    Ok(all)
}

pub fn running_queries(rows: &impl Read) -> Result<Vec<String>> {
    Ok(all(rows)?.into_iter().filter(|deletion| !deletion.status.done).map(|deletion| deletion.query).collect())
}

pub fn statuses(rows: &impl Read) -> Result<Vec<DeletionStatus>> {
    let mut statuses: Vec<_> = all(rows)?.into_iter().map(|deletion| deletion.status).collect();
    for Cascade { id, table, .. } in marks::running(rows)?.into_iter().filter(|it| !it.is_part_of_query) {
        let failure = if rows.timer(&timer(&id))?.is_none() { STEP_FAILED } else { "" };
        statuses.push(DeletionStatus::default().id(id).table(table).failure(failure.into()));
    }
    Ok(statuses)
}

pub fn save(tx: &mut Tx, deletion: &Deletion, pause: Duration) -> Result<()> {
    let id = &deletion.status.id;
    tx.put_at(&DELETIONS, id, deletion)?;
    if !deletion.status.done {
        return marks::continue_after(tx, id, pause);
    }
    tx.delete_at(&marks::ON_BEHALF_OF, id)?;
    tx.cancel_timer(&timer(id))
}
