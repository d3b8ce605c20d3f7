//! A node's cache for results that are not fetched through an `sdk::Provider`, which has a cache of its own.

use lru::LruCache;
use sdk::{Cx, Result, Time};
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::OnceCell;

/// An answer and the time of its arrival.
#[derive(Clone)]
pub struct Cached<V> {
    pub value: V,
    pub at: Time,
    until: Time,
}

/// An account and the key that it looked up.
type Key = (Arc<str>, String);
type Slot<V> = Arc<OnceCell<Result<Cached<V>>>>;

/// Holds up to `N` answers of one type. Accounts do not share entries, because an answer's age would reveal that
/// another account has requested it.
pub struct Cache<V, const N: usize>(Mutex<LruCache<Key, Slot<V>>>);

impl<V, const N: usize> Default for Cache<V, N> {
    fn default() -> Self {
        Cache(Mutex::new(LruCache::new(NonZeroUsize::new(N).unwrap_or(NonZeroUsize::MIN))))
    }
}

impl<V: Clone + Send + Sync + 'static, const N: usize> Cache<V, N> {
    /// Returns the cached answer, or runs `load`, which also says how long to keep it. Concurrent calls share one load
    /// and its error, and if the loading call is cancelled, another takes over.
    pub async fn get(cx: &Cx, key: String, load: impl Future<Output = Result<(V, Duration)>>) -> Result<Cached<V>> {
        let node = cx.node_context();
        let slot = {
            let cache = node.resources().get_or_default::<Self>();
            let mut slots = cache.0.lock().unwrap_or_else(PoisonError::into_inner);
            let slot = slots.get_or_insert_mut((cx.account(), key), Slot::default);
            if slot.get().is_some_and(|loaded| !loaded.as_ref().is_ok_and(|cached| node.now() < cached.until)) {
                *slot = Slot::default();
            }
            slot.clone()
        };
        let stamp = |(value, lifetime)| Cached { value, at: node.now(), until: node.now().plus(lifetime) };
        slot.get_or_init(|| async { load.await.map(stamp) }).await.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::{Sandbox, Service};
    use std::sync::atomic::{AtomicU32, Ordering};

    #[test]
    fn concurrent_misses_share_one_load_within_an_account() {
        let (sandbox, loads) = (Sandbox::new(Service::new("test", "A service for a test")), AtomicU32::new(0));
        let get = |cx: Cx| {
            let loads = &loads;
            async move {
                let load = async {
                    cx.sleep(Duration::from_secs(1)).await;
                    Ok((loads.fetch_add(1, Ordering::Relaxed), Duration::from_secs(10)))
                };
                Cache::<u32, 8>::get(&cx, "key".into(), load).await.unwrap().value
            }
        };
        let all = futures::future::join_all((0..100).map(|_| get(sandbox.cx())));
        assert_eq!(futures::executor::block_on(all), [0; 100]);
        assert_eq!(futures::executor::block_on(get(sandbox.account("other").cx())), 1);
        sandbox.advance(Duration::from_secs(10));
        assert_eq!(futures::executor::block_on(get(sandbox.cx())), 2);
    }
}
