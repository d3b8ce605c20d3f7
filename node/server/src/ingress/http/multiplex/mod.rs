//! Serves `/v1/_/streams`, a WebSocket that carries many streams, because a browser opens only six HTTP/1.1 connections
//! to one origin. Every frame is a JSON object in text, and `id` says to which stream it belongs.
//!
//! | from | frame | meaning |
//! |---|---|---|
//! | client | `{id, open: "db/Watch", request, token, timeout_ms}` | Opens a stream. Each `id` is larger than the last |
//! | client | `{id, took: N}` | The application has received N more items |
//! | client | `{id, close: true}` | Ends the stream |
//! | node | `{id, live: true, time}` | The stream is live. `time` is the node's time just before it opened the stream |
//! | node | `{id, item}` | An item |
//! | node | `{id, end: true}`, `{id, error, trace_id}` | The stream's last frame |
//! | node | `{}` | A heartbeat, because a page cannot see pings |
//!
//! The socket itself has no rights. Each stream presents a token and is admitted like a request of its own. An item
//! counts as taken only once the client says so, and a stream pauses while too many items are not taken.

mod stream;

use super::connection_guard::{ConnectionGuard, stopped};
use super::handshake::{self, BAD_HANDSHAKE, Socket, UNAUTHENTICATED_BYTES_MAX};
use super::reply;
use super::socket::{End, PING_EVERY, REQUEST_TIMEOUT};
use crate::hint::Credential;
use crate::ingress::{IngressState, TOO_SLOW, json};
use crate::limiter::{self, Counted};
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::response::Response;
use sdk::runtime::Taker;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use stream::{Event, Opening};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until};
use tokio_tungstenite::tungstenite::Message;
use wire::{Error, error::reasons};

/// The most streams on one socket.
pub const STREAMS_MAX: usize = 100;

type Session = super::socket::Session<handshake::Connection>;

/// A frame from the client. Other fields are ignored, because stored pages have their own copy of the client.
#[derive(Deserialize)]
struct Frame {
    id: u64,
    open: Option<String>,
    request: Option<Value>,
    token: Option<String>,
    timeout_ms: Option<u64>,
    took: Option<usize>,
    #[serde(default)]
    close: bool,
}

/// The state of one socket.
struct Connection {
    ingress: Arc<IngressState>,
    /// The handshake, from which each stream gets the client's address and origin.
    handshake: Parts,
    streams: BTreeMap<u64, OpenStream>,
    last_id: u64,
    events: mpsc::Sender<(u64, Event)>,
}

/// A stream that is opening or live. Dropping it ends the stream.
struct OpenStream {
    task: AbortHandle,
    /// Reports how many items the client has acknowledged. It is `None` until the stream is live.
    taker: Option<Taker>,
    /// For each item that the client has not acknowledged yet, the part of the stream's flow control window that it
    /// occupies.
    untaken: VecDeque<OwnedSemaphorePermit>,
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.task.abort();
    }
}

pub async fn answer(State(ingress): State<Arc<IngressState>>, request: Request) -> Response {
    let (parts, _) = request.into_parts();
    if !handshake::is_requested(&parts) {
        return reply::error(&BAD_HANDSHAKE.refuse("this path takes only WebSockets").at("v1"));
    }
    handshake::upgrade(parts, UNAUTHENTICATED_BYTES_MAX, move |socket, parts| serve(ingress, socket, parts))
}

async fn serve(ingress: Arc<IngressState>, socket: Socket, handshake: Parts) {
    let mut guard = handshake.extensions.get::<ConnectionGuard>().cloned();
    let mut session = Session::new(socket, guard.clone());
    let (events, received) = mpsc::channel(1);
    let connection = Connection { ingress, handshake, streams: BTreeMap::new(), last_id: 0, events };
    let Err(end) = connection.run(&mut session, received, &mut guard).await;
    session.close(end, Credential::WellFormed).await;
}

