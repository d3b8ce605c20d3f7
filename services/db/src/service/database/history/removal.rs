//! Deletes the entries of a history in the background: when they expire, and when their record is erased.
//!
//! A *purge* deletes all entries of an erased record. It goes on to the incarnation that the record has brought back,
//! and to the deleted records that had a `cascade` reference to it.

use super::former_owners::{self, BY_FORMER_OWNER, Child};
use crate::api::inner::*;
use crate::service::database::events::Events;
use crate::service::database::files;
use crate::service::database::integrity::history_rows::{
    self, Action, DETACHED, ENTRIES, Entry, Incarnation, ORDER, RecordKey, STATE, State,
};
use crate::service::database::schema::{Schema, catalog};
use crate::service::record::stored;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::time::Duration;

/// The purges that are left. Each covers the incarnations of an id from the version in its value to that in its key.
pub static PURGES: Table<RecordKey, i64> = Table::new("history_purges");

const TRIM_TIMER: &str = "history";
const PURGE_TIMER: &str = "purge";
/// The most rows that one step deletes.
const STEP_ROWS: Limit<usize> = Limit { normal: 200, in_tests: 4 };
/// A step ends once it has read this much of entries.
const STEP_BYTES: usize = 256 << 10;
const STEP_PAUSE: Duration = Duration::from_millis(2);
/// Entries that expire within this time of each other are deleted together.
const TRIM_PAUSE: Duration = Duration::from_mins(1);
/// How often a step looks whether the restore for which it waits has finished.
const RESTORE_PAUSE: Duration = Duration::from_secs(1);

/// Records how long each table of a new schema keeps its history.
pub fn declare(tx: &mut Tx, schema: &Schema) -> Result<()> {
    for table in schema.tables.values() {
        let Some(history) = &table.history else { continue };
        let mut section = tx.section(&table.name);
        let (state, keep_secs) = (section.get_or_default(&STATE)?, history.keep.as_secs());
        if state.keep_secs != keep_secs {
            section.put(&STATE, &State { keep_secs, ..state })?;
            trim_after(&mut section, TRIM_PAUSE)?;
        }
    }
    Ok(())
}

/// Sets the timers of a restored database.
pub fn resume(tx: &mut Tx, schema: &Schema) -> Result<()> {
    for table in &schema.source.with_history {
        trim_after(&mut tx.section(table), TRIM_PAUSE)?;
    }
    wake(tx)
}

/// Sets the timer of the purges again, if any is left.
pub fn wake(tx: &mut Tx) -> Result<()> {
    if is_purging(tx)? { purge_after(tx, STEP_PAUSE) } else { Ok(()) }
}

fn trim_after(section: &mut Tx, pause: Duration) -> Result<()> {
    section.set_timer(TRIM_TIMER, section.now().plus(pause), TrimHistoryRequest { table: stored::part_id(section) })
}

/// The timer is always set, so that a write need not look at it.
pub fn trim(tx: &mut Tx, req: TrimHistoryRequest) -> Result<Done> {
    // The request may name the database from which this one was restored.
    let table = req.table.split_once('/').unwrap_or_default().1;
    if tx.get(&catalog::RESTORE)?.is_some() {
        return trim_after(&mut tx.section(table), RESTORE_PAUSE).map(|()| Done {});
    }
    let Some(state) = tx.read_section(table).get(&STATE)? else { return Ok(Done {}) };
    let (keep, time, mut step) = (Duration::from_secs(state.keep_secs), tx.retention_time()?, Step::default());
    let schema = catalog::load(tx)?;
    let oldest = tx.read_section(table).scan(&ORDER).take(STEP_ROWS.get())?;
    let mut pause = if oldest.is_empty() { keep } else { STEP_PAUSE };
    for (version, incarnation) in oldest {
        let key = (incarnation, version);
        let missing = || wire::error::reasons::STORAGE.refuse("an entry of the history is missing");
        let entry = tx.read_section(table).get_at(&ENTRIES, &key)?.ok_or_else(missing)?;
        if let Ok(left_ns) = u64::try_from(entry.at.plus(keep).0 - time.0 - 1) {
            pause = Duration::from_nanos(left_ns + 1).max(TRIM_PAUSE);
            break;
        }
        former_owners::outlast(tx, &schema, table, &key, &entry)?;
        step.remove(tx, table, &key, &entry)?;
        if !step.has_room() {
            break;
        }
    }
    trim_after(&mut tx.section(table), pause).map(|()| Done {})
}

/// Begins the purge of the incarnations of an id, from the version `first` to that in `key`, unless it would find nothing.
pub fn begin_purge(tx: &mut Tx, schema: &Schema, key: &RecordKey, first: i64) -> Result<()> {
    if schema.source.with_history.is_empty() && former_owners::find_child(tx, schema, (key, first))?.is_none() {
        return Ok(());
    }
    let earlier = tx.get_at(&PURGES, key)?;
    tx.put_at(&PURGES, key, &earlier.map_or(first, |earlier| earlier.min(first)))?;
    if tx.timer(PURGE_TIMER)?.is_some() { Ok(()) } else { purge_after(tx, Duration::ZERO) }
}

