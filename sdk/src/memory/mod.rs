//! The memory that a node's pictures, guests, SQL queries and downloads share.
//!
//! A node registers one [`WorkMemory`] as a resource. Work takes a [`Reservation`] from its pool before it loads or
//! runs anything, and waits if there is no room. `shares` says how much each kind of work and each account may use,
//! and `ledger` in which order requests are served. The memory that no work has reserved holds the node's `cache` of
//! served content.

mod cache;
mod ledger;
mod pool;
mod shares;
#[doc(hidden)]
pub mod testing;
#[cfg(test)]
mod tests;

pub use pool::Reservation;
#[doc(hidden)]
pub use {cache::ContentCache, cache::Reserve, pool::Pool, shares::Claim, shares::Kind};

use crate::{Cx, Error, Result};
use futures::future::{Either, select};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::error::reasons;

/// How long work waits if its call has no deadline.
const WAIT_DEFAULT: Duration = Duration::from_secs(60);
/// How long a download from another server may wait, uncounted, for room among the inputs.
const FETCHED_WAIT: Duration = Duration::from_secs(1);

/// A node's memory for computations and for their inputs. Clones share it.
#[derive(Clone)]
pub struct WorkMemory {
    pool: Pool,
    work_bytes: u64,
    /// The separate budget for inputs that [`WorkMemory::new`] promises.
    inputs: Option<Pool>,
    account: Option<Arc<str>>,
    /// This is set in the memory that [`WorkMemory::compute`] passes to its work.
    attempt: Option<Arc<Mutex<Attempt>>>,
}

/// One run of the work of [`WorkMemory::compute`].
struct Attempt {
    held: Option<Reservation>,
    /// The bytes that the work needed and did not get.
    missing: Option<u64>,
}

impl WorkMemory {
    /// Creates a budget of `work_bytes` for running computations, and of `input_bytes` for the inputs of both queued
    /// and running computations.
    pub fn new(work_bytes: u64, input_bytes: u64) -> WorkMemory {
        let inputs = Some(Pool::new(input_bytes));
        WorkMemory { pool: Pool::new(work_bytes), work_bytes, inputs, account: None, attempt: None }
    }

    /// Creates one pool for all work, of which one computation may use three quarters.
    #[doc(hidden)]
    pub fn pooled(bytes: u64) -> WorkMemory {
        WorkMemory { pool: Pool::new(bytes), work_bytes: bytes / 4 * 3, inputs: None, account: None, attempt: None }
    }

    /// Returns the node's memory budget. Sandboxes and simulations register none, so they get an unlimited budget.
    pub fn of(cx: &Cx) -> WorkMemory {
        let Some(memory) = cx.node_context().resource::<WorkMemory>() else {
            return WorkMemory::new(u64::MAX, u64::MAX);
        };
        let account = memory.inputs.is_none().then(|| cx.account());
        WorkMemory { account, ..WorkMemory::clone(&memory) }
    }

    /// Returns the most that one computation can reserve.
    pub fn work_bytes(&self) -> u64 {
        self.work_bytes
    }

    #[doc(hidden)]
    pub fn pool(&self) -> &Pool {
        &self.pool
    }

    /// Counts a computation's input against the input budget. Fails immediately with 429 `overloaded` if it does not
    /// fit.
    pub fn hold_input(&self, bytes: u64) -> Result<Reservation> {
        let (pool, claim) = self.claim(Kind::Input);
        pool.try_take(claim, bytes).ok_or_else(no_memory)
    }

    /// Reserves memory, or returns `None` if `bytes` is more than the whole budget.
    ///
    /// It blocks until other computations have released enough. Call it inside `cx.compute`, and never while the
    /// computation holds another reservation from this method.
    pub fn reserve(&self, bytes: u64) -> Option<Reservation> {
        if bytes > self.work_bytes {
            return None;
        }
        let (pool, claim) = self.claim(Kind::Computation);
        let Some(attempt) = &self.attempt else { return futures::executor::block_on(pool.take(claim, bytes)) };
        let mut attempt = lock(attempt);
        let enough = attempt.held.take().filter(|held| held.bytes() >= bytes);
        attempt.held = enough.or_else(|| pool.try_take(claim.clone(), bytes));
        attempt.missing = attempt.held.is_none().then_some(bytes);
        // The attempt keeps the memory, so that work which reserves twice is not interrupted twice.
        attempt.held.is_some().then(|| pool.open(claim))
    }

