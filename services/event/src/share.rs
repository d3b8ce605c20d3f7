//! The commands of consumer groups: joining, fetching events, acknowledging and leaving.
//!
//! The terms *open*, *held*, *free* and *taken* are defined in [`groups`](super::groups).

use super::api::*;
use super::groups::{AWAITED, GIVEN_MAX, GROUPS, GroupTx, HELD, Open, deadline_timer, lease_timer};
use super::log::{EVENTS, Event, REPLY_BYTES, TOPIC, id_of, start, to_response};
use sdk::prelude::*;

/// The most free events, which are waiting for their key or were rejected. Past that, the group reads no new events.
const FREE_MAX: usize = 1000;

pub fn state(view: &View, req: StateRequest) -> Result<StateResponse> {
    let freed = view.get_at(&GROUPS, &req.group)?.map_or(0, |progress| progress.freed);
    let next = if req.full { 0 } else { view.get_or_default(&TOPIC)?.next };
    Ok(StateResponse { next, freed })
}

/// The first consumer sets the group's starting position.
pub fn join(tx: &mut Tx, req: JoinRequest) -> Result<StateResponse> {
    let is_new = tx.get_at(&GROUPS, &req.group)?.is_none();
    let start = if is_new || req.reset { Some(start(tx, req.offset, &req.after)?) } else { None };
    let mut work = GroupTx::on_any(tx, &req.topic, &req.group)?;
    if let Some(before) = start {
        // Every open event is either read again or no longer wanted, whoever holds it.
        for ((_, member), held) in work.tx.scan(&HELD).only(&req.group).take(usize::MAX)? {
            held.open.iter().try_for_each(|open| work.release(&member, open))?;
        }
        work.unheld(usize::MAX)?.iter().try_for_each(|open| work.release("", open))?;
        // 0 means that the topic does not exist yet, so no event was missed.
        work.progress.next = if before == 0 { 0 } else { before + 1 };
        work.progress.freed += 1;
    }
    work.renew(&req.member)?;
    work.end()
}

/// Finishes the events that the consumer reports as taken, frees those that never reached it, and gives it more.
pub fn next(tx: &mut Tx, req: NextRequest) -> Result<NextResponse> {
    let NextRequest { topic, group, member, done, held, want, ack_wait } = req;
    let mut work = GroupTx::on_any(tx, &topic, &group)?;
    work.renew(&member)?;
    work.done_late(&done)?;
    let mut waiting = 0;
    for open in work.held(&member)?.open.clone() {
        match (done.contains(&open.seq), open.ack_wait > 0) {
            (true, false) => work.release(&member, &open)?,
            (true, true) => {
                work.taken(&member, open.seq)?;
                waiting += 1;
            }
            (false, _) if open.taken || held.contains(&open.seq) => waiting += 1,
            (false, _) => work.free(&member, open)?,
        }
    }
    let want = (want as usize).min(GIVEN_MAX.saturating_sub(waiting));
    let mut given = Delivery { want, bytes: 0, events: vec![], seqs: vec![] };
    let free = work.deliver_free(&member, ack_wait, &mut given)?;
    if free < FREE_MAX {
        work.deliver_new(&member, ack_wait, &mut given, FREE_MAX - free)?;
    }
    let (more, full) = (given.is_full() && given.events.len() < want, waiting + given.events.len() >= GIVEN_MAX);
    let state = work.end()?;
    Ok(NextResponse { events: given.events, seqs: given.seqs, state, more, full })
}

/// The events for a consumer in one reply.
struct Delivery {
    want: usize,
    bytes: usize,
    events: Vec<ConsumeResponse>,
    seqs: Vec<u64>,
}

impl Delivery {
    fn is_full(&self) -> bool {
        self.events.len() >= self.want || self.bytes >= REPLY_BYTES / 2
    }

    fn add(&mut self, topic: &str, seq: u64, event: Event, gap: bool) {
        self.bytes += serde_json::to_string(&event.message.0).map_or(0, |text| text.len());
        self.events.push(to_response(topic, event, gap));
        self.seqs.push(seq);
    }
}

impl GroupTx<'_, '_> {
    /// Finishes free events that a consumer had taken after all, although its lease expired.
    fn done_late(&mut self, done: &[u64]) -> Result<()> {
        for seq in done {
            if let Some(open) = self.find("", *seq)?.filter(|open| open.ack_wait == 0) {
                self.release("", &open)?;
            }
        }
        Ok(())
    }

    /// Marks an event as taken. It still needs an acknowledgement.
    fn taken(&mut self, member: &str, seq: u64) -> Result<()> {
        self.held(member)?.open.iter_mut().for_each(|open| open.taken |= open.seq == seq);
        Ok(())
    }

