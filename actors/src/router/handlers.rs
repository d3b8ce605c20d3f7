//! Runs the endpoints that belong to no entity: stateless functions, async handlers and streams.

use super::Router;
use super::invocations::{Invocations, Running, is_invocation};
use super::live_query::TrustedReplicas;
use crate::blocking::compute::ComputePool;
use crate::call::{Answer, Call, Shares, account_for, catch_panic, limited_as, log_panic};
use crate::call_id::CallId;
use crate::clock::{monotonic_now, wait_for_time};
use crate::mutants::Mutant;
use crate::protocol::Topic;
use crate::registry::ServiceEntry;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use sdk::public::{Links, Site};
use sdk::runtime::{Caller, RawItems, RawSink, Run, Subscription, Task, Work, pipe};
use sdk::trace::{self, Ended, Flags, Trace};
use sdk::{Cx, Endpoint, Error, NodeContext};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::rpc::RequestId;

/// How many items a stream may produce ahead of its reader.
pub const STREAM_BUFFER: usize = 16;
/// How long a stream's code may keep running after its reader has gone.
pub const STREAM_GRACE: Duration = Duration::from_secs(1);
/// The time limit of a stream.
pub const NO_DEADLINE: Duration = Duration::from_secs(100 * 365 * 86_400);
/// The longest that one call from a handler may take, however far away the handler's own deadline is.
const CALL_TIME_MAX: Duration = Duration::from_secs(30);

/// Returns how long a handler's call of `endpoint` may take, if the handler's own deadline allows it.
pub fn call_time(endpoint: &Endpoint) -> Duration {
    if endpoint.has(Property::PartOfJob) { NO_DEADLINE } else { CALL_TIME_MAX }
}

type RunHandler = Arc<dyn Fn(Cx, Bytes) -> BoxFuture<'static, Result<Vec<u8>, Error>> + Send + Sync>;
type RunStream = Arc<dyn Fn(Cx, Bytes, RawSink) -> BoxFuture<'static, Result<(), Error>> + Send + Sync>;

/// The node's resources for running endpoints that belong to no entity.
pub(super) struct Handlers {
    pub(super) context: NodeContext,
    pub(super) site: Site,
    /// Without a pool, as in simulations, `cx.compute` runs its work inline.
    pub(super) pool: Option<ComputePool>,
}

