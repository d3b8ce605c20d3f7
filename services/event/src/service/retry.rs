//! What happens after a failed attempt.
//!
//! The event is *waiting* until its back-off has passed, and a timer then frees it. Meanwhile it blocks its key, so
//! that later events with that key do not overtake it, and a late `Ack` still finishes it. After its last attempt it
//! becomes a [dead letter](super::dead).
//!
//! The group also keeps a copy of the event, because retries and dead letters can outlast the topic's retention.

use super::groups::{GroupTx, NOBODY, Open, WAITING, Waiting};
use super::log::{EVENTS, Event};
use super::{lines, names};
use crate::api::*;
use sdk::prelude::*;
use std::time::Duration;

const DAY_SECS: u64 = 86_400;
/// How long the copy of a failed event is needed: the retention of a dead letter, plus a week after its replay.
const COPY_NEEDED: Duration = Duration::from_secs(DEAD_KEPT_FOR.as_secs() + 7 * DAY_SECS);
/// A copy lasts a little longer than needed, so that further failures rarely have to write it again.
const COPY_KEPT: Duration = Duration::from_secs(COPY_NEEDED.as_secs() + DAY_SECS);

/// The copies of events that have failed, by group and sequence number.
pub static COPIES: Table<(String, u64), Event> = Table::new("copies").large().expiring_with_grace();

/// The group that first received an event, if the event was replayed to another trigger.
pub static ORIGINS: Table<(String, u64), String> = Table::new("origins");
/// The last error of each event that a trigger has not finished.
pub static LAST_ERRORS: Table<(String, u64), String> = Table::new("last_errors");

/// How long a dead letter is kept.
pub const DEAD_KEPT_FOR: Duration = Duration::from_secs(30 * 86_400);

/// A failed attempt.
pub struct Failure<'a> {
    pub reason: FailureReason,
    pub detail: &'a str,
    pub next: NextAttempt,
}

/// When the next attempt follows, if the event has one left.
#[derive(Clone, Copy)]
pub enum NextAttempt {
    BackOff,
    /// The next attempt follows after the back-off or this delay, whichever is longer.
    NotWithin(Duration),
    /// The next attempt follows after this delay, which replaces the back-off.
    After(Duration),
    Never,
}

impl GroupTx<'_, '_> {
    /// Counts a failed attempt of an event that `member` holds, and schedules the next one or gives up.
    pub fn failed(&mut self, member: &str, mut open: Open, failure: Failure) -> Result<()> {
        open.tries += 1;
        self.keep_copy(open.seq)?;
        let origin = origin_of(self.tx, &self.group, open.seq)?;
        self.protect(&open, &origin)?;
        let policy = self.queue.policy();
        // If the attempt timed out, the time spent waiting for its acknowledgement counts towards the back-off.
        let waited = if failure.reason == FailureReason::TimedOut { open.ack_wait } else { 0 };
        let factor = if names::is_trigger(&self.group) { 4 } else { 2 };
        let back_off = policy.backoff(factor).after(open.tries).saturating_sub(Duration::from_secs(waited.into()));
        let delay = match failure.next {
            NextAttempt::BackOff => Some(back_off),
            NextAttempt::NotWithin(time) => Some(back_off.max(time)),
            NextAttempt::After(time) => Some(time),
            NextAttempt::Never => None,
        };
        match delay.filter(|_| open.tries < policy.max_attempts) {
            Some(Duration::ZERO) => self.free(member, open),
            Some(delay) => self.wait(member, open, delay),
            None => self.give_up(member, open, &failure),
        }
    }

    fn wait(&mut self, member: &str, open: Open, delay: Duration) -> Result<()> {
        self.release(member, &open)?;
        self.assign(NOBODY, &open)?;
        self.queue.waiting += 1;
        lines::enter(self.tx, &self.group, &open.key, open.seq, false)?;
        let (topic, group, seq, due) = (self.topic.clone(), self.group.clone(), open.seq, self.tx.now().plus(delay));
        self.tx.put_at(&WAITING, &(group.clone(), seq), &Waiting { open, due })?;
        self.tx.set_timer(&retry_timer(&group, seq), due, RetryRequest { topic, group, seq })
    }

