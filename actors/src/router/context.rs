//! Async endpoints: handlers and streams, on the node that took the call.

use super::Router;
use super::follow::Trusts;
use super::message::Topic;
use crate::call::{Answer, Call};
use crate::clock::monotonic_now;
use crate::shard::Mutant;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use sdk::public::{Links, Site};
use sdk::runtime::{Caller, Heard, RawItems, RawSink, Work, pipe};
use sdk::{Cx, Endpoint, Error};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;

/// Items a stream may be ahead of its reader.
const ITEMS_AHEAD: usize = 16;
/// What a stream's code has behind its reader's leaving.
const LEAVES_WITHIN: Duration = Duration::from_secs(1);
const FOR_EVER: Duration = Duration::from_secs(100 * 365 * 86_400);

type RunHandler = Arc<dyn Fn(Cx, Bytes) -> BoxFuture<'static, Result<Vec<u8>, Error>> + Send + Sync>;
type RunStream = Arc<dyn Fn(Cx, Bytes, RawSink) -> BoxFuture<'static, Result<(), Error>> + Send + Sync>;

impl Router {
    /// What public addresses are made and read with.
    pub fn site(&self) -> &Site {
        &self.inner.site
    }

    /// The only internal endpoints that a door may call: it knows them by their routes, never by name.
    pub(super) fn has_public_route(&self, endpoint: &Endpoint) -> bool {
        let seat = self.inner.services.get(endpoint.service);
        seat.is_some_and(|seat| seat.service.routes().iter().any(|routed| routed.endpoint.name == endpoint.name))
    }

    pub(super) async fn handler(&self, call: Call, run: &RunHandler) -> Result<Bytes, Error> {
        let span = self.inner.tracer.open(&call, "handler");
        let (id, call) = (call.endpoint.id(), Call { trace: span.context(), ..call });
        let running = AssertUnwindSafe(run(self.cx(&call), call.body.clone())).catch_unwind();
        let reply = match tokio::time::timeout_at(call.deadline.into(), running).await {
            Ok(Ok(reply)) => reply.map(Bytes::from),
            Ok(Err(panic)) => {
                tracing::error!(
                    endpoint = id,
                    account = &*call.account,
                    panic = crate::shard::panic_text(panic.as_ref()),
                    "a handler panicked"
                );
                // It may have called others before.
                Err(reasons::PANICKED.refuse(format!("{id} failed")).with_outcome(Outcome::Unknown))
            }
            Err(_) => Err(reasons::DEADLINE.refuse("no answer in time").with_outcome(Outcome::Unknown)),
        };
        span.end(reply.as_ref().err());
        reply
    }

    /// Returns once the stream is live. Its code runs until it ends, or a little longer than its reader stays; the last item may
    /// be an error.
    pub(super) async fn stream(&self, call: Call, run: &RunStream) -> Result<RawItems, Error> {
        let (out, mut items) = pipe(ITEMS_AHEAD);
        let (id, deadline, end) = (call.endpoint.id(), call.deadline, out.again());
        // It lives as long as its reader reads: each call in it has a time of its own. Opened again under the same id it is another
        // stream, whose calls say other things. They are not traced: the trace would never end.
        let cx = self.cx(&Call {
            deadline: monotonic_now() + FOR_EVER,
            request_id: RequestId::None,
            trace: Trace::default(),
            ..call.clone()
        });
        let running = AssertUnwindSafe(run(cx, call.body, out)).catch_unwind();
        tokio::spawn(async move {
            let mut running = std::pin::pin!(running);
            let ended = tokio::select! {
                biased;
                ended = &mut running => ended,
                () = end.closed() => {
                    // It may have a last word to say to others.
                    let _ = tokio::time::timeout(LEAVES_WITHIN, running).await;
                    return;
                }
            };
            let error = match ended {
                Ok(Ok(())) => return,
                Ok(Err(error)) => error.at(&id),
                Err(panic) => {
                    tracing::error!(
                        endpoint = id,
                        account = &*call.account,
                        panic = crate::shard::panic_text(panic.as_ref()),
                        "a stream panicked"
                    );
                    reasons::PANICKED.refuse(format!("{id} failed")).with_outcome(Outcome::Unknown).at(&id)
                }
            };
            // The reader may be gone.
            let _ = end.send(Err(error)).await;
        });
        match tokio::time::timeout_at(deadline.into(), items.begun()).await {
            Ok(begun) => begun.map(|()| items),
            Err(_) => Err(reasons::DEADLINE.refuse("the stream did not begin in time").with_outcome(Outcome::Unknown)),
        }
    }

