//! Makes the next attempts of a trigger, and records their results.

use super::batch::{self, is_blocked};
use super::loops::Round;
use super::{SUBSCRIBERS, Trigger, streak};
use crate::api::*;
use crate::delivery::{Attempt, Report, Streak};
use crate::service::groups::{FREE, GROUPS, GroupTx, NOBODY, Open, Progress, WAITING, Waiting};
use crate::service::lines::READY;
use crate::service::log::{EVENTS, Event, Log, TOPIC, id_of, to_response};
use crate::service::retry::{Failure, LAST_ERRORS, NextAttempt, origin_of, read_event};
use crate::service::settings::QUEUES;
use crate::service::targets;
use crate::service::unhandled::{BATCH_EVENTS, Budget};
use crate::service::{causes, names, upgrades};
use crate::trigger::{Consumers, Delivery, Functions, SubscribeRequest, Warn, Workflows};
use sdk::prelude::*;
use sdk::survey::Tally;
use service_support_common::numbered::show_id;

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

fn first_unread(rows: &impl Read, progress: &Progress, log: &Log) -> Result<Option<(Open, Event)>> {
    let seq = progress.next.max(log.first);
    Ok(rows.get_at(&EVENTS, &seq)?.filter(|_| seq < log.next).map(|event| (Open::new(seq, &event), event)))
}

/// Returns the attempts that the group's consumer should make now, or the attempt that continues its streak.
pub fn next(view: &View, topic: &str, group: &String, handled: Option<Streak>) -> Result<Vec<Delivery>> {
    let trigger = Trigger::read(view, group)?;
    let waiting = view.get_at(&QUEUES, group)?.map_or(0, |queue| queue.waiting);
    let Some(consumer) = trigger.receiver(waiting) else { return Ok(vec![]) };
    let (progress, log) = (view.get_at(&GROUPS, group)?.unwrap_or_default(), view.get_or_default(&TOPIC)?);
    let Some(head) = deliverable(view, group, &progress, &log, waiting)? else { return Ok(vec![]) };
    let size = consumer.settings.batch_size();
    let events = match handled {
        None => batch::choose(view, group, &progress, &log, head, size)?,
        Some(handled) if size == 1 && streak::may_continue(view, group, &progress, &head.0, &handled)? => {
            Vec::from_iter(streak::following(view, group, &log, head.0.seq, handled.last, waiting)?)
        }
        Some(_) => vec![],
    };
    let mut deliveries = vec![];
    for event in events {
        let gap = progress.gap && deliveries.is_empty();
        deliveries.push(delivery(view, topic, group, &trigger, consumer, event, gap)?);
    }
    Ok(deliveries)
}

fn delivery(
    view: &View,
    topic: &str,
    group: &String,
    trigger: &Trigger,
    consumer: &SubscribeRequest,
    (open, event): (Open, Event),
    gap: bool,
) -> Result<Delivery> {
    let origin = origin_of(view, group, open.seq)?;
    let handover = if origin == *group { trigger.handover.clone() } else { Trigger::read(view, &origin)?.handover };
    let earlier = upgrades::earlier_forms(view, event.at, &event.message, event.is_change())?;
    let change = event.is_change().then(|| upgrades::change(view, event.at, &event.message)).transpose()?;
    let event = to_response(view, topic, event, gap)?;
    Ok(Delivery {
        attempt: Attempt { seq: open.seq, id: event.id.clone(), number: open.attempt(), gap: event.gap },
        consumer: consumer.consumer.clone(),
        is_slow: consumer.is_slow,
        origin: names::shown(&origin),
        predecessor: handover.filter(|it| it.seq == open.seq).map(|it| it.consumer).unwrap_or_default(),
        cause: causes::saved(view, &event.id)?,
        lineage: Round::of(view, group, &event.id)?.next_lineage(view)?.into(),
        event,
        earlier,
        change,
    })
}

/// Returns the [`head`], unless [`GroupTx::read_past_blocked`] has yet to read past it.
fn deliverable(
    rows: &impl Read,
    group: &String,
    progress: &Progress,
    log: &Log,
    waiting: u64,
) -> Result<Option<(Open, Event)>> {
    let Some((open, event)) = head(rows, group, progress, log)? else { return Ok(None) };
    let is_for_others = names::is_for_others(&origin_of(rows, group, open.seq)?, &event);
    let must_wait = waiting > 0 && is_blocked(rows, group, &open)?;
    Ok((!is_for_others && !must_wait).then_some((open, event)))
}

