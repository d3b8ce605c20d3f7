//! The server's side of [`guest::visit`]. It relays the response of a guest (a user's function or app)
//! to the visitor, and the visitor's request body to the guest.
//!
//! When the guest reaches its time limit, its slot is freed whatever the visitor does. The output that it has written
//! by then, at most about a mebibyte, is kept a little longer for a slow visitor.

use super::upload::Unread;
use super::{GuestRoute, TIME, redact_for_visitors};
use crate::accounts::Caller;
use crate::deadline::DEADLINE_GRACE;
use crate::ingress::http::connection_guard::{ConnectionGuard, STALL_TIMEOUT};
use crate::ingress::{IngressResponse, IngressState, Items, too_late};
use crate::request::IngressRequest;
use actors::call::{Call, Dispatch};
use axum::body::Body;
use axum::http::request::Parts;
use guest::http::HttpResponse;
use guest::reasons::NOT_FOUND;
use guest::settings::TIME_MAX;
use guest::visit::{Part, Signal, Visit};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{timeout, timeout_at};
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Outcome};

/// Takes the place of [`TIME`] for a guest with a longer time limit, which its own node enforces.
const LONG_TIME: Duration = TIME_MAX.saturating_add(Duration::from_secs(1));

/// Why a visit has no response.
pub(super) struct Failed {
    pub error: Error,
    /// Whether the account did not admit the visit or has no such guest, so that no code has seen the request.
    pub is_unserved: bool,
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        Failed { is_unserved: error.is(&NOT_FOUND), error }
    }
}

/// Returns the guest's response, and its body if that is streamed.
pub(super) async fn visit(
    ingress: &IngressState,
    route: &GuestRoute,
    caller: Caller,
    trace: Trace,
    visit: &Visit,
    unread: Option<Unread>,
    parts: &Parts,
) -> Result<(HttpResponse, Option<Body>), Failed> {
    let (id, deadline) = (visit.id.clone(), Instant::now() + TIME);
    let (account, encoded) = (caller.account().clone(), wire::endpoint::encode(visit)?.into());
    let request =
        IngressRequest { caller, request_id: RequestId::None, deadline, trace, body: encoded, stale_ok: false };
    // The visit is observed as a whole, so its stream is not counted as another call.
    let entering = ingress.admit_and_dispatch(&route.visit, request);
    let entered = timeout_at((deadline + DEADLINE_GRACE).into(), entering).await;
    let entered = entered.unwrap_or_else(|_| Err(too_late(&route.visit)));
    let refused = |error: Error| Failed {
        is_unserved: error.outcome == Outcome::NotRun || error.is(&NOT_FOUND),
        error: redact_for_visitors(error),
    };
    let IngressResponse::Items(items) = entered.map_err(refused)? else {
        return Err(reasons::PANICKED.refuse("expected a stream, but got a single reply").into());
    };
    let (dispatcher, endpoint) = (ingress.dispatch.clone(), route.signal.endpoint.clone());
    let signals = Signals { dispatcher, endpoint, account, id };
    let (request_piece, piece_requests) = mpsc::channel(1);
    // The body is dropped with the relay, even while its sender is stalling.
    let mut feeding = JoinSet::new();
    if let Some(unread) = unread {
        feeding.spawn(signals.feed(unread, piece_requests));
    }
    let mut relay = Relay { items, request_piece, _feeding: feeding, _guard: parts.extensions.get().cloned() };
    let (mut first, mut time) = (timeout_at(deadline.into(), relay.next()).await, TIME);
    if matches!(first, Ok(Ok(Some(Part { response: None, goes_on: true, .. })))) {
        (first, time) = (timeout(LONG_TIME, relay.next()).await, LONG_TIME);
    }
    let first = first.unwrap_or_else(|_| Err(too_late(&route.visit)));
    let Some(Part { response: Some(response), is_last, goes_on, .. }) = first.map_err(redact_for_visitors)? else {
        return Err(reasons::PANICKED.refuse("the response is missing").with_outcome(Outcome::Unknown).into());
    };
    if is_last {
        if goes_on {
            tokio::spawn(timeout(time, relay.finish()));
        }
        return Ok((response, None));
    }
    // hyper stops polling a body while it cannot send, so a separate task must time out a visitor who has stalled.
    let (pieces, received) = mpsc::channel(1);
    tokio::spawn(timeout(time + STALL_TIMEOUT, relay.pump(pieces)));
    Ok((response, Some(body(received))))
}

