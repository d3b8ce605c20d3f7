//! One account's part of the request log.

use super::minutes::Minute;
use super::record::{Field, Record};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

pub(super) const KEPT_FOR: Duration = Duration::from_secs(86_400);
/// A trace that is marked again after this time is kept for another day.
const RENEWED_AFTER: Duration = Duration::from_secs(60);
const RECENT_MAX: usize = 32_768;
/// A larger trace keeps only its essential spans, up to twice this size.
pub(super) const TRACE_BYTES_MAX: usize = 512 << 10;
/// What a kept trace takes in addition to its records.
const TRACE_OVERHEAD: usize = 256;
/// The most marks that wait to be announced. Half of the places are reserved for failures.
const UNANNOUNCED_MAX: usize = 1024;

/// Why a trace is kept. Each rank has its own share of the memory, so that a scan for missing pages does not push out
/// the exceptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Rank {
    /// The request was refused, or one of its calls or fetches had an error.
    Refused,
    /// It has started a workflow, which may fail much later.
    Ongoing,
    Slow,
    Failed,
}

/// The shares of the ranks, followed by those of the recent records and of the minutes.
const SHARES: [usize; 6] = [1, 2, 2, 4, 3, 1];
const RECENT: usize = 4;
const MINUTES: usize = 5;

struct Kept {
    rank: Rank,
    marked: Instant,
    /// The records that have left [`Account::recent`].
    records: Vec<Record>,
    bytes: usize,
    is_truncated: bool,
}

/// A copy of a kept trace, which can be converted without holding its account's lock.
pub(super) struct Copied {
    pub id: u128,
    pub rank: Rank,
    pub marked: Instant,
    pub is_truncated: bool,
    pub records: Vec<Record>,
}

#[derive(Default)]
pub(super) struct Account {
    recent: VecDeque<Record>,
    kept: BTreeMap<u128, Kept>,
    /// The kept traces of each rank, by the time of their marks.
    ages: [BTreeSet<(Instant, u128)>; RECENT],
    /// The kept traces that have changed since they were saved, by their rank and the time of their marks.
    unsaved: BTreeSet<(Rank, Instant, u128)>,
    /// The ids of the installations that have had records.
    pub installations: BTreeSet<String>,
    pub minutes: VecDeque<Minute>,
    pub unannounced: Vec<([u8; 16], Rank)>,
    /// The memory in use, in the order of [`SHARES`].
    bytes: [usize; SHARES.len()],
}

impl Account {
    pub fn bytes(&self) -> usize {
        self.bytes.iter().sum()
    }

    pub fn push(&mut self, record: Record) {
        if self.recent.len() == RECENT_MAX {
            self.evict_from(RECENT);
        }
        if let Some(kept) = self.kept.get(&record.id()) {
            self.unsaved.insert((kept.rank, kept.marked, record.id()));
        }
        self.note_installation(&record);
        self.bytes[RECENT] += record.bytes();
        self.recent.push_back(record);
    }

    fn note_installation(&mut self, record: &Record) {
        let id = record.get(Field::InstallationId);
        if !id.is_empty() && !self.installations.contains(id) {
            self.installations.insert(id.into());
        }
    }

    pub fn count(&mut self, minute: i64, record: &Record) {
        // Requests that end together can arrive out of order.
        if self.minutes.back().is_none_or(|last| !(minute..=minute + 1).contains(&last.number)) {
            if self.minutes.len() as i64 == Minute::KEPT {
                self.evict_from(MINUTES);
            }
            self.minutes.push_back(Minute::new(minute));
            self.bytes[MINUTES] += Minute::BYTES;
        }
        if let Some(last) = self.minutes.back_mut() {
            last.count(record.code, record.took);
        }
    }

    /// Keeps a trace's past and future records. Returns whether that is news.
    pub fn mark(&mut self, id: u128, rank: Rank, now: Instant) -> bool {
        if self.kept.get(&id).is_some_and(|kept| kept.rank >= rank && now < kept.marked + RENEWED_AFTER) {
            return false;
        }
        let kept = match self.remove(id) {
            Some(old) => Kept { rank: rank.max(old.rank), marked: now, ..old },
            None => Kept::new(rank, now),
        };
        self.unsaved.insert((kept.rank, now, id));
        self.insert(id, kept);
        true
    }

