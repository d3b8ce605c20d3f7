//! Sends a stream as a chunked HTTP response, with one JSON object on each line.

use super::connection_guard::{ConnectionGuard, TAKES_WITHIN, stopped};
use super::reply;
use crate::ingress::{Items, ResolvedEndpoint, json};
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

/// A blank line now and then: a reader that is gone is noticed, a proxy keeps the connection.
const HEARTBEAT: Duration = Duration::from_secs(15);

/// Items that are ready together leave together, up to about so many bytes: tiny frames are dear, and HTTP/2 clients that
/// read slowly take many of them for an attack.
const TOGETHER_BYTES: usize = 8 << 10;

/// What goes to the reader.
enum Chunk {
    /// So many items.
    Lines(Bytes, u64),
    /// All was said: without it the reply was cut off.
    End,
}

/// The stream is live, and the headers say so: an error before was an ordinary reply, a later one is the last line. The reader's
/// pace is the body's: hyper asks for a line when it can send one, and the items' channel holds the rest back.
pub fn reply(resolved: Arc<ResolvedEndpoint>, items: Items, guard: Option<ConnectionGuard>) -> Response {
    let (said, lines) = mpsc::channel(1);
    let reader = Reader { lines, taker: items.taker(), given: 0 };
    // hyper does not ask for a line that it cannot send, so somebody else has to see that a reader takes nothing.
    tokio::spawn(Pump { resolved, items, said, guard }.run());
    response(Body::from_stream(futures::stream::unfold(Some(reader), next)))
}

fn response(body: Body) -> Response {
    let mut response = Response::new(body);
    response.headers_mut().insert(header::CONTENT_TYPE, reply::JSON);
    // By default nginx buffers a response, so items would count as delivered while the reader receives nothing.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

/// hyper's side.
struct Reader {
    lines: Receiver<Chunk>,
    taker: Taker,
    /// Items of what it was given last: written, once it asks for more.
    given: u64,
}

async fn next(reader: Option<Reader>) -> Option<(io::Result<Bytes>, Option<Reader>)> {
    let mut reader = reader?;
    reader.taker.took(reader.given);
    match reader.lines.recv().await {
        Some(Chunk::Lines(lines, items)) => Some((Ok(lines), Some(Reader { given: items, ..reader }))),
        Some(Chunk::End) => None,
        None => Some((Err(io::Error::new(io::ErrorKind::TimedOut, "the reader took nothing")), None)),
    }
}

/// Carries items to the reader.
struct Pump {
    resolved: Arc<ResolvedEndpoint>,
    items: Items,
    said: Sender<Chunk>,
    guard: Option<ConnectionGuard>,
}

impl Pump {
    async fn run(mut self) {
        loop {
            let heartbeat = Instant::now() + HEARTBEAT;
            let item = tokio::select! {
                biased;
                () = self.said.closed() => return,
                () = stopped(&mut self.guard) => {
                    Some(Err(reasons::STOPPING.refuse("the node is stopping: go on at another")))
                }
                item = self.items.recv() => item,
                () = sleep_until(heartbeat) => {
                    if self.say(Chunk::Lines(Bytes::from_static(b"\n"), 0)).await.is_err() {
                        return;
                    }
                    continue;
                }
            };
            let (lines, count, over) = self.lines(item);
            if !lines.is_empty() && self.say(Chunk::Lines(lines.into(), count)).await.is_err() {
                return;
            }
            if over {
                let _ = self.say(Chunk::End).await;
                return;
            }
        }
    }

    /// This item and those behind it as lines, how many there are, and whether they are the last.
    fn lines(&mut self, first: Option<Result<Bytes, Error>>) -> (Vec<u8>, u64, bool) {
        let (mut lines, mut count) = (vec![], 0);
        let mut next = first;
        loop {
            match next.map(|item| item.and_then(|item| self.resolved.shown(&item))) {
                None => return (lines, count, true),
                Some(Ok(value)) => {
                    lines.extend_from_slice(&line(&value));
                    count += 1;
                }
                Some(Err(error)) => {
                    lines.extend_from_slice(&line(&reply::object(&error.at(&self.resolved.id))));
                    return (lines, count, true);
                }
            }
            if lines.len() >= TOGETHER_BYTES {
                return (lines, count, false);
            }
            match self.items.ready() {
                Some(item) => next = Some(item),
                None => return (lines, count, false),
            }
        }
    }

    async fn say(&self, said: Chunk) -> Result<(), Gone> {
        match timeout(TAKES_WITHIN, self.said.send(said)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(Gone),
        }
    }
}

/// The reader is gone, or all was said.
struct Gone;

fn line(value: &serde_json::Value) -> Bytes {
    (json::print(value) + "\n").into()
}
