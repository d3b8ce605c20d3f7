//! What the consumers of a group say, and what becomes of it.

use super::api::*;
use super::groups::{AWAITED, GIVEN_MAX, GROUPS, HELD, Open, Work, clock, lease};
use super::log::{ANSWER_BYTES, EVENTS, Event, TOPIC, id_of, shown, start};
use sdk::prelude::*;

/// Events that wait for another with the same key, or were given back: behind so many no new ones are looked at.
const FREE_MAX: usize = 1000;

pub fn state(view: &View, req: StateRequest) -> Result<StateResponse> {
    let freed = view.get_at(&GROUPS, &req.group)?.map_or(0, |sharing| sharing.freed);
    let next = if req.full { 0 } else { view.get_or_default(&TOPIC)?.next };
    Ok(StateResponse { next, freed })
}

/// The first one sets where the group begins.
pub fn join(tx: &mut Tx, req: JoinRequest) -> Result<StateResponse> {
    let is_new = tx.get_at(&GROUPS, &req.group)?.is_none();
    let start = if is_new || req.reset { Some(start(tx, req.offset, &req.after)?) } else { None };
    let mut work = Work::on_any(tx, &req.topic, &req.group)?;
    if let Some(before) = start {
        // What was open has its turn again, or is wanted no more, whoever has it.
        for ((_, member), held) in work.tx.scan(&HELD).only(&req.group).take(usize::MAX)? {
            held.open.iter().try_for_each(|open| work.take_back(&member, open))?;
        }
        work.unheld(usize::MAX)?.iter().try_for_each(|open| work.take_back("", open))?;
        // 0: there is no topic yet, and nothing of it was missed.
        work.sharing.next = if before == 0 { 0 } else { before + 1 };
        work.sharing.freed += 1;
    }
    work.renew(&req.member)?;
    work.end()
}

/// What it says it has done is done, what it does not speak of never reached it, and it gets others.
pub fn next(tx: &mut Tx, req: NextRequest) -> Result<NextResponse> {
    let NextRequest { topic, group, member, done, held, want, ack_wait } = req;
    let mut work = Work::on_any(tx, &topic, &group)?;
    work.renew(&member)?;
    work.done_late(&done)?;
    let mut waiting = 0;
    for open in work.held(&member)?.open.clone() {
        match (done.contains(&open.seq), open.ack_wait > 0) {
            (true, false) => work.take_back(&member, &open)?,
            (true, true) => {
                work.taken(&member, open.seq)?;
                waiting += 1;
            }
            (false, _) if open.taken || held.contains(&open.seq) => waiting += 1,
            (false, _) => work.free(&member, open)?,
        }
    }
    let want = (want as usize).min(GIVEN_MAX.saturating_sub(waiting));
    let mut given = Given { want, bytes: 0, events: vec![], seqs: vec![] };
    let free = work.free_ones(&member, ack_wait, &mut given)?;
    if free < FREE_MAX {
        work.new_ones(&member, ack_wait, &mut given, FREE_MAX - free)?;
    }
    let (more, full) = (given.is_full() && given.events.len() < want, waiting + given.events.len() >= GIVEN_MAX);
    let state = work.end()?;
    Ok(NextResponse { events: given.events, seqs: given.seqs, state, more, full })
}

/// What a consumer gets in one answer.
struct Given {
    want: usize,
    bytes: usize,
    events: Vec<ConsumeResponse>,
    seqs: Vec<u64>,
}

impl Given {
    fn is_full(&self) -> bool {
        self.events.len() >= self.want || self.bytes >= ANSWER_BYTES / 2
    }

    fn add(&mut self, topic: &str, seq: u64, event: Event, gap: bool) {
        self.bytes += serde_json::to_string(&event.message.0).map_or(0, |text| text.len());
        self.events.push(shown(topic, event, gap));
        self.seqs.push(seq);
    }
}

impl Work<'_, '_> {
    /// Some consumer was taken for lost, and had done these all the same; nobody has got them since.
    fn done_late(&mut self, done: &[u64]) -> Result<()> {
        for seq in done {
            if let Some(open) = self.find("", *seq)?.filter(|open| open.ack_wait == 0) {
                self.take_back("", &open)?;
            }
        }
        Ok(())
    }

    /// The reader of its consumer has it; it waits for a word.
    fn taken(&mut self, member: &str, seq: u64) -> Result<()> {
        self.held(member)?.open.iter_mut().for_each(|open| open.taken |= open.seq == seq);
        Ok(())
    }

    /// Gives what is free, the oldest first; how many were looked at.
    fn free_ones(&mut self, member: &str, ack_wait: u32, given: &mut Given) -> Result<usize> {
        let free = if given.is_full() { vec![] } else { self.unheld(FREE_MAX)? };
        let count = free.len();
        for open in free {
            if given.is_full() {
                break;
            }
            if self.is_held_back(member, &open.key, ack_wait)? {
                continue;
            }
            self.take_back("", &open)?;
            match self.tx.get_at(&EVENTS, &open.seq)? {
                Some(event) => {
                    given.add(&self.topic, open.seq, event, std::mem::take(&mut self.sharing.gap));
                    self.give(member, ack_wait, open)?;
                }
                None => self.sharing.gap = true,
            }
        }
        Ok(count)
    }

