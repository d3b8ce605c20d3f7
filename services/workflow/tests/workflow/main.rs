//! Tests in the sandbox, with the real `actor` and `event` services. The JavaScript side of workflows (the prelude) is
//! tested on real nodes.

mod cancel;
mod checkpoints;
mod children;
mod cost;
mod engine;
mod review;
mod runs;
mod slow;
mod steps;
mod triggers;
mod upgrades;
mod versions;
mod withheld;

use engine::World;
use guest::engine::SharedEngine;
use guest::gateway::{Context, SharedGateway};
use sdk::{Error, Json, Reason, Result, Sandbox};
use serde_json::{Value, json};
use service_workflow::{service, *};
use std::sync::Arc;
use std::time::Duration;

const NAME: &str = "flow";
const ID: &str = "run";
const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(86_400);

#[derive(Clone)]
struct Test {
    workflows: Sandbox,
    actors: Sandbox,
    events: Sandbox,
    world: World,
}

impl Test {
    fn empty() -> Test {
        let (actors, events) = (Sandbox::new(service_actor::service()), Sandbox::new(service_event::service()));
        let (workflows, world) = (Sandbox::new(service()).beside(&actors).beside(&events), World::default());
        let events = events.beside(&workflows);
        for sandbox in [&workflows, &actors] {
            sandbox.provide(Arc::new(SharedEngine(Arc::new(world.clone()))));
            sandbox.provide(Arc::new(SharedGateway(Arc::new(world.clone()))));
        }
        Test { workflows, actors, events, world }
    }

    /// Deploys a script and starts a run. No step begins until the clock is advanced.
    fn started(stages: Value) -> Test {
        let test = Test::empty();
        test.deploy(stages);
        assert!(test.start(ID, Value::Null).started);
        test
    }

    fn deploy(&self, stages: Value) {
        self.workflows.call(deploy(stages)).unwrap();
    }

    fn start(&self, id: &str, input: Value) -> StartResponse {
        self.workflows.call(StartRequest::default().name(NAME.into()).id(id.into()).input(Json(input))).unwrap()
    }

    fn signal(&self, signal: &str, value: Value) -> Result<SignalResponse> {
        let request = SignalRequest::default().name(NAME.into()).id(ID.into());
        self.workflows.call(request.signal(signal.into()).value(Json(value)))
    }

    fn cancel(&self) -> Result<CancelResponse> {
        self.workflows.call(CancelRequest::default().name(NAME.into()).id(ID.into()))
    }

    fn retry(&self, force: bool) -> Result<RetryResponse> {
        self.workflows.call(RetryRequest::default().name(NAME.into()).id(ID.into()).force(force))
    }

    /// Retries the run with the version in use.
    fn retry_upgraded(&self) -> Result<RetryResponse> {
        self.workflows.call(RetryRequest::default().name(NAME.into()).id(ID.into()).upgrade(true))
    }

    fn delete(&self) -> Result<DeleteResponse> {
        self.workflows.call(DeleteRequest::default().name(NAME.into()).id(ID.into()))
    }

    fn find(&self) -> Result<StatusResponse> {
        self.workflows.call(StatusRequest::default().name(NAME.into()).id(ID.into()))
    }

    fn advance(&self, by: Duration) {
        self.actors.advance(by);
        self.workflows.advance(by);
        self.actors.advance(Duration::ZERO);
    }

    /// Runs the timers and jobs that are due, and returns the run's status.
    fn run(&self) -> StatusResponse {
        self.advance(Duration::ZERO);
        self.find().unwrap()
    }

    /// Returns the status of the run, and the name, status and attempts of each step.
    fn shown(&self) -> String {
        let run = self.run();
        let steps = run.steps.iter().map(|step| format!(", {} {} {}", step.name, step.status, step.attempts));
        run.status.clone() + &steps.collect::<String>()
    }

    fn fail(&self, endpoint: &str, error: Error, times: usize) {
        self.world.lock().errors.insert(endpoint.into(), vec![error; times]);
    }

