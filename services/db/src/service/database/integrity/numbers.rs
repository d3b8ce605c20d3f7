//! Gives new records their [numbers](crate::service::database::schema::numbering). A counter changes in the commit of
//! its record, so a failed write leaves no gap.
//!
//! A *sequence* consists of the numbers with one format, one period and the same values in the `per` fields. It does
//! not depend on the names of fields, so a rename keeps it. Its counter never falls, not even in a restore.

use super::fields::{Data, invalid, protected};
use crate::api::MIGRATING;
use crate::service::database::schema::numbering::{Number, Numbering};
use crate::service::database::schema::{TableSchema, catalog};
use sdk::prelude::*;
use serde_json::Value;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use sha2::{Digest, Sha256};
use wire::Outcome;

/// The name of a table, and the digest of a sequence.
pub type Sequence = (String, Bytes);

/// The highest counter of each sequence. The rows belong to the database.
pub static COUNTERS: Table<Sequence, i64> = Table::new("counters");
/// This row exists in a table's section until the counters have passed the numbers that were stored without them.
pub static UNCOUNTED: Row<()> = Row::new("uncounted");
/// The counters of the database that a running restore replaces.
pub static REPLACED: Row<Replaced> = Row::new("replaced_counters").large();

/// This many counters fit into [`REPLACED`].
const REPLACED_MAX: Limit<usize> = Limit { normal: 10_000, in_tests: 5 };
const PREVIEWED_FIRST: i64 = 900_000_000;

#[derive(Default, Serialize, Deserialize)]
pub struct Replaced {
    pub counters: Vec<(Sequence, i64)>,
    is_incomplete: bool,
}

impl Replaced {
    pub fn unreadable() -> Replaced {
        Replaced { counters: vec![], is_incomplete: true }
    }

    pub fn warning(&self) -> Option<String> {
        self.is_incomplete.then(|| {
            let count = self.counters.len();
            format!("if this restore is interrupted, only {count} sequences of numbers keep their counters")
        })
    }
}

fn value<'a>(data: &'a Data, field: &str) -> Option<&'a Value> {
    data.get(field).filter(|value| !value.is_null())
}

fn sequence(table: &TableSchema, numbering: &Numbering, number: Number, data: &Data) -> Sequence {
    let values = Vec::from_iter(numbering.per.iter().map(|field| SortKey::of(value(data, field)).0));
    let text = serde_json::json!([numbering.pattern(), numbering.period(number), values]).to_string();
    (table.name.clone(), Bytes(Sha256::digest(text)[..16].into()))
}

/// Gives a new record the numbers that it lacks.
pub fn assign(tx: &mut Tx, table: &TableSchema, new: &mut Data) -> Result<()> {
    for (field, numbering) in &table.numbers {
        if value(new, field).is_some() {
            continue;
        }
        if tx.read_section(&table.name).get(&UNCOUNTED)?.is_some() {
            let why = format!("{field}: the stored numbers of {} are still being read: try again", table.name);
            return Err(MIGRATING.because(why).with_outcome(Outcome::NotRun).retry_after_ms(1000));
        }
        let mut number = numbering.at(tx.now());
        let sequence = sequence(table, numbering, number, new);
        number.counter = tx.get_at(&COUNTERS, &sequence)?.unwrap_or(0) + 1;
        tx.put_at(&COUNTERS, &sequence, &number.counter)?;
        new.insert(field.clone(), numbering.print(number).into());
    }
    Ok(())
}

/// Refuses a new record that lacks a field by which its numbers are counted. The unique index would not cover it.
pub fn check_sequence(table: &TableSchema, new: &Data) -> Result<()> {
    for (field, numbering) in &table.numbers {
        if let Some(name) = numbering.per.iter().find(|name| value(new, name).is_none()) {
            return Err(invalid(name, "required", format!("is needed, because {field} is counted by it")));
        }
    }
    Ok(())
}

/// Stands in for [`assign`] in a trial, with a number for each `position` that no stored record is likely to have.
pub fn preview(table: &TableSchema, new: &mut Data, now: Time, position: usize) {
    for (field, numbering) in &table.numbers {
        let mut number = numbering.at(now);
        number.counter = PREVIEWED_FIRST + position as i64;
        if value(new, field).is_none() {
            new.insert(field.clone(), numbering.print(number).into());
        }
    }
}

/// Refuses a write that chooses a number, or moves one into another sequence. Only imports and migrations may do that.
pub fn check_untouched(table: &TableSchema, old: Option<&Data>, new: &Data) -> Result<()> {
    for (field, numbering) in &table.numbers {
        let differs = |name: &str| old.and_then(|old| value(old, name)) != value(new, name);
        if differs(field) {
            let why = "the database gives this number. To import numbers, use Batch or Transact with keep_stamps";
            return Err(protected(field, why));
        }
        if let Some(name) = numbering.per.iter().find(|name| value(new, field).is_some() && differs(name)) {
            return Err(protected(name, &format!("cannot change, because the record's {field} is counted by it")));
        }
    }
    Ok(())
}

/// Moves the counters past the numbers of a record.
pub fn count(tx: &mut Tx, table: &TableSchema, data: &Data) -> Result<()> {
    for (field, numbering) in &table.numbers {
        if let Some(number) = data.get(field).and_then(Value::as_str).and_then(|text| numbering.read(text)) {
            raise(tx, &sequence(table, numbering, number, data), number.counter)?;
        }
    }
    Ok(())
}

pub fn raise(tx: &mut Tx, sequence: &Sequence, counter: i64) -> Result<()> {
    let mut tx = tx.section("");
    if tx.get_at(&COUNTERS, sequence)? < Some(counter) { tx.put_at(&COUNTERS, sequence, &counter) } else { Ok(()) }
}

/// Deletes the counters of a table that is dropped.
pub fn forget(tx: &mut Tx, table: &str) {
    // No other name of a table lies in this range.
    tx.delete_range(&COUNTERS, &(table.into(), Bytes::default()), &(format!("{table}!"), Bytes::default()));
}

/// Returns the counters, before a restore empties the database.
pub fn before_restore(tx: &Tx) -> Result<Replaced> {
    if tx.get(&catalog::RESTORE)?.is_some() {
        return tx.get_or_default(&REPLACED);
    }
    let mut counters = tx.scan(&COUNTERS).take(REPLACED_MAX.get() + 1)?;
    let is_incomplete = counters.len() > REPLACED_MAX.get();
    counters.truncate(REPLACED_MAX.get());
    Ok(Replaced { counters, is_incomplete })
}

/// Keeps a restored database from repeating the numbers that were given after its backup.
pub fn after_restore(tx: &mut Tx) -> Result<()> {
    for (sequence, counter) in tx.get_or_default(&REPLACED)?.counters {
        raise(tx, &sequence, counter)?;
    }
    tx.delete(&REPLACED)
}