    /// Delivers free events, oldest first, and returns how many were examined.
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
            match self.tx.get_at(&EVENTS, &open.seq)? {
                Some(event) => {
                    given.add(&self.topic, open.seq, event, std::mem::take(&mut self.progress.gap));
                    self.give(member, ack_wait, open)?;
                }
                None => self.progress.gap = true,
            }
        }
        Ok(count)
    }

    /// Delivers events that the group has not read. It stops when `capacity` of them have had to wait for their key.
    fn deliver_new(&mut self, member: &str, ack_wait: u32, given: &mut Delivery, mut capacity: usize) -> Result<()> {
        if self.progress.next < self.log.first {
            self.progress.gap |= self.progress.next > 0;
            self.progress.next = self.log.first;
        }
        while !given.is_full() && capacity > 0 && self.progress.next < self.log.next {
            let seq = self.progress.next;
            self.progress.next += 1;
            let Some(event) = self.tx.get_at(&EVENTS, &seq)? else { continue };
            let open = Open { seq, id: event.id, key: event.key.clone(), tries: 0, ack_wait: 0, taken: false };
            if self.is_key_blocked(member, &open.key, ack_wait)? {
                self.store_free(open)?;
                capacity -= 1;
                continue;
            }
            self.give(member, ack_wait, open)?;
            given.add(&self.topic, seq, event, std::mem::take(&mut self.progress.gap));
        }
        Ok(())
    }
}

pub fn leave(tx: &mut Tx, req: LeaveRequest) -> Result<LeaveResponse> {
    let name = lease_timer(&req.group, &req.member);
    let is_member = tx.fired().is_some() || tx.timer(&name)?.is_some();
    tx.cancel_timer(&name)?;
    let Some(mut work) = GroupTx::on(tx, &req.topic, &req.group)? else { return Ok(LeaveResponse {}) };
    work.progress.members = work.progress.members.saturating_sub(is_member.into());
    work.done_late(&req.done)?;
    for open in work.held(&req.member)?.open.clone() {
        match (req.done.contains(&open.seq), open.ack_wait > 0) {
            (true, false) => work.release(&req.member, &open)?,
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

/// Acknowledges or rejects events, and returns how many of them were open.
fn settle(tx: &mut Tx, topic: &str, group: &str, ids: &[String], is_done: bool) -> Result<i32> {
    if group.is_empty() {
        return Err(NO_GROUP.because("group is blank: only a group's events wait for a word"));
    }
    let ids = ids.iter().map(|id| id_of(id)).collect::<Result<Vec<u128>>>()?;
    let Some(mut work) = GroupTx::on(tx, topic, group)? else { return Ok(0) };
    let mut events = 0;
    for id in ids {
        let Some((member, seq)) = work.tx.get_at(&AWAITED, &(group.to_string(), id))? else { continue };
        let Some(open) = work.find(&member, seq)? else { continue };
        match is_done {
            true => work.release(&member, &open)?,
            false if member.is_empty() => continue,
            false => work.failed(&member, open)?,
        }
        events += 1;
    }
    work.end()?;
    Ok(events)
}

pub fn ack(tx: &mut Tx, req: AckRequest) -> Result<AckResponse> {
    Ok(AckResponse { events: settle(tx, &req.topic, &req.group, &req.ids, true)? })
}

pub fn nack(tx: &mut Tx, req: NackRequest) -> Result<NackResponse> {
    Ok(NackResponse { events: settle(tx, &req.topic, &req.group, &req.ids, false)? })
}

/// Fails the consumer's oldest event if its deadline has passed. Its later events are freed without counting a failure.
pub fn late(tx: &mut Tx, req: LateRequest) -> Result<LeaveResponse> {
    let Some(mut work) = GroupTx::on(tx, &req.topic, &req.group)? else { return Ok(LeaveResponse {}) };
    let now = work.tx.now();
    let held = work.held(&req.member)?;
    let mut all = if held.late.is_some_and(|late| late <= now) { held.open.clone() } else { vec![] };
    let later = all.split_off(all.len().min(1));
    for open in later.into_iter().rev() {
        work.free(&req.member, open)?;
    }
    for oldest in all {
        work.failed(&req.member, oldest)?;
    }
    work.end()?;
    Ok(LeaveResponse {})
}

/// Deletes the groups that have no consumers and no open events. Returns whether no group remains.
pub fn drop_idle(tx: &mut Tx) -> Result<bool> {
    let mut others = false;
    for (name, progress) in tx.scan(&GROUPS).take(usize::MAX)? {
        match progress.members == 0 && progress.free + progress.given == 0 {
            true => tx.delete_at(&GROUPS, &name)?,
            false => others = true,
        }
    }
    Ok(!others)
}

pub fn groups(view: &View, _: GroupsRequest) -> Result<GroupsResponse> {
    let log = view.get_or_default(&TOPIC)?;
    let mut groups = vec![];
    for (name, progress) in view.scan(&GROUPS).take(1000)? {
        let lag = log.next.saturating_sub(progress.next.max(log.first)) + progress.free + progress.given;
        groups.push(Group { name, consumers: progress.members as i32, lag: lag as i64, given: progress.given as i64 });
    }
    Ok(GroupsResponse { groups })
}
