//! Runs one stream of a shared WebSocket: it admits the call, and passes its items on as fast as the client takes them.

use crate::ingress::http::admitted::{self, Admitted};
use crate::ingress::http::body::ParsedBody;
use crate::ingress::http::call;
use crate::ingress::http::connection_guard::{STALL_TIMEOUT, charge};
use crate::ingress::http::{headers, origin, reply};
use crate::ingress::{IngressResponse, IngressState, TOO_SLOW};
use crate::send_budget::Charge;
use actors::env::{Env, SystemEnv};
use axum::http::{HeaderValue, header, request::Parts};
use sdk::runtime::Taker;
use sdk::trace::within;
use serde_json::Value;
use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;
use wire::frame::Trace;
use wire::{Error, Kind, Rfc3339, error::reasons};

/// The flow control window: the most bytes of items that have been sent but not yet acknowledged. A single larger item
/// is allowed.
const WINDOW_BYTES: usize = 1 << 20;
/// The most items in the window.
const WINDOW_ITEMS: usize = 256;

/// The client's request to open a stream.
pub struct Opening {
    /// The service and the endpoint, such as `db/Watch`.
    pub path: String,
    pub request: Option<Value>,
    pub token: Option<String>,
    pub timeout_ms: Option<u64>,
}

/// What a stream reports to its connection.
pub enum Event {
    Live {
        taker: Taker,
        time: Rfc3339,
    },
    /// Dropping `share` returns the item's part of the window.
    Item {
        json: String,
        share: OwnedSemaphorePermit,
        _charge: Option<Charge>,
    },
    Ended,
    /// `trace_id` is the id under which the request log has the stream.
    Failed {
        error: Value,
        trace_id: String,
    },
}

/// Runs the stream to its end. The connection aborts this task when the client closes the stream or leaves.
pub async fn run(
    ingress: Arc<IngressState>,
    mut parts: Parts,
    opening: Opening,
    id: u64,
    events: mpsc::Sender<(u64, Event)>,
) {
    let context = ingress.calls.context_for(headers::traceparent(&parts.headers).unwrap_or_default().0);
    let ended = match set_headers(&mut parts, &opening) {
        Ok(()) => forward(&ingress, &parts, opening, context, id, &events).await,
        Err(error) => Err(error),
    };
    let last = match ended {
        Ok(()) => Event::Ended,
        Err(error) => {
            let object = reply::object_for(&error, origin::credential(&parts));
            Event::Failed { error: object, trace_id: sdk::hex(&context.trace) }
        }
    };
    let _ = events.send((id, last)).await;
}

/// Turns the handshake into the request that the client would have sent to open this stream on a dedicated socket.
fn set_headers(parts: &mut Parts, opening: &Opening) -> Result<(), Error> {
    if let Some(token) = &opening.token {
        let value = HeaderValue::try_from(format!("Bearer {token}"));
        let value = value.map_err(|_| reasons::UNAUTHORIZED.refuse("Unauthorized").at("v1"))?;
        parts.headers.insert(header::AUTHORIZATION, value);
    }
    if let Some(ms) = opening.timeout_ms {
        parts.headers.insert(headers::TIMEOUT, ms.into());
    }
    // A request id in the handshake would be shared by all streams.
    parts.headers.remove(headers::IDEMPOTENCY_KEY);
    Ok(())
}

async fn forward(
    ingress: &IngressState,
    parts: &Parts,
    Opening { path, request, .. }: Opening,
    context: Trace,
    id: u64,
    events: &mpsc::Sender<(u64, Event)>,
) -> Result<(), Error> {
    let (arrived, opening) = (Instant::now(), call::OpeningTime::now(ingress));
    let (service, endpoint) = path.split_once('/').unwrap_or((&path, ""));
    let admitted = within(context, pin!(Admitted::named(ingress, parts, service, endpoint))).await?;
    let called = admitted.operation.resolved().clone();
    let at_endpoint = |error: Error| error.at(&called.id);
    let no_stream =
        || at_endpoint(reasons::BAD_BODY.refuse(format!("open: {path} is not a stream, so call it with POST")));
    if called.endpoint.kind != Kind::Stream {
        return Err(no_stream());
    }
    let (resolved, request) = admitted.prepare(request.map_or(ParsedBody::Nothing, ParsedBody::Json), arrived)?;
    let answer = within(context, pin!(admitted::run(ingress, &resolved, request))).await?;
    let IngressResponse::Items(mut items) = answer else {
        return Err(no_stream());
    };
    let time = opening.get(ingress).unwrap_or_else(|| Rfc3339(SystemEnv.wall_ns()));
    let mut event = Event::Live { taker: items.taker(), time };
    let window = Arc::new(Semaphore::new(WINDOW_BYTES));
    while events.send((id, event)).await.is_ok() {
        // Reserve an item's minimum share of the flow control window before receiving the item. Receiving checks that
        // the token is still valid, and that check should come after most of the wait for a slow client.
        let mut share = reserve(&window, WINDOW_BYTES / WINDOW_ITEMS).await.map_err(at_endpoint)?;
        let Some(item) = items.recv().await else { break };
        let json = resolved.printed(&item.map_err(at_endpoint)?)?;
        let _charge = charge(parts.extensions.get(), json.len());
        let rest = json.len().min(WINDOW_BYTES).saturating_sub(share.num_permits());
        share.merge(reserve(&window, rest).await.map_err(at_endpoint)?);
        event = Event::Item { json, share, _charge };
    }
    Ok(())
}

/// Waits until the window has `bytes` free.
async fn reserve(window: &Arc<Semaphore>, bytes: usize) -> Result<OwnedSemaphorePermit, Error> {
    let reserved = timeout(STALL_TIMEOUT, window.clone().acquire_many_owned(bytes as u32)).await;
    let too_slow = || TOO_SLOW.refuse(format!("the client acknowledged no item for {} s", STALL_TIMEOUT.as_secs()));
    reserved.ok().and_then(Result::ok).ok_or_else(too_slow)
}
