//! The index of a node's watchers of one database or standalone table. It is only state, and makes no calls.
//!
//! Each watcher registers its [interests](Interest). The index takes the fingerprint of each change, and wakes the
//! watchers that the change may concern. They then run their own queries under their own rules, so the index decides
//! when a watcher looks, and never what it may see.

use super::log::{self, Log, SYNC_AFTER};
use crate::api::inner::*;
use sdk::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::task::Waker;

/// A watcher tests up to this many changed records one by one.
const RECORDS_MAX: usize = 64;

#[derive(Default)]
pub struct Index {
    logs: BTreeMap<u64, Log>,
    /// The number of the newest log.
    pub newest_log: u64,
    watchers: BTreeMap<u64, Entry>,
    newest_watcher: u64,
    sleepers: BTreeMap<u64, Waker>,
    /// The sleeping watcher that reads the changes for all.
    reader: Option<u64>,
}

#[derive(Default)]
struct Entry {
    /// The first interest is in the watcher's own table.
    interests: Vec<Filed>,
    /// Whether the interests must be computed again.
    is_outdated: bool,
    /// The changes that the watcher has yet to look at.
    pending: Vec<VersionRange>,
    /// What those changes can affect, if the watcher runs its query again.
    affected: Affected,
    /// The version under which the watcher was last put into the queue for a `sync`.
    sent: i64,
    /// The version of the `sync` that it may send.
    sync: Option<i64>,
}

struct Filed {
    interest: Interest,
    log: u64,
    keys: Vec<Option<u32>>,
}

/// The part of a query's result that may have changed.
#[derive(Default)]
pub enum Affected {
    /// Only these records of the watcher's own table.
    Records(BTreeSet<String>),
    #[default]
    All,
}

/// What a watcher that follows the change log does next.
pub enum Next {
    Register,
    Read(Vec<VersionRange>),
    Sync(i64),
}

impl Entry {
    /// `own_id` is the changed record if no other depends on it, and otherwise empty.
    fn note(&mut self, is_source: bool, range: VersionRange, own_id: &str) {
        match &mut self.affected {
            Affected::Records(ids) if !own_id.is_empty() && ids.len() < RECORDS_MAX => _ = ids.insert(own_id.into()),
            affected => *affected = Affected::All,
        }
        let is_full = self.pending.len() == CHANGES_AT_ONCE;
        match self.pending.last_mut() {
            _ if is_source => self.is_outdated = true,
            Some(last) if is_full || last.until >= range.after => last.until = last.until.max(range.until),
            _ => self.pending.push(range),
        }
    }
}

impl Index {
    /// Adds a watcher and returns its number. If it follows the change log, `feed` has its position.
    pub fn add(&mut self, all: Vec<Interests>, feed: Option<&FeedRequest>) -> u64 {
        self.newest_watcher += 1;
        let affected = if feed.is_some() { Affected::All } else { Affected::Records(BTreeSet::new()) };
        let mut entry = Entry { affected, ..Entry::default() };
        for Interests { own, rule, related } in all {
            // An end user's query is not applied to the changes from before their stream was opened.
            let opened = feed.filter(|feed| feed.filter.bindings.reader.is_some()).map_or(0, |feed| feed.filter.opened);
            self.file(&mut entry, own, feed.map(|feed| feed.after), (opened, &rule));
            related.into_iter().for_each(|interest| self.file(&mut entry, interest, None, (0, &[])));
        }
        self.watchers.insert(self.newest_watcher, entry);
        self.newest_watcher
    }

    /// Files an interest, and notes the changes that it has missed. Up to `opened`, `rule` replaces its clauses.
    fn file(
        &mut self,
        entry: &mut Entry,
        mut interest: Interest,
        after: Option<i64>,
        (opened, rule): (i64, &[Vec<u32>]),
    ) {
        let position = &interest.position;
        let is_same = |own: &LogPosition| {
            (&own.table, &own.context, own.uses_time) == (&position.table, &position.context, position.uses_time)
        };
        let found = self.open_logs().find(|(_, log)| is_same(&log.position)).map(|(number, _)| number);
        self.newest_log += u64::from(found.is_none());
        let number = found.unwrap_or(self.newest_log);
        let log = self.logs.entry(number).or_insert_with(|| Log::new(position.clone()));

        let after = after.unwrap_or(position.version);
        let clauses = |change: &Fingerprint| if change.version <= opened { rule } else { &interest.clauses[..] };
        let mut missed = log.since(after, |change| log::concerns(change, clauses(change)));
        let known = after.max(log.position.version);
        missed.extend((known < opened).then_some(VersionRange { after: known, until: opened }));
        missed.into_iter().for_each(|range| entry.note(interest.is_source, range, ""));

        interest.position.version = after;
        log.history_users += usize::from(interest.needs_history);
        let keys = log.insert((self.newest_watcher, entry.interests.len()), &interest.clauses);
        entry.interests.push(Filed { interest, log: number, keys });
    }

    pub fn remove(&mut self, watcher: u64) {
        let Some(entry) = self.watchers.remove(&watcher) else { return };
        for (at, filed) in entry.interests.iter().enumerate() {
            let Some(log) = self.logs.get_mut(&filed.log) else { continue };
            log.remove((watcher, at), &filed.keys);
            log.sync_queue.remove(&(entry.sent, watcher));
            log.history_users -= usize::from(filed.interest.needs_history);
            if log.interests == 0 {
                self.logs.remove(&filed.log);
            }
        }
    }

