//! One account's part of the request log.

use super::minutes::Minute;
use super::record::Record;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

const KEPT_FOR: Duration = Duration::from_secs(86_400);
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

#[derive(Default)]
pub(super) struct Account {
    recent: VecDeque<Record>,
    kept: BTreeMap<u128, Kept>,
    /// The kept traces of each rank, by the time of their marks.
    ages: [BTreeSet<(Instant, u128)>; RECENT],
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
        self.bytes[RECENT] += record.bytes();
        self.recent.push_back(record);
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
            None => Kept { rank, marked: now, records: Vec::new(), bytes: TRACE_OVERHEAD, is_truncated: false },
        };
        self.bytes[kept.rank as usize] += kept.bytes;
        self.ages[kept.rank as usize].insert((now, id));
        self.kept.insert(id, kept);
        true
    }

    pub fn announce(&mut self, id: u128, rank: Rank) {
        if self.unannounced.len() < UNANNOUNCED_MAX / if rank == Rank::Failed { 1 } else { 2 } {
            self.unannounced.push((id.to_be_bytes(), rank));
        }
    }

    fn remove(&mut self, id: u128) -> Option<Kept> {
        let kept = self.kept.remove(&id)?;
        self.ages[kept.rank as usize].remove(&(kept.marked, id));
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
        let kept = self.kept.get(&id);
        let recent = self.recent.iter().filter(|record| record.id() == id);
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
}

impl Kept {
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
