//! The queries and commits of a call of an actor, with a fake script and with a worker.

use crate::connection::{Connection, post};
use crate::node::{self, COMMITS, OPERATOR_TOKEN, QUERIES, WRITES};
use guest::testing::{FakeGateway, engine, responded};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

const CALLS: u64 = 20;

fn ask(connection: &mut Connection, endpoint: &str, body: Value) -> Value {
    let (request, began) = (post(&format!("actor/{endpoint}"), OPERATOR_TOKEN, "", body), Instant::now());
    loop {
        match connection.try_exchange(&request) {
            Ok(reply) => return serde_json::from_slice(reply).unwrap(),
            // The node may not have read its settings yet.
            Err(error) => assert!(began.elapsed() < Duration::from_secs(60), "{}", String::from_utf8_lossy(error)),
        }
    }
}

/// Runs a turn that stores the argument of its only message.
fn run(turn: &Value) -> Value {
    let message = &turn["messages"][0];
    json!({
        "class": turn["class"], "key": turn["key"], "revision": turn["revision"],
        "state": message["args"], "state_version": 1, "outcomes": [{"id": message["id"]}],
    })
}

fn work(http: SocketAddr) {
    let mut connection = Connection::http(http);
    loop {
        let turn = ask(&mut connection, "Take", json!({"class": "Worker", "wait": 5}))["turns"][0].take();
        let is_committed = !turn.is_null() && ask(&mut connection, "Commit", run(&turn))["committed"] == true;
        if is_committed && turn["messages"][0]["args"] == CALLS {
            return;
        }
    }
}

/// Returns the fewest snapshots, written rows and commits of any call.
fn measure(connection: &mut Connection, class: &str) -> [usize; 3] {
    let counts = || [&QUERIES, &WRITES, &COMMITS].map(|counter| counter.load(Relaxed));
    (1..=CALLS).fold([usize::MAX; 3], |least, n| {
        let (body, before) = (json!({"class": class, "key": "k", "method": "set", "args": n}), counts());
        connection.exchange(&post("actor/Call", OPERATOR_TOKEN, &format!("Idempotency-Key: {n}\r\n"), body));
        let after = counts();
        std::array::from_fn(|at| least[at].min(after[at] - before[at]))
    })
}

pub fn check() {
    let folder = tempfile::tempdir().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (stopper, mut stop) = node_server::shutdown::channel();
    let (node, http, _) = runtime.block_on(node::start(folder.path(), stop.clone()));
    node.resources.insert(Arc::new(FakeGateway::default().shared()));
    node.resources.insert(Arc::new(engine(|_, invocation| {
        let classes = json!([{"name": "Script", "methods": ["set"], "open": [], "state_version": 1}]);
        let turn = serde_json::from_slice::<Value>(&invocation.request.as_ref().unwrap().body.0);
        (vec![], responded(&turn.map_or(classes, |turn| run(&turn)).to_string()))
    })));
    let serving = std::thread::spawn(move || {
        runtime.block_on(stop.wait());
        node.stop();
    });
    let mut connection = Connection::http(http);
    ask(&mut connection, "Deploy", json!({"source": "script"}));
    ask(&mut connection, "Deploy", json!({"runtime": "worker", "class": "Worker"}));
    let of_script = measure(&mut connection, "Script");
    let worker = std::thread::spawn(move || work(http));
    let of_worker = measure(&mut connection, "Worker");
    worker.join().unwrap();
    stopper.stop();
    serving.join().unwrap();

    println!("snapshots, rows and commits of actor.Call: {of_script:?} with a script, {of_worker:?} with a worker");
    // A commit opens two snapshots. On a slow machine, the count for a worker includes its `Take` and the waiting caller.
    for (cost, limits) in [(of_script, [4, 6, 1]), (of_worker, [12, 19, 2])] {
        assert!(cost.iter().zip(limits).all(|(count, limit)| *count <= limit), "{cost:?} exceeds {limits:?}");
    }
}
