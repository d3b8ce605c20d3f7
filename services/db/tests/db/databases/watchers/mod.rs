//! Tests of many watchers on one node.

mod node;
mod simulation;

use super::*;
use node::{Node, Stream};
use std::time::Duration;

fn watch(table: &str, query: &str) -> WatchRequest {
    WatchRequest::default().table(table.into()).query(query.into()).existing(true)
}

/// Returns a database whose tasks have this read rule. The user `N` has founded the team `N` and is its only member.
fn teams(rule: &str, count: usize) -> Sandbox {
    let s = with_schema(json!({
        "lookups": {"joined": "members.team where user == $user", "founders": "teams.founder"},
        "tables": {
            "teams": {"indexes": [{"fields": ["founder"]}]},
            "members": {"references": {"team": "teams"}},
            "tasks": {"references": {"team": "teams"}, "rules": {"read": rule}},
        },
    }));
    let ids = (0..count).map(|n| n.to_string());
    write(&s, ids.clone().map(|id| create("teams", &id, json!({"founder": id}))));
    write(&s, ids.map(|id| create("members", &id, json!({"team": id, "user": id}))));
    s
}

/// Opens a stream for each user, and discards its first items.
fn watching(s: &Sandbox, users: usize, query: &str) -> (Node, Vec<Stream>) {
    let (node, request) = (Node::new(s, true), watch("app/tasks", query));
    let mut streams: Vec<_> = (0..users).map(|user| node.open(Some(&user.to_string()), &request)).collect();
    node.run(&mut streams);
    streams.iter_mut().for_each(|stream| stream.items.clear());
    (node, streams)
}

#[test]
fn a_write_costs_calls_only_for_the_watchers_that_it_concerns() {
    for rule in ["owner == $user", "team in $joined", "team.founder == $user", "any(team.members.team, user == $user)"]
    {
        let s = teams(rule, 30);
        let (node, mut streams) = watching(&s, 30, "status == 'open'");
        for (change, calls_max) in [
            (create("tasks", "a", json!({"owner": "7", "team": "7", "status": "open"})), 4),
            (create("tasks", "b", json!({"owner": "7", "team": "7", "status": "done"})), 2),
            (update("members", "8", json!({"team": "9"})), 8),
            (update("teams", "8", json!({"name": "Eight"})), 5),
            (delete("tasks", "a"), 4),
        ] {
            write(&s, [change.clone()]);
            let calls = node.run(&mut streams);
            assert!(calls <= calls_max, "{rule}: {calls} calls after {change}");
        }
        assert_eq!(super::teams::ops(&streams[7].items), "createa deletea", "{rule}");
    }
}

#[test]
fn a_watch_through_a_reference_tests_only_the_changed_record() {
    let calls = [3, 60].map(|tasks| {
        let s = teams("team.founder == $user", 2);
        write(&s, (0..tasks).map(|n| create("tasks", n, json!({"team": "1"}))));
        let (node, mut streams) = watching(&s, 2, "");
        let changes = [
            create("tasks", "a", json!({"team": "1"})),
            update("tasks", "a", json!({"done": true})),
            update("tasks", "a", json!({"team": "0"})),
        ];
        let calls = changes.map(|change| {
            write(&s, [change]);
            node.run(&mut streams)
        });
        assert_eq!(
            streams.iter().map(|it| super::teams::ops(&it.items)).collect::<Vec<_>>(),
            ["createa", "createa updatea deletea"]
        );
        calls
    });
    assert_eq!(calls[0], calls[1]);
}

#[test]
fn sleeping_watchers_take_turns_for_a_sync_and_can_always_resume() {
    let s = teams("owner == $user", 0);
    let (node, mut streams) = watching(&s, 240, "");
    let last = 2 * head::CHANGES_KEPT.get();
    for version in (10..=last).step_by(10) {
        write(&s, (0..10).map(|n| create("tasks", version + n, json!({"owner": "nobody"}))));
        assert_eq!(node.run(&mut streams), 2);
        let oldest = streams.iter().map(|stream| stream.items.last().map_or(0, |item| item.version)).min().unwrap();
        assert!(version - oldest < head::CHANGES_KEPT.get() * 2 / 3, "{oldest} at {version}");
    }
    assert!(streams.iter().map(|stream| stream.items.len() as i64).sum::<i64>() <= 2 * last);

    let sync = streams[5].items.pop().unwrap();
    write(&s, [create("tasks", "a", json!({"owner": "5"}))]);
    streams[5] = node.open(Some("5"), &watch("app/tasks", "").after(sync.version).table_id(sync.table_id));
    node.run(&mut streams);
    streams[5].items.retain(|item| item.op != "sync");
    assert_eq!(super::teams::ops(&streams[5].items), "createa");
}

#[test]
fn a_client_that_stalls_or_leaves_delays_nobody() {
    let s = teams("owner == $user", 0);
    let (node, mut streams) = watching(&s, 3, "");
    streams[0].is_stalled = true;
    for n in 0..30 {
        write(&s, [create("tasks", n, json!({"owner": (n % 3).to_string()}))]);
        if n == 15 {
            streams.remove(1);
        }
        node.run(&mut streams);
    }
    assert_eq!(streams[1].items.len(), 10);
    streams[0].is_stalled = false;
    node.run(&mut streams);
    assert_eq!(Vec::from_iter(streams[0].items.iter().map(|item| item.version)), Vec::from_iter((1..30).step_by(3)));
}
