//! How consumers join and leave the group of a trigger.
//!
//! | A consumer joins | It starts |
//! |---|---|
//! | a group that has a consumer | where that one stops |
//! | a group in place of another one of this topic | at the end of the topic |
//! | a reserved group, or one without a successor that it names with `group` | at the group's position, with the abandoned events |
//! | in a conversion | at the position that it has kept itself |
//! | otherwise | at the end of the topic |
//!
//! When the last consumer leaves, its unfinished events are *abandoned*: they become dead letters. Those beyond the
//! size limit stay in the topic, until there is room or a consumer resumes.

use super::attempts::head;
use super::{Handover, Pending, Reservation, SUBSCRIBERS, TRIGGERS, Trigger, batch, streak};
use crate::api::*;
use crate::service::delays::DELAYS;
use crate::service::groups::{GROUPS, GroupTx, Open};
use crate::service::positions::JUMPS;
use crate::service::retry::{DEAD_KEPT_FOR, origin_of};
use crate::service::settings::Policy;
use crate::service::unhandled::{BATCH_EVENTS, Cause, Stop, UNHANDLED};
use crate::service::{log, names};
use crate::trigger::{SubscribeRequest, UnsubscribeRequest};
use sdk::prelude::*;

const SKIPPED_RANGES_MAX: usize = 64;

pub fn subscribe(tx: &mut Tx, req: SubscribeRequest) -> Result<LeaveResponse> {
    let group = names::of_trigger(&req.settings.group_of(&req.consumer));
    let earlier = tx.get_at(&SUBSCRIBERS, &req.consumer)?;
    if earlier.as_ref() != Some(&group) {
        unsubscribe(tx, UnsubscribeRequest { topic: req.topic.clone(), consumer: req.consumer.clone() })?;
        tx.put_at(&SUBSCRIBERS, &req.consumer, &group)?;
    }
    // Position 0 means that the topic did not exist.
    let mut start = if req.after == 0 { 0 } else { tx.get_or_default(&JUMPS)?.seq(req.after) + 1 };
    // A consumer that changes its group has had every event so far in the old one.
    let left = earlier.filter(|earlier| *earlier != group && !req.is_conversion);
    let has_moved = left.is_some();
    if let Some(left) = left {
        replace(tx, &req.topic, &left, &group)?;
    }
    let mut change = TriggerTx::on(tx, &req.topic, &group)?;
    if start > change.work.log.next || has_moved {
        start = change.work.log.next;
    }
    change.join(&req, start)?;
    change.end()
}

pub fn unsubscribe(tx: &mut Tx, req: UnsubscribeRequest) -> Result<LeaveResponse> {
    let Some(group) = tx.get_at(&SUBSCRIBERS, &req.consumer)? else { return Ok(LeaveResponse {}) };
    tx.delete_at(&SUBSCRIBERS, &req.consumer)?;
    let mut change = TriggerTx::on(tx, &req.topic, &group)?;
    if change.trigger.active() == Some(&req.consumer) {
        change.begin_handover()?;
    }
    change.trigger.consumers.retain(|member| member.consumer != req.consumer);
    if change.trigger.consumers.is_empty() {
        change.trigger.pending = Some(Pending::AbandonBefore(change.work.log.next));
        change.trigger.delayed_before = change.work.tx.get_or_default(&DELAYS)?.serial;
        change.forget_later()?;
    }
    change.end()
}

/// Records that the work of the group `old` passes to `new`. Neither then resumes where its last consumer stopped.
pub(super) fn replace(tx: &mut Tx, topic: &str, old: &String, new: &String) -> Result<()> {
    for (group, other) in [(old, new), (new, old)] {
        let mut change = TriggerTx::on(tx, topic, group)?;
        if change.work.exists() {
            change.end_reservation();
            change.trigger.successor = Some(other.clone());
            change.end()?;
        }
    }
    Ok(())
}

/// Continues the pending work of a group.
pub fn proceed(tx: &mut Tx, req: ProceedRequest) -> Result<LeaveResponse> {
    let may_delete = log::after_grace(tx)?.is_none();
    let mut change = TriggerTx::on(tx, &req.topic, &req.group)?;
    if !change.work.exists() {
        return Ok(LeaveResponse {});
    }
    if req.is_expired && change.trigger.consumers.is_empty() {
        let expects_letters = change.trigger.pending.is_some() || change.trigger.delayed_before > 0;
        if may_delete && change.work.queue.dead == 0 && !expects_letters {
            return change.work.delete().map(|()| LeaveResponse {});
        }
        if may_delete {
            change.end_reservation();
            change.trigger.is_rolled_back = false;
        }
        change.forget_later()?;
    }
    change.end()
}

