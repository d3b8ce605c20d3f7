//! Gives the consumer of a trigger its next event, and records the result.

use super::loops::Round;
use super::{SUBSCRIBERS, Trigger};
use crate::api::*;
use crate::service::groups::{FREE, GROUPS, GroupTx, NOBODY, Open, Progress, WAITING, Waiting};
use crate::service::lines::{self, READY};
use crate::service::log::{EVENTS, Event, Log, TOPIC, id_of, to_response};
use crate::service::retry::{Failure, LAST_ERRORS, NextAttempt, origin_of, read_event};
use crate::service::settings::QUEUES;
use crate::service::unhandled::{BATCH_EVENTS, Budget};
use crate::service::{causes, names, upgrades};
use crate::trigger::{Delivery, PeekRequest, PeekResponse, SettleRequest, SettleResponse};
use sdk::prelude::*;
use sdk::survey::Tally;
use service_support_common::numbered::show_id;
use std::time::Duration;

/// Only the node's router retries `Settle`, so its stored reply can expire sooner than usual.
const REPLY_KEPT: Duration = Duration::from_secs(60);

/// Returns the group's oldest ready event.
fn first_ready(rows: &impl Read, group: &String, progress: &Progress) -> Result<Option<Open>> {
    let first = if progress.free > 0 { rows.scan(&READY).only(group).first()? } else { None };
    first.map_or(Ok(None), |(key, ())| rows.get_at(&FREE, &key))
}

/// Returns the group's oldest ready event, or else its first unread one.
pub fn head(rows: &impl Read, group: &String, progress: &Progress, log: &Log) -> Result<Option<(Open, Event)>> {
    match first_ready(rows, group, progress)? {
        Some(open) => Ok(read_event(rows, group, open.seq)?.map(|event| (open, event))),
        None => first_unread(rows, progress, log),
    }
}

/// Returns whether an earlier event with the same key is unfinished.
fn is_blocked(rows: &impl Read, group: &str, open: &Open) -> Result<bool> {
    Ok(lines::first(rows, group, &open.key)?.is_some_and(|(first, _)| first < open.seq))
}

fn first_unread(rows: &impl Read, progress: &Progress, log: &Log) -> Result<Option<(Open, Event)>> {
    let seq = progress.next.max(log.first);
    Ok(rows.get_at(&EVENTS, &seq)?.filter(|_| seq < log.next).map(|event| (Open::new(seq, &event), event)))
}

