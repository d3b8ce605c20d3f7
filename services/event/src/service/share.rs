//! The commands of consumer groups: joining, fetching events, acknowledging and leaving.
//!
//! The terms *open*, *held*, *free* and *taken* are defined in [`groups`](super::groups).

use super::groups::{AWAITED, GIVEN_MAX, GROUPS, GroupTx, HELD, NOBODY, Open, deadline_timer, lease_timer};
use super::log::{REPLY_BYTES, TOPIC, id_of, start, to_response};
use super::offers;
use super::retry::{Failure, NextAttempt, read_event};
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

/// The most events that a group may have read but not assigned, because they wait for their key or for a consumer.
/// Beyond this limit, the group reads no new events.
const FREE_MAX: usize = 1000;

pub fn state(view: &View, req: StateRequest) -> Result<StateResponse> {
    let freed = view.get_at(&GROUPS, &req.group)?.map_or(0, |progress| progress.freed);
    let next = if req.full { 0 } else { view.get_or_default(&TOPIC)?.next };
    Ok(StateResponse { next, freed })
}

pub fn holding(view: &View, req: HoldingRequest) -> Result<HoldingResponse> {
    let held = view.get_at(&HELD, &(req.group, req.member))?;
    Ok(HoldingResponse { events: held.map_or(0, |held| held.open.len() as i32) })
}

/// The first consumer sets the group's starting position.
pub fn join(tx: &mut Tx, req: JoinRequest) -> Result<StateResponse> {
    let mut work = GroupTx::on_any(tx, &req.topic, &req.group)?;
    if work.queue.webhook.is_some() {
        return Err(GROUP_HAS_WEBHOOK.because("this group has a webhook: delete the webhook or use another group"));
    }
    work.start_at(req.offset, &req.after, req.reset)?;
    work.renew(&req.member)?;
    work.end()
}

/// Records the events that the consumer reports as received, releases those that never reached it, and assigns it more.
pub fn next(tx: &mut Tx, req: NextRequest) -> Result<NextResponse> {
    let NextRequest { topic, group, member, done, held, want, ack_wait, reads_offers, prefetch } = req;
    match (reads_offers, want) {
        (false, _) => {}
        (true, 0) => offers::unregister(tx, &group, &member).map(drop)?,
        (true, _) => offers::register(tx, &group, &member, ack_wait)?,
    }
    let mut work = GroupTx::on_any(tx, &topic, &group)?;
    work.renew(&member)?;
    work.done_late(&done)?;
    let mut waiting = 0;
    for open in work.held(&member)?.open.clone() {
        match (done.contains(&open.seq), open.ack_wait > 0) {
            (true, false) => work.finish(&member, &open)?,
            (true, true) => {
                work.taken(&member, open.seq)?;
                waiting += 1;
            }
            (false, _) if open.taken || held.contains(&open.seq) => waiting += 1,
            (false, _) => work.free(&member, open)?,
        }
    }
    let capacity = if prefetch > 0 { prefetch as usize } else { GIVEN_MAX };
    let want = (want as usize).min(capacity.saturating_sub(waiting));
    let given = work.deliver(&member, ack_wait, want)?;
    let (more, full) = (given.is_full() && given.events.len() < want, waiting + given.events.len() >= capacity);
    let state = work.end()?;
    if full && prefetch > 0 {
        // The consumer now waits for its number of unfinished events to drop. Stop assigning it events as they are
        // published, or the number could drop and rise again before the consumer notices.
        offers::unregister(tx, &group, &member)?;
    }
    Ok(NextResponse { events: given.events, seqs: given.seqs, state, more, full, attempts: given.attempts })
}

/// The events for a consumer in one reply.
#[derive(Default)]
pub struct Delivery {
    want: usize,
    bytes: usize,
    pub events: Vec<TopicEvent>,
    pub seqs: Vec<u64>,
    pub attempts: Vec<u32>,
}

impl Delivery {
    fn is_full(&self) -> bool {
        self.events.len() >= self.want || self.bytes >= REPLY_BYTES / 2
    }

    fn add(&mut self, open: &Open, event: TopicEvent) {
        self.bytes += serde_json::to_string(&event.message.0).map_or(0, |text| text.len());
        self.events.push(event);
        self.seqs.push(open.seq);
        self.attempts.push(open.attempt());
    }
}