/// Moves back the groups that are ahead of the topic's end, which an import over newer data has rewound to `next`.
pub fn rewind(tx: &mut Tx, next: u64) -> Result<()> {
    for (group, mut progress) in tx.scan(&GROUPS).from(&names::of_trigger("")).take(usize::MAX)? {
        if progress.next > next {
            progress.next = next;
            tx.put_at(&GROUPS, &group, &progress)?;
        }
    }
    Ok(())
}

/// A change to the group of a trigger.
pub(super) struct TriggerTx<'t, 'a> {
    pub work: GroupTx<'t, 'a>,
    pub trigger: Trigger,
    stored: Trigger,
}

impl<'t, 'a> TriggerTx<'t, 'a> {
    pub fn on(tx: &'t mut Tx<'a>, topic: &str, group: &String) -> Result<Self> {
        let stored = Trigger::read(tx, group)?;
        Ok(TriggerTx { work: GroupTx::on_any(tx, topic, group)?, trigger: stored.clone(), stored })
    }

    /// Returns whether the group has never had a consumer.
    pub fn is_unused(&self) -> bool {
        self.work.queue.policy.is_none()
    }

    fn join(&mut self, req: &SubscribeRequest, start: u64) -> Result<()> {
        let resumes = !req.settings.group.is_empty() && self.trigger.successor.is_none();
        let place = self.trigger.consumers.iter().position(|member| member.consumer == req.consumer);
        let has_others = self.trigger.consumers.len() > usize::from(place.is_some());
        match (req.is_conversion, has_others) {
            (true, false) => self.convert(start, req.failures)?,
            (false, false) if place.is_none() => self.start(start, resumes)?,
            (false, true) if place.is_none() => self.begin_handover()?,
            _ => {}
        }
        let has_new_code = place.is_none_or(|place| self.trigger.consumers[place].version != req.version);
        let member = SubscribeRequest { after: 0, failures: 0, ..req.clone() };
        match place {
            Some(place) => self.trigger.consumers[place] = member,
            // It was deployed before the others, although it joins after them.
            None if req.is_conversion => self.trigger.consumers.insert(0, member),
            None => self.trigger.consumers.push(member),
        }
        if place.is_none() {
            (self.trigger.reservation, self.trigger.is_rolled_back, self.trigger.successor) = (None, false, None);
            self.trigger.delayed_before = 0;
        }
        // The fix of a bug should not wait for an hour that nobody has chosen.
        let has_default_waits = self.trigger.has_long_default() && req.settings.backoff_ms == 0;
        if has_new_code
            && has_default_waits
            && self.trigger.active() == Some(&req.consumer)
            && self.work.queue.waiting > 0
        {
            self.trigger.pending.get_or_insert(Pending::EndBackOffs);
        }
        Ok(())
    }

    /// Sets the position for the consumer of a group that has none.
    fn start(&mut self, start: u64, resumes: bool) -> Result<()> {
        if self.is_unused() && !(self.trigger.reservation.is_some() && self.work.progress.next <= start) {
            self.restart(start);
        } else if self.trigger.reservation.is_some() || resumes {
            let from = self.latest_start();
            // The events from before the latest start stay dead letters, and may still have to become them.
            if !matches!(self.trigger.pending, Some(Pending::AbandonBefore(end)) if end <= from) {
                self.trigger.pending = Some(Pending::ResumeFrom(from));
            }
        } else {
            self.skip_to(start);
        }
        self.work.skip_deleted()
    }

    /// Takes over the position and the failed attempts that a consumer has counted itself.
    fn convert(&mut self, start: u64, failures: u32) -> Result<()> {
        self.restart(start);
        self.work.skip_deleted()?;
        if failures > 0
            && !self.work.progress.gap
            && let Some((open, _)) = self.work.read_next()?
        {
            let origin = self.work.group.clone();
            self.work.protect(&open, &origin)?;
            self.work.keep_copy(open.seq)?;
            self.work.store_free(Open { tries: failures, ..open })?;
        } else if let Some((open, _)) = head(self.work.tx, &self.work.group, &self.work.progress, &self.work.log)? {
            // A pause may have interrupted its first attempt.
            let origin = self.work.group.clone();
            self.work.protect_interrupted(&open, &origin)?;
        }
        Ok(())
    }

    fn restart(&mut self, start: u64) {
        if self.work.exists() {
            self.work.drop_open();
        }
        self.work.progress.next = start;
        (self.trigger.skipped, self.trigger.pending) = (vec![(0, start)], None);
    }

    fn latest_start(&self) -> u64 {
        self.trigger.skipped.last().map_or(0, |(_, to)| *to)
    }

    /// Leaves out the events that were published while the group had no consumer.
    pub fn skip_to(&mut self, start: u64) {
        let next = self.work.progress.next;
        let from = match self.trigger.pending {
            _ if !self.work.exists() => return self.restart(start),
            Some(Pending::AbandonBefore(end)) => end.max(next),
            _ => std::mem::replace(&mut self.work.progress.next, start.max(next)),
        };
        let skipped = &mut self.trigger.skipped;
        skipped.push((from, start.max(from)));
        if skipped.len() > SKIPPED_RANGES_MAX {
            skipped.remove(0);
        }
    }

