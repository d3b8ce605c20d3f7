//! Sets databases and standalone tables, and waits for their indexes.

use super::store;
use crate::api::calls::{Reader, Writer};
use crate::api::db::{self, SearchedFields, TableLimits};
use crate::api::endpoint::{Both, Warnings};
use crate::error::{Result, invalid};
use crate::model::database::{Index, Table};
use crate::model::kind::Kind;
use crate::model::live::IndexState;
use crate::model::notes::AddedField;
use crate::model::step::Entry;
use crate::model::{declared, edition};
use std::time::{Duration, Instant};

/// How long a push waits for indexes to be built and records to be checked. Unique indexes have no limit.
const READY_WITHIN: Duration = Duration::from_secs(10);
const READ_EVERY: Duration = Duration::from_millis(100);

pub fn set_schema(api: &Writer, entry: &Entry) -> Result<Warnings> {
    let mut database = entry.spec.database().clone();
    edition::replace(&mut database.edition, &entry.old().database().edition);
    api.write(db::SET_SCHEMA, Both(entry.id(), database))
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
    until_ready(api, entry).map(drop)
}

fn note_added_fields(api: &Writer, entry: &Entry) -> Result<()> {
    let Some(live) = &entry.live else { return Ok(()) };
    for (name, new) in entry.canonical.database().tables.iter() {
        let Some(old) = live.spec.database().tables.get(name) else { continue };
        for field in declared::added_names(old, new, live.database.retired.get(name)) {
            let aliases = new.names(field).into_iter().filter(|name| *name != field).map(String::from).collect();
            let is_in_events = live.database.upgrades_events;
            store::note(
                api,
                &AddedField { table: entry.table_name(name), field: field.into(), aliases, is_in_events },
            )?;
        }
    }
    Ok(())
}

/// Waits until the background work of a database or a table has ended, and returns its indexes.
fn until_ready(api: &Reader, entry: &mut Entry) -> Result<Vec<IndexState>> {
    let began = Instant::now();
    loop {
        let (endpoint, tables) = if entry.kind == Kind::Database {
            (db::DESCRIBE_DATABASE.0, api.read(db::DESCRIBE_DATABASE, entry.id())?.0.declared().cloned().collect())
        } else {
            (db::DESCRIBE_TABLE.0, vec![api.read(db::DESCRIBE_TABLE, entry.id())?.0])
        };
        let is_checked = entry.is_temporary || tables.iter().all(|table| table.unchecked.0 == 0);
        let indexes = Vec::from_iter(tables.into_iter().flat_map(|table| table.indexes));
        let has_ended = is_checked && !indexes.iter().any(IndexState::is_building);
        let must_wait = indexes.iter().any(|index| index.unique && index.is_building()) && !api.is_simulation();
        if has_ended || api.is_rehearsal() {
            return Ok(indexes);
        }
        if began.elapsed() > READY_WITHIN && !must_wait {
            entry.warnings.push(format!("indexes are still being built. {endpoint} shows the progress"));
            return Ok(indexes);
        }
        // tidy: sleep because no endpoint waits for an index.
        std::thread::sleep(READ_EVERY);
    }
}

/// Adds a key to a rehearsal's error, because the reported line is found from it, and a service does not always name it.
fn at_key<T>(api: &Reader, key: &str, result: Result<T>) -> Result<T> {
    result.or_else(|why| if api.is_rehearsal() { invalid(format!("{key}: {}", why.detail())) } else { Err(why) })
}

pub fn set_standalone(api: &Writer, entry: &mut Entry) -> Result<()> {
    let Table { rules, indexes, search, split_rows, max_rows, scan_rows, .. } = entry.complete().table().clone();
    let reply = at_key(api, "rules", api.write(db::SET_RULES, Both(entry.id(), rules.cloned())))?;
    let limits = TableLimits { split_rows, max_rows, scan_rows };
    at_key(api, "limits", api.write(db::CONFIGURE_TABLE, Both(entry.id(), limits)))?;
    let replaced = drop_indexes(api, entry, &indexes)?;
    let failures = create_indexes(api, entry, &indexes)?;
    if search != entry.old().table().search {
        at_key(api, "search", api.write(db::CONFIGURE_SEARCH, Both(entry.id(), SearchedFields { fields: search })))?;
    }
    entry.warnings.extend(reply.warnings);
    let states = until_ready(api, entry)?;
    entry.failures = failures;
    if entry.failures.is_empty() && states.iter().all(|index| index.ready || !index.unique) {
        for name in replaced {
            api.write(db::DROP_INDEX, Both(entry.id(), name.into()))?;
        }
    }
    Ok(())
}

/// Drops the indexes that have failed or are not among the `new` ones. A unique index stays until the unique indexes
/// that may replace it are ready, so its name is returned instead.
fn drop_indexes(api: &Writer, entry: &Entry, new: &[Index]) -> Result<Vec<String>> {
    let has_problem = entry.live.as_ref().is_some_and(|live| live.problem.is_some());
    let states = if has_problem { api.read(db::DESCRIBE_TABLE, entry.id())?.0.indexes } else { vec![] };
    let has_failed =
        |index: &Index| states.iter().any(|state| state.field == index.name() && !state.failure.is_empty());
    let mut replaced = vec![];
    for index in entry.old().table().indexes.iter().filter(|index| !new.contains(index) || has_failed(index)) {
        let is_enforced = *index.unique && !has_failed(index);
        let is_redefined = new.iter().any(|new| new.name() == index.name());
        if is_enforced && !is_redefined && new.iter().any(|new| *new.unique) {
            replaced.push(index.name());
        } else {
            api.write(db::DROP_INDEX, Both(entry.id(), index.name().into()))?;
        }
    }
    Ok(replaced)
}

/// Describes the unique indexes that the service has refused at once.
fn create_indexes(api: &Writer, entry: &Entry, new: &[Index]) -> Result<Vec<String>> {
    let create = |index: &Index| at_key(api, "indexes", api.write(db::CREATE_INDEX, Both(entry.id(), index.clone())));
    let mut failures = vec![];
    for index in new {
        match create(index) {
            Err(error) if error.has_reason("not_unique") => {
                failures.push(format!("the index {} could not be built: {}", index.name(), error.detail()));
                // Queries still need the ordinary index that was dropped for this one.
                if let Some(old) =
                    entry.old().table().indexes.iter().find(|old| old.name() == index.name() && !*old.unique)
                {
                    create(old)?;
                }
            }
            created => created.map(drop)?,
        }
    }
    Ok(failures)
}
