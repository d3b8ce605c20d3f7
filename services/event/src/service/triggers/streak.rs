//! Lets the events of a trigger without `concurrency` share the commit that settles them.
//!
//! A *streak* is a series of events that a function has handled one at a time, and that the topic still takes for
//! unread. The function has stored each success. If the job is lost, it therefore gets them again and runs no code for
//! them. Anything but a stored success ends the streak, and so does an event that is ready for a retry.

use super::batch::is_blocked;
use crate::delivery::Streak;
use crate::service::groups::{Open, Progress};
use crate::service::lines::READY;
use crate::service::log::{EVENTS, Event, Log, id_of};
use crate::service::names;
use crate::service::unhandled::Budget;
use crate::trigger::CONCURRENCY_MAX;
use sdk::prelude::*;

/// How many consecutive events of the topic a streak may span. One `Settle` has room for their results.
const SPAN_MAX: u64 = CONCURRENCY_MAX as u64;

/// Returns whether the streak begins with the group's `head`, and nothing is due before the events that follow it.
pub fn may_continue(
    rows: &impl Read,
    group: &String,
    progress: &Progress,
    head: &Open,
    Streak { first, .. }: &Streak,
) -> Result<bool> {
    let has_ready = progress.free > 0 && rows.scan(&READY).only(group).first()?.is_some();
    // After a reset or a restore, the group can be at another event.
    Ok(!has_ready && !progress.gap && head.seq == first.seq && head.id == id_of(&first.id)?)
}

/// Returns the event that continues the streak from `first` to `last`, while `waiting` events wait for a retry.
pub fn following(
    rows: &impl Read,
    group: &str,
    log: &Log,
    first: u64,
    last: u64,
    waiting: u64,
) -> Result<Option<(Open, Event)>> {
    let mut budget = Budget::default();
    for seq in last.saturating_add(1)..log.next.min(first + SPAN_MAX) {
        let Some(event) = rows.get_at(&EVENTS, &seq)?.filter(|_| !budget.is_spent()) else { break };
        if !names::is_for_others(group, &event) {
            let open = Open::new(seq, &event);
            let must_wait = waiting > 0 && is_blocked(rows, group, &open)?;
            return Ok((!must_wait).then_some((open, event)));
        }
        budget.spend(&event);
    }
    Ok(None)
}

/// Returns the unread events that a streak may have reached.
pub fn within_reach(rows: &impl Read, group: &str, progress: &Progress, log: &Log) -> Result<Vec<Open>> {
    let (first, mut reached) = (progress.next.max(log.first), vec![]);
    for seq in first..log.next.min(first + SPAN_MAX) {
        let event = rows.get_at(&EVENTS, &seq)?.filter(|event| !names::is_for_others(group, event));
        reached.extend(event.map(|event| Open::new(seq, &event)));
    }
    Ok(reached)
}
