//! Records the responses of fetches in the journal, and replays them piece by piece.
//!
//! A response is recorded once its body has ended or the guest has closed it. A retry repeats any other fetch.

use crate::effects::{Effects, Stop};
use crate::engine::{StreamCall, StreamReply};
use crate::http::HttpRequest;
use crate::journal::entry::{Digest, Entry, Observed, RequestKey, Source, digest, reply_bytes};
use crate::journal::pass::{Fact, OBSERVED_BYTES_MAX, Progress};
use crate::outbound::Connections;
use crate::secrets::Secrets;
use crate::streams::{Reply, Streams, closed};
use futures::FutureExt;
use futures::future::ready;
use sdk::Result;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The fetches of one run.
#[derive(Default)]
pub struct Fetches {
    /// The responses whose bodies have not ended, by stream.
    bodies: Mutex<BTreeMap<u32, Body>>,
    /// The requests that have been sent, by stream.
    sent: Mutex<BTreeMap<u32, RequestKey>>,
    secrets: Mutex<Secrets>,
    pub connections: Connections,
}

enum Body {
    /// The pieces so far, and their size.
    Recording(Observed, usize),
    Replaying(std::vec::IntoIter<Result<StreamReply>>),
}

impl Fetches {
    pub fn secrets(&self) -> MutexGuard<'_, Secrets> {
        self.secrets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the digest by which the journal knows a fetch.
    pub fn digest(&self, effects: &Effects, request: &HttpRequest, follows_redirects: bool) -> Digest {
        let by_value = digest(&(request, follows_redirects));
        let by_name = self.secrets().digest(request, follows_redirects);
        by_name.map_or(by_value, |by_name| effects.lock().pass.digest_of_fetch(by_name, by_value))
    }

    /// Replays the response to `fetch`, which has no pieces yet, or else sends the request and records its response.
    pub fn start<'a>(
        &'a self,
        effects: &'a Effects,
        stream: u32,
        fetch: Observed,
        send: impl FnOnce() -> Result<Reply<'a>>,
    ) -> Result<Reply<'a>> {
        let recorded = effects.lock().pass.recorded(fetch.request);
        if let Some(recorded) = recorded {
            self.lock().insert(stream, Body::Replaying(recorded.pieces.into_iter()));
            return Ok(self.replay(stream).expect("the response has just been inserted"));
        }
        if effects.lock().pass.replays_timeout(fetch.request) {
            return Ok(std::future::pending().boxed());
        }
        let may_send = effects.lock().pass.begin_fetch(fetch.request, fetch.source);
        if !may_send {
            return Ok(effects.stop(Stop::Diverged));
        }
        let sending = send()?;
        effects.lock().pass.open_fetches.insert(fetch.request, Progress::Waiting);
        self.sent().insert(stream, fetch.request);
        Ok(sending.inspect(move |head| self.record(effects, stream, fetch, 0, head)).boxed())
    }

    /// Starts an operation on an open stream.
    pub fn operate<'a>(
        &'a self,
        effects: &'a Effects,
        streams: &'a Streams,
        stream: u32,
        call: StreamCall,
    ) -> Reply<'a> {
        if call == StreamCall::Close
            && let Some((fetch, _)) = self.take(stream)
        {
            effects.lock().pass.observe(fetch);
        }
        if call == StreamCall::Close
            && let Some(request) = self.sent().remove(&stream)
            && let Some(progress @ Progress::Waiting) = effects.lock().pass.open_fetches.get_mut(&request)
        {
            *progress = Progress::GivenUp;
        }
        if call != StreamCall::Read {
            return streams.operate(stream, call);
        }
        let record = move |piece: &Result<StreamReply>| {
            if let Some((fetch, bytes)) = self.take(stream) {
                self.record(effects, stream, fetch, bytes, piece);
            }
        };
        self.replay(stream).unwrap_or_else(|| streams.operate(stream, call).inspect(record).boxed())
    }

    fn replay(&self, stream: u32) -> Option<Reply<'static>> {
        match self.lock().get_mut(&stream)? {
            Body::Replaying(pieces) => Some(ready(pieces.next().unwrap_or_else(|| Err(closed()))).boxed()),
            Body::Recording(..) => None,
        }
    }

    fn take(&self, stream: u32) -> Option<(Observed, usize)> {
        match self.lock().remove(&stream)? {
            Body::Recording(fetch, bytes) => Some((fetch, bytes)),
            Body::Replaying(_) => None,
        }
    }

    fn record(&self, effects: &Effects, stream: u32, mut fetch: Observed, bytes: usize, piece: &Result<StreamReply>) {
        let is_accepted = fetch.pieces.is_empty() && piece.as_ref().is_ok_and(|head| head.response.status < 400);
        if fetch.source == Source::UnsafeFetch && is_accepted {
            effects.lock().pass.note(Fact::AcceptedFetch);
        }
        effects.lock().pass.open_fetches.insert(fetch.request, Progress::Receiving);
        let bytes = bytes + reply_bytes(piece);
        if bytes > OBSERVED_BYTES_MAX {
            return effects.lock().pass.add(Entry::Incomplete);
        }
        // The guest may act on a part of the body. An empty piece of the tape makes its next write get an entry.
        let has_more = piece.as_ref().is_ok_and(|piece| piece.has_more);
        fetch.pieces.push(piece.clone());
        if has_more {
            // The code may answer the status with a payment, and never read the body.
            if fetch.pieces.len() == 1 && fetch.has_failed() {
                effects.lock().pass.observe(fetch.clone());
            }
            effects.lock().pass.add(Entry::Tape(Default::default()));
            self.lock().insert(stream, Body::Recording(fetch, bytes));
        } else {
            effects.lock().pass.observe(fetch);
        }
    }

    fn sent(&self) -> MutexGuard<'_, BTreeMap<u32, RequestKey>> {
        self.sent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u32, Body>> {
        self.bodies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
