//! Blocking, typed calls to an account. A [`Reader`] cannot call an endpoint that writes.

use super::endpoint::{Both, Command, Cursor, Listing, Query};
use crate::document::to_value;
use crate::engine::LocalEngine;
use crate::error::{Error, Result};
use crate::tools::Tools;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::ops::Deref;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::runtime::Runtime;

const LEASE_READ_EVERY: Duration = Duration::from_millis(200);

/// The way to a cluster.
pub trait Connection: Send + Sync {
    fn call<'a>(&'a self, call: Call<'a>) -> BoxFuture<'a, Result<Value, client::Error>>;

    /// A push awaits this after each call, except those that only keep its lock or a conversion alive.
    fn after_call<'a>(&'a self, _service: &'a str, _endpoint: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async {})
    }
}

pub struct Call<'a> {
    /// The name of a service, or `INSTALLATION.SERVICE`.
    pub service: &'a str,
    pub endpoint: &'a str,
    pub request: Value,
    /// The request id, if a later push must be able to repeat the call.
    pub request_id: Option<&'a str>,
    /// The time limit, if it is not the longest that a node allows.
    pub deadline: Option<Duration>,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Target {
    Cluster,
    /// An empty account in memory, on which entries are tried.
    Rehearsal,
    /// The cluster of `commons test`.
    Simulation,
}

/// While a command has the account's lock, this is the time until which it can be sure of that. It is a time of the
/// wall clock, which also runs while a laptop sleeps.
#[derive(Default)]
pub struct Lease(Mutex<Option<SystemTime>>);

impl Lease {
    pub fn set(&self, until: Option<SystemTime>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = until;
    }

    pub fn has_ended(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|until| until <= SystemTime::now())
    }
}

/// Returns a runtime with a thread of its own, which keeps connections alive while the caller works.
pub fn runtime() -> Result<Arc<Runtime>> {
    let built = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    built.map(Arc::new).map_err(|why| Error::Usage(format!("cannot start: {why}")))
}

/// Where calls go. A task in the background uses it directly, whatever the state of the lease.
#[derive(Clone)]
pub struct Route {
    connection: Arc<dyn Connection>,
    installation: Option<String>,
    request_id: Option<String>,
    deadline: Option<Duration>,
}

impl Route {
    pub async fn read<Q: Serialize, R: DeserializeOwned>(&self, query: Query<Q, R>, request: Q) -> Result<R> {
        decode(self.send(query.0, to_value(&request)).await?)
    }

    pub async fn write<Q: Serialize, R: DeserializeOwned>(&self, command: Command<Q, R>, request: Q) -> Result<R> {
        decode(self.send(command.0, to_value(&request)).await?)
    }

    fn service(&self, name: &str) -> String {
        self.installation.as_ref().map_or_else(|| name.into(), |installation| format!("{installation}.{name}"))
    }

    async fn send(&self, name: &str, request: Value) -> Result<Value> {
        let (service, endpoint) = name.split_once('.').unwrap_or_default();
        let service = &self.service(service);
        let call = Call { service, endpoint, request, request_id: self.request_id.as_deref(), deadline: self.deadline };
        Ok(self.connection.call(call).await?)
    }
}

pub fn decode<R: DeserializeOwned>(reply: Value) -> Result<R> {
    serde_json::from_value(reply).map_err(|why| Error::Call(client::Error::Unreadable(why.to_string())))
}

fn unless_missing<R>(result: Result<R>) -> Result<Option<R>> {
    result.map(Some).or_else(|error| if error.has_code(404) { Ok(None) } else { Err(error) })
}

#[derive(Clone)]
pub struct Reader {
    route: Route,
    pub target: Target,
    pub tools: &'static Tools,
    pub engine: Arc<LocalEngine>,
    pub lease: Arc<Lease>,
    pub runtime: Arc<Runtime>,
}

impl Reader {
    pub fn is_rehearsal(&self) -> bool {
        self.target == Target::Rehearsal
    }

    pub fn is_simulation(&self) -> bool {
        self.target == Target::Simulation
    }

