//! Deletes expired events, idle groups and whole topics.

use super::groups::GROUPS;
use super::log::{EVENTS, KEPT_FOR, TOPIC, cut, trim_at};
use super::positions::{JUMPS, delete_topic};
use super::settings::{QUEUES, Queue};
use crate::api::*;
use sdk::Format;
use sdk::prelude::*;
use std::time::Duration;

/// The groups that a consumer has left within [`GROUP_KEPT_FOR`]. A worker that connects now and then would otherwise
/// lose its position in a quiet week, and skip the events that are published before it returns.
pub static RECENT_GROUPS: Table<String, ()> = Table::new("recent_groups").expiring();
/// It is longer than events are kept, so a consumer that stays away for this long can miss events anyway.
const GROUP_KEPT_FOR: Duration = Duration::from_secs(14 * 86_400);

/// Runs when the oldest event has passed the retention period.
pub fn trim(tx: &mut Tx, _: TrimRequest) -> Result<LeaveResponse> {
    let Some(mut log) = tx.get(&TOPIC)? else { return Ok(LeaveResponse {}) };
    let now = tx.now();
    cut(tx, &mut log, |event| event.at.plus(KEPT_FOR) <= now)?;
    match tx.get_at(&EVENTS, &log.first)? {
        Some(oldest) => trim_at(tx, oldest.at)?,
        // An empty topic is deleted together with its idle groups, because no event is waiting for them.
        None if tx.get(&super::delayed::DELAYS)?.is_none() && drop_idle(tx)? => {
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

/// Keeps a group's position for a while after one of its consumers has left.
pub fn keep_group(tx: &mut Tx, group: &str) -> Result<()> {
    if !tx.is_active(Format::V6) {
        return Ok(());
    }
    tx.put_at_until(&RECENT_GROUPS, &group.to_string(), &(), tx.now().plus(GROUP_KEPT_FOR))
}

/// Deletes the groups that have no recent consumers, unfinished events, dead letters or settings. Returns `true` if no
/// group remains.
fn drop_idle(tx: &mut Tx) -> Result<bool> {
    let mut others = false;
    for (name, progress) in tx.scan(&GROUPS).take(usize::MAX)? {
        let queue = tx.get_at(&QUEUES, &name)?;
        let is_read = progress.members > 0 || tx.get_at(&RECENT_GROUPS, &name)?.is_some();
        if is_read || progress.free + progress.given > 0 || queue.as_ref().is_some_and(Queue::is_in_use) {
            others = true;
            continue;
        }
        tx.delete_at(&GROUPS, &name)?;
        if queue.is_some() {
            tx.delete_at(&QUEUES, &name)?;
        }
    }
    Ok(!others)
}
