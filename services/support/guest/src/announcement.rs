//! The write under a caller's request id, through which an invocation can be looked up and fenced (P6).
//!
//! It must be committed before the invocation's first effect, and before its reply. An invocation that only reads sends
//! it together with its response, so that the two share a commit.

use crate::attempts::{GuestService, Start, without_id};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use sdk::{Cx, Result};
use std::marker::PhantomData;
use std::sync::Arc;
use tokio::sync::Mutex;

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

    /// Returns whether a call of the guest is waiting for the write.
    pub fn is_awaited(&self) -> bool {
        self.0.as_ref().is_some_and(|write| write.try_lock().is_err())
    }

    pub fn is_needed(&self) -> bool {
        self.0.is_some()
    }
}
