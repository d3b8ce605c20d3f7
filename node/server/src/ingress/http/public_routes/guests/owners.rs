//! Remembers which guests the busy public ids belong to.
//!
//! An entry is only a hint. Each visit reads its guest, and is refused unless that guest still has the id.

use guest::http::Owned;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// It is short, because two guests can have the same id after a loss of data, and the directory then decides.
const KEPT_FOR: Duration = Duration::from_secs(1);
const IDS_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct RecentOwners(Mutex<BTreeMap<String, (Owned, Instant)>>);

impl RecentOwners {
    pub fn get(&self, id: &str) -> Option<Owned> {
        self.lock().get(id).filter(|(_, asked)| asked.elapsed() < KEPT_FOR).map(|(owned, _)| owned.clone())
    }

    /// Records the result of a lookup that began at `asked`.
    pub fn set(&self, id: &str, owned: Option<&Owned>, asked: Instant) {
        let mut all = self.lock();
        all.remove(id);
        if all.len() >= IDS_MAX {
            all.clear();
        }
        all.extend(owned.map(|owned| (id.to_string(), (owned.clone(), asked))));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (Owned, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
