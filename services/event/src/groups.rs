//! Groups: each event goes to one consumer, and again to another when that one is lost before it has taken it.
//!
//! A group looks at the events in order. What it has looked at and is not done with is *open*: given to a consumer, or free to be
//! given again. Events with the same key are with one consumer at a time, so that they are dealt with in order. A consumer that is
//! not heard of for [`LEASE`] has left.
//!
//! Where events wait for an Ack, the oldest one of a consumer is on the clock, and the next one once that is dealt with: who works
//! through sixteen of them has the whole time for each.
//!
//! An event that goes well costs no scan and no timer: a scan steps over all rows that ever were deleted in its range, until the
//! engine has compacted them away.

use super::api::*;
use super::log::{EVENTS, Event, Log, TOPIC};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// A consumer is taken for lost after so long.
pub const LEASE: Duration = Duration::from_secs(15);
/// Events that one consumer has at a time.
pub const GIVEN_MAX: usize = 16;
const MEMBERS_MAX: u32 = 1000;

/// How far each group is.
pub static GROUPS: Table<String, Sharing> = Table::new("groups").version(2);
/// The events that a consumer has, by group and consumer.
pub static HELD: Table<(String, String), Held> = Table::new("held").version(2);
/// Open events that nobody has, by group, in order.
pub static FREE: Table<(String, u64), Open> = Table::new("free");
/// Events that somebody may say a word of, by group and id: their consumer (empty: they are free) and number.
pub static AWAITED: Table<(String, u128), (String, u64)> = Table::new("awaited");
/// The consumer that has events of a key, by group and key, and how many.
pub static KEYS: Table<(String, String), (String, u32)> = Table::new("keys");

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sharing {
    /// The first event that it has not looked at.
    pub next: u64,
    /// How often events, or room for them, became free again.
    pub freed: u64,
    /// Its rows in [`FREE`].
    pub free: u64,
    /// The events of all its rows in [`HELD`].
    pub given: u64,
    pub members: u32,
    /// Events went before anybody had them: whoever gets the next one hears of it.
    pub gap: bool,
}

/// An event that a group is not done with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub seq: u64,
    pub id: u128,
    pub key: String,
    /// Given back so often.
    pub tries: u32,
    /// It is done when somebody says so, within so many seconds; 0: when it was taken.
    pub ack_wait: u32,
    /// Its consumer's reader has it.
    pub taken: bool,
}

/// What one consumer has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    /// The oldest first.
    pub open: Vec<Open>,
    /// When the oldest has failed. The consumer's timer is due then or earlier, and set anew if it was early.
    pub late: Option<Time>,
}

/// Works on one group; what changed is written at the end.
pub struct Work<'t, 'a> {
    pub tx: &'t mut Tx<'a>,
    pub topic: String,
    pub group: String,
    pub sharing: Sharing,
    pub log: Log,
    /// `sharing` as it is in its row.
    stored: Option<Sharing>,
    /// Consumers that were looked at: as they are in their rows, and now.
    held: BTreeMap<String, (Held, Held)>,
}

impl<'t, 'a> Work<'t, 'a> {
    /// `None`: there is no such group.
    pub fn on(tx: &'t mut Tx<'a>, topic: &str, group: &str) -> Result<Option<Self>> {
        Ok(Some(Work::on_any(tx, topic, group)?).filter(|work| work.stored.is_some()))
    }

    /// A topic that was deleted took its groups with it: they go on with the first event of the new one.
    pub fn on_any(tx: &'t mut Tx<'a>, topic: &str, group: &str) -> Result<Self> {
        let (log, group) = (tx.get_or_default(&TOPIC)?, group.to_string());
        let stored = tx.get_at(&GROUPS, &group)?;
        let sharing = stored.clone().unwrap_or_else(|| Sharing { next: log.first, ..Sharing::default() });
        Ok(Work { tx, topic: topic.into(), group, sharing, log, stored, held: BTreeMap::new() })
    }

