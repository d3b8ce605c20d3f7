//! Counts dead letters and waiting events for the node's metrics.

use super::dead::DEAD;
use super::log::{self, EVENTS, TOPIC};
use super::positions::JUMPS;
use super::settings::QUEUES;
use super::unhandled::LOST;
use super::{names, triggers};
use crate::trigger::LagRequest;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation, Tally};

/// The most groups of one topic that are counted.
const GROUPS_MAX: usize = 10_000;
const DAY_NS: i64 = 24 * 3600 * 1_000_000_000;

pub fn lag(view: &View, req: LagRequest) -> Result<Tally> {
    if let Some(tally) = triggers::attempts::lag(view, &req.consumer)? {
        return Ok(tally);
    }
    let log = view.get_or_default(&TOPIC)?;
    let first = view.get_or_default(&JUMPS)?.seq(req.after).saturating_add(1).max(log.first);
    let oldest = view.get_at(&EVENTS, &first)?;
    Ok(oldest.map(|event| Tally { count: log.next.saturating_sub(first), time: event.at }).unwrap_or_default())
}

pub fn dead_letters(view: &View) -> Result<Option<Observation>> {
    let (mut count, mut time) = (0, Time::default());
    for (group, queue) in view.scan(&QUEUES).take(GROUPS_MAX)?.into_iter().filter(|(_, queue)| queue.dead > 0) {
        if let Some((_, latest)) = view.scan(&DEAD).only(&group).backwards().first()? {
            (count, time) = (count + queue.dead, time.max(latest.failed_at));
        }
    }
    Ok(Some(Measure::GroupDeadLetters.counted(format!("the topic {:?}", view.key()), count, time)))
}

pub fn lost_events(view: &View) -> Result<Option<Observation>> {
    let groups = view.scan(&LOST).take(GROUPS_MAX)?;
    let count = groups.iter().map(|(_, lost)| lost.count).sum();
    Ok(groups.iter().max_by_key(|(_, lost)| lost.time).map(|(group, latest)| {
        let subject = format!("the group {:?} of the topic {:?}", names::shown(group), view.key());
        Measure::LostEvents.counted(subject, count, latest.time)
    }))
}

/// Nothing marks an event of a `.dead` topic as handled, so only those of the last day count.
pub fn dead_events(view: &View) -> Result<Option<Observation>> {
    if !view.key().ends_with(".dead") {
        return Ok(None);
    }
    let topic = view.get_or_default(&TOPIC)?;
    let count = topic.next.saturating_sub(log::start(view, Time(view.now().0 - DAY_NS), "")? + 1);
    Ok(Some(Measure::DeadEvents.counted(format!("the topic {:?}", view.key()), count, topic.last)))
}
