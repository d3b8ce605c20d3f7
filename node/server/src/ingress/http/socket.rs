//! Runs a call over a WebSocket. The client's first text frame is the request, each item is sent as a text frame, and a
//! close frame ends the call.
//!
//! Apart from a final error, nothing else is sent as text, because M3O's clients pass every text frame to the
//! application.
//!
//! A valid handshake is always accepted. Errors of the call itself, including a bad token, are sent over the socket,
//! because M3O's JavaScript client does not listen for errors until the socket is open.

use super::admitted::{self, Admitted};
use super::body::{self, ParsedBody};
use super::connection_guard::{ConnectionGuard, STALL_TIMEOUT, charge, stopped};
use super::handshake::{UNAUTHENTICATED_BYTES_MAX, upgrade};
use super::{origin, reply};
use crate::hint::Credential;
use crate::ingress::{IngressResponse, IngressState, TOO_SLOW, json, text_bytes_max};
use crate::limiter::Counted;
use crate::send_budget::Charge;
use axum::http::request::Parts;
use axum::response::Response;
use bytes::Bytes;
use futures::{SinkExt, StreamExt};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Message};
use tokio_tungstenite::tungstenite::{self, Utf8Bytes};
use wire::{Error, error::reasons};

/// The time limit from opening the socket to receiving the whole request.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
pub const PING_EVERY: Duration = Duration::from_secs(15);
/// How long after the last pong the client is considered gone.
pub const PONG_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for the client to close its side too.
const LINGER: Duration = Duration::from_secs(2);
/// A longer message is sent in several frames, because the library copies each frame into a buffer that never shrinks.
const FRAME_BYTES_MAX: usize = 16 << 10;

/// Accepts the WebSocket. The call then continues in a task of its own, after the HTTP request has ended.
pub fn accept(ingress: Arc<IngressState>, parts: Parts, admitted: Result<Admitted, Error>) -> Response {
    let bytes_max = admitted
        .as_ref()
        .map_or(UNAUTHENTICATED_BYTES_MAX, |admitted| text_bytes_max(&admitted.operation.resolved().endpoint));
    upgrade(parts, bytes_max, async move |socket, mut parts: Parts| {
        let guard = parts.extensions.remove::<ConnectionGuard>();
        serve(&ingress, socket, admitted, origin::credential(&parts), guard).await;
    })
}

/// Why a WebSocket session ended.
#[derive(Debug)]
pub enum End {
    /// The call completed and everything was sent.
    Done,
    /// The error is sent as the last text frame.
    Failed(Error),
    /// The node is stopping.
    Stopping,
    /// The client closed the socket.
    Left,
    /// The client is gone or has broken the protocol.
    Lost,
}

impl From<Error> for End {
    fn from(error: Error) -> End {
        End::Failed(error)
    }
}

/// Serves one call on a WebSocket, from the request to the close frame.
pub async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    ingress: &IngressState,
    socket: WebSocketStream<S>,
    admitted: Result<Admitted, Error>,
    credential: Credential,
    mut guard: Option<ConnectionGuard>,
) {
    let mut session = Session::new(socket, guard.clone());
    let end = match run_call(ingress, &mut session, admitted, &mut guard).await {
        Ok(()) => End::Done,
        Err(end) => end,
    };
    session.close(end, credential).await;
}

async fn run_call<S: AsyncRead + AsyncWrite + Unpin>(
    ingress: &IngressState,
    session: &mut Session<S>,
    admitted: Result<Admitted, Error>,
    guard: &mut Option<ConnectionGuard>,
) -> Result<(), End> {
    let mut permit = ingress.gate.enter(Counted::Socket, 0).map_err(|full| full.at("v1"))?;
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    let text = tokio::select! {
        biased;
        () = stopped(guard) => return Err(End::Stopping),
        text = session.receive_request() => text?,
        () = sleep_until(deadline) => {
            let seconds = REQUEST_TIMEOUT.as_secs();
            let detail = format!("no request arrived within {seconds} s: send it as the first text frame");
            return Err(TOO_SLOW.refuse(detail).at("v1").into());
        }
    };
    let arrived = std::time::Instant::now();
    let admitted = admitted?;
    let id = admitted.operation.resolved().id.clone();
    let at_endpoint = |error: Error| error.at(&id);
    permit.grow(text.len()).map_err(at_endpoint)?;
    let parsed: ParsedBody = body::parse(&text).map_err(at_endpoint)?;
    drop(text);
    let (resolved, ingress_request) = admitted.prepare(parsed, arrived)?;
    permit.shrink();
    let mut items = match session.during(admitted::run(ingress, &resolved, ingress_request)).await?? {
        IngressResponse::Reply(bytes) | IngressResponse::Stale(bytes) => {
            let text = resolved.printed(&bytes)?;
            drop(bytes);
            return session.send_text(text).await;
        }
        IngressResponse::Items(items) => items,
    };
    // A ping signals that the stream is live. A text frame cannot, because every text frame is an item.
    session.send(Message::Ping(Default::default())).await?;
    let taker = items.taker();
    loop {
        let item = tokio::select! {
            biased;
            () = stopped(guard) => return Err(End::Stopping),
            // Messages after the request are ignored, but reading is still needed to notice pongs and a close.
            received = session.receive() => received.map(|_| None)?,
            item = items.recv() => Some(item),
        };
        match item {
            Some(Some(item)) => {
                let text = resolved.printed(&item.map_err(at_endpoint)?)?;
                session.send_text(text).await?;
                taker.took(1);
            }
            Some(None) => return Ok(()),
            None => {}
        }
    }
}

