//! Finds the stored records that do not fit a table's schema or references. They are reported, and never repaired.
//! The same pass stores the records that have been [upgraded](upgrades), and moves the counters past their [numbers].

use super::{numbers, references, same};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::schema::{TableSchema, catalog};
use crate::service::index::BUILD_PAUSE;
use crate::service::record::stored::{self, RECORDS, Record, place};
use crate::service::record::upgrades::{self, UPGRADES, Upgrade};
use crate::service::table::head::TableState;
use crate::service::table::part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::time::Duration;

/// The state of the check that began when the table's definition last changed.
pub static PROGRESS: Row<Progress> = Row::new("checked");

const TIMER: &str = "check";
/// Tests use small batches, so that they can write in the middle of a check.
const BATCH_ROWS: Limit<usize> = Limit { normal: 500, in_tests: 5 };
const BATCH_BYTES: usize = 1 << 20;
const MISFITS_KEPT: usize = 20;
/// How often a check looks whether the restore for which it waits has finished.
const RESTORE_PAUSE: Duration = Duration::from_secs(1);

#[derive(Default, Serialize, Deserialize)]
pub struct Progress {
    /// The `created` version of the last record that was checked.
    after: i64,
    /// The table's version when the check began. Later records were checked when they were written.
    until: i64,
    /// The number of records left to check. It is 0 exactly when the check has ended.
    pub unchecked: i64,
    pub misfit_count: i64,
    pub misfits: Vec<Misfit>,
}

/// Begins to check the records of the table in this section.
pub fn start(tx: &mut Tx, table: &TableSchema, state: &TableState) -> Result<()> {
    let is_rewritten = upgrades::of(tx)?.iter().all(Upgrade::is_finished);
    let has_stamps = table.types.fields().any(|(_, field)| field.is_stamped);
    let has_checks = table.json_schema.is_some() || !table.references.is_empty() || has_stamps;
    let has_checks = has_checks || !table.numbers.is_empty();
    if state.head.count == 0 || (!has_checks && is_rewritten) {
        return forget(tx);
    }
    tx.put(&PROGRESS, &Progress { until: state.head.version, unchecked: state.head.count, ..Default::default() })?;
    check_after(tx, BUILD_PAUSE)
}

/// Moves the counters past the stored numbers of a table whose `numbers` have changed. If that takes more than one
/// batch, it is left to the check, which the caller must [`start`].
pub fn count_numbers(tx: &mut Tx, table: &TableSchema) -> Result<()> {
    let records = batch(tx, 0)?;
    if continues(tx, &records)?.is_some() {
        return tx.put(&numbers::UNCOUNTED, &());
    }
    records.iter().try_for_each(|record| numbers::count(tx, table, &stored::object(&record.json)?))
}

/// Returns whether every record of the table in this section is known to fit its definition.
pub fn all_fit(rows: &impl Read) -> Result<bool> {
    Ok(rows.get(&PROGRESS)?.is_none_or(|progress| progress.unchecked == 0 && progress.misfit_count == 0))
}

/// Checks the table in this section again if records that did not fit may have been repaired.
pub fn recount(tx: &mut Tx, table: &TableSchema) -> Result<()> {
    let Some(progress) = tx.get(&PROGRESS)?.filter(|it| it.unchecked == 0 && it.misfit_count > 0) else {
        return Ok(());
    };
    let (state, mut listed) = (TableState::load(tx)?, vec![]);
    for misfit in &progress.misfits {
        listed.extend(part::record(tx, &misfit.id)?);
    }
    let has_unlisted = progress.misfit_count > progress.misfits.len() as i64;
    let is_outdated =
        (has_unlisted && state.head.version > progress.until) || misfits(tx, table, &listed)? != progress.misfits;
    if is_outdated { start(tx, table, &state) } else { Ok(()) }
}

pub fn forget(tx: &mut Tx) -> Result<()> {
    tx.cancel_timer(TIMER)?;
    tx.delete(&numbers::UNCOUNTED)?;
    tx.delete(&PROGRESS)
}

fn check_after(tx: &mut Tx, pause: Duration) -> Result<()> {
    tx.set_timer(TIMER, tx.now().plus(pause), CheckRecordsRequest { table: stored::part_id(tx) })
}

/// Returns the next records of the table in this section, in the order of their creation.
pub fn batch(rows: &impl Read, after: i64) -> Result<Vec<Record>> {
    stored::batch(rows, after, BATCH_ROWS.get(), BATCH_BYTES)
}

