//! Tests of invocations that are retried under a request id.

use super::*;
use futures::future::BoxFuture;
use guest::engine::{Engine, Host, Invocation, Program, SharedEngine};
use guest::gateway::{Gateway, GuestCall, Invoker, SharedGateway};
use std::sync::atomic::{AtomicU32, Ordering};
use wire::error::reasons::ID_REUSED;

fn retry(sandbox: &Sandbox, id: &str, request: Value) -> Result<Value> {
    let context = Context { request_id: id.into(), ..Context::default() };
    let request = CallRequest::default().name("hello".into()).request(object(request)).context(context);
    Ok(sandbox.call(request)?.response.0.into())
}

/// The function responds with how often it has run, and with a text that must not be stored unencrypted.
fn counting_runs() -> Sandbox {
    let (sandbox, runs) = (Sandbox::new(service()), AtomicU32::new(0));
    sandbox.provide(Arc::new(FakeGateway::default().shared()));
    sandbox.provide(Arc::new(engine(move |_, invocation| {
        let run = if invocation.request.is_some() { runs.fetch_add(1, Ordering::Relaxed) + 1 } else { 0 };
        (vec![], responded(&json!({ "run": run, "text": "private" }).to_string()))
    })));
    sandbox.call(script("a")).unwrap();
    sandbox
}

#[test]
fn the_first_response_is_returned_until_the_id_expires() {
    for (invoker, seconds) in [(Invoker::Caller, 86_400), (Invoker::Session, 600), (Invoker::Trigger, 7 * 86_400)] {
        let (sandbox, id) = (counting_runs(), invoker.request_id("one"));
        let run = |id: &str| retry(&sandbox, id, json!({})).unwrap()["run"].take();
        assert_eq!([run(&id), run("two"), run(&id), run(""), run("")], [1, 2, 1, 3, 4]);
        sandbox.advance(Duration::from_secs(seconds - 1));
        assert_eq!(run(&id), 1);
        sandbox.advance(Duration::from_secs(1));
        assert_eq!(run(&id), 5);
    }
}

#[test]
fn a_stored_response_is_encrypted_belongs_to_its_request_and_outlives_the_function() {
    let sandbox = counting_runs();
    let rows = sandbox.row_count();
    retry(&sandbox, "", json!({})).unwrap();
    assert_eq!(sandbox.row_count(), rows, "a call without a request id stores nothing");
    let first = retry(&sandbox, "one", json!({"n": 1})).unwrap();
    assert!(sandbox.row_count() > rows && !sandbox.dump().concat().contains("private"));
    assert!(retry(&sandbox, "one", json!({"n": 2})).unwrap_err().is(&ID_REUSED));
    assert!(retry(&sandbox.account("other"), "one", json!({"n": 1})).unwrap_err().is(&NOT_FOUND));
    sandbox.call(DeleteRequest::default().name("hello".into())).unwrap();
    assert_eq!(retry(&sandbox, "one", json!({"n": 1})).unwrap(), first);
}

/// Refuses every `Debit` after the first, as a shard does if a request id is reused with a different body.
#[derive(Default)]
struct ChangedDebits(AtomicU32);

impl Gateway for ChangedDebits {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let is_changed = call.endpoint == "Debit" && self.0.fetch_add(1, Ordering::Relaxed) > 0;
        Box::pin(async move { if is_changed { Err(ID_REUSED.refuse("reused")) } else { Ok("{}".into()) } })
    }

    fn writes(&self, _: &str, endpoint: &str) -> bool {
        endpoint != "Read"
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

#[test]
fn a_failed_invocation_runs_again_and_a_changed_write_gets_an_explanatory_error() {
    let (sandbox, _) = sandbox();
    sandbox.provide(Arc::new(SharedGateway(Arc::new(ChangedDebits::default()))));
    sandbox.call(script("a")).unwrap();
    let attempt = |calls: &[&str]| {
        sandbox.call(change(&json!({"calls": calls, "fail": true}).to_string())).unwrap();
        retry(&sandbox, "one", json!({})).unwrap_err()
    };
    let first = attempt(&["Read", "Debit", "Credit"]);
    assert!(first.is(&FAILED) && !first.detail.contains("earlier attempt"), "{first}");
    let second = attempt(&["Read", "Debit"]);
    let explanation = "the call wallet.Debit #1 was refused, because an earlier attempt made it differently. \
        Calls that may have taken effect: wallet.Debit #1, wallet.Credit #1";
    assert!(second.is(&FAILED) && second.detail.ends_with(explanation), "{second}");
    assert!(log(&sandbox).contains(explanation));
}

/// Refuses every call, as a shard does if an earlier attempt used the same request id with a different body.
struct ChangedBodies;

impl Gateway for ChangedBodies {
    fn call(&self, _: GuestCall) -> BoxFuture<'static, Result<String>> {
        Box::pin(async { Err(ID_REUSED.refuse("reused")) })
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

/// An engine whose guest calls two endpoints of `db`, and notes the reason and outcome of each error.
#[derive(Default)]
struct ReportsErrors(std::sync::Mutex<Vec<Value>>);

impl Engine for ReportsErrors {
    fn run<'a>(&'a self, _: &'a Program, _: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            for name in ["Transact", "Create"] {
                let call = HostCall::Call {
                    service: "db".into(),
                    endpoint: name.into(),
                    json: "{}".into(),
                    key: String::new(),
                };
                let error = host.call(call).await.unwrap_err();
                self.0.lock().unwrap().push(json!([name, error.reason, error.outcome]));
            }
            responded("{}")
        })
    }
}

#[test]
fn a_write_that_an_earlier_attempt_made_differently_has_an_unknown_outcome() {
    let sandbox = Sandbox::new(service());
    sandbox.provide(Arc::new(SharedGateway(Arc::new(ChangedBodies))));
    let engine = Arc::new(ReportsErrors::default());
    sandbox.provide(Arc::new(SharedEngine(engine.clone())));
    sandbox.call(script("a")).unwrap();
    engine.0.lock().unwrap().clear();
    // The code is stopped at its second write, which may be a fallback for the first.
    let stopped = retry(&sandbox, "two", json!({})).unwrap_err();
    assert!(stopped.outcome == wire::Outcome::Unknown && stopped.detail.ends_with(": db.Transact #1"), "{stopped}");
    assert_eq!(engine.0.lock().unwrap()[0], json!(["Transact", "request_id_reused", "unknown"]));
}
