//! Streams that run on another node. Their items are fetched, some at a time: whoever reads slowly asks seldom, so that the
//! code there waits as it would here.

use super::Router;
use super::message::{self, Asked, Items, Remote, Told};
use super::mixed::Codec;
use super::start::Watched;
use crate::call::Answer;
use crate::clock::monotonic_now;
use rand::Rng;
use sdk::runtime::{RawItems, RawSink, Taker, pipe};
use sdk::{Endpoint, Error};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::ids::NodeId;

/// Items that travel in one answer.
const AT_ONCE: usize = 16;
/// An answer without an item comes after this long, so that both sides know of each other.
const QUIET: Duration = Duration::from_secs(5);
/// Longer than that, and the answer is lost.
const LATE: Duration = Duration::from_secs(8);
/// A stream that nobody has asked about for so long has lost its reader.
const FORGOTTEN: Duration = Duration::from_secs(20);
/// What a reader takes within so long is told together.
const TOLD_EVERY: Duration = Duration::from_millis(10);

/// Streams that run here for readers at other nodes.
#[derive(Default)]
pub(super) struct Streams {
    open: Mutex<BTreeMap<u64, Arc<Held>>>,
}

struct Held {
    items: tokio::sync::Mutex<RawItems>,
    endpoint: Endpoint,
    service: &'static str,
    codec: Codec,
    taker: Taker,
    reader: Mutex<Reader>,
}

/// What is known of it.
struct Reader {
    taken: u64,
    heard: Instant,
}

impl Streams {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<Held>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, id: u64) -> Option<Arc<Held>> {
        self.lock().get(&id).cloned()
    }

    /// How many there are.
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.lock().len()
    }
}

impl Held {
    fn reader(&self) -> MutexGuard<'_, Reader> {
        self.reader.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn touch(&self) {
        self.reader().heard = monotonic_now();
    }
}

