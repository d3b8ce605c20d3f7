//! The stored state of consumer groups. Each event goes to one consumer, and to another if the first is lost before
//! taking it.
//!
//! A group reads the topic in order. An event that it has read but not finished is *open*. An open event is *held* by
//! a consumer, *free* to be delivered again, or [*waiting*](super::retry) for its next attempt. An event is *taken*
//! when the consumer's client has received it. Events with the same key are held by one consumer at a time, so they are
//! processed in order. A consumer that makes no call for [`LEASE`] has left.
//!
//! With manual acknowledgement, the deadline runs only for a consumer's oldest event, and starts for the next one when
//! that is finished. A consumer that holds sixteen events therefore has the full time for each.
//!
//! A successful delivery needs no scan and no timer. That matters because a scan steps over every deleted row in its
//! range until the storage engine has compacted them.

use super::log::{Event, Log, TOPIC};
use super::settings::{QUEUES, Queue};
use super::{lines, names};
use crate::api::*;
use sdk::prelude::*;
use sdk::{Stored, TableKey};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a consumer may make no call before it counts as lost.
pub const LEASE: Duration = Duration::from_secs(15);
/// The most events that one consumer holds at a time.
pub const GIVEN_MAX: usize = 16;
const MEMBERS_MAX: u32 = 1000;

/// The progress of each group.
pub static GROUPS: Table<String, Progress> = Table::new("groups").version(2);
/// The held events, by group and consumer.
pub static HELD: Table<(String, String), Held> = Table::new("held").version(2);
/// The *free* events, by group and sequence number. The group has read these events and can deliver them, but no
/// consumer holds them.
pub static FREE: Table<(String, u64), Open> = Table::new("free");
/// The events that can be acknowledged, by group and id. The value is the id of the consumer that holds the event
/// (empty if there is none), and the event's sequence number.
pub static AWAITED: Table<(String, u128), (String, u64)> = Table::new("awaited");
/// For each group and ordering key, the consumer that holds events with that key, and how many it holds.
pub static KEYS: Table<(String, String), (String, u32)> = Table::new("keys");

/// The placeholder that is used as the consumer id of an event that is waiting for a retry.
pub const NOBODY: &str = "~waiting";

/// The events that are waiting for a retry, by group and sequence number.
pub static WAITING: Table<(String, u64), Waiting> = Table::new("waiting");

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The first event that the group has not read.
    pub next: u64,
    /// A counter that increases whenever events, or capacity for events, become available again.
    pub freed: u64,
    /// The number of the group's rows in [`FREE`].
    pub free: u64,
    /// The number of events in the group's rows in [`HELD`].
    pub given: u64,
    pub members: u32,
    /// Whether events were deleted before their delivery. The next delivered event reports the gap.
    pub gap: bool,
}

/// An event that a group has read but not finished.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub seq: u64,
    pub id: u128,
    pub key: String,
    /// The number of failed deliveries.
    pub tries: u32,
    /// The seconds allowed for an `Ack`. 0 means that the event is finished as soon as the client receives it.
    pub ack_wait: u32,
    /// Whether the consumer's client has received the event.
    pub taken: bool,
}

impl Open {
    /// Returns the state of an event that has not been delivered yet.
    pub fn new(seq: u64, event: &Event) -> Open {
        Open { seq, id: event.id, key: event.key.clone(), tries: 0, ack_wait: 0, taken: false }
    }

    /// Returns the number of the current or next attempt, starting at 1.
    pub fn attempt(&self) -> u32 {
        self.tries + 1
    }
}

/// The events that one consumer holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    /// The events, oldest first.
    pub open: Vec<Open>,
    /// The acknowledgement deadline of the oldest event. The consumer's timer fires then or earlier, and is set again
    /// if it fired early.
    pub late: Option<Time>,
}