    /// Returns the reader of one of the account's installations.
    pub fn inside(&self, name: &str) -> Reader {
        Reader { route: Route { installation: Some(name.into()), ..self.route.clone() }, ..self.clone() }
    }

    pub fn installation(&self) -> Option<&str> {
        self.route.installation.as_deref()
    }

    /// Returns the name under which commands reach one of this account's services.
    pub fn service(&self, name: &str) -> String {
        self.route.service(name)
    }

    pub fn read<Q: Serialize, R: DeserializeOwned>(&self, query: Query<Q, R>, request: Q) -> Result<R> {
        decode(self.call(query.0, to_value(&request))?)
    }

    /// Works like [`Reader::read`], but returns `None` if what the request names does not exist.
    pub fn find<Q: Serialize, R: DeserializeOwned>(&self, query: Query<Q, R>, request: Q) -> Result<Option<R>> {
        unless_missing(self.read(query, request))
    }

    /// Returns the items of all pages.
    pub fn list<Q: Serialize, T: DeserializeOwned>(&self, listing: Listing<Q, T>, request: Q) -> Result<Vec<T>> {
        self.list_at_least(listing, request, usize::MAX)
    }

    /// Reads pages until they have this many items, or there are no more.
    pub fn list_at_least<Q: Serialize, T: DeserializeOwned>(
        &self,
        listing: Listing<Q, T>,
        request: Q,
        count: usize,
    ) -> Result<Vec<T>> {
        let (mut found, mut next) = (vec![], Cursor::default());
        loop {
            let mut page = self.call(listing.0, to_value(&Both(&request, next)))?;
            found.extend(decode::<Vec<T>>(page[listing.1].take())?);
            next = decode(page)?;
            if next.cursor.is_empty() || found.len() >= count {
                return Ok(found);
            }
        }
    }

    fn call(&self, name: &str, request: Value) -> Result<Value> {
        let (service, endpoint) = name.split_once('.').unwrap_or_default();
        self.runtime.block_on(async {
            let result = self.guarded(self.route.send(name, request)).await;
            self.route.connection.after_call(&self.service(service), endpoint).await;
            result
        })
    }

    /// Awaits a call to the cluster, but neither starts nor retries it once the lease has ended.
    pub async fn guarded<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        let mut call = std::pin::pin!(call);
        while !self.lease.has_ended() {
            tokio::select! {
                biased;
                // tidy: sleep because the lease ends by the wall clock.
                () = tokio::time::sleep(LEASE_READ_EVERY) => {}
                result = &mut call => return result,
            }
        }
        Err(Error::Usage("the account's lock could not be renewed, so another push may be running".into()))
    }
}

pub struct Writer(Reader);

impl Deref for Writer {
    type Target = Reader;

    fn deref(&self) -> &Reader {
        &self.0
    }
}

impl Writer {
    pub fn new(
        tools: &'static Tools,
        runtime: &Arc<Runtime>,
        target: Target,
        connection: Arc<dyn Connection>,
    ) -> Writer {
        let route = Route { connection, installation: None, request_id: None, deadline: None };
        let engine = Arc::new(LocalEngine::new(tools, runtime.clone()));
        Writer(Reader { route, target, tools, engine, lease: Arc::default(), runtime: runtime.clone() })
    }

    pub fn inside(&self, name: &str) -> Writer {
        Writer(self.0.inside(name))
    }

    pub fn route_within(&self, deadline: Duration) -> Route {
        Route { deadline: Some(deadline), ..self.route.clone() }
    }

    pub fn with_request_id(&self, id: &str) -> Writer {
        Writer(Reader { route: Route { request_id: Some(id.into()), ..self.route.clone() }, ..self.0.clone() })
    }

    pub fn write<Q: Serialize, R: DeserializeOwned>(&self, command: Command<Q, R>, request: Q) -> Result<R> {
        decode(self.call(command.0, to_value(&request))?)
    }

    /// Works like [`Writer::write`], but succeeds if what the request names does not exist.
    pub fn write_if_found<Q: Serialize, R: DeserializeOwned>(&self, command: Command<Q, R>, request: Q) -> Result<()> {
        unless_missing(self.write(command, request)).map(drop)
    }
}
