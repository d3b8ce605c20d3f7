//! Lets a stream sleep in its node's [index](super::index) until a change concerns it.
//!
//! A service has no background tasks, so one of the sleeping streams, the *reader*, follows the changes for all. It
//! passes that job on as soon as it has anything else to do, so a slow client delays nobody.

use super::index::{Affected, Index, Next};
use crate::api::inner::*;
use crate::service::table::history::RENEW_AFTER;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::Poll;
use std::time::Duration;

/// How long one wait for changes lasts.
pub const WAIT: Duration = Duration::from_secs(10);
/// How often a query that uses `$now` runs again.
const TICK: Duration = Duration::from_secs(1);

/// An account, and the key of a database or of a standalone table.
type Entity = (Arc<str>, String);

/// The entities that have watchers on this node.
#[derive(Default)]
struct Registry(Mutex<BTreeMap<Entity, Weak<Shared>>>);

struct Shared {
    registry: Arc<Registry>,
    entity: Entity,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    index: Index,
    /// The context in which readers follow the changes. Its first read is linearizable, so it is replaced for each new
    /// log, whose position may be ahead of this node's replica.
    reading: Option<Cx>,
    /// When each table is next asked to keep its history.
    renew_at: BTreeMap<String, Time>,
}

/// One stream's place in the index.
pub struct Subscription {
    cx: Cx,
    shared: Arc<Shared>,
    /// The stream's number in the index, or 0 before it has registered.
    watcher: u64,
    covered: Vec<InterestsRequest>,
}

/// Ends a wait when it is dropped.
struct Sleep<'a>(&'a Subscription);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Subscription {
    /// Returns a subscription for the table with this id, and for the other tables of its database.
    pub fn new(cx: &Cx, table: &str) -> Subscription {
        let registry = cx.node_context().resources().get_or_default::<Registry>();
        let entity = (cx.account(), of_table(&InspectRequest { table: table.into() }));
        let mut all = lock(&registry.0);
        let shared = all.get(&entity).and_then(Weak::upgrade).unwrap_or_else(|| {
            Arc::new(Shared { registry: registry.clone(), entity: entity.clone(), state: Mutex::default() })
        });
        all.insert(entity, Arc::downgrade(&shared));
        Subscription { cx: cx.clone(), shared, watcher: 0, covered: vec![] }
    }

    /// Makes [`changed`](Self::changed) report what may alter the results of these queries from now on. Call it before
    /// each run of the queries. It does nothing if they are still covered. Otherwise it forgets the changes so far, and
    /// returns `true`.
    pub async fn cover(&mut self, queries: &[InterestsRequest]) -> Result<bool> {
        let is_new = self.covered != queries || self.state().index.is_outdated(self.watcher);
        if is_new {
            self.register(queries, None).await?;
            self.covered = queries.to_vec();
        }
        Ok(is_new)
    }

    /// Waits until the covered queries must run again. This method is cancel-safe.
    pub async fn changed(&self) -> Result<Affected> {
        self.wait(|index| index.take_changes(self.watcher)).await
    }

