//! Streams bodies between a visitor (the HTTP client of a public URL) and a guest, which may run on another node.
//!
//! The server opens the service's stream [`VISIT`] with a [`Visit`], and reads the response as [`Part`]s. A stream has
//! only one direction, so the server sends the rest of the request's body, and a notice when the visitor disconnects,
//! to the handler [`SIGNAL`]. That handler publishes them to the guest's node. The server sends one piece of the body
//! each time the guest asks for one.

use crate::effects::Effects;
use crate::engine::{Delivery, StreamCall, StreamReply};
use crate::http::{HttpResponse, Serve};
use crate::replies::{GuestService, Retriable};
use crate::streams::closed;
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, join, select};
use schemars::JsonSchema;
use sdk::{Bus, Bytes, Cx, Format, Listener, Request, Result, Service, Sink};
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use wire::api_types;
use wire::endpoint::kind;
use wire::error::reasons::BAD_BODY;

/// The name of the internal stream that answers a visitor.
pub const VISIT: &str = "~Visit";
/// The name of the internal handler that takes a [`Signal`].
pub const SIGNAL: &str = "~Signal";

/// These two buses carry a request's body pieces and its client's disconnection to the node that runs the guest. The
/// topic is the id of the visit.
static PIECES: Bus<Signal> = Bus::new("visit-pieces");
static DEPARTURES: Bus<Signal> = Bus::new("visit-departures");

api_types! {
    /// A request to a public URL.
    pub struct Visit {
        /// The request, with the start of its body.
        pub serve: Serve,
        /// A random id that signals refer to.
        pub id: String,
        /// Whether the body continues in signals.
        pub has_more: bool,
    }

    /// A part of the response, or a request for more of the visitor's body.
    pub struct Part {
        /// The response. It has its whole body if `is_last` is set.
        pub response: Option<HttpResponse>,
        /// The next piece of the body.
        pub piece: Bytes,
        /// Whether the response is complete. If the stream ends without such a part, the response is truncated.
        pub is_last: bool,
        /// Whether the guest keeps running after the response. Closing the stream before it ends stops the guest.
        pub goes_on: bool,
        /// Whether the guest waits for the next piece of the request's body.
        pub wants_piece: bool,
    }

    /// What the server tells a running guest about its visitor.
    pub struct Signal {
        /// The id of the visit.
        pub id: String,
        /// How many pieces were sent before this one.
        pub number: u64,
        /// The next piece of the request's body.
        pub piece: Bytes,
        /// Whether the body is complete.
        pub is_last: bool,
        /// Why the rest of the body cannot be read, if it cannot.
        pub error: String,
        /// Whether the visitor has stopped reading the response.
        pub has_left: bool,
    }
}

/// A service whose guests have public URLs.
pub trait PublicService: GuestService {
    /// Answers a request. If it runs a guest, it does so through [`Visitor::run`].
    fn answer<'a>(cx: &'a Cx, request: Serve, visitor: Option<&'a Visitor>) -> BoxFuture<'a, Result<HttpResponse>>;
}

macro_rules! requests {
    ($($(#[$doc:meta])* $kind:ident $name:ident($body:ty) -> $response:ty, $endpoint:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
        #[serde(transparent, bound(deserialize = "S: Default", serialize = ""))]
        #[schemars(bound = "S: Default")]
        struct $name<S> {
            body: $body,
            #[serde(skip)]
            service: PhantomData<S>,
        }

        impl<S: GuestService> Request for $name<S> {
            type Response = $response;
            type Kind = kind::$kind;
            const SERVICE: &'static str = S::NAME;
            const ENDPOINT: &'static str = $endpoint;
            const INTERNAL: bool = true;
            const SINCE: Format = Format::V5;
            const BODY_BYTES_MAX: usize = 2 << 20;
        }
    )*};
}

requests! {
    /// Answers a request to a public URL.
    Stream VisitRequest(Visit) -> Part, VISIT;
    /// Passes a signal to the node that runs the guest.
    Handler SignalRequest(Signal) -> (), SIGNAL;
}

/// Adds the internal endpoints to a service.
pub fn declare<S: PublicService>(service: Service) -> Service {
    service.stream(visit::<S>).handler(signal::<S>)
}

async fn visit<S: PublicService>(cx: Cx, request: VisitRequest<S>, sink: Sink<Part>) -> Result<()> {
    let Visit { serve, id, has_more } = request.body;
    let visitor = Visitor { cx: cx.clone(), id, has_more, sink: sink.into(), state: Mutex::default() };
    let result = S::answer(&cx, serve, Some(&visitor)).await;
    let progress = visitor.state().progress;
    let last = match progress {
        Progress::Waiting => Part::default().response(Some(result?)),
        Progress::Written => result.map(|_| Part::default())?,
        Progress::Streaming => return result.map(drop),
        Progress::Complete => return Ok(()),
    };
    // An error is ignored, because it only means that the visitor has disconnected.
    let _ = visitor.send(last.is_last(true)).await;
    Ok(())
}

async fn signal<S>(cx: Cx, SignalRequest { body, .. }: SignalRequest<S>) -> Result<()> {
    cx.publish(if body.has_left { &DEPARTURES } else { &PIECES }, &body.id, &body).await
}

/// The visitor who waits for a guest's response.
pub struct Visitor {
    cx: Cx,
    id: String,
    has_more: bool,
    sink: futures::lock::Mutex<Sink<Part>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    is_early: bool,
    progress: Progress,
    /// The channel for an early response, which is one that is complete before the guest has finished running.
    ready: Option<oneshot::Sender<HttpResponse>>,
    /// The listener for the request's body, and the number of its next piece.
    pieces: Option<(Listener<Signal>, u64)>,
    departure: Option<Listener<Signal>>,
}

/// How much of the response has been sent.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Progress {
    #[default]
    Waiting,
    Streaming,
    /// The whole body has been sent, but the response is completed only when the guest has ended.
    Written,
    Complete,
}