    pub fn end(mut self) -> Result<StateResponse> {
        for (member, (stored, mut held)) in std::mem::take(&mut self.held) {
            self.keep_time(&member, &mut held)?;
            let whose = (self.group.clone(), member);
            match held {
                held if held == stored => {}
                held if held.open.is_empty() => self.tx.delete_at(&HELD, &whose)?,
                held => self.tx.put_at(&HELD, &whose, &held)?,
            }
        }
        if self.stored.as_ref() != Some(&self.sharing) {
            self.tx.put_at(&GROUPS, &self.group, &self.sharing)?;
        }
        Ok(StateResponse { next: self.log.next, freed: self.sharing.freed })
    }

    /// The clock of a consumer runs for its oldest event, if that waits for a word.
    fn keep_time(&mut self, member: &str, held: &mut Held) -> Result<()> {
        let Some(oldest) = held.open.first().filter(|oldest| oldest.ack_wait > 0) else { return Ok(()) };
        let late = *held.late.get_or_insert(self.tx.now().plus(Duration::from_secs(oldest.ack_wait.into())));
        let name = clock(&self.group, member);
        if self.tx.timer(&name)?.is_some_and(|due| due <= late) {
            return Ok(());
        }
        let (topic, group, member) = (self.topic.clone(), self.group.clone(), member.to_string());
        self.tx.set_timer(&name, late, LateRequest { topic, group, member })
    }

    /// What a consumer has.
    pub fn held(&mut self, member: &str) -> Result<&mut Held> {
        if !self.held.contains_key(member) {
            let stored = self.tx.get_at(&HELD, &(self.group.clone(), member.to_string()))?.unwrap_or_default();
            self.held.insert(member.to_string(), (stored.clone(), stored));
        }
        Ok(&mut self.held.get_mut(member).expect("it was just looked for").1)
    }

    /// Events that nobody has, the oldest first.
    pub fn unheld(&self, limit: usize) -> Result<Vec<Open>> {
        let found = match limit.min(self.sharing.free as usize) {
            0 => vec![],
            limit => self.tx.scan(&FREE).only(&self.group).take(limit)?,
        };
        Ok(found.into_iter().map(|(_, open)| open).collect())
    }

    /// The event of this number, if that consumer has it; of no consumer: if it is free.
    pub fn find(&mut self, member: &str, seq: u64) -> Result<Option<Open>> {
        match member {
            "" if self.sharing.free == 0 => Ok(None),
            "" => self.tx.get_at(&FREE, &(self.group.clone(), seq)),
            _ => Ok(self.held(member)?.open.iter().find(|open| open.seq == seq).cloned()),
        }
    }

    /// Keeps a consumer's lease; it begins with the first.
    pub fn renew(&mut self, member: &str) -> Result<()> {
        let (name, now) = (lease(&self.group, member), self.tx.now());
        let ends = self.tx.timer(&name)?;
        if ends.is_some_and(|ends| now.until(ends) > LEASE * 2 / 3) {
            return Ok(());
        }
        if ends.is_none() {
            if self.sharing.members >= MEMBERS_MAX {
                return Err(GROUP_FULL.because(format!("{MEMBERS_MAX} consumers are in this group")));
            }
            self.sharing.members += 1;
        }
        let (topic, group, member) = (self.topic.clone(), self.group.clone(), member.to_string());
        self.tx.set_timer(&name, now.plus(LEASE), LeaveRequest { topic, group, member, done: vec![] })
    }

