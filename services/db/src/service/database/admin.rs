//! The endpoints that describe, list, export, drop and restore databases.

use super::carry_over::KeptErasures;
use super::conversion::hold::Hold;
use super::conversion::migrations;
use super::integrity::tombstones::Replaced;
use super::integrity::{deletion_rows, misfits, numbers, tombstones, user_tables};
use super::schema::catalog;
use super::schema::catalog::{DATABASE, RESTORE};
use super::vectors::{vector_records, vector_upkeep};
use super::{deletion, files, history, schema_change};
use crate::api::{inner, *};
use crate::service::index::FieldIndex;
use crate::service::record::stored::{self, INCARNATION};
use crate::service::table::head::TableState;
use crate::service::table::kind::is_name;
use crate::service::table::{part, restore};
use crate::service::vector;
use sdk::prelude::*;

/// The vectors on one page of an export have at most this many numbers, which take about 1 MiB.
const EXPORTED_NUMBERS_MAX: usize = 80_000;

pub fn describe(view: &View, _: DescribeDatabaseRequest) -> Result<DescribeDatabaseResponse> {
    let schema = catalog::load(view)?;
    let (mut ready, mut states) = (true, vec![]);
    for name in schema.names() {
        let (section, in_schema) = (view.read_section(name), schema.tables.contains_key(name));
        let (state, progress) = (TableState::load(&section)?, section.get_or_default(&misfits::PROGRESS)?);
        ready &= !in_schema || schema_change::is_ready(&section)?;
        states.push(TableStatus {
            name: name.into(),
            count: state.head.count,
            version: state.head.version,
            in_schema,
            indexes: state.own.indexes.iter().map(FieldIndex::shown).collect(),
            unchecked: progress.unchecked,
            misfit_count: progress.misfit_count,
            misfits: progress.misfits,
            closed: Hold::of(view, name)?.map(|hold| hold.explain(view)).unwrap_or_default(),
            unwritten_since: migrations::unwritten_since(&section, &state)?,
            vectors: vector_upkeep::status(&section)?,
        });
    }
    let (lookups, tables) = (JsonObject(schema.source.lookups.clone()), JsonObject(schema.source.tables.clone()));
    let deletions = deletion_rows::statuses(view)?;
    let retired = schema.source.retired.iter().map(|(table, names)| (table.clone(), serde_json::json!(names)));
    Ok(DescribeDatabaseResponse {
        lookups,
        tables,
        ready,
        states,
        deletions,
        retired: JsonObject(retired.collect()),
        migrations: view.get_or_default(&migrations::RECORDED)?,
        restores: view.get_or_default(&migrations::RESTORES)?,
    })
}

pub fn list() -> Listing<ListDatabasesRequest, [u8; 32]> {
    Listing::of(&DATABASE, |entity, _, _| entity.strip_suffix('/').map(String::from))
}

/// A cursor is the name of a table, a slash, and the `created` version of the last record that was returned.
pub fn export(view: &View, req: ExportDatabaseRequest) -> Result<ExportDatabaseResponse> {
    let schema = catalog::load(view)?;
    let (first, after) = req.cursor.split_once('/').unwrap_or(("", &req.cursor));
    let after = misfits::position(after)?;
    let mut page = ExportDatabaseResponse::default();
    for name in schema.names().into_iter().filter(|name| *name >= first) {
        let section = view.read_section(name);
        if !page.ids.is_empty() && part::Part::load(&section)?.count > 0 {
            return Ok(page.cursor(format!("{name}/0")));
        }
        let mut records = misfits::batch(&section, if name == first { after } else { 0 })?;
        // Embedded vectors are left out, because they can be made again.
        let vectors = section.get(&vector::STATE)?.filter(|state| !state.is_embedded);
        records.truncate(vectors.as_ref().map_or(usize::MAX, |state| EXPORTED_NUMBERS_MAX / state.dimensions));
        for record in &records {
            let mut data = stored::object(&record.json)?;
            if let Some(vectors) = &vectors {
                vector_records::add(&section, &vectors.field, record.created, &mut data)?;
            }
            page.table = name.into();
            page.ids.push(record.id.clone());
            page.records.push(JsonObject(data));
        }
        if let Some(last) = misfits::continues(&section, &records)? {
            return Ok(page.cursor(format!("{name}/{last}")));
        }
    }
    Ok(page)
}

