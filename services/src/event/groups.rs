//! Groups: each event goes to one consumer, and again to another when that one is lost before it has taken it.
//!
//! A group looks at the events in order. What it has looked at and is not done with is *open*: given to a consumer, or free to be
//! given again. Events with the same key are with one consumer at a time, so that they are dealt with in order. A consumer that is
//! not heard of for [`LEASE`] has left.
//!
//! Where events wait for an Ack, the oldest one of a consumer is on the clock, and the next one once that is dealt with: who works
//! through sixteen of them has the whole time for each.

use super::api::*;
use super::log::{EVENTS, Event, Log, TOPIC};
use sdk::prelude::*;
use std::time::Duration;

/// A consumer is taken for lost after so long.
pub const LEASE: Duration = Duration::from_secs(15);
/// Events that one consumer has at a time.
pub const GIVEN_MAX: usize = 16;
const MEMBERS_MAX: u32 = 1000;

/// How far each group is.
pub static GROUPS: Table<String, Sharing> = Table::new("groups");
/// By group and consumer, then in order; free ones under no consumer.
pub static OPEN: Table<((String, String), u64), Open> = Table::new("open").index(&OPEN_BY_ID);
/// The numbers of a consumer's open events, in order, while it has a lease: a scan of `OPEN` steps over all that it ever was
/// done with, until the engine has compacted those away.
pub static HELD: Table<(String, String), Vec<u64>> = Table::new("held");
/// Those that somebody may say a word of.
pub static OPEN_BY_ID: Index<Open, (String, u128)> =
    Index::new("open_by_id", |open: &Open| (open.ack_wait > 0).then(|| (open.group.clone(), open.id)));
/// The consumer that has events of a key, by group and key, and how many.
pub static KEYS: Table<(String, String), (String, u32)> = Table::new("keys");

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sharing {
    /// The first event that it has not looked at.
    pub next: u64,
    /// How often events, or room for them, became free again.
    pub freed: u64,
    pub members: u32,
    /// Events went before anybody had them: whoever gets the next one hears of it.
    pub gap: bool,
}

/// An event that a group is not done with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub group: String,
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

/// Works on one group; what changed is written at the end.
pub struct Work<'t, 'a> {
    pub tx: &'t mut Tx<'a>,
    pub topic: String,
    pub group: String,
    pub sharing: Sharing,
    pub log: Log,
}

impl<'t, 'a> Work<'t, 'a> {
    /// `None`: there is no such group.
    pub fn on(tx: &'t mut Tx<'a>, topic: &str, group: &str) -> Result<Option<Self>> {
        match tx.get_at(&GROUPS, &group.to_string())? {
            Some(_) => Work::on_any(tx, topic, group).map(Some),
            None => Ok(None),
        }
    }

    /// A topic that was deleted took its groups with it: they go on with the first event of the new one.
    pub fn on_any(tx: &'t mut Tx<'a>, topic: &str, group: &str) -> Result<Self> {
        let log = tx.get_or_default(&TOPIC)?;
        let sharing = tx.get_at(&GROUPS, &group.to_string())?;
        let sharing = sharing.unwrap_or_else(|| Sharing { next: log.first, ..Sharing::default() });
        Ok(Work { tx, topic: topic.into(), group: group.into(), sharing, log })
    }

    pub fn end(self) -> Result<StateResponse> {
        let state = StateResponse { next: self.log.next, freed: self.sharing.freed };
        if self.tx.get_at(&GROUPS, &self.group)?.as_ref() != Some(&self.sharing) {
            self.tx.put_at(&GROUPS, &self.group, &self.sharing)?;
        }
        Ok(state)
    }

    pub fn place(&self, member: &str, seq: u64) -> ((String, String), u64) {
        ((self.group.clone(), member.into()), seq)
    }

    /// The open events of a consumer, the oldest first.
    pub fn of(&self, member: &str, limit: usize) -> Result<Vec<Open>> {
        let whose = (self.group.clone(), member.to_string());
        if let Some(held) = self.tx.get_at(&HELD, &whose)? {
            let open = |seq| self.tx.get_at(&OPEN, &self.place(member, seq)).transpose();
            return held.into_iter().filter_map(open).take(limit).collect();
        }
        Ok(self.tx.scan(&OPEN).only(&whose).take(limit)?.into_iter().map(|(_, open)| open).collect())
    }

    fn change_held(&mut self, member: &str, change: impl FnOnce(&mut Vec<u64>)) -> Result<()> {
        let whose = (self.group.clone(), member.to_string());
        let Some(mut held) = self.tx.get_at(&HELD, &whose)? else { return Ok(()) };
        change(&mut held);
        held.sort_unstable();
        self.tx.put_at(&HELD, &whose, &held)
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
            let held = self.of(member, usize::MAX)?.iter().map(|open| open.seq).collect();
            self.tx.put_at(&HELD, &(self.group.clone(), member.to_string()), &held)?;
        }
        let (topic, group, member) = (self.topic.clone(), self.group.clone(), member.to_string());
        self.tx.set_timer(&name, now.plus(LEASE), LeaveRequest { topic, group, member, done: vec![] })
    }

    /// The clock of a consumer runs for this event, or for none.
    fn restart(&mut self, member: &str, oldest: Option<&Open>) -> Result<()> {
        let name = format!("ack/{member}/{}", self.group);
        let Some(oldest) = oldest else { return self.tx.cancel_timer(&name) };
        let late = self.tx.now().plus(Duration::from_secs(oldest.ack_wait.into()));
        let (topic, group, member) = (self.topic.clone(), self.group.clone(), member.to_string());
        self.tx.set_timer(&name, late, LateRequest { topic, group, member })
    }

    /// The consumer has it no more, and with it perhaps nothing of its key.
    pub fn take_back(&mut self, member: &str, open: &Open) -> Result<()> {
        if open.ack_wait > 0 && !member.is_empty() {
            let had = self.of(member, GIVEN_MAX)?;
            if had.first().is_some_and(|oldest| oldest.seq == open.seq) {
                self.restart(member, had.get(1))?;
            }
            // It may have waited for room.
            self.sharing.freed += u64::from(had.len() == GIVEN_MAX);
        }
        self.tx.delete_at(&OPEN, &self.place(member, open.seq))?;
        self.change_held(member, |held| held.retain(|seq| *seq != open.seq))?;
        if open.key.is_empty() || member.is_empty() {
            return Ok(());
        }
        let key = (self.group.clone(), open.key.clone());
        match self.tx.get_at(&KEYS, &key)? {
            Some((holder, events)) if events > 1 => self.tx.put_at(&KEYS, &key, &(holder, events - 1)),
            Some(_) => {
                self.tx.delete_at(&KEYS, &key)?;
                // Others may wait for just that.
                self.sharing.freed += u64::from(!self.of("", 1)?.is_empty());
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Another consumer may have it. Until one does, a late Ack still counts.
    pub fn free(&mut self, member: &str, open: Open) -> Result<()> {
        self.take_back(member, &open)?;
        self.sharing.freed += 1;
        let place = self.place("", open.seq);
        self.tx.put_at(&OPEN, &place, &Open { taken: false, ..open })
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
        if ack_wait > 0 && self.of(member, 1)?.first().is_none_or(|oldest| oldest.seq > open.seq) {
            self.restart(member, Some(&open))?;
        }
        self.change_held(member, |held| held.push(open.seq))?;
        let place = self.place(member, open.seq);
        self.tx.put_at(&OPEN, &place, &open)
    }
}

/// The timer of a consumer's lease.
pub fn lease(group: &str, member: &str) -> String {
    format!("lease/{member}/{group}")
}