    /// The consumer has it no more, and with it perhaps nothing of its key; of no consumer: it is free no more.
    pub fn take_back(&mut self, member: &str, open: &Open) -> Result<()> {
        if open.ack_wait > 0 {
            self.tx.delete_at(&AWAITED, &(self.group.clone(), open.id))?;
        }
        if member.is_empty() {
            self.sharing.free -= 1;
            return self.tx.delete_at(&FREE, &(self.group.clone(), open.seq));
        }
        let held = self.held(member)?;
        let was_full = held.open.len() == GIVEN_MAX;
        if held.open.first().is_some_and(|oldest| oldest.seq == open.seq) {
            held.late = None;
        }
        held.open.retain(|other| other.seq != open.seq);
        self.sharing.given -= 1;
        // It may have waited for room.
        self.sharing.freed += u64::from(was_full && open.ack_wait > 0);
        if open.key.is_empty() {
            return Ok(());
        }
        let key = (self.group.clone(), open.key.clone());
        match self.tx.get_at(&KEYS, &key)? {
            Some((holder, events)) if events > 1 => self.tx.put_at(&KEYS, &key, &(holder, events - 1)),
            Some(_) => {
                // Others may wait for just that.
                self.sharing.freed += u64::from(self.sharing.free > 0);
                self.tx.delete_at(&KEYS, &key)
            }
            None => Ok(()),
        }
    }

    /// Another consumer may have it. Until one does, a late Ack still counts.
    pub fn free(&mut self, member: &str, open: Open) -> Result<()> {
        self.take_back(member, &open)?;
        self.sharing.freed += 1;
        self.set_aside(Open { taken: false, ..open })
    }

    /// It is open, and nobody's.
    pub fn set_aside(&mut self, open: Open) -> Result<()> {
        self.await_word("", &open)?;
        self.sharing.free += 1;
        self.tx.put_at(&FREE, &(self.group.clone(), open.seq), &open)
    }

    fn await_word(&mut self, member: &str, open: &Open) -> Result<()> {
        if open.ack_wait == 0 {
            return Ok(());
        }
        self.tx.put_at(&AWAITED, &(self.group.clone(), open.id), &(member.to_string(), open.seq))
    }

    /// It was not dealt with: another try, or none any more.
    pub fn failed(&mut self, member: &str, mut open: Open) -> Result<()> {
        open.tries += 1;
        let dead = format!("{}.dead", self.topic);
        if open.tries < TRIES_MAX || dead.len() > 256 {
            return self.free(member, open);
        }
        self.take_back(member, &open)?;
        if let Some(Event { message, key, .. }) = self.tx.get_at(&EVENTS, &open.seq)? {
            self.tx.send(PublishRequest { topic: dead, message, key })?.or_parked();
        }
        Ok(())
    }

    /// Is something of its key with another consumer? One that may give it back gets nothing else of the key either.
    pub fn is_held_back(&self, member: &str, key: &str, ack_wait: u32) -> Result<bool> {
        if key.is_empty() {
            return Ok(false);
        }
        let held = self.tx.get_at(&KEYS, &(self.group.clone(), key.to_string()))?;
        Ok(held.is_some_and(|(holder, _)| ack_wait > 0 || holder != member))
    }

    pub fn give(&mut self, member: &str, ack_wait: u32, open: Open) -> Result<()> {
        let open = Open { ack_wait, taken: false, ..open };
        if !open.key.is_empty() {
            let key = (self.group.clone(), open.key.clone());
            let events = self.tx.get_at(&KEYS, &key)?.map_or(0, |(_, events)| events);
            self.tx.put_at(&KEYS, &key, &(member.to_string(), events + 1))?;
        }
        self.await_word(member, &open)?;
        self.sharing.given += 1;
        let held = self.held(member)?;
        let place = held.open.partition_point(|other| other.seq < open.seq);
        if place == 0 {
            held.late = None;
        }
        held.open.insert(place, open);
        Ok(())
    }
}

/// The timer of a consumer's lease.
pub fn lease(group: &str, member: &str) -> String {
    format!("lease/{member}/{group}")
}

/// The timer that looks whether a consumer's oldest event is late.
pub fn clock(group: &str, member: &str) -> String {
    format!("ack/{member}/{group}")
}
