//! Deletes the files that nothing holds, in the background.
//!
//! Some changes remove values without visiting their records, such as that which drops a field. The collector therefore
//! trusts no holder without looking at its record or entry, and such a change starts a sweep over all files.

use super::{FILES, HOLDERS, Holder, State, folder, ids_in, object};
use crate::api::inner::*;
use crate::api::record_files::RemoveRecordFileRequest;
use crate::service::database::integrity::history_rows::{self, ENTRIES, RecordKey};
use crate::service::database::schema::catalog;
use crate::service::record::stored;
use crate::service::table::part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use std::time::Duration;

/// The files that are to be looked at, by the time at which that is due and their id.
pub static QUEUE: Table<(i64, String), ()> = Table::new("file_queue");
/// While a sweep runs, this is the id of the last file that it has queued.
pub static SWEEP: Row<String> = Row::new("file_sweep");

const TIMER: &str = "files";
/// The most files and holders that one step looks at.
const STEP_ROWS: Limit<usize> = Limit { normal: 100, in_tests: 4 };
/// A step ends once it has read this much of records and entries.
const STEP_BYTES: usize = 1 << 20;
const STEP_PAUSE: Duration = Duration::from_millis(2);
/// How often the collector looks whether the restore for which it waits has finished.
const RESTORE_PAUSE: Duration = Duration::from_secs(1);

/// Removes a holder, and queues its file.
pub fn release(tx: &mut Tx, key: &(String, RecordKey)) -> Result<()> {
    tx.delete_at(&HOLDERS, key)?;
    queue(tx, &key.0, tx.now())
}

/// Has a file deleted at the time `due`, unless something holds it then.
pub fn queue(tx: &mut Tx, id: &str, due: Time) -> Result<()> {
    tx.put_at(&QUEUE, &(due.0, id.into()), &())?;
    run_at(tx, due)
}

/// Begins a sweep, if the database has files.
pub fn sweep(tx: &mut Tx) -> Result<()> {
    if tx.scan(&FILES).first()?.is_none() {
        return Ok(());
    }
    tx.put(&SWEEP, &String::new())?;
    run_at(tx, tx.now())
}

pub fn run_at(tx: &mut Tx, due: Time) -> Result<()> {
    if tx.timer(TIMER)?.is_some_and(|set| set <= due) {
        return Ok(());
    }
    tx.set_timer(TIMER, due, CollectFilesRequest { database: catalog::name(tx).into() })
}

/// Sets the timer again if it is overdue.
pub fn wake(tx: &mut Tx) -> Result<()> {
    if tx.timer(TIMER)?.is_none_or(|set| set >= tx.now()) {
        return Ok(());
    }
    tx.set_timer(TIMER, tx.now(), CollectFilesRequest { database: catalog::name(tx).into() })
}

/// Returns whether no file is due.
pub fn is_idle(rows: &impl Read) -> Result<bool> {
    Ok(rows.scan(&QUEUE).first()?.is_none_or(|((due, _), ())| due > rows.now().0))
}

pub fn collect(tx: &mut Tx, _: CollectFilesRequest) -> Result<Done> {
    // The holders may not have arrived yet.
    if tx.get(&catalog::RESTORE)?.is_some() {
        return run_at(tx, tx.now().plus(RESTORE_PAUSE)).map(|()| Done {});
    }
    if is_idle(tx)? {
        continue_sweep(tx)?;
    }
    let mut step = Step { rows: 0, bytes: 0 };
    for (key, ()) in tx.scan(&QUEUE).before(&(tx.now().0 + 1, String::new())).take(STEP_ROWS.get())? {
        if !step.look_at(tx, &key.1)? {
            break;
        }
        tx.delete_at(&QUEUE, &key)?;
    }
    let soon = tx.now().plus(STEP_PAUSE);
    let next = match tx.get(&SWEEP)? {
        Some(_) => Some(soon),
        None => tx.scan(&QUEUE).first()?.map(|((due, _), ())| soon.max(Time(due))),
    };
    next.map_or(Ok(()), |next| run_at(tx, next)).map(|()| Done {})
}

fn continue_sweep(tx: &mut Tx) -> Result<()> {
    let Some(after) = tx.get(&SWEEP)? else { return Ok(()) };
    let files = tx.scan(&FILES).after(&after).take(STEP_ROWS.get())?;
    for (id, _) in files.iter().filter(|(_, file)| file.state == State::Used) {
        tx.put_at(&QUEUE, &(tx.now().0, id.clone()), &())?;
    }
    match files.last() {
        Some((last, _)) => tx.put(&SWEEP, last),
        None => tx.delete(&SWEEP),
    }
}

/// What one step has read.
struct Step {
    rows: usize,
    bytes: usize,
}

impl Step {
    /// Deletes a file unless something holds it. Returns false if the step must end before that is known.
    fn look_at(&mut self, tx: &mut Tx, id: &String) -> Result<bool> {
        while self.rows < STEP_ROWS.get() && self.bytes < STEP_BYTES {
            self.rows += 1;
            let Some((key, holder)) = tx.scan(&HOLDERS).only(id).first()? else {
                return delete(tx, id).map(|()| true);
            };
            if self.holds(tx, &key, &holder)? {
                return Ok(true);
            }
            tx.delete_at(&HOLDERS, &key)?;
        }
        Ok(false)
    }

    fn holds(&mut self, tx: &Tx, (file, (table, incarnation)): &(String, RecordKey), holder: &Holder) -> Result<bool> {
        let section = tx.read_section(table);
        let data = match *holder {
            Holder::Record => {
                let record = part::record(&section, &incarnation.0)?.filter(|record| record.created == incarnation.1);
                let Some(record) = record else { return Ok(false) };
                self.bytes += record.json.len();
                stored::object(&record.json)?
            }
            Holder::History(version) => {
                let Some(entry) = section.get_at(&ENTRIES, &(incarnation.clone(), version))? else { return Ok(false) };
                self.bytes += entry.old.len();
                section.get_or_default(&history_rows::STATE)?.fields(&entry, version, &entry.old)?
            }
        };
        Ok(ids_in(&data).contains(file.as_str()))
    }
}

fn delete(tx: &mut Tx, id: &String) -> Result<()> {
    let Some(file) = tx.get_at(&FILES, id)? else { return Ok(()) };
    let name = object(&folder(tx)?, id, &file.name);
    tx.send(RemoveRecordFileRequest::default().name(name))?.or_parked();
    tx.delete_at(&FILES, id)
}
