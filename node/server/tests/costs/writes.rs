//! Checks that an account's write to a database takes one commit, although it has a request id.

use crate::connection::{Connection, post};
use crate::{measure, ranked, task};
use serde_json::{Value, json};
use std::net::SocketAddr;

pub fn check(http: SocketAddr, token: &str) {
    const TABLE: &str = "shop/tasks";
    type Body = fn(String) -> Value;
    let cases: [(&str, Body); 4] = [
        ("Create", |id| json!({"table": TABLE, "id": id, "record": task("nobody")})),
        ("Update", |id| json!({"table": TABLE, "id": id, "record": {"score": 8}})),
        ("Batch", |_| json!({"table": TABLE, "writes": [{"record": task("nobody")}, {"record": task("nobody")}]})),
        ("Delete", |id| json!({"table": TABLE, "id": id})),
    ];
    for (endpoint, body) in cases {
        let costs = measure(Connection::http(http), &|n| {
            let header = format!("Idempotency-Key: {endpoint}-{n}\r\n");
            post(&format!("db/{endpoint}"), token, &header, body(format!("written-{n}")))
        });
        let [.., commits] = ranked(&costs, 0);
        assert_eq!(commits, 1, "the commits of db.{endpoint}");
    }
}