/// Returns the `created` version of the batch's last record, if more records follow it.
pub fn continues(rows: &impl Read, batch: &[Record]) -> Result<Option<i64>> {
    let Some(last) = batch.last() else { return Ok(None) };
    Ok(rows.scan(&RECORDS).after(&place(last.created)).first()?.map(|_| last.created))
}

fn misfits(rows: &impl Read, table: &TableSchema, records: &[Record]) -> Result<Vec<Misfit>> {
    let mut found = vec![];
    for record in records {
        let data = stored::object(&record.json)?;
        let mut problem = table.problem(&record.id, &data)?;
        if problem.is_none() {
            let of_references = references::dangling(rows, table, None, &data)?.or(same::problem(rows, table, &data)?);
            problem = of_references.or_else(|| table.undeclared(&data));
        }
        found.extend(problem.map(|problem| Misfit { id: record.id.clone(), problem }));
    }
    Ok(found)
}

pub fn check_records(tx: &mut Tx, req: CheckRecordsRequest) -> Result<Done> {
    let name = req.table.split_once('/').unwrap_or_default().1;
    // The pass would skip the records that have not arrived yet.
    if tx.get(&catalog::RESTORE)?.is_some() {
        // The request names the original database, and the restore may give the copy another name.
        return check_after(&mut tx.section(name), RESTORE_PAUSE).map(|()| Done {});
    }
    let schema = catalog::stored(tx)?;
    let mut section = tx.section(name);
    let (Some(table), Some(mut progress)) =
        (schema.as_ref().and_then(|it| it.tables.get(name)), section.get(&PROGRESS)?)
    else {
        return forget(&mut section).map(|()| Done {});
    };
    let records = batch(&section, progress.after)?;
    let found = misfits(&section, table, &records)?;
    progress.misfit_count += found.len() as i64;
    progress.misfits.extend(found);
    progress.misfits.truncate(MISFITS_KEPT);
    let next = continues(&section, &records)?.filter(|last| *last < progress.until);
    rewrite(&mut section, &records, next.is_none())?;
    if section.get(&numbers::UNCOUNTED)?.is_some() {
        records.iter().try_for_each(|record| numbers::count(&mut section, table, &stored::object(&record.json)?))?;
        if next.is_none() {
            section.delete(&numbers::UNCOUNTED)?;
        }
    }
    match next {
        Some(last) => {
            (progress.after, progress.unchecked) = (last, (progress.unchecked - records.len() as i64).max(1));
            check_after(&mut section, BUILD_PAUSE)?;
        }
        None => progress.unchecked = 0,
    }
    section.put(&PROGRESS, &progress).map(|()| Done {})
}

/// Parses the position in a cursor, which is 0 at the start.
pub fn position(cursor: &str) -> Result<i64> {
    let position = if cursor.is_empty() { Some(0) } else { cursor.parse().ok().filter(|position| *position >= 0) };
    position.ok_or_else(|| BAD_CURSOR.because("cursor: not a cursor that this endpoint returned"))
}

pub fn validate_records(view: &View, req: ValidateRecordsRequest) -> Result<ValidateRecordsResponse> {
    let schema = catalog::load_for(view, &req.table)?;
    let table = catalog::defined(view, &schema, &req.table)?;
    let section = view.read_section(&table.name);
    let records = batch(&section, position(&req.cursor)?)?;
    let cursor = continues(&section, &records)?.map(|last| last.to_string()).unwrap_or_default();
    Ok(ValidateRecordsResponse { misfits: misfits(view, table, &records)?, cursor })
}

/// Stores the next batch of a pass over the table in this section, in the form in which it was loaded.
fn rewrite(tx: &mut Tx, batch: &[Record], is_last: bool) -> Result<()> {
    let mut all = upgrades::of(tx)?;
    if all.iter().all(Upgrade::is_finished) {
        return Ok(());
    }
    for record in batch.iter().filter(|record| all.iter().any(|upgrade| record.needs(upgrade))) {
        tx.put_at(&RECORDS, &place(record.created), record)?;
    }
    let reached = batch.last().filter(|_| !is_last).map_or(i64::MAX, |last| last.created);
    all.iter_mut().for_each(|upgrade| upgrade.rewritten = upgrade.rewritten.max(reached));
    tx.put(&UPGRADES, &all)
}
