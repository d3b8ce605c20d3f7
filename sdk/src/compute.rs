//! Runs CPU-heavy work outside the threads that serve calls.

use crate::{Cx, Result};
use futures::channel::oneshot;
use std::panic::{AssertUnwindSafe, catch_unwind};
use wire::Outcome;
use wire::error::reasons;

/// The closure that [`Cx::compute`] passes to the runtime. It never panics, and it delivers its own result.
pub type Work = Box<dyn FnOnce() + Send>;

impl Cx {
    /// Runs `work` in the node's CPU pool. Use it for anything that takes a millisecond or more, such as hashing a
    /// password or decoding an image.
    ///
    /// The call fails with 429 `overloaded` if too much work is queued for this account or in total, and with 500
    /// `panicked` if `work` panics. Work whose call ends while it is queued never runs. Work that has started cannot be
    /// cancelled, so it must bound its own time and memory.
    pub async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
        let (done, result) = oneshot::channel();
        // Sending fails if the caller has been cancelled, which is ignored.
        self.run_work(Box::new(move || drop(done.send(work())))).await?;
        // The outcome is unknown, because the handler may have called other endpoints before this.
        result.await.map_err(|_| reasons::PANICKED.refuse("the computation failed").with_outcome(Outcome::Unknown))
    }

    async fn run_work(&self, work: Work) -> Result<()> {
        // The panic hook has already logged a panic. The caller detects it because the result channel closes without a
        // value.
        self.caller().compute(Box::new(move || drop(catch_unwind(AssertUnwindSafe(work))))).await
    }
}
