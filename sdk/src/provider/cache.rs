//! A node's cache of provider replies. It also coalesces identical concurrent requests into one.

use super::state::lock;
use crate::fetch::{Fetch, Fetched};
use crate::{Result, Time};
use lru::LruCache;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tokio::sync::OnceCell;

const BYTES_DEFAULT: usize = 64 << 20;
/// The memory that an entry is assumed to need in addition to its body and headers.
const ENTRY_BYTES: usize = 512;

/// A digest of a whole request. It includes the credentials, so that a new API key bypasses the entries cached with the
/// old one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct CacheKey([u8; 32]);

impl CacheKey {
    pub fn new(account: &str, fetch: &Fetch) -> CacheKey {
        let headers = fetch.headers.iter().flat_map(|(name, value)| [name.as_bytes(), value.as_bytes()]);
        let parts = [account.as_bytes(), fetch.method.name().as_bytes(), fetch.url.as_bytes(), &fetch.body];
        let mut digest = Sha256::new();
        for part in parts.into_iter().chain(headers) {
            digest.update(part.len().to_le_bytes());
            digest.update(part);
        }
        CacheKey(digest.finalize().into())
    }
}

/// A reply and the time of its arrival.
pub(super) struct Cached {
    pub response: Fetched,
    pub at: Time,
}

impl Cached {
    fn bytes(&self) -> usize {
        let headers: usize = self.response.headers.iter().map(|(name, value)| name.len() + value.len()).sum();
        ENTRY_BYTES + headers + self.response.body.capacity()
    }
}

type Flight = Arc<OnceCell<Result<Arc<Cached>>>>;

pub(super) struct Cache {
    entries: Mutex<Entries>,
    flights: Mutex<BTreeMap<CacheKey, Flight>>,
}

struct Entries {
    by_use: LruCache<CacheKey, Arc<Cached>>,
    bytes: usize,
    bytes_max: usize,
}

impl Default for Cache {
    fn default() -> Cache {
        let entries = Entries { by_use: LruCache::unbounded(), bytes: 0, bytes_max: BYTES_DEFAULT };
        Cache { entries: Mutex::new(entries), flights: Mutex::default() }
    }
}

impl Cache {
    pub fn get(&self, key: &CacheKey) -> Option<Arc<Cached>> {
        lock(&self.entries).by_use.get(key).cloned()
    }

    pub fn insert(&self, key: CacheKey, cached: Arc<Cached>) {
        let mut entries = lock(&self.entries);
        entries.bytes += cached.bytes();
        if let Some(old) = entries.by_use.put(key, cached) {
            entries.bytes -= old.bytes();
        }
        entries.evict();
    }

    pub fn set_bytes_max(&self, bytes: usize) {
        let mut entries = lock(&self.entries);
        entries.bytes_max = bytes;
        entries.evict();
    }

    pub fn bytes(&self) -> usize {
        lock(&self.entries).bytes
    }

    /// Runs `load`, unless a load of this key is in flight, whose result is then returned. If the call that is loading
    /// is cancelled, one of the waiting calls takes over.
    pub async fn share(&self, key: CacheKey, load: impl Future<Output = Result<Arc<Cached>>>) -> Result<Arc<Cached>> {
        let flight = lock(&self.flights).entry(key).or_default().clone();
        let waiter = Waiter { cache: self, key, flight: Some(flight) };
        waiter.flight.as_ref().expect("`flight` is set until the waiter is dropped").get_or_init(|| load).await.clone()
    }
}

impl Entries {
    fn evict(&mut self) {
        while self.bytes > self.bytes_max
            && let Some((_, oldest)) = self.by_use.pop_lru()
        {
            self.bytes -= oldest.bytes();
        }
    }
}

/// A guard that removes an in-flight load when it has finished, or when its last waiter is cancelled.
struct Waiter<'a> {
    cache: &'a Cache,
    key: CacheKey,
    flight: Option<Flight>,
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let mut flights = lock(&self.cache.flights);
        // The reference is released under the lock, so that exactly one waiter sees itself as the last.
        drop(self.flight.take());
        if flights.get(&self.key).is_some_and(|flight| flight.initialized() || Arc::strong_count(flight) == 1) {
            flights.remove(&self.key);
        }
    }
}
