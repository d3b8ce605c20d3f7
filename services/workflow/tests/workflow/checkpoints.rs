//! Tests the service with an engine that keeps checkpoints, and may lose them.

use super::*;
use futures::future::BoxFuture;
use guest::engine::{Engine, Failure, Host, Invocation, Program, Report, STEP_MISSED};
use guest::testing::responded;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

const STEPS: usize = 30;

#[derive(Default)]
struct Keeping {
    world: World,
    /// Every request whose number is a multiple of this finds no checkpoint.
    loses_every: usize,
    /// The history of each request. A checkpoint is an index.
    histories: Mutex<Vec<Vec<Value>>>,
    rows_sent: AtomicUsize,
}

impl Keeping {
    /// Adds the history of its checkpoint to a request, and returns the next checkpoint.
    fn complete(&self, request: &mut Value) -> Option<String> {
        let (mut histories, mut history) =
            (self.histories.lock().unwrap(), request["history"].as_array().unwrap().clone());
        self.rows_sent.fetch_add(history.len(), Ordering::Relaxed);
        let (id, from) = (histories.len(), request["checkpoint"].as_str().unwrap().parse::<usize>().ok());
        history.extend(from.map(|from| histories[from].clone()).unwrap_or_default());
        request["history"] = json!(history);
        histories.push(history);
        (from.is_none() || !id.is_multiple_of(self.loses_every)).then(|| id.to_string())
    }
}

impl Engine for Keeping {
    fn run<'a>(
        &'a self,
        program: &'a Program,
        mut invocation: Invocation,
        host: &'a dyn Host,
    ) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            let body = &mut invocation.request.as_mut().unwrap().body.0;
            let mut request: Value = serde_json::from_slice(body).unwrap();
            let id = match self.complete(&mut request) {
                Some(id) => json!(id),
                None if request["step"].is_null() => return responded(r#"{"lacks_checkpoint":true}"#),
                None => return Failure::Unavailable(STEP_MISSED.into()).into(),
            };
            *body = request.to_string().into_bytes();
            let response = self.world.run(program, invocation, host).await.result.unwrap();
            let mut reply: Value = serde_json::from_slice(&response.body.0).unwrap();
            for wanted in reply.get_mut("open").and_then(Value::as_array_mut).into_iter().flatten() {
                wanted["checkpoint"] = id.clone();
            }
            responded(&with(reply, "checkpoint", id).to_string())
        })
    }
}

/// Completes a run whose first step is retried after a write. Returns what happened, and how many rows the engine got.
fn complete_run(loses_every: usize) -> ([String; 3], usize) {
    let test = Test::empty();
    let rest = (1..STEPS - 1).map(|n| json!([step(&n.to_string(), &[])]));
    let first = [json!([step("pay", &["Credit", "Debit"])]), json!([once("ship", &["Ship"])])];
    test.deploy(first.into_iter().chain(rest).collect());
    test.fail("Debit", refusal(), 1);
    let engine = Arc::new(Keeping { world: test.world.clone(), loses_every, ..Keeping::default() });
    for sandbox in [&test.workflows, &test.actors] {
        sandbox.provide(Arc::new(SharedEngine(engine.clone())));
    }
    test.start(ID, Value::Null);
    test.run();
    test.advance(10 * SECOND);
    assert_eq!(test.run().status, "completed");
    ([test.shown(), test.effects(), test.run().result.0.to_string()], engine.rows_sent.load(Ordering::Relaxed))
}

#[test]
fn each_result_is_sent_once_and_a_lost_checkpoint_changes_nothing() {
    let (expected, rows_sent) = complete_run(usize::MAX);
    assert_eq!((expected[1].as_str(), rows_sent), ("Credit Debit Ship", STEPS));
    for loses_every in [1, 3, 4] {
        assert_eq!(complete_run(loses_every).0, expected);
    }
}
