//! The write under a caller's request id, through which an invocation can be looked up and fenced (P6).
//!
//! It must be committed before the invocation's first effect, and before its reply. A short invocation that only reads
//! sends it together with its response, so that the two share a commit.
//!
//! Nobody fences the call of a job. Its announcement only leads from the request id to the journal, so that both are
//! [extended](sdk::retain) together, and no effect waits for it.

use crate::attempts::{GuestService, Start, without_id};
use futures::FutureExt;
use futures::future::{BoxFuture, Either, Shared, select};
use sdk::{Cx, Result};
use std::marker::PhantomData;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// An invocation that runs this long is announced even without an effect, so that a fence no longer stops it.
const POSTPONED_MAX: Duration = Duration::from_millis(100);

type Write = Shared<BoxFuture<'static, Result<()>>>;

/// The default belongs to an invocation that needs no announcement. The lock is fair, so calls keep their order.
#[derive(Clone, Default)]
pub struct Announcement(Option<Arc<Mutex<Write>>>);

impl Announcement {
    pub fn new<S: GuestService>(cx: Cx, invocation: String) -> Announcement {
        let write = async move { cx.call(Start::<S> { invocation, service: PhantomData }).await.map_err(without_id) };
        Announcement(Some(Arc::new(Mutex::new(write.boxed().shared()))))
    }

    /// Makes the write unless it has been made, and returns its result. This is cancel-safe.
    pub async fn make(&self) -> Result<()> {
        let Some(write) = &self.0 else { return Ok(()) };
        let write = write.lock().await;
        write.clone().await
    }

    /// Runs an invocation, and makes the write meanwhile if that takes long.
    pub async fn make_if_slow<T>(&self, cx: &Cx, invocation: impl Future<Output = T> + Unpin) -> T {
        let late = async {
            // Only a sandbox has no deadline, and sleeping would advance its clock.
            if self.is_needed() && cx.time_left().is_some() {
                // tidy: sleep because a short invocation saves a commit by postponing the write
                cx.sleep(POSTPONED_MAX).await;
                // The invocation gets an error when it next needs the write.
                let _ = self.make().await;
            }
        };
        match select(invocation, pin!(late)).await {
            Either::Left((result, _)) => result,
            Either::Right(((), invocation)) => invocation.await,
        }
    }

    /// Returns whether the write is in flight, so that a call of the guest may be waiting for it.
    pub fn is_awaited(&self) -> bool {
        self.0.as_ref().is_some_and(|write| write.try_lock().is_err())
    }

    pub fn is_needed(&self) -> bool {
        self.0.is_some()
    }
}
