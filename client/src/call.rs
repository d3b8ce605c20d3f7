//! The [`Client`] and its retry loop. A call has one request id, as many attempts as are safe, and one result.

use crate::Error;
use crate::budget::{self, Budget};
use crate::direct::{Direct, Target};
use crate::link::CallResult;
use crate::pool::Pool;
use crate::session::{Session, Ticket};
use crate::warnings::Warnings;
use serde_json::Value;
use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout_at};
use wire::coerce::{Coercer, Origin};
use wire::endpoint::kind::EndpointKind;
use wire::error::reasons;
use wire::frame::{FRAME_BYTES_MAX, Frame, HEADER_BYTES, Kind, Trace};
use wire::rpc::{self, Body, Call, RequestId};
use wire::{Endpoint, Key, Outcome, Reason, Request, Source, codec};

/// The longest deadline that a node honours, unless the call runs a function.
const DEADLINE_MAX: Duration = Duration::from_secs(60);
/// The longest deadline of a call that runs a function.
const FUNCTION_DEADLINE_MAX: Duration = Duration::from_secs(16 * 60);
/// The default time limit of a call.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);
/// This service stores no replies, so a call that may have run would be paid for again if it were retried.
const PAID_SERVICE: &str = "ai";
/// The system endpoints that the client reads without a request id. Any other may write.
const SYSTEM_READS: [&str; 3] = ["Services", "Status", "Topology"];
const NO_WORKER: Reason = Reason::unavailable("no_worker");
/// A node looks for a worker for two seconds. A retry with less time would turn `no_worker` into an unknown outcome.
const WORKER_SEARCH: Duration = Duration::from_secs(3);

/// A client of one cluster. It is cheap to clone, and clones share their connections, session and retry budget.
#[derive(Clone)]
pub struct Client {
    pub(crate) inner: Arc<Inner>,
    /// The time limit that the program has set.
    deadline: Option<Duration>,
    request_id: Option<String>,
    /// The installation whose services the calls address, instead of the account's own.
    installation: Option<Arc<str>>,
    stale_ok: bool,
    pub(crate) trace: Trace,
    on_failure: Option<Arc<FailureHook>>,
}

type FailureHook = dyn Fn(&wire::Error, &str) + Send + Sync;

/// An endpoint's response, together with whether it may be stale. [`Client::call_detailed`] and
/// [`Client::call_json_detailed`] return it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reply<T> {
    /// The response of the endpoint.
    pub reply: T,
    /// Whether the response was read from a replica that may lag the leader. This can be true only for a client from
    /// [`Client::stale_ok`].
    pub stale: bool,
}

pub(crate) struct Inner {
    pub pool: Arc<Pool>,
    pub direct: Arc<Direct>,
    session: Arc<Session>,
    budget: Budget,
    warnings: Warnings,
    /// The schema hash of each request type. It is cached because computing it builds the whole schema.
    hashes: RwLock<BTreeMap<TypeId, u64>>,
}

/// An encoded request and the endpoint that it is addressed to.
pub(crate) struct Envelope {
    pub service: String,
    pub endpoint: String,
    pub request: Payload,
    /// The call's routing target. It is set only if it helps to choose a node.
    pub target: Option<Target>,
    pub stale_ok: bool,
}

/// A request body. A typed request is sent in binary, or as JSON if the node has a different schema for it.
pub(crate) enum Payload {
    Typed { kind: TypeId, schema: u64, binary: Vec<u8>, json: fn(&[u8]) -> Result<Value, wire::Error> },
    Json(Vec<u8>),
}

/// The source of a call's request id.
enum IdSource {
    /// A read needs no id, because repeating it is harmless.
    None,
    Caller(String),
    Session(Ticket),
}

impl Client {
    pub(crate) fn new(pool: Pool, deadline: Option<Duration>) -> Client {
        let (session, budget) = (Session::new(), Budget::new());
        let (pool, direct) = (Arc::new(pool), Arc::new(Direct::new()));
        let inner = Inner { pool, direct, session, budget, warnings: Warnings::default(), hashes: RwLock::default() };
        Client {
            inner: Arc::new(inner),
            deadline,
            request_id: None,
            installation: None,
            stale_ok: false,
            trace: Trace::default(),
            on_failure: None,
        }
    }

