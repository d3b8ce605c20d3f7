//! Live queries, which are run again on a local replica whenever a row of their entity changes. A query that reads
//! a section of its entity runs again only when one of the tables that it read changes.
//!
//! The first read is linearizable. After it the replica is *trusted*: later reads see whatever it has applied, which is
//! safe because a replica only moves forward. Trust expires, so a replica that no longer receives entries is detected
//! by the next linearizable read.

use super::entity_watch::{Freshness, LocalWatch};
use super::watches::{Prefixes, Watches};
use crate::call::{Call, EntityWatch};
use crate::clock::monotonic_now;
use crate::groups::local::{LocalGroups, RunQuery};
use crate::groups::retry::READ_ATTEMPT;
use crate::groups::view::{ClusterView, GroupEntry, check_readable, no_leader};
use crate::registry::ServiceEntry;
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::{Scope, keys};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, SemaphorePermit};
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
    /// Makes the next read on each replica linearizable. Call this when the stream wrote or saw something that the
    /// local replicas may not have yet.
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
    freshness: BTreeMap<GroupId, Arc<Freshness>>,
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
        let freshness = cluster.groups().iter().map(|(id, entry)| (*id, Freshness::of(entry.handle.clone()))).collect();
        LiveQueries { cluster, local, watches, freshness, remote_permits: Semaphore::new(REMOTE_MAX) }
    }

    pub(super) fn watch_entity(&self, account: &str, service: &str, entity: &str) -> Option<Box<dyn EntityWatch>> {
        let group = self.cluster.group_of(account, service, entity);
        let entry = self.cluster.group(group).ok().filter(|_| self.cluster.has_replica(group))?;
        let watch = self.watches.get(&group)?.watch(&entry.rows, keys::watch_key(account, service, entity));
        // This node may not know yet that the group has retired. Its rows would then never change again.
        if self.cluster.can_regroup() {
            let layout = self.cluster.layout_of(group);
            entry.rows.get()?.view(|rows| Ok(check_readable(rows, layout))).ok()?.ok()?;
        }
        Some(Box::new(LocalWatch { watch: Some(watch), freshness: self.freshness.get(&group)?.clone() }))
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
        let mut watch = watches.watch(&entry.rows, keys::watch_key(&space, call.endpoint.service, entity));
        let (run, prefixes) = recording_prefixes(run.clone());
        let until = monotonic_now() + *timeout;
        loop {
            // The watch records every change from now on, so none is missed during the read.
            watch.clear();
            let replica = entry.rows.get().ok_or_else(no_leader)?.replica();
            let is_trusted = trusted.contains(group, replica);
            let read = Call { stale_ok: is_trusted, ..call.clone() };
            let (reply, _) =
                self.local.query(service, group, entity, &read, &run, monotonic_now() + READ_ATTEMPT).await?;
            if !is_trusted {
                trusted.lock().insert(group, (replica, monotonic_now()));
            }
            if reply != *seen {
                return Ok(reply);
            }
            watch.follow(prefixes.lock().unwrap_or_else(PoisonError::into_inner).take());
            if tokio::time::timeout_at(until.into(), watch.changed()).await.is_err() {
                // The replica may have fallen behind, so the next read is linearizable again.
                trusted.lock().remove(&group);
                return Ok(seen.clone());
            }
        }
    }
}

/// Wraps `run` so that each run records the key prefixes that it read. Returns the wrapper and the cell that holds the
/// prefixes.
fn recording_prefixes(run: RunQuery) -> (RunQuery, Arc<Mutex<Option<Prefixes>>>) {
    let prefixes = Arc::new(Mutex::new(None));
    let recorded = prefixes.clone();
    let run: RunQuery = Arc::new(move |view, body| {
        let (reply, read) = view.with_dependencies(|view| run(view, body));
        *recorded.lock().unwrap_or_else(PoisonError::into_inner) = read;
        reply
    });
    (run, prefixes)
}