/// This also removes what an interrupted restore has left.
pub fn drop_database(tx: &mut Tx, _: DropDatabaseRequest) -> Result<DropDatabaseResponse> {
    if tx.get(&DATABASE)?.is_none() && tx.get(&RESTORE)?.is_none() {
        return Err(catalog::no_database(tx));
    }
    // Rows that cannot be read must not prevent their removal.
    if let Ok(Some(schema)) = catalog::stored(tx) {
        schema.tables.keys().try_for_each(|table| history::former_owners::erase_events(tx, &schema, table))?;
    }
    files::remove_all(tx)?;
    tx.delete_all().map(|()| DropDatabaseResponse {})
}

pub fn locate(view: &View, _: LocateDatabaseRequest) -> Result<DatabaseLocation> {
    catalog::load(view)?;
    Ok(DatabaseLocation::default().entity(view.key().into()).files(files::folder(view)?))
}

pub fn begin_restore(tx: &mut Tx, req: BeginDatabaseRestoreRequest) -> Result<DatabaseLocation> {
    if !is_name(&req.database) {
        return Err(BAD_TABLE.because(format!("database name {} is invalid", req.database)));
    }
    if !req.replace && tx.get(&DATABASE)?.is_some() && tx.get(&RESTORE)?.is_none() {
        return Err(ALREADY_EXISTS.because(format!("database {} already exists", catalog::name(tx))));
    }
    // Rows that cannot be read must not prevent the restore that replaces them.
    let replaced = tombstones::before_restore(tx).unwrap_or(Replaced { tombstones: vec![], is_incomplete: true });
    let counters = numbers::before_restore(tx).unwrap_or_else(|_| numbers::Replaced::unreadable());
    let erasures = KeptErasures::read(tx, req.point);
    files::remove_all(tx)?;
    tx.delete_all()?;
    erasures.write(tx)?;
    tx.put(&tombstones::REPLACED, &replaced)?;
    tx.put(&numbers::REPLACED, &counters)?;
    let warnings = replaced.warning().into_iter().chain(counters.warning()).chain(erasures.warning()).collect();
    let files = files::begin_restore(tx)?;
    if let Some(point) = req.point {
        tx.put(&migrations::RESTORING_TO, &point)?;
    }
    tx.put(&RESTORE, &()).map(|()| DatabaseLocation { entity: tx.key().into(), warnings, files })
}

pub fn finish_restore(tx: &mut Tx, _: FinishDatabaseRestoreRequest) -> Result<DatabaseLocation> {
    let schema = catalog::stored(tx)?.ok_or_else(|| catalog::no_database(tx))?;
    if tx.get(&RESTORE)?.is_some() {
        let restored = migrations::record_restore(tx)?;
        for name in schema.names() {
            schema_change::check_table_name(tx, name)?;
            let (incarnation, mut section) = (tx.random(), tx.section(name));
            section.put(&INCARNATION, &incarnation)?;
            let since = migrations::unwritten_since(&section, &TableState::load(&section)?)?.or(restored);
            restore::advance(&mut section, inner::AdvanceRequest::default())?;
            let state = TableState::load(&section)?;
            migrations::set_unwritten_since(&mut section, &state, since)?;
            vector_upkeep::resume(&mut section)?;
        }
        for table in schema.tables.values() {
            schema_change::retire_indexes(&mut tx.section(&table.name), table)?;
        }
        tombstones::after_restore(tx)?;
        numbers::after_restore(tx)?;
        files::after_restore(tx)?;
        history::removal::resume(tx, &schema)?;
        deletion::resume(tx)?;
        user_tables::follow_deletions(tx, &schema)?;
        tx.delete(&RESTORE)?;
    }
    Ok(DatabaseLocation::default().entity(tx.key().into()))
}
