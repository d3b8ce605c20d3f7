//! Limits the number of concurrent outbound calls, for the whole node, for each account and for each host.

use futures::FutureExt;
use sdk::fetch::{FetchOptions, QueueObserver};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The limits on concurrent calls, either to targets that callers choose or to servers that the operator has
/// configured.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub node: usize,
    pub account: usize,
    /// The limit for one host. It is counted per account, so that one account's slow calls do not block the host for
    /// others.
    pub host: usize,
}

pub(super) const CALLERS: Limits = Limits { node: 512, account: 128, host: 10 };
/// The limits for servers that the operator has configured. Their calls are counted by host and port, since several
/// such servers often run on one machine.
pub(super) const OPERATOR: Limits = Limits { node: 1024, account: 512, host: 128 };
/// The limits for deployed code. The setting `outbound.script_connections` replaces the one for a host, which
/// leaves connections for visitors while all 256 steps of an account call the same host.
pub(super) const SCRIPTS: Limits = Limits { node: 1024, account: 512, host: 384 };

/// The queues in which one class of outbound calls waits.
pub struct Permits {
    limits: Limits,
    /// `limits.account`, unless [`Permits::reduce`] has lowered it.
    account: AtomicUsize,
    node: Arc<Semaphore>,
    queues: Arc<Mutex<Queues>>,
}

/// An account and a host, or an account alone for all of its hosts.
type Key = (Option<Arc<str>>, Option<String>);
/// The semaphores that are in use, each with the number of calls that hold it or wait for it.
type Queues = BTreeMap<Key, (usize, Arc<Semaphore>)>;

/// The right to make one outbound call. Dropping it admits the next call.
pub struct Permit {
    _host: Place,
    _account: Option<Place>,
    _node: OwnedSemaphorePermit,
}

/// One call's place in a queue, while it waits and while it runs.
struct Place {
    key: Key,
    queues: Arc<Mutex<Queues>>,
    permit: Option<OwnedSemaphorePermit>,
}

/// Reports the end of a wait when it is dropped.
struct Waiting<'a>(&'a QueueObserver);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        (self.0.0)(false);
    }
}

impl Permits {
    /// Returns queues with the default limits for deployed code.
    pub fn for_scripts() -> Permits {
        Permits::new(SCRIPTS)
    }

    /// Waits until a fetch may connect to `host`, and reports any wait to the observer in `options`.
    pub async fn take_for(&self, options: &FetchOptions, host: String) -> Permit {
        self.take_observed(options, host, self.limits.host).await
    }

    pub(super) async fn take_observed(&self, options: &FetchOptions, host: String, host_limit: usize) -> Permit {
        // A changed limit gets a new queue, so that it also applies to a host that is never idle.
        let mut taking = pin!(self.take_within(options.account.as_ref(), format!("{host} {host_limit}"), host_limit));
        if let Some(permit) = taking.as_mut().now_or_never() {
            return permit;
        }
        let _waiting = options.on_queue.as_ref().map(|observer| {
            (observer.0)(true);
            Waiting(observer)
        });
        taking.await
    }

    pub(super) fn new(limits: Limits) -> Permits {
        Permits {
            limits,
            account: limits.account.into(),
            node: Arc::new(Semaphore::new(limits.node)),
            queues: Arc::default(),
        }
    }

    /// Lowers the node's limit to `calls`, of which one account gets half. Call it once, at startup.
    pub(super) fn reduce(&self, calls: usize) {
        let calls = calls.max(2);
        self.node.forget_permits(self.limits.node.saturating_sub(calls));
        self.account.fetch_min(calls / 2, Ordering::Relaxed);
    }

    /// Acquires the most specific permit first, so that a call that waits for a slow host holds no permit that other
    /// calls need.
    pub(super) async fn take(&self, account: Option<&Arc<str>>, host: String) -> Permit {
        self.take_within(account, host, self.limits.host).await
    }

    async fn take_within(&self, account: Option<&Arc<str>>, host: String, host_limit: usize) -> Permit {
        let account: Option<Arc<str>> = account.map(|account| wire::installation::host(account).into());
        let of_host = self.wait((account.clone(), Some(host)), host_limit).await;
        let of_account = match account {
            Some(account) => Some(self.wait((Some(account), None), self.account.load(Ordering::Relaxed)).await),
            None => None,
        };
        Permit { _host: of_host, _account: of_account, _node: acquire(self.node.clone()).await }
    }

    async fn wait(&self, key: Key, limit: usize) -> Place {
        let semaphore = {
            let mut queues = lock(&self.queues);
            let (count, semaphore) = queues.entry(key.clone()).or_insert_with(|| (0, Arc::new(Semaphore::new(limit))));
            *count += 1;
            semaphore.clone()
        };
        let mut place = Place { key, queues: self.queues.clone(), permit: None };
        place.permit = Some(acquire(semaphore).await);
        place
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut queues = lock(&self.queues);
        drop(self.permit.take());
        if let Some((count, _)) = queues.get_mut(&self.key) {
            *count -= 1;
            if *count == 0 {
                queues.remove(&self.key);
            }
        }
    }
}

async fn acquire(semaphore: Arc<Semaphore>) -> OwnedSemaphorePermit {
    semaphore.acquire_owned().await.expect("the semaphore is never closed")
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn per_host_and_per_node_limits_both_apply() {
        let permits = Permits::new(Limits { node: 3, account: 1, host: 2 });
        let take = |host: &str| permits.take(None, host.into()).now_or_never();
        let (first, second) = (take("a").expect("1 of 2"), take("a").expect("2 of 2"));
        assert!(take("a").is_none());
        let other = take("b").expect("3 of 3");
        assert!(take("c").is_none());
        drop(first);
        let again = take("c").expect("a permit is free again");
        drop((second, other, again));
        assert!(lock(&permits.queues).is_empty(), "the queue of an idle host should be removed");
    }

    #[test]
    fn one_account_cannot_take_the_permits_of_another() {
        let permits = Permits::new(Limits { node: 4, account: 2, host: 1 });
        let take = |account: &str, host: &str| permits.take(Some(&account.into()), host.into()).now_or_never();
        let held = [take("ann", "a").expect("1 of 2"), take("ann", "b").expect("2 of 2")];
        assert!(take("ann", "c").is_none());
        assert!(take("bob", "a").is_some());
        drop(held);
        assert!(lock(&permits.queues).is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_reduced_limit_still_leaves_permits_for_other_accounts() {
        let permits = Permits::new(CALLERS);
        permits.reduce(2);
        let take = async |account: &str| {
            let (account, wait) = (account.into(), std::time::Duration::from_secs(1));
            tokio::time::timeout(wait, permits.take(Some(&account), "host".into())).await.ok()
        };
        let taken = [take("a").await, take("a").await, take("b").await, take("c").await];
        assert_eq!(taken.each_ref().map(Option::is_some), [true, false, true, false]);
    }
}