impl Visitor {
    /// Runs [`Retriable::run`] until the guest has ended. An early response is stored before it is sent. If the request
    /// or the response is streamed, no response is stored.
    pub async fn run<S: GuestService, F: Future<Output = Result<HttpResponse>>>(
        visitor: Option<&Visitor>,
        invocation: &Retriable<'_, S>,
        attempt: impl FnOnce(Arc<Effects>) -> F,
    ) -> Result<HttpResponse> {
        let Some(visitor) = visitor else { return invocation.run(attempt).await };
        let (ready, is_ready) = oneshot::channel();
        visitor.state().ready = Some(ready);
        let mut unfinished = None;
        let rest = &mut unfinished;
        let until_ready = |effects| async move {
            match select(is_ready, Box::pin(attempt(effects))).await {
                Either::Left((Ok(response), running)) => {
                    *rest = Some(running);
                    Ok(response)
                }
                Either::Left((Err(_), running)) => running.await,
                Either::Right((result, mut is_ready)) => is_ready.try_recv().ok().flatten().map_or(result, Ok),
            }
        };
        let is_whole = || !visitor.has_more && visitor.state().progress == Progress::Waiting;
        let response = invocation.run_storing_if(until_ready, is_whole).await?;
        let Some(running) = unfinished else { return Ok(response) };
        // The guest keeps running even if the visitor has disconnected.
        join(visitor.complete(Some(response)), running).await.1
    }

    pub(crate) fn delivery(&self, is_early: bool) -> Delivery {
        self.state().is_early = is_early;
        Delivery { has_more: self.has_more, is_early }
    }

    /// Runs one of the guest's operations on the visitor's stream.
    pub(crate) async fn operate(&self, call: StreamCall) -> Result<StreamReply> {
        let (progress, is_early) = {
            let state = self.state();
            (state.progress, state.is_early)
        };
        match (call, progress) {
            (StreamCall::Read, _) if self.has_more => return self.read().await,
            (StreamCall::Respond { response, has_more: false }, Progress::Waiting) if is_early => {
                let ready = self.state().ready.take();
                ready.ok_or_else(closed)?.send(response).map_err(|_| closed())?;
            }
            (StreamCall::Respond { response, has_more: true }, Progress::Waiting) => {
                let departure = self.cx.listen(&DEPARTURES, &self.id).await?;
                self.state().departure = Some(departure);
                self.state().progress = Progress::Streaming;
                self.send(Part::default().response(Some(response))).await?;
            }
            (StreamCall::Watch, _) => {
                let departure = self.state().departure.take();
                departure.ok_or_else(closed)?.next().await?;
            }
            (StreamCall::Write(piece), Progress::Streaming) => self.send(Part::default().piece(piece)).await?,
            (StreamCall::End, Progress::Streaming) if is_early => self.complete(None).await?,
            (StreamCall::End, Progress::Streaming) => self.state().progress = Progress::Written,
            _ => return Err(closed()),
        }
        Ok(StreamReply::default())
    }

    async fn read(&self) -> Result<StreamReply> {
        let listening = self.state().pieces.take();
        let (mut pieces, number) = match listening {
            Some(listening) => listening,
            None => (self.cx.listen(&PIECES, &self.id).await?, 0),
        };
        self.send(Part::default().wants_piece(true)).await?;
        let signal = pieces.next().await?;
        if !signal.error.is_empty() {
            return Err(BAD_BODY.refuse(signal.error));
        }
        if signal.number != number {
            return Err(BAD_BODY.refuse("a piece of the body was lost between two nodes"));
        }
        self.state().pieces = Some((pieces, number + 1));
        Ok(StreamReply::piece(signal.piece.0, !signal.is_last))
    }

    /// Completes the response while the guest keeps running.
    async fn complete(&self, response: Option<HttpResponse>) -> Result<()> {
        self.send(Part::default().response(response).is_last(true).goes_on(true)).await?;
        self.state().progress = Progress::Complete;
        Ok(())
    }

    async fn send(&self, part: Part) -> Result<()> {
        self.sink.lock().await.send(part).await.map_err(|_| BAD_BODY.refuse("the client has disconnected"))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
