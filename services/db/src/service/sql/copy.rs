//! Makes a consistent copy of an entity's tables in short reads, while writes go on.
//!
//! Each step reads one snapshot. It scans some more of the records that existed when the copy began, and reads the
//! current state of each record that the change log has named since the previous step. Once a step has finished both
//! for all tables, the copy equals the snapshot of that step. Nothing is held between steps, so any replica can answer
//! the next one. A table starts over if it was emptied, replaced or upgraded, or if its change log is too short.
//!
//! If an index can [list](listing) the records that the query needs, the scan reads only those. A record that comes to
//! meet the query's conditions later has changed, so the change log names it.

use super::listing;
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::schema::catalog;
use crate::service::database::schema::declared::Declared;
use crate::service::record::stored::{self, Borrowed, INCARNATION, RECORDS, Record, place};
use crate::service::record::upgrades::{self, Upgrade};
use crate::service::table::head::{self, TableState};
use crate::service::table::kind::Kind;
use crate::service::table::part::{self, Part};
use crate::service::table::rules::RULE_CHANGE;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_sql::pack;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// About how much one step scans.
const SCAN_BYTES: Limit<usize> = Limit { normal: 512 << 10, in_tests: 512 };
/// About how much one step reads of changed records. It exceeds what is written between two steps, so the copy ends.
const CHANGE_BYTES: Limit<usize> = Limit { normal: 4 << 20, in_tests: 512 };

pub fn step(view: &View, req: CopyRecordsRequest) -> Result<CopiedRecords> {
    let schema = (Kind::of(&req.part) == Kind::Database).then(|| catalog::load(view)).transpose()?;
    if schema.is_none() && Part::load(view)?.mark < req.mark {
        return Ok(CopiedRecords::default().behind(true));
    }
    let (mut scan_room, mut change_room) = (SCAN_BYTES.get(), CHANGE_BYTES.get());
    let mut step = CopiedRecords::default().done(true);
    for position in req.positions {
        let section = schema.as_ref().map(|schema| catalog::existing(view, schema, &position.table)).transpose()?;
        let rows = view.read_section(&section.unwrap_or_default());
        let declared = schema.as_ref().map(|schema| schema.declared(rows.section_name()));
        let mut table = CopiedTable::default().position(position);
        if req.spread_until > 0 {
            table.position.until = req.spread_until;
        } else {
            let upgraded = upgrades::of(&rows)?.last().map_or(0, |upgrade| upgrade.at.0);
            let origin = format!("{}.{}.{upgraded}", view.history()?, rows.get_or_default(&INCARNATION)?);
            let last = TableState::load(&rows)?.head.version;
            if table.position.origin != origin || !follow(&rows, declared, last, &mut table, &mut change_room)? {
                let start =
                    table.position.origin(origin).scanned(0).listed(Bytes::default()).until(last).followed(last);
                table = CopiedTable::default().position(start).starts_over(true);
            }
            step.done &= table.position.followed == last;
        }
        scan(&rows, declared, &mut table, &mut scan_room)?;
        step.done &= table.position.scanned >= table.position.until;
        step.tables.push(table);
    }
    Ok(step)
}

/// Copies the changes up to the version `last`, as far as there is room. Returns false if the table must start over.
fn follow(
    rows: &View,
    declared: Option<&Declared>,
    last: i64,
    table: &mut CopiedTable,
    room: &mut usize,
) -> Result<bool> {
    let mut seen = BTreeSet::new();
    while table.position.followed != last {
        let logged = match head::logged(rows, last, table.position.followed) {
            Err(error) if error.is(&CHANGES_GONE) => return Ok(false),
            logged => logged?,
        };
        if logged.is_empty() || logged.iter().any(|change| change.op == "truncate") {
            return Ok(false);
        }
        for change in logged {
            if *room == 0 {
                return Ok(true);
            }
            if change.op != RULE_CHANGE && seen.insert(change.id.clone()) {
                let record = part::record(rows, &change.id)?;
                let json = record.as_ref().map(|record| text(declared, &record.json)).transpose()?.unwrap_or_default();
                let before = table.changes.0.len();
                pack(&mut table.changes, &change.id, &json);
                *room = room.saturating_sub(table.changes.0.len() - before);
            }
            table.position.followed = change.version;
        }
    }
    Ok(true)
}

fn scan(rows: &View, declared: Option<&Declared>, table: &mut CopiedTable, room: &mut usize) -> Result<()> {
    let CopiedTable { position, records, .. } = table;
    if *room == 0 || position.scanned >= position.until {
        return Ok(());
    }
    let mut packer = Packer { records, room: *room, declared, upgrades: upgrades::of(rows)? };
    let listed = match position.scanned {
        0 => listing::positions(rows, declared, &position.conditions)?,
        _ if position.listed.0.is_empty() => None,
        _ => Some(position.listed.0.as_chunks().0.iter().copied().map(i64::from_be_bytes).collect()),
    };
    match listed {
        Some(listed) => scan_listed(rows, &listed, position, &mut packer)?,
        None => scan_all(rows, position, &mut packer)?,
    }
    *room = room.saturating_sub(records.0.len());
    Ok(())
}

fn scan_all(rows: &View, position: &mut CopyPosition, packer: &mut Packer) -> Result<()> {
    let rest = rows.scan(&RECORDS).after(&place(position.scanned)).before(&place(position.until.saturating_add(1)));
    let flow = rest.each(&mut |row| {
        let record: Borrowed = row.borrowed()?;
        position.scanned = record.created;
        packer.add(record)
    })?;
    if flow.is_continue() {
        position.scanned = position.until;
    }
    Ok(())
}

fn scan_listed(rows: &View, listed: &[i64], position: &mut CopyPosition, packer: &mut Packer) -> Result<()> {
    let mut rest = listed[..listed.partition_point(|created| *created <= position.until)].iter();
    for created in rest.by_ref() {
        position.scanned = *created;
        // A record can be deleted after it was listed.
        let record: Option<Record> = rows.get_at(&RECORDS, &place(*created))?;
        if record.map(|record| packer.add(record.into())).transpose()?.is_some_and(|flow| flow.is_break()) {
            break;
        }
    }
    position.listed = Bytes(rest.flat_map(|created| created.to_be_bytes()).collect());
    if position.listed.0.is_empty() {
        position.scanned = position.until;
    }
    Ok(())
}

/// Packs scanned records until they fill the step's room.
struct Packer<'a> {
    records: &'a mut Bytes,
    room: usize,
    declared: Option<&'a Declared>,
    upgrades: Vec<Upgrade>,
}

impl Packer<'_> {
    fn add(&mut self, mut record: Borrowed) -> Result<ControlFlow<()>> {
        if !self.upgrades.is_empty() {
            record = record.into_record().upgraded(&self.upgrades)?.into();
        }
        pack(self.records, &record.id, &text(self.declared, &record.json)?);
        Ok(if self.records.0.len() < self.room { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    }
}

/// Returns the JSON of a record, with the old names of its renamed fields.
fn text<'a>(declared: Option<&Declared>, json: &'a str) -> Result<Cow<'a, str>> {
    let Some(declared) = declared.filter(|it| !it.renamed.is_empty()) else { return Ok(json.into()) };
    let mut data = stored::object(json)?;
    declared.add_old_names(&mut data);
    Ok(wire::exact::print(serde_json::Value::Object(data).to_string()).into())
}