    /// Returns a client whose calls use this request id. Repeating a call with the same id within 24 hours, from any
    /// client, returns the first reply and does not run the call again. Use one id for one operation.
    pub fn with_request_id(&self, id: impl Into<String>) -> Client {
        Client { request_id: Some(id.into()), ..self.clone() }
    }

    /// Returns a client whose calls are traced as children of this span (W3C Trace Context). `commons trace ID` shows
    /// the trace.
    pub fn with_trace(&self, trace: Trace) -> Client {
        Client { trace, ..self.clone() }
    }

    /// Returns a client that tells `report` of each error with which a node answers a call, even if the call is then
    /// retried. The second argument is the trace id, which `commons requests ID` takes.
    pub fn on_failure(&self, report: impl Fn(&wire::Error, &str) + Send + Sync + 'static) -> Client {
        Client { on_failure: Some(Arc::new(report)), ..self.clone() }
    }

    /// Returns a client whose calls have this time limit, including retries. The limit is at most 60 s, or 16 minutes
    /// for a function or a package's endpoint, whose code it also ends.
    pub fn with_deadline(&self, deadline: Duration) -> Client {
        Client { deadline: Some(deadline), ..self.clone() }
    }

    /// Returns a client that allows stale reads. The node that receives a read may answer from its own replica, even if
    /// that lags the leader or the node is cut off from the cluster. [`Client::call_detailed`] reports whether a
    /// response may be stale.
    pub fn stale_ok(&self) -> Client {
        Client { stale_ok: true, ..self.clone() }
    }

    /// Returns a client whose calls, streams and workers use the services inside an installed package, such as
    /// `NAME.db` and `NAME.actor`. Its token needs the scope `package` or `NAME:serve`.
    pub fn inside(&self, installation: &str) -> Client {
        Client { installation: Some(installation.into()), ..self.clone() }
    }

    /// Calls the endpoint that the request's type belongs to, and returns its response.
    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response, Error> {
        self.call_detailed(request).await.map(|detailed| detailed.reply)
    }

    /// Works like [`Client::call`], and also reports whether the response may be stale.
    pub async fn call_detailed<R: Request>(&self, request: R) -> Result<Reply<R::Response>, Error> {
        let envelope = self.envelope(&request)?;
        let is_read = matches!(R::Kind::KIND, wire::Kind::Query | wire::Kind::Gather | wire::Kind::Local);
        let reply = self.run(&envelope, is_read).await?;
        let stale = reply.stale;
        decode::<R>(reply).map(|reply| Reply { reply, stale })
    }

    /// Calls an endpoint by name. The request and the response are the same JSON as over HTTP. The service may be an
    /// installed package.
    pub async fn call_json(&self, service: &str, endpoint: &str, request: &Value) -> Result<Value, Error> {
        self.call_json_detailed(service, endpoint, request).await.map(|detailed| detailed.reply)
    }

    /// Works like [`Client::call_json`], and also reports whether the response may be stale.
    pub async fn call_json_detailed(
        &self,
        service: &str,
        endpoint: &str,
        request: &Value,
    ) -> Result<Reply<Value>, Error> {
        let envelope = self.by_name(service, endpoint, request);
        let is_read = service == "_" && SYSTEM_READS.contains(&endpoint);
        let reply = self.run(&envelope, is_read).await?;
        let stale = reply.stale;
        let reply = decode_json(reply)?;
        self.inner.warnings.log(service, endpoint, &reply);
        Ok(Reply { reply, stale })
    }

    /// Like [`Client::call_json`], for a call that is safe to repeat. It sends no request id, and allows no stale reply.
    pub(crate) async fn read_json(&self, service: &str, endpoint: &str, request: &Value) -> Result<Value, Error> {
        let client = Client { request_id: None, stale_ok: false, ..self.clone() };
        decode_json(client.run(&client.by_name(service, endpoint, request), true).await?)
            .inspect(|reply| self.inner.warnings.log(service, endpoint, reply))
    }

    /// Returns a client without a request id, whose calls address the account's own services.
    pub(crate) fn plain(&self) -> Client {
        Client { request_id: None, installation: None, ..self.clone() }
    }

