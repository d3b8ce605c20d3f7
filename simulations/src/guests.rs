//! Stand-ins for the engine that runs functions, and for the gateway through which functions call other services.
//!
//! A function's code is the name of one of the programs below. Like real scripts, they read before they write, use
//! random values, and sometimes throw after a write.

use crate::run::RunState;
use actors::call::{Answer, Call, Dispatch};
use actors::call_id::{CallId, Origin};
use actors::router::Router;
use futures::future::BoxFuture;
use guest::engine::{Engine, Failure, Host, HostCall, Invocation, Program, Report, SharedEngine};
use guest::gateway::{Gateway, GuestCall, Invoker, SharedGateway};
use guest::http::HttpResponse;
use sdk::{Endpoint, Error, Resources, Service};
use serde_json::{Value, json};
use std::sync::{Arc, OnceLock, Weak};
use wire::error::reasons;
use wire::rpc::RequestId;

/// Debits 1 from the default wallet, with the `order` of the request or of its `record` as the reference.
pub const PAY: &str = "pay";
/// Reads the cache key [`COUNT`] and writes the next number, so a second attempt needs the journal.
pub const COUNT: &str = "count";

/// Returns a node's resources. `router` is where the node's router will be stored once it has started.
pub fn resources(run_state: Arc<RunState>, router: Weak<OnceLock<Router>>, services: &[Service]) -> Resources {
    let (resources, endpoints) = (Resources::default(), services.iter().flat_map(Service::endpoints));
    let endpoints = endpoints.filter(|endpoint| ["cache", "wallet"].contains(&endpoint.service)).cloned().collect();
    resources.insert(Arc::new(SharedEngine(Arc::new(ProgramEngine(run_state.clone())))));
    resources.insert(Arc::new(SharedGateway(Arc::new(RouterGateway { run_state, router, endpoints }))));
    resources
}

struct ProgramEngine(Arc<RunState>);

impl Engine for ProgramEngine {
    fn run<'a>(&'a self, _: &'a Program, invocation: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move { Report { result: self.execute(invocation, host).await, logs: vec![] } })
    }
}

impl ProgramEngine {
    async fn execute(&self, invocation: Invocation, host: &dyn Host) -> Result<HttpResponse, Failure> {
        let Some(request) = invocation.request else { return Ok(HttpResponse::default()) };
        let request: Value = serde_json::from_slice(&request.body.0).unwrap_or_default();
        let code = host.code().await.map_err(|error| Failure::Unavailable(error.detail))?;
        if code == crate::till_class::CLASS.as_bytes() {
            return Ok(crate::till_class::answer(&self.0, request).await);
        }
        if invocation.entrypoint == "commons:actor" {
            return crate::bank_class::answer(&self.0, &code, request).await;
        }
        if invocation.entrypoint == "commons:workflow" {
            return crate::checkout::answer(&self.0, &code, request, host).await;
        }
        if code == PAY.as_bytes() {
            let order = &request.get("record").unwrap_or(&request)["order"];
            call(host, "wallet", "Debit", json!({"amount": 1, "reference": order})).await?;
        } else {
            let read = call(host, "cache", "Get", json!({"key": COUNT})).await?;
            let next = read["value"].as_str().and_then(|text| text.parse::<u64>().ok()).unwrap_or(0) + 1;
            call(host, "cache", "Set", json!({"key": COUNT, "value": next.to_string()})).await?;
        }
        if self.0.is_faulty() && self.0.between(0, 4) == 0 {
            return Err(Failure::Threw("Error: the program failed after its write".into()));
        }
        Ok(HttpResponse::json(200, json!({"random": self.0.between(0, 1 << 40)}).to_string()))
    }
}

async fn call(host: &dyn Host, service: &str, endpoint: &str, body: Value) -> Result<Value, Failure> {
    let (service, endpoint, json) = (service.into(), endpoint.into(), body.to_string());
    let reply = host.call(HostCall::Call { service, endpoint, json, key: String::new() }).await;
    Ok(serde_json::from_slice(&reply.map_err(|error| Failure::Threw(error.detail))?.body.0).unwrap_or_default())
}

/// Passes calls to the node's router, without the ingress's checks of scopes and quotas.
struct RouterGateway {
    run_state: Arc<RunState>,
    /// The reference is weak, because the router holds this gateway.
    router: Weak<OnceLock<Router>>,
    endpoints: Vec<Endpoint>,
}

impl RouterGateway {
    fn find(&self, service: &str, name: &str) -> Option<&Endpoint> {
        self.endpoints.iter().find(|endpoint| (endpoint.service, endpoint.name) == (service, name))
    }
}

impl Gateway for RouterGateway {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        // A step with `once` asks `db` about closed tables, also in a world without that service.
        if self.endpoints.iter().all(|endpoint| endpoint.service != call.service) {
            return Box::pin(async { Err(reasons::NO_SUCH_SERVICE.refuse("this world does not run the service")) });
        }
        let router = self.router.upgrade().and_then(|slot| slot.get().cloned());
        let endpoint = self.find(&call.service, &call.endpoint).expect("the programs call known endpoints").clone();
        let is_retried = call.guest.starts_with("actor:") || call.guest.starts_with("workflow:");
        let loses_reply = is_retried && self.run_state.is_faulty() && self.run_state.between(0, 4) == 0;
        Box::pin(async move {
            let router = router.ok_or_else(|| reasons::NO_LEADER.refuse("this node is starting"))?;
            let request_id = match Invoker::split(&call.request_id) {
                (_, "") => RequestId::None,
                (Invoker::Trigger, id) => CallId::guest(id, Origin::Job).into(),
                (_, id) => CallId::guest(id, Origin::Guest).into(),
            };
            let body = (endpoint.request_from_json)(serde_json::from_str(&call.json).unwrap_or_default())?.into();
            let (to_json, deadline) = (endpoint.response_to_json, tokio::time::Instant::now().into_std() + call.time);
            let (account, trace) = (call.account.into(), Default::default());
            match router.call(Call { account, endpoint, request_id, deadline, trace, body, stale_ok: false }).await? {
                _ if loses_reply => {
                    Err(reasons::DEADLINE.refuse("the reply was lost").with_outcome(wire::Outcome::Unknown))
                }
                Answer::Reply(reply) | Answer::Stale(reply) => Ok(to_json(&reply)?.to_string()),
                Answer::Items(_) => Err(reasons::BAD_BODY.refuse("a function cannot call a stream")),
            }
        })
    }

    fn writes(&self, service: &str, endpoint: &str) -> bool {
        self.find(service, endpoint).is_some_and(|endpoint| !endpoint.reads)
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<(), Error> {
        Ok(())
    }
}
