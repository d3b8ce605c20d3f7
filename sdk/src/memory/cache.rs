//! [`ContentCache`], a node's cache of what it has made from stored content, such as thumbnails and the pages of sites.
//!
//! An entry is keyed by the digest of the stored content that it was made from, so it never becomes wrong and nothing
//! invalidates it. The cache knows nothing about permissions. For each request, a service must first make a
//! linearizable query that returns the current digest and says whether the visitor may see the content.
//!
//! A query can also keep a copy of rows here, which it [refreshes](ContentCache::refresh) before each use.

use super::{WorkMemory, lock};
use crate::public::Served;
use crate::{Cx, Resources, Result};
use lru::LruCache;
use std::any::{Any, type_name};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The size of the cache in sandboxes and simulations, which have no memory pool.
const BYTES_DEFAULT: u64 = 32 << 20;
/// An estimate of what an entry needs besides its content and the text of its key.
const ENTRY_OVERHEAD_BYTES: usize = 512;

/// Holds served content up to a size, and evicts what was used least recently. Clones refer to the same cache.
#[derive(Clone)]
pub struct ContentCache(Arc<Mutex<State>>);

/// Asks for the total bytes of a copy, and returns whether they are granted. See [`ContentCache::refresh`].
pub type Reserve<'a> = &'a dyn Fn(usize) -> bool;

/// Accounts do not share entries, because a fast response would reveal that another account has the same content.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Key {
    account: Arc<str>,
    digest: String,
    part: String,
}

struct Entry {
    content: Arc<dyn Any + Send + Sync>,
    bytes: u64,
    is_copy: bool,
    /// The value of [`State::sweeps`] when the entry was last used.
    last_used: u64,
}

/// The result of a load. The request that is loading holds the lock, and the others wait for it.
type Slot = futures::lock::Mutex<Option<Arc<Served>>>;

struct State {
    entries: LruCache<Key, Entry>,
    /// The keys that are being loaded, each with the number of requests that want it.
    loading: BTreeMap<Key, (Arc<Slot>, usize)>,
    bytes: u64,
    /// The part of `bytes` that copies of rows use.
    copy_bytes: u64,
    bytes_max: u64,
    /// The memory of the pool that no work has reserved.
    room_bytes: u64,
    sweeps: u64,
}

/// A request that has not found its key. Dropping the last one removes the key from [`State::loading`].
struct Miss<'a> {
    cache: &'a ContentCache,
    key: Key,
    slot: Arc<Slot>,
}

impl Default for ContentCache {
    fn default() -> ContentCache {
        ContentCache::new(BYTES_DEFAULT)
    }
}

impl ContentCache {
    /// How often a node calls [`ContentCache::sweep`]. An unused entry stays for at most twice this time.
    pub const SWEEP_INTERVAL: Duration = Duration::from_secs(30 * 60);

    /// Creates a cache that holds at most `bytes_max`.
    pub fn new(bytes_max: u64) -> ContentCache {
        let (entries, loading) = (LruCache::unbounded(), BTreeMap::new());
        let state = State { entries, loading, bytes: 0, copy_bytes: 0, bytes_max, room_bytes: bytes_max, sweeps: 0 };
        ContentCache(Arc::new(Mutex::new(state)))
    }

    /// Returns the cache of the node's memory pool or, if there is no pool, the one among the node's resources.
    pub fn of(cx: &Cx) -> ContentCache {
        ContentCache::among(&cx.node_context().resources())
    }

    pub(crate) fn among(resources: &Resources) -> ContentCache {
        match resources.get::<WorkMemory>() {
            Some(memory) => memory.pool().cache(),
            None => ContentCache::clone(&resources.get_or_default::<ContentCache>()),
        }
    }

    /// Returns the memory that the entries use.
    pub fn used_bytes(&self) -> u64 {
        lock(&self.0).bytes
    }

