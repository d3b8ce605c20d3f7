//! Dead letters for events that a group has not finished trying: they are about to expire, or their trigger was removed.
//!
//! They get no message in `TOPIC.dead`. A whole topic can expire at once, so their size is limited. The events beyond
//! the limit are *lost*, and are only counted.

use super::groups::{FREE, GroupTx, HELD, Open};
use super::log::{EVENT_BYTES, EVENTS, Event, KEPT_FOR, TRIMMED_EVERY, event_bytes};
use super::names;
use super::retry::{COPIES, DEAD_KEPT_FOR, LAST_ERRORS, read_event};
use crate::api::*;
use sdk::prelude::*;
use sdk::survey::Tally;
use service_support_common::test_limits::Limit;

/// The size limit of one group's dead letters of this kind.
pub const BYTES_MAX: Limit<u64> = Limit { normal: 128 << 20, in_tests: 2 << 20 };
/// The least size with which a letter counts, because it also needs several small rows and a timer.
const LETTER_BYTES_MIN: u64 = 1024;
/// The most events that one command turns into dead letters, or back.
pub const BATCH_EVENTS: usize = DEAD_LETTER_BATCH_MAX;

/// These dead letters, by group and sequence number.
pub static UNHANDLED: Table<(String, u64), Unhandled> = Table::new("unhandled");
/// Their total size, by group.
pub static UNHANDLED_BYTES: Table<String, u64> = Table::new("unhandled_bytes");
/// While a topic is trimmed in several commands, the last free event of each group whose copy was found to last.
pub static EXAMINED: Table<String, u64> = Table::new("examined");
/// The number of each group's lost events, and the time of the last loss.
pub static LOST: Table<String, Tally> = Table::new("lost").expiring();

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Unhandled {
    pub cause: Cause,
    bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    Expired,
    Abandoned,
}

/// The bytes of the events that one command has copied. The command leaves the rest to the next one.
#[derive(Default)]
pub struct Budget(u64);

impl Budget {
    /// Counts an event, and returns its size.
    pub fn spend(&mut self, event: &Event) -> u64 {
        let bytes = event_bytes(&event.message, &event.key).max(LETTER_BYTES_MIN);
        self.0 += bytes;
        bytes
    }

    /// Counts an event that was not copied.
    fn spend_least(&mut self) {
        self.0 += LETTER_BYTES_MIN;
    }

    pub fn is_spent(&self) -> bool {
        self.0 >= BATCH_EVENTS as u64 * LETTER_BYTES_MIN
    }
}

/// Why a command has stopped making dead letters.
#[derive(Clone, Copy, PartialEq)]
pub enum Stop {
    Done,
    BudgetSpent,
    /// The next unread event would exceed the size limit.
    Full,
}

impl GroupTx<'_, '_> {
    /// Saves the events before `end`, which are about to expire. Returns `false` if the budget did not suffice.
    pub fn save_expiring(&mut self, end: u64, bytes_max: u64, budget: &mut Budget) -> Result<bool> {
        if !self.copy_held(end, budget)? {
            return Ok(false);
        }
        let from = self.tx.get_at(&EXAMINED, &self.group)?.map_or(0, |last| last + 1);
        for open in self.free_batch(from, end)? {
            if budget.is_spent() {
                return Ok(false);
            }
            if self.has_lasting_copy(open.seq)? || self.is_renewing_copy(open.seq)? {
                budget.spend_least();
                self.tx.put_at(&EXAMINED, &self.group, &open.seq)?;
            } else {
                self.save_free(open, Cause::Expired, bytes_max, budget)?;
            }
        }
        let stop = self.save_unread(end, Cause::Expired, bytes_max, budget)?;
        if stop == Stop::Full {
            self.lose_unread(end)?;
        }
        Ok(stop != Stop::BudgetSpent)
    }

    /// Saves a batch of the events before `end`, whose trigger has been removed.
    pub fn save_abandoned(&mut self, end: u64) -> Result<Stop> {
        let mut budget = Budget::default();
        for open in self.free_batch(0, end)? {
            if budget.is_spent() {
                return Ok(Stop::BudgetSpent);
            }
            // The group has read past these events, so they cannot stay in the topic until there is room.
            self.save_free(open, Cause::Abandoned, u64::MAX, &mut budget)?;
        }
        self.save_unread(end, Cause::Abandoned, BYTES_MAX.get(), &mut budget)
    }

    /// Saves a delayed event that has become due after the removal of its trigger.
    pub fn save_delayed(&mut self, seq: u64) -> Result<()> {
        let Some(event) = self.tx.get_at(&EVENTS, &seq)? else { return self.count_lost(1) };
        let open = Open::new(seq, &event);
        let is_saved = self.save(open, &event, Cause::Abandoned, BYTES_MAX.get(), &mut Budget::default())?;
        // The position cannot pass other unread events, which a consumer that resumes must get.
        if is_saved && self.progress.next.max(self.log.first) == seq {
            self.progress.next = seq + 1;
        }
        self.count_lost(u64::from(!is_saved))
    }

    /// Returns the first free events in `from..end`: one more than a budget can cover, which shows whether any remain.
    fn free_batch(&self, from: u64, end: u64) -> Result<Vec<Open>> {
        if self.progress.free == 0 || from >= end {
            return Ok(vec![]);
        }
        let range = self.tx.scan(&FREE).from(&(self.group.clone(), from)).before(&(self.group.clone(), end));
        let found = range.take((self.progress.free as usize).min(BATCH_EVENTS + 1))?;
        Ok(found.into_iter().map(|(_, open)| open).collect())
    }