    /// Waits for memory until nine tenths of the call's remaining time have passed, and then fails with 429.
    #[doc(hidden)]
    pub async fn wait(&self, cx: &Cx, kind: Kind, bytes: u64) -> Result<Reservation> {
        self.wait_for(cx, time_to_start(cx), kind, bytes).await
    }

    /// Waits for memory, and fails with 429 when `time` has passed.
    #[doc(hidden)]
    pub async fn wait_for(&self, cx: &Cx, time: Duration, kind: Kind, bytes: u64) -> Result<Reservation> {
        let (pool, claim) = self.claim(kind);
        match select(pin!(pool.take(claim, bytes)), pin!(cx.sleep(time))).await {
            Either::Left((Some(reservation), _)) => Ok(reservation),
            _ => Err(no_memory()),
        }
    }

    /// Counts an input that has been fetched. It waits only briefly, because nothing else bounds such inputs.
    #[doc(hidden)]
    pub async fn hold_fetched(&self, cx: &Cx, bytes: u64) -> Result<Reservation> {
        self.wait_for(cx, FETCHED_WAIT.min(time_to_start(cx)), Kind::Input, bytes).await
    }

    /// Runs `work` in the CPU pool, or fails with 429 if it cannot start in time.
    ///
    /// The work learns how much memory it needs, and calls [`WorkMemory::reserve`], which does not block there. If
    /// there is no room, the work must return. Its result is discarded, and it runs again once the memory has been
    /// granted. No thread waits meanwhile, so smaller work can pass.
    #[doc(hidden)]
    pub async fn compute<T, W>(&self, cx: &Cx, work: W) -> Result<T>
    where
        T: Send + 'static,
        W: Fn(&WorkMemory) -> T + Send + Sync + 'static,
    {
        let (work, mut held) = (Arc::new(work), None);
        loop {
            let attempt = Arc::new(Mutex::new(Attempt { held, missing: None }));
            let (work, memory) = (work.clone(), WorkMemory { attempt: Some(attempt.clone()), ..self.clone() });
            let run = move || {
                let result = work(&memory);
                let mut attempt = lock(&attempt);
                attempt.held = None;
                attempt.missing.map_or(Ok(result), Err)
            };
            match compute_in_time(cx, run).await? {
                Ok(result) => return Ok(result),
                Err(bytes) => held = Some(self.wait(cx, Kind::Computation, bytes).await?),
            }
        }
    }

    fn claim(&self, kind: Kind) -> (&Pool, Claim) {
        let (pool, kind) = match &self.inputs {
            Some(inputs) if kind == Kind::Input => (inputs, Kind::Computation),
            _ => (&self.pool, kind),
        };
        let anonymous = Claim { account: None, kind, depth: 0 };
        (pool, self.account.as_ref().map_or(anonymous, |account| Claim::new(account, kind)))
    }
}

/// Returns the error for work that has not started because there was no memory for it.
#[doc(hidden)]
pub fn no_memory() -> Error {
    reasons::OVERLOADED.refuse("other work is using this node's memory: try again shortly").retry_after_ms(500)
}

fn time_to_start(cx: &Cx) -> Duration {
    cx.time_left().map_or(WAIT_DEFAULT, |left| left - left / 10)
}

/// Works like `cx.compute`, but refuses work that is still queued shortly before the call's deadline.
async fn compute_in_time<T: Send + 'static>(cx: &Cx, work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
    // Whichever of the thread and the timer sets this first decides whether the work runs.
    let is_decided = Arc::new(AtomicBool::new(false));
    let in_thread = is_decided.clone();
    let computing = pin!(cx.compute(move || (!in_thread.swap(true, Ordering::Relaxed)).then(work)));
    let result = match select(computing, pin!(cx.sleep(time_to_start(cx)))).await {
        Either::Left((result, _)) => result?,
        Either::Right(((), computing)) if is_decided.swap(true, Ordering::Relaxed) => computing.await?,
        Either::Right(_) => None,
    };
    let busy = || reasons::OVERLOADED.refuse("other work is using this node's processors: try again shortly");
    result.ok_or_else(|| busy().retry_after_ms(500))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
