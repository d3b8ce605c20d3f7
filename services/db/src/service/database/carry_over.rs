//! What a restored database takes over from its later state: its counters, so that no number repeats, and the list of
//! its erasures, so that the operator learns which of them the restore has undone.
//!
//! `commons restore` reads both before it replaces the data, and writes them afterwards. The commit that empties a
//! database also keeps a limited number of each, which covers the latest calls and a command that is interrupted.

use super::deletion::cascade::ERASED;
use super::integrity::numbers::{self, COUNTERS};
use super::schema::catalog::{self, DATABASE, RESTORE};
use crate::api::inner::*;
use sdk::prelude::*;

/// The most erasures that the commit which empties a database keeps.
const KEPT_ERASURES_MAX: usize = 2000;

/// The latest erasures of a database that is being emptied.
#[derive(Default)]
pub struct KeptErasures {
    keys: Vec<(i64, (String, String))>,
    is_incomplete: bool,
}

impl KeptErasures {
    /// Without a `point`, the database is replaced by another one, to which its erasures do not apply.
    pub fn read(tx: &Tx, point: Option<Time>) -> KeptErasures {
        let Some(point) = point else { return KeptErasures::default() };
        // Rows that cannot be read must not prevent the restore that replaces them.
        let Ok(rows) = tx.scan(&ERASED).backwards().take(KEPT_ERASURES_MAX + 1) else {
            return KeptErasures { keys: vec![], is_incomplete: true };
        };
        let is_incomplete = rows.get(KEPT_ERASURES_MAX).is_some_and(|((at, _), ())| *at > point.0);
        KeptErasures { keys: rows.into_iter().take(KEPT_ERASURES_MAX).map(|(key, ())| key).collect(), is_incomplete }
    }

    pub fn write(&self, tx: &mut Tx) -> Result<()> {
        self.keys.iter().try_for_each(|key| tx.put_at(&ERASED, key, &()))
    }

    pub fn warning(&self) -> Option<String> {
        let count = self.keys.len();
        self.is_incomplete
            .then(|| format!("if this restore is interrupted, repeating it lists only the latest {count} erasures"))
    }
}

/// Fails unless the database exists or is being restored.
fn check_exists(rows: &impl Read) -> Result<()> {
    match rows.get(&DATABASE)?.is_some() || rows.get(&RESTORE)?.is_some() {
        true => Ok(()),
        false => Err(catalog::no_database(rows)),
    }
}

pub fn list_unfinished() -> Listing<ListUnfinishedDatabasesRequest, ()> {
    Listing::of(&RESTORE, |entity, (), _| entity.strip_suffix('/').map(String::from))
}

pub fn list_erasures(view: &View, req: ListErasuresRequest) -> Result<Erasures> {
    check_exists(view)?;
    let after = ERASED.parse_cursor(&req.cursor)?.unwrap_or((req.since.0.saturating_add(1), Default::default()));
    let found = view.scan(&ERASED).after(&after).take(CARRIED_MAX)?;
    let cursor = found.get(CARRIED_MAX - 1).map(|(last, ())| ERASED.cursor(last)).unwrap_or_default();
    let erasures = found.into_iter().map(|((at, (table, id)), ())| Erasure { table, id, at: Time(at) }).collect();
    Ok(Erasures { erasures, cursor })
}

pub fn list_counters(view: &View, req: ListCountersRequest) -> Result<Counters> {
    check_exists(view)?;
    let after = COUNTERS.parse_cursor(&req.cursor)?.unwrap_or_default();
    let mut found = view.scan(&COUNTERS).after(&after).take(CARRIED_MAX)?;
    let cursor = found.get(CARRIED_MAX - 1).map(|(last, _)| COUNTERS.cursor(last)).unwrap_or_default();
    if cursor.is_empty() {
        found.extend(view.get_or_default(&numbers::REPLACED)?.counters);
    }
    let counters = found.into_iter().map(|((table, sequence), value)| Counter { table, sequence, value }).collect();
    Ok(Counters { counters, cursor })
}

pub fn carry_over(tx: &mut Tx, req: CarryOverRequest) -> Result<Done> {
    check_exists(tx)?;
    for Counter { table, sequence, value } in req.counters {
        numbers::raise(tx, &(table, sequence), value)?;
    }
    for Erasure { table, id, at } in req.erasures {
        tx.put_at(&ERASED, &(at.0, (table, id)), &())?;
    }
    Ok(Done {})
}