    /// Returns a client for attempt `n` of an operation. Its request id is derived from the caller's, if there is one.
    pub(crate) fn with_id_suffix(&self, n: u32) -> Client {
        Client { request_id: self.request_id.as_ref().map(|id| format!("{id}.attempt-{n}")), ..self.clone() }
    }

    pub(crate) fn by_name(&self, service: &str, endpoint: &str, request: &Value) -> Envelope {
        let request = Payload::Json(wire::exact::print(request.to_string()).into_bytes());
        let (service, endpoint) = (self.full_name(service), endpoint.into());
        Envelope { service, endpoint, request, target: None, stale_ok: self.stale_ok }
    }

    pub(crate) fn envelope<R: Request>(&self, request: &R) -> Result<Envelope, Error> {
        let target = self.target(request);
        let binary =
            codec::encode(request).map_err(|why| Error::Unsendable(format!("the request does not encode: {why}")))?;
        let request = Payload::Typed {
            kind: TypeId::of::<R>(),
            schema: self.schema::<R>(),
            binary,
            json: |binary| Endpoint::of::<R>().request_without_defaults(binary),
        };
        let (service, endpoint) = (self.full_name(R::SERVICE), R::ENDPOINT.into());
        Ok(Envelope { service, endpoint, request, target, stale_ok: self.stale_ok })
    }

    fn full_name(&self, service: &str) -> String {
        match &self.installation {
            Some(installation) if service != "_" => format!("{installation}.{service}"),
            _ => service.into(),
        }
    }

    fn target<R: Request>(&self, request: &R) -> Option<Target> {
        // Only the nodes know the name under which an installation's rows are placed.
        if self.installation.is_some() {
            return None;
        }
        let one = matches!(R::Kind::KIND, wire::Kind::Command | wire::Kind::Query);
        if matches!(R::Kind::KIND, wire::Kind::Local | wire::Kind::Handler) {
            return Some(Target { shared: R::SHARED, service: R::SERVICE, key: None });
        }
        let key = (one && self.inner.direct.wants_keys()).then(|| request.key())?;
        match key {
            Key::Entity(key) => Some(Target { shared: R::SHARED, service: R::SERVICE, key: Some(key) }),
            // The node that receives the call chooses the id of a new entity.
            Key::New | Key::None => None,
        }
    }

    fn schema<R: Request>(&self) -> u64 {
        let kind = TypeId::of::<R>();
        if let Some(&hash) = self.inner.hashes.read().unwrap_or_else(PoisonError::into_inner).get(&kind) {
            return hash;
        }
        let hash = (Endpoint::of::<R>().schema_hash)();
        self.inner.hashes.write().unwrap_or_else(PoisonError::into_inner).insert(kind, hash);
        hash
    }

    pub(crate) async fn run(&self, envelope: &Envelope, is_read: bool) -> Result<rpc::Reply, Error> {
        let started = Instant::now();
        let time = self.time_for(envelope);
        let deadline = started + time;
        // A deadline of minutes is for running a function, not for waiting until the cluster accepts the call.
        let mut retries_end = deadline.min(started + DEADLINE_MAX);
        // The id is chosen before the first attempt and used for all of them.
        let id_source = match &self.request_id {
            Some(id) => IdSource::Caller(id.clone()),
            None if is_read => IdSource::None,
            // The ids of a session are kept for only ten minutes.
            None if time > DEADLINE_MAX => IdSource::Caller(format!("{:032x}", rand::random::<u128>())),
            None => IdSource::Session(self.inner.session.ticket()),
        };
        self.inner.budget.earn();
        let mut maybe_ran = false;
        let (mut tries, mut cut_off) = (0, 0);
        loop {
            let (error, asked) = match self.attempt(envelope, &id_source, deadline).await {
                Attempt::Answered(reply) => return Ok(reply),
                Attempt::RetryAsJson => continue,
                Attempt::Final(error) => return Err(error.after_unknown(maybe_ran)),
                Attempt::Retry(error, asked) => (error, asked),
            };
            // After as many `no_quorum` errors as there are known nodes, another retry is unlikely to succeed soon.
            cut_off += usize::from(error.answer().is_some_and(|error| error.is(&reasons::NO_QUORUM)));
            if cut_off >= self.inner.pool.count() {
                return Err(error.after_unknown(maybe_ran));
            }
            maybe_ran |= error.outcome() == Outcome::Unknown && !is_read;
            if error.outcome() == Outcome::Unknown {
                retries_end = deadline.min(Instant::now() + DEADLINE_MAX);
            }
            if maybe_ran && envelope.service == PAID_SERVICE {
                return Err(error);
            }
            // A stopping node rejects every call in flight. Those calls did not run, so an immediate retry on another
            // node adds no load.
            if tries == 0 && error.outcome() == Outcome::NotRun && is_node_gone(&error) {
                tries += 1;
                continue;
            }
            let at = Instant::now() + budget::wait(tries, asked);
            // The first retry after a lost connection is not charged to the retry budget. A node that dies loses all
            // its calls in flight, which may be more than the budget covers.
            let is_free = tries == 0 && matches!(error, Error::Lost { .. });
            let needed = if self.deadline.is_none() && error.is(&NO_WORKER) { WORKER_SEARCH } else { Duration::ZERO };
            if at + needed >= retries_end || !(is_free || self.inner.budget.spend()) {
                return Err(error.after_unknown(maybe_ran));
            }
            sleep_until(at).await;
            tries += 1;
        }
    }

