//! Moves the replies of a guest's calls into its journal and out of it, whatever their size.

use crate::effects::{Effects, Stop};
use crate::engine::StreamReply;
use crate::http::HttpResponse;
use crate::journal::entry::{Observed, RequestKey, Source};
use crate::journal::large::Reference;
use crate::journal::pass::OBSERVED_BYTES_MAX;
use sdk::{Result, Time};
use wire::Outcome;

impl Effects {
    /// Adds the reply of a call to the journal, if there is one.
    pub(crate) fn observe(&self, request: RequestKey, source: Source, sent: Time, reply: &Result<StreamReply>) {
        let Some(store) = &self.store else { return };
        let pass = &mut self.lock().pass;
        let large = reply.as_ref().ok().filter(|reply| reply.response.body.0.len() > OBSERVED_BYTES_MAX);
        let reference = large.and_then(|reply| store.large.refer_to(&reply.response.body, &pass.entries));
        pass.observe(Observed { request, source, sent, pieces: vec![reference.map_or_else(|| reply.clone(), Ok)] });
    }

    /// Returns the whole of a journalled reply, or `None` if the call must be made.
    pub(crate) async fn replay(&self, recorded: Option<Result<StreamReply>>) -> Option<Result<StreamReply>> {
        let (Some(store), Some(reference)) = (&self.store, recorded.as_ref().and_then(Reference::of)) else {
            return recorded;
        };
        match store.large.read(reference).await {
            Ok(Some(json)) => Some(Ok(StreamReply { response: HttpResponse::json(200, json), ..Default::default() })),
            Ok(None) => {
                self.lock().pass.lose_reply();
                None
            }
            // The code must not see an error that the earlier attempt did not have.
            Err(error) => self.stop(Stop::Blocked(error.with_outcome(Outcome::Unknown))).await,
        }
    }
}
