//! Streams whose code runs on one node while their reader is on another.
//!
//! The reader's node ([`RemoteStream`]) fetches items from the hosting node ([`HostedStreams`]) in small batches. A
//! slow reader fetches rarely, so the stream's code feels the same backpressure as it would locally.

use crate::clock::monotonic_now;
use crate::groups::view::ClusterView;
use crate::protocol::{self, PeerRequest, PeerResponse, StreamItems};
use crate::registry::ServiceEntry;
use crate::registry::codec::Codec;
use sdk::runtime::{RawItems, RawSink, Taker, pipe};
use sdk::{Endpoint, Error};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::ids::NodeId;

/// The most items in one response.
const BATCH_MAX: usize = 16;
/// Each side sends something at least this often, even without items, to show that it is alive.
const KEEPALIVE: Duration = Duration::from_secs(5);
/// A response that takes longer than this is considered lost.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// A hosted stream is closed when its reader has been silent for this long.
const READER_TIMEOUT: Duration = Duration::from_secs(20);
/// Items that the reader consumes within this time are reported together.
const PROGRESS_DELAY: Duration = Duration::from_millis(10);

/// The streams that run on this node for readers on other nodes, by id.
#[derive(Default)]
pub(super) struct HostedStreams(Mutex<BTreeMap<u64, Arc<HostedStream>>>);

struct HostedStream {
    items: tokio::sync::Mutex<RawItems>,
    service: Arc<ServiceEntry>,
    endpoint: Endpoint,
    codec: Codec,
    taker: Taker,
    reader: Mutex<ReaderState>,
}

struct ReaderState {
    consumed: u64,
    last_seen: Instant,
}

impl HostedStream {
    fn reader(&self) -> MutexGuard<'_, ReaderState> {
        self.reader.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn touch(&self) {
        self.reader().last_seen = monotonic_now();
    }
}

impl HostedStreams {
    /// Hosts a live stream. `id` must be unguessable, because it is the reader's only credential.
    pub(super) fn insert(
        self: &Arc<HostedStreams>,
        id: u64,
        items: RawItems,
        service: Arc<ServiceEntry>,
        endpoint: Endpoint,
        codec: Codec,
    ) {
        let (taker, reader) = (items.taker(), Mutex::new(ReaderState { consumed: 0, last_seen: monotonic_now() }));
        let stream = HostedStream { items: tokio::sync::Mutex::new(items), service, endpoint, codec, taker, reader };
        self.lock().insert(id, Arc::new(stream));
        tokio::spawn(close_when_abandoned(Arc::downgrade(self), id));
    }

    /// Handles [`PeerRequest::StreamProgress`].
    pub(super) fn on_progress(&self, id: u64, consumed: u64) {
        let Some(stream) = self.get(id) else { return };
        let mut reader = stream.reader();
        reader.last_seen = monotonic_now();
        // Reports may arrive out of order.
        stream.taker.took(consumed.saturating_sub(reader.consumed));
        reader.consumed = reader.consumed.max(consumed);
    }

    /// Handles [`PeerRequest::FetchStream`].
    pub(super) async fn fetch(&self, id: u64) -> Result<StreamItems, Error> {
        let gone = || reasons::LEADER_LOST.refuse("the stream is over: open it again").with_outcome(Outcome::Unknown);
        let stream = self.get(id).ok_or_else(gone)?;
        stream.touch();
        let mut source = stream.items.lock().await;
        let first = match tokio::time::timeout(KEEPALIVE, source.recv()).await {
            Ok(None) => {
                self.close(id);
                return Ok(StreamItems { items: vec![], ended: true });
            }
            Ok(Some(item)) => Some(item),
            Err(_) => None,
        };
        let ready = first.into_iter().chain(std::iter::from_fn(|| source.ready())).take(BATCH_MAX);
        let items = ready.map(|item| stream.service.encode_reply(&stream.endpoint, &item?, stream.codec)).collect();
        stream.touch();
        Ok(StreamItems { items, ended: false })
    }