/// A change to one group. [`GroupTx::end`] writes the rows that changed.
pub struct GroupTx<'t, 'a> {
    pub tx: &'t mut Tx<'a>,
    pub topic: String,
    pub group: String,
    pub progress: Progress,
    pub log: Log,
    /// The group's retry policy, webhook and failure counts. They have their default values, and no stored row, until
    /// the group is configured or an attempt fails.
    pub queue: Queue,
    /// The stored value of `progress`.
    stored: Option<Progress>,
    /// The stored value of `queue`.
    stored_queue: Queue,
    /// The events held by each consumer that has been loaded: first as they are stored, and then as they are now.
    held: BTreeMap<String, (Held, Held)>,
}

impl<'t, 'a> GroupTx<'t, 'a> {
    /// Returns `None` if the group does not exist.
    pub fn on(tx: &'t mut Tx<'a>, topic: &str, group: &str) -> Result<Option<Self>> {
        Ok(Some(GroupTx::on_any(tx, topic, group)?).filter(GroupTx::exists))
    }

    pub fn exists(&self) -> bool {
        self.stored.is_some()
    }

    /// Like [`Self::on`], but also opens a group that does not exist. Deleting a topic deletes its groups, and their
    /// connected consumers then continue with the first event of the recreated topic.
    pub fn on_any(tx: &'t mut Tx<'a>, topic: &str, group: &str) -> Result<Self> {
        let (log, group) = (tx.get_or_default(&TOPIC)?, group.to_string());
        let stored = tx.get_at(&GROUPS, &group)?;
        let progress = stored.clone().unwrap_or_else(|| Progress { next: log.first, ..Progress::default() });
        let queue = tx.get_at(&QUEUES, &group)?.unwrap_or_default();
        let (topic, stored_queue) = (topic.to_string(), queue.clone());
        Ok(GroupTx { tx, topic, group, progress, log, queue, stored, stored_queue, held: BTreeMap::new() })
    }

    pub fn end(mut self) -> Result<StateResponse> {
        self.dispatch()?;
        if names::is_trigger(&self.group) && self.queue.dead < self.stored_queue.dead {
            self.use_freed_room()?;
        }
        for (member, (stored, mut held)) in std::mem::take(&mut self.held) {
            self.set_deadline(&member, &mut held)?;
            let row_key = (self.group.clone(), member);
            match held {
                held if held == stored => {}
                held if held.open.is_empty() => self.tx.delete_at(&HELD, &row_key)?,
                held => self.tx.put_at(&HELD, &row_key, &held)?,
            }
        }
        if self.stored.as_ref() != Some(&self.progress) {
            self.tx.put_at(&GROUPS, &self.group, &self.progress)?;
        }
        if self.stored_queue != self.queue {
            self.tx.put_at(&QUEUES, &self.group, &self.queue)?;
        }
        Ok(StateResponse { next: self.log.next, freed: self.progress.freed })
    }

    /// Resets the group to continue after the event `before`. All unfinished events are dropped, even those that a
    /// consumer holds, because each will be read again or is now skipped.
    pub fn restart(&mut self, before: u64) {
        if self.progress.free + self.progress.given + self.queue.waiting > 0 {
            self.drop_open();
        }
        // 0 means that the topic does not exist yet, so no event was missed.
        self.progress.next = if before == 0 { 0 } else { before + 1 };
        self.progress.freed += 1;
    }

    /// Drops all events that the group has read but not finished. Their timers still fire, but have no effect.
    pub fn drop_open(&mut self) {
        self.clear(&HELD);
        self.clear(&FREE);
        self.clear(&AWAITED);
        self.clear(&KEYS);
        self.clear(&WAITING);
        if names::is_trigger(&self.group) {
            self.clear(&lines::LINES);
            self.clear(&lines::READY);
        }
        self.held.clear();
        (self.progress.free, self.progress.given, self.queue.waiting) = (0, 0, 0);
    }

    /// Deletes this group's rows from `table`.
    pub fn clear<K: TableKey + Default, V: Stored>(&mut self, table: &Table<(String, K), V>) {
        // No other name sorts between the group's name and `following`, so the range covers only this group.
        let (group, following) = (self.group.clone(), format!("{}\0", self.group));
        self.tx.delete_range(table, &(group, K::default()), &(following, K::default()));
    }

