//! Lets the calls that arrive at a node together share one read of their class.
//!
//! A call joins only a read that has not begun, so it sees every deploy that returned before it arrived (P35). Nothing
//! is kept once the read has begun.

use super::classes;
use super::rows::fresh;
use crate::api::*;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared, WeakShared};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;

type Reading = BoxFuture<'static, Result<Arc<Loaded>>>;
/// An account and a class.
type Key = (Arc<str>, String);

/// A read that has not begun.
struct Planned {
    read: WeakShared<Reading>,
    deadline: Time,
}

#[derive(Default)]
struct Reads(Mutex<BTreeMap<Key, Planned>>);

impl Reads {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, Planned>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reads the version of a class that is in use. This always counts as one call of `cx` (P12).
pub async fn load(cx: &Cx, class: &str) -> Result<Arc<Loaded>> {
    if !cx.skip_id() {
        return classes::load(cx, class).await.map(Arc::new);
    }
    let (read, is_own) = join(cx, class);
    yield_now().await;
    match read.await {
        // The read had another call's deadline, and this call may have more time.
        Err(error) if !is_own && !error.is_refusal() => classes::load(&fresh(cx), class).await.map(Arc::new),
        loaded => loaded,
    }
}

/// Returns a read that has not begun and that ends by this call's deadline, and whether it was made for this call.
fn join(cx: &Cx, class: &str) -> (Shared<Reading>, bool) {
    let (reads, key) = (cx.node_context().resources().get_or_default::<Reads>(), (cx.account(), class.to_string()));
    let deadline = cx.node_context().now().plus(cx.time_left().unwrap_or_default());
    let mut all = reads.lock();
    if let Some(read) = all.get(&key).filter(|next| next.deadline <= deadline).and_then(|next| next.read.upgrade()) {
        return (read, false);
    }
    // A read never begins if all its callers have left.
    all.retain(|_, next| next.read.upgrade().is_some());
    let read = begin(fresh(cx), reads.clone(), key.clone()).boxed().shared();
    all.extend(read.downgrade().map(|read| (key, Planned { read, deadline })));
    (read, true)
}

async fn begin(cx: Cx, reads: Arc<Reads>, key: Key) -> Result<Arc<Loaded>> {
    reads.lock().remove(&key);
    classes::load(&cx, &key.1).await.map(Arc::new)
}

/// Lets the tasks that are ready run first.
async fn yield_now() {
    let mut has_yielded = false;
    std::future::poll_fn(|task| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        task.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
