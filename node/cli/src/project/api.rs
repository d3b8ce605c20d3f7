//! Blocking JSON calls that go either to a cluster or to a [rehearsal](super::rehearsal).

use super::Result;
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::function::text;
use crate::stops;
use client::{Client, Error};
use node_server::deadline::DEADLINE_MAX;
use sdk::Sandbox;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::runtime::Runtime;

/// How many seconds the clock of a rehearsal (a trial push in memory) is advanced after each check of a deployment's
/// status. The total is long enough for the retries of the deployment's job.
const DEPLOYMENT_WAITS: [u64; 6] = [0, 30, 30, 30, 30, 0];
const LEASE_READ_EVERY: Duration = Duration::from_millis(200);

#[derive(Clone)]
pub enum Backend {
    Cluster(Client),
    /// One sandbox for each service, by name.
    Rehearsal(BTreeMap<&'static str, Sandbox>),
    /// The cluster of `commons test`.
    Simulation(Arc<super::simulated::Call>),
    /// The installation of this name in another backend's account.
    Installation(String, Box<Backend>),
}

impl Backend {
    fn with_deadline(&self, deadline: Duration) -> Backend {
        match self {
            Backend::Cluster(client) => Backend::Cluster(client.with_deadline(deadline)),
            Backend::Installation(name, host) => {
                Backend::Installation(name.clone(), host.with_deadline(deadline).into())
            }
            other => other.clone(),
        }
    }
}

pub struct Api {
    pub runtime: Arc<Runtime>,
    pub backend: Backend,
    pub lease: Arc<Lease>,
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
    built.map(Arc::new).map_err(|why| Failure::Usage(format!("cannot start: {why}")))
}

impl Api {
    pub fn connect(target: &ConnectArgs) -> Result<Api> {
        let runtime = runtime()?;
        let client = runtime.block_on(target.connect())?.with_deadline(DEADLINE_MAX);
        Ok(Api { runtime, backend: Backend::Cluster(client), lease: Arc::default() })
    }

    pub fn is_rehearsal(&self) -> bool {
        matches!(self.backend, Backend::Rehearsal(_))
    }

    pub fn is_simulation(&self) -> bool {
        matches!(self.route("").0, Backend::Simulation(_))
    }

    /// Returns the API of one of the account's installations.
    pub fn inside(&self, name: &str) -> Api {
        let backend = Backend::Installation(name.into(), Box::new(self.backend.clone()));
        Api { runtime: self.runtime.clone(), backend, lease: self.lease.clone() }
    }

    pub fn with_deadline(&self, deadline: Duration) -> Api {
        Api { runtime: self.runtime.clone(), backend: self.backend.with_deadline(deadline), lease: self.lease.clone() }
    }

    /// Returns the backend that takes the calls of a service, and the service's name there.
    pub fn route(&self, service: &str) -> (&Backend, String) {
        match &self.backend {
            Backend::Installation(name, host) => (&**host, format!("{name}.{service}")),
            backend => (backend, service.into()),
        }
    }

    /// Awaits a call to the cluster, but neither starts nor retries it once the lease has ended.
    pub async fn guarded<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let mut call = std::pin::pin!(call);
        while !self.lease.has_ended() {
            tokio::select! {
                biased;
                // tidy: sleep because the lease ends by the wall clock.
                () = tokio::time::sleep(LEASE_READ_EVERY) => {}
                result = &mut call => return result,
            }
        }
        Err(Error::Unsendable("the account's lock could not be renewed, so another push may be running".into()))
    }

    pub async fn send(&self, service: &str, endpoint: &str, request: Value) -> Result<Value, Error> {
        let (backend, service) = self.route(service);
        let service = service.as_str();
        match backend {
            Backend::Installation(..) => Err(Error::Unsendable("an installation has no installations".into())),
            Backend::Cluster(client) => {
                stops::after_call(service, endpoint, self.guarded(client.call_json(service, endpoint, &request))).await
            }
            Backend::Simulation(call) => {
                super::simulated::send(call, service, endpoint, request).await.map_err(Error::Answered)
            }
            Backend::Rehearsal(sandboxes) => {
                let missing = || wire::error::reasons::NO_SUCH_ENDPOINT.refuse(format!("no service {service}"));
                let sandbox = sandboxes.get(service).ok_or_else(missing);
                sandbox.and_then(|sandbox| rehearse(sandbox, endpoint, request)).map_err(Error::Answered)
            }
        }
    }

    /// Calls an endpoint such as `db.Read`.
    pub fn call(&self, endpoint: &str, request: impl Into<Value>) -> Result<Value> {
        let (service, endpoint) = endpoint.split_once('.').unwrap_or_default();
        Ok(self.runtime.block_on(self.send(service, endpoint, request.into()))?)
    }

    /// Works like [`Api::call`], but returns `None` if what the request names does not exist.
    pub fn find(&self, endpoint: &str, request: Value) -> Result<Option<Value>> {
        match self.call(endpoint, request) {
            Err(Failure::Call(Error::Answered(error))) if error.code == 404 => Ok(None),
            other => other.map(Some),
        }
    }

    /// Returns the items of the list `field` on all pages.
    pub fn list(&self, endpoint: &str, mut request: Value, field: &str) -> Result<Vec<Value>> {
        let mut found = vec![];
        loop {
            let page = self.call(endpoint, request.clone())?;
            found.extend(items(&page[field]).cloned());
            match page["cursor"].as_str() {
                None | Some("") => return Ok(found),
                Some(cursor) => request["cursor"] = cursor.into(),
            }
        }
    }

    /// Works like [`Api::list`] for a list of names, or of objects with a `name`.
    pub fn names(&self, endpoint: &str, request: Value, field: &str) -> Result<Vec<String>> {
        let name = |item: &Value| item.as_str().map_or_else(|| text(item, "name"), String::from);
        Ok(self.list(endpoint, request, field)?.iter().map(name).collect())
    }
}

/// Calls a sandbox. It runs its jobs only when it is advanced, so a reply that shows a deployment in progress would
/// otherwise never change.
fn rehearse(sandbox: &Sandbox, endpoint: &str, request: Value) -> Result<Value, wire::Error> {
    for wait in DEPLOYMENT_WAITS {
        let reply = sandbox.call_json(endpoint, request.clone())?;
        let is_deploying = |field: &str| reply[field]["status"] == "Deploying" || reply[field]["status"] == "Updating";
        if !["Status", "Describe"].contains(&endpoint) || !(is_deploying("service") || is_deploying("function")) {
            return Ok(reply);
        }
        sandbox.advance(std::time::Duration::from_secs(wait));
    }
    Err(wire::Reason::bad_request("unchecked").refuse("the deployment could not be checked, because it did not end"))
}

/// Iterates over an array. Any other value has no items.
pub fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub fn strings(value: &Value) -> Vec<String> {
    items(value).filter_map(Value::as_str).map(String::from).collect()
}

/// Returns the part of a failure that says what is wrong.
pub fn detail(failure: &Failure) -> String {
    match failure {
        Failure::Usage(why) | Failure::Run(why) => why.clone(),
        Failure::Call(Error::Answered(error)) => error.detail.clone(),
        Failure::Call(error) => error.to_string(),
    }
}