    /// Removes the row and the timer of a waiting event.
    pub fn stop_waiting(&mut self, seq: u64) -> Result<()> {
        self.queue.waiting -= 1;
        self.tx.delete_at(&WAITING, &(self.group.clone(), seq))?;
        self.tx.cancel_timer(&retry_timer(&self.group, seq))
    }

    /// Sets a timer, due immediately, that stores a copy of the event. The copy is made in a separate command, because
    /// one command could not write the copies of all events that a `Nack` may name.
    pub fn keep_copy(&mut self, seq: u64) -> Result<()> {
        self.queue.has_failed = true;
        let (topic, group, now) = (self.topic.clone(), self.group.clone(), self.tx.now());
        if self.tx.due_at(&COPIES, &(group.clone(), seq))?.is_some_and(|until| until >= now.plus(COPY_NEEDED)) {
            return Ok(());
        }
        self.tx.set_timer(&keep_timer(&group, seq), now, KeepRequest { topic, group, seq })
    }

    /// Returns whether the event has a copy, which the timer of [`GroupTx::keep_copy`] is about to renew.
    pub fn is_renewing_copy(&self, seq: u64) -> Result<bool> {
        let has_copy = self.tx.due_at(&COPIES, &(self.group.clone(), seq))?.is_some_and(|until| until > self.tx.now());
        Ok(has_copy && self.tx.timer(&keep_timer(&self.group, seq))?.is_some())
    }

    pub fn store_copy(&mut self, seq: u64, event: &Event) -> Result<()> {
        self.queue.has_failed = true;
        self.tx.put_at_until(&COPIES, &(self.group.clone(), seq), event, self.tx.now().plus(COPY_KEPT))
    }

    /// Deletes the copy of an event, if there is one.
    pub fn drop_copy(&mut self, seq: u64) -> Result<()> {
        if !self.queue.has_failed {
            return Ok(());
        }
        self.take_protection(seq)?;
        let (key, timer) = ((self.group.clone(), seq), keep_timer(&self.group, seq));
        if self.tx.timer(&timer)?.is_some() {
            self.tx.cancel_timer(&timer)?;
        }
        for table in [&ORIGINS, &LAST_ERRORS] {
            if names::is_trigger(&self.group) && self.tx.get_at(table, &key)?.is_some() {
                self.tx.delete_at(table, &key)?;
            }
        }
        if self.tx.due_at(&COPIES, &key)?.is_some() {
            self.tx.delete_at(&COPIES, &key)?;
        }
        Ok(())
    }
}

/// Returns an event of the topic, or the group's copy if the topic no longer has the event.
pub fn read_event(rows: &impl Read, group: &str, seq: u64) -> Result<Option<Event>> {
    match rows.get_at(&EVENTS, &seq)? {
        None => rows.get_at(&COPIES, &(group.to_string(), seq)),
        found => Ok(found),
    }
}

/// Returns the group that first received an event of `group`.
pub fn origin_of(rows: &impl Read, group: &str, seq: u64) -> Result<String> {
    Ok(rows.get_at(&ORIGINS, &(group.to_string(), seq))?.unwrap_or_else(|| group.into()))
}

pub fn retry(tx: &mut Tx, req: RetryRequest) -> Result<LeaveResponse> {
    let waiting = tx.get_at(&WAITING, &(req.group.clone(), req.seq))?;
    if let (Some(waiting), Some(mut work)) = (waiting, GroupTx::on(tx, &req.topic, &req.group)?) {
        work.free(NOBODY, waiting.open)?;
        work.end()?;
    }
    Ok(LeaveResponse {})
}

pub fn keep(tx: &mut Tx, req: KeepRequest) -> Result<LeaveResponse> {
    if let Some(event) = read_event(tx, &req.group, req.seq)? {
        tx.put_at_until(&COPIES, &(req.group, req.seq), &event, tx.now().plus(COPY_KEPT))?;
    }
    Ok(LeaveResponse {})
}

fn retry_timer(group: &str, seq: u64) -> String {
    format!("retry/{seq}/{group}")
}

fn keep_timer(group: &str, seq: u64) -> String {
    format!("keep/{seq}/{group}")
}

/// Returns the name of the topic that receives the messages of dead letters, unless it would be too long.
pub fn dead_topic_of(topic: &str) -> Option<String> {
    Some(format!("{topic}.dead")).filter(|name| name.len() <= 256)
}