impl Connection {
    async fn run(
        mut self,
        session: &mut Session,
        mut events: mpsc::Receiver<(u64, Event)>,
        guard: &mut Option<ConnectionGuard>,
    ) -> Result<std::convert::Infallible, End> {
        let _permit = self.ingress.gate.enter(Counted::Socket, 0).map_err(|full| full.at("v1"))?;
        let (mut last_live, mut heartbeat) = (Instant::now(), Instant::now() + PING_EVERY);
        loop {
            let had_live = self.has_live_stream();
            let text = tokio::select! {
                biased;
                () = stopped(guard) => return Err(End::Stopping),
                () = sleep_until(heartbeat) => {
                    heartbeat = Instant::now() + PING_EVERY;
                    Some("{}".into())
                }
                message = session.receive() => self.handle_message(message?).map_err(|error| error.at("v1"))?,
                Some((id, event)) = events.recv() => self.handle_event(id, event),
            };
            // Close a socket that has had no live stream for a while. Otherwise a client without a valid token could
            // keep it open for ever.
            if had_live || self.has_live_stream() {
                last_live = Instant::now();
            } else if last_live.elapsed() >= REQUEST_TIMEOUT {
                let detail = format!("no stream was live for {} s", REQUEST_TIMEOUT.as_secs());
                return Err(TOO_SLOW.refuse(detail).at("v1").into());
            }
            if let Some(text) = text {
                session.send_text(text).await?;
            }
        }
    }

    fn has_live_stream(&self) -> bool {
        self.streams.values().any(|stream| stream.taker.is_some())
    }

    /// Returns the frame to answer with, if any. An error means that the client violated the protocol, and closes the
    /// socket.
    fn handle_message(&mut self, message: Message) -> Result<Option<String>, Error> {
        let frame = match message {
            Message::Text(text) => serde_json::from_value(json::parse(&text)?)
                .map_err(|why| reasons::BAD_BODY.refuse(format!("invalid frame: {why}")))?,
            Message::Binary(_) => return Err(reasons::BAD_BODY.refuse("a frame must be text")),
            _ => return Ok(None),
        };
        match frame {
            Frame { id, open: Some(path), request, token, timeout_ms, took: None, close: false } => {
                return self.open(id, Opening { path, request, token, timeout_ms });
            }
            Frame { id, open: None, took: Some(count), close: false, .. } => self.record_taken(id, count)?,
            Frame { id, open: None, took: None, close: true, .. } => drop(self.streams.remove(&id)),
            _ => return Err(reasons::BAD_BODY.refuse("a frame must have exactly one of open, took and close")),
        }
        Ok(None)
    }

    fn open(&mut self, id: u64, opening: Opening) -> Result<Option<String>, Error> {
        // Ids are never used twice, so a late frame of a closed stream cannot reach another stream.
        if id <= self.last_id {
            return Err(reasons::BAD_BODY.refuse(format!("id: must be larger than {}", self.last_id)));
        }
        self.last_id = id;
        if self.streams.len() >= STREAMS_MAX {
            let full = limiter::full(format!("{STREAMS_MAX} streams are open on this WebSocket")).at("v1");
            return Ok(Some(json!({"id": id, "error": reply::object(&full)}).to_string()));
        }
        let stream = stream::run(self.ingress.clone(), self.handshake.clone(), opening, id, self.events.clone());
        let task = tokio::spawn(stream).abort_handle();
        self.streams.insert(id, OpenStream { task, taker: None, untaken: VecDeque::new() });
        Ok(None)
    }

    fn record_taken(&mut self, id: u64, count: usize) -> Result<(), Error> {
        // The stream may have ended while the frame was on its way.
        let Some(stream) = self.streams.get_mut(&id) else { return Ok(()) };
        if count > stream.untaken.len() {
            return Err(reasons::BAD_BODY.refuse("took: more items than were sent"));
        }
        stream.untaken.drain(..count);
        stream.taker.iter().for_each(|taker| taker.took(count as u64));
        Ok(())
    }

    /// Returns the frame for a stream's event, unless the client has closed the stream.
    fn handle_event(&mut self, id: u64, event: Event) -> Option<String> {
        let stream = self.streams.get_mut(&id)?;
        Some(match event {
            Event::Live { taker, time } => {
                stream.taker = Some(taker);
                json!({"id": id, "live": true, "time": time}).to_string()
            }
            Event::Item { json, share, .. } => {
                stream.untaken.push_back(share);
                format!(r#"{{"id":{id},"item":{json}}}"#)
            }
            Event::Ended => {
                self.streams.remove(&id);
                json!({"id": id, "end": true}).to_string()
            }
            Event::Failed { error, trace_id } => {
                self.streams.remove(&id);
                json!({"id": id, "error": error, "trace_id": trace_id}).to_string()
            }
        })
    }
}