    pub(super) fn close(&self, id: u64) {
        self.lock().remove(&id);
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.lock().len()
    }

    fn get(&self, id: u64) -> Option<Arc<HostedStream>> {
        self.lock().get(&id).cloned()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<HostedStream>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Closes a stream whose reader has gone without closing it.
async fn close_when_abandoned(streams: Weak<HostedStreams>, id: u64) {
    loop {
        // tidy: sleep because there is no notification when a reader's node dies
        tokio::time::sleep(READER_TIMEOUT).await;
        let Some(streams) = streams.upgrade() else { return };
        let Some(stream) = streams.get(id) else { return };
        if monotonic_now() - stream.reader().last_seen >= READER_TIMEOUT {
            return streams.close(id);
        }
    }
}

/// The reader's end of a stream that is live on `node`.
pub(super) struct RemoteStream {
    pub(super) cluster: Arc<ClusterView>,
    pub(super) service: Arc<ServiceEntry>,
    pub(super) endpoint: Endpoint,
    pub(super) node: NodeId,
    pub(super) id: u64,
}

impl RemoteStream {
    /// Starts fetching in the background, and returns the items for the local reader.
    pub(super) fn start(self) -> RawItems {
        let (sink, items) = pipe(BATCH_MAX);
        sink.live();
        let (mut error_sink, progress) = (sink.again(), sink.again());
        tokio::spawn(async move {
            let error = tokio::select! {
                biased;
                () = error_sink.closed() => None,
                result = self.fetch_all(&sink) => result.err(),
                () = self.report_progress(progress) => None,
            };
            if let Some(error) = error {
                // The reader may be gone.
                let _ = error_sink.send(Err(error.at(&self.endpoint.id()))).await;
            }
            let consumed = error_sink.taken();
            // End the local stream first, so that the reader does not wait for the two requests below.
            drop((sink, error_sink));
            self.notify(&PeerRequest::StreamProgress(self.id, consumed)).await;
            // If this is lost, the hosting node closes the stream after `READER_TIMEOUT`.
            self.notify(&PeerRequest::CloseStream(self.id)).await;
        });
        items
    }

    async fn fetch_all(&self, sink: &RawSink) -> Result<(), Error> {
        let node = self.node;
        loop {
            let request = protocol::encode(&PeerRequest::FetchStream(self.id))?;
            let sent = self.cluster.peers.call(node, request, monotonic_now() + RESPONSE_TIMEOUT).await;
            let bytes = sent.map_err(|why| {
                let detail = format!("the stream runs on node {node}, and the link to it broke: {why}; open it again");
                reasons::LEADER_LOST.refuse(detail).with_outcome(Outcome::Unknown)
            })?;
            let response: PeerResponse<StreamItems> = wire::endpoint::decode(&bytes)?;
            let StreamItems { items, ended } = response.result?;
            for item in items {
                let item = item.and_then(|body| self.service.decode_reply(&self.endpoint, body));
                if sink.send(item).await.is_err() {
                    return Ok(());
                }
            }
            if ended {
                return Ok(());
            }
        }
    }

    /// Reports how many items the reader has consumed. It also reports when nothing changed, because a reader may spend
    /// a long time on one item.
    async fn report_progress(&self, mut sink: RawSink) {
        loop {
            if tokio::time::timeout(KEEPALIVE, sink.has_taken()).await.is_ok() {
                // tidy: sleep because items that are consumed meanwhile go into the same report
                tokio::time::sleep(PROGRESS_DELAY).await;
            }
            let consumed = sink.taken();
            self.notify(&PeerRequest::StreamProgress(self.id, consumed)).await;
        }
    }

    /// Sends a request whose response does not matter.
    async fn notify(&self, request: &PeerRequest) {
        if let Ok(request) = protocol::encode(request) {
            let _ = self.cluster.peers.call(self.node, request, monotonic_now() + RESPONSE_TIMEOUT).await;
        }
    }
}