/// Returns a body that is complete when it receives `None`. If the sender is dropped before that, the connection is
/// aborted, so that the visitor cannot mistake a partial response for a complete one.
fn body(received: mpsc::Receiver<Option<Vec<u8>>>) -> Body {
    Body::from_stream(futures::stream::try_unfold(received, |mut received| async move {
        match received.recv().await {
            Some(piece) => Ok(piece.map(|piece| (piece, received))),
            None => {
                // Yield before failing, because hyper sends its buffered data only while the body is pending.
                tokio::task::yield_now().await;
                Err(io::Error::other("the response was cut off"))
            }
        }
    }))
}

struct Relay {
    items: Items,
    /// Asks [`Signals::feed`] to send the guest the next piece of the request body.
    request_piece: mpsc::Sender<()>,
    _feeding: JoinSet<Result<(), Error>>,
    /// Makes a stopping node wait for the guest to finish, as it waits for any request in flight.
    _guard: Option<ConnectionGuard>,
}

impl Relay {
    /// Returns the next part of the response. It is cancel-safe.
    async fn next(&mut self) -> Result<Option<Part>, Error> {
        while let Some(item) = self.items.recv().await {
            let part: Part = wire::endpoint::decode(&item?)?;
            if !part.wants_piece {
                return Ok(Some(part));
            }
            // The guest asks for one piece at a time, and for none after the last.
            let _ = self.request_piece.try_send(());
        }
        Ok(None)
    }

    /// Passes the body on. Returning early closes the stream, which tells the guest that its visitor has left.
    async fn pump(mut self, pieces: mpsc::Sender<Option<Vec<u8>>>) {
        loop {
            let part = tokio::select! {
                biased;
                () = pieces.closed() => break,
                part = self.next() => part,
            };
            // An error can be dropped here, because it is already in the guest's log.
            let Ok(Some(part)) = part else { return };
            if pieces.send_timeout((!part.is_last).then_some(part.piece.0), TIME + STALL_TIMEOUT).await.is_err() {
                break;
            }
            if part.is_last {
                return self.finish().await;
            }
        }
    }

    /// Keeps the stream open until the guest has ended.
    async fn finish(mut self) {
        while let Ok(Some(_)) = self.next().await {}
    }
}

/// Sends signals to the guest that serves one request: pieces of the body, and errors. The request has already been
/// admitted, so the signals count against no quota.
struct Signals {
    dispatcher: Arc<dyn Dispatch>,
    endpoint: Endpoint,
    account: Arc<str>,
    id: String,
}

impl Signals {
    async fn send(&self, signal: Signal) -> Result<(), Error> {
        let call = Call {
            account: self.account.clone(),
            endpoint: self.endpoint.clone(),
            request_id: RequestId::None,
            deadline: Instant::now() + TIME,
            trace: Trace::default(),
            body: wire::endpoint::encode(&signal.id(self.id.clone()))?.into(),
            stale_ok: false,
        };
        self.dispatcher.call(call).await.map(drop)
    }

    /// Sends the next piece of the request body each time the guest asks for one.
    async fn feed(self, mut unread: Unread, mut piece_requests: mpsc::Receiver<()>) -> Result<(), Error> {
        let mut number = 0;
        while piece_requests.recv().await.is_some() {
            let signal = match unread.next_piece().await {
                Ok((piece, is_last)) => Signal::default().number(number).piece(wire::Bytes(piece)).is_last(is_last),
                Err(error) => Signal::default().error(error.detail),
            };
            if self.send(signal).await.is_err() {
                return self
                    .send(Signal::default().error("a piece of the body was lost between two nodes".into()))
                    .await;
            }
            number += 1;
        }
        Ok(())
    }
}
