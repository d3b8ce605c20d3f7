//! Publishing, now or later. A delayed event waits outside the log until it is due, and is then appended under the id
//! that its publisher was given. One timer for each topic fires when the earliest event is due.

use super::delays::{DELAYED, DELAYS, Delays};
use super::log::{self, BYTES_MAX, DELAYED_TIMER, REPLY_BYTES, event_bytes};
use super::publish;
use super::triggers::leftovers;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::{new_id, show_id};
use std::time::Duration;

/// The most events that one command appends. The timer fires again at once if more are due.
const APPENDED_MAX: usize = 256;

pub fn publish(tx: &mut Tx, req: PublishRequest) -> Result<PublishResponse> {
    let PublishRequest { topic, message, key, delay_ms, at } = req;
    let batch = PublishBatchRequest { topic, events: vec![News { message, key }], delay_ms, at };
    Ok(PublishResponse { id: publish_batch(tx, batch)?.ids.concat() })
}

pub fn publish_batch(tx: &mut Tx, req: PublishBatchRequest) -> Result<PublishBatchResponse> {
    let PublishBatchRequest { topic, events, delay_ms, at } = req;
    let after = |ms: i64| tx.now().plus(Duration::from_millis(ms.unsigned_abs()));
    let due = match at {
        Some(_) if delay_ms != 0 => return Err(BAD_DELAY.because("delay_ms and at: give only one of them")),
        Some(at) if at > after(PUBLISH_DELAY_MS_MAX) => {
            return Err(BAD_DELAY.because(format!("at: {at} is more than 365 days ahead")));
        }
        Some(at) => at,
        None => after(delay_ms),
    };
    if due <= tx.now() {
        return Ok(PublishBatchResponse { ids: publish::append(tx, events.into_iter().map(|news| (None, news)))? });
    }
    log::create(tx)?;
    let mut delays = tx.get_or_default(&DELAYS)?;
    if delays.events == 0 || due.0 < delays.first.0 {
        delays.first = (due.0, delays.serial);
        tx.set_timer(DELAYED_TIMER, due, PublishDueRequest { topic })?;
    }
    let mut ids = vec![];
    for news in events {
        let id = new_id(tx, due);
        delays.bytes += event_bytes(&news.message, &news.key);
        tx.put_at(&DELAYED, &(due.0, delays.serial), &(id, news))?;
        delays.events += 1;
        delays.serial += 1;
        ids.push(show_id(id));
    }
    if delays.bytes > BYTES_MAX.get() {
        return Err(
            TOO_MANY_DELAYED.because(format!("a topic can have at most {} bytes of delayed events", BYTES_MAX.get()))
        );
    }
    tx.put(&DELAYS, &delays)?;
    Ok(PublishBatchResponse { ids })
}

pub fn publish_due(tx: &mut Tx, req: PublishDueRequest) -> Result<LeaveResponse> {
    let Some(mut delays) = tx.get(&DELAYS)? else { return Ok(LeaveResponse {}) };
    let not_due = (tx.now().0 + 1, 0);
    let removed_triggers = leftovers::groups(tx)?;
    let copies = 1 + removed_triggers.len();
    let scan = tx.scan(&DELAYED).from(&delays.first).before(&not_due);
    let found = scan.within(REPLY_BYTES / 2 / copies).take(APPENDED_MAX.div_ceil(copies))?;
    let serials: Vec<u64> = found.iter().map(|((_, serial), _)| *serial).collect();
    let mut due = vec![];
    for (key, (id, news)) in found {
        tx.delete_at(&DELAYED, &key)?;
        delays.events -= 1;
        delays.bytes = delays.bytes.saturating_sub(event_bytes(&news.message, &news.key));
        delays.first = key;
        due.push((Some(id), news));
    }
    publish::append(tx, due)?;
    match tx.scan(&DELAYED).from(&delays.first).first()? {
        Some((first, _)) => {
            tx.put(&DELAYS, &Delays { first, ..delays })?;
            tx.set_timer(DELAYED_TIMER, Time(first.0), req.clone())?;
        }
        None => tx.delete(&DELAYS)?,
    }
    for group in removed_triggers {
        leftovers::save(tx, &req.topic, &group, &serials)?;
    }
    Ok(LeaveResponse {})
}
