//! Appends events to the log, and notifies the consumers and targets that wait for them.

use super::groups::Open;
use super::log::{CHANGE_MARK, EVENTS, Event, KEPT_FOR, PLACES, TOPIC, TRIMMED_EVERY, empty_log, event_bytes, trim_at};
use super::positions;
use super::retry::dead_topic_of;
use super::upgrades::{self, Upgrade};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::{new_id, show_id};
use sha2::{Digest, Sha256};

pub fn publish_changes(tx: &mut Tx, req: changes::PublishChangesRequest) -> Result<LeaveResponse> {
    let news = req.changes.into_iter().map(|message| {
        // Every reader of the topic sees the key, and a record's id may be private.
        let digest = Sha256::digest(message.0.get("id").and_then(|id| id.as_str()).unwrap_or_default());
        let key = show_id(digest.into_iter().take(16).fold(0, |key, byte| key << 8 | u128::from(byte)));
        (None, News { message, key })
    });
    append_marked(tx, news, CHANGE_MARK).map(|_| LeaveResponse {})
}

/// Stores an [upgrade](upgrades) for the events so far, and passes it on to the copies in `TOPIC.dead`.
pub fn upgrade(tx: &mut Tx, req: UpgradeEventsRequest) -> Result<LeaveResponse> {
    let Some(log) = tx.get(&TOPIC)? else { return Ok(LeaveResponse {}) };
    let alteration = serde_json::from_str(&req.alteration);
    let alteration = alteration.map_err(|why| wire::error::reasons::BAD_BODY.because(format!("alteration: {why}")))?;
    let upgrade = Upgrade { until: log.last, received: tx.now(), alteration };
    upgrades::add(tx, req.table.clone(), &upgrade)?;
    super::protection::after_upgrade(tx, &req.table)?;
    if let Some(dead) = dead_topic_of(&req.topic) {
        tx.send(req.topic(dead))?.or_parked();
    }
    Ok(LeaveResponse {})
}

pub fn erase(tx: &mut Tx, req: EraseEventsRequest) -> Result<LeaveResponse> {
    let Some(log) = tx.get(&TOPIC)? else { return Ok(LeaveResponse {}) };
    super::erasures::add(tx, &req.table, &req.records, log.last)?;
    if let Some(dead) = dead_topic_of(&req.topic) {
        tx.send(req.topic(dead))?.or_parked();
    }
    Ok(LeaveResponse {})
}

/// Appends events and returns their ids. An event that was delayed has its id already.
pub fn append(tx: &mut Tx, events: impl IntoIterator<Item = (Option<u128>, News)>) -> Result<Vec<String>> {
    append_marked(tx, events, 0)
}

/// Sets the bits of `mark` in each new id.
fn append_marked(
    tx: &mut Tx,
    events: impl IntoIterator<Item = (Option<u128>, News)>,
    mark: u128,
) -> Result<Vec<String>> {
    let mut log = tx.get(&TOPIC)?.unwrap_or_else(|| empty_log(tx.now()));
    if log.first == log.next {
        trim_at(tx, tx.now())?;
    }
    if positions::skip_lost(tx, log.next)? {
        super::triggers::members::rewind(tx, log.next)?;
    }
    let (mut ids, mut newest) = (vec![], None);
    for (id, News { message, key }) in events {
        let at = tx.now().max(Time(log.last.0 + 1));
        if let Some(id) = id {
            tx.put_at_until(&PLACES, &id, &log.next, at.plus(KEPT_FOR + 2 * TRIMMED_EVERY))?;
        }
        let id = id.unwrap_or_else(|| new_id(tx, at) | mark);
        log.bytes += event_bytes(&message, &key);
        let event = Event { id, at, key, message, bytes: log.bytes };
        tx.put_at(&EVENTS, &log.next, &event)?;
        newest = Some(Open::new(log.next, &event));
        log.next += 1;
        log.last = at;
        ids.push(show_id(id));
    }
    tx.put(&TOPIC, &log)?;
    super::retention::limit_size(tx, log)?;
    if let Some(newest) = newest {
        super::offers::offer(tx, &newest)?;
    }
    if super::delivery::wake_all(tx)? {
        super::causes::remember(tx, &ids)?;
    }
    Ok(ids)
}