    fn insert(&mut self, id: u128, kept: Kept) {
        self.bytes[kept.rank as usize] += kept.bytes;
        self.ages[kept.rank as usize].insert((kept.marked, id));
        self.kept.insert(id, kept);
    }

    pub fn announce(&mut self, id: u128, rank: Rank) {
        if self.unannounced.len() < UNANNOUNCED_MAX / if rank == Rank::Failed { 1 } else { 2 } {
            self.unannounced.push((id.to_be_bytes(), rank));
        }
    }

    fn remove(&mut self, id: u128) -> Option<Kept> {
        let kept = self.kept.remove(&id)?;
        self.ages[kept.rank as usize].remove(&(kept.marked, id));
        self.unsaved.remove(&(kept.rank, kept.marked, id));
        self.bytes[kept.rank as usize] -= kept.bytes;
        Some(kept)
    }

    /// Drops the oldest items of whatever is furthest over its share, until at most `bytes` are in use.
    pub fn shrink_to(&mut self, bytes: usize) {
        while self.bytes() > bytes {
            self.evict_from((0..SHARES.len()).max_by_key(|at| self.bytes[*at] / SHARES[*at]).unwrap_or(RECENT));
        }
        self.release_capacity();
    }

    pub fn expire(&mut self, now: Instant, minute: i64) {
        while self.recent.front().is_some_and(|record| record.began + KEPT_FOR <= now) {
            self.evict_from(RECENT);
        }
        for rank in 0..RECENT {
            while self.ages[rank].first().is_some_and(|(marked, _)| *marked + KEPT_FOR <= now) {
                self.evict_from(rank);
            }
        }
        while self.minutes.front().is_some_and(|first| first.number + Minute::KEPT <= minute) {
            self.evict_from(MINUTES);
        }
        self.release_capacity();
    }

    fn release_capacity(&mut self) {
        if self.recent.capacity() > 2 * self.recent.len() {
            self.recent.shrink_to(self.recent.len() * 5 / 4);
        }
    }

    fn evict_from(&mut self, share: usize) {
        match share {
            MINUTES => self.bytes[MINUTES] -= self.minutes.pop_front().map_or(0, |_| Minute::BYTES),
            RECENT => {
                let Some(record) = self.recent.pop_front() else { return };
                self.bytes[RECENT] -= record.bytes();
                if let Some(kept) = self.kept.get_mut(&record.id()) {
                    self.bytes[kept.rank as usize] -= kept.bytes;
                    kept.push(record);
                    self.bytes[kept.rank as usize] += kept.bytes;
                }
            }
            rank => {
                if let Some(&(_, id)) = self.ages[rank].first() {
                    self.remove(id);
                }
            }
        }
    }

    /// See [`super::RequestLog::newest`].
    pub fn newest(&self, limit: usize, wanted: impl Fn(&Record, &dyn Fn() -> bool) -> bool) -> Vec<(Record, bool)> {
        let has_failed = |record: &Record| self.kept.get(&record.id()).is_some_and(|kept| kept.rank == Rank::Failed);
        let is_wanted = |record: &&Record| wanted(record, &|| has_failed(record));
        let mut found: Vec<&Record> = self.recent.iter().rev().filter(is_wanted).take(limit).collect();
        if found.len() < limit {
            found.extend(self.kept.values().flat_map(|kept| &kept.records).filter(is_wanted));
        }
        if found.len() > limit {
            found.select_nth_unstable_by_key(limit, |record| std::cmp::Reverse(record.began));
        }
        found.into_iter().take(limit).map(|record| (record.clone(), has_failed(record))).collect()
    }

    /// See [`super::RequestLog::trace`].
    pub fn trace(&self, id: u128) -> (Vec<Record>, bool) {
        self.with_recent(id, self.recent.iter().filter(|record| record.id() == id))
    }