impl Handlers {
    /// Runs the endpoint on this node. The calls that it makes go through `router`.
    pub(super) async fn run(
        &self,
        router: &Router,
        service: &ServiceEntry,
        call: Call,
        shares: Shares,
    ) -> Result<Answer, Error> {
        let (endpoint, run) = service.endpoint(call.endpoint.name)?;
        // Any other stream needs the time only in the calls that it makes, which wait by themselves.
        if !call.stale_ok && (!matches!(run, Run::Stream(_)) || is_invocation(endpoint)) {
            wait_for_time(call.deadline, || router.clock().check_step()).await?;
        }
        match run {
            Run::Local(run) => {
                let attempt = || catch_panic(&call, || run(&self.context, &call.body));
                wait_for_time(call.deadline, attempt).await.map(|reply| Answer::Reply(reply.into()))
            }
            Run::Handler(run) if endpoint.has(Property::PartOfJob) => {
                router.parts.local.holds.admit(&call.account, endpoint.service).await?;
                let _running = self.begin_invocation(&call);
                self.run_handler(router, call, run, shares).await.map(Answer::Reply)
            }
            Run::Handler(run) if is_invocation(endpoint) => {
                let (owner, run, running) = (router.clone(), run.clone(), self.begin_invocation(&call));
                let in_flight = router.parts.local.in_flight.begin(&call.account, &call.request_id);
                let task = tokio::spawn(async move {
                    let _held = (running, in_flight);
                    owner.parts.handlers.run_handler(&owner, call, &run, shares).await
                });
                let stopping = |_| reasons::STOPPING.refuse("the node is stopping").with_outcome(Outcome::Unknown);
                task.await.map_err(stopping)?.map(Answer::Reply)
            }
            Run::Handler(run) => self.run_handler(router, call, run, shares).await.map(Answer::Reply),
            Run::Stream(run) => self.start_stream(router, call, endpoint, run, shares).await.map(Answer::Items),
            _ => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} belongs to an entity", call.endpoint.id()))),
        }
    }

    fn begin_invocation(&self, call: &Call) -> Running {
        self.context.resources().get_or_default::<Invocations>().begin(call)
    }

    async fn run_handler(&self, router: &Router, call: Call, run: &RunHandler, shares: Shares) -> Result<Bytes, Error> {
        let span = router.parts.local.tracer.open(&call, "handler");
        let running = trace::within(span.context(), run(self.cx(router, &call, shares), call.body.clone()));
        let running = AssertUnwindSafe(running).catch_unwind();
        let reply = match tokio::time::timeout_at(call.deadline.into(), running).await {
            Ok(Ok(reply)) => reply.map(Bytes::from),
            Ok(Err(panic)) => {
                let id = call.endpoint.id();
                log_panic("a handler", &id, &call.account, panic.as_ref());
                // The outcome is unknown, because the handler may have called other endpoints before it panicked.
                Err(reasons::PANICKED.refuse(format!("{id} failed")).with_outcome(Outcome::Unknown))
            }
            Err(_) => Err(reasons::DEADLINE.refuse("no answer in time").with_outcome(Outcome::Unknown)),
        };
        span.end(reply.as_ref().err());
        reply
    }

    /// Returns once the stream is live. Its code runs until it returns, or until shortly after its reader has gone
    /// unless it is an invocation. The last item may be an error.
    async fn start_stream(
        &self,
        router: &Router,
        call: Call,
        endpoint: &wire::Endpoint,
        run: &RunStream,
        shares: Shares,
    ) -> Result<RawItems, Error> {
        let (sink, mut items) = pipe(STREAM_BUFFER);
        let (deadline, error_sink) = (call.deadline, sink.again());
        // A stream lasts as long as its reader, so each call in it gets its own deadline. Its calls have no request id,
        // because a stream that is reopened under the same id makes different calls. Only those of an invocation are
        // traced, because another trace would never end.
        let unbounded = Call {
            deadline: monotonic_now() + NO_DEADLINE,
            request_id: RequestId::None,
            trace: if is_invocation(endpoint) { call.trace } else { trace::NONE },
            ..call.clone()
        };
        let invocation = is_invocation(endpoint).then(|| self.begin_invocation(&call));
        let running = trace::within(
            unbounded.trace,
            run(self.cx(router, &unbounded, Shares { turns: None, ..shares }), call.body, sink),
        );
        let running = AssertUnwindSafe(running).catch_unwind();
        tokio::spawn(async move {
            let mut running = std::pin::pin!(running);
            let result = tokio::select! {
                biased;
                result = &mut running => result,
                () = error_sink.closed(), if invocation.is_none() => {
                    // Let the stream's code run a little longer, so that it can make a final call or publication.
                    let _ = tokio::time::timeout(STREAM_GRACE, running).await;
                    return;
                }
            };
            drop(invocation);
            let error = match result {
                Ok(Ok(())) => return,
                Ok(Err(error)) => error.at(&call.endpoint.id()),
                Err(panic) => {
                    let id = call.endpoint.id();
                    log_panic("a stream", &id, &call.account, panic.as_ref());
                    reasons::PANICKED.refuse(format!("{id} failed")).with_outcome(Outcome::Unknown).at(&id)
                }
            };
            // The reader may be gone.
            let _ = error_sink.send(Err(error)).await;
        });
        match tokio::time::timeout_at(deadline.into(), items.begun()).await {
            Ok(started) => started.map(|()| items),
            Err(_) => Err(reasons::DEADLINE.refuse("the stream did not begin in time").with_outcome(Outcome::Unknown)),
        }
    }

    fn cx(&self, router: &Router, call: &Call, shares: Shares) -> Cx {
        let caller = HandlerCaller {
            router: router.clone(),
            service: call.endpoint.service,
            account: call.account.clone(),
            deadline: call.deadline,
            request_id: call.request_id.clone(),
            calls: AtomicU32::new(0),
            trusted: TrustedReplicas::default(),
            shares,
        };
        Cx::new(Arc::new(caller), self.context.clone())
    }
}

/// Makes the calls of one run of a handler or stream, as the account that called that handler or stream.
struct HandlerCaller {
    router: Router,
    service: &'static str,
    account: Arc<str>,
    deadline: Instant,
    request_id: RequestId,
    /// The number of calls that the handler has made so far.
    calls: AtomicU32,
    trusted: TrustedReplicas,
    shares: Shares,
}

impl HandlerCaller {
    /// The request id of the next call. The nth call of a retried handler gets the same id again (P12).
    fn next_request_id(&self) -> RequestId {
        let n = self.calls.fetch_add(1, Ordering::Relaxed);
        let id = CallId::inner(&self.request_id, n).filter(|_| !self.router.parts.cluster.env.has(Mutant::NoInnerIds));
        id.map_or(RequestId::None, RequestId::from)
    }

    /// The call does not allow a stale read, because the handler's own reply could not be marked as stale.
    fn new_call(&self, endpoint: Endpoint, body: Bytes, request_id: RequestId, timeout: Duration) -> Call {
        let account = account_for(&self.account, &endpoint);
        let deadline = self.deadline.min(monotonic_now() + timeout);
        Call { account, endpoint, request_id, deadline, trace: trace::current(), body, stale_ok: false }
    }

    fn with_id(&self, request_id: RequestId) -> HandlerCaller {
        let HandlerCaller { router, service, account, deadline, .. } = self;
        HandlerCaller {
            router: router.clone(),
            service,
            account: account.clone(),
            deadline: *deadline,
            request_id,
            calls: AtomicU32::new(0),
            trusted: TrustedReplicas::default(),
            shares: self.shares.clone(),
        }
    }

    fn topic(&self, bus: &str, topic: String) -> Topic {
        Topic { account: self.account.to_string(), bus: bus.into(), topic }
    }
}

impl Caller for HandlerCaller {
    fn links(&self) -> Links {
        self.router.site().links(self.account.clone())
    }

