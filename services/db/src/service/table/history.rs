//! The records that recent writes have replaced or deleted. A watcher needs them to tell whether a record has stopped
//! matching its query or its read rule.
//!
//! A table keeps a history only while it has a read rule, or for a day after a watcher asked for it. Each part of the
//! table keeps its own. The history is bounded in age and size, so readers must cope with a record that is not in it.

use super::part::{self, Part};
use super::rules::RULES;
use crate::api::inner::*;
use crate::service::record::stored::Record;
use crate::service::record::upgrades;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::time::Duration;

/// This row exists while a table without a read rule keeps a history.
pub static WATCHED: Row<()> = Row::new("watched").expiring();
pub static TALLY: Row<Tally> = Row::new("history");
/// The replaced records, keyed by the record's own version. If the table has [`upgrades`], a row's `version` is that
/// of the change that replaced it, which shows the upgrades that it has had.
pub static PAST: Table<i64, Record> = Table::new("past").large().expiring();
/// The entries of the history, keyed by the version of the change that replaced the record.
pub static REPLACED: Table<i64, Replaced> = Table::new("replaced").expiring();
/// The version up to which the past of each erased id is hidden. A row lasts as long as that past can.
pub static ERASED: Table<String, i64> = Table::new("past_erased").expiring();

pub const KEPT_FOR: Duration = Duration::from_secs(86_400);
/// How often a watcher asks again for the history to be kept.
pub const RENEW_AFTER: Duration = Duration::from_secs(3600);
/// The size limit of one part's history. Tests use a small limit, so that old records get pruned.
pub const HISTORY_BYTES: Limit<u64> = Limit { normal: 16 << 20, in_tests: 1 << 20 };
/// The bytes counted for each record in addition to its size. This overhead bounds the number of records.
const ROW_BYTES: u64 = 1 << 10;
/// One command stops adding records at this size, to stay within what a command may change.
pub const COMMAND_BYTES: u64 = 512 << 10;

#[derive(Default, Serialize, Deserialize)]
pub struct Tally {
    /// The size of all records that were ever added.
    bytes: u64,
    /// No row of [`REPLACED`] has a smaller key.
    oldest: i64,
}

#[derive(Serialize, Deserialize)]
pub struct Replaced {
    /// The key of the record in [`PAST`].
    version: i64,
    /// [`Tally::bytes`] before the record was added.
    offset: u64,
}

/// Adds the records that one command replaces to the history.
pub struct Recorder {
    tally: Tally,
    /// [`Tally::bytes`] before the command.
    start: u64,
    has_upgrades: bool,
}

impl Recorder {
    /// Returns a recorder for the table's first part, if the table keeps a history.
    pub fn if_wanted(tx: &Tx) -> Result<Option<Recorder>> {
        is_wanted(tx)?.then(|| Recorder::load(tx)).transpose()
    }

    fn load(tx: &Tx) -> Result<Recorder> {
        let tally = tx.get_or_default(&TALLY)?;
        Ok(Recorder { start: tally.bytes, tally, has_upgrades: !upgrades::of(tx)?.is_empty() })
    }

    /// Keeps the record that the change with this version replaces.
    pub fn add(&mut self, tx: &mut Tx, change: i64, old: &Record) -> Result<()> {
        let (offset, due) = (self.tally.bytes, tx.now().plus(KEPT_FOR));
        let end = offset + old.json.len() as u64 + ROW_BYTES;
        if end - self.start > COMMAND_BYTES {
            return Ok(());
        }
        self.tally.bytes = end;
        tx.put_at_until(&REPLACED, &change, &Replaced { version: old.version, offset }, due)?;
        let row = self.has_upgrades.then(|| Record { version: change, ..old.clone() });
        tx.put_at_until(&PAST, &old.version, row.as_ref().unwrap_or(old), due)
    }

    /// Deletes the oldest records until the history is within its size limit.
    pub fn finish(mut self, tx: &mut Tx) -> Result<()> {
        if self.tally.bytes == self.start {
            return Ok(());
        }
        while let Some((change, replaced)) = tx.scan(&REPLACED).from(&self.tally.oldest).first()? {
            self.tally.oldest = change;
            if self.tally.bytes - replaced.offset <= HISTORY_BYTES.get() {
                break;
            }
            tx.delete_at(&REPLACED, &change)?;
            tx.delete_at(&PAST, &replaced.version)?;
        }
        tx.put(&TALLY, &self.tally)
    }
}

fn is_wanted(rows: &impl Read) -> Result<bool> {
    Ok(!rows.get_or_default(&RULES)?.rules.read.is_empty() || rows.get(&WATCHED)?.is_some())
}

/// Returns whether the table keeps a history, or may still have records from when it did.
pub fn may_have_records(rows: &impl Read) -> Result<bool> {
    Ok(rows.get(&TALLY)?.is_some() || is_wanted(rows)?)
}

/// Returns the record that the change with this version replaced, if this part still has it.
pub fn before(view: &View, change: i64) -> Result<Option<Record>> {
    view.get_at(&REPLACED, &change)?.map_or(Ok(None), |replaced| past(view, replaced.version))
}

/// Returns the replaced record that had this version, in the table's current form.
pub fn past(view: &View, version: i64) -> Result<Option<Record>> {
    let Some(row) = view.get_at(&PAST, &version)? else { return Ok(None) };
    let record = row.upgraded_if(&upgrades::of(view)?, |row, upgrade| row.version <= upgrade.version)?;
    Ok(Some(Record { version, ..record }))
}

/// Hides the records that an id has had up to this version. They still decide who is told of its deletion.
pub fn erase(tx: &mut Tx, id: &str, version: i64) -> Result<()> {
    if tx.get_at(&ERASED, &id.to_string())? >= Some(version) {
        return Ok(());
    }
    tx.put_at_until(&ERASED, &id.to_string(), &version, tx.now().plus(KEPT_FOR))
}

pub fn is_erased(view: &View, id: &String, version: i64) -> Result<bool> {
    Ok(!view.section_name().is_empty() && view.get_at(&ERASED, id)? >= Some(version))
}

pub fn clear(tx: &mut Tx) {
    tx.delete_table(&PAST);
    tx.delete_table(&REPLACED);
}

pub fn retain(tx: &mut Tx, _: RetainRequest) -> Result<Done> {
    Part::load(tx)?;
    let due = tx.now().plus(KEPT_FOR);
    if tx.due(&WATCHED)?.is_none_or(|held| held.plus(RENEW_AFTER) <= due) {
        tx.put_until(&WATCHED, &(), due)?;
    }
    Ok(Done {})
}

pub fn keep(tx: &mut Tx, req: KeepRequest) -> Result<Done> {
    Part::load(tx)?;
    let mut recorder = Recorder::load(tx)?;
    for change in req.changes {
        if let Some(old) = part::record(tx, &change.id)? {
            recorder.add(tx, change.version, &old)?;
        }
    }
    recorder.finish(tx).map(|()| Done {})
}
