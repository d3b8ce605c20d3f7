//! The interface between a workload and its simulation: clients that retry like the Rust client, seeded randomness,
//! virtual time, and whether faults are still being injected.

use crate::consensus::Rng;
use crate::node::Queue;
use crate::traffic::{ClientCall, ClientEvent, OutboundRequest};
use actors::call_id::CallId;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use wire::error::{Source, reasons};
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Outcome, Request};

/// The state that a run's workloads share with the world, including the queue of their calls.
pub struct RunState {
    pending_calls: Queue<PendingCall>,
    random: Mutex<Rng>,
    clients: Mutex<u128>,
    outbound_requests: Mutex<Vec<OutboundRequest>>,
    faulty: AtomicBool,
    leapt: AtomicBool,
    stepped: AtomicBool,
    full_disks: AtomicUsize,
    /// The number of workloads that are still running, not counting invariant checks.
    running_workloads: AtomicUsize,
}

/// A call that the world has yet to deliver, and the channel for its response.
pub struct PendingCall {
    pub asked: ClientCall,
    pub back: UnboundedSender<ClientEvent>,
}

impl RunState {
    pub fn new(seed: u64) -> RunState {
        let random = Mutex::new(Rng::new(seed ^ 0xC0DE));
        RunState {
            pending_calls: Queue::default(),
            random,
            clients: Mutex::new(0),
            outbound_requests: Mutex::default(),
            faulty: true.into(),
            leapt: false.into(),
            stepped: false.into(),
            full_disks: 0.into(),
            running_workloads: 0.into(),
        }
    }

    pub fn take(&self) -> Option<PendingCall> {
        self.pending_calls.take()
    }

    pub fn rest(&self) {
        self.faulty.store(false, Ordering::Relaxed);
    }

    pub(crate) fn record_step(&self) {
        self.stepped.store(true, Ordering::Relaxed);
    }

    pub fn leaps(&self) {
        self.leapt.store(true, Ordering::Relaxed);
    }

    pub(crate) fn count_full_disk(&self) {
        self.full_disks.fetch_add(1, Ordering::Relaxed);
    }

    pub fn works(&self, count: usize) {
        self.running_workloads.store(count, Ordering::Relaxed);
    }

    pub fn is_faulty(&self) -> bool {
        self.faulty.load(Ordering::Relaxed)
    }

    /// Returns a number in `low..=high` from the seeded generator.
    pub fn between(&self, low: u64, high: u64) -> u64 {
        self.random().between(low, high)
    }

    pub fn hear(&self, outbound_requests: OutboundRequest) {
        self.outbound_requests.lock().unwrap_or_else(PoisonError::into_inner).push(outbound_requests);
    }

    fn random(&self) -> MutexGuard<'_, Rng> {
        self.random.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A workload's handle to the simulation. Clones refer to the same run.
#[derive(Clone)]
pub struct Run {
    run_state: Arc<RunState>,
    name: &'static str,
}

impl Run {
    pub(crate) fn new(run_state: Arc<RunState>, name: &'static str) -> Run {
        Run { run_state, name }
    }

    /// Creates a client for an account, with its own session.
    pub fn client(&self, account: &str) -> Client {
        let mut clients = self.run_state.clients.lock().unwrap_or_else(PoisonError::into_inner);
        *clients += 1;
        let session = Arc::new(Mutex::new(Session { client: *clients, next: 1, pending: BTreeSet::new() }));
        Client { run_state: self.run_state.clone(), account: account.into(), session }
    }

    /// Returns the name of an account that only this workload uses.
    pub fn account(&self) -> &'static str {
        self.name
    }

    /// Returns whether faults are still being injected. Clients should stop once this is false.
    pub fn goes_on(&self) -> bool {
        self.run_state.is_faulty()
    }

    /// Returns whether a node has started with its clock far ahead and no other clock to compare it with, or a sole
    /// node has followed a jump of its clock. Anything scheduled since then may be due that much later.
    pub fn leapt(&self) -> bool {
        self.started_ahead() || self.run_state.stepped.load(Ordering::Relaxed)
    }

    /// Returns whether a node has started with its clock far ahead. Unlike a step, that can expire request ids.
    pub(crate) fn started_ahead(&self) -> bool {
        self.run_state.leapt.load(Ordering::Relaxed)
    }

    /// Returns how often a leader has found that a group has no disk space for new rows.
    pub(crate) fn full_disks(&self) -> usize {
        self.run_state.full_disks.load(Ordering::Relaxed)
    }

