//! Tests in the sandbox, with a fake script engine. The JavaScript side (the prelude) is tested on real nodes.

mod ahead;
mod clear;
mod end_users;
mod failures;
mod journal;
mod shared_read;
mod turns;
mod workers;

use guest::engine::{Failure, Invocation, Report};
use guest::gateway::{Context, Gateway, GuestCall, SharedGateway};
use guest::testing::{FakeGateway, engine, responded};
use sdk::{Json, Result, Sandbox};
use serde_json::{Value, json};
use service_actor::internals::examples::COUNTER;
use service_actor::*;
use std::sync::Arc;
use std::time::Duration;

const CLASS: &str = "Box";
const SECOND: Duration = Duration::from_secs(1);

/// Simulates the class `Box`, whose state is the list of the `tag`s of its messages. Each message's arguments are
/// parsed as the outcome to return. If they set no result, the result is the script's source text.
fn answer(code: &str, invocation: &Invocation) -> Report {
    let body = &invocation.request.as_ref().expect("a request").body.0;
    if code == COUNTER {
        return counter(body);
    }
    let Ok(turn) = serde_json::from_slice::<Turn>(body) else {
        let methods = if code == "guarded" { json!(["do", "watch"]) } else { json!(["do"]) };
        let open = if code == "closed" { json!([]) } else { json!(["do", "watch"]) };
        return responded(&json!([{"name": CLASS, "methods": methods, "open": open, "state_version": 1}]).to_string());
    };
    let (mut tags, mut outcomes) = (turn.state.0.as_array().cloned().unwrap_or_default(), vec![]);
    for message in turn.messages {
        let args = &message.args.0;
        if args["crash"] == true && code != "fixed" {
            return Failure::Limit("out of memory".into()).into();
        }
        let mut outcome = serde_json::from_value::<Outcome>(args.clone()).unwrap_or_default().id(message.id);
        if message.method == "watch" {
            outcome.result = Json(tags.contains(&json!(message.user.expect("a user").id)).into());
        } else if args["loop"].is_u64() {
            outcome.sends = vec![outgoing(&turn.key, args.clone()); args["loop"].as_u64().unwrap() as usize];
        } else if outcome.error.is_none() {
            tags.push(args.get("tag").unwrap_or(args).clone());
        }
        if outcome.result.0.is_null() {
            outcome.result = Json(code.into());
        }
        outcomes.push(outcome);
    }
    responded(&json!({"state": tags, "state_version": 1, "outcomes": outcomes}).to_string())
}

