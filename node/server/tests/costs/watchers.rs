//! The costs of watchers, which must not grow with the number of those that nothing concerns.

use crate::connection::{Connection, post};
use crate::node::{COMMITS, QUERIES, READS};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

const USERS: usize = 40;
/// Each table, its read rule, and the most queries, parses and commits of a write that one watcher receives.
const CASES: [(&str, &str, [usize; 3]); 3] = [
    ("own", "owner == $user", [6, 12, 1]),
    ("shared", "team in $teams", [6, 13, 1]),
    ("linked", "team.owner == $user", [8, 13, 1]),
];

fn counters() -> [usize; 3] {
    [QUERIES.load(Relaxed), wire::parses::total(), COMMITS.load(Relaxed)]
}

fn read_until(stream: &mut BufReader<TcpStream>, op: &str) {
    let wanted = format!(r#""op":"{op}""#);
    assert!(stream.lines().any(|line| line.unwrap().contains(&wanted)), "the stream ended before {op}");
}

/// Returns the rows that the node reads in the time for which it trusts the lookup of a session.
fn idle_reads() -> usize {
    let before = READS.load(Relaxed);
    // tidy: sleep because this counts the work of a node to which nothing happens
    std::thread::sleep(Duration::from_secs(2));
    READS.load(Relaxed) - before
}

pub fn check(http: SocketAddr, token: &str) {
    let mut connection = Connection::http(http);
    let mut ask = |path: &str, body: Value| -> Value {
        serde_json::from_slice(connection.exchange(&post(path, token, "", body))).unwrap()
    };
    let mut tables = json!({"teams": {}});
    for (table, rule, _) in CASES {
        tables[table] = json!({"references": {"team": "teams"}, "rules": {"read": rule}});
    }
    let lookups = json!({"teams": "teams.id where owner == $user"});
    ask("db/SetSchema", json!({"database": "watched", "lookups": lookups, "tables": tables}));
    // A query through a reference reads the whole of a small table.
    let writes = vec![json!({"op": "create", "table": "linked", "record": {"owner": "nobody"}}); 100];
    ask("db/Transact", json!({"database": "watched", "writes": writes}));
    ask("user/SetSignInOptions", json!({"options": {"guests": true}}));
    let mut users = vec![];
    for _ in 0..USERS {
        let guest = ask("user/SignInAsGuest", json!({}));
        let id = guest["user"]["id"].clone();
        ask("db/Create", json!({"table": "watched/teams", "id": id, "record": {"owner": id}}));
        let streams = CASES.map(|(table, ..)| {
            let request = json!({"table": format!("watched/{table}"), "existing": true});
            let mut socket = TcpStream::connect(http).unwrap();
            socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
            socket.write_all(&post("db/Watch", guest["access_token"].as_str().unwrap(), "", request)).unwrap();
            let mut stream = BufReader::new(socket);
            read_until(&mut stream, "sync");
            stream
        });
        users.push((id, streams));
    }

    for (case, (table, rule, limits)) in CASES.into_iter().enumerate() {
        let mut costs = vec![];
        for (id, streams) in &mut users {
            let before = counters();
            ask("db/Create", json!({"table": format!("watched/{table}"), "record": {"owner": id, "team": id}}));
            read_until(&mut streams[case], "create");
            costs.push((before, counters()));
        }
        // The minimum would miss other watchers that run after the concerned one.
        let median = [0, 1, 2].map(|at| {
            let mut counts: Vec<_> = costs.iter().map(|(before, after)| after[at] - before[at]).collect();
            counts.sort_unstable();
            counts[USERS / 2]
        });
        println!("A write under `{rule}`: {median:?} queries, parses and commits, limits {limits:?}");
        assert!(median.iter().zip(limits).all(|(count, limit)| *count <= limit), "{rule}: {median:?}");
    }
    // The lookup of a session reads at least four rows. Background work only ever adds to the count.
    let mut idle = (0..10).map(|_| idle_reads()).inspect(|reads| println!("{USERS} idle users: {reads} reads"));
    assert!(idle.any(|reads| reads < 3 * USERS), "idle watchers read rows");
}