    /// Waits until faults have stopped and every other workload has ended.
    pub async fn quiet(&self) {
        while self.goes_on() || self.run_state.running_workloads.load(Ordering::Relaxed) > 0 {
            // tidy: sleep because tokio wakes the waiters of a notification in an order that the seed does not determine
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Returns a number in `low..=high` from the seeded generator.
    pub fn between(&self, low: u64, high: u64) -> u64 {
        self.run_state.between(low, high)
    }

    /// Returns the requests that external servers have received so far.
    pub fn outbound_requests(&self) -> Vec<OutboundRequest> {
        self.run_state.outbound_requests.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Sleeps for a random time of up to `ms` virtual milliseconds.
    pub async fn pause(&self, ms: u64) {
        let wait = Duration::from_millis(self.between(0, ms));
        // tidy: sleep because this simulates a user's think time on the virtual clock
        tokio::time::sleep(wait).await;
    }
}

/// The time limit of one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// The shortest and longest delay before a retry.
const BACKOFF_MS: (u64, u64) = (10, 200);

/// A simulated client. It calls any node and retries under the same request id until it knows the outcome. Unlike the
/// Rust client, it has no deadline.
#[derive(Clone)]
pub struct Client {
    run_state: Arc<RunState>,
    account: Arc<str>,
    session: Arc<Mutex<Session>>,
}

struct Session {
    client: u128,
    next: u64,
    pending: BTreeSet<u64>,
}

/// Keeps a call's number in its session's set of pending calls until the call is answered.
struct Ticket {
    session: Arc<Mutex<Session>>,
    n: u64,
}

impl Ticket {
    fn new(session: &Arc<Mutex<Session>>) -> Ticket {
        let mut state = session.lock().unwrap_or_else(PoisonError::into_inner);
        let n = state.next;
        state.next += 1;
        state.pending.insert(n);
        Ticket { session: session.clone(), n }
    }

    fn id(&self) -> RequestId {
        let state = self.session.lock().unwrap_or_else(PoisonError::into_inner);
        let low = state.pending.first().copied().unwrap_or(self.n);
        RequestId::Session { client: state.client, n: self.n, low: low.min(self.n) }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.session.lock().unwrap_or_else(PoisonError::into_inner).pending.remove(&self.n);
    }
}

impl Client {
    /// Calls an endpoint. A returned error always comes from the service or from a panic in its code, never from a node
    /// failure.
    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response, Error> {
        self.call_endpoint(Endpoint::of::<R>(), request).await
    }

    async fn call_endpoint<R: Request>(&self, endpoint: Endpoint, request: R) -> Result<R::Response, Error> {
        let reads = matches!(endpoint.kind, wire::Kind::Query | wire::Kind::Gather | wire::Kind::Local);
        let ticket = (!reads).then(|| Ticket::new(&self.session));
        let body = wire::endpoint::encode(&request)?.into();
        self.retry::<R>(endpoint, body, || ticket.as_ref().map_or(RequestId::None, Ticket::id)).await
    }

    /// Calls an internal endpoint, as a step of a restore does.
    #[cfg(test)]
    pub(crate) async fn call_internal<R: Request>(&self, request: R) -> Result<R::Response, Error> {
        let mut endpoint = Endpoint::of::<R>();
        endpoint.internal = false;
        self.call_endpoint(endpoint, request).await
    }

    /// Calls an endpoint of `service` as the ingress does for an end user who sends the request id `id`.
    pub(crate) async fn call_as_user<R: Request>(
        &self,
        service: &sdk::Service,
        user: &sdk::EndUser,
        id: &str,
        request: R,
    ) -> Result<R::Response, Error> {
        let (public, body) = (Endpoint::of::<R>(), wire::endpoint::encode(&request)?);
        let entry = service.user_entry(public.name).ok_or_else(|| sdk::end_user::closed(&public))?;
        entry.admit(user)?;
        let id = CallId::end_user(user, &body, &RequestId::Caller(id.into())).map_or(RequestId::None, RequestId::from);
        // The router refuses an endpoint that is marked as internal.
        let mut endpoint = entry.internal.clone();
        endpoint.internal = false;
        self.retry::<R>(endpoint, (entry.wrap)(user.clone(), &body)?.into(), || id.clone()).await
    }

    async fn retry<R: Request>(
        &self,
        endpoint: Endpoint,
        body: Bytes,
        request_id: impl Fn() -> RequestId,
    ) -> Result<R::Response, Error> {
        loop {
            let mut answer = self.send(endpoint.clone(), request_id(), body.clone(), ATTEMPT_TIMEOUT);
            let response = tokio::time::timeout(ATTEMPT_TIMEOUT + Duration::from_secs(1), answer.recv()).await;
            match response {
                Ok(Some(ClientEvent::Reply(Ok(bytes)))) => return wire::endpoint::decode(&bytes),
                Ok(Some(ClientEvent::Reply(Err(error)))) if !is_retryable(&error) => return Err(error),
                // The call was rejected temporarily, was lost or timed out.
                _ => self.back_off().await,
            }
        }
    }

    /// Makes one attempt with the request id `id` and the time limit `left`. An error's `outcome` says whether the call
    /// ran.
    pub async fn try_once<R: Request>(&self, id: &str, left: Duration, request: R) -> Result<R::Response, Error> {
        self.attempt(RequestId::Caller(id.into()), left, request).await
    }

    /// Like [`Client::try_once`], with any kind of request id or with none.
    pub(crate) async fn attempt<R: Request>(
        &self,
        id: RequestId,
        left: Duration,
        request: R,
    ) -> Result<R::Response, Error> {
        let body = wire::endpoint::encode(&request)?.into();
        let mut answer = self.send(Endpoint::of::<R>(), id, body, left);
        match tokio::time::timeout(left + Duration::from_secs(1), answer.recv()).await {
            Ok(Some(ClientEvent::Reply(reply))) => wire::endpoint::decode(&reply?),
            _ => Err(reasons::DEADLINE.refuse("nothing was heard").with_outcome(Outcome::Unknown)),
        }
    }

    /// Opens a stream and waits until it is live.
    pub async fn follow<R: Request>(&self, request: R) -> Result<Items<R::Response>, Error> {
        let body: Bytes = wire::endpoint::encode(&request)?.into();
        loop {
            let mut events = self.send(Endpoint::of::<R>(), RequestId::None, body.clone(), ATTEMPT_TIMEOUT);
            match tokio::time::timeout(ATTEMPT_TIMEOUT + Duration::from_secs(1), events.recv()).await {
                Ok(Some(ClientEvent::Live)) => return Ok(Items { events, of: PhantomData }),
                Ok(Some(ClientEvent::Reply(Err(error)))) if !is_retryable(&error) => return Err(error),
                _ => self.back_off().await,
            }
        }
    }

    fn send(
        &self,
        endpoint: Endpoint,
        request_id: RequestId,
        body: Bytes,
        left: Duration,
    ) -> UnboundedReceiver<ClientEvent> {
        let (back, answer) = mpsc::unbounded_channel();
        let asked = ClientCall { account: self.account.clone(), endpoint, request_id, body, left };
        self.run_state.pending_calls.put(PendingCall { asked, back });
        answer
    }

    async fn back_off(&self) {
        let ms = self.run_state.random().between(BACKOFF_MS.0, BACKOFF_MS.1);
        // tidy: sleep because clients back off before they retry
        tokio::time::sleep(Duration::from_millis(ms)).await;
    }
}

/// Returns whether the cluster rejected the call temporarily or does not know its outcome. Such a call is retried under
/// the same id.
fn is_retryable(error: &Error) -> bool {
    error.source == Source::Cluster
        && (matches!(error.code, 429 | 503 | 504) || error.outcome == Outcome::Unknown)
        && !error.is(&reasons::PANICKED)
}

/// An open stream. Dropping it cancels the stream.
pub struct Items<T> {
    events: UnboundedReceiver<ClientEvent>,
    of: PhantomData<fn() -> T>,
}

impl<T: serde::de::DeserializeOwned> Items<T> {
    /// Returns the next item, or `None` if the stream ended or its connection broke. To continue, open it again from
    /// the last item.
    pub async fn next(&mut self) -> Option<Result<T, Error>> {
        match self.events.recv().await? {
            ClientEvent::Item(Ok(bytes)) => Some(wire::endpoint::decode(&bytes)),
            ClientEvent::Item(Err(error)) if is_retryable(&error) => None,
            ClientEvent::Item(Err(error)) | ClientEvent::Reply(Err(error)) => Some(Err(error)),
            ClientEvent::Live | ClientEvent::End | ClientEvent::Reply(Ok(_)) => None,
        }
    }
}