pub fn is_purging(rows: &impl Read) -> Result<bool> {
    Ok(rows.scan(&PURGES).first()?.is_some())
}

fn purge_after(tx: &mut Tx, pause: Duration) -> Result<()> {
    tx.set_timer(PURGE_TIMER, tx.now().plus(pause), PurgeHistoryRequest { database: catalog::name(tx).into() })
}

pub fn purge(tx: &mut Tx, _: PurgeHistoryRequest) -> Result<Done> {
    if tx.get(&catalog::RESTORE)?.is_some() {
        return purge_after(tx, RESTORE_PAUSE).map(|()| Done {});
    }
    let (schema, mut step, mut events) = (catalog::load(tx)?, Step::default(), Events::new(""));
    while let Some((key, first)) = tx.scan(&PURGES).first()? {
        if !step.has_room() {
            purge_after(tx, STEP_PAUSE)?;
            break;
        }
        step.purge_entries(tx, &schema, (&key, first), &mut events)?;
        step.purge_children(tx, &schema, (&key, first))?;
        step.purge_children_without_entries(tx, &schema, (&key, first), &mut events)?;
        if step.has_room() {
            tx.delete_at(&PURGES, &key)?;
            step.rows += 1;
        }
    }
    events.publish(tx).map(|()| Done {})
}

/// What one step has done.
#[derive(Default)]
struct Step {
    rows: usize,
    bytes: usize,
}

impl Step {
    fn has_room(&self) -> bool {
        self.rows < STEP_ROWS.get() && self.bytes < STEP_BYTES
    }

    fn remove(&mut self, tx: &mut Tx, table: &str, key: &(Incarnation, i64), entry: &Entry) -> Result<()> {
        let (incarnation, version) = key;
        self.rows += 1;
        self.bytes += entry.old.len() + entry.new.len();
        files::forget_entry(tx, &(table.into(), incarnation.clone()), *version, &stored::object(&entry.old)?)?;
        let mut section = tx.section(table);
        history_rows::unlist(&mut section, *version, entry)?;
        section.delete_at(&ORDER, version)?;
        section.delete_at(&ENTRIES, key)
    }

    /// Deletes the entries of a purge, until none is left or the step has no room.
    fn purge_entries(
        &mut self,
        tx: &mut Tx,
        schema: &Schema,
        ((table, (id, last)), first): (&RecordKey, i64),
        events: &mut Events,
    ) -> Result<()> {
        let (from, to) = (((id.clone(), first), 0), ((id.clone(), last + 1), 0));
        while self.has_room() {
            let Some((key, entry)) = tx.read_section(table).scan(&ENTRIES).from(&from).before(&to).first()? else {
                break;
            };
            match entry.action {
                Action::Undelete(revived) => {
                    // The entry of the undone deletion may have expired.
                    events.erase(tx, schema, (table, id), revived..=key.1)?;
                    begin_purge(tx, schema, &(table.clone(), (id.clone(), revived)), revived)?;
                }
                Action::Delete => events.erase(tx, schema, (table, id), key.0.1..=key.1)?,
                Action::Create | Action::Update => {}
            }
            self.remove(tx, table, &key, &entry)?;
        }
        Ok(())
    }

    /// Begins the purges of the deleted records that belonged to those of a purge, as far as the step has room.
    fn purge_children(&mut self, tx: &mut Tx, schema: &Schema, (key, first): (&RecordKey, i64)) -> Result<()> {
        let (table, (id, last)) = key;
        let bound = |created: i64| ((table.clone(), (id.clone(), created)), (String::new(), 0));
        for child in &schema.source.with_history {
            while self.has_room() {
                let next =
                    tx.read_section(child).scan(&DETACHED).from(&bound(first)).before(&bound(last + 1)).first()?;
                let Some((link, incarnation)) = next else { break };
                let entry = tx.read_section(child).get_at(&ENTRIES, &(incarnation.clone(), link.1.1))?;
                if let Some(entry) = entry.filter(|entry| entry.action == Action::Delete) {
                    self.bytes += entry.old.len();
                    begin_purge(tx, schema, &(child.clone(), incarnation.clone()), incarnation.1)?;
                }
                tx.section(child).delete_at(&DETACHED, &link)?;
                self.rows += 1;
            }
        }
        Ok(())
    }

    /// Like [`Step::purge_children`], for the deleted records that only their [former owners](former_owners) lead to.
    fn purge_children_without_entries(
        &mut self,
        tx: &mut Tx,
        schema: &Schema,
        purge: (&RecordKey, i64),
        events: &mut Events,
    ) -> Result<()> {
        while self.has_room() {
            let Some(Child { table, row, incarnation }) = former_owners::find_child(tx, schema, purge)? else { break };
            events.erase(tx, schema, (table, &incarnation.0), incarnation.1..=row.1)?;
            begin_purge(tx, schema, &(table.into(), incarnation.clone()), incarnation.1)?;
            tx.section(table).delete_at(&BY_FORMER_OWNER, &row)?;
            self.rows += 1;
        }
        Ok(())
    }
}