    /// Returns what the calling account has cached for `digest` and `part`, or else runs `load` and caches its result.
    ///
    /// `part` says what is made from the stored content, such as an edit or a span. `load` must fail if the content that
    /// it reads no longer has this digest. Concurrent misses share one load. If that load fails, is cancelled or does not
    /// fit into the cache, the next waiting request runs its own. A result that is not cached has no other reference.
    pub async fn get_or_load<F: Future<Output = Result<Served>>>(
        &self,
        cx: &Cx,
        digest: &str,
        part: String,
        load: impl FnOnce() -> F,
    ) -> Result<Arc<Served>> {
        let key = Key { account: cx.account(), digest: digest.into(), part };
        let miss = match self.find(key) {
            Ok(content) => return Ok(content),
            Err(miss) => miss,
        };
        let mut slot = miss.slot.lock().await;
        if let Some(content) = &*slot {
            return Ok(content.clone());
        }
        // The box keeps the futures of requests that hit the cache small.
        let mut loaded = Box::pin(load()).await?;
        loaded.content.0.shrink_to_fit();
        let content = Arc::new(loaded);
        let is_cached = lock(&self.0).insert_served(miss.key.clone(), content.clone());
        *slot = is_cached.then(|| content.clone());
        Ok(content)
    }

    /// Brings the copy of rows that `account` keeps under `name` up to date, and returns it. A copy that is not cached
    /// starts as the default. If `update` fails, the copy is dropped. Concurrent queries wait for each other, so that the
    /// rows are loaded once.
    ///
    /// Before `update` changes the size of the copy, it must reserve the new size. All copies together get three quarters
    /// of the cache, and none evicts another, because each would then be loaded again for every query.
    pub fn refresh<T: Default + Send + Sync + 'static>(
        &self,
        account: &Arc<str>,
        name: String,
        update: impl FnOnce(&mut Arc<T>, Reserve) -> Result<()>,
    ) -> Result<Arc<T>> {
        let key = Key { account: account.clone(), digest: name, part: type_name::<T>().into() };
        let slot: Arc<Mutex<Arc<T>>> = {
            let mut state = lock(&self.0);
            state.get(&key).unwrap_or_else(|| {
                let empty = Arc::<Mutex<Arc<T>>>::default();
                state.insert_copy(&key, empty.clone(), 0);
                empty
            })
        };
        let reserve = |bytes| lock(&self.0).insert_copy(&key, slot.clone(), bytes);
        let mut kept = lock(&slot);
        let mut copy = std::mem::take(&mut *kept);
        if let Err(error) = update(&mut copy, &reserve) {
            reserve(0);
            return Err(error);
        }
        *kept = copy.clone();
        Ok(copy)
    }

    /// Evicts the entries that have not been used since the previous sweep. This is how the content of deleted files and
    /// of erased accounts leaves the memory, because no request can use it any more.
    pub fn sweep(&self) {
        let mut state = lock(&self.0);
        while state.entries.peek_lru().is_some_and(|(_, oldest)| oldest.last_used < state.sweeps) {
            state.evict_oldest();
        }
        state.sweeps += 1;
    }

    /// Limits the cache to the memory that the pool has free, and evicts entries until it fits.
    pub(crate) fn set_room(&self, bytes: u64) {
        let mut state = lock(&self.0);
        state.room_bytes = bytes;
        state.evict_excess();
    }

    fn find(&self, key: Key) -> Result<Arc<Served>, Miss<'_>> {
        let mut state = lock(&self.0);
        if let Some(content) = state.get(&key) {
            return Ok(content);
        }
        let (slot, requests) = state.loading.entry(key.clone()).or_insert_with(|| (Arc::new(Slot::new(None)), 0));
        *requests += 1;
        Err(Miss { cache: self, key, slot: slot.clone() })
    }
}

impl Key {
    /// Returns the memory that an entry needs besides its content.
    fn bytes(&self) -> u64 {
        (self.account.len() + self.digest.len() + self.part.len() + ENTRY_OVERHEAD_BYTES) as u64
    }
}

impl Entry {
    fn copy_bytes(&self) -> u64 {
        if self.is_copy { self.bytes } else { 0 }
    }
}