    /// Ends the reservation, and returns to the earlier position unless collected events have become dead letters.
    pub fn end_reservation(&mut self) {
        let next = &mut self.work.progress.next;
        if self.trigger.reservation.take() == Some(Reservation::Skips)
            && let Some((from, _)) = self.trigger.skipped.pop_if(|(_, to)| *next <= *to)
        {
            *next = from.min(*next);
        }
    }

    /// Notes the events that the active consumer may be handling, which its successor gets if no result is reported.
    fn begin_handover(&mut self) -> Result<()> {
        let work = &mut self.work;
        // A consumer that was just migrated may have been interrupted too.
        if let Some(member) = self.trigger.consumers.last().filter(|_| self.trigger.pending.is_none())
            && (work.queue.waiting == 0 || member.outlasts_outages())
            && let Some(first) = head(work.tx, &work.group, &work.progress, &work.log)?
        {
            let (seq, size) = (first.0.seq, member.settings.batch_size());
            let batch = batch::choose(work.tx, &work.group, &work.progress, &work.log, first, size)?;
            let mut in_doubt = Vec::from_iter(batch.into_iter().map(|(open, _)| open));
            if work.has_trigger_job()? {
                in_doubt.extend(streak::within_reach(work.tx, &work.group, &work.progress, &work.log)?);
            }
            for open in in_doubt {
                let origin = origin_of(work.tx, &work.group, open.seq)?;
                work.protect_interrupted(&open, &origin)?;
            }
            // Only workflows ask for their predecessor, and they get one event at a time.
            self.trigger.handover = Some(Handover { consumer: member.consumer.clone(), seq, reserved: None });
        }
        Ok(())
    }

    /// Abandons a batch of events, and returns whether another can follow at once.
    fn abandon(&mut self, end: u64) -> Result<bool> {
        if self.work.end_back_offs()? {
            return Ok(true);
        }
        match self.work.save_abandoned(end)? {
            Stop::BudgetSpent => return Ok(true),
            Stop::Full if self.latest_start() < end => return Ok(false),
            // The group has to move on to a later start.
            Stop::Full => self.work.lose_unread(end)?,
            Stop::Done => {}
        }
        self.trigger.pending = None;
        self.work.progress.next = self.work.progress.next.max(self.latest_start().min(self.work.log.next));
        Ok(false)
    }

    /// Takes back a batch of abandoned events, and returns whether another follows.
    fn resume(&mut self, from: u64) -> Result<bool> {
        let group = self.work.group.clone();
        let batch = self.work.tx.scan(&UNHANDLED).only(&group).from(&(group.clone(), from)).take(BATCH_EVENTS)?;
        // The letter of a delayed event can be ahead of the group, which takes it back when it reads the event.
        let next = self.work.progress.next;
        for ((_, seq), _) in batch.iter().filter(|((_, seq), letter)| letter.cause == Cause::Abandoned && *seq < next) {
            if let Some(open) = self.work.take_dead_letter(*seq)? {
                self.work.deliver_again(open)?;
            }
        }
        self.trigger.pending = batch.get(BATCH_EVENTS - 1).map(|((_, last), _)| Pending::ResumeFrom(last + 1));
        Ok(self.trigger.pending.is_some())
    }

    pub fn forget_later(&mut self) -> Result<()> {
        let (name, due) = (format!("forget/{}", self.work.group), self.work.tx.now().plus(DEAD_KEPT_FOR));
        let request = self.work.proceed_request().is_expired(true);
        self.work.tx.set_timer(&name, due, request)
    }

    pub fn end(mut self) -> Result<LeaveResponse> {
        if let Some(pending) = self.trigger.pending {
            let has_more = match pending {
                // A dead letter could be replayed while its attempt is still running.
                Pending::AbandonBefore(_) if self.work.is_trigger_running()? => false,
                Pending::AbandonBefore(end) => self.abandon(end)?,
                Pending::ResumeFrom(from) => self.resume(from)?,
                Pending::EndBackOffs => {
                    self.trigger.pending = self.work.end_back_offs()?.then_some(pending);
                    self.trigger.pending.is_some()
                }
            };
            if has_more {
                self.work.proceed_at(self.work.tx.now())?;
            }
        }
        if let Some(active) = self.trigger.consumers.last() {
            self.work.queue.policy = Some(Policy::of_trigger(active));
        }
        if self.trigger != self.stored {
            self.work.tx.put_at(&TRIGGERS, &self.work.group, &self.trigger)?;
        }
        self.work.set_targeted(self.trigger.active().is_some())?;
        self.work.wake_trigger()?;
        self.work.end().map(|_| LeaveResponse {})
    }
}
