//! Shows that an entity is unchanged without reading it.
//!
//! A replica reports changed rows before it counts their entry as applied. If it has caught up with its leader and has
//! reported none of an entity's rows, that entity is therefore unchanged. All watches of a group share that check.

use super::watches::Watch;
use crate::call::{EntityWatch, boxed};
use crate::clock::monotonic_now;
use cluster::group::Group;
use futures::FutureExt;
use futures::future::BoxFuture;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long the result of one check is reused.
const SHARED_FOR: Duration = Duration::from_millis(250);
/// How long a watch waits for its group. Most elections end within this time.
const WAIT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Tracks when the local replica of a group was last known to have every acknowledged write.
pub(super) struct Freshness {
    group: Arc<dyn Group>,
    caught_up_at: Mutex<Option<Instant>>,
    /// Held during a check.
    checking: tokio::sync::Mutex<()>,
}

impl Freshness {
    pub(super) fn of(group: Arc<dyn Group>) -> Arc<Freshness> {
        Arc::new(Freshness { group, caught_up_at: Mutex::default(), checking: Default::default() })
    }

    fn recent(&self, now: Instant) -> Option<Instant> {
        self.caught_up_at.lock().unwrap_or_else(PoisonError::into_inner).filter(|at| now < *at + SHARED_FOR)
    }

    async fn check(&self, called: Instant) -> Instant {
        let _only = self.checking.lock().await;
        loop {
            if let Some(at) = self.recent(called) {
                return at;
            }
            let asked = monotonic_now();
            // The only voter of a group reports a write's rows before it acknowledges the write.
            if self.group.sole().is_some() || cluster::meta::caught_up(&*self.group).await.is_ok() {
                *self.caught_up_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(asked);
            } else {
                // tidy: sleep because a group without a leader refuses the check at once
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
    }
}

pub(super) struct LocalWatch {
    /// The watch, until it reports a change.
    pub(super) watch: Option<Watch>,
    pub(super) freshness: Arc<Freshness>,
}

impl EntityWatch for LocalWatch {
    fn unchanged_until(&mut self) -> BoxFuture<'_, Option<Instant>> {
        Box::pin(async move {
            let now = monotonic_now();
            let at = match self.freshness.recent(now) {
                Some(at) => at,
                None => boxed(|| tokio::time::timeout(WAIT, self.freshness.check(now))).await.ok()?,
            };
            self.watch.take_if(|watch| watch.changed().now_or_never().is_some());
            self.watch.as_ref().map(|_| at)
        })
    }
}