pub fn peek(view: &View, req: PeekRequest) -> Result<PeekResponse> {
    let Some(group) = view.get_at(&SUBSCRIBERS, &req.consumer)? else { return Ok(PeekResponse::default()) };
    let trigger = Trigger::read(view, &group)?;
    let has_waiting = view.get_at(&QUEUES, &group)?.is_some_and(|queue| queue.waiting > 0);
    if !trigger.delivers_to(&req.consumer) || has_waiting && !trigger.orders_by_key() {
        return Ok(PeekResponse::default());
    }
    let (progress, log) = (view.get_at(&GROUPS, &group)?.unwrap_or_default(), view.get_or_default(&TOPIC)?);
    let Some((open, event)) = head(view, &group, &progress, &log)? else { return Ok(PeekResponse::default()) };
    let origin = origin_of(view, &group, open.seq)?;
    // The consumer's next `Subscribe` reads past this event.
    if has_waiting && is_blocked(view, &group, &open)? || names::is_for_others(&origin, &event) {
        return Ok(PeekResponse::default());
    }
    let handover = if origin == group { trigger.handover } else { Trigger::read(view, &origin)?.handover };
    let earlier = upgrades::earlier_forms(view, event.at, &event.message, event.is_change())?;
    let change = event.is_change().then(|| upgrades::change(view, event.at, &event.message)).transpose()?;
    let event = to_response(view, &req.topic, event, progress.gap)?;
    let delivery = Delivery {
        group: names::shown(&group),
        seq: open.seq,
        attempt: open.attempt(),
        origin: names::shown(&origin),
        predecessor: handover.filter(|it| it.seq == open.seq).map(|it| it.consumer).unwrap_or_default(),
        cause: causes::saved(view, &event.id)?,
        lineage: Round::of(view, &group, &event.id)?.next_lineage(view)?.into(),
        event,
        earlier,
        change,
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
    let is_looping = req.attempt == 1 && Round::of(work.tx, &group, &req.id)?.record(work.tx)?;
    let unread = if req.seq == work.progress.next.max(work.log.first) { work.read_next()? } else { None };
    let letters = work.queue.dead;
    match &req.error {
        None => work.finish_anywhere(req.seq)?,
        Some(detail) => {
            unread.map(|(open, _)| work.store_free(open)).transpose()?;
            if let Some(open) = work.find("", req.seq)?.filter(|open| open.attempt() == req.attempt) {
                let has_had_short_retries =
                    req.attempt >= TRIES_MAX && Trigger::read(work.tx, &group)?.has_long_default();
                let is_last = req.is_final || req.is_refusal && has_had_short_retries;
                let next = if is_last { NextAttempt::Never } else { NextAttempt::BackOff };
                work.tx.put_at(&LAST_ERRORS, &(group.clone(), req.seq), detail)?;
                work.failed("", open, Failure { reason: FailureReason::Rejected, detail, next })?;
            }
        }
    }
    let is_dead = work.queue.dead > letters;
    if changes::is_topic(&req.topic) {
        // This spares the consumer a new job after each change that is for other triggers.
        let trigger = Trigger::read(work.tx, &group)?;
        if trigger.active().is_some_and(|consumer| trigger.delivers_to(consumer)) {
            work.read_past_blocked()?;
        }
    }
    work.end().map(|_| SettleResponse { is_dead, is_looping })
}

/// Counts the events that wait for a consumer, or returns `None` if it is in no group.
pub fn lag(view: &View, consumer: &String) -> Result<Option<Tally>> {
    let Some(group) = view.get_at(&SUBSCRIBERS, consumer)? else { return Ok(None) };
    if Trigger::read(view, &group)?.active() != Some(consumer) {
        return Ok(Some(Tally::default()));
    }
    let (progress, log) = (view.get_at(&GROUPS, &group)?.unwrap_or_default(), view.get_or_default(&TOPIC)?);
    let waiting = view.get_at(&QUEUES, &group)?.map_or(0, |queue| queue.waiting);
    let count = log.next.saturating_sub(progress.next.max(log.first)) + progress.free + waiting;
    let mut times = Vec::from_iter(head(view, &group, &progress, &log)?.map(|(_, event)| event.at));
    if let Some(((_, seq), _)) = view.scan(&WAITING).only(&group).first()? {
        times.extend(read_event(view, &group, seq)?.map(|event| event.at));
    }
    Ok(Some(times.into_iter().min().map(|time| Tally { count, time }).unwrap_or_default()))
}

/// Describes the oldest waiting event of a trigger, if it has failed so often that only the long default retries it.
pub fn failing(view: &View, group: &String, trigger: &Trigger) -> Result<String> {
    let oldest = if trigger.has_long_default() { view.scan(&WAITING).only(group).first()? } else { None };
    let Some((key, Waiting { open, .. })) = oldest.filter(|(_, waiting)| waiting.open.tries >= TRIES_MAX) else {
        return Ok(String::new());
    };
    let error = view.get_at(&LAST_ERRORS, &key)?.unwrap_or_default();
    Ok(format!("the event {} has failed {} times: {error}", show_id(open.id), open.tries))
}

impl GroupTx<'_, '_> {
    /// Reads a batch of events into their lines, up to the first one that nothing blocks. It skips the changes that are
    /// for other triggers.
    pub fn read_past_blocked(&mut self) -> Result<()> {
        let mut budget = Budget::default();
        while (self.queue.waiting > 0 || changes::is_topic(&self.topic))
            && !budget.is_spent()
            && let Some((open, event)) = first_unread(self.tx, &self.progress, &self.log)?
        {
            let is_own = !names::is_for_others(&self.group, &event);
            if is_own && (self.queue.waiting == 0 || !is_blocked(self.tx, &self.group, &open)?) {
                break;
            }
            budget.spend(&event);
            self.read_next()?;
            if is_own {
                self.store_free(open)?;
            }
        }
        Ok(())
    }

    /// Frees a batch of waiting events, and returns whether more may remain.
    pub fn end_back_offs(&mut self) -> Result<bool> {
        let batch = self.tx.scan(&WAITING).only(&self.group).take(BATCH_EVENTS)?;
        let is_full = batch.len() == BATCH_EVENTS;
        batch.into_iter().try_for_each(|(_, waiting)| self.free(NOBODY, waiting.open)).map(|()| is_full)
    }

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

    /// Removes the first ready events if their copies have expired, which happens if no timer fires for over a month.
    pub fn drop_missing(&mut self) -> Result<()> {
        for _ in 0..BATCH_EVENTS {
            let Some(open) = first_ready(self.tx, &self.group, &self.progress)? else { break };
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
