//! Deletes expired events and whole topics.

use super::groups::{GROUPS, GroupTx};
use super::log::{
    BYTES_MAX, DELAYED_TIMER, EVENTS, Event, KEPT_FOR, Log, TOPIC, cut, first_not_before, trim_at, trim_now,
};
use super::positions::{JUMPS, delete_topic};
use super::retry::COPIES;
use super::settings::QUEUES;
use super::triggers::{TRIGGERS, members};
use super::unhandled::{self, Budget, EXAMINED};
use super::upgrades;
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

/// The groups that a consumer has left recently. They get dead letters for the events that expire.
pub static RECENT_GROUPS: Table<String, ()> = Table::new("recent_groups").expiring_with_grace();
/// It outlasts an event together with its dead letter.
const GROUP_PROTECTED_FOR: Duration = Duration::from_secs(38 * 86_400);

/// A group whose events must not expire unnoticed.
struct Protected {
    group: String,
    /// The end of the events that it wants.
    end: u64,
    /// The size limit of their dead letters.
    bytes_max: u64,
}

/// Runs when the oldest event has passed the retention period, or the topic is too large.
pub fn trim(tx: &mut Tx, _: TrimRequest) -> Result<LeaveResponse> {
    let Some(mut log) = tx.get(&TOPIC)? else { return Ok(LeaveResponse {}) };
    let now = tx.retention_time()?;
    let first = first_not_before(tx, &log, |event| event.at.plus(KEPT_FOR) <= now || is_excess(&log, event))?;
    if !save_unhandled(tx, first)? {
        return trim_now(tx).map(|()| LeaveResponse {});
    }
    cut(tx, &mut log, first)?;
    let oldest = tx.get_at(&EVENTS, &log.first)?;
    // The copy of a failed event can be of any age, because each replay renews it.
    if tx.scan(&COPIES).first()?.is_none() {
        upgrades::forget(tx, oldest.as_ref().map(|event| event.at))?;
        super::erasures::forget(tx, oldest.as_ref().map(|event| event.at))?;
    }
    match oldest {
        Some(oldest) => trim_at(tx, oldest.at)?,
        // An empty topic is deleted unless a group remains.
        None if tx.timer(DELAYED_TIMER)?.is_none() && tx.scan(&GROUPS).first()?.is_none() => {
            delete_topic(tx, log.next, |tx| tx.delete(&JUMPS).and_then(|()| tx.delete(&TOPIC)))?;
            return Ok(LeaveResponse {});
        }
        None => trim_at(tx, now)?,
    }
    tx.put(&TOPIC, &log)?;
    Ok(LeaveResponse {})
}

/// Returns whether an event must be deleted because the topic is too large.
fn is_excess(log: &Log, event: &Event) -> bool {
    log.bytes - log.gone_bytes > BYTES_MAX.get() && event.bytes < log.bytes - BYTES_MAX.get() / 8 * 7
}

/// Deletes the oldest events of a topic that is too large. If a group needs dead letters for them, [`trim`] does that
/// in several commands, during which the topic may grow by another quarter.
pub fn limit_size(tx: &mut Tx, mut log: Log) -> Result<()> {
    let size = log.bytes - log.gone_bytes;
    if size <= BYTES_MAX.get() {
        return Ok(());
    }
    let (topic, groups) = (tx.key().to_string(), protected_groups(tx)?);
    if !groups.is_empty() && size <= BYTES_MAX.get() / 4 * 5 {
        return trim_now(tx);
    }
    let first = first_not_before(tx, &log, |event| is_excess(&log, event))?;
    cut(tx, &mut log, first)?;
    tx.put(&TOPIC, &log)?;
    for Protected { group, .. } in groups {
        let mut work = GroupTx::on_any(tx, &topic, &group)?;
        work.skip_deleted()?;
        work.end()?;
    }
    Ok(())
}

/// Returns the groups of triggers, the configured groups, and the others that have been read recently.
fn protected_groups(tx: &Tx) -> Result<Vec<Protected>> {
    let bytes_max = unhandled::BYTES_MAX.get();
    let mut groups = vec![];
    for (group, trigger) in tx.scan(&TRIGGERS).take(usize::MAX)? {
        groups.push(Protected { group, end: trigger.wanted_before(), bytes_max });
    }
    groups.retain(|protected| protected.end > 0);
    let mut others = vec![];
    for (group, progress) in tx.scan(&GROUPS).before(&super::names::of_trigger("")).take(usize::MAX)? {
        if tx.get_at(&QUEUES, &group)?.is_some_and(|queue| queue.policy.is_some() || queue.webhook.is_some()) {
            groups.push(Protected { group, end: u64::MAX, bytes_max });
        } else if progress.members > 0 || tx.get_at(&RECENT_GROUPS, &group)?.is_some() {
            others.push(group);
        }
    }
    // These share one limit, because a program may use a new name each time it starts.
    let bytes_max = bytes_max / others.len().max(1) as u64;
    groups.extend(others.into_iter().map(|group| Protected { group, end: u64::MAX, bytes_max }));
    Ok(groups)
}

/// Saves the events before `first` for the groups that have not handled them. Returns `false` if some remain.
fn save_unhandled(tx: &mut Tx, first: u64) -> Result<bool> {
    let (topic, mut budget) = (tx.key().to_string(), Budget::default());
    for Protected { group, end, bytes_max } in protected_groups(tx)? {
        let mut work = GroupTx::on_any(tx, &topic, &group)?;
        let is_done = work.save_expiring(end.min(first), bytes_max, &mut budget)?;
        work.end()?;
        if !is_done {
            return Ok(false);
        }
    }
    if tx.scan(&EXAMINED).first()?.is_some() {
        tx.delete_table(&EXAMINED);
    }
    Ok(true)
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    let next = tx.get_or_default(&TOPIC)?.next;
    let triggers = tx.scan(&TRIGGERS).take(usize::MAX)?;
    delete_topic(tx, next, |tx| tx.delete_all())?;
    // Triggers continue with the first event of a new topic of this name.
    for member in triggers.into_iter().flat_map(|(_, trigger)| trigger.consumers) {
        members::subscribe(tx, member)?;
    }
    Ok(DeleteResponse {})
}

/// Protects a group's events for a while after one of its consumers has left.
pub fn keep_group(tx: &mut Tx, group: &str) -> Result<()> {
    tx.put_at_until(&RECENT_GROUPS, &group.to_string(), &(), tx.now().plus(GROUP_PROTECTED_FOR))
}