    fn effects(&self) -> String {
        self.world.lock().effects.join(" ")
    }

    fn begun(&self) -> String {
        self.world.lock().begun.join(" ")
    }
}

fn with_scopes(scopes: &[&str]) -> Context {
    Context { scopes: scopes.iter().map(|scope| scope.to_string()).collect(), ..Context::default() }
}

fn deploy(stages: Value) -> DeployRequest {
    DeployRequest::default().source(stages.to_string()).context(with_scopes(&["admin"]))
}

fn step(name: &str, calls: &[&str]) -> Value {
    json!({"name": name, "calls": calls, "policy": {"retries": 2, "backoff_seconds": 1}})
}

fn once(name: &str, calls: &[&str]) -> Value {
    json!({"name": name, "calls": calls, "policy": {"once": true}})
}

fn wait(name: &str, seconds: Option<u32>) -> Value {
    json!({"kind": "signal", "name": name, "signal": name.split(' ').next(), "seconds": seconds})
}

fn with(mut step: Value, field: &str, value: impl Into<Value>) -> Value {
    step[field] = value.into();
    step
}

/// Returns a step, a sleep, a wait or a child with `cancellable: false`.
fn protected(step: Value) -> Value {
    with(step, "is_protected", true)
}

fn refusal() -> Error {
    Reason::bad_request("insufficient").because("too little")
}

fn lost_reply() -> Error {
    wire::error::reasons::DEADLINE.refuse("no answer").with_outcome(wire::Outcome::Unknown)
}

#[test]
fn documented_examples_match_the_responses() {
    Test::empty().workflows.run_examples();
}

#[test]
fn workflows_cannot_be_listed_or_called_through_the_actor_service() {
    use service_actor as actor;
    let test = Test::started(json!([[wait("go", None)]]));
    assert_eq!(test.actors.call(actor::ClassesRequest::default()).unwrap().classes, []);
    for class in ["", "workflow", NAME] {
        assert_eq!(test.actors.call(actor::ListRequest::default().class(class.into())).unwrap().actors, []);
    }
    let public: Vec<_> = actor::endpoints().into_iter().filter(|endpoint| !endpoint.internal).collect();
    for endpoint in public.iter().filter(|endpoint| endpoint.name != "Classes") {
        let request = json!({"class": "workflow:flow", "key": ID, "method": "cancel", "name": "a"});
        let error = endpoint.check(&(endpoint.request_from_json)(request).unwrap()).unwrap_err();
        assert!(error.detail.starts_with("class"), "{}: {error}", endpoint.name);
    }
    // A message from an actor cannot reach a workflow either.
    let send = actor::Outgoing::default().class("workflow:flow".into()).key(ID.into()).method("cancel".into());
    let apply = actor::ApplyRequest::default().outcomes(vec![actor::Outcome::default().sends(vec![send])]);
    assert_eq!(test.actors.call(apply.entity("Other/a".into())).unwrap_err().code, 400);
    assert_eq!(test.shown(), "running, go waiting 0");
}

#[test]
fn a_token_cannot_gain_scopes_or_events_through_a_workflow() {
    let test = Test::empty();
    test.workflows.call(deploy(json!([])).topic(Some("orders".into()))).unwrap();
    let change = deploy(json!([[]])).context(with_scopes(&["workflow:Deploy"]));
    assert_eq!(test.workflows.call(change.clone()).unwrap_err().detail, "lacks *");
    let change = change.scopes(vec!["none".into()]);
    assert_eq!(test.workflows.call(change.clone()).unwrap_err().detail, "lacks event:Consume");
    let changed = test.workflows.call(change.topic(Some(String::new()))).unwrap().workflows.remove(0);
    assert_eq!((changed.version, changed.scopes.len(), changed.topic.as_str()), (2, 0, ""));
    let other = test.workflows.account("other");
    assert!(other.call(StartRequest::default().name(NAME.into())).unwrap_err().is(&WORKFLOW_NOT_FOUND));
}