/// A WebSocket that is kept alive with pings.
pub struct Session<S> {
    socket: WebSocketStream<S>,
    guard: Option<ConnectionGuard>,
    next_ping: Instant,
    last_pong: Instant,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Session<S> {
    pub fn new(socket: WebSocketStream<S>, guard: Option<ConnectionGuard>) -> Session<S> {
        let now = Instant::now();
        Session { socket, guard, next_ping: now + PING_EVERY, last_pong: now }
    }

    /// Waits for the request, which is the first text frame.
    async fn receive_request(&mut self) -> Result<Utf8Bytes, End> {
        loop {
            match self.receive().await? {
                Message::Text(text) => return Ok(text),
                // M3O's client sends an empty binary frame if its user passes no request.
                Message::Binary(bytes) if bytes.is_empty() => return Ok(Utf8Bytes::default()),
                Message::Binary(_) => {
                    return Err(reasons::BAD_BODY.refuse("the request must be a text frame").at("v1").into());
                }
                _ => {}
            }
        }
    }

    /// Waits for `work` while reading from the socket, and gives up if the client disconnects.
    async fn during<T>(&mut self, work: impl Future<Output = T>) -> Result<T, End> {
        tokio::pin!(work);
        loop {
            tokio::select! {
                biased;
                done = &mut work => return Ok(done),
                received = self.receive() => drop(received?),
            }
        }
    }

    /// Returns the client's next message other than a pong, and sends pings while it waits. It is cancel-safe.
    pub async fn receive(&mut self) -> Result<Message, End> {
        loop {
            let deadline = self.last_pong + PONG_TIMEOUT;
            tokio::select! {
                biased;
                message = self.socket.next() => match message {
                    Some(Ok(Message::Pong(_))) => self.last_pong = Instant::now(),
                    Some(Ok(Message::Close(_))) | None => return Err(End::Left),
                    Some(Ok(message)) => return Ok(message),
                    Some(Err(error)) => return Err(broken(error)),
                },
                () = sleep_until(self.next_ping.min(deadline)) => {
                    if Instant::now() >= deadline {
                        return Err(End::Lost);
                    }
                    self.next_ping += PING_EVERY;
                    self.send(Message::Ping(Default::default())).await?;
                }
            }
        }
    }

    /// Sends a text message, which counts in the send budget until the client has accepted all of it.
    pub async fn send_text(&mut self, text: String) -> Result<(), End> {
        let mut waiting = charge(self.guard.as_ref(), text.len());
        let (mut rest, mut kind) = (Bytes::from(text), Data::Text);
        loop {
            let piece = rest.split_to(rest.len().min(FRAME_BYTES_MAX));
            self.send(Message::Frame(Frame::message(piece, OpCode::Data(kind), rest.is_empty()))).await?;
            if rest.is_empty() {
                return Ok(());
            }
            waiting.iter_mut().for_each(Charge::renew);
            kind = Data::Continue;
        }
    }

    /// Sends a message. Fails if the client does not accept it in time.
    async fn send(&mut self, message: Message) -> Result<(), End> {
        match timeout(STALL_TIMEOUT, self.socket.send(message)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(End::Lost),
        }
    }

    /// Sends the final error, if any, and the close frame, and then closes the connection.
    pub async fn close(mut self, end: End, credential: Credential) {
        let code = match &end {
            End::Lost => return,
            End::Left | End::Done => CloseCode::Normal,
            End::Stopping => CloseCode::Away,
            End::Failed(error) if error.is(&reasons::TOO_LARGE) => CloseCode::Size,
            End::Failed(error) if error.code < 500 => CloseCode::Policy,
            End::Failed(_) => CloseCode::Error,
        };
        let closing = async {
            if let End::Failed(error) = &end {
                self.send_text(json::print(&reply::object_for(error, credential))).await?;
            }
            let close = CloseFrame { code, reason: Utf8Bytes::default() };
            // If the client has closed first, this sends the reply to its close frame.
            let _ = self.socket.close(Some(close)).await;
            Ok::<(), End>(())
        };
        if timeout(LINGER, closing).await.is_ok_and(|sent| sent.is_ok()) {
            let _ = timeout(LINGER, self.linger()).await;
        }
    }

    /// Drains the client's input until it closes too. Closing a connection with unread input resets it, and the client
    /// could lose the last frames.
    async fn linger(&mut self) {
        while let Some(Ok(_)) = self.socket.next().await {}
        let connection = self.socket.get_mut();
        let _ = connection.shutdown().await;
        let mut unread = [0; 4 << 10];
        while connection.read(&mut unread).await.is_ok_and(|read| read > 0) {}
    }
}

fn broken(error: tungstenite::Error) -> End {
    match error {
        tungstenite::Error::Capacity(why) => reasons::TOO_LARGE.refuse(format!("the request: {why}")).at("v1").into(),
        tungstenite::Error::Utf8(why) => {
            reasons::BAD_BODY.refuse(format!("the request is not UTF-8: {why}")).at("v1").into()
        }
        _ => End::Lost,
    }
}