fn warn<C: Consumers>(tx: &mut Tx, consumer: &str, text: &str) -> Result<()> {
    let Some(name) = C::name_of(consumer) else { return Ok(()) };
    tx.send(Warn::<C> { name: name.into(), text: text.into(), ..Warn::default() }).map(|sent| sent.or_parked())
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
    /// Finds the trigger's next event. Returns the name of its slot if there is one.
    pub fn prepare_trigger(&mut self) -> Result<Vec<String>> {
        if Trigger::read(self.tx, &self.group)?.receiver(self.queue.waiting).is_none() {
            return Ok(vec![]);
        }
        self.drop_missing()?;
        let next = self.progress.next;
        self.read_past_blocked()?;
        if deliverable(self.tx, &self.group, &self.progress, &self.log, self.queue.waiting)?.is_some() {
            return Ok(vec![String::new()]);
        }
        if (next + 1..self.log.next).contains(&self.progress.next) {
            // One command may not have read far enough.
            targets::wake(self.tx, self.group.clone())?;
        }
        Ok(vec![])
    }

    /// Records the result of an attempt. It also counts if the consumer has lost the group meanwhile.
    pub fn settle_trigger(&mut self, attempt: &Attempt, report: Option<Report>) -> Result<()> {
        let (group, id) = (self.group.clone(), id_of(&attempt.id)?);
        // After a restore, the sequence number can belong to another event.
        let Some(event) = read_event(self.tx, &group, attempt.seq)?.filter(|event| event.id == id) else {
            return Ok(());
        };
        let Some(report) = report else {
            let origin = origin_of(self.tx, &group, attempt.seq)?;
            return self.protect_interrupted(&Open::new(attempt.seq, &event), &origin);
        };
        let (topic, id, shown) = (self.topic.clone(), &attempt.id, names::shown(&group));
        if attempt.gap {
            self.warn(format!(
                "events of the topic {topic} from before {} expired before they were delivered: see event.DeadLetters",
                event.at
            ))?;
        }
        let letters = self.queue.dead;
        self.count_attempt(attempt, report)?;
        if self.queue.dead > letters {
            self.warn(format!(
                "the event {id} failed {} times, and was moved to the topic {topic}.dead and to the dead letters of \
                 the group {shown}",
                attempt.number
            ))?;
        }
        if attempt.number == 1 && Round::of(self.tx, &group, id)?.record(self.tx)? {
            self.warn(format!(
                "this trigger keeps waking itself: the event {id} of the topic {topic} ends a long chain of events \
                 that it has caused. Make it ignore its own writes and events; for a table, use `on` with `changed`"
            ))?;
        }
        Ok(())
    }

    fn count_attempt(&mut self, &Attempt { seq, number, .. }: &Attempt, report: Report) -> Result<()> {
        self.read_overtaken(seq)?;
        let unread = if seq == self.progress.next.max(self.log.first) { self.read_next()? } else { None };
        let Some(detail) = &report.error else { return self.finish_anywhere(seq) };
        unread.map(|(open, _)| self.store_free(open)).transpose()?;
        let Some(open) = self.find("", seq)?.filter(|open| open.attempt() == number) else { return Ok(()) };
        let has_had_short_retries = number >= TRIES_MAX && Trigger::read(self.tx, &self.group)?.has_long_default();
        let is_last = report.is_final || report.is_refusal && has_had_short_retries;
        let next = if is_last { NextAttempt::Never } else { NextAttempt::BackOff };
        self.tx.put_at(&LAST_ERRORS, &(self.group.clone(), seq), detail)?;
        self.failed("", open, Failure { reason: FailureReason::Rejected, detail, next })
    }

    /// Adds a line to the log of the group's consumer.
    fn warn(&mut self, text: String) -> Result<()> {
        let trigger = Trigger::read(self.tx, &self.group)?;
        let consumer = trigger.active().unwrap_or_default();
        warn::<Functions>(self.tx, consumer, &text)?;
        warn::<Workflows>(self.tx, consumer, &text)
    }

    /// Reads a batch of events into their lines, up to the first one that nothing blocks. It skips the changes that are
    /// for other triggers.
    fn read_past_blocked(&mut self) -> Result<()> {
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
    fn drop_missing(&mut self) -> Result<()> {
        for _ in 0..BATCH_EVENTS {
            let Some(open) = first_ready(self.tx, &self.group, &self.progress)? else { return Ok(()) };
            if read_event(self.tx, &self.group, open.seq)?.is_some() {
                return Ok(());
            }
            self.finish("", &open)?;
            self.count_lost(1)?;
        }
        targets::wake(self.tx, self.group.clone())
    }
}
