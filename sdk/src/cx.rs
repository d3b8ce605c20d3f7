//! [`Cx`], the context through which handlers, streams and jobs call other endpoints.

use crate::public::Links;
use crate::runtime::{Subscription, Work};
use crate::trace::{Ended, Trace};
use crate::{NodeContext, Request, Result};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::any::TypeId;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Endpoint;
use wire::endpoint::kind;

/// The work that [`Cx::spawn`] passes to the runtime.
#[doc(hidden)]
pub type Task = Box<dyn FnOnce(Cx) -> BoxFuture<'static, ()> + Send>;

/// The runtime's side of [`Cx`].
pub trait Caller: Send + Sync {
    /// Calls an endpoint with the account and deadline of the current call.
    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes>>;
    /// See [`Cx::read_immutable`]. By default it is an ordinary call.
    #[doc(hidden)]
    fn read_immutable(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'_, Result<Bytes>> {
        self.call(endpoint, body)
    }
    /// See [`Cx::links`].
    fn links(&self) -> Links;
    /// See [`Cx::compute`]. By default the work runs at once on the current thread.
    fn compute(&self, work: Work) -> BoxFuture<'_, Result<()>> {
        work();
        Box::pin(async { Ok(()) })
    }
    /// See [`Cx::wait_for_messages`]. By default it does not wait.
    #[doc(hidden)]
    fn wait_for_messages(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
    /// See [`Cx::visitor`].
    #[doc(hidden)]
    fn visitor(&self) -> Option<Arc<str>> {
        None
    }
    /// See [`Cx::time_left`].
    #[doc(hidden)]
    fn time_left(&self) -> Option<Duration> {
        None
    }
    /// See [`Cx::spawn`]. A runtime without tasks of its own returns `task`.
    #[doc(hidden)]
    fn spawn(&self, _extra: Duration, task: Task) -> Option<Task> {
        Some(task)
    }
    /// See [`Cx::reuse_last_id`].
    #[doc(hidden)]
    fn reuse_last_id(&self) -> bool {
        false
    }
    /// See [`Cx::skip_id`].
    #[doc(hidden)]
    fn skip_id(&self) -> bool {
        false
    }
    /// Returns the context and the start of a new span, or `None` if the runtime does not record it.
    #[doc(hidden)]
    fn begin_span(&self, _parent: Trace) -> Option<(Trace, Instant)> {
        None
    }
    /// Records a span for the calling account.
    #[doc(hidden)]
    fn end_span(&self, _span: Ended<'_>) {}
    /// Returns a caller whose calls are deduplicated under the request id `id`. Each call is identified by its position
    /// in the sequence of calls.
    fn under(&self, id: &str) -> Arc<dyn Caller>;
    /// Returns a query's reply once it differs from `seen`, or `seen` itself after `time`. See [`Cx::follow_for`].
    fn follow(&self, endpoint: Endpoint, body: Bytes, seen: Bytes, time: Duration)
    -> BoxFuture<'static, Result<Bytes>>;
    /// Sends a message to the account's listeners of `topic` on `bus`. See [`Cx::publish`].
    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<()>>;
    /// See [`Cx::listen`].
    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>>;
}

/// How long [`Cx::follow`] waits without a change before it starts a new wait. This limits the delay if the runtime
/// stops receiving change notifications.
const FOLLOWS_FOR: Duration = Duration::from_secs(10);

/// The context of one async call. It is an owned value, so it can be held across awaits.
#[derive(Clone)]
pub struct Cx {
    caller: Arc<dyn Caller>,
    node: NodeContext,
    is_background: bool,
}

impl Cx {
    #[doc(hidden)]
    pub fn new(caller: Arc<dyn Caller>, node: NodeContext) -> Cx {
        Cx { caller, node, is_background: false }
    }

    /// Returns whether this is the work of a job, for which no caller waits.
    #[doc(hidden)]
    pub fn is_background(&self) -> bool {
        self.is_background
    }

    /// Returns a context for which [`Cx::is_background`] is true.
    #[doc(hidden)]
    pub fn in_background(self) -> Cx {
        Cx { is_background: true, ..self }
    }

    /// Returns the clock and randomness of the node that runs this code.
    pub fn node_context(&self) -> &NodeContext {
        &self.node
    }

    /// Returns whether `format` is active. See [`Read::is_active`](crate::Read::is_active).
    pub fn is_active(&self, format: crate::Format) -> bool {
        self.node.is_active(format)
    }

    /// Returns the name of the calling account.
    pub fn account(&self) -> Arc<str> {
        self.links().account()
    }

    /// Returns a builder of public URLs for the calling account.
    pub fn links(&self) -> Links {
        self.caller.links()
    }

    /// Names the end user, or the network of the visitor, whose request has caused this call, also through deployed
    /// code. It grants nothing, and only selects a share of what the account may spend.
    #[doc(hidden)]
    pub fn visitor(&self) -> Option<Arc<str>> {
        self.caller.visitor()
    }

    /// Returns the time until the call's deadline, if the runtime knows it.
    #[doc(hidden)]
    pub fn time_left(&self) -> Option<Duration> {
        self.caller.time_left()
    }

    /// Calls an endpoint, which may be internal, as the same account.
    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response> {
        let body = wire::endpoint::encode(&request);
        decode_reply(self.call_encoded(endpoint::<R>(), body).await)
    }

    /// Runs a query that has only one possible reply, such as a piece of a given version of a file. A replica that is
    /// behind may answer it, but only a linearizable read can make it fail (P4). The reply stays encoded, so that a
    /// stream can pass it on without a copy.
    #[doc(hidden)]
    pub async fn read_immutable<R: Request<Kind = kind::Query>>(&self, request: R) -> Result<Bytes> {
        let body = wire::endpoint::encode(&request)?;
        self.caller.read_immutable(endpoint::<R>(), body.into()).await
    }

    pub(crate) async fn call_as<R: Request>(&self, endpoint: Endpoint, request: R) -> Result<R::Response> {
        let body = wire::endpoint::encode(&request);
        decode_reply(self.call_encoded(endpoint, body).await)
    }

    /// Starts a call at once, unless its request could not be encoded. This is not generic, so that it is not compiled
    /// again for each endpoint.
    fn call_encoded(&self, endpoint: Endpoint, body: Result<Vec<u8>>) -> impl Future<Output = Result<Bytes>> + use<> {
        let is_internal = endpoint.internal;
        let begun = body.map(|body| self.caller.call(endpoint, body.into()));
        // Only the error of an internal endpoint keeps its details, so that the service's handler can pass it on.
        async move { begun?.await.map_err(|error| if is_internal { error } else { error.without_details() }) }
    }

    /// Waits until the messages that this service has sent to itself so far are delivered. It gives up after a short
    /// time, so that one unavailable group does not block the caller.
    #[doc(hidden)]
    pub async fn wait_for_messages(&self) {
        self.caller.wait_for_messages().await;
    }

    /// Waits until a query's reply differs from `seen`, and returns it. If it differs already, this returns at once. A
    /// caller that passes each reply back as `seen` always reaches the latest state, but may skip states in between. A
    /// query for the entries after a given position misses nothing.
    ///
    /// Waiting uses only memory, because the query runs again only when a row of its entity changes. A query that
    /// reads a [section](crate::Tx::section) runs again only when one of the tables that it read changes in that
    /// section. This method is cancel-safe.
    pub async fn follow<R: Request<Kind = kind::Query>>(&self, request: R, seen: &R::Response) -> Result<R::Response> {
        loop {
            if let Some(reply) = self.follow_for(request.clone(), seen, FOLLOWS_FOR).await? {
                return Ok(reply);
            }
        }
    }

    /// Waits like [`Cx::follow`], but for at most `time`. Returns `None` if the reply has not changed.
    pub async fn follow_for<R: Request<Kind = kind::Query>>(
        &self,
        request: R,
        seen: &R::Response,
        time: Duration,
    ) -> Result<Option<R::Response>> {
        let (body, seen) = (wire::endpoint::encode(&request)?, Bytes::from(wire::endpoint::encode(seen)?));
        let reply = self.caller.follow(endpoint::<R>(), body.into(), seen.clone(), time).await?;
        if reply == seen { Ok(None) } else { wire::endpoint::decode(&reply).map(Some) }
    }

    pub(crate) fn caller(&self) -> &dyn Caller {
        &*self.caller
    }

    /// Returns a context whose calls are deduplicated under the request id `id` instead of the current call's id. Each
    /// call is identified by its position in the sequence of calls. Start `id` with a space, which no client's id
    /// contains.
    pub fn under(&self, id: &str) -> Cx {
        Cx { caller: self.caller.under(id), node: self.node.clone(), is_background: self.is_background }
    }

    /// Starts `work` in a task that outlives the current call, until at most `extra` after its deadline. Give the task's
    /// context a request id with [`Cx::under`]. In a runtime without tasks, the returned future runs the work.
    #[doc(hidden)]
    pub fn spawn<T, F, W>(&self, extra: Duration, work: W) -> BoxFuture<'static, Result<T>>
    where
        T: Send + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
        W: FnOnce(Cx) -> F + Send + 'static,
    {
        let ((sender, result), is_background) = (tokio::sync::oneshot::channel::<Result<T>>(), self.is_background);
        let task: Task = Box::new(move |cx: Cx| -> BoxFuture<'static, ()> {
            Box::pin(async move {
                let _ = sender.send(work(Cx { is_background, ..cx }).await);
            })
        });
        let inline = self.caller.spawn(extra, task).map(|task| task(self.clone()));
        Box::pin(async move {
            if let Some(work) = inline {
                work.await;
            }
            let ended = || wire::error::reasons::STOPPING.refuse("the call's task has ended early");
            result.await.unwrap_or_else(|_| Err(ended().with_outcome(wire::Outcome::Unknown)))
        })
    }

    /// Gives the next call the request id of the last one, so that it is a retry of that call. Returns false if the
    /// runtime cannot do that.
    #[doc(hidden)]
    pub fn reuse_last_id(&self) -> bool {
        self.caller.reuse_last_id()
    }

    /// Uses up the request id of the next call without making one, so that later calls keep their ids (P12). Returns
    /// false if the runtime cannot do that.
    #[doc(hidden)]
    pub fn skip_id(&self) -> bool {
        self.caller.skip_id()
    }

    /// Makes all calls concurrently, and returns their results in the order of the requests.
    pub async fn call_all<R: Request>(&self, requests: &[R]) -> Vec<Result<R::Response>> {
        // The calls are started here in order, so that the nth inner call of a retried handler is the same call (P12).
        let begin = |request: &R| self.call_encoded(endpoint::<R>(), wire::endpoint::encode(request));
        let begun: Vec<_> = requests.iter().map(begin).collect();
        futures::future::join_all(begun).await.into_iter().map(decode_reply).collect()
    }
}

/// Returns [`Endpoint::of`], which is too slow to build for every call.
fn endpoint<R: Request>() -> Endpoint {
    fn cached(request: TypeId, build: fn() -> Endpoint) -> Endpoint {
        thread_local! {
            static ENDPOINTS: RefCell<BTreeMap<TypeId, Endpoint>> = const { RefCell::new(BTreeMap::new()) };
        }
        ENDPOINTS.with_borrow_mut(|endpoints| endpoints.entry(request).or_insert_with(build).clone())
    }
    cached(TypeId::of::<R>(), Endpoint::of::<R>)
}

fn decode_reply<T: serde::de::DeserializeOwned>(reply: Result<Bytes>) -> Result<T> {
    match reply {
        Ok(ref bytes) => wire::endpoint::decode(bytes),
        Err(error) => Err(error),
    }
}
