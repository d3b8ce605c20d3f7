//! [`Providers`], what one node remembers about the providers that it has called.

use super::cache::Cache;
use super::health::Health;
use lru::LruCache;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The most servers whose health is tracked. Callers can name servers, so the number needs a bound.
const SERVERS_MAX: NonZeroUsize = NonZeroUsize::new(1024).unwrap();

/// The cache, limits and counters of all providers. It is one of the node's [`Resources`](crate::Resources).
pub struct Providers {
    pub(super) cache: Cache,
    health: Mutex<LruCache<(&'static str, String), Health>>,
    stats: Mutex<BTreeMap<&'static str, ProviderStats>>,
}

/// The counters of one provider since the node started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProviderStats {
    /// The requests that were sent, including retries.
    pub requests: u64,
    /// The total time until the heads of their replies arrived.
    pub time: Duration,
    /// The calls that failed after all retries.
    pub failures: u64,
    /// The calls that the rate limit or the circuit breaker did not admit.
    pub rejected: u64,
    /// The calls that got a fresh cached reply.
    pub cache_hits: u64,
    /// The calls that got a stale cached reply in place of an error.
    pub stale_replies: u64,
}

impl Default for Providers {
    fn default() -> Providers {
        Providers { cache: Cache::default(), health: Mutex::new(LruCache::new(SERVERS_MAX)), stats: Mutex::default() }
    }
}

impl Providers {
    /// Sets the most bytes that cached replies may take, which is 64 MiB by default.
    pub fn set_cache_bytes(&self, bytes: usize) {
        self.cache.set_bytes_max(bytes);
    }

    /// Returns the bytes that cached replies take.
    pub fn cache_bytes(&self) -> usize {
        self.cache.bytes()
    }

    /// Returns the counters of each provider that has been used, by name.
    pub fn stats(&self) -> BTreeMap<&'static str, ProviderStats> {
        lock(&self.stats).clone()
    }

    pub(super) fn count(&self, provider: &'static str, change: impl FnOnce(&mut ProviderStats)) {
        change(lock(&self.stats).entry(provider).or_default());
    }

    pub(super) fn health<T>(&self, provider: &'static str, server: &str, with: impl FnOnce(&mut Health) -> T) -> T {
        with(lock(&self.health).get_or_insert_mut((provider, server.into()), Health::default))
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
