//! Checks the allocations, rows and commits of the most common calls against limits, so that no change increases them
//! unnoticed.
//!
//! The limits are the table "What a call costs" in `docs/internals/calls.md`. The counters cover the whole process, so
//! this program has only one test. They include the node's background work, which only ever adds to a count. The cost
//! of a call is therefore the minimum over many calls. Run the test with `--nocapture` to see the costs.

mod connection;
mod functions;
mod node;
mod records;
mod turns;
mod watchers;
mod writes;

use connection::{Connection, call, post};
use node::{COMMITS, OPERATOR_TOKEN, READS, WRITES};
use serde_json::{Value, json};
use services::cache::{GetRequest, SetRequest};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use std::alloc::System;
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// The number of initial calls that are not measured, because they fill caches and create rows.
const WARM_UP: u64 = 5;
/// The number of calls per measurement. The end user's calls must add up to at most 100, which is the burst that the
/// rate limit allows.
const CALLS: u64 = 40;

/// Allocations, reads, written rows and commits.
type Cost = [usize; 4];

fn counters() -> Cost {
    let heap = ALLOCATOR.stats();
    [heap.allocations + heap.reallocations, READS.load(Relaxed), WRITES.load(Relaxed), COMMITS.load(Relaxed)]
}

/// Returns the cost of each call after the warm-up. `request` builds a call's request from its sequence number.
fn measure(mut connection: Connection, request: &dyn Fn(u64) -> Vec<u8>) -> Vec<Cost> {
    let requests: Vec<_> = (1..=WARM_UP + CALLS).map(request).collect();
    let cost = |request: &Vec<u8>| -> Cost {
        let before = counters();
        connection.exchange(request);
        let after = counters();
        std::array::from_fn(|at| after[at] - before[at])
    };
    let mut costs: Vec<_> = requests.iter().map(cost).collect();
    costs.split_off(WARM_UP as usize)
}

/// Sorts each of the four counts separately, in ascending order, and returns their values at index `rank`.
fn ranked(costs: &[Cost], rank: usize) -> Cost {
    std::array::from_fn(|at| {
        let mut counts: Vec<_> = costs.iter().map(|cost| cost[at]).collect();
        counts.sort_unstable();
        counts[rank]
    })
}

fn documented_limits(name: &str) -> Cost {
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/internals/calls.md")).unwrap();
    let row = page
        .lines()
        .find_map(|line| line.strip_prefix(&format!("| {name} |")))
        .expect("calls.md should have a row for this call");
    let cells: Vec<usize> = row.split_terminator('|').map(|cell| cell.trim().parse().unwrap()).collect();
    cells.try_into().unwrap()
}

/// Creates an account with a table of tasks, and returns its token, and the id and the access token of a user.
fn set_up(http: SocketAddr) -> [String; 3] {
    let (mut connection, began) = (Connection::http(http), Instant::now());
    let mut ask = |path: &str, token: &str, body: Value| loop {
        match connection.try_exchange(&post(path, token, "", body.clone())) {
            Ok(reply) => break serde_json::from_slice::<Value>(reply).unwrap(),
            // The node may not have read its settings yet.
            Err(error) => assert!(began.elapsed() < Duration::from_secs(60), "{}", String::from_utf8_lossy(error)),
        }
    };
    let text = |value: &Value| value.as_str().unwrap().to_string();
    ask("account/Create", OPERATOR_TOKEN, json!({"account": "shop"}));
    let token =
        text(&ask("account/CreateToken", OPERATOR_TOKEN, json!({"account": "shop", "scopes": ["*"]}))["secret"]);
    let signed_in = ask("user/SignUp", &token, json!({"email": "ann@example.com", "password": "a long password"}));
    let user = text(&signed_in["user"]["id"]);
    let rules = json!({"read": "owner == $user", "create": "owner == $user"});
    let tasks = json!({"rules": rules, "indexes": [{"fields": ["owner"]}]});
    ask("db/SetSchema", &token, json!({"database": "shop", "tables": {"tasks": tasks}}));
    ask("db/Create", &token, json!({"table": "shop/tasks", "id": "first", "record": task(&user)}));
    [token, user, text(&signed_in["access_token"])]
}

fn task(owner: &str) -> Value {
    json!({"owner": owner, "status": "open", "score": 7, "title": "Water the plants"})
}

#[test]
fn common_calls_stay_within_their_documented_costs() {
    turns::check();
    let folder = tempfile::tempdir().unwrap();
    // Use one thread. With several, a slow shard would hand its thread's tasks to another thread, and that handover
    // allocates.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (stopper, mut stop) = node_server::shutdown::channel();
    let (node, http, rpc) = runtime.block_on(node::start(folder.path(), stop.clone()));
    let serving = std::thread::spawn(move || {
        runtime.block_on(stop.wait());
        node.stop();
    });
    let [token, user, access_token] = set_up(http);
    let (key, value) = (|| "key".to_string(), || "v".repeat(128));
    let over_http = |request: &dyn Fn(u64) -> Vec<u8>| measure(Connection::http(http), request);
    let over_rpc = |request: &dyn Fn(u64) -> Vec<u8>| measure(Connection::rpc(rpc, &token), request);

    let http_set = over_http(&|_| post("cache/Set", &token, "", json!({"key": key(), "value": value()})));
    let http_get = over_http(&|_| post("cache/Get", &token, "", json!({"key": key()})));
    let rpc_set = over_rpc(&|n| call(n, SetRequest { key: key(), value: value(), ..Default::default() }));
    let rpc_get = over_rpc(&|n| call(n, GetRequest { key: key() }));
    let read = over_http(&|_| post("db/Read", &access_token, "", json!({"table": "shop/tasks", "id": "first"})));
    let create = over_http(&|n| {
        let request = json!({"table": "shop/tasks", "record": task(&user)});
        post("db/Create", &access_token, &format!("Idempotency-Key: {n}\r\n"), request)
    });
    watchers::check(http, &token);
    records::check(http, &token);
    writes::check(http, &token);
    stopper.stop();
    serving.join().unwrap();

    functions::check();

    let mut changed = vec![];
    for (name, costs) in [
        ("`cache.Set` over HTTP", http_set),
        ("`cache.Get` over HTTP", http_get),
        ("`cache.Set` over RPC", rpc_set),
        ("`cache.Get` over RPC", rpc_get),
        ("An end user's `db.Read` by id", read),
        ("An end user's `db.Create` with a request id", create),
    ] {
        let (least, limits) = (ranked(&costs, 0), documented_limits(name));
        println!("{name}: at least {least:?}, median {:?}, limits {limits:?}", ranked(&costs, costs.len() / 2));
        // Also fail if the allocation limit is far above the measured count, because it would hide later increases.
        let fits = (limits[0] * 2 / 3..=limits[0]).contains(&least[0]) && least[1] <= limits[1];
        if !fits || least[2..] != limits[2..] {
            changed.push(name);
        }
    }
    assert!(changed.is_empty(), "the allocations, reads, written rows or commits have changed: {changed:?}");
}
