//! A workload's hand in a run: clients that call as the Rust client does, chance, time, and when faults are over.

use crate::cluster::{Asked, Back};
use crate::consensus::Rng;
use crate::node::Bag;
use crate::outside::Heard;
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

/// Where clients leave their calls.
pub struct Desk {
    out: Bag<Visit>,
    random: Mutex<Rng>,
    clients: Mutex<u128>,
    heard: Mutex<Vec<Heard>>,
    faulty: AtomicBool,
    leapt: AtomicBool,
    /// Workloads that have not ended, those that only look aside.
    at_work: AtomicUsize,
}

/// A call on its way out, and where its answer goes.
pub struct Visit {
    pub asked: Asked,
    pub back: UnboundedSender<Back>,
}

impl Desk {
    pub fn new(seed: u64) -> Desk {
        let random = Mutex::new(Rng::new(seed ^ 0xC0DE));
        Desk {
            out: Bag::default(),
            random,
            clients: Mutex::new(0),
            heard: Mutex::default(),
            faulty: true.into(),
            leapt: false.into(),
            at_work: 0.into(),
        }
    }

    pub fn take(&self) -> Option<Visit> {
        self.out.take()
    }

    pub fn rest(&self) {
        self.faulty.store(false, Ordering::Relaxed);
    }

    pub fn leaps(&self) {
        self.leapt.store(true, Ordering::Relaxed);
    }

    pub fn works(&self, many: usize) {
        self.at_work.store(many, Ordering::Relaxed);
    }

    pub fn is_faulty(&self) -> bool {
        self.faulty.load(Ordering::Relaxed)
    }

    /// In `low..=high`, by the seed.
    pub fn between(&self, low: u64, high: u64) -> u64 {
        self.random().between(low, high)
    }

    pub fn hear(&self, heard: Heard) {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner).push(heard);
    }

    fn random(&self) -> MutexGuard<'_, Rng> {
        self.random.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a workload is given. Clones are the same run.
#[derive(Clone)]
pub struct Run {
    desk: Arc<Desk>,
    name: &'static str,
}

impl Run {
    pub(crate) fn new(desk: Arc<Desk>, name: &'static str) -> Run {
        Run { desk, name }
    }

    /// A client of an account, with a session of its own.
    pub fn client(&self, account: &str) -> Client {
        let mut clients = self.desk.clients.lock().unwrap_or_else(PoisonError::into_inner);
        *clients += 1;
        let session = Arc::new(Mutex::new(Session { client: *clients, next: 1, waits: BTreeSet::new() }));
        Client { desk: self.desk.clone(), account: account.into(), session }
    }