    fn wait_for_messages(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.router.parts.system.wait_for_messages(self.service))
    }

    fn time_left(&self) -> Option<Duration> {
        Some(self.deadline.saturating_duration_since(monotonic_now()))
    }

    fn visitor(&self) -> Option<Arc<str>> {
        self.shares.visitor.clone()
    }

    fn begin_span(&self, parent: Trace) -> Option<(Trace, Instant)> {
        Some((self.router.parts.local.tracer.child(parent, Flags::of(&parent)), monotonic_now()))
    }

    fn end_span(&self, span: Ended<'_>) {
        self.router.parts.local.tracer.record(&self.account, &span);
    }

    fn spawn(&self, extra: Duration, task: Task) -> Option<Task> {
        let deadline = self.deadline + extra;
        let caller = HandlerCaller { deadline, ..self.with_id(RequestId::None) };
        let running = task(Cx::new(Arc::new(caller), self.router.parts.handlers.context.clone()));
        tokio::spawn(tokio::time::timeout_at(deadline.into(), trace::within(trace::current(), running)));
        None
    }

    fn reuse_last_id(&self) -> bool {
        self.calls.fetch_sub(1, Ordering::Relaxed);
        true
    }

    fn skip_id(&self) -> bool {
        self.calls.fetch_add(1, Ordering::Relaxed);
        true
    }

    fn under(&self, id: &str) -> Arc<dyn Caller> {
        Arc::new(self.with_id(RequestId::Caller(id.into())))
    }

    fn call(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'static, Result<Bytes, Error>> {
        let time = call_time(&endpoint);
        let call = self.new_call(endpoint, body, self.next_request_id(), time);
        // The call may write rows that the local replicas do not have yet, so later live reads must be linearizable.
        self.trusted.clear();
        let (router, trusted, shares) = (self.router.clone(), self.trusted.clone(), self.shares.clone());
        Box::pin(async move {
            // Check the endpoint's limits here. Ingress normally enforces them, but a handler's calls do not pass
            // through ingress.
            let key = router.parts.services.check_limits(&call).map_err(|error| error.at(&call.endpoint.id()))?;
            let _turn = match &shares.turns {
                Some(turns) => turns.take(call.endpoint.kind, call.deadline.into()).await,
                None => None,
            };
            let answer = router.dispatch(call, key, shares).await;
            trusted.clear();
            single_reply(answer?)
        })
    }

    fn read_immutable(&self, endpoint: Endpoint, body: Bytes) -> BoxFuture<'_, Result<Bytes, Error>> {
        let call = self.new_call(endpoint.clone(), body.clone(), RequestId::None, CALL_TIME_MAX);
        Box::pin(async move {
            let key = self.router.parts.services.check_limits(&call).map_err(|error| error.at(&endpoint.id()))?;
            match self.router.dispatch(Call { stale_ok: true, ..call }, key, Shares::default()).await {
                Ok(answer) => single_reply(answer),
                // The fallback uses no request id either, so that later calls keep theirs (P12).
                Err(_) => self.with_id(RequestId::None).call(endpoint, body).await,
            }
        })
    }

    fn follow(
        &self,
        endpoint: Endpoint,
        body: Bytes,
        seen: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, Error>> {
        let id = endpoint.id();
        let call = self.new_call(endpoint, body, RequestId::None, timeout + CALL_TIME_MAX);
        let (parts, trusted) = (self.router.parts.clone(), self.trusted.clone());
        let follow = async move {
            parts.services.check_limits(&call)?;
            let name = call.endpoint.service;
            let service = parts.services.get(name).ok_or_else(|| reasons::NO_SUCH_SERVICE.refuse(name))?;
            parts.entities.follow(service, call, seen, timeout, trusted).await
        };
        Box::pin(follow.map(move |result| result.map_err(|error| error.at(&id))))
    }

    fn compute(&self, work: Work) -> BoxFuture<'_, Result<(), Error>> {
        let Some(pool) = &self.router.parts.handlers.pool else {
            work();
            return Box::pin(async { Ok(()) });
        };
        Box::pin(async move { pool.run(self.service, &limited_as(&self.account), work).await })
    }

    fn publish(&self, bus: &'static str, topic: String, message: Bytes) -> BoxFuture<'static, Result<(), Error>> {
        let (pubsub, topic) = (self.router.parts.pubsub.clone(), self.topic(bus, topic));
        Box::pin(async move { pubsub.publish(topic, message).await })
    }

    fn listen(&self, bus: &'static str, topic: String) -> BoxFuture<'static, Result<Box<dyn Subscription>, Error>> {
        let (pubsub, topic) = (self.router.parts.pubsub.clone(), self.topic(bus, topic));
        Box::pin(async move { pubsub.subscribe(topic).await })
    }
}

/// Extracts the reply from an answer. The endpoint must not be a stream.
pub(super) fn single_reply(answer: Answer) -> Result<Bytes, Error> {
    match answer {
        Answer::Reply(reply) | Answer::Stale(reply) => Ok(reply),
        Answer::Items(_) => Err(reasons::BAD_BODY.refuse("this endpoint returns a stream, not a single reply")),
    }
}
