//! Deletes expired events, and whole topics.

use super::log::{EVENTS, KEPT_FOR, TOPIC, cut, trim_at};
use super::positions::{JUMPS, delete_topic};
use crate::api::*;
use sdk::prelude::*;

/// Runs when the oldest event has passed the retention period.
pub fn trim(tx: &mut Tx, _: TrimRequest) -> Result<LeaveResponse> {
    let Some(mut log) = tx.get(&TOPIC)? else { return Ok(LeaveResponse {}) };
    let now = tx.now();
    cut(tx, &mut log, |event| event.at.plus(KEPT_FOR) <= now)?;
    match tx.get_at(&EVENTS, &log.first)? {
        Some(oldest) => trim_at(tx, oldest.at)?,
        // An empty topic is deleted together with its idle groups, because no event is waiting for them.
        None if super::share::drop_idle(tx)? && tx.get(&super::delayed::DELAYS)?.is_none() => {
            delete_topic(tx, log.next, |tx| tx.delete(&JUMPS).and_then(|()| tx.delete(&TOPIC)))?;
            return Ok(LeaveResponse {});
        }
        None => trim_at(tx, now)?,
    }
    tx.put(&TOPIC, &log)?;
    Ok(LeaveResponse {})
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    // Wake the functions that watch the topic. They register their watch again when they find the topic empty.
    super::watch::wake_all(tx)?;
    let next = tx.get_or_default(&TOPIC)?.next;
    delete_topic(tx, next, |tx| tx.delete_all())?;
    Ok(DeleteResponse {})
}
