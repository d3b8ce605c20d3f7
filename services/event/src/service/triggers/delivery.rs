//! Gives the consumer of a trigger its next event, and records the result.

use super::{SUBSCRIBERS, Trigger};
use crate::api::*;
use crate::service::groups::{FREE, GROUPS, GroupTx, NOBODY, Open, Progress, WAITING};
use crate::service::log::{EVENTS, Event, Log, TOPIC, id_of, to_response};
use crate::service::retry::{Failure, LAST_ERRORS, NextAttempt, origin_of, read_event};
use crate::service::settings::QUEUES;
use crate::service::unhandled::BATCH_EVENTS;
use crate::service::{causes, names, upgrades};
use crate::trigger::{Delivery, PeekRequest, PeekResponse, SettleRequest, SettleResponse};
use sdk::prelude::*;
use sdk::survey::Tally;
use std::time::Duration;

/// Only the node's router retries `Settle`, so its stored reply can expire sooner than usual.
const REPLY_KEPT: Duration = Duration::from_secs(60);

/// Returns the group's oldest free event, or else its first unread one.
pub fn head(rows: &impl Read, group: &String, progress: &Progress, log: &Log) -> Result<Option<(Open, Event)>> {
    if progress.free > 0
        && let Some((_, open)) = rows.scan(&FREE).only(group).first()?
    {
        return Ok(read_event(rows, group, open.seq)?.map(|event| (open, event)));
    }
    let seq = progress.next.max(log.first);
    Ok(rows.get_at(&EVENTS, &seq)?.filter(|_| seq < log.next).map(|event| (Open::new(seq, &event), event)))
}

pub fn peek(view: &View, req: PeekRequest) -> Result<PeekResponse> {
    let Some(group) = view.get_at(&SUBSCRIBERS, &req.consumer)? else { return Ok(PeekResponse::default()) };
    let trigger = Trigger::read(view, &group)?;
    if !trigger.delivers_to(&req.consumer) || view.get_at(&QUEUES, &group)?.is_some_and(|queue| queue.waiting > 0) {
        return Ok(PeekResponse::default());
    }
    let (progress, log) = (view.get_at(&GROUPS, &group)?.unwrap_or_default(), view.get_or_default(&TOPIC)?);
    let Some((open, event)) = head(view, &group, &progress, &log)? else { return Ok(PeekResponse::default()) };
    let origin = origin_of(view, &group, open.seq)?;
    let handover = if origin == group { trigger.handover } else { Trigger::read(view, &origin)?.handover };
    let earlier = upgrades::earlier_forms(view, event.at, &event.message)?;
    let event = to_response(view, &req.topic, event, progress.gap)?;
    let delivery = Delivery {
        group: names::shown(&group),
        seq: open.seq,
        attempt: open.attempt(),
        origin: names::shown(&origin),
        predecessor: handover.filter(|it| it.seq == open.seq).map(|it| it.consumer).unwrap_or_default(),
        cause: causes::saved(view, &event.id)?,
        event,
        earlier,
    };
    Ok(PeekResponse { delivery: Some(delivery) })
}

/// The result also counts if the consumer has lost the group during the attempt.
pub fn settle(tx: &mut Tx, req: SettleRequest) -> Result<SettleResponse> {
    tx.keep_reply_until(tx.now().plus(REPLY_KEPT));
    let (group, id) = (names::of_trigger(&req.group), id_of(&req.id)?);
    // After a restore, the sequence number can belong to another event.
    let event = read_event(tx, &group, req.seq)?.filter(|event| event.id == id);
    let (Some(event), Some(mut work)) = (event, GroupTx::on(tx, &req.topic, &group)?) else {
        return Ok(SettleResponse::default());
    };
    if req.is_interrupted {
        let origin = origin_of(work.tx, &group, req.seq)?;
        work.protect_interrupted(&Open::new(req.seq, &event), &origin)?;
        return work.end().map(|_| SettleResponse::default());
    }
    work.progress.gap = false;
    let unread = if req.seq == work.progress.next.max(work.log.first) { work.read_next()? } else { None };
    let letters = work.queue.dead;
    match &req.error {
        None => work.finish_anywhere(req.seq)?,
        Some(detail) => {
            unread.map(|(open, _)| work.store_free(open)).transpose()?;
            if let Some(open) = work.find("", req.seq)?.filter(|open| open.attempt() == req.attempt) {
                work.tx.put_at(&LAST_ERRORS, &(group, req.seq), detail)?;
                work.failed("", open, Failure { reason: FailureReason::Rejected, detail, next: NextAttempt::BackOff })?;
            }
        }
    }
    let is_dead = work.queue.dead > letters;
    work.end().map(|_| SettleResponse { is_dead })
}

/// Counts the events that wait for a consumer, or returns `None` if it is in no group.
pub fn lag(view: &View, consumer: &String) -> Result<Option<Tally>> {
    let Some(group) = view.get_at(&SUBSCRIBERS, consumer)? else { return Ok(None) };
    if Trigger::read(view, &group)?.active() != Some(consumer) {
        return Ok(Some(Tally::default()));
    }
    let (progress, log) = (view.get_at(&GROUPS, &group)?.unwrap_or_default(), view.get_or_default(&TOPIC)?);
    let mut count = log.next.saturating_sub(progress.next.max(log.first)) + progress.free;
    let mut times = Vec::from_iter(head(view, &group, &progress, &log)?.map(|(_, event)| event.at));
    for ((_, seq), _) in view.scan(&WAITING).only(&group).take(usize::MAX)? {
        count += 1;
        times.extend(read_event(view, &group, seq)?.map(|event| event.at));
    }
    Ok(Some(times.into_iter().min().map(|time| Tally { count, time }).unwrap_or_default()))
}

impl GroupTx<'_, '_> {
    /// Finishes an event, even if it has expired or has been abandoned during its attempt.
    fn finish_anywhere(&mut self, seq: u64) -> Result<()> {
        if let Some(open) = self.find(NOBODY, seq)? {
            self.free(NOBODY, open)?;
        }
        if let Some(open) = self.find("", seq)? {
            self.release("", &open)?;
        }
        self.take_dead_letter(seq)?;
        self.drop_copy(seq)
    }

    /// Removes the first free events if their copies have expired, which happens if no timer fires for over a month.
    pub fn drop_missing(&mut self) -> Result<()> {
        for open in self.unheld(BATCH_EVENTS)? {
            if read_event(self.tx, &self.group, open.seq)?.is_some() {
                break;
            }
            self.finish("", &open)?;
            self.count_lost(1)?;
            self.progress.freed += 1;
        }
        Ok(())
    }
}
