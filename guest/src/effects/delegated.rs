//! An attempt that a worker makes in place of a guest. Its writes are not journalled, and have other request ids than
//! those of a script, so neither may finish a call that the other has begun.

use super::Effects;
use super::errors::not_sent;
use crate::http::HttpResponse;
use crate::journal::entry::Entry;
use crate::journal::rows::Store;
use crate::reasons::unsafe_retry;
use futures::future::join;
use sdk::{Error, Result};
use wire::Outcome;

impl Effects {
    /// Runs `attempt`, which may have any effect, and returns the response that all retries get.
    #[doc(hidden)]
    pub async fn delegate(&self, attempt: impl Future<Output = Result<HttpResponse>>) -> Result<HttpResponse> {
        let Some(store) = &self.store else { return attempt.await };
        while !Box::pin(self.note_worker(store)).await? {
            if let Some(stored) = Box::pin(self.reload()).await? {
                return Ok(stored);
            }
        }
        let result = attempt.await;
        if result.as_ref().is_err_and(|error| error.outcome == Outcome::NotRun) && !self.lock().was_delegated {
            // No worker has got the call, so a script may still run it. If this write fails, a script is refused.
            let revision = self.lock().revision;
            let _ = store.append(revision, &[Entry::Caller(self.caller.clone())], true).await;
        }
        Box::pin(self.store_answer(result?)).await
    }

    /// Stores that a worker may get the call. Returns `false` if a concurrent attempt has changed the journal first.
    /// Every attempt makes this write, so that a concurrent one that finds no worker cannot take the entry back.
    async fn note_worker(&self, store: &Store) -> Result<bool> {
        if self.lock().pass.is_retry() {
            return Err(begun_by("script", "worker"));
        }
        let revision = self.lock().revision;
        // The worker may only delete, which must be possible on a full disk.
        let append = store.append(revision, &[Entry::Caller(self.caller.clone()), Entry::Delegated], true);
        let (announced, appended) = join(self.announcement.make(), append).await;
        announced?;
        let Some(revision) = appended.map_err(not_sent)? else { return Ok(false) };
        self.lock().revision = revision;
        Ok(true)
    }

    /// Stores a worker's response and returns it, unless a concurrent attempt has stored its own first.
    async fn store_answer(&self, response: HttpResponse) -> Result<HttpResponse> {
        loop {
            // The restore of a table must assume that the worker has written both to it and elsewhere.
            self.lock().changed.has_called_code = true;
            self.lock().changed.has_other_effects = true;
            let stored = self.store_response(&response).await;
            if let Ok(stored) = stored {
                return stored.map(|_| response);
            }
            if let Some(first) = self.reload().await? {
                return Ok(first);
            }
        }
    }

    /// Keeps a script from running a call that a worker has left unfinished.
    pub(super) fn check_not_delegated(&self) -> Result<()> {
        if self.lock().was_delegated { Err(begun_by("worker", "script")) } else { Ok(()) }
    }
}

fn begun_by(first: &str, second: &str) -> Error {
    unsafe_retry(format!(
        "a {first} has begun the call under this request id, and a {second} would repeat its writes. Roll the push \
         back to finish it, or check what it has done and begin again under a new id"
    ))
}