    /// An account that only this workload uses.
    pub fn account(&self) -> &'static str {
        self.name
    }

    /// Faults go on.
    pub fn goes_on(&self) -> bool {
        self.desk.is_faulty()
    }

    /// A node started on a clock far ahead, and had no other to go by: what was set for a time since then may lie as far ahead.
    pub fn leapt(&self) -> bool {
        self.desk.leapt.load(Ordering::Relaxed)
    }

    /// Returns when faults are over and every other workload has ended.
    pub async fn quiet(&self) {
        while self.goes_on() || self.desk.at_work.load(Ordering::Relaxed) > 0 {
            // tidy: sleep because tokio wakes those who wait for one thing in an order that no seed decides
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// In `low..=high`, by the seed.
    pub fn between(&self, low: u64, high: u64) -> u64 {
        self.desk.between(low, high)
    }

    /// What servers outside the cluster were asked so far.
    pub fn heard(&self) -> Vec<Heard> {
        self.desk.heard.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// A while passes: up to `ms` virtual milliseconds.
    pub async fn pause(&self, ms: u64) {
        let wait = Duration::from_millis(self.between(0, ms));
        // tidy: sleep because the world's clock is virtual, and users think
        tokio::time::sleep(wait).await;
    }
}

/// How long a try waits for its answer.
const PATIENCE: Duration = Duration::from_secs(5);
/// The least a client rests before it asks again, and the most it adds to that.
const REST_MS: (u64, u64) = (10, 200);

/// Calls any node, and asks again under the same request id until it knows how the call ended. As the Rust client, but that
/// one gives up after its deadline.
#[derive(Clone)]
pub struct Client {
    desk: Arc<Desk>,
    account: Arc<str>,
    session: Arc<Mutex<Session>>,
}

struct Session {
    client: u128,
    next: u64,
    waits: BTreeSet<u64>,
}

/// A call's number in its session, until it has its answer.
struct Ticket {
    session: Arc<Mutex<Session>>,
    n: u64,
}

impl Ticket {
    fn new(session: &Arc<Mutex<Session>>) -> Ticket {
        let mut state = session.lock().unwrap_or_else(PoisonError::into_inner);
        let n = state.next;
        state.next += 1;
        state.waits.insert(n);
        Ticket { session: session.clone(), n }
    }

    fn id(&self) -> RequestId {
        let state = self.session.lock().unwrap_or_else(PoisonError::into_inner);
        let low = state.waits.first().copied().unwrap_or(self.n);
        RequestId::Session { client: state.client, n: self.n, low: low.min(self.n) }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.session.lock().unwrap_or_else(PoisonError::into_inner).waits.remove(&self.n);
    }
}

impl Client {
    /// The service's answer. An error is its own word, or that its code failed; never that a node did.
    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response, Error> {
        let endpoint = Endpoint::of::<R>();
        let reads = matches!(endpoint.kind, wire::Kind::Query | wire::Kind::Gather | wire::Kind::Local);
        let ticket = (!reads).then(|| Ticket::new(&self.session));
        let body: Bytes = wire::endpoint::encode(&request)?.into();
        loop {
            let request_id = ticket.as_ref().map_or(RequestId::None, Ticket::id);
            let mut answer = self.send(endpoint.clone(), request_id, body.clone(), PATIENCE);
            let said = tokio::time::timeout(PATIENCE + Duration::from_secs(1), answer.recv()).await;
            match said {
                Ok(Some(Back::Reply(Ok(bytes)))) => return wire::endpoint::decode(&bytes),
                Ok(Some(Back::Reply(Err(error)))) if !passes(&error) => return Err(error),
                // Refused for now, lost, or nothing heard.
                _ => self.rest().await,
            }
        }
    }

    /// One try under an id of the caller's, which may take so long. An error's `outcome` says whether it ran.
    pub async fn try_once<R: Request>(&self, id: &str, left: Duration, request: R) -> Result<R::Response, Error> {
        let body = wire::endpoint::encode(&request)?.into();
        let mut answer = self.send(Endpoint::of::<R>(), RequestId::Caller(id.into()), body, left);
        match tokio::time::timeout(left + Duration::from_secs(1), answer.recv()).await {
            Ok(Some(Back::Reply(reply))) => wire::endpoint::decode(&reply?),
            _ => Err(reasons::DEADLINE.refuse("nothing was heard").with_outcome(Outcome::Unknown)),
        }
    }

    /// A stream, live when this returns.
    pub async fn follow<R: Request>(&self, request: R) -> Result<Items<R::Response>, Error> {
        let body: Bytes = wire::endpoint::encode(&request)?.into();
        loop {
            let mut back = self.send(Endpoint::of::<R>(), RequestId::None, body.clone(), PATIENCE);
            match tokio::time::timeout(PATIENCE + Duration::from_secs(1), back.recv()).await {
                Ok(Some(Back::Live)) => return Ok(Items { back, of: PhantomData }),
                Ok(Some(Back::Reply(Err(error)))) if !passes(&error) => return Err(error),
                _ => self.rest().await,
            }
        }
    }

    fn send(&self, endpoint: Endpoint, request_id: RequestId, body: Bytes, left: Duration) -> UnboundedReceiver<Back> {
        let (back, answer) = mpsc::unbounded_channel();
        let asked = Asked { account: self.account.clone(), endpoint, request_id, body, left };
        self.desk.out.put(Visit { asked, back });
        answer
    }

    async fn rest(&self) {
        let ms = self.desk.random().between(REST_MS.0, REST_MS.1);
        // tidy: sleep because clients wait before they ask again
        tokio::time::sleep(Duration::from_millis(ms)).await;
    }
}

/// The cluster said "not now", or could not say how it ended: asked again under the same id.
fn passes(error: &Error) -> bool {
    error.source == Source::Cluster
        && (matches!(error.code, 429 | 503 | 504) || error.outcome == Outcome::Unknown)
        && !error.is(&reasons::PANICKED)
}

/// The items of a stream. Dropped, it ends the stream.
pub struct Items<T> {
    back: UnboundedReceiver<Back>,
    of: PhantomData<fn() -> T>,
}

impl<T: serde::de::DeserializeOwned> Items<T> {
    /// The next; `None` when the stream is over, or its connection broke: whoever follows opens it again where it was.
    pub async fn next(&mut self) -> Option<Result<T, Error>> {
        match self.back.recv().await? {
            Back::Item(Ok(bytes)) => Some(wire::endpoint::decode(&bytes)),
            Back::Item(Err(error)) if passes(&error) => None,
            Back::Item(Err(error)) | Back::Reply(Err(error)) => Some(Err(error)),
            Back::Live | Back::End | Back::Reply(Ok(_)) => None,
        }
    }
}
