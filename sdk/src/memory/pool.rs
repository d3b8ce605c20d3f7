//! Lets tasks wait for the memory that the [ledger](crate::memory::ledger) grants.

use super::cache::ContentCache;
use super::ledger::{Id, Ledger};
use super::lock;
use super::shares::Claim;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};

/// The cache of served content gets an eighth of the pool, but no more than this.
const CACHE_BYTES_MAX: u64 = 256 << 20;

/// The memory that a node's work shares. Clones refer to the same memory.
#[derive(Clone)]
pub struct Pool(Arc<Mutex<State>>);

struct State {
    ledger: Ledger,
    wakers: BTreeMap<Id, Waker>,
    /// The cache uses only memory that the ledger has not granted, so work never waits for it.
    cache: ContentCache,
}

/// Memory that counts as used until this is dropped.
#[must_use]
pub struct Reservation {
    pool: Pool,
    id: Id,
}

impl Pool {
    pub fn new(capacity: u64) -> Pool {
        let cache = ContentCache::new((capacity / 8).min(CACHE_BYTES_MAX));
        Pool(Arc::new(Mutex::new(State { ledger: Ledger::new(capacity), wakers: BTreeMap::new(), cache })))
    }

    /// Returns the cache that lives in the pool's free memory.
    pub fn cache(&self) -> ContentCache {
        lock(&self.0).cache.clone()
    }

    pub fn capacity(&self) -> u64 {
        lock(&self.0).ledger.capacity
    }

    /// Returns the memory that work has reserved, which does not include the cache.
    pub fn used_bytes(&self) -> u64 {
        lock(&self.0).ledger.used.total()
    }

    /// Returns how many requests are waiting.
    pub fn waiting(&self) -> usize {
        lock(&self.0).ledger.waiting.len()
    }

    /// Returns a reservation that holds nothing until it [grows](Reservation::grow_to).
    pub fn open(&self, claim: Claim) -> Reservation {
        Reservation { pool: self.clone(), id: lock(&self.0).ledger.open(claim) }
    }

    /// Waits for memory. Returns `None` at once if `bytes` is more than the capacity. Dropping the future withdraws
    /// the request.
    pub async fn take(&self, claim: Claim, bytes: u64) -> Option<Reservation> {
        let reservation = self.open(claim);
        reservation.grow_to(bytes).await.then_some(reservation)
    }

    /// Takes memory if that needs no waiting.
    pub fn try_take(&self, claim: Claim, bytes: u64) -> Option<Reservation> {
        futures::FutureExt::now_or_never(self.take(claim, bytes)).flatten()
    }

    /// Applies a change that returns the requests which it has granted, and wakes their tasks.
    fn change(&self, change: impl FnOnce(&mut State) -> Vec<Id>) {
        let mut state = lock(&self.0);
        let granted: Vec<Waker> = change(&mut state).iter().filter_map(|id| state.wakers.remove(id)).collect();
        state.cache.set_room(state.ledger.capacity.saturating_sub(state.ledger.used.total()));
        drop(state);
        granted.into_iter().for_each(Waker::wake);
    }
}

impl Reservation {
    #[doc(hidden)]
    pub fn bytes(&self) -> u64 {
        lock(&self.pool.0).ledger.entries[&self.id].held
    }

    /// Waits until this holds at least `bytes`. Returns `false` at once if that is more than the pool's capacity. Only
    /// one such future may exist at a time, and dropping it withdraws the request.
    #[doc(hidden)]
    pub async fn grow_to(&self, bytes: u64) -> bool {
        if bytes > self.pool.capacity() {
            return false;
        }
        self.pool.change(|State { ledger, .. }| ledger.want(self.id, bytes.max(ledger.entries[&self.id].held)));
        let _request = Request(self);
        poll_fn(|context| {
            let mut state = lock(&self.pool.0);
            if !state.ledger.waiting.contains(&self.id) {
                return Poll::Ready(true);
            }
            state.wakers.insert(self.id, context.waker().clone());
            Poll::Pending
        })
        .await
    }

    /// Returns whether smaller work is waiting for this memory. Work that can be repeated may then give it up.
    #[doc(hidden)]
    pub fn is_in_the_way(&self) -> bool {
        lock(&self.pool.0).ledger.is_in_the_way(self.id)
    }

    /// Frees what this holds beyond `bytes`.
    #[doc(hidden)]
    pub fn shrink_to(&self, bytes: u64) {
        self.pool.change(|State { ledger, wakers, .. }| {
            wakers.remove(&self.id);
            ledger.want(self.id, bytes.min(ledger.entries[&self.id].held))
        });
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.pool.change(|state| state.ledger.close(self.id));
    }
}

/// Withdraws a request that has not been granted when this is dropped.
struct Request<'a>(&'a Reservation);

impl Drop for Request<'_> {
    fn drop(&mut self) {
        let is_waiting = lock(&self.0.pool.0).ledger.waiting.contains(&self.0.id);
        if is_waiting {
            self.0.shrink_to(u64::MAX);
        }
    }
}