impl Router {
    /// Starts a stream for a reader at another node, who fetches under the number that comes back.
    pub(super) async fn open_for(&self, asked: Asked, deadline: Instant) -> Told<u64> {
        let what = async {
            let (seat, call, codec) = self.taken(asked, deadline)?;
            let (endpoint, service) = (call.endpoint.clone(), seat.service.name());
            let Answer::Items(items) = self.code(seat, call).await? else {
                return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} is no stream on this node", endpoint.id())));
            };
            let (taker, reader) = (items.taker(), Mutex::new(Reader { taken: 0, heard: monotonic_now() }));
            let held = Held { items: tokio::sync::Mutex::new(items), endpoint, service, codec, taker, reader };
            // Nobody else can guess it: it stands for who opened it.
            let id: u64 = self.inner.env.random().random();
            self.inner.streams.lock().insert(id, Arc::new(held));
            tokio::spawn(watch(self.downgrade(), id));
            Ok(id)
        };
        Told { what: what.await, leader: None }
    }

    /// Its reader is there.
    pub(super) fn taken_for(&self, id: u64, taken: u64) {
        let Some(held) = self.inner.streams.get(id) else { return };
        let mut reader = held.reader();
        reader.heard = monotonic_now();
        // What was said may overtake what was said before.
        held.taker.took(taken.saturating_sub(reader.taken));
        reader.taken = reader.taken.max(taken);
    }

    /// The next items of a stream that runs here.
    pub(super) async fn fetch_for(&self, id: u64) -> Told<Items> {
        let what = async {
            let gone =
                || reasons::LEADER_LOST.refuse("the stream is over: open it again").with_outcome(Outcome::Unknown);
            let held = self.inner.streams.get(id).ok_or_else(gone)?;
            held.touch();
            let mut from = held.items.lock().await;
            let first = match tokio::time::timeout(QUIET, from.recv()).await {
                Ok(None) => {
                    self.close_for(id);
                    return Ok(Items { items: vec![], ended: true });
                }
                Ok(Some(item)) => Some(item),
                Err(_) => None,
            };
            let seat = self.inner.services.get(held.service).ok_or_else(gone)?;
            let more = std::iter::from_fn(|| from.ready());
            let shown = first.into_iter().chain(more).take(AT_ONCE);
            let items = shown.map(|item| seat.reply_out(&held.endpoint, &item?, held.codec)).collect();
            held.touch();
            Ok(Items { items, ended: false })
        };
        Told { what: what.await, leader: None }
    }

    /// Its reader is gone.
    pub(super) fn close_for(&self, id: u64) {
        self.inner.streams.lock().remove(&id);
    }

    /// What a reader here gets of a stream that runs on `node`.
    pub(super) fn items(&self, endpoint: Endpoint, node: NodeId, id: u64) -> Answer {
        let (out, items) = pipe(AT_ONCE);
        // It is live there.
        out.live();
        let (router, mut end, told) = (self.clone(), out.again(), out.again());
        tokio::spawn(async move {
            let error = tokio::select! {
                biased;
                () = end.closed() => None,
                ended = router.fetch(&endpoint, node, id, &out) => ended.err(),
                () = router.tell_taken(node, id, told) => None,
            };
            if let Some(error) = error {
                // The reader may be gone.
                let _ = end.send(Err(error.at(&endpoint.id()))).await;
            }
            let taken = end.taken();
            // Its reader need not wait for what follows.
            drop((out, end));
            router.say(node, &Remote::Taken(id, taken)).await;
            // It is forgotten there all the same, later.
            router.say(node, &Remote::Close(id)).await;
        });
        Answer::Items(items)
    }

    async fn say(&self, node: NodeId, message: &Remote) {
        if let Ok(message) = message::encode(message) {
            let _ = self.inner.peers.call(node, message, monotonic_now() + LATE).await;
        }
    }

    /// What the reader has taken, and now and then that it is there: it may take long for one item.
    async fn tell_taken(&self, node: NodeId, id: u64, mut out: RawSink) {
        loop {
            if tokio::time::timeout(QUIET, out.has_taken()).await.is_ok() {
                // tidy: sleep because what is taken meanwhile is told with it
                tokio::time::sleep(TOLD_EVERY).await;
            }
            let taken = out.taken();
            self.say(node, &Remote::Taken(id, taken)).await;
        }
    }

    async fn fetch(&self, endpoint: &Endpoint, node: NodeId, id: u64, out: &RawSink) -> Result<(), Error> {
        let seat = self.inner.services.get(endpoint.service);
        let seat = seat.ok_or_else(|| reasons::NO_SUCH_SERVICE.refuse(endpoint.service))?;
        loop {
            let message = message::encode(&Remote::Fetch(id))?;
            let sent = self.inner.peers.call(node, message, monotonic_now() + LATE).await;
            let bytes = sent.map_err(|why| {
                let detail = format!("the stream runs on node {node}, and the link to it broke: {why}; open it again");
                reasons::LEADER_LOST.refuse(detail).with_outcome(Outcome::Unknown)
            })?;
            let told: Told<Items> = wire::endpoint::decode(&bytes)?;
            let Items { items, ended } = told.what?;
            for item in items {
                let item = item.and_then(|body| seat.reply_in(endpoint, body));
                if out.send(item).await.is_err() {
                    return Ok(());
                }
            }
            if ended {
                return Ok(());
            }
        }
    }
}

/// Ends a stream whose reader has gone without a word.
async fn watch(router: Watched, id: u64) {
    loop {
        // tidy: sleep because nobody tells of a reader that is gone
        tokio::time::sleep(FORGOTTEN).await;
        let Some(router) = router.upgrade() else { return };
        let Some(held) = router.inner.streams.get(id) else { return };
        if monotonic_now() - held.reader().heard >= FORGOTTEN {
            return router.close_for(id);
        }
    }
}
