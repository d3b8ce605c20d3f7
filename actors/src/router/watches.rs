//! Wakes the live queries of one group when the rows that they follow change.

use bytes::Bytes;
use cluster::runtime::{ChangeListener, Changes, ReplicaCell};
use futures::FutureExt;
use sdk::runtime::keys;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// The key prefixes of the rows that a query read. The empty prefix stands for the whole entity.
pub(super) type Prefixes = Vec<Vec<u8>>;
/// The watches of one entity, by prefix and then by their number.
type Watchers = BTreeMap<Vec<u8>, BTreeMap<u64, Arc<Notify>>>;

#[derive(Default)]
pub(super) struct Watches {
    /// The watched entities, by [`keys::watch_key`].
    entities: Mutex<BTreeMap<Vec<u8>, Watchers>>,
    next_number: AtomicU64,
}

/// Watches one entity, or a part of it, until it is dropped.
pub(super) struct Watch {
    watches: Arc<Watches>,
    replica: Arc<ReplicaCell>,
    entity_key: Vec<u8>,
    number: u64,
    prefixes: Prefixes,
    changed: Arc<Notify>,
}

impl Watches {
    /// Begins to watch a whole entity.
    pub(super) fn watch(self: &Arc<Watches>, replica: &Arc<ReplicaCell>, entity_key: Vec<u8>) -> Watch {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let (watches, replica) = (self.clone(), replica.clone());
        let mut watch = Watch { watches, replica, entity_key, number, prefixes: vec![], changed: Arc::default() };
        watch.register(vec![vec![]]);
        // Enable notifications only after registering, so that a thread that sends one also finds this watcher.
        watch.replica.wait(true);
        watch
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Watchers>> {
        self.entities.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Watch {
    /// Forgets the changes so far.
    pub(super) fn clear(&self) {
        self.changed.notified().now_or_never();
    }

    /// Returns once a watched row has changed since [`Watch::clear`].
    pub(super) async fn changed(&self) {
        self.changed.notified().await;
    }

    /// Watches the rows that the last read depended on, or the whole entity for `None`. If some of them were not
    /// watched during that read, they may have changed unnoticed, so a change is signalled.
    pub(super) fn follow(&mut self, prefixes: Option<Prefixes>) {
        let prefixes = prefixes.unwrap_or_else(|| vec![vec![]]);
        if prefixes == self.prefixes {
            return;
        }
        if !prefixes.iter().all(|new| self.prefixes.iter().any(|old| new.starts_with(old))) {
            self.changed.notify_one();
        }
        self.register(prefixes);
    }

    fn register(&mut self, prefixes: Prefixes) {
        let mut entities = self.watches.lock();
        let watchers = entities.entry(self.entity_key.clone()).or_default();
        for old in std::mem::replace(&mut self.prefixes, prefixes) {
            let Some(of_prefix) = watchers.get_mut(&old) else { continue };
            of_prefix.remove(&self.number);
            if of_prefix.is_empty() {
                watchers.remove(&old);
            }
        }
        for new in &self.prefixes {
            watchers.entry(new.clone()).or_default().insert(self.number, self.changed.clone());
        }
        if watchers.is_empty() {
            entities.remove(&self.entity_key);
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.replica.wait(false);
        self.register(vec![]);
    }
}

impl ChangeListener for Watches {
    fn changed(&self, changes: &Changes) {
        let entities = self.lock();
        let mut changed = BTreeMap::<Vec<u8>, Vec<&Bytes>>::new();
        let rows = keys::rows_within(None);
        for key in &changes.keys {
            match keys::watch_key_of(key) {
                Some(entity_key) if entities.contains_key(&entity_key) => {
                    changed.entry(entity_key).or_default().push(key);
                }
                // This is the start of a deleted range that spans entities.
                None if key.starts_with(&rows) => {
                    drop(entities);
                    return self.all_changed();
                }
                _ => {}
            }
        }
        for (entity_key, keys) in changed {
            for (prefix, watchers) in &entities[&entity_key] {
                // A key that is shorter than the prefix is the start of a deleted range, which may contain the prefix.
                if keys.iter().any(|key| key.starts_with(prefix) || prefix.starts_with(key)) {
                    watchers.values().for_each(|watcher| watcher.notify_one());
                }
            }
        }
    }

    fn all_changed(&self) {
        self.lock().values().flat_map(Watchers::values).flat_map(BTreeMap::values).for_each(|one| one.notify_one());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::runtime::keys::RowKey;

    fn key(entity: &str, rest: &str) -> Bytes {
        RowKey::entity("alice", "db", "records", entity).row(rest.as_bytes()).into_bytes()
    }

    #[test]
    fn a_watch_wakes_only_for_the_rows_that_it_follows() {
        let (watches, replica) = (Arc::<Watches>::default(), Arc::<ReplicaCell>::default());
        let mut watch = watches.watch(&replica, keys::watch_key("alice", "db", "shop"));
        let is_woken = |watch: &Watch| watch.changed().now_or_never().is_some();
        let wakes = |watch: &Watch, key: Bytes| {
            watches.changed(&Changes { keys: vec![key], ..Changes::default() });
            is_woken(watch)
        };
        assert!(wakes(&watch, key("shop", "stock/1")));
        assert!(!wakes(&watch, key("other", "stock/1")));

        watch.follow(Some(vec![key("shop", "orders/").to_vec()]));
        assert!(!is_woken(&watch));
        assert!(!wakes(&watch, key("shop", "stock/1")));
        assert!(wakes(&watch, key("shop", "orders/1")));
        assert!(wakes(&watch, key("shop", "")), "a range over all sections was deleted");

        watch.follow(Some(vec![key("shop", "stock/").to_vec()]));
        assert!(is_woken(&watch), "newly watched rows must count as changed");
        assert!(!wakes(&watch, key("shop", "orders/1")));
        assert!(wakes(&watch, keys::rows_within(Some("alice")).into()), "a range over all entities was deleted");
        watches.all_changed();
        assert!(is_woken(&watch));

        drop(watch);
        assert!(watches.lock().is_empty());
    }
}
