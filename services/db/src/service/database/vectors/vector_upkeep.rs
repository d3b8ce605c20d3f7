//! The timer of a table's vectors, and the reports on its progress.
//!
//! The timer continues the pass over older records, ends a rebuild, packs codes, and starts the
//! [job](super::embedding) that embeds texts. It stays set while any of this work remains, so it also replaces a job
//! that has failed.

use super::{embedding, vector_records};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::schema::catalog;
use crate::service::index::{self, BUILD_PAUSE};
use crate::service::record::stored::{self, Record};
use crate::service::record::upgrades::{self, Upgrade};
use crate::service::table::head::TableState;
use crate::service::vector::{self, Pass, REFUSED, STATE, State, VECTORS, WAITING, Waiting, blocks, models};
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};
use service_support_common::test_limits::Limit;
use std::time::Duration;

const PASS_ROWS: Limit<usize> = Limit { normal: 200, in_tests: 5 };
const PASS_BYTES: usize = 512 << 10;
/// How often the timer looks whether a restore or an upgrade of the records has finished.
const WAIT: Duration = Duration::from_secs(1);

/// Runs in the table's section.
pub fn update(tx: &mut Tx, _: UpdateVectorsRequest) -> Result<Done> {
    let now = tx.now();
    if catalog::check_open(tx).is_err() {
        return vector::wake_at(tx, now.plus(WAIT)).map(|()| Done {});
    }
    if catalog::stored(tx)?.is_none_or(|schema| !schema.tables.contains_key(tx.section_name())) {
        return Ok(Done {});
    }
    vector::change(tx, |tx, state| {
        let for_pass = continue_pass(tx, state)?.map(|pause| now.plus(pause));
        let for_rebuild = models::continue_rebuild(tx, state)?.then(|| now.plus(BUILD_PAUSE));
        let for_codes = blocks::pack(tx, state)?.then(|| now.plus(BUILD_PAUSE));
        let for_job = embedding::start(tx, state)?;
        [for_pass, for_rebuild, for_codes, for_job]
            .into_iter()
            .flatten()
            .min()
            .map_or(Ok(()), |due| vector::wake_at(tx, due))
    })
    .map(|()| Done {})
}

/// Resumes the work of the table in this section after a restore. Its job may name the database of the backup.
pub fn resume(tx: &mut Tx) -> Result<()> {
    vector::change(tx, |tx, _| {
        tx.cancel_job(embedding::JOB)?;
        vector::wake(tx)
    })
}

/// Returns how long the next batch must wait, unless the pass has ended.
fn continue_pass(tx: &mut Tx, state: &mut State) -> Result<Option<Duration>> {
    let Some(Pass { after, left }) = state.pass else { return Ok(None) };
    // A record that is stored again under its version would get an unfinished upgrade twice.
    if !state.is_embedded && !upgrades::of(tx)?.iter().all(Upgrade::is_finished) {
        return Ok(Some(WAIT));
    }
    if !state.is_declared {
        return move_back(tx, state, after).map(|()| state.pass.as_ref().map(|_| BUILD_PAUSE));
    }
    let records = stored::batch(tx, after, PASS_ROWS.get(), PASS_BYTES)?;
    let left = (left - records.len() as i64).max(1);
    state.pass = records.last().map(|last| Pass { after: last.created, left });
    for record in records {
        if state.is_embedded {
            let data = stored::object(&record.json)?;
            let text = vector_records::text(&data, &state.field);
            vector_records::set_text(tx, state, record.created, text)?;
        } else {
            move_out(tx, state, record)?;
        }
    }
    Ok(state.pass.as_ref().map(|_| BUILD_PAUSE))
}

/// Moves a vector out of a record that was written before the declaration. A value that is no vector stays.
fn move_out(tx: &mut Tx, state: &mut State, record: Record) -> Result<()> {
    let mut data = stored::object(&record.json)?;
    let Some(value) = data.shift_remove(&state.field) else { return Ok(()) };
    match vector_records::parse(&value, state.dimensions) {
        Ok(change) => {
            let new = Record { json: stored::printed(&data), ..record.clone() };
            // If only the reserved field `$commons:integer` remains, the record would be printed as a number.
            if new.json.starts_with('{') {
                let mut table = TableState::load(tx)?;
                table.own.replace(tx, Some(&record), &new)?;
                table.save(tx)?;
            }
            vector_records::store(tx, state, record.created, change)
        }
        Err(why) => {
            let refused = Waiting { due: None, refusals: 1, problem: format!("{}: {why}", state.field) };
            state.set_vector(tx, record.created, None)?;
            state.set_waiting(tx, record.created, Some(&refused))
        }
    }
}

/// Moves the next vectors into their records. One that would make its record too large stays where it is.
fn move_back(tx: &mut Tx, state: &mut State, after: i64) -> Result<()> {
    let mut table = TableState::load(tx)?;
    let mut bytes = 0;
    state.pass = None;
    for (position, _) in tx.scan(&VECTORS).after(&after).take(PASS_ROWS.get())? {
        let old = stored::row_at(tx, position)?;
        let mut data = stored::object(&old.json)?;
        vector_records::add(tx, &state.field, position, &mut data)?;
        let new = Record { json: stored::printed(&data), ..old.clone() };
        if new.json.len() <= RECORD_BYTES_MAX {
            table.own.replace(tx, Some(&old), &new)?;
            state.set_vector(tx, position, None)?;
        }
        state.pass = Some(Pass { after: position, left: 0 });
        bytes += new.json.len() + index::entries_bytes(&table.own.indexes, &new)?;
        if bytes > PASS_BYTES {
            break;
        }
    }
    table.save(tx).map(drop)
}

/// Describes the vectors of the table in this section.
pub fn status(rows: &impl Read) -> Result<Option<VectorStatus>> {
    let Some(state) = rows.get(&STATE)?.filter(|state| state.is_declared || state.count > 0) else { return Ok(None) };
    let refusal = match rows.scan_by(&WAITING, &REFUSED).first()? {
        Some((position, refused)) => format!("record {}: {}", stored::row_at(rows, position)?.id, refused.problem),
        None => String::new(),
    };
    Ok(Some(VectorStatus {
        count: state.count,
        waiting: state.expected().max(rows.get(&models::REBUILD)?.is_some().into()),
        refused: state.refused,
        dimensions: state.dimensions as i32,
        model: state.model,
        paused: state.pause.filter(|_| state.waiting + state.refused > 0).map(|pause| pause.why).unwrap_or_default(),
        refusal,
    }))
}

/// Counts the records of a database that lack a vector because of a failure, for the doctor.
pub fn missing(view: &View) -> Result<Option<Observation>> {
    let mut tables = vec![];
    let mut total = 0;
    let mut latest = Time::default();
    for table in catalog::load(view)?.names() {
        let Some(state) = view.read_section(table).get(&STATE)?.filter(|state| state.is_declared) else { continue };
        let count = state.refused + if state.pause.is_some() { state.waiting } else { 0 };
        if count > 0 {
            tables.push(format!("{}{table}", view.key()));
            total += count;
            latest = latest.max(state.pause.map_or(view.now(), |pause| pause.since));
        }
    }
    Ok(Some(Measure::MissingVectors.counted(format!("the table {}", tables.join(" and ")), total as u64, latest)))
}