    async fn attempt(&self, envelope: &Envelope, id_source: &IdSource, deadline: Instant) -> Attempt {
        let link = match self.inner.route(envelope.target.as_ref(), deadline.min(self.deadline())).await {
            Ok(link) => link,
            Err(error) => return Attempt::Final(error),
        };
        let as_json = envelope.request.type_id().is_some_and(|kind| link.takes_json(kind));
        let mut frame = match envelope.frame(id_source.id(), deadline, as_json) {
            Ok(frame) => Frame { trace: self.trace, ..frame },
            Err(error) => return Attempt::Final(error),
        };
        // The default limit ends only the wait for a function.
        if self.deadline.is_none() && envelope.runs_function() {
            frame.time_left_ms = 0;
        }
        let is_read = matches!(id_source, IdSource::None);
        let Ok(result) = timeout_at(deadline, link.call(frame)).await else {
            let outcome = if is_read { Outcome::NotRun } else { Outcome::Unknown };
            return Attempt::Final(Error::TimedOut { after: self.time_for(envelope), outcome });
        };
        if let (Some(report), CallResult::Failed(error, Some(id))) = (&self.on_failure, &result) {
            report(error, &format!("{:032x}", u128::from_be_bytes(*id)));
        }
        match result {
            CallResult::Reply(reply) => Attempt::Answered(reply),
            CallResult::Failed(error, _) if error.is(&reasons::OTHER_SCHEMA) && !as_json => {
                match envelope.request.type_id() {
                    Some(kind) => {
                        link.send_json_from_now_on(kind);
                        Attempt::RetryAsJson
                    }
                    None => Attempt::Final(Error::Answered(error)),
                }
            }
            CallResult::Failed(error, _) if is_retryable(&error) => {
                self.inner.on_error(&error, &link);
                let asked = Duration::from_millis(error.retry_after_ms.into());
                Attempt::Retry(Error::Answered(error), asked)
            }
            CallResult::Failed(error, _) => Attempt::Final(Error::Answered(error)),
            CallResult::Lost { sent } => {
                self.inner.direct.refresh_soon();
                let outcome = if sent && !is_read { Outcome::Unknown } else { Outcome::NotRun };
                Attempt::Retry(Error::Lost { node: self.inner.pool.name(), outcome }, Duration::ZERO)
            }
        }
    }

    pub(crate) fn deadline(&self) -> Instant {
        Instant::now() + self.deadline.unwrap_or(DEADLINE_DEFAULT).min(DEADLINE_MAX)
    }

    fn time_for(&self, envelope: &Envelope) -> Duration {
        let max = if envelope.runs_function() { FUNCTION_DEADLINE_MAX } else { DEADLINE_MAX };
        self.deadline.unwrap_or(DEADLINE_DEFAULT).min(max)
    }

    pub(crate) fn caller_id(&self) -> RequestId {
        self.request_id.clone().map_or(RequestId::None, RequestId::Caller)
    }
}

enum Attempt {
    Answered(rpc::Reply),
    /// The node rejected the schema before it ran anything. Repeat the attempt as JSON.
    RetryAsJson,
    Retry(Error, Duration),
    Final(Error),
}

