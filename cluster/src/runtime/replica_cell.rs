//! [`ReplicaCell`] holds the local replica of one group, if there is one. Replicas are created and destroyed while the
//! node runs, so readers keep the cell instead of the replica.

use bytes::Bytes;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock, Weak};
use storage::replica::ReplicaStore;
use storage::state::Op;
use wire::ids::ReplicaId;

type OnMarker = Box<dyn Fn(u64, &ReplicaStore) + Send + Sync>;

/// Holds this node's replica of one group, if it has one.
#[derive(Default)]
pub struct ReplicaCell {
    store: RwLock<Option<ReplicaStore>>,
    /// The number of callers that are waiting for a row to change.
    waiting: AtomicUsize,
    /// The listeners, which are notified for as long as they exist.
    listeners: RwLock<Vec<Weak<dyn ChangeListener>>>,
    on_marker: OnceLock<OnMarker>,
}

/// What some consecutive entries have changed.
#[derive(Default)]
pub struct Changes {
    /// The keys of the changed rows, and the first key of each deleted range.
    pub keys: Vec<Bytes>,
    pub deleted_ranges: Vec<Range<Bytes>>,
}

impl Changes {
    pub fn add(&mut self, op: &Op) {
        let (Op::Put { key, .. } | Op::Delete { key } | Op::DeleteRange { from: key, .. }) = op;
        self.keys.push(key.clone());
        if let Op::DeleteRange { from, to } = op {
            self.deleted_ranges.push(from.clone()..to.clone());
        }
    }
}

/// A listener that is notified of changes to a group's local rows, once the changes can be read.
pub trait ChangeListener: Send + Sync {
    fn changed(&self, changes: &Changes);
    /// Any row may have changed.
    fn all_changed(&self);
}

impl ReplicaCell {
    /// Creates a cell that holds `store`.
    pub fn of(store: ReplicaStore) -> Arc<ReplicaCell> {
        Arc::new(ReplicaCell { store: RwLock::new(Some(store)), ..ReplicaCell::default() })
    }

    /// The replica's rows, if the group has a replica here now.
    pub fn get(&self) -> Option<ReplicaStore> {
        self.store.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The replica's id, if the group has a replica here now.
    pub fn replica(&self) -> Option<ReplicaId> {
        self.store.read().unwrap_or_else(PoisonError::into_inner).as_ref().map(ReplicaStore::replica)
    }

    /// Adds a listener, which is notified until it is dropped.
    pub fn add_listener(&self, listener: Weak<dyn ChangeListener>) {
        let mut all = self.listeners.write().unwrap_or_else(PoisonError::into_inner);
        all.retain(|listener| listener.strong_count() > 0);
        all.push(listener);
    }

    /// Registers (`true`) or unregisters (`false`) a waiter. Listeners are notified only while there is a waiter. Every
    /// change is either visible to a read made after registering, or reported to the listeners.
    pub fn wait(&self, waits: bool) {
        match waits {
            true => self.waiting.fetch_add(1, Ordering::SeqCst),
            false => self.waiting.fetch_sub(1, Ordering::SeqCst),
        };
    }

    /// Registers a callback that receives the id of each marker entry. While it runs, the replica's rows are those at
    /// the marker's index and the node applies nothing, so it must be quick. Only the first registration takes effect.
    pub fn on_marker(&self, callback: impl Fn(u64, &ReplicaStore) + Send + Sync + 'static) {
        self.on_marker.get_or_init(|| Box::new(callback));
    }

    pub(super) fn reached_marker(&self, id: u64, store: &ReplicaStore) {
        if let Some(callback) = self.on_marker.get() {
            callback(id, store);
        }
    }

    pub(super) fn set(&self, store: Option<ReplicaStore>) {
        *self.store.write().unwrap_or_else(PoisonError::into_inner) = store;
        self.changed(None);
    }

    /// Whether any caller is waiting, so that changed keys must be collected.
    pub(super) fn is_watched(&self) -> bool {
        self.waiting.load(Ordering::SeqCst) > 0
    }

    /// Notifies the listeners. `None` means that the keys are unknown, because they were not collected.
    pub(super) fn changed(&self, changes: Option<&Changes>) {
        if !self.is_watched() {
            return;
        }
        for listener in self.listeners.read().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade) {
            match changes {
                Some(changes) => listener.changed(changes),
                None => listener.all_changed(),
            }
        }
    }
}

impl std::fmt::Debug for ReplicaCell {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ReplicaCell").field("store", &self.get()).finish_non_exhaustive()
    }
}
