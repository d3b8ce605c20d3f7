//! [`ReplicaCell`] holds the local replica of one group, if there is one. Replicas are created and destroyed while the
//! node runs, so readers keep the cell instead of the replica.

use bytes::Bytes;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock, Weak};
use storage::replica::ReplicaStore;

/// One group's place on this node.
#[derive(Default)]
pub struct ReplicaCell {
    store: RwLock<Option<ReplicaStore>>,
    /// How many wait for a change of some row.
    waiting: AtomicUsize,
    /// Those that are still there hear.
    listeners: RwLock<Vec<Weak<dyn ChangeListener>>>,
}

/// Hears which rows of a group have changed here, once they can be read.
pub trait ChangeListener: Send + Sync {
    /// Rows of these keys, or ranges that begin with them.
    fn changed(&self, keys: &[Bytes]);
    /// Any row may have.
    fn all_changed(&self);
}

impl ReplicaCell {
    /// A place that is taken from the start.
    pub fn of(store: ReplicaStore) -> Arc<ReplicaCell> {
        Arc::new(ReplicaCell { store: RwLock::new(Some(store)), ..ReplicaCell::default() })
    }

    /// The replica's rows, if the group has a replica here now.
    pub fn get(&self) -> Option<ReplicaStore> {
        self.store.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// From now on this one hears of changes, as long as it is there.
    pub fn tell(&self, listener: Weak<dyn ChangeListener>) {
        let mut all = self.listeners.write().unwrap_or_else(PoisonError::into_inner);
        all.retain(|listener| listener.strong_count() > 0);
        all.push(listener);
    }

    /// From now on changes are told, until this was said as often with `false`. Rows that are read behind it are no older than
    /// what is told.
    pub fn wait(&self, waits: bool) {
        match waits {
            true => self.waiting.fetch_add(1, Ordering::SeqCst),
            false => self.waiting.fetch_sub(1, Ordering::SeqCst),
        };
    }

    pub(super) fn set(&self, store: Option<ReplicaStore>) {
        *self.store.write().unwrap_or_else(PoisonError::into_inner) = store;
        self.changed(None);
    }

    /// Is it worth gathering keys?
    pub(super) fn is_watched(&self) -> bool {
        self.waiting.load(Ordering::SeqCst) > 0
    }

    /// Rows have changed. `None`: nobody waited when they were gathered, so that their keys are not known.
    pub(super) fn changed(&self, keys: Option<&[Bytes]>) {
        if !self.is_watched() {
            return;
        }
        for listener in self.listeners.read().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade) {
            match keys {
                Some(keys) => listener.changed(keys),
                None => listener.all_changed(),
            }
        }
    }
}

impl std::fmt::Debug for ReplicaCell {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Slot").field("store", &self.get()).finish_non_exhaustive()
    }
}