fn counter(body: &[u8]) -> Report {
    let Ok(turn) = serde_json::from_slice::<Turn>(body) else {
        return responded(r#"[{"name": "Counter", "methods": ["add"], "open": [], "state_version": 1}]"#);
    };
    let outcome = json!({"id": turn.messages[0].id, "result": 2, "events": [{"name": "added", "data": 2}]});
    let report = responded(&json!({"state": {"n": 2}, "state_version": 1, "outcomes": [outcome]}).to_string());
    Report { logs: vec![("info".into(), "adding".into())], ..report }
}

fn empty() -> (Sandbox, FakeGateway) {
    let (sandbox, gateway) = (Sandbox::new(service()), FakeGateway::default());
    sandbox.provide(Arc::new(engine(|code, invocation| (vec![], answer(code, invocation)))));
    sandbox.provide(Arc::new(gateway.shared()));
    (sandbox, gateway)
}

fn sandbox() -> Sandbox {
    let sandbox = empty().0;
    deploy(&sandbox, "one");
    sandbox
}

fn with_scopes(scopes: &[&str]) -> Context {
    Context { scopes: scopes.iter().map(|scope| scope.to_string()).collect(), ..Context::default() }
}

fn deploy(sandbox: &Sandbox, source: &str) -> Class {
    let request = DeployRequest::default().source(source.into()).context(with_scopes(&["admin"]));
    sandbox.call(request).unwrap().classes.remove(0)
}

fn outgoing(key: &str, args: Value) -> Outgoing {
    Outgoing::default().class(CLASS.into()).key(key.into()).method("do".into()).args(Json(args))
}

fn request(key: &str, args: Value) -> CallRequest {
    CallRequest::default().class(CLASS.into()).key(key.into()).method("do".into()).args(Json(args))
}

fn call(sandbox: &Sandbox, key: &str, args: Value) -> Result<Value> {
    sandbox.call(request(key, args)).map(|reply| reply.result.0)
}

/// Stores a message. Nothing runs until the sandbox is advanced.
fn send(sandbox: &Sandbox, key: &str, args: Value) {
    sandbox
        .call(SendRequest::default().class(CLASS.into()).key(key.into()).method("do".into()).args(Json(args)))
        .unwrap();
}

fn settle(sandbox: &Sandbox) {
    sandbox.advance(Duration::ZERO);
}

fn inspect(sandbox: &Sandbox, key: &str) -> InspectResponse {
    sandbox.call(InspectRequest::default().class(CLASS.into()).key(key.into())).unwrap()
}

fn tags(sandbox: &Sandbox, key: &str) -> Value {
    inspect(sandbox, key).state.0
}

fn dead_letters(sandbox: &Sandbox, key: &str) -> Vec<DeadLetter> {
    sandbox.call(DeadLettersRequest::default().class(CLASS.into()).key(key.into())).unwrap().dead_letters
}

fn delete(sandbox: &Sandbox, key: &str, force: bool) -> Result<DeleteResponse> {
    sandbox.call(DeleteRequest::default().class(CLASS.into()).key(key.into()).force(force))
}

#[test]
fn examples_match_the_actual_replies() {
    let sandbox = empty().0;
    sandbox.provide(Arc::new(SharedGateway(Arc::new(AllowingGateway))));
    sandbox.run_examples();
}

/// A gateway that passes every scope check. The examples need it, because they have no caller and therefore no scopes.
struct AllowingGateway;

impl Gateway for AllowingGateway {
    fn call(&self, _: GuestCall) -> futures::future::BoxFuture<'static, Result<String>> {
        unreachable!("the examples call no service")
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

#[test]
fn a_deploy_adds_a_version_only_if_something_changes_and_keeps_omitted_settings() {
    let sandbox = empty().0;
    let first = DeployRequest::default().source("one".into()).scopes(vec!["wallet".into()]).timeout(3);
    sandbox.call(first.context(with_scopes(&["admin"]))).unwrap();
    assert_eq!(deploy(&sandbox, "one").version, 1);
    let second = deploy(&sandbox, "two");
    assert_eq!((second.version, second.scopes, second.timeout), (2, vec!["wallet".to_string()], 3));
    let rollback = RollbackRequest::default().class(CLASS.into());
    let context = Context { request_id: "r".into(), ..with_scopes(&["admin"]) };
    for _retry in 0..2 {
        assert_eq!(sandbox.call(rollback.clone().context(context.clone())).unwrap().version, 1);
    }
    assert_eq!(call(&sandbox, "a", json!({})).unwrap(), "one");
}

#[test]
fn a_token_cannot_gain_scopes_through_a_class() {
    let sandbox = sandbox();
    deploy(&sandbox, "two");
    let change = DeployRequest::default().source("three".into());
    let weak = with_scopes(&["actor:Deploy", "actor:Send"]);
    assert_eq!(sandbox.call(change.clone().context(weak.clone())).unwrap_err().code, 403);
    assert_eq!(
        sandbox.call(RollbackRequest::default().class(CLASS.into()).context(weak.clone())).unwrap_err().code,
        403
    );
    let change = change.scopes(vec!["none".into()]);
    let secret = change.clone().env_vars([("KEY".into(), "secret:key".into())].into());
    assert_eq!(sandbox.call(secret.context(weak.clone())).unwrap_err().code, 403);
    assert_eq!(sandbox.call(change.clone().context(with_scopes(&["actor:Deploy"]))).unwrap_err().code, 403);
    assert!(sandbox.call(change.context(weak)).unwrap().classes[0].scopes.is_empty());
}

#[test]
fn a_crafted_class_name_gives_no_access_to_another_class_or_actor() {
    let sandbox = sandbox();
    for class in ["Box/a", "/Box", "", "1st"] {
        assert_eq!(sandbox.call(DeleteClassRequest::default().class(class.into())).unwrap_err().code, 400, "{class}");
        assert_eq!(sandbox.call(request("a", json!({})).class(class.into())).unwrap_err().code, 400, "{class}");
    }
    assert!(sandbox.call(request("a", json!({})).class("box".into())).unwrap_err().is(&CLASS_NOT_FOUND));
    assert!(call(&sandbox.account("other"), "a", json!({})).unwrap_err().is(&CLASS_NOT_FOUND));
}