impl GroupTx<'_, '_> {
    /// Sets the position of a group that is new or is reset. A group that has been configured but never read keeps the
    /// position from its configuration, unless the caller gives another.
    pub fn start_at(&mut self, offset: Time, after: &str, reset: bool) -> Result<()> {
        let is_given = offset != Time::default() || !after.is_empty();
        if !self.exists() || reset || (self.queue.is_unread && is_given) {
            let before = start(self.tx, offset, after)?;
            self.restart(before);
        }
        self.queue.is_unread = false;
        Ok(())
    }

    /// Gives `member` up to `want` events.
    pub fn deliver(&mut self, member: &str, ack_wait: u32, want: usize) -> Result<Delivery> {
        let mut given = Delivery { want, ..Delivery::default() };
        let free = self.deliver_free(member, ack_wait, &mut given)?;
        if free < FREE_MAX {
            self.deliver_new(member, ack_wait, &mut given, FREE_MAX - free)?;
        }
        Ok(given)
    }

    /// Finishes events that were released when a consumer's lease expired, but that the consumer now reports as
    /// received.
    fn done_late(&mut self, done: &[u64]) -> Result<()> {
        for seq in done {
            if let Some(open) = self.find("", *seq)?.filter(|open| open.ack_wait == 0) {
                self.finish("", &open)?;
            }
        }
        Ok(())
    }

    /// Marks an event as received by the client. It still needs an acknowledgement.
    fn taken(&mut self, member: &str, seq: u64) -> Result<()> {
        self.held(member)?.open.iter_mut().for_each(|open| open.taken |= open.seq == seq);
        Ok(())
    }

    /// Delivers events that the group has already read but that no consumer holds, oldest first. Returns how many were
    /// examined.
    fn deliver_free(&mut self, member: &str, ack_wait: u32, given: &mut Delivery) -> Result<usize> {
        let free = if given.is_full() { vec![] } else { self.unheld(FREE_MAX)? };
        let count = free.len();
        for open in free {
            if given.is_full() {
                break;
            }
            if self.is_key_blocked(member, &open.key, ack_wait)? {
                continue;
            }
            self.release("", &open)?;
            match read_event(self.tx, &self.group, open.seq)? {
                Some(event) => {
                    given.add(&open, to_response(self.tx, &self.topic, event, std::mem::take(&mut self.progress.gap))?);
                    self.give(member, ack_wait, open)?;
                }
                None => self.progress.gap = true,
            }
        }
        Ok(count)
    }

    /// Delivers events that the group has not read yet. It stops once `capacity` events have been held back because
    /// their key is in use.
    fn deliver_new(&mut self, member: &str, ack_wait: u32, given: &mut Delivery, mut capacity: usize) -> Result<()> {
        if self.progress.next < self.log.first {
            self.progress.gap |= self.progress.next > 0;
            self.progress.next = self.log.first;
        }
        while !given.is_full() && capacity > 0 && self.progress.next < self.log.next {
            let Some((open, event)) = self.read_next()? else { continue };
            if self.is_key_blocked(member, &open.key, ack_wait)? {
                self.store_free(open)?;
                capacity -= 1;
                continue;
            }
            given.add(&open, to_response(self.tx, &self.topic, event, std::mem::take(&mut self.progress.gap))?);
            self.give(member, ack_wait, open)?;
        }
        Ok(())
    }
}

pub fn leave(tx: &mut Tx, req: LeaveRequest) -> Result<LeaveResponse> {
    let name = lease_timer(&req.group, &req.member);
    let is_member = tx.fired().is_some() || tx.timer(&name)?.is_some();
    tx.cancel_timer(&name)?;
    offers::unregister(tx, &req.group, &req.member)?;
    let Some(mut work) = GroupTx::on(tx, &req.topic, &req.group)? else { return Ok(LeaveResponse {}) };
    work.progress.members = work.progress.members.saturating_sub(is_member.into());
    super::retention::keep_group(work.tx, &req.group)?;
    work.done_late(&req.done)?;
    for open in work.held(&req.member)?.open.clone() {
        match (req.done.contains(&open.seq), open.ack_wait > 0) {
            (true, false) => work.finish(&req.member, &open)?,
            (true, true) => work.taken(&req.member, open.seq)?,
            // The client has the event and may still acknowledge it.
            (false, true) if open.taken => {}
            (false, _) => work.free(&req.member, open)?,
        }
    }
    if work.held(&req.member)?.open.is_empty() {
        work.tx.cancel_timer(&deadline_timer(&req.group, &req.member))?;
    }
    work.end()?;
    Ok(LeaveResponse {})
}

