//! Sets databases, and waits for their indexes.

use super::store;
use crate::api::calls::{Reader, Writer};
use crate::api::db;
use crate::api::endpoint::{Both, Warnings};
use crate::error::Result;
use crate::model::declared;
use crate::model::notes::AddedField;
use crate::model::step::Entry;
use std::time::{Duration, Instant};

/// How long a push waits for indexes to be built and records to be checked. Unique indexes have no limit.
const READY_WITHIN: Duration = Duration::from_secs(10);
const READ_EVERY: Duration = Duration::from_millis(100);

pub fn set_schema(api: &Writer, entry: &Entry) -> Result<Warnings> {
    api.write(db::SET_SCHEMA, Both(entry.id(), entry.spec.database().clone()))
}

pub fn set_database(api: &Writer, entry: &mut Entry) -> Result<()> {
    if api.is_rehearsal() {
        let reply = set_schema(api, entry)?;
        entry.warnings.extend(reply.warnings);
        return Ok(());
    }
    // The first call leaves the notes even if the push is killed, and the second gives them their final time.
    note_added_fields(api, entry)?;
    set_schema(api, entry)?;
    note_added_fields(api, entry)?;
    until_ready(api, entry)
}

fn note_added_fields(api: &Writer, entry: &Entry) -> Result<()> {
    let Some(live) = &entry.live else { return Ok(()) };
    for (name, new) in entry.canonical.database().tables.iter() {
        let Some(old) = live.spec.database().tables.get(name) else { continue };
        for field in declared::added_names(old, new, live.database.retired.get(name)) {
            let aliases = new.names(field).into_iter().filter(|name| *name != field).map(String::from).collect();
            store::note(
                api,
                &AddedField { table: entry.table_name(name), field: field.into(), aliases, is_in_events: true },
            )?;
        }
    }
    Ok(())
}

/// Waits until the background work of a database has ended.
fn until_ready(api: &Reader, entry: &mut Entry) -> Result<()> {
    let began = Instant::now();
    loop {
        let Both(state, _) = api.read(db::DESCRIBE_DATABASE, entry.id())?;
        let is_checked = entry.is_temporary || state.declared().all(|table| table.unchecked.0 == 0);
        let building = Vec::from_iter(state.declared().flat_map(|table| &table.indexes).filter(|it| it.is_building()));
        if is_checked && building.is_empty() {
            return Ok(());
        }
        let must_wait = building.iter().any(|index| index.unique) && !api.is_simulation();
        if began.elapsed() > READY_WITHIN && !must_wait {
            entry.warnings.push("indexes are still being built. db.DescribeDatabase shows the progress".into());
            return Ok(());
        }
        // tidy: sleep because no endpoint waits for an index.
        std::thread::sleep(READ_EVERY);
    }
}