/// Returns whether the error is a temporary one from the cluster rather than from the service. The call may then be
/// retried under the same id, whether or not it ran.
fn is_retryable(error: &wire::Error) -> bool {
    error.source == Source::Cluster && error.outcome != Outcome::Ran && matches!(error.code, 429 | 503)
}

/// Returns whether the node is stopping or its connection was lost.
fn is_node_gone(error: &Error) -> bool {
    match error {
        Error::Lost { .. } => true,
        error => error.answer().is_some_and(|error| error.is(&reasons::STOPPING)),
    }
}

impl IdSource {
    fn id(&self) -> RequestId {
        match self {
            IdSource::None => RequestId::None,
            IdSource::Caller(id) => RequestId::Caller(id.clone()),
            IdSource::Session(ticket) => ticket.id(),
        }
    }
}

impl Payload {
    pub fn type_id(&self) -> Option<TypeId> {
        match self {
            Payload::Typed { kind, .. } => Some(*kind),
            Payload::Json(_) => None,
        }
    }
}

impl Envelope {
    /// Returns whether this is `function.Call` or an endpoint that a package declares.
    fn runs_function(&self) -> bool {
        let service = self.service.rsplit('.').next().unwrap_or_default();
        wire::installation::is_name(service)
            || service.eq_ignore_ascii_case("function") && self.endpoint.eq_ignore_ascii_case("Call")
    }

    pub fn frame(&self, request_id: RequestId, deadline: Instant, as_json: bool) -> Result<Frame, Error> {
        let unsendable = |why: String| Error::Unsendable(format!("the request does not encode: {why}"));
        let body = match &self.request {
            Payload::Json(text) => Body::Json(wire::Bytes(text.clone())),
            Payload::Typed { binary, json, .. } if as_json => {
                let value = json(binary).map_err(|why| unsendable(why.detail))?;
                Body::Json(wire::Bytes(value.to_string().into_bytes()))
            }
            Payload::Typed { schema, binary, .. } => {
                Body::Binary { schema: *schema, bytes: wire::Bytes(binary.clone()) }
            }
        };
        let call = Call {
            service: self.service.clone(),
            endpoint: self.endpoint.clone(),
            request_id,
            body,
            stale_ok: self.stale_ok,
        };
        let payload = codec::encode(&call).map_err(|why| unsendable(why.to_string()))?;
        // The node would close the connection, which other calls share.
        if HEADER_BYTES + payload.len() > FRAME_BYTES_MAX {
            let (bytes, limit) = (payload.len(), FRAME_BYTES_MAX >> 20);
            let why = format!("the request has {bytes} bytes, but RPC allows {limit} MiB: send less, or use HTTP");
            return Err(Error::Unsendable(why));
        }
        let left = deadline.saturating_duration_since(Instant::now()).as_millis().max(1);
        Ok(Frame { time_left_ms: u32::try_from(left).unwrap_or(u32::MAX), ..Frame::new(Kind::Call, 0, payload) })
    }
}

/// Decodes a response. It is binary if both sides have the same schema. Otherwise it is JSON, which is coerced to our
/// type, and a field that the node does not know gets its zero value.
pub(crate) fn decode<R: Request>(reply: rpc::Reply) -> Result<R::Response, Error> {
    let unreadable = |why: String| Error::Unreadable(why);
    match reply.body {
        Body::Binary { bytes, .. } => codec::decode(&bytes.0).map_err(|why| unreadable(why.to_string())),
        Body::Json(text) => {
            let value = serde_json::from_slice(&text.0).map_err(|why| unreadable(why.to_string()))?;
            let fit = Coercer::of(&(Endpoint::of::<R>().response)());
            let strict = fit.coerce(value, Origin::Json).map_err(|why| unreadable(why.to_string()))?;
            serde_json::from_value(strict).map_err(|why| unreadable(why.to_string()))
        }
    }
}

pub(crate) fn decode_json(reply: rpc::Reply) -> Result<Value, Error> {
    match reply.body {
        Body::Json(text) => {
            wire::exact::parse(&String::from_utf8_lossy(&text.0)).map_err(|why| Error::Unreadable(why.to_string()))
        }
        Body::Binary { .. } => Err(Error::Unreadable("the node sent a binary reply to a JSON request".into())),
    }
}
