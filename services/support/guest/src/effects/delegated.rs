//! An attempt that a worker makes in place of a guest. It has no journal, so only its response is stored.

use super::Effects;
use crate::http::HttpResponse;
use crate::reasons::unsafe_retry;
use sdk::Result;

impl Effects {
    /// Runs `attempt`, which may have any effect, and returns the response that all retries get.
    #[doc(hidden)]
    pub async fn delegate(&self, attempt: impl Future<Output = Result<HttpResponse>>) -> Result<HttpResponse> {
        if !self.has_journal() {
            return attempt.await;
        }
        if self.lock().pass.is_retry() {
            let detail = "a script has begun the call under this request id, and a worker would repeat its writes";
            return Err(unsafe_retry(detail.into()));
        }
        self.announcement.make().await?;
        let response = attempt.await?;
        // The restore of a table must assume that the worker has written both to it and elsewhere.
        self.lock().changed.has_called_code = true;
        self.lock().changed.has_other_effects = true;
        match Box::pin(self.store_response(&response)).await {
            Ok(stored) => stored.map(|_| response),
            // A concurrent attempt has stored its response first.
            Err(stop) => Box::pin(self.reload()).await?.ok_or_else(|| self.error_of(stop)),
        }
    }
}
