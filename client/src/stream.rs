//! Reading a stream, with credit-based flow control: the node sends items only as fast as the reader consumes them.

use crate::call::{Envelope, decode, decode_json};
use crate::link::{Event, Link};
use crate::{Client, Error};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::Receiver;
use tokio::time::{timeout, timeout_at};
use wire::error::reasons;
use wire::rpc::{Body, Reply};
use wire::{Outcome, Request};

/// How many items may be in flight to a reader.
const WINDOW: u32 = 64;
/// The reader returns credit after consuming this many bytes, even if they are only a few items. The node keeps at most
/// twice this many bytes in flight.
const TAKEN_BYTES: usize = 512 << 10;

/// The node itself reports a stream that did not start before the deadline. If no report arrives within this extra
/// time, the client treats the node as lost.
const ANSWER_GRACE: Duration = Duration::from_secs(1);

/// How often a waiting reader checks whether the topology needs a refresh.
const TOPOLOGY_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// An open stream. Read it with [`Items::next`], and drop it to cancel the stream.
pub struct Items<T> {
    client: Client,
    envelope: Envelope,
    decode: fn(Reply) -> Result<T, Error>,
    open: Open,
    /// The size of the item that was returned last. It counts as consumed when the reader asks for the next.
    given: Option<usize>,
    /// The number and size of the items consumed since credit was last returned.
    taken: u32,
    taken_bytes: usize,
    first: Option<Event>,
    over: bool,
}

struct Open {
    link: Arc<Link>,
    stream: u64,
    events: Receiver<Event>,
}

impl Client {
    /// Opens the stream that the request's type belongs to. The node sends items only as fast as you read them.
    pub async fn stream<R: Request<Kind = wire::endpoint::kind::Stream>>(
        &self,
        request: R,
    ) -> Result<Items<R::Response>, Error> {
        Items::open(self.clone(), self.envelope(&request)?, decode::<R>).await
    }

    /// Opens a stream by name. The request and the items are the same JSON as over HTTP.
    pub async fn stream_json(&self, service: &str, endpoint: &str, request: &Value) -> Result<Items<Value>, Error> {
        let envelope = self.by_name(service, endpoint, request);
        Items::open(self.clone(), envelope, decode_json).await
    }
}

impl<T> Items<T> {
    async fn open(
        client: Client,
        envelope: Envelope,
        decode: fn(Reply) -> Result<T, Error>,
    ) -> Result<Items<T>, Error> {
        client.inner.refresh_topology();
        let open = Open::new(&client, &envelope).await?;
        let (given, first) = (None, None);
        let mut items = Items { client, envelope, decode, open, given, taken: 0, taken_bytes: 0, first, over: false };
        let deadline = items.client.deadline() + ANSWER_GRACE;
        match timeout_at(deadline, items.begin()).await {
            Ok(begun) => begun.map(|()| items),
            Err(_) => Err(items.lost()),
        }
    }

    /// Waits until the stream is live, after which the reader misses no item.
    async fn begin(&mut self) -> Result<(), Error> {
        loop {
            match self.open.events.recv().await.unwrap_or(Event::Lost) {
                Event::Live => return Ok(()),
                Event::Failed(error) if error.is(&reasons::OTHER_SCHEMA) => {
                    if !self.reopen_as_json().await? {
                        return Err(Error::Answered(error));
                    }
                }
                Event::Failed(error) => return Err(Error::Answered(error)),
                Event::Lost => return Err(self.lost()),
                // The node sent no `Live` frame before its first event.
                first => {
                    self.first = Some(first);
                    return Ok(());
                }
            }
        }
    }

    /// Returns the next item, or `None` at the end of the stream. An item counts as consumed when you call this again.
    ///
    /// An error from the node or the connection ends the stream. The client does not reopen it, because only the reader
    /// knows where to resume.
    pub async fn next(&mut self) -> Option<Result<T, Error>> {
        if self.over {
            return None;
        }
        self.take();
        let event = match self.first.take() {
            Some(first) => first,
            None => self.event().await,
        };
        let error = match event {
            Event::Item(reply) => {
                self.given = Some(match &reply.body {
                    Body::Binary { bytes, .. } | Body::Json(bytes) => bytes.0.len(),
                });
                return Some((self.decode)(reply));
            }
            Event::End | Event::Live => {
                self.over = true;
                return None;
            }
            Event::Failed(error) => Error::Answered(error),
            Event::Lost => self.lost(),
        };
        self.over = true;
        Some(Err(error))
    }

    /// Waits for the next event. It refreshes the topology meanwhile, so that a client that only reads a stream can
    /// still reconnect after all the nodes that it first knew have left.
    async fn event(&mut self) -> Event {
        loop {
            if self.open.events.is_empty() {
                self.client.inner.refresh_topology();
            }
            match timeout(TOPOLOGY_CHECK_INTERVAL, self.open.events.recv()).await {
                Ok(event) => return event.unwrap_or(Event::Lost),
                Err(_) => continue,
            }
        }
    }

    /// Returns flow-control credit for consumed items. Credit is sent after half a window, while the other half is
    /// still in flight, or before the reader waits.
    fn take(&mut self) {
        if let Some(bytes) = self.given.take() {
            self.taken += 1;
            self.taken_bytes += bytes;
        }
        let waits = self.open.events.is_empty() && self.first.is_none();
        if self.taken > 0 && (waits || self.taken >= WINDOW / 2 || self.taken_bytes >= TAKEN_BYTES) {
            self.open.link.credit(self.open.stream, self.taken);
            (self.taken, self.taken_bytes) = (0, 0);
        }
    }

    fn lost(&self) -> Error {
        Error::Lost { node: self.client.inner.pool.name(), outcome: Outcome::Unknown }
    }

    /// Reopens the stream with a JSON request. Returns false if the request was already JSON.
    async fn reopen_as_json(&mut self) -> Result<bool, Error> {
        let Some(kind) = self.envelope.request.type_id() else { return Ok(false) };
        if self.open.link.takes_json(kind) {
            return Ok(false);
        }
        self.open.link.send_json_from_now_on(kind);
        self.open = Open::new(&self.client, &self.envelope).await?;
        Ok(true)
    }
}

impl Open {
    async fn new(client: &Client, envelope: &Envelope) -> Result<Open, Error> {
        let deadline = client.deadline();
        loop {
            let link = client.inner.route(None, deadline).await?;
            let as_json = envelope.request.type_id().is_some_and(|kind| link.takes_json(kind));
            let mut frame = envelope.frame(client.caller_id(), deadline, as_json)?;
            frame.trace = client.trace;
            let opened = timeout_at(deadline, link.open(frame, WINDOW)).await;
            match opened {
                Ok(Some((stream, events))) => return Ok(Open { link, stream, events }),
                // The connection broke before it accepted the call. Try again on a new connection from the pool.
                Ok(None) => continue,
                Err(_) => {
                    let node = client.inner.pool.name();
                    return Err(Error::Unreachable {
                        node,
                        why: "the send queue stayed full until the deadline".into(),
                        outcome: Outcome::NotRun,
                    });
                }
            }
        }
    }
}

impl<T> Drop for Items<T> {
    /// Before the stream is cancelled, acknowledges the items that the reader has consumed.
    fn drop(&mut self) {
        if self.taken > 0 {
            self.open.link.credit(self.open.stream, self.taken);
        }
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.link.cancel(self.stream);
    }
}
