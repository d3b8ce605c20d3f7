//! Live queries, which are run again on a local replica whenever a row of their entity changes.
//!
//! The first read is linearizable. After it the replica is *trusted*: later reads see whatever it has applied, which is
//! safe because a replica only moves forward. Trust expires, so a replica that no longer receives entries is detected
//! by the next linearizable read.

use crate::call::Call;
use crate::clock::monotonic_now;
use crate::groups::local::{LocalGroups, RunQuery};
use crate::groups::retry::READ_ATTEMPT;
use crate::groups::view::{ClusterView, GroupEntry, no_leader};
use crate::registry::ServiceEntry;
use bytes::Bytes;
use cluster::runtime::{ChangeListener, ReplicaCell};
use sdk::Error;
use sdk::runtime::{Scope, keys};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, Semaphore, SemaphorePermit};
use wire::ids::{GroupId, ReplicaId};

/// How long a replica is trusted after a linearizable read.
const TRUST_TIME: Duration = Duration::from_secs(10);
/// How many live queries may wait on other nodes at once, so that other calls can still use the connections. The rest
/// poll.
const REMOTE_MAX: usize = 1024;

/// The replicas on which one stream has made a linearizable read, and when it did.
#[derive(Clone, Default)]
pub(super) struct TrustedReplicas(Arc<Mutex<BTreeMap<GroupId, (ReplicaId, Instant)>>>);

impl TrustedReplicas {
    /// Stops trusting all replicas, because the stream wrote or saw something that the local replicas may not have yet.
    pub(super) fn clear(&self) {
        self.lock().clear();
    }

    fn contains(&self, group: GroupId, replica: ReplicaId) -> bool {
        self.lock().get(&group).is_some_and(|(known, at)| *known == replica && monotonic_now() - *at < TRUST_TIME)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<GroupId, (ReplicaId, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The parameters for waiting until a query's reply changes.
#[derive(Clone)]
pub(super) struct Follow {
    pub(super) run: RunQuery,
    /// The reply that the caller already has.
    pub(super) seen: Bytes,
    /// After this long, `seen` is returned.
    pub(super) timeout: Duration,
    pub(super) trusted: TrustedReplicas,
}

/// The live queries that wait on this node.
pub(super) struct LiveQueries {
    cluster: Arc<ClusterView>,
    local: Arc<LocalGroups>,
    watches: BTreeMap<GroupId, Arc<Watches>>,
    remote_permits: Semaphore,
}

impl LiveQueries {
    pub(super) fn new(cluster: Arc<ClusterView>, local: Arc<LocalGroups>) -> LiveQueries {
        let register = |(group, entry): (&GroupId, &GroupEntry)| {
            let watches = Arc::new(Watches::default());
            let listener: Weak<Watches> = Arc::downgrade(&watches);
            entry.rows.add_listener(listener);
            (*group, watches)
        };
        let watches = cluster.groups().iter().map(register).collect();
        LiveQueries { cluster, local, watches, remote_permits: Semaphore::new(REMOTE_MAX) }
    }

    /// A permit to wait on another node, if one is free.
    pub(super) fn remote_permit(&self) -> Option<SemaphorePermit<'_>> {
        self.remote_permits.try_acquire().ok()
    }

    /// Waits on the local replica until the query's reply changes or the timeout passes.
    pub(super) async fn wait(
        &self,
        service: &ServiceEntry,
        group: GroupId,
        entity: &Arc<str>,
        call: &Call,
        follow: &Follow,
    ) -> Result<Bytes, Error> {
        let Follow { run, seen, timeout, trusted } = follow;
        let (entry, watches) = (self.cluster.group(group)?, self.watches.get(&group).ok_or_else(no_leader)?);
        let space = Scope::space(&call.endpoint, &call.account);
        let watch = watches.watch(&entry.rows, keys::watch_key(&space, call.endpoint.service, entity));
        let until = monotonic_now() + *timeout;
        loop {
            // Subscribe before reading, so that no change after the read is missed.
            let mut changed = pin!(watch.changed.notified());
            changed.as_mut().enable();
            let replica = entry.rows.get().ok_or_else(no_leader)?.replica();
            let is_trusted = trusted.contains(group, replica);
            let read = Call { stale_ok: is_trusted, ..call.clone() };
            let (reply, _) =
                self.local.query(service, group, entity, &read, run, monotonic_now() + READ_ATTEMPT).await?;
            if !is_trusted {
                trusted.lock().insert(group, (replica, monotonic_now()));
            }
            if reply != *seen {
                return Ok(reply);
            }
            if tokio::time::timeout_at(until.into(), changed).await.is_err() {
                // The replica may have fallen behind, so the next read is linearizable again.
                trusted.lock().remove(&group);
                return Ok(seen.clone());
            }
        }
    }
}

/// The watched entities of one group, keyed by [`keys::watch_key`].
#[derive(Default)]
struct Watches(Mutex<BTreeMap<Vec<u8>, Watchers>>);

#[derive(Default)]
struct Watchers {
    changed: Arc<Notify>,
    count: usize,
}

/// Watches one entity until it is dropped.
struct Watch<'a> {
    watches: &'a Watches,
    replica: &'a ReplicaCell,
    entity_key: Vec<u8>,
    changed: Arc<Notify>,
}

impl Watches {
    fn watch<'a>(&'a self, replica: &'a ReplicaCell, entity_key: Vec<u8>) -> Watch<'a> {
        let changed = {
            let mut entities = self.lock();
            let watchers = entities.entry(entity_key.clone()).or_default();
            watchers.count += 1;
            watchers.changed.clone()
        };
        // This comes after the insertion, so that a thread that sees the "has watchers" flag also finds this watcher.
        replica.wait(true);
        Watch { watches: self, replica, entity_key, changed }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Watchers>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        self.replica.wait(false);
        let mut entities = self.watches.lock();
        if let Some(watchers) = entities.get_mut(&self.entity_key) {
            watchers.count -= 1;
            if watchers.count == 0 {
                entities.remove(&self.entity_key);
            }
        }
    }
}

impl ChangeListener for Watches {
    fn changed(&self, keys: &[Bytes]) {
        let entities = self.lock();
        let mut previous = Vec::new();
        for entity_key in keys.iter().filter_map(|key| keys::watch_key_of(key)) {
            // The rows of one command are adjacent, so this skips most repeated lookups.
            if entity_key != previous {
                if let Some(watchers) = entities.get(&entity_key) {
                    watchers.changed.notify_waiters();
                }
                previous = entity_key;
            }
        }
    }

    fn all_changed(&self) {
        self.lock().values().for_each(|watchers| watchers.changed.notify_waiters());
    }
}