impl State {
    fn get<T: Send + Sync + 'static>(&mut self, key: &Key) -> Option<Arc<T>> {
        let entry = self.entries.get_mut(key)?;
        entry.last_used = self.sweeps;
        entry.content.clone().downcast().ok()
    }

    /// Adds an entry, unless it would displace more than a quarter of a full cache or the pool has no room for it.
    /// Returns whether it was added.
    fn insert_served(&mut self, key: Key, content: Arc<Served>) -> bool {
        let bytes = key.bytes() + content.content.0.len() as u64;
        let fits = bytes <= (self.bytes_max / 4).min(self.room_bytes);
        if fits {
            self.insert(key, Entry { content, bytes, is_copy: false, last_used: self.sweeps });
        }
        fits
    }

    /// Adds or resizes a copy, unless the other copies leave no room for it. Returns whether it has done so.
    fn insert_copy(&mut self, key: &Key, content: Arc<dyn Any + Send + Sync>, content_bytes: usize) -> bool {
        let bytes = key.bytes() + content_bytes as u64;
        let of_others = self.copy_bytes - self.entries.peek(key).map_or(0, Entry::copy_bytes);
        let fits = of_others + bytes <= self.bytes_max.min(self.room_bytes) / 4 * 3;
        if fits {
            self.insert(key.clone(), Entry { content, bytes, is_copy: true, last_used: self.sweeps });
        }
        fits
    }

    fn insert(&mut self, key: Key, entry: Entry) {
        self.bytes += entry.bytes;
        self.copy_bytes += entry.copy_bytes();
        if let Some(replaced) = self.entries.put(key, entry) {
            self.release(&replaced);
        }
        self.evict_excess();
    }

    fn release(&mut self, entry: &Entry) {
        self.bytes -= entry.bytes;
        self.copy_bytes -= entry.copy_bytes();
    }

    fn evict_excess(&mut self) {
        while self.bytes > self.bytes_max.min(self.room_bytes) {
            self.evict_oldest();
        }
    }

    fn evict_oldest(&mut self) {
        let (_, oldest) = self.entries.pop_lru().expect("a cache that uses memory has an entry");
        self.release(&oldest);
    }
}

