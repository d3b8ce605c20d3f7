//! The costs of an end user's reads, pages and creates in a database, under the rule `owner == $user`.

use crate::connection::{Connection, post};
use crate::node::QUERIES;
use crate::{counters, task};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;

/// The most calls for one case. On a busy machine, the node's background work adds to the cost of most of them.
const CALLS: usize = 70;

/// Returns the allocations, reads, queries, parses and commits so far.
fn totals() -> [usize; 5] {
    let [allocations, reads, _, commits] = counters();
    [allocations, reads, QUERIES.load(Relaxed), wire::parses::total(), commits]
}

/// Fills the tables, and returns the id and the access token of their owner.
fn set_up(connection: &mut Connection, token: &str) -> [String; 2] {
    let mut ask = |path: &str, body: Value| -> Value {
        serde_json::from_slice(connection.exchange(&post(path, token, "", body))).unwrap()
    };
    let signed_in = ask("user/SignUp", json!({"email": "reader@example.com", "password": "a long password"}));
    let [user, access_token] =
        [&signed_in["user"]["id"], &signed_in["access_token"]].map(|text| text.as_str().unwrap());
    let table = json!({
        "rules": {"read": "owner == $user", "create": "owner == $user"},
        "indexes": [{"fields": ["owner"]}, {"fields": ["owner", "status", "score"]}],
    });
    let projects = json!({"rules": table["rules"], "indexes": [{"fields": ["name"]}]});
    let indexes = json!([{"fields": ["owner"]}, {"fields": ["assignee"]}]);
    let issues = json!({"rules": table["rules"], "indexes": indexes, "references": {"project": "projects"}});
    let tables = json!({"tasks": table, "lists": table, "projects": projects, "issues": issues});
    ask("db/SetSchema", json!({"database": "records", "tables": tables}));
    let projects = (0..100).map(|n| json!({"id": format!("p{n}"), "record": {"owner": user, "name": format!("P{n}")}}));
    ask("db/Batch", json!({"table": "records/projects", "writes": Value::from_iter(projects)}));
    for first in [0, 100, 200] {
        let writes = (first..first + 100).map(|n| json!({"id": format!("t{n}"), "record": task(user)}));
        ask("db/Batch", json!({"table": "records/tasks", "writes": Value::from_iter(writes)}));
    }
    for _ in 0..7 {
        let issue = |n: usize| json!({"owner": user, "project": format!("p{}", n % 5), "assignee": n % 10});
        let writes = (0..100).map(|n| json!({"record": issue(n)}));
        ask("db/Batch", json!({"table": "records/issues", "writes": Value::from_iter(writes)}));
    }
    ask("db/Create", json!({"table": "records/lists", "record": {"owner": user, "list": vec![json!({"v": 1}); 4000]}}));
    // A record whose indexed path leads through an array takes a second step, which the ingress must not leave out.
    ask("db/SetSchema", json!({"database": "steps", "tables": {"t": {"indexes": [{"fields": ["a.b"]}]}}}));
    let records = [json!({"a": [{"b": 1}], "id": "x"}), json!({"a": {"b": 1}, "id": "y"})];
    for record in &records {
        ask("db/Create", json!({"table": "steps/t", "record": record}));
    }
    assert_eq!(ask("db/Read", json!({"table": "steps/t", "query": "a.b == 1"}))["records"], json!(records));
    [user.into(), access_token.into()]
}

pub fn check(http: SocketAddr, token: &str) {
    let (mut connection, table) = (Connection::http(http), "records/tasks");
    let [user, access_token] = set_up(&mut connection, token);
    // Here the projects' issues are many, and the index of `assignee` is the better plan.
    let of_many_projects = "project.name in ['P0', 'P1', 'P2', 'P3', 'P4'] and assignee == 3";
    // The reads show that no record is read twice, and the allocations that a list of 4,000 objects is never parsed.
    let cases = [
        ("db/Read", json!({"table": table, "id": "t7"}), [90, 9, 1, 0, 0]),
        ("db/Read", json!({"table": table}), [330, 36, 1, 0, 0]),
        ("db/Read", json!({"table": table, "query": "status == 'open'", "orderBy": "score"}), [435, 36, 1, 0, 0]),
        ("db/Read", json!({"table": table, "limit": 100}), [820, 111, 1, 0, 0]),
        ("db/Read", json!({"table": table, "limit": 250}), [2100, 271, 2, 0, 0]),
        ("db/Read", json!({"table": "records/lists", "query": "owner != 'x'"}), [210, 11, 1, 1, 0]),
        ("db/Read", json!({"table": "records/issues", "query": "project.name == 'P3'"}), [690, 44, 1, 1, 0]),
        ("db/Read", json!({"table": "records/issues", "query": of_many_projects}), [8600, 274, 2, 192, 0]),
        ("db/Create", json!({"table": table, "record": task(&user)}), [510, 11, 1, 4, 1]),
    ];
    for (path, body, limits) in cases {
        let mut least = [usize::MAX; 5];
        let is_within = |costs: [usize; 5]| costs.iter().zip(limits).all(|(cost, limit)| *cost <= limit);
        for n in 0..CALLS {
            let header = if path == "db/Create" { format!("Idempotency-Key: {n}\r\n") } else { String::new() };
            let (request, before) = (post(path, &access_token, &header, body.clone()), totals());
            connection.exchange(&request);
            let after = totals();
            least = std::array::from_fn(|at| least[at].min(after[at] - before[at]));
            if is_within(least) {
                break;
            }
        }
        println!("{path} {body}: at least {least:?}, limits {limits:?}");
        assert!(is_within(least), "{path} {body} costs more than before");
    }
}