    /// Waits until a watcher that follows the change log has something to do, and moves `request.after` past the
    /// changes that do not concern it. Returns the version of a `sync` to send, or `None` if `request` is to be run.
    /// `sent` is as for [`Index::next`].
    pub async fn advance(&mut self, request: &mut FeedRequest, sent: Option<i64>) -> Result<Option<i64>> {
        let now = || self.cx.node_context().now();
        let next = self.wait(|index| index.next(self.watcher, &mut request.after, sent, now())).await?;
        request.within = match next {
            Next::Sync(version) => return Ok(Some(version)),
            Next::Read(ranges) => ranges,
            Next::Register => {
                let query = InterestsRequest::default().table(request.table.clone()).filter(request.filter.clone());
                self.register(&[query], Some(&*request)).await?;
                // Reading one change shows whether the change log can still serve this watcher and its position.
                vec![VersionRange { after: request.after, until: request.after.saturating_add(1) }]
            }
        };
        Ok(None)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.shared.state)
    }

    async fn register(&mut self, queries: &[InterestsRequest], feed: Option<&FeedRequest>) -> Result<()> {
        let mut interests = vec![];
        for query in queries {
            interests.push(call(&self.cx, query.clone()).await?);
        }
        let mut state = lock(&self.shared.state);
        let newest_log = state.index.newest_log;
        // The earlier entry is removed last, so that its logs keep their recent changes.
        let earlier = std::mem::replace(&mut self.watcher, state.index.add(interests, feed));
        state.index.remove(earlier);
        if state.index.newest_log != newest_log {
            state.reading = None;
            state.index.wake_reader();
        }
        Ok(())
    }

    async fn wait<T>(&self, mut ready: impl FnMut(&mut Index) -> Option<T>) -> Result<T> {
        let _sleep = Sleep(self);
        loop {
            let ready_or_reader = poll_fn(|task| {
                let index = &mut self.state().index;
                let found = ready(index);
                if found.is_some() || index.sleep(self.watcher, task.waker()) {
                    Poll::Ready(found)
                } else {
                    Poll::Pending
                }
            });
            if let Some(found) = ready_or_reader.await {
                return Ok(found);
            }
            // Few streams ever read, so the others do not carry the memory for it.
            Box::pin(self.read_changes()).await?;
        }
    }

    /// Waits for the next changes and passes them to the index. It returns early if a log is added.
    async fn read_changes(&self) -> Result<()> {
        self.retain_histories().await;
        let (cx, newest_log, (numbers, positions)): (_, _, (Vec<_>, Vec<_>)) = {
            let State { index, reading, .. } = &mut *self.state();
            let logs = index.open_logs().map(|(number, log)| (number, log.position.clone())).unzip();
            (reading.get_or_insert_with(|| self.cx.under(" watchers")).clone(), index.newest_log, logs)
        };
        let time = if positions.iter().any(|position| position.uses_time) { TICK } else { WAIT };
        let nothing = Fingerprints { logs: vec![Some(vec![]); positions.len()] };
        let request = FingerprintsRequest { table: self.shared.entity.1.clone(), positions };
        let mut following = pin!(cx.follow_for(request, &nothing, time));
        let reply = poll_fn(|task| {
            let reply = following.as_mut().poll(task);
            let index = &mut self.state().index;
            index.sleep(self.watcher, task.waker());
            if reply.is_pending() && index.newest_log != newest_log { Poll::Ready(Ok(None)) } else { reply }
        });
        let (logs, result) = match reply.await {
            Ok(reply) => (reply.unwrap_or_else(|| nothing.clone()).logs, Ok(())),
            // The other streams find out for themselves whether they can go on.
            Err(error) => (vec![None; numbers.len()], Err(as_own(error))),
        };
        let (now, mut state) = (self.cx.node_context().now(), self.state());
        for (number, changes) in numbers.into_iter().zip(logs) {
            match changes {
                Some(changes) => state.index.append(number, changes, now),
                None => state.index.close(number),
            }
        }
        result
    }

    async fn retain_histories(&self) {
        let now = self.cx.node_context().now();
        let due: Vec<String> = {
            let State { index, renew_at, .. } = &mut *self.state();
            renew_at.retain(|_, due| now < *due);
            let wanted = index.open_logs().filter(|(_, log)| log.history_users > 0).map(|(_, log)| &log.position.table);
            wanted.filter(|table| !renew_at.contains_key(*table)).cloned().collect()
        };
        for table in due {
            // Errors are ignored. Without a history, each update wakes all watchers of the table.
            let _ = self.cx.call(RetainRequest { table: table.clone() }).await;
            self.state().renew_at.insert(table, now.plus(RENEW_AFTER));
        }
    }
}

impl Drop for Sleep<'_> {
    fn drop(&mut self) {
        self.0.state().index.stop_sleeping(self.0.watcher);
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.state().index.remove(self.watcher);
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        let mut all = lock(&self.registry.0);
        // A new subscription may have replaced the entry already.
        if all.get(&self.entity).is_some_and(|shared| shared.strong_count() == 0) {
            all.remove(&self.entity);
        }
    }
}
