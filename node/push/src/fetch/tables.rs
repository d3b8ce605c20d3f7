//! Reads databases and their records.

use crate::api::calls::Reader;
use crate::api::db::{self, Change, CountRecords, HistoryPage};
use crate::api::endpoint::{Both, Cursor, Nothing};
use crate::document::Document;
use crate::error::Result;
use crate::model::database::Table;
use crate::model::kind::Kind;
use crate::model::live::{Count, DatabaseState, Live, TableState};
use crate::model::step::Entry;
use jiff::Timestamp;
use serde_json::Value;

const HISTORY_PAGE_ENTRIES: u32 = 1000;
const HISTORY_PAGES_MAX: usize = 20;

pub fn database(api: &Reader, name: &str) -> Result<Option<Live>> {
    let Some(Both(state, reply)) = api.find(db::DESCRIBE_DATABASE, name.into())? else { return Ok(None) };
    let mut database = api.tools.spec_in(Kind::Database, reply).database().clone();
    for (_, table) in database.tables_mut().filter(|(_, table)| table.rest.is_table()) {
        *table = Table::parse(table.to_object().into_iter().filter(|(_, value)| !value.is_null()).collect());
    }
    let mut live = Live::of(database);
    for table in state.declared() {
        let (place, Count(misfits)) = (format!("tables.{}: ", table.name), table.misfit_count);
        review_indexes(&mut live, table, &place);
        if misfits > 0 {
            live.warnings.push(format!("{place}{misfits} records do not fit. db.ValidateRecords lists them"));
        }
    }
    Ok(Some(Live { database: state, ..live }))
}

/// Returns the state of a database's records, which is empty if it does not exist.
pub fn state(api: &Reader, name: &str) -> Result<DatabaseState> {
    Ok(database(api, name)?.unwrap_or_default().database)
}

/// Returns the names of the standalone tables that have indexes.
pub fn indexed_standalone(api: &Reader) -> Result<Vec<String>> {
    let mut indexed = vec![];
    for name in api.list(db::LIST_TABLES, Nothing {})?.into_iter().filter(|name| !name.contains('/')) {
        let state = api.find(db::DESCRIBE_TABLE, name.as_str().into())?;
        indexed.extend(state.is_some_and(|state| !state.indexes.is_empty()).then_some(name));
    }
    Ok(indexed)
}

/// Adds a table's failed and unfinished indexes to `live`. Each message starts with `place`.
fn review_indexes(live: &mut Live, table: &TableState, place: &str) {
    for index in &table.indexes {
        let (name, failure) = (&index.field, &index.failure);
        if !failure.is_empty() {
            let why = format!("{place}the index {name} could not be built: {failure}");
            live.problem = Some(why.clone());
            let list = if index.unique { &mut live.failures } else { &mut live.warnings };
            list.push(why);
        } else if index.is_building() && index.unique {
            live.problem.get_or_insert(format!("{place}the unique index {name} is not ready yet"));
        }
    }
}

/// Passes each page of the records of a database's table to `visit`.
pub fn export(
    api: &Reader,
    database: &str,
    table: &str,
    mut visit: impl FnMut(Vec<Value>) -> Result<()>,
) -> Result<()> {
    let mut cursor = format!("{table}/0");
    while cursor.starts_with(&format!("{table}/")) {
        let mut page = api.read(db::EXPORT_DATABASE, Both(database.into(), Cursor { cursor }))?;
        if page.table == table {
            page.records.iter_mut().zip(page.ids).for_each(|(record, id)| record["id"] = id.into());
            visit(page.records)?;
        }
        cursor = page.cursor;
    }
    Ok(())
}

/// Returns whether a table has a record whose field passes a test, or is too large to find that out.
pub fn may_have(api: &Reader, database: &Entry, table: &str, test: &str, field: &str) -> bool {
    let query = format!("{test}(`{}`)", field.replace('`', "``"));
    let request = CountRecords { table: format!("{}/{table}", database.name[0]), query };
    !api.read(db::COUNT, request).is_ok_and(|reply| reply.count.0 == 0)
}

/// Returns whether a table's history has an entry from before a time, or is too long to find that out.
pub fn may_have_history_before(api: &Reader, table: &str, time: Timestamp) -> bool {
    let is_older = |change: &Change| !change.at.parse::<Timestamp>().is_ok_and(|at| at >= time);
    let mut cursor = String::new();
    for _ in 0..HISTORY_PAGES_MAX {
        match api.read(db::HISTORY, Both(table.into(), HistoryPage { limit: HISTORY_PAGE_ENTRIES, cursor })) {
            Ok(page) if page.changes.iter().any(is_older) => return true,
            Ok(page) if page.cursor.is_empty() => return false,
            Ok(page) => cursor = page.cursor,
            Err(error) => return !error.has_reason("no_history"),
        }
    }
    true
}