    /// By the service's own table: its limits are compiled, those of the caller's copy are not.
    fn check(&self, call: &Call) -> Result<(), Error> {
        let seat = self.inner.services.get(call.endpoint.service);
        let known = seat.and_then(|seat| seat.service.run(call.endpoint.name));
        known.map_or(Ok(()), |(endpoint, _)| endpoint.check(&call.body))
    }

    fn cx(&self, call: &Call) -> Cx {
        let inside = Inside {
            router: self.clone(),
            account: call.account.clone(),
            deadline: call.deadline,
            trace: call.trace,
            request_id: call.request_id.clone(),
            calls: AtomicU32::new(0),
            trusts: Trusts::default(),
        };
        Cx::new(Arc::new(inside), self.inner.here.clone())
    }
}

/// What a service's own calls go through.
struct Inside {
    router: Router,
    account: Arc<str>,
    deadline: Instant,
    trace: Trace,
    request_id: RequestId,
    calls: AtomicU32,
    trusts: Trusts,
}

impl Inside {
    fn to(&self, bus: &str, topic: String) -> Topic {
        Topic { account: self.account.to_string(), bus: bus.into(), topic }
    }
}

/// No single call of a job waits longer, however long the job may take.
const CALL_TIME_MAX: Duration = Duration::from_secs(30);

impl Caller for Inside {
    fn links(&self) -> Links {
        self.router.site().links(self.account.clone())
    }

    fn under(&self, id: &str) -> Arc<dyn Caller> {
        let Inside { router, account, deadline, trace, .. } = self;
        Arc::new(Inside {
            router: router.clone(),
            account: account.clone(),
            deadline: *deadline,
            trace: *trace,
            request_id: RequestId::Caller(id.into()),
            calls: AtomicU32::new(0),
            trusts: Trusts::default(),
        })
    }

    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes, Error>> {
        // The nth inner call of a retried handler is the same call (P12).
        let n = self.calls.fetch_add(1, Ordering::Relaxed);
        let request_id = match &self.request_id {
            _ if self.router.inner.env.has(Mutant::NoInnerIds) => RequestId::None,
            RequestId::None => RequestId::None,
            // No caller's own id has a space, so none of them can be this one; a session's begins with it, so that it has
            // no caller's in front.
            RequestId::Caller(id) => RequestId::Caller(format!("{id} {n}")),
            RequestId::Session { client, n: outer, .. } => RequestId::Caller(format!(" {client:032x} {outer} {n}")),
        };
        let call = Call {
            account: self.account.clone(),
            endpoint,
            request_id,
            deadline: self.deadline.min(monotonic_now() + CALL_TIME_MAX),
            trace: self.trace,
            body,
            // Its reply would not say so.
            stale_ok: false,
        };
        // It may bring about what no replica here has yet.
        self.trusts.clear();
        let (router, trusts) = (self.router.clone(), self.trusts.clone());
        Box::pin(async move {
            // Limits are the doors' to enforce, and this call went through none.
            router.check(&call).map_err(|error| error.at(&call.endpoint.id()))?;
            let answer = router.dispatch(call).await;
            trusts.clear();
            match answer? {
                Answer::Reply(reply) | Answer::Stale(reply) => Ok(reply),
                Answer::Items(_) => Err(reasons::BAD_BODY.refuse("a stream cannot be called for one reply")),
            }
        })
    }

    fn follow(
        &self,
        endpoint: Endpoint,
        body: Bytes,
        seen: Bytes,
        time: Duration,
    ) -> BoxFuture<'static, Result<Bytes, Error>> {
        let call = Call {
            account: self.account.clone(),
            endpoint,
            request_id: RequestId::None,
            deadline: self.deadline.min(monotonic_now() + time + CALL_TIME_MAX),
            trace: self.trace,
            body,
            stale_ok: false,
        };
        let (router, trusts) = (self.router.clone(), self.trusts.clone());
        Box::pin(async move {
            let id = call.endpoint.id();
            router.check(&call).map_err(|error| error.at(&id))?;
            router.follow(call, seen, time, trusts).await.map_err(|error| error.at(&id))
        })
    }

    fn compute(&self, work: Work) -> BoxFuture<'_, Result<(), Error>> {
        let Some(pool) = &self.router.inner.pool else {
            work();
            return Box::pin(async { Ok(()) });
        };
        Box::pin(pool.run(&self.account, work))
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<(), Error>> {
        let (router, to) = (self.router.clone(), self.to(bus, topic));
        Box::pin(async move { router.publish(to, message).await })
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Heard>, Error>> {
        let (router, to) = (self.router.clone(), self.to(bus, topic));
        Box::pin(async move { router.listen(to).await })
    }
}