    fn save_free(&mut self, open: Open, cause: Cause, bytes_max: u64, budget: &mut Budget) -> Result<()> {
        let seq = open.seq;
        self.release("", &open)?;
        if let Some(event) = read_event(self.tx, &self.group, seq)?
            && self.save(open, &event, cause, bytes_max, budget)?
        {
            return Ok(());
        }
        budget.spend_least();
        self.drop_copy(seq)?;
        self.count_lost(1)
    }

    fn save_unread(&mut self, end: u64, cause: Cause, bytes_max: u64, budget: &mut Budget) -> Result<Stop> {
        while self.progress.next.max(self.log.first) < end.min(self.log.next) {
            if budget.is_spent() {
                return Ok(Stop::BudgetSpent);
            }
            let Some((open, event)) = self.read_next()? else { continue };
            if names::is_for_others(&self.group, &event) {
                budget.spend(&event);
            } else if !self.save(open, &event, cause, bytes_max, budget)? {
                self.progress.next -= 1;
                return Ok(Stop::Full);
            }
        }
        Ok(Stop::Done)
    }

    /// Gives up the events before `end` that a [`Stop::Full`] has left.
    pub fn lose_unread(&mut self, end: u64) -> Result<()> {
        let events = end.min(self.log.next) - self.progress.next;
        self.progress.next += events;
        self.count_lost(events)
    }

    /// Copies the held events before `end`, whose attempts may yet fail. Returns `false` if the budget did not suffice.
    fn copy_held(&mut self, end: u64, budget: &mut Budget) -> Result<bool> {
        let held =
            if self.progress.given > 0 { self.tx.scan(&HELD).only(&self.group).take(usize::MAX)? } else { vec![] };
        for open in held.into_iter().flat_map(|(_, held)| held.open).filter(|open| open.seq < end) {
            if !self.has_lasting_copy(open.seq)?
                && let Some(event) = read_event(self.tx, &self.group, open.seq)?
            {
                if budget.is_spent() {
                    return Ok(false);
                }
                budget.spend(&event);
                self.store_copy(open.seq, &event)?;
            }
        }
        Ok(true)
    }

    /// Returns whether the group's copy of an event lasts until the topic is trimmed again. That can take two periods
    /// of retention, because the first event of an empty topic restarts the timer.
    fn has_lasting_copy(&self, seq: u64) -> Result<bool> {
        let needed = self.tx.retention_time()?.plus(2 * (KEPT_FOR + TRIMMED_EVERY));
        Ok(self.tx.due_at(&COPIES, &(self.group.clone(), seq))?.is_some_and(|until| until > needed))
    }

    /// Advances the group past its first unread event, and returns that event.
    pub fn read_next(&mut self) -> Result<Option<(Open, Event)>> {
        let seq = self.progress.next.max(self.log.first);
        if seq >= self.log.next {
            return Ok(None);
        }
        self.progress.next = seq + 1;
        // After a reset, the group may read an event that is already a dead letter. Remove that dead letter, because
        // the event is delivered again.
        self.take_dead_letter(seq)?;
        Ok(self.tx.get_at(&EVENTS, &seq)?.map(|event| (Open::new(seq, &event), event)))
    }

    /// Makes a dead letter, or returns `false` if there is no room for it.
    fn save(&mut self, open: Open, event: &Event, cause: Cause, bytes_max: u64, budget: &mut Budget) -> Result<bool> {
        let bytes = budget.spend(event);
        let total = self.tx.get_at(&UNHANDLED_BYTES, &self.group)?.unwrap_or_default() + bytes;
        if total > bytes_max {
            return Ok(false);
        }
        self.progress.gap |= cause == Cause::Expired;
        self.store_copy(open.seq, event)?;
        self.renew_protection(open.seq)?;
        self.tx.put_at(&UNHANDLED, &(self.group.clone(), open.seq), &Unhandled { cause, bytes })?;
        self.tx.put_at(&UNHANDLED_BYTES, &self.group, &total)?;
        let what = match cause {
            Cause::Expired => "it expired before the group had handled it",
            Cause::Abandoned => "its trigger was removed before it had handled it",
        };
        let error = self.tx.get_at(&LAST_ERRORS, &(self.group.clone(), open.seq))?;
        let detail = error.map_or(what.into(), |error| format!("{what}. Its last error: {error}"));
        self.store_dead_letter(open, FailureReason::TimedOut, &detail).map(|()| true)
    }

    /// Gives back the room of a dead letter that is being removed.
    pub fn forget_unhandled(&mut self, seq: u64) -> Result<()> {
        let key = (self.group.clone(), seq);
        let Some(letter) = self.tx.get_at(&UNHANDLED, &key)? else { return Ok(()) };
        self.tx.delete_at(&UNHANDLED, &key)?;
        match self.tx.get_at(&UNHANDLED_BYTES, &self.group)?.unwrap_or_default().saturating_sub(letter.bytes) {
            0 => self.tx.delete_at(&UNHANDLED_BYTES, &self.group),
            total => self.tx.put_at(&UNHANDLED_BYTES, &self.group, &total),
        }
    }

    /// Counts the events that the topic has deleted before the group read them.
    pub fn skip_deleted(&mut self) -> Result<()> {
        // A position from before the topic's creation is far below its first event. The count is then an upper bound.
        let deleted = self.log.first.saturating_sub(self.progress.next).min(self.log.gone_bytes / EVENT_BYTES);
        self.progress.next = self.progress.next.max(self.log.first);
        self.count_lost(deleted)
    }

    pub fn count_lost(&mut self, events: u64) -> Result<()> {
        if events == 0 {
            return Ok(());
        }
        self.progress.gap = true;
        let (count, time) = (self.tx.get_at(&LOST, &self.group)?.unwrap_or_default().count + events, self.tx.now());
        self.tx.put_at_until(&LOST, &self.group, &Tally { count, time }, time.plus(DEAD_KEPT_FOR))
    }
}
