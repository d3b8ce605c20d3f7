//! One table in the [index](super::index): its recent changes, its watchers by key, and their turns for a `sync`.

use crate::api::inner::{Fingerprint, LogPosition, VersionRange};
use crate::service::query::fingerprint;
use crate::service::table::head::CHANGES_KEPT;
use sdk::Time;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// A watcher is due for a `sync` once this many changes have passed without an item.
pub const SYNC_AFTER: i64 = 100;
/// No watcher that is due waits longer for its `sync`.
const SYNC_DELAY_MAX: Duration = Duration::from_secs(300);
/// The memory for recent changes, which grows with the number of interests.
const RECENT_BYTES: usize = 32 << 10;
const RECENT_BYTES_PER_INTEREST: usize = 1 << 10;

/// The number of a watcher, and the place of one of its interests in its list.
pub type InterestId = (u64, usize);

pub struct Log {
    pub position: LogPosition,
    /// A log is closed once it cannot continue. It stays until its watchers have moved to a new one.
    pub is_closed: bool,
    /// The number of interests, and of those that need the table's history.
    pub interests: usize,
    pub history_users: usize,
    /// The interests under each key of one of their clauses, or under `None` if they have no clause.
    by_key: BTreeMap<Option<u32>, Vec<InterestId>>,
    /// The latest changes, each with the version before it. They serve watchers that arrive with an earlier position.
    recent: VecDeque<(i64, Fingerprint)>,
    recent_bytes: usize,
    /// The version from which each client would resume, and its watcher.
    pub sync_queue: BTreeSet<(i64, u64)>,
    /// How many watchers may get a `sync` now.
    sync_allowance: usize,
    sync_all_at: Time,
}

pub fn concerns(change: &Fingerprint, clauses: &[Vec<u32>]) -> bool {
    change.keys.as_ref().is_none_or(|keys| fingerprint::may_match(clauses, keys))
}

fn size(change: &Fingerprint) -> usize {
    64 + change.id.len() + 4 * change.keys.as_ref().map_or(0, Vec::len)
}

impl Log {
    pub fn new(position: LogPosition) -> Log {
        Log {
            position,
            is_closed: false,
            interests: 0,
            history_users: 0,
            by_key: BTreeMap::new(),
            recent: VecDeque::new(),
            recent_bytes: 0,
            sync_queue: BTreeSet::new(),
            sync_allowance: SYNC_AFTER as usize,
            sync_all_at: Time::default(),
        }
    }

    /// Files an interest under the clause that it shares with the fewest others, and returns the keys.
    pub fn insert(&mut self, id: InterestId, clauses: &[Vec<u32>]) -> Vec<Option<u32>> {
        let others = |key: &u32| self.by_key.get(&Some(*key)).map_or(0, Vec::len);
        let rarest = clauses.iter().min_by_key(|clause| clause.iter().map(others).sum::<usize>());
        let keys = rarest.map_or_else(|| vec![None], |clause| clause.iter().copied().map(Some).collect());
        keys.iter().for_each(|key| self.by_key.entry(*key).or_default().push(id));
        self.interests += 1;
        keys
    }

    pub fn remove(&mut self, id: InterestId, keys: &[Option<u32>]) {
        for key in keys {
            let filed = self.by_key.entry(*key).or_default();
            filed.retain(|other| *other != id);
            if filed.is_empty() {
                self.by_key.remove(key);
            }
        }
        self.interests -= 1;
    }

    /// Returns the interests that may include a change with these keys.
    pub fn candidates(&self, keys: &[u32]) -> BTreeSet<InterestId> {
        let keys = keys.iter().copied().map(Some).chain([None]);
        keys.filter_map(|key| self.by_key.get(&key)).flatten().copied().collect()
    }

    /// Returns the changes since `after` that are `wanted` or no longer known.
    pub fn since(&self, after: i64, wanted: impl Fn(&Fingerprint) -> bool) -> Vec<VersionRange> {
        let until = self.recent.front().map_or(self.position.version, |(before, _)| *before);
        let known = self.recent.range(self.recent.partition_point(|(_, change)| change.version <= after)..);
        let known = known.filter(|(_, change)| wanted(change));
        let known = known.map(|(before, change)| VersionRange { after: *before, until: change.version });
        (after < until).then_some(VersionRange { after, until }).into_iter().chain(known).collect()
    }

    pub fn append(&mut self, change: Fingerprint) {
        // Each watcher gets its turn before the table has used up half of its change log or of its history.
        let turns = self.interests.div_ceil(CHANGES_KEPT.get() as usize * 2 / 5);
        self.sync_allowance += turns * (1 + change.replaced_bytes as usize / 1024);
        self.recent_bytes += size(&change);
        self.recent.push_back((std::mem::replace(&mut self.position.version, change.version), change));
        let most = RECENT_BYTES + self.interests * RECENT_BYTES_PER_INTEREST;
        while self.recent_bytes > most || self.recent.len() > CHANGES_KEPT.get() as usize {
            self.recent_bytes -= self.recent.pop_front().map_or(0, |(_, oldest)| size(&oldest));
        }
    }

    /// Takes the watchers whose turn for a `sync` has come out of the queue. Turns do not depend on what wakes a
    /// watcher, because an end user could otherwise learn from them which hidden records match a query.
    pub fn take_sync_turns(&mut self, now: Time) -> Vec<u64> {
        if now >= self.sync_all_at {
            self.sync_allowance += self.sync_queue.len();
            self.sync_all_at = now.plus(SYNC_DELAY_MAX);
        }
        let mut due = vec![];
        while due.len() < self.sync_allowance
            && self.sync_queue.first().is_some_and(|(sent, _)| self.position.version - sent >= SYNC_AFTER)
        {
            due.extend(self.sync_queue.pop_first().map(|(_, watcher)| watcher));
        }
        self.sync_allowance = (self.sync_allowance - due.len()).min(SYNC_AFTER as usize);
        due
    }
}
