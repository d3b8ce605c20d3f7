//! The CPU pool that runs `cx.compute`. Both its threads and its queues are bounded, and no account can take all of
//! either.
//!
//! Each service has its own queue and one dedicated thread, in addition to the shared threads. Slow work of one
//! service, such as resizing pictures, therefore never blocks another service's work, such as checking a password.

use sdk::Result;
use sdk::runtime::Work;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Semaphore;
use wire::error::reasons;

const THREADS_MAX: usize = 16;
/// The most tasks of one service that may wait or run, in total and for one account.
const TASKS_MAX: usize = 256;
const TASKS_PER_ACCOUNT: usize = 64;

pub(crate) struct ComputePool {
    shared_threads: Arc<Semaphore>,
    threads_per_account: usize,
    queues: Arc<Mutex<Queues>>,
}

type Queues = BTreeMap<&'static str, Queue>;

/// The work of one service.
struct Queue {
    own_thread: Arc<Semaphore>,
    /// The accounts that have work here.
    shares: BTreeMap<Arc<str>, Share>,
}

struct Share {
    tasks: usize,
    threads: Arc<Semaphore>,
}

/// Counts a task as waiting or running until it is dropped.
struct Permit {
    service: &'static str,
    account: Arc<str>,
    service_thread: Arc<Semaphore>,
    account_threads: Arc<Semaphore>,
    queues: Arc<Mutex<Queues>>,
}

impl ComputePool {
    pub(crate) fn new(cores: usize) -> ComputePool {
        let threads = cores.clamp(2, THREADS_MAX);
        ComputePool {
            // Each service also has a thread of its own, so a service can still use every core when no other service is
            // busy.
            shared_threads: Arc::new(Semaphore::new(threads - 1)),
            threads_per_account: threads * 3 / 4,
            queues: Arc::default(),
        }
    }

    /// Returns when the work is done. If the future is dropped while it waits, the work never runs.
    pub(crate) async fn run(&self, service: &'static str, account: &Arc<str>, work: Work) -> Result<()> {
        let permit = self.enter(service, account)?;
        // Acquire the account's own permit first, so that one account's long queue does not delay other accounts.
        let account_thread =
            permit.account_threads.clone().acquire_owned().await.expect("the semaphore is never closed");
        let thread = tokio::select! {
            biased;
            own = permit.service_thread.clone().acquire_owned() => own,
            shared = self.shared_threads.clone().acquire_owned() => shared,
        };
        let thread = thread.expect("the semaphore is never closed");
        super::spawn((thread, account_thread, permit), work).await
    }

    fn enter(&self, service: &'static str, account: &Arc<str>) -> Result<Permit> {
        let full = |why| reasons::OVERLOADED.refuse(format!("the CPU pool is full: {why}")).retry_after_ms(250);
        let mut queues = lock(&self.queues);
        let new = || Queue { own_thread: Arc::new(Semaphore::new(1)), shares: BTreeMap::new() };
        let Queue { own_thread, shares } = queues.entry(service).or_insert_with(new);
        if shares.values().map(|share| share.tasks).sum::<usize>() >= TASKS_MAX {
            return Err(full(format!("{TASKS_MAX} computations are pending on this node")));
        }
        let new = || Share { tasks: 0, threads: Arc::new(Semaphore::new(self.threads_per_account)) };
        let share = shares.entry(account.clone()).or_insert_with(new);
        if share.tasks >= TASKS_PER_ACCOUNT {
            return Err(full(format!("{TASKS_PER_ACCOUNT} computations of this account are pending")));
        }
        share.tasks += 1;
        Ok(Permit {
            service,
            account: account.clone(),
            service_thread: own_thread.clone(),
            account_threads: share.threads.clone(),
            queues: self.queues.clone(),
        })
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if let Some(Queue { shares, .. }) = lock(&self.queues).get_mut(self.service)
            && let Some(share) = shares.get_mut(&self.account)
        {
            share.tasks -= 1;
            if share.tasks == 0 {
                shares.remove(&self.account);
            }
        }
    }
}

fn lock(queues: &Mutex<Queues>) -> MutexGuard<'_, Queues> {
    queues.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use futures::future::BoxFuture;
    use std::sync::mpsc;

    /// Submits work that does not end until the returned sender is dropped.
    fn hold<'p>(pool: &'p ComputePool, account: &str) -> (mpsc::Sender<()>, BoxFuture<'p, Result<()>>) {
        let ((release, released), account) = (mpsc::channel(), account.into());
        let work = Box::new(move || assert!(released.recv().is_err()));
        let mut call = async move { pool.run("image", &account, work).await }.boxed();
        assert!((&mut call).now_or_never().is_none());
        (release, call)
    }

    async fn quick(pool: &ComputePool, account: &str) -> Result<()> {
        pool.run("image", &account.into(), Box::new(|| ())).await
    }

    #[tokio::test]
    async fn one_account_cannot_fill_the_queue_or_take_all_threads() {
        let pool = ComputePool::new(2);
        let held: Vec<_> = (0..TASKS_PER_ACCOUNT).map(|_| hold(&pool, "greedy")).collect();
        let refused = quick(&pool, "greedy").await.unwrap_err();
        assert!(refused.is(&reasons::OVERLOADED) && refused.detail.contains("this account"), "{refused}");
        quick(&pool, "modest").await.unwrap();
        for (release, call) in held {
            drop(release);
            call.await.unwrap();
        }
        assert!(lock(&pool.queues)["image"].shares.is_empty());
    }

    #[tokio::test]
    async fn a_cancelled_call_frees_its_queue_slot_but_not_its_thread() {
        let pool = ComputePool::new(2);
        let (releases, calls): (Vec<_>, Vec<_>) = (0..TASKS_MAX).map(|n| hold(&pool, &n.to_string())).unzip();
        assert!(quick(&pool, "late").await.unwrap_err().detail.contains("this node"));
        drop(calls);
        assert_eq!((lock(&pool.queues)["image"].shares.len(), pool.shared_threads.available_permits()), (2, 0));
        drop(releases);
        quick(&pool, "late").await.unwrap();
    }

    #[tokio::test]
    async fn a_service_that_fills_the_pool_does_not_delay_another() {
        let pool = ComputePool::new(2);
        let account = |n: usize| (n / TASKS_PER_ACCOUNT).to_string();
        let _held: Vec<_> = (0..TASKS_MAX).map(|n| hold(&pool, &account(n))).collect();
        assert_eq!(pool.shared_threads.available_permits(), 0);
        pool.run("user", &account(0).into(), Box::new(|| ())).await.unwrap();
    }
}