    /// Looks at events that the group has not seen, up to so many that have to wait.
    fn new_ones(&mut self, member: &str, ack_wait: u32, given: &mut Given, mut room: usize) -> Result<()> {
        if self.sharing.next < self.log.first {
            self.sharing.gap |= self.sharing.next > 0;
            self.sharing.next = self.log.first;
        }
        while !given.is_full() && room > 0 && self.sharing.next < self.log.next {
            let seq = self.sharing.next;
            self.sharing.next += 1;
            let Some(event) = self.tx.get_at(&EVENTS, &seq)? else { continue };
            let open = Open { seq, id: event.id, key: event.key.clone(), tries: 0, ack_wait: 0, taken: false };
            if self.is_held_back(member, &open.key, ack_wait)? {
                self.set_aside(open)?;
                room -= 1;
                continue;
            }
            self.give(member, ack_wait, open)?;
            given.add(&self.topic, seq, event, std::mem::take(&mut self.sharing.gap));
        }
        Ok(())
    }
}

pub fn leave(tx: &mut Tx, req: LeaveRequest) -> Result<LeaveResponse> {
    let name = lease(&req.group, &req.member);
    let is_member = tx.fired().is_some() || tx.timer(&name)?.is_some();
    tx.cancel_timer(&name)?;
    let Some(mut work) = Work::on(tx, &req.topic, &req.group)? else { return Ok(LeaveResponse {}) };
    work.sharing.members = work.sharing.members.saturating_sub(is_member.into());
    work.done_late(&req.done)?;
    for open in work.held(&req.member)?.open.clone() {
        match (req.done.contains(&open.seq), open.ack_wait > 0) {
            (true, false) => work.take_back(&req.member, &open)?,
            (true, true) => work.taken(&req.member, open.seq)?,
            // Whoever has it may still say so.
            (false, true) if open.taken => {}
            (false, _) => work.free(&req.member, open)?,
        }
    }
    if work.held(&req.member)?.open.is_empty() {
        work.tx.cancel_timer(&clock(&req.group, &req.member))?;
    }
    work.end()?;
    Ok(LeaveResponse {})
}

/// How many of the events were open.
fn heard(tx: &mut Tx, topic: &str, group: &str, ids: &[String], is_done: bool) -> Result<i32> {
    if group.is_empty() {
        return Err(NO_GROUP.because("group is blank: only a group's events wait for a word"));
    }
    let ids = ids.iter().map(|id| id_of(id)).collect::<Result<Vec<u128>>>()?;
    let Some(mut work) = Work::on(tx, topic, group)? else { return Ok(0) };
    let mut events = 0;
    for id in ids {
        let Some((member, seq)) = work.tx.get_at(&AWAITED, &(group.to_string(), id))? else { continue };
        let Some(open) = work.find(&member, seq)? else { continue };
        match is_done {
            true => work.take_back(&member, &open)?,
            false if member.is_empty() => continue,
            false => work.failed(&member, open)?,
        }
        events += 1;
    }
    work.end()?;
    Ok(events)
}

pub fn ack(tx: &mut Tx, req: AckRequest) -> Result<AckResponse> {
    Ok(AckResponse { events: heard(tx, &req.topic, &req.group, &req.ids, true)? })
}

pub fn nack(tx: &mut Tx, req: NackRequest) -> Result<NackResponse> {
    Ok(NackResponse { events: heard(tx, &req.topic, &req.group, &req.ids, false)? })
}

/// The consumer's oldest event may have failed. Then those behind it had no turn: they go to others.
pub fn late(tx: &mut Tx, req: LateRequest) -> Result<LeaveResponse> {
    let Some(mut work) = Work::on(tx, &req.topic, &req.group)? else { return Ok(LeaveResponse {}) };
    let now = work.tx.now();
    let held = work.held(&req.member)?;
    let mut all = if held.late.is_some_and(|late| late <= now) { held.open.clone() } else { vec![] };
    let behind = all.split_off(all.len().min(1));
    for open in behind.into_iter().rev() {
        work.free(&req.member, open)?;
    }
    for oldest in all {
        work.failed(&req.member, oldest)?;
    }
    work.end()?;
    Ok(LeaveResponse {})
}

/// Drops groups without consumers that have nothing left to do; whether there are no others.
pub fn drop_idle(tx: &mut Tx) -> Result<bool> {
    let mut others = false;
    for (name, sharing) in tx.scan(&GROUPS).take(usize::MAX)? {
        match sharing.members == 0 && sharing.free + sharing.given == 0 {
            true => tx.delete_at(&GROUPS, &name)?,
            false => others = true,
        }
    }
    Ok(!others)
}

pub fn groups(view: &View, _: GroupsRequest) -> Result<GroupsResponse> {
    let log = view.get_or_default(&TOPIC)?;
    let mut groups = vec![];
    for (name, sharing) in view.scan(&GROUPS).take(1000)? {
        let lag = log.next.saturating_sub(sharing.next.max(log.first)) + sharing.free + sharing.given;
        groups.push(Group { name, consumers: sharing.members as i32, lag: lag as i64, given: sharing.given as i64 });
    }
    Ok(GroupsResponse { groups })
}
