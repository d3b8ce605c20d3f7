//! Gives the records in a table's change events the fields that were renamed or backfilled after their publication.
//!
//! `db` sends each *upgrade* to the table's topic, in order with its events, and it applies to the events that the topic
//! has by then. A delivery never asks the database, so an event that only claims to come from a table gets nothing that
//! the table has not sent to this topic. The stored events stay as they are.
//!
//! A record keeps its old names and dropped fields, because its consumer may be as old as the event.

use super::erasures::{self, table_of};
use crate::api::*;
use crate::fields::{Alteration, DIGESTS, FieldChange, digest};
use crate::trigger::EarlierForm;
use sdk::prelude::*;
use serde_json::{Map, Value, json};

/// The upgrades, by their table and a running number.
pub static UPGRADES: Table<(String, u64), Upgrade> = Table::new("upgrades").large();

/// An event gets at most this many upgrades, and one command deletes as many.
const UPGRADES_MAX: usize = 1000;
const UPGRADES_BYTES_MAX: usize = 1 << 20;
const EARLIER_FORMS_MAX: usize = 4;
/// The keys of a change event that hold a record.
const RECORDS: [&str; 2] = ["record", "old"];

#[derive(Serialize, Deserialize)]
pub struct Upgrade {
    /// The time of the last event to which it applies.
    pub until: Time,
    pub received: Time,
    pub alteration: Alteration,
}

pub fn add(tx: &mut Tx, table: String, upgrade: &Upgrade) -> Result<()> {
    let last = tx.scan(&UPGRADES).only(&table).backwards().first()?;
    tx.put_at(&UPGRADES, &(table, last.map_or(0, |((_, number), _)| number + 1)), upgrade)
}

/// Deletes the upgrades that apply only to events from before the `oldest` that is left, if any.
pub fn forget(tx: &mut Tx, oldest: Option<Time>) -> Result<()> {
    let stored = tx.scan(&UPGRADES).within(UPGRADES_BYTES_MAX).take(UPGRADES_MAX)?;
    if oldest.is_none() && !stored.is_empty() {
        tx.delete_table(&UPGRADES);
    }
    let mut unused = stored.iter().filter(|(_, upgrade)| Some(upgrade.until) < oldest);
    unused.try_for_each(|(key, _)| tx.delete_at(&UPGRADES, key))
}

/// Returns the current form of a message that was published at the time `at`.
pub fn current(rows: &impl Read, at: Time, message: JsonObject) -> Result<JsonObject> {
    let upgrades = missed(rows, at, &message)?;
    Ok(upgraded(erasures::hide(rows, at, message)?, false, at, &upgrades))
}

/// Returns the current form of a [change](changes), as a declared trigger gets it.
pub fn change(rows: &impl Read, at: Time, message: &JsonObject) -> Result<JsonObject> {
    Ok(upgraded(message.clone(), true, at, &missed(rows, at, message)?))
}

/// Returns the last forms that a message had before its current one, newest first.
pub fn earlier_forms(rows: &impl Read, at: Time, message: &JsonObject, is_change: bool) -> Result<Vec<EarlierForm>> {
    let upgrades = missed(rows, at, message)?;
    if !upgrades.is_empty() && !is_change && erasures::applies(rows, at, message)? {
        return Ok(vec![]);
    }
    let form = |count: usize| EarlierForm {
        message: upgraded(message.clone(), is_change, at, &upgrades[..count]),
        until: upgrades[count].received,
    };
    Ok((0..upgrades.len()).rev().take(EARLIER_FORMS_MAX).map(form).collect())
}

/// Returns whether an upgrade has followed a message. It reads one row for a change event, and none for any other.
pub fn is_due(rows: &impl Read, at: Time, message: &JsonObject) -> Result<bool> {
    table_of(message).map_or(Ok(false), |table| has_followed(rows, &table, at))
}

/// Returns whether an upgrade has followed the event that `table` published at the time `at`.
pub fn has_followed(rows: &impl Read, table: &str, at: Time) -> Result<bool> {
    Ok(rows.scan(&UPGRADES).only(&table.to_string()).backwards().first()?.is_some_and(|(_, newest)| newest.until >= at))
}

/// Returns the upgrades that have followed a message, oldest first.
fn missed(rows: &impl Read, at: Time, message: &JsonObject) -> Result<Vec<Upgrade>> {
    if !is_due(rows, at, message)? {
        return Ok(vec![]);
    }
    let newest_first = rows.scan(&UPGRADES).only(&table_of(message).unwrap_or_default()).backwards();
    let stored = newest_first.within(UPGRADES_BYTES_MAX).take(UPGRADES_MAX)?.into_iter().rev();
    Ok(stored.map(|(_, upgrade)| upgrade).filter(|upgrade| upgrade.until >= at).collect())
}

fn upgraded(mut message: JsonObject, is_change: bool, at: Time, upgrades: &[Upgrade]) -> JsonObject {
    let old_names = if is_change { unpack(&mut message) } else { None };
    let alterations = Vec::from_iter(old_names.iter().chain(upgrades.iter().map(|upgrade| &upgrade.alteration)));
    if alterations.is_empty() {
        return message;
    }
    for key in RECORDS {
        if let Some(Value::Object(record)) = message.0.get_mut(key) {
            let mut stored = record.clone();
            stored.shift_remove(DIGESTS);
            alterations.iter().for_each(|alteration| alter(record, &mut stored, at, alteration));
        }
    }
    if !is_change {
        truncate_if_large(&mut message);
    }
    message
}

/// Gives a [change](changes) the keys that its trigger gets. Returns what adds the old names to its records.
fn unpack(change: &mut JsonObject) -> Option<Alteration> {
    change.0.shift_remove(changes::TRIGGERS_KEY);
    // A deleted record is stored once.
    if let Some(deleted) = change.0.get("old").filter(|_| !change.0.contains_key("record")).cloned() {
        change.0.insert("record".into(), deleted);
    }
    let renamed = serde_json::from_value(change.0.shift_remove(changes::RENAMED_KEY)?).ok()?;
    Some(Alteration { changes: vec![], renamed, restored: None })
}

/// Removes the records if they do not fit into an ordinary event, as `db` does.
fn truncate_if_large(message: &mut JsonObject) {
    if json!(message.0).to_string().len() > MESSAGE_BYTES_MAX {
        message.0.retain(|key, _| !RECORDS.contains(&key.as_str()));
        message.0.insert("truncated".into(), true.into());
    }
}

/// Changes `stored` as the table has changed its records, and adds the result to the record that is `shown`.
fn alter(shown: &mut Map<String, Value>, stored: &mut Map<String, Value>, at: Time, alteration: &Alteration) {
    for change in &alteration.changes {
        if let FieldChange::Rename { sources, strays, .. } = change {
            let is_repeated = Some(at) <= alteration.restored && !sources.iter().any(|name| stored.contains_key(name));
            if is_repeated {
                continue;
            }
            // A stray value has passed none of the field's protections, so it must not appear under the field's name.
            shown.retain(|name, _| !strays.contains(name));
        }
        change.apply(stored);
        shown.extend(stored.clone());
    }
    for (old, new) in &alteration.renamed {
        let Some(value) = stored.get(new) else { continue };
        shown.insert(old.clone(), value.clone());
        if let Value::Object(digests) = shown.entry(DIGESTS).or_insert(json!({})) {
            digests.insert(new.clone(), digest(value).into());
        }
    }
}
