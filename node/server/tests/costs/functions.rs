//! Limits the queries and commits that a node adds to a call of a function. The engine is a fake.

use crate::connection::{Connection, post};
use crate::node::{self, COMMITS, OPERATOR_TOKEN, QUERIES};
use guest::engine::HostCall;
use guest::testing::{FakeGateway, engine, responded};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

pub fn check() {
    let folder = tempfile::tempdir().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (stopper, mut stop) = node_server::shutdown::channel();
    let (node, http, _) = runtime.block_on(node::start(folder.path(), stop.clone()));
    node.resources.insert(Arc::new(FakeGateway::default().shared()));
    node.resources.insert(Arc::new(engine(|code, _| {
        let (service, endpoint, json, key) = ("wallet".into(), "Debit".into(), "{}".into(), String::new());
        let calls = if code == "writes" { vec![HostCall::Call { service, endpoint, json, key }] } else { vec![] };
        let mut report = responded("{}");
        report.logs = vec![("info".into(), "a line".into()); if code == "logs" { 3 } else { 0 }];
        (calls, report)
    })));
    let serving = std::thread::spawn(move || {
        runtime.block_on(stop.wait());
        node.stop();
    });
    crate::set_up(http);
    let mut connection = Connection::http(http);
    for name in ["returns", "logs", "writes"] {
        let deploy = json!({"name": name, "runtime": "js", "source": name});
        connection.exchange(&post("function/Deploy", OPERATOR_TOKEN, "", deploy));
    }
    let mut least = |request: &dyn Fn(u64) -> Vec<u8>| {
        (0..crate::CALLS).fold([usize::MAX; 2], |least, n| {
            let counters = || [&QUERIES, &COMMITS].map(|counter| counter.load(Relaxed));
            let before = counters();
            connection.exchange(&request(n));
            [0, 1].map(|at| least[at].min(counters()[at] - before[at]))
        })
    };
    let call = |name: &str, headers: &str| post("function/Call", OPERATOR_TOKEN, headers, json!({"name": name}));
    let with_id = |name: &str, n: u64| call(name, &format!("Idempotency-Key: {name}-{n}\r\n"));
    // Unlike the real engine, the fake reads the code in each call, which is one query.
    let cases = [
        ("a visit", least(&|_| b"GET /fn/returns HTTP/1.1\r\nHost: localhost\r\n\r\n".to_vec()), [2, 0]),
        ("a call", least(&|_| call("returns", "")), [2, 0]),
        ("a call that logs", least(&|_| call("logs", "")), [3, 1]),
        ("a call with a request id", least(&|n| with_id("returns", n)), [4, 1]),
        // The commits are the start, the journal entry of the write and the response.
        ("a call with a request id that writes", least(&|n| with_id("writes", n)), [6, 3]),
    ];
    stopper.stop();
    serving.join().unwrap();
    println!("the queries and commits of functions, and their limits: {cases:?}");
    assert!(cases.iter().all(|(_, cost, limits)| cost[0] <= limits[0] && cost[1] == limits[1]), "{cases:?}");
}
