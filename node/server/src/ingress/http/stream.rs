//! Sends a stream as a chunked HTTP response, with one JSON object on each line.

use super::connection_guard::{ConnectionGuard, STALL_TIMEOUT, charge, stopped};
use super::reply;
use crate::ingress::{Items, ResolvedEndpoint, json};
use crate::send_budget::Charge;
use axum::body::Body;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use bytes::Bytes;
use sdk::runtime::Taker;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::time::{Instant, sleep_until, timeout};
use wire::{Error, error::reasons};

/// The interval of blank lines on an idle stream. They reveal a reader that is gone, and keep proxies from closing the
/// connection.
const HEARTBEAT: Duration = Duration::from_secs(15);

/// Items that are ready together are sent together, up to about this many bytes. Tiny frames are expensive, and HTTP/2
/// clients that read slowly mistake many of them for an attack.
const BATCH_BYTES: usize = 8 << 10;

/// A message from the [`Pump`] task to the response body.
enum Chunk {
    /// Encoded lines, and the number of items among them.
    Lines { lines: Bytes, items: u64, _charge: Option<Charge> },
    /// The stream is complete. Without this message, the response counts as cut off.
    End,
}

/// Returns the response for a live stream. Its headers signal that the stream is live. An error before that point is an
/// ordinary error response, and a later error is sent as the last line.
///
/// The reader sets the pace. hyper polls for a line only when it can send one, and the bounded channel of items applies
/// backpressure to the service.
pub fn reply(resolved: Arc<ResolvedEndpoint>, items: Items, guard: Option<ConnectionGuard>) -> Response {
    let (chunks, lines) = mpsc::channel(1);
    let reader = Reader { lines, taker: items.taker(), pending_items: 0 };
    // hyper stops polling the body while it cannot send, so a separate task must time out a reader that has stalled.
    tokio::spawn(Pump { resolved, items, chunks, guard }.run());
    response(Body::from_stream(futures::stream::unfold(Some(reader), next)))
}

fn response(body: Body) -> Response {
    let mut response = Response::new(body);
    response.headers_mut().insert(header::CONTENT_TYPE, reply::JSON);
    // By default nginx buffers a response, so items would count as delivered while the reader receives nothing.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

/// The state of the response body, which hyper polls.
struct Reader {
    lines: Receiver<Chunk>,
    taker: Taker,
    /// The number of items in the last chunk. They count as written once hyper polls for the next chunk.
    pending_items: u64,
}

async fn next(reader: Option<Reader>) -> Option<(io::Result<Bytes>, Option<Reader>)> {
    let mut reader = reader?;
    reader.taker.took(reader.pending_items);
    match reader.lines.recv().await {
        Some(Chunk::Lines { lines, items, .. }) => Some((Ok(lines), Some(Reader { pending_items: items, ..reader }))),
        Some(Chunk::End) => None,
        None => Some((Err(io::Error::new(io::ErrorKind::TimedOut, "the client stopped reading")), None)),
    }
}

/// The task that passes items to the response body.
struct Pump {
    resolved: Arc<ResolvedEndpoint>,
    items: Items,
    chunks: Sender<Chunk>,
    guard: Option<ConnectionGuard>,
}

impl Pump {
    async fn run(mut self) {
        loop {
            let heartbeat = Instant::now() + HEARTBEAT;
            let item = tokio::select! {
                biased;
                () = self.chunks.closed() => return,
                () = stopped(&mut self.guard) => {
                    Some(Err(reasons::STOPPING.refuse("the node is stopping: continue on another node")))
                }
                item = self.items.recv() => item,
                () = sleep_until(heartbeat) => {
                    if self.send_lines(Bytes::from_static(b"\n"), 0).await.is_err() {
                        return;
                    }
                    continue;
                }
            };
            let (lines, count, has_ended) = self.lines(item);
            if !lines.is_empty() && self.send_lines(lines.into(), count).await.is_err() {
                return;
            }
            if has_ended {
                let _ = self.send(Chunk::End).await;
                return;
            }
        }
    }

    /// Encodes `first` and the items that are ready after it as lines. Also returns the number of items and whether the
    /// stream has ended.
    fn lines(&mut self, first: Option<Result<Bytes, Error>>) -> (Vec<u8>, u64, bool) {
        let (mut lines, mut count) = (vec![], 0);
        let mut next = first;
        loop {
            match next.map(|item| item.and_then(|item| self.resolved.printed(&item))) {
                None => return (lines, count, true),
                Some(Ok(text)) => {
                    lines.extend_from_slice(text.as_bytes());
                    lines.push(b'\n');
                    count += 1;
                }
                Some(Err(error)) => {
                    let object = reply::object(&error.at(&self.resolved.id));
                    lines.extend_from_slice(&line(&object));
                    return (lines, count, true);
                }
            }
            if lines.len() >= BATCH_BYTES {
                return (lines, count, false);
            }
            match self.items.ready() {
                Some(item) => next = Some(item),
                None => return (lines, count, false),
            }
        }
    }

    async fn send_lines(&self, lines: Bytes, items: u64) -> Result<(), Gone> {
        let _charge = charge(self.guard.as_ref(), lines.len());
        self.send(Chunk::Lines { lines, items, _charge }).await
    }

    async fn send(&self, chunk: Chunk) -> Result<(), Gone> {
        match timeout(STALL_TIMEOUT, self.chunks.send(chunk)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(Gone),
        }
    }
}

/// The error for a reader that has disconnected or stalled.
struct Gone;

fn line(value: &serde_json::Value) -> Bytes {
    (json::print(value) + "\n").into()
}
