//! Hides the records that `db` has erased in the events that a topic still has.
//!
//! Like an [upgrade](super::upgrades), an erasure arrives in order with the table's events, and applies to those that the
//! topic has by then. They keep their place, so that no consumer sees a gap.
//!
//! A declared trigger still gets the changes that wait for it. They end with the deletion, after which it has removed
//! its own copies. Its dead letters would come after that deletion, so they are not replayed.

use crate::api::ErasedRecord;
use sdk::prelude::*;

/// The time of the last event and the first version to which each erasure applies, by its table, the id of its record and
/// its last version.
pub static ERASED: Table<((String, String), i64), (Time, i64)> = Table::new("erased");

/// The most erasures that one command looks at to delete them.
const FORGOTTEN_MAX: usize = 1000;
/// The most erasures of one id that are compared with an event, beginning with the first that ends at or after it.
const COMPARED_MAX: usize = 100;

pub fn add(tx: &mut Tx, table: &str, records: &[ErasedRecord], until: Time) -> Result<()> {
    for ErasedRecord { id, created, version } in records {
        let key = ((table.to_string(), id.clone()), *version);
        let first = tx.get_at(&ERASED, &key)?.map_or(*created, |(_, earlier)| earlier.min(*created));
        tx.put_at(&ERASED, &key, &(until, first))?;
    }
    Ok(())
}

/// Deletes the erasures that apply only to events from before the `oldest` that is left, if any.
pub fn forget(tx: &mut Tx, oldest: Option<Time>) -> Result<()> {
    let stored = tx.scan(&ERASED).take(FORGOTTEN_MAX)?;
    if oldest.is_none() && !stored.is_empty() {
        tx.delete_table(&ERASED);
    }
    stored.iter().filter(|(_, (until, _))| Some(*until) < oldest).try_for_each(|(key, _)| tx.delete_at(&ERASED, key))
}

pub fn table_of(message: &JsonObject) -> Option<String> {
    Some(format!("{}/{}", message.0.get("database")?.as_str()?, message.0.get("table")?.as_str()?))
}

/// Returns whether the record of a message that was published at the time `at` has been erased since.
pub fn applies(rows: &impl Read, at: Time, message: &JsonObject) -> Result<bool> {
    let Some((table, id)) = table_of(message).zip(message.0.get("id").and_then(|id| id.as_str())) else {
        return Ok(false);
    };
    let version = message.0.get("version").and_then(|version| version.as_i64()).unwrap_or(0);
    for id in [id, ""] {
        let [from, to] = [version, i64::MAX].map(|version| ((table.clone(), id.to_string()), version));
        let erasures = rows.scan(&ERASED).from(&from).before(&to).take(COMPARED_MAX)?;
        if erasures.iter().any(|(_, (until, first))| at <= *until && *first <= version) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Removes the records from a message if they have been erased.
pub fn hide(rows: &impl Read, at: Time, mut message: JsonObject) -> Result<JsonObject> {
    if ["record", "old"].iter().any(|key| message.0.contains_key(*key)) && applies(rows, at, &message)? {
        message.0.retain(|key, _| key != "record" && key != "old");
        message.0.insert("truncated".into(), true.into());
        message.0.insert("erased".into(), true.into());
    }
    Ok(message)
}
