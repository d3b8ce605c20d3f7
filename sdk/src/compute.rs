//! Work that keeps a core busy, off the threads that answer calls.

use crate::{Cx, Result};
use futures::channel::oneshot;
use std::panic::{AssertUnwindSafe, catch_unwind};
use wire::Outcome;
use wire::error::reasons;

/// What [`Cx::compute`] hands to a runtime. It does not panic, and delivers its result itself.
pub type Work = Box<dyn FnOnce() + Send>;

impl Cx {
    /// Runs `work` in the node's CPU pool: for whatever takes a millisecond or more, such as a password's hash or a picture.
    ///
    /// `429 overloaded` when too much waits, of this account or of all; `500 panicked` when `work` panics. Work whose call has
    /// ended before its turn never runs. Once begun it runs to its end, so it has to bound its own time and memory.
    pub async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
        let (done, result) = oneshot::channel();
        // Its caller may be gone.
        self.run_work(Box::new(move || drop(done.send(work())))).await?;
        // The handler may have called others before.
        result.await.map_err(|_| reasons::PANICKED.refuse("the computation failed").with_outcome(Outcome::Unknown))
    }

    async fn run_work(&self, work: Work) -> Result<()> {
        // The panic hook has said what it was; the caller learns of it by the result that never comes.
        self.caller().compute(Box::new(move || drop(catch_unwind(AssertUnwindSafe(work))))).await
    }
}