/// Calls `act` with each of the events `ids` that still awaits an acknowledgement, and with the consumer that holds it.
/// Returns how often `act` returned `true`.
fn settle(
    tx: &mut Tx,
    topic: &str,
    group: &str,
    ids: &[String],
    act: impl Fn(&mut GroupTx, &str, Open) -> Result<bool>,
) -> Result<i32> {
    if group.is_empty() {
        return Err(NO_GROUP.because("group is blank: only a group's events can be acknowledged"));
    }
    let ids = ids.iter().map(|id| id_of(id)).collect::<Result<Vec<u128>>>()?;
    let Some(mut work) = GroupTx::on(tx, topic, group)? else { return Ok(0) };
    let mut events = 0;
    for id in ids {
        let Some((member, seq)) = work.tx.get_at(&AWAITED, &(group.to_string(), id))? else { continue };
        let Some(open) = work.find(&member, seq)? else { continue };
        events += i32::from(act(&mut work, &member, open)?);
    }
    work.end()?;
    Ok(events)
}

pub fn ack(tx: &mut Tx, req: AckRequest) -> Result<AckResponse> {
    let finish = |work: &mut GroupTx, member: &str, open: Open| work.finish(member, &open).map(|()| true);
    Ok(AckResponse { events: settle(tx, &req.topic, &req.group, &req.ids, finish)? })
}

pub fn nack(tx: &mut Tx, req: NackRequest) -> Result<NackResponse> {
    let next = match (req.give_up, req.delay_ms) {
        (true, Some(_)) => return Err(BAD_DELAY.because("delay_ms and give_up: give only one of them")),
        (true, None) => NextAttempt::Never,
        (false, Some(ms)) => NextAttempt::After(Duration::from_millis(ms.unsigned_abs().into())),
        (false, None) => NextAttempt::BackOff,
    };
    let reject = |work: &mut GroupTx, member: &str, open: Open| {
        let is_other_attempt = req.attempt != 0 && req.attempt.unsigned_abs() != open.attempt();
        if member.is_empty() || member == NOBODY || is_other_attempt {
            return Ok(false);
        }
        work.failed(member, open, Failure { reason: FailureReason::Rejected, detail: &req.reason, next })?;
        Ok(true)
    };
    Ok(NackResponse { events: settle(tx, &req.topic, &req.group, &req.ids, reject)? })
}

pub fn extend(tx: &mut Tx, req: ExtendRequest) -> Result<ExtendResponse> {
    let extend = |work: &mut GroupTx, member: &str, open: Open| {
        let is_other_attempt = req.attempt != 0 && req.attempt.unsigned_abs() != open.attempt();
        if member.is_empty() || member == NOBODY || is_other_attempt {
            return Ok(false);
        }
        let seconds = if req.ack_wait > 0 { req.ack_wait as u32 } else { open.ack_wait };
        let until = work.tx.now().plus(Duration::from_secs(seconds.into()));
        let held = work.held(member)?;
        held.late = held.late.max(Some(until));
        // The deadline is recomputed from `ack_wait` when an older event is finished, so raise `ack_wait` too.
        for own in held.open.iter_mut().filter(|own| own.seq == open.seq) {
            own.ack_wait = own.ack_wait.max(seconds);
        }
        Ok(true)
    };
    Ok(ExtendResponse { events: settle(tx, &req.topic, &req.group, &req.ids, extend)? })
}

/// Fails the consumer's oldest event if its deadline has passed. Its later events are freed without counting a failure.
pub fn late(tx: &mut Tx, req: LateRequest) -> Result<LeaveResponse> {
    let Some(mut work) = GroupTx::on(tx, &req.topic, &req.group)? else { return Ok(LeaveResponse {}) };
    let now = work.tx.now();
    let held = work.held(&req.member)?;
    let mut all = if held.late.is_some_and(|late| late <= now) { held.open.clone() } else { vec![] };
    let failures = match all.first() {
        // An event that was assigned as it was published (an offer) may never have reached the consumer. Unless the
        // consumer has confirmed it, the timeout does not count as a failed attempt.
        Some(oldest) => usize::from(offers::unregister(work.tx, &req.group, &req.member)? != Some(oldest.seq)),
        None => 0,
    };
    let later = all.split_off(failures);
    for open in later.into_iter().rev() {
        // The consumer may have begun these events too.
        work.protect(&open, &req.group)?;
        work.free(&req.member, open)?;
    }
    for oldest in all {
        let (reason, next) = (FailureReason::TimedOut, NextAttempt::BackOff);
        let detail = format!("it was not acknowledged within {} s", oldest.ack_wait);
        work.failed(&req.member, oldest, Failure { reason, detail: &detail, next })?;
    }
    work.end()?;
    Ok(LeaveResponse {})
}