impl Drop for Miss<'_> {
    fn drop(&mut self) {
        let mut state = lock(&self.cache.0);
        let Some((_, requests)) = state.loading.get_mut(&self.key) else { return };
        *requests -= 1;
        if *requests == 0 {
            state.loading.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::{Claim, Kind, Pool, no_memory};
    use crate::{Sandbox, Service};
    use futures::FutureExt;
    use futures::channel::oneshot;

    /// The content for which an entry of these tests counts as a little less than 10,000 bytes.
    const CONTENT_BYTES: usize = 9400;

    fn cx() -> Cx {
        Sandbox::new(Service::new("pages", "For tests")).cx()
    }

    fn content(bytes: usize) -> Served {
        Served::content("text/plain", vec![0; bytes])
    }

    /// Requests content of this size, and returns whether it had to be loaded.
    fn loads(cache: &ContentCache, digest: &str, bytes: usize) -> bool {
        let (cx, mut is_loaded) = (cx(), false);
        let load = || {
            is_loaded = true;
            std::future::ready(Ok(content(bytes)))
        };
        let found = cache.get_or_load(&cx, digest, String::new(), load).now_or_never().unwrap().unwrap();
        assert_eq!(found.content.0.len(), bytes);
        is_loaded
    }

    #[test]
    fn the_least_recently_used_entry_is_evicted() {
        let cache = ContentCache::new(40_000);
        let loaded = ["a", "b", "c", "d", "a", "e", "a", "c", "b"].map(|digest| loads(&cache, digest, CONTENT_BYTES));
        assert_eq!(loaded, [true, true, true, true, false, true, false, false, true]);
        assert!(cache.used_bytes() <= 40_000);
    }

    #[test]
    fn content_that_is_too_large_is_served_and_evicts_nothing() {
        let cache = ContentCache::new(40_000);
        assert!(loads(&cache, "small", 1) && loads(&cache, "large", 39_000) && loads(&cache, "large", 39_000));
        assert!(!loads(&cache, "small", 1));
    }

    #[test]
    fn the_cache_gives_its_memory_to_work_that_needs_it() {
        let pool = Pool::new(320_000);
        let cache = pool.cache();
        assert!(["a", "b", "c", "d"].iter().all(|digest| loads(&cache, digest, CONTENT_BYTES)));
        let work = pool.try_take(Claim::new("a", Kind::Computation), 305_000).unwrap();
        assert!(!loads(&cache, "d", CONTENT_BYTES) && loads(&cache, "c", CONTENT_BYTES));
        assert!(pool.used_bytes() + cache.used_bytes() <= pool.capacity());
        drop(work);
        assert!(loads(&cache, "a", CONTENT_BYTES) && !loads(&cache, "c", CONTENT_BYTES));
    }

    /// Adds 1 to a cached number, if it gets this many bytes.
    fn count(cache: &ContentCache, account: &str, bytes: usize) -> u32 {
        let add = |number: &mut Arc<u32>, reserve: Reserve| {
            *Arc::make_mut(number) += u32::from(reserve(bytes));
            Ok(())
        };
        *cache.refresh(&account.into(), "n".into(), add).unwrap()
    }

    #[test]
    fn a_copy_belongs_to_one_account_and_is_dropped_if_its_update_fails() {
        let cache = ContentCache::new(40_000);
        assert_eq!(["a", "a", "b", "a"].map(|account| count(&cache, account, 9000)), [1, 2, 1, 3]);
        assert!(cache.refresh(&"a".into(), "n".into(), |_: &mut Arc<u32>, _| Err(no_memory())).is_err());
        assert!(cache.used_bytes() < 12_000);
        assert_eq!(count(&cache, "a", 4), 1);
    }

    #[test]
    fn copies_evict_neither_each_other_nor_all_served_content() {
        let cache = ContentCache::new(40_000);
        assert!(loads(&cache, "page", CONTENT_BYTES));
        assert_eq!(["a", "b", "a", "b"].map(|account| count(&cache, account, 20_000)), [1, 0, 2, 0]);
        assert_eq!((count(&cache, "b", 8000), count(&cache, "a", 30_000)), (1, 2));
        assert!(!loads(&cache, "page", CONTENT_BYTES));
    }

    #[test]
    fn a_copy_gives_its_memory_to_work_that_needs_it() {
        let pool = Pool::new(320_000);
        let cache = pool.cache();
        assert_eq!([25_000; 2].map(|bytes| count(&cache, "a", bytes)), [1, 2]);
        let _work = pool.try_take(Claim::new("a", Kind::Computation), 305_000).unwrap();
        assert_eq!([25_000, 10_000].map(|bytes| count(&cache, "a", bytes)), [0, 1]);
        assert!(pool.used_bytes() + cache.used_bytes() <= pool.capacity());
    }

    #[test]
    fn two_sweeps_evict_an_entry_unless_it_is_used_between_them() {
        let cache = ContentCache::default();
        assert!(loads(&cache, "used", 1) && loads(&cache, "unused", 1));
        cache.sweep();
        assert!(!loads(&cache, "used", 1));
        cache.sweep();
        assert!(!loads(&cache, "used", 1) && loads(&cache, "unused", 1));
        (0..2).for_each(|_| cache.sweep());
        assert_eq!(cache.used_bytes(), 0);
    }

    #[test]
    fn a_waiting_request_takes_over_from_a_load_that_fails_or_is_cancelled() {
        for is_cancelled in [false, true] {
            let (cache, cx) = (ContentCache::default(), cx());
            let (fail, failure) = oneshot::channel::<Result<Served>>();
            let load = move || failure.map(|result| result.unwrap());
            let mut first = Box::pin(cache.get_or_load(&cx, "a", String::new(), load));
            let waiter =
                |bytes| Box::pin(cache.get_or_load(&cx, "a", String::new(), move || async move { Ok(content(bytes)) }));
            let (mut second, mut third) = (waiter(2), waiter(3));
            assert!(first.as_mut().now_or_never().is_none());
            assert!(second.as_mut().now_or_never().is_none() && third.as_mut().now_or_never().is_none());
            if !is_cancelled {
                fail.send(Err(no_memory())).unwrap();
                assert!(first.as_mut().now_or_never().unwrap().is_err());
            }
            drop(first);
            assert_eq!([second, third].map(|request| request.now_or_never().unwrap().unwrap().size), [2, 2]);
            assert!(lock(&cache.0).loading.is_empty());
        }
    }
}
