//! A *conversion* applies a function to every record of a table. The caller runs the function: it reads pages, and
//! sends the results back. This module makes sure that no record is missed or converted twice.
//!
//! Every conversion *scans* the records that existed when it began, in the order of their creation. One that changes
//! values in place *holds* the table, so that there are no others. One that only *fills* fields lets other writes in,
//! and they queue their records for it. It holds the table only while the code is switched.
//!
//! | Module | Job |
//! |---|---|
//! | [`state`] | Stores the conversions of a table and their queues. |
//! | [`guard`] | Holds back or follows the calls of everybody else. |
//! | [`hold`] | Explains a held table, and notices that its push was interrupted. |
//! | [`releases`] | Stores which releases may write to a converted table. |
//! | [`batch`] | Writes converted records. |
//! | [`survey`] | Tests records against a schema for a dry run. |

mod batch;
pub mod guard;
pub mod hold;
pub mod migrations;
mod releases;
mod state;
mod survey;

use super::integrity::fields::Data;
use super::integrity::history_rows;
use super::schema::{TableSchema, catalog};
use crate::api::*;
use crate::service::record::stored::{self, Record};
use crate::service::record::upgrades;
use crate::service::table::head::TableState;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use state::{Conversion, ENDED, QUEUE, SWITCHED};
use std::collections::BTreeSet;

/// Tests use small pages, so that they can write in the middle of a conversion.
const PAGE_ROWS: Limit<usize> = Limit { normal: 1000, in_tests: 5 };
const PAGE_BYTES: usize = 512 << 10;
/// The most conversions that run on one table. Every write to the table reads them.
const RUNNING_MAX: usize = 200;

const ERRORS: &[sdk::Reason] = &[
    BAD_TABLE,
    BAD_ID,
    BAD_RECORD,
    NO_DATABASE,
    NO_TABLE,
    RESTORING,
    CONFLICT,
    NOT_UNIQUE,
    MISSING_REFERENCE,
    FULL,
    sdk::screen::BAD_RELEASE,
];

/// Adds the rows and endpoints of conversions to the service.
pub fn register(service: sdk::Service) -> sdk::Service {
    service
        .row(&state::RUNNING)
        .table(&ENDED)
        .table(&QUEUE)
        .table(&state::KEPT)
        .table(&state::EARLIER)
        .table(&state::REPLACED)
        .row(&SWITCHED)
        .row(&releases::OLDEST)
        .row(&guard::CHANGING)
        .row(&hold::LAST_STEP)
        .surveyed(state::RUNNING.name(), hold::closed_tables)
        .command(convert)
        .query(read)
        .query(survey::try_records)
        .refuses::<ConvertRequest>(ERRORS)
        .refuses::<ReadConversionRequest>(&[BAD_TABLE, NO_DATABASE, NO_TABLE, RESTORING])
}

fn convert(tx: &mut Tx, req: ConvertRequest) -> Result<ConvertResponse> {
    let schema = catalog::load_for(tx, &req.table)?;
    let (table, mut taken) = (catalog::existing(tx, &schema, &req.table)?, 0);
    let mut running = state::running(&tx.read_section(&table))?;
    let at = running.iter().position(|conversion| conversion.name == req.name);
    match (req.step, at) {
        (ConversionStep::Begin, _) => {
            let defined = catalog::defined(tx, &schema, &table)?;
            begin(&mut tx.section(&table), defined, &mut running, &req)?;
            history_rows::note_conversion(&mut tx.section(&table))?;
        }
        (ConversionStep::Cancel, _) => {
            for conversion in running.extract_if(.., |it| req.name.is_empty() || it.name == req.name) {
                conversion.end(&mut tx.section(&table))?;
            }
        }
        (ConversionStep::Hold, Some(at)) => running[at].follows_writes = false,
        (ConversionStep::Reopen, Some(at)) => running[at].follows_writes = !running[at].holds(),
        (ConversionStep::Reopen | ConversionStep::Hold, None) => {
            let follows_writes = req.step == ConversionStep::Reopen;
            let ended = tx.read_section(&table).get_at(&ENDED, &req.name)?;
            if let Some(ended) = ended.filter(|it| !it.holds()) {
                let number = free_number(&running);
                running
                    .insert(0, Conversion { number, follows_writes, is_finished: false, is_reopened: true, ..ended });
                tx.section(&table).delete_at(&ENDED, &req.name)?;
            }
        }
        (ConversionStep::Admit, _) => releases::admit(&mut tx.section(&table), &req.release)?,
        (_, None) => {}
        (ConversionStep::Store, Some(at)) => {
            let defined = catalog::defined(tx, &schema, &table)?;
            taken = batch::store(tx, &schema, defined, &mut running, at, req.records)?;
        }
        (ConversionStep::Switch, Some(_)) => {
            let now = tx.now();
            tx.section(&table).put(&SWITCHED, &now)?;
        }
        (ConversionStep::Finish, Some(at)) => {
            running[at].follows_writes = false;
            if state::are_complete(&tx.read_section(&table), &running[..=at])? {
                Conversion { is_finished: true, ..running.remove(at) }.end(&mut tx.section(&table))?;
            }
        }
    }
    guard::note_changed_fields(tx, &table, &running)?;
    let mut section = tx.section(&table);
    state::save(&mut section, &running)?;
    hold::note_step(&mut section, &running)?;
    Ok(ConvertResponse { taken, status: state::status(&section, &running, &req.name)? })
}