    /// Like [`Account::trace`], given the trace's recent records.
    fn with_recent<'a>(&'a self, id: u128, recent: impl IntoIterator<Item = &'a Record>) -> (Vec<Record>, bool) {
        let kept = self.kept.get(&id);
        let mut found: Vec<&Record> = kept.into_iter().flat_map(|kept| &kept.records).chain(recent).collect();
        found.sort_by_key(|record| (record.code < 500, !record.is_essential()));
        let mut bytes = 0;
        let fits = |record: &&Record| {
            bytes += record.bytes();
            bytes <= 2 * TRACE_BYTES_MAX
        };
        let records: Vec<Record> = found.iter().copied().take_while(fits).cloned().collect();
        let is_truncated = records.len() < found.len() || kept.is_some_and(|kept| kept.is_truncated);
        (records, is_truncated)
    }

    pub fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    /// See [`super::RequestLog::take_unsaved`].
    pub fn take_unsaved(&mut self, limit: usize) -> Vec<u128> {
        std::iter::from_fn(|| self.unsaved.pop_last()).take(limit).map(|(_, _, id)| id).collect()
    }

    /// See [`super::RequestLog::take_all`].
    pub fn take_all(&mut self) -> Vec<u128> {
        self.unsaved.clear();
        self.ages.iter().flatten().rev().map(|(_, id)| *id).collect()
    }

    /// Copies those of the traces that are still kept, with one pass over the recent records.
    pub fn copy(&self, ids: &[u128]) -> Vec<Copied> {
        let mut recent: BTreeMap<u128, Vec<&Record>> = ids.iter().map(|id| (*id, Vec::new())).collect();
        for record in &self.recent {
            if let Some(found) = recent.get_mut(&record.id()) {
                found.push(record);
            }
        }
        let copy = |&id: &u128| {
            let &Kept { rank, marked, .. } = self.kept.get(&id)?;
            let (records, is_truncated) = self.with_recent(id, recent.remove(&id)?);
            Some(Copied { id, rank, marked, is_truncated, records })
        };
        ids.iter().filter_map(copy).collect()
    }

    /// Adds the part of a trace that an earlier process has recorded.
    pub fn restore(&mut self, trace: Copied) {
        let mut kept = Kept::new(trace.rank, trace.marked);
        // The trace has continued in this process.
        if let Some(later) = self.remove(trace.id) {
            kept = Kept { rank: later.rank.max(trace.rank), ..later };
        }
        kept.is_truncated |= trace.is_truncated;
        if kept.marked != trace.marked {
            self.unsaved.insert((kept.rank, kept.marked, trace.id));
        }
        for record in trace.records {
            self.note_installation(&record);
            kept.push(record);
        }
        self.insert(trace.id, kept);
    }

    pub fn forget(&mut self, is_erased: impl Fn(&Record) -> bool) {
        self.recent.retain(|record| !is_erased(record));
        self.bytes[RECENT] = self.recent.iter().map(Record::bytes).sum();
        for kept in self.kept.values_mut() {
            let freed: usize = kept.records.extract_if(.., |record| is_erased(record)).map(|gone| gone.bytes()).sum();
            kept.bytes -= freed;
            self.bytes[kept.rank as usize] -= freed;
        }
    }
}

impl Kept {
    fn new(rank: Rank, marked: Instant) -> Kept {
        Kept { rank, marked, records: Vec::new(), bytes: TRACE_OVERHEAD, is_truncated: false }
    }

    fn push(&mut self, record: Record) {
        if self.bytes >= TRACE_BYTES_MAX && !record.is_essential() {
            self.is_truncated = true;
            return;
        }
        if self.bytes >= 2 * TRACE_BYTES_MAX {
            let middle = self.records.len() / 4..self.records.len() * 3 / 4;
            self.bytes -= self.records.drain(middle).map(|record| record.bytes()).sum::<usize>();
            self.is_truncated = true;
        }
        if self.records.len() == self.records.capacity() {
            // Most traces have one record or a few, and spare capacity is not counted.
            self.records.reserve_exact(1 + self.records.len() / 4);
        }
        self.bytes += record.bytes();
        self.records.push(record);
    }
}