    /// Sets the deadline of a consumer's oldest event, if that event needs an acknowledgement.
    fn set_deadline(&mut self, member: &str, held: &mut Held) -> Result<()> {
        let Some(oldest) = held.open.first().filter(|oldest| oldest.ack_wait > 0) else { return Ok(()) };
        let late = *held.late.get_or_insert(self.tx.now().plus(Duration::from_secs(oldest.ack_wait.into())));
        let name = deadline_timer(&self.group, member);
        if self.tx.timer(&name)?.is_some_and(|due| due <= late) {
            return Ok(());
        }
        let (topic, group, member) = (self.topic.clone(), self.group.clone(), member.to_string());
        self.tx.set_timer(&name, late, LateRequest { topic, group, member })
    }

    /// Returns the events that a consumer holds.
    pub fn held(&mut self, member: &str) -> Result<&mut Held> {
        if !self.held.contains_key(member) {
            let stored = self.tx.get_at(&HELD, &(self.group.clone(), member.to_string()))?.unwrap_or_default();
            self.held.insert(member.to_string(), (stored.clone(), stored));
        }
        Ok(&mut self.held.get_mut(member).expect("the entry was inserted above").1)
    }

    /// Returns the events that are ready for delivery and that no consumer holds, oldest first.
    pub fn unheld(&self, limit: usize) -> Result<Vec<Open>> {
        let found = match limit.min(self.progress.free as usize) {
            0 => vec![],
            limit => self.tx.scan(&FREE).only(&self.group).take(limit)?,
        };
        Ok(found.into_iter().map(|(_, open)| open).collect())
    }

    /// Returns the event `seq` if `member` holds it. An empty `member` searches the unassigned events in [`FREE`]
    /// instead, and [`NOBODY`] searches the events that are waiting for a retry.
    pub fn find(&mut self, member: &str, seq: u64) -> Result<Option<Open>> {
        match member {
            "" if self.progress.free == 0 => Ok(None),
            "" => self.tx.get_at(&FREE, &(self.group.clone(), seq)),
            NOBODY => Ok(self.tx.get_at(&WAITING, &(self.group.clone(), seq))?.map(|waiting| waiting.open)),
            _ => Ok(self.held(member)?.open.iter().find(|open| open.seq == seq).cloned()),
        }
    }

    /// Starts or renews a consumer's lease.
    pub fn renew(&mut self, member: &str) -> Result<()> {
        let (name, now) = (lease_timer(&self.group, member), self.tx.now());
        let ends = self.tx.timer(&name)?;
        if ends.is_some_and(|ends| now.until(ends) > LEASE * 2 / 3) {
            return Ok(());
        }
        if ends.is_none() {
            if self.progress.members >= MEMBERS_MAX {
                return Err(GROUP_FULL.because(format!("the group has reached its limit of {MEMBERS_MAX} consumers")));
            }
            self.progress.members += 1;
        }
        let (topic, group, member) = (self.topic.clone(), self.group.clone(), member.to_string());
        self.tx.set_timer(&name, now.plus(LEASE), LeaveRequest { topic, group, member, done: vec![] })
    }

    /// Removes an event from its consumer, and releases the event's key if the consumer holds no other event with that
    /// key. An empty `member` removes an unassigned event instead, and [`NOBODY`] removes one that is waiting for a
    /// retry.
    pub fn release(&mut self, member: &str, open: &Open) -> Result<()> {
        if open.ack_wait > 0 {
            self.tx.delete_at(&AWAITED, &(self.group.clone(), open.id))?;
        }
        lines::leave(self.tx, &self.group, &open.key, open.seq)?;
        if member.is_empty() {
            self.progress.free -= 1;
            return self.tx.delete_at(&FREE, &(self.group.clone(), open.seq));
        }
        match member {
            NOBODY => self.stop_waiting(open.seq)?,
            _ => self.take_from(member, open)?,
        }
        self.release_key(open)
    }

    /// Removes an event that the group has processed.
    pub fn finish(&mut self, member: &str, open: &Open) -> Result<()> {
        self.release(member, open)?;
        self.drop_copy(open.seq)
    }