fn free_number(running: &[Conversion]) -> i64 {
    running.iter().map(|it| it.number + 1).max().unwrap_or(0)
}

fn begin(section: &mut Tx, table: &TableSchema, running: &mut Vec<Conversion>, req: &ConvertRequest) -> Result<()> {
    if req.name.is_empty() {
        return Err(BAD_ID.because("name: a conversion needs a name"));
    }
    let (at, ended) = (running.iter().position(|it| it.name == req.name), section.get_at(&ENDED, &req.name)?);
    let new = Conversion { name: req.name.clone(), fills: req.fills.clone(), ..Default::default() };
    if let Some(earlier) = at.map(|at| &running[at]).or(ended.as_ref()) {
        let is_same = earlier.filled(table) == new.filled(table);
        if earlier.is_finished || (is_same && at.is_some()) {
            return Ok(());
        }
        if !is_same && earlier.has_changed {
            return Err(CONFLICT.because(format!(
                "fills: records have been converted with {:?}. Keep that, and make other changes in a new migration",
                earlier.fills
            )));
        }
    }
    if at.is_none() && running.len() >= RUNNING_MAX {
        return Err(FULL.because(format!("a table has at most {RUNNING_MAX} unfinished conversions")));
    }
    let (head, number) = (TableState::load(section)?.head, free_number(running));
    let (until, total, follows_writes) = (head.version, head.count as i32, !new.holds());
    let conversion = Conversion { number, until, total, follows_writes, ..ended.unwrap_or(new) };
    match at {
        Some(at) => std::mem::replace(&mut running[at], conversion).end(section)?,
        None => running.push(conversion),
    }
    section.delete_at(&ENDED, &req.name)
}

fn read(view: &View, req: ReadConversionRequest) -> Result<ReadConversionResponse> {
    let schema = catalog::load_for(view, &req.table)?;
    let section = view.read_section(&catalog::existing(view, &schema, &req.table)?);
    let running = state::running(&section)?;
    let mut page = ReadConversionResponse {
        status: state::status(&section, &running, &req.name)?,
        releases: releases::listed(&section)?,
        held: running.iter().any(Conversion::refuses_writes),
        switched_ms_ago: section.get(&SWITCHED)?.map_or(0, |time| time.until(view.now()).as_millis() as i64),
        ..Default::default()
    };
    let Some(conversion) = running.iter().find(|it| it.name == req.name) else { return Ok(page) };
    let Some(table) = schema.tables.get(section.section_name()) else { return Ok(page) };
    let (filled, mut earlier_bytes) = (conversion.filled(table), 0);
    for record in unconverted(&section, conversion, req.after, PAGE_ROWS.get())? {
        if earlier_bytes >= PAGE_BYTES {
            break;
        }
        if conversion.is_reopened {
            let json = section.get_at(&state::EARLIER, &(conversion.number, record.created))?;
            earlier_bytes += json.as_ref().map_or(0, String::len);
            let mut earlier = stored::object(json.as_deref().unwrap_or("{}"))?;
            if !earlier.is_empty() {
                table.declared.preview(&mut earlier);
                earlier.insert("id".into(), record.id.as_str().into());
            }
            page.earlier.push(input(table, &filled, earlier));
        }
        let mut data = stored::object(&record.json)?;
        data.insert("id".into(), record.id.into());
        page.records.push(input(table, &filled, data));
        page.positions.push(record.created);
        page.versions.push(record.version);
    }
    if let Some(last) = page.positions.last() {
        page.more = !unconverted(&section, conversion, *last, 1)?.is_empty();
    }
    Ok(page)
}

/// Returns a record as the function receives it. An older migration knows its fields by their earlier names.
fn input(table: &TableSchema, filled: &BTreeSet<String>, mut data: Data) -> JsonObject {
    data.retain(|name, _| !filled.contains(name));
    table.declared.add_old_names(&mut data);
    JsonObject(data)
}

fn record_at(section: &impl Read, position: i64) -> Result<Record> {
    stored::row_at(section, position)?.upgraded(&upgrades::of(section)?)
}

/// Returns the next records of the scan or, once that has ended, of the queue.
fn unconverted(section: &impl Read, conversion: &Conversion, after: i64, limit: usize) -> Result<Vec<Record>> {
    if !conversion.is_scanned() {
        let records = stored::batch(section, after.max(conversion.cursor), limit, PAGE_BYTES)?;
        return Ok(records.into_iter().filter(|it| it.created <= conversion.until).collect());
    }
    let (mut records, mut bytes) = (vec![], 0);
    let queued = section.scan(&QUEUE).after(&(conversion.number, after)).before(&(conversion.number + 1, 0));
    for ((_, position), _) in queued.take(limit)? {
        let record = record_at(section, position)?;
        bytes += record.json.len();
        records.push(record);
        if bytes >= PAGE_BYTES {
            break;
        }
    }
    Ok(records)
}
