//! Blocking JSON calls that go either to a cluster or to a [rehearsal](super::rehearsal).

use super::Result;
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::function::text;
use client::{Client, Error};
use node_server::deadline::DEADLINE_MAX;
use sdk::Sandbox;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::runtime::Runtime;

/// How many seconds the clock of a rehearsal (a trial push in memory) is advanced after each check of a deployment's
/// status. The total is long enough for the retries of the deployment's job.
const DEPLOYMENT_WAITS: [u64; 6] = [0, 30, 30, 30, 30, 0];

pub enum Backend {
    Cluster(Client),
    /// One sandbox for each service, by name.
    Rehearsal(BTreeMap<&'static str, Sandbox>),
    /// The cluster of `commons test`.
    Simulation(super::simulated::Call),
}

pub struct Api {
    pub runtime: Arc<Runtime>,
    pub backend: Backend,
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
        Ok(Api { runtime, backend: Backend::Cluster(client) })
    }

    pub fn is_rehearsal(&self) -> bool {
        matches!(self.backend, Backend::Rehearsal(_))
    }

    pub fn is_simulation(&self) -> bool {
        matches!(self.backend, Backend::Simulation(_))
    }

    pub async fn send(&self, service: &str, endpoint: &str, request: Value) -> Result<Value, Error> {
        match &self.backend {
            Backend::Cluster(client) => client.call_json(service, endpoint, &request).await,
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