    pub fn open_logs(&self) -> impl Iterator<Item = (u64, &Log)> {
        self.logs.iter().filter(|(_, log)| !log.is_closed).map(|(number, log)| (*number, log))
    }

    /// Appends changes to a log, and wakes the watchers that they may concern.
    pub fn append(&mut self, number: u64, changes: Vec<Fingerprint>, now: Time) {
        for change in changes {
            let Some(log) = self.logs.get(&number) else { return };
            let range = VersionRange { after: log.position.version, until: change.version };
            let candidates = match &change.keys {
                Some(keys) => log.candidates(keys),
                None => self.interests_in(number).collect(),
            };
            for (watcher, at) in candidates {
                let Some(entry) = self.watchers.get_mut(&watcher) else { continue };
                let Interest { position, clauses, is_source, .. } = &entry.interests[at].interest;
                if change.version > position.version && log::concerns(&change, clauses) {
                    let is_source = *is_source;
                    entry.note(is_source, range.clone(), if at == 0 { &change.id } else { "" });
                    self.wake(watcher);
                }
            }
            self.logs.entry(number).and_modify(|log| log.append(change));
        }
        self.give_sync_turns(number, now);
    }

    /// Makes the watchers of a log register again.
    pub fn close(&mut self, number: u64) {
        self.logs.entry(number).and_modify(|log| log.is_closed = true);
        for (watcher, _) in Vec::from_iter(self.interests_in(number)) {
            self.watchers.entry(watcher).and_modify(|entry| entry.is_outdated = true);
            self.wake(watcher);
        }
    }

    fn interests_in(&self, log: u64) -> impl Iterator<Item = log::InterestId> {
        self.watchers.iter().flat_map(move |(watcher, entry)| {
            let in_log = entry.interests.iter().enumerate().filter(move |(_, filed)| filed.log == log);
            in_log.map(move |(at, _)| (*watcher, at))
        })
    }

    fn give_sync_turns(&mut self, number: u64, now: Time) {
        let Some(log) = self.logs.get_mut(&number) else { return };
        let version = log.position.version;
        for watcher in log.take_sync_turns(now) {
            self.watchers.entry(watcher).and_modify(|entry| entry.sync = Some(version));
            self.wake(watcher);
        }
    }

    pub fn is_outdated(&self, watcher: u64) -> bool {
        self.watchers.get(&watcher).is_none_or(|entry| entry.is_outdated)
    }

    /// Returns what the watcher must read again, if anything, and forgets the changes so far.
    pub fn take_changes(&mut self, watcher: u64) -> Option<Affected> {
        let Some(entry) = self.watchers.get_mut(&watcher) else { return Some(Affected::All) };
        let has_changes = !std::mem::take(&mut entry.pending).is_empty();
        let affected = std::mem::replace(&mut entry.affected, Affected::Records(BTreeSet::new()));
        if entry.is_outdated { Some(Affected::All) } else { has_changes.then_some(affected) }
    }

    /// Moves `after` past the changes that do not concern a watcher, and returns its next step if there is one. `sent`
    /// is the version from which its client would resume, unless the client takes no `sync`.
    pub fn next(&mut self, watcher: u64, after: &mut i64, sent: Option<i64>, now: Time) -> Option<Next> {
        let Some(entry) = self.watchers.get_mut(&watcher) else { return Some(Next::Register) };
        let number = entry.interests.first()?.log;
        let log = self.logs.get_mut(&number)?;
        entry.pending.retain(|range| range.until > *after);
        *after = entry.pending.first().map_or(log.position.version, |range| range.after).max(*after);
        if entry.is_outdated {
            return Some(Next::Register);
        }
        if let Some(sent) = sent {
            entry.sync.take_if(|version| *version - sent < SYNC_AFTER);
            if entry.sync.is_none() {
                log.sync_queue.remove(&(std::mem::replace(&mut entry.sent, sent), watcher));
                log.sync_queue.insert((sent, watcher));
                self.give_sync_turns(number, now);
            }
        }
        let entry = self.watchers.get_mut(&watcher)?;
        let sync = entry.sync.take_if(|version| *version <= *after).map(Next::Sync);
        sync.or_else(|| (!entry.pending.is_empty()).then(|| Next::Read(entry.pending.clone())))
    }

    /// Notes that a watcher waits, and returns whether it is the reader.
    pub fn sleep(&mut self, watcher: u64, waker: &Waker) -> bool {
        self.sleepers.insert(watcher, waker.clone());
        *self.reader.get_or_insert(watcher) == watcher
    }

    /// Notes that a watcher no longer waits. If it was the reader, another takes over.
    pub fn stop_sleeping(&mut self, watcher: u64) {
        self.sleepers.remove(&watcher);
        if self.reader == Some(watcher) {
            self.reader = self.sleepers.keys().next().copied();
            self.wake_reader();
        }
    }

    pub fn wake_reader(&mut self) {
        if let Some(reader) = self.reader {
            self.wake(reader);
        }
    }

    fn wake(&mut self, watcher: u64) {
        if let Some(waker) = self.sleepers.remove(&watcher) {
            waker.wake();
        }
    }
}
