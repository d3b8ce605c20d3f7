//! Streams bodies between a visitor (the HTTP client of a public URL) and a guest, which may run on another node.
//!
//! The server opens the service's stream [`VISIT`] with a [`Visit`], and reads the response as [`Part`]s. A stream has
//! only one direction, so the server sends the rest of the request's body to the handler [`SIGNAL`], one piece each
//! time the guest asks for one. That handler publishes it to the guest's node. The server closes the stream when the
//! visitor leaves, which does not stop the guest.

use crate::effects::Effects;
use crate::engine::{Delivery, StreamCall, StreamReply};
use crate::http::{BODY_BYTES_MAX, HttpResponse, Serve};
use crate::replies::{GuestService, Retriable};
use crate::streams::closed;
use futures::channel::{mpsc, oneshot};
use futures::future::{BoxFuture, Either, Shared, join, select};
use futures::{FutureExt, SinkExt, StreamExt};
use schemars::JsonSchema;
use sdk::{Bus, Bytes, Cx, Listener, Request, Result, Service, Sink};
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

/// Carries the pieces of a request's body to the node that runs the guest. The topic is the id of the visit.
static PIECES: Bus<Signal> = Bus::new("visit-pieces");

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
        /// Whether the guest keeps running after the response. A first part with only this field says that the
        /// guest's time limit is above 30 seconds.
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

async fn visit<S: PublicService>(cx: Cx, request: VisitRequest<S>, mut sink: Sink<Part>) -> Result<()> {
    let Visit { serve, id, has_more } = request.body;
    let ((parts, mut unsent), (present, departure)) = (mpsc::channel(0), oneshot::channel());
    let has_id = !serve.context.invoker().1.is_empty();
    let visitor = Visitor {
        cx,
        id,
        has_id,
        has_more,
        parts: parts.into(),
        departure: departure.shared(),
        state: Mutex::default(),
    };
    let forward = async {
        while let Ok(Some(part)) = sink.unless_closed(unsent.next()).await {
            if sink.send(part).await.is_err() {
                break;
            }
        }
        drop((unsent, present));
    };
    if let Some(last) = join(answer::<S>(visitor, serve), forward).await.0? {
        // An error is ignored, because it only means that the visitor has disconnected.
        let _ = sink.send(last.is_last(true)).await;
    }
    Ok(())
}

/// Returns the part that completes the response, if one must still be sent. For most requests it is the only part.
async fn answer<S: PublicService>(visitor: Visitor, serve: Serve) -> Result<Option<Part>> {
    let result = S::answer(&visitor.cx, serve, Some(&visitor)).await;
    let progress = visitor.state().progress;
    match progress {
        Progress::Waiting => result.map(|response| Some(Part::default().response(Some(response)))),
        Progress::Written => result.map(|_| Some(Part::default())),
        Progress::Streaming => result.map(|_| None),
        Progress::Complete => Ok(None),
    }
}

async fn signal<S>(cx: Cx, SignalRequest { body, .. }: SignalRequest<S>) -> Result<()> {
    cx.publish(&PIECES, &body.id, &body).await
}

/// The visitor who waits for a guest's response.
pub struct Visitor {
    cx: Cx,
    id: String,
    /// Whether the request has a request id, and so may be retried.
    has_id: bool,
    has_more: bool,
    parts: futures::lock::Mutex<mpsc::Sender<Part>>,
    /// Completes when the visitor has left.
    departure: Shared<oneshot::Receiver<()>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    is_early: bool,
    progress: Progress,
    /// The channel for an early response, which is one that is complete before the guest has finished running.
    ready: Option<oneshot::Sender<HttpResponse>>,
    /// A copy of the streamed response so far, while it may still be stored.
    streamed: Option<HttpResponse>,
    /// The listener for the request's body, and the number of its next piece.
    pieces: Option<(Listener<Signal>, u64)>,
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
    /// Runs [`Retriable::run`] until the guest has ended. An early response is stored before it is sent.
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
        let stored = invocation.run_storing_if(until_ready, || visitor.is_whole()).await;
        match (stored, unfinished) {
            (result, None) => result,
            (Ok(response), Some(running)) => join(visitor.complete(Some(response)), running).await.1,
            // The response is stored when the guest ends, and is sent only then.
            (Err(_), Some(running)) => running.await,
        }
    }

    /// Returns whether nothing has been streamed in either direction.
    pub(crate) fn is_whole(&self) -> bool {
        !self.has_more && self.state().progress == Progress::Waiting
    }

    /// Returns the streamed response if it has been sent to its end, and is no longer than a whole one may be.
    pub(crate) fn take_streamed(&self) -> Option<HttpResponse> {
        let mut state = self.state();
        state.streamed.take().filter(|_| state.progress != Progress::Streaming)
    }

    /// Returns whether the guest can run again for this visitor.
    pub(crate) fn can_repeat(&self) -> bool {
        self.is_whole() && self.state().ready.is_some()
    }

    /// Tells the server to wait for longer than usual.
    pub(crate) async fn announce_long_limit(&self) {
        // The guest runs even if its visitor has left.
        let _ = self.send(Part::default().goes_on(true)).await;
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
                self.state().progress = Progress::Streaming;
                self.send(Part::default().response(Some(response.clone()))).await?;
                // A streamed request is identified by its start alone, so its response may not fit a retry.
                self.state().streamed = (self.has_id && !self.has_more).then_some(response);
            }
            (StreamCall::Watch, _) => self.departure.clone().await.unwrap_or(()),
            (StreamCall::Write(piece), Progress::Streaming) => self.write(piece).await?,
            (StreamCall::End, Progress::Streaming) if is_early => self.complete(None).await?,
            (StreamCall::End, Progress::Streaming) => self.state().progress = Progress::Written,
            _ => return Err(closed()),
        }
        Ok(StreamReply::default())
    }

    async fn write(&self, piece: Bytes) -> Result<()> {
        if let Some(copy) = &mut self.state().streamed {
            copy.body.0.extend(&piece.0);
        }
        let sent = self.send(Part::default().piece(piece)).await;
        self.state().streamed.take_if(|copy| sent.is_err() || copy.body.0.len() > BODY_BYTES_MAX);
        sent
    }

    async fn read(&self) -> Result<StreamReply> {
        let listening = self.state().pieces.take();
        let (mut pieces, number) = match listening {
            Some(listening) => listening,
            None => (self.cx.listen(&PIECES, &self.id).await?, 0),
        };
        self.send(Part::default().wants_piece(true)).await?;
        let signal = match select(std::pin::pin!(pieces.next()), self.departure.clone()).await {
            Either::Left((signal, _)) => signal?,
            Either::Right(_) => return Err(disconnected()),
        };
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
        self.parts.lock().await.send(part).await.map_err(|_| disconnected())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn disconnected() -> sdk::Error {
    BAD_BODY.refuse("the client has disconnected")
}