    fn take_from(&mut self, member: &str, open: &Open) -> Result<()> {
        let held = self.held(member)?;
        let was_full = held.open.len() == GIVEN_MAX;
        if held.open.first().is_some_and(|oldest| oldest.seq == open.seq) {
            held.late = None;
        }
        held.open.retain(|other| other.seq != open.seq);
        self.progress.given -= 1;
        // The consumer may be waiting for capacity.
        self.progress.freed += u64::from(was_full && open.ack_wait > 0);
        Ok(())
    }

    fn release_key(&mut self, open: &Open) -> Result<()> {
        if open.key.is_empty() {
            return Ok(());
        }
        let key = (self.group.clone(), open.key.clone());
        match self.tx.get_at(&KEYS, &key)? {
            Some((holder, events)) if events > 1 => self.tx.put_at(&KEYS, &key, &(holder, events - 1)),
            Some(_) => {
                // Wake the consumers, because unassigned events may have been blocked by this key.
                self.progress.freed += u64::from(self.progress.free > 0);
                self.tx.delete_at(&KEYS, &key)
            }
            None => Ok(()),
        }
    }

    /// Makes an event available to other consumers. Until one of them receives it, a late `Ack` still finishes it.
    pub fn free(&mut self, member: &str, open: Open) -> Result<()> {
        self.release(member, &open)?;
        self.progress.freed += 1;
        self.store_free(Open { taken: false, ..open })
    }

    /// Stores an event as unassigned and ready for delivery.
    pub fn store_free(&mut self, open: Open) -> Result<()> {
        self.await_ack("", &open)?;
        self.progress.free += 1;
        lines::enter(self.tx, &self.group, &open.key, open.seq, true)?;
        self.tx.put_at(&FREE, &(self.group.clone(), open.seq), &open)
    }

    fn await_ack(&mut self, member: &str, open: &Open) -> Result<()> {
        if open.ack_wait == 0 {
            return Ok(());
        }
        self.tx.put_at(&AWAITED, &(self.group.clone(), open.id), &(member.to_string(), open.seq))
    }

    /// Returns whether another consumer holds an event with this key. With manual acknowledgement the consumer's own
    /// events count too, because it may still reject them.
    pub fn is_key_blocked(&self, member: &str, key: &str, ack_wait: u32) -> Result<bool> {
        if key.is_empty() {
            return Ok(false);
        }
        let held = self.tx.get_at(&KEYS, &(self.group.clone(), key.to_string()))?;
        Ok(held.is_some_and(|(holder, _)| ack_wait > 0 || holder != member))
    }

    /// Records that `member` has the event and its key.
    pub fn assign(&mut self, member: &str, open: &Open) -> Result<()> {
        if !open.key.is_empty() {
            let key = (self.group.clone(), open.key.clone());
            let events = self.tx.get_at(&KEYS, &key)?.map_or(0, |(_, events)| events);
            self.tx.put_at(&KEYS, &key, &(member.to_string(), events + 1))?;
        }
        self.await_ack(member, open)
    }

    pub fn give(&mut self, member: &str, ack_wait: u32, open: Open) -> Result<()> {
        let open = Open { ack_wait, taken: false, ..open };
        self.assign(member, &open)?;
        self.progress.given += 1;
        let usual_deadline = self.tx.now().plus(Duration::from_secs(ack_wait.into()));
        let held = self.held(member)?;
        let place = held.open.partition_point(|other| other.seq < open.seq);
        if place == 0 {
            // This event is now the oldest, so the deadline restarts, unless it was already extended beyond the usual
            // time.
            held.late = held.late.filter(|late| *late > usual_deadline && !held.open.is_empty());
        }
        held.open.insert(place, open);
        Ok(())
    }
}

/// Returns the name of the timer that ends a consumer's lease.
pub fn lease_timer(group: &str, member: &str) -> String {
    format!("lease/{member}/{group}")
}

/// Returns the name of the timer that checks the deadline of a consumer's oldest event.
pub fn deadline_timer(group: &str, member: &str) -> String {
    format!("ack/{member}/{group}")
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Waiting {
    pub open: Open,
    /// When the back-off ends.
    pub due: Time,
}
