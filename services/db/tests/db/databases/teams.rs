//! Tests of rules that look at other tables.

use super::*;

fn schema() -> Value {
    json!({
        "lookups": {
            "owned": "members.team where user == $user and role == 'owner'",
            "founded": "teams.id where founder == $user",
            "joined": "members.team where user == $user",
            "invited": "invites.team where email == $user.email",
        },
        "tables": {
            "teams": {
                "rules": {"read": "id in $joined", "create": "founder == $user"},
                "fields": {"founder": "creator"},
            },
            "invites": {"rules": {"create": "team in $owned"}, "references": {"team": "teams cascade"}},
            "members": {
                "rules": {
                    "read": "team in $joined",
                    "create": "user == $user and (team in $founded or (team in $invited and role == 'editor'))",
                    "update": "team in $joined",
                    "delete": "team in $owned",
                },
                "fields": {
                    "team": "fixed",
                    "user": "fixed",
                    "role": "team in $owned or team in $founded or (team in $invited and role == 'editor')",
                },
                "indexes": [{"fields": ["team", "user"], "unique": true}],
                "references": {"team": "teams cascade"},
            },
            "tasks": {
                "rules": {"read": "team in $joined", "create": "team in $joined", "update": "team in $joined"},
                "references": {"team": "teams cascade"},
                "search": ["title"],
            },
        },
    })
}

/// Ann owns the team `a`, of which Bob is an editor. Eve owns the team `e`. Each team has one task.
fn teams() -> Sandbox {
    let s = with_schema(schema());
    for (user, team, task) in [("ann", "a", "1"), ("eve", "e", "2")] {
        let writes = [
            create("teams", team, json!({"name": team})),
            create("members", user, json!({"team": team, "user": user, "role": "owner"})),
            create("tasks", task, json!({"team": team, "title": "plan", "points": 3})),
        ];
        transact(&s, Some(user), &writes).unwrap();
    }
    write(&s, [create("members", "bob", json!({"team": "a", "user": "bob", "role": "editor"}))]);
    s
}

/// Returns what a user finds among the tasks with a read by id, a count, a sum and a search.
fn found(s: &Sandbox, user: &str) -> (usize, i32, f64, i32) {
    let (user, table) = (Some(user), "app/tasks");
    (
        call::<ReadRequest>(s, user, json!({"table": table, "id": "1"})).unwrap().records.len(),
        call::<CountRequest>(s, user, json!({"table": table})).unwrap().count,
        call::<AggregateRequest>(s, user, json!({"table": table, "field": "points"})).unwrap().sum,
        call::<SearchRequest>(s, user, json!({"table": table, "text": "plan"})).unwrap().total,
    )
}

#[test]
fn try_rule_gives_the_result_that_the_user_would_get() {
    let s = teams();
    let tried = |request: Value| s.ask::<TryRuleRequest>(request).map(|reply| reply.allowed);
    let tasks = records(&s, None, "tasks");
    for user in ["ann", "bob", "eve", "nobody", ""] {
        let seen = records(&s, Some(user), "tasks");
        let request = json!({"table": "app/tasks", "rule": "team in $joined", "user": user, "records": tasks});
        assert_eq!(tried(request).unwrap(), Vec::from_iter(tasks.iter().map(|task| seen.contains(task))), "{user}");
    }
    for is_new in [false, true] {
        let (table, rule) = ("app/teams", "founder == $user");
        let request = json!({"table": table, "rule": rule, "user": "zoe", "records": [{}], "is_new": is_new});
        assert_eq!(tried(request).unwrap(), [is_new]);
    }
    write(&s, [create("invites", "i", json!({"team": "e", "email": "zoe@example.com"}))]);
    let (table, rule) = ("app/tasks", "team in $invited");
    let request = json!({"table": table, "rule": rule, "user": "zoe", "email": "Zoe@example.com", "records": tasks});
    assert_eq!(tried(request).unwrap(), [false, true]);

    // A rule converts no constant unless the field's type is declared.
    let ask = |rule: &str| tried(json!({"table": table, "rule": rule, "records": [{"n": 18}]}));
    assert_eq!([ask("n == '18'").unwrap(), ask("n == 18").unwrap(), ask(" ").unwrap()], [[false], [true], [false]]);
    refused(ask("team in $unknown"), BAD_RULE, "rule");
    refused(tried(json!({"table": "app/missing", "rule": "true", "records": [{}]})), NO_TABLE, "missing");
}

#[test]
fn an_editor_cannot_make_himself_the_owner() {
    let s = teams();
    let attempt = |writes: &[Value]| transact(&s, Some("bob"), writes);
    let owner = json!({"team": "a", "user": "bob", "role": "owner"});
    refused(attempt(&[update("members", "bob", json!({"role": "owner"}))]), PROTECTED_FIELD, "role");
    refused(attempt(&[update("members", "ann", json!({"user": "bob"}))]), PROTECTED_FIELD, "user");
    refused(
        attempt(&[json!({"op": "update", "table": "members", "id": "ann", "unset": ["role"]})]),
        PROTECTED_FIELD,
        "role",
    );
    refused(attempt(&[create("members", "again", owner.clone())]), NOT_ALLOWED, "");
    refused(attempt(&[delete("members", "ann")]), NOT_ALLOWED, "");
    refused(attempt(&[update("teams", "a", json!({"founder": "bob"}))]), NOT_ALLOWED, "");
    refused(
        attempt(&[create("teams", "a", json!({"n": 1})), create("members", "x", owner)]),
        ALREADY_EXISTS,
        "writes[0]",
    );
    refused(attempt(&[update("tasks", "1", json!({"team": "e"}))]), NOT_ALLOWED, "");
    let promotion = json!({"table": "app/members", "id": "bob", "record": {"role": "owner"}, "upsert": true});
    refused(call::<UpdateRequest>(&s, Some("bob"), promotion), PROTECTED_FIELD, "role");
    transact(&s, Some("ann"), &[update("members", "bob", json!({"role": "owner"}))]).unwrap();
}

#[test]
fn only_a_user_who_proved_the_invited_email_address_can_accept_an_invitation() {
    let s = teams();
    transact(&s, Some("ann"), &[create("invites", "i", json!({"team": "a", "email": "Joe@Example.com"}))]).unwrap();
    let join = |user: EndUser| {
        let record = json!({"team": "a", "user": user.id, "role": "editor"});
        s.call_as_user(
            &user,
            serde_json::from_value::<CreateRequest>(json!({"table": "app/members", "record": record})).unwrap(),
        )
    };
    refused(join(end_user("joe").email("joe@example.com".into()).verified(true)), NOT_ALLOWED, "");
    refused(join(person("kim")), NOT_ALLOWED, "");
    join(person("joe")).unwrap();
    refused(join(person("joe")), NOT_UNIQUE, "");
    assert_eq!(visible(&s, Some("joe"), "tasks"), "1");
}

#[test]
fn a_member_loses_access_as_soon_as_their_removal_commits() {
    let s = teams();
    let lookup = |value: &str| {
        let request = json!({"database": "app", "lookup": "joined", "user": "bob", "value": value});
        s.ask::<LookupRequest>(request).unwrap().values.concat()
    };
    assert_eq!((found(&s, "bob"), found(&s, "eve"), found(&s, "")), ((1, 1, 3.0, 1), (0, 1, 3.0, 1), (0, 0, 0.0, 0)));
    assert_eq!([lookup(""), lookup("a"), lookup("e")], ["a", "a", ""]);
    let edit = update("tasks", "1", json!({"title": "mine"}));
    refused(transact(&s, Some("ann"), &[delete("members", "ann"), edit.clone()]), NOT_ALLOWED, "writes[1]");
    transact(&s, Some("ann"), &[delete("members", "bob")]).unwrap();
    assert_eq!((found(&s, "bob"), lookup(""), lookup("a")), ((0, 0, 0.0, 0), String::new(), String::new()));
    refused(transact(&s, Some("bob"), &[edit]), NOT_ALLOWED, "");
}

pub fn watch(s: &Sandbox, user: &str, request: Value) -> Result<Vec<Change>> {
    s.items_as_user(&person(user), serde_json::from_value::<WatchRequest>(request).unwrap())
}

pub fn ops(items: &[Change]) -> String {
    items.iter().map(|item| format!("{}{}", item.op, item.id)).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_watcher_loses_a_teams_records_on_leaving_it_and_gets_them_on_joining() {
    for (existing, start) in [(true, "truncate create1 sync"), (false, "sync")] {
        let s = teams();
        s.meanwhile(|s| write(s, ["1", "2"].map(|id| update("tasks", id, json!({"title": "seen"})))));
        s.meanwhile(|s| write(s, [delete("members", "bob"), update("tasks", "1", json!({"title": "secret"}))]));
        s.meanwhile(|s| write(s, [create("tasks", "3", json!({"team": "a", "title": "secret"}))]));
        s.meanwhile(|s| write(s, [create("members", "bob", json!({"team": "e", "user": "bob"}))]));
        let items = watch(&s, "bob", json!({"table": "app/tasks", "existing": existing, "records": true})).unwrap();
        assert_eq!(ops(&items), format!("{start} update1 truncate sync truncate create2 sync"));
        assert!(!format!("{items:?}").contains("secret"));
    }
}

#[test]
fn a_watch_resumes_only_if_the_users_access_is_unchanged() {
    let s = teams();
    let last = watch(&s, "bob", json!({"table": "app/tasks", "existing": true})).unwrap().pop().unwrap();
    let mut request = json!({"table": "app/tasks", "after": last.version, "table_id": last.table_id});
    write(&s, [create("tasks", "3", json!({"team": "a"})), delete("members", "eve")]);
    assert_eq!(ops(&watch(&s, "bob", request.clone()).unwrap()), "create3");
    write(&s, [delete("members", "bob")]);
    refused(watch(&s, "bob", request.clone()), CHANGES_GONE, "");
    request["existing"] = true.into();
    assert_eq!(ops(&watch(&s, "bob", request).unwrap()), "truncate sync");
}

#[test]
fn a_watch_ends_when_its_database_is_dropped_even_if_it_is_created_again() {
    let s = teams();
    s.meanwhile(|s| {
        s.ask::<DropDatabaseRequest>(json!({"database": "app"})).unwrap();
        set_schema(s, schema()).unwrap();
    });
    let request = WatchRequest::default().table("app/tasks".into()).existing(true);
    assert_eq!(ops(&s.items(request).unwrap()), "truncate create1 create2 sync truncate");
    refused(s.items(WatchRequest::default().table("app/typo".into())), NO_TABLE, "app/typo");
}

#[test]
fn expand_follows_references_both_ways_under_each_read_rule() {
    let s = teams();
    write(&s, [create("invites", "i", json!({"team": "a"}))]);
    let expanded = |user, table: &str, id: &str, expand: Value| {
        let request = json!({"table": table, "id": id, "expand": expand, "fields": ["id"]});
        call::<ReadRequest>(&s, user, request).map(|page| page.records[0].0["_expand"].clone())
    };
    let team = json!({"team": {"id": "a", "name": "a", "founder": "ann"}});
    assert_eq!(expanded(Some("bob"), "app/tasks", "1", json!(["team"])).unwrap(), team);
    for (user, invites) in [(Some("bob"), json!([])), (None, json!([{"id": "i", "team": "a"}]))] {
        let children = expanded(user, "app/teams", "a", json!(["members.team", "invites.team"])).unwrap();
        assert_eq!((&children["members.team"][1]["id"], &children["invites.team"]), (&json!("bob"), &invites));
    }
    s.ask::<SetRulesRequest>(json!({"table": "app/teams", "read": "id in $owned"})).unwrap();
    s.ask::<SetRulesRequest>(json!({"table": "app/members", "read": "user == $user"})).unwrap();
    assert_eq!(expanded(Some("bob"), "app/tasks", "1", json!(["team"])).unwrap(), json!({}));
    let own = expanded(Some("ann"), "app/teams", "a", json!(["members.team"])).unwrap();
    assert_eq!(own["members.team"].as_array().unwrap().len(), 1);
    refused(expanded(None, "app/tasks", "1", json!(["title"])), BAD_PATH, "title");
    refused(expanded(None, "standalone", "1", json!(["team"])), BAD_PATH, "database");
}

#[test]
fn an_end_user_cannot_tell_what_is_missing_from_what_is_forbidden() {
    let s = teams();
    let errors = |table: &str| {
        let (user, (database, name)) = (Some("bob"), table.split_once('/').unwrap());
        let checks = json!([{"table": name, "id": "x"}]);
        [
            call::<ReadRequest>(&s, user, json!({"table": table})).unwrap_err(),
            call::<CountRequest>(&s, user, json!({"table": table})).unwrap_err(),
            call::<SearchRequest>(&s, user, json!({"table": table, "text": "x"})).unwrap_err(),
            call::<CreateRequest>(&s, user, json!({"table": table, "record": {"n": 1}})).unwrap_err(),
            call::<DeleteRequest>(&s, user, json!({"table": table, "id": "x"})).unwrap_err(),
            call::<TransactRequest>(&s, user, json!({"database": database, "checks": checks})).unwrap_err(),
            watch(&s, "bob", json!({"table": table})).unwrap_err(),
        ]
    };
    assert!(errors("app/invites").iter().all(|error| error.is(&NOT_ALLOWED)));
    assert_eq!(errors("app/invites"), errors("app/missing"));
    assert_eq!(errors("app/invites"), errors("missing/invites"));
    let checks = |version| json!({"database": "app", "checks": [{"table": "tasks", "id": "2", "version": version}]});
    call::<TransactRequest>(&s, Some("bob"), checks(0)).unwrap();
    refused(call::<TransactRequest>(&s, Some("bob"), checks(2)), CONFLICT, "");
}

#[test]
fn a_negated_lookup_does_not_admit_an_anonymous_caller() {
    let lookups = json!({"banned": "bans.room where email == $user.email"});
    let rules = json!({"read": "not room in $banned", "create": "not room in $banned"});
    let s = with_schema(json!({"lookups": lookups, "tables": {"bans": {}, "posts": {"rules": rules}}}));
    let post = json!({"room": "r"});
    write(
        &s,
        [create("bans", "b", json!({"room": "r", "email": "eve@example.com"})), create("posts", "p", post.clone())],
    );
    assert_eq!(["ann", "eve", ""].map(|user| visible(&s, Some(user), "posts")), ["p", "", ""]);
    let allowed =
        ["ann", "eve", ""].map(|user| transact(&s, Some(user), &[create("posts", user, post.clone())]).is_ok());
    assert_eq!(allowed, [true, false, false]);
}

#[test]
fn a_read_refuses_a_lookup_with_too_many_values_and_a_write_does_not() {
    let s = teams();
    write(&s, (0..2001).map(|n| create("teams", n, json!({"founder": "bob"}))));
    s.ask::<SetRulesRequest>(json!({"table": "app/teams", "read": "id in $founded"})).unwrap();
    s.ask::<SetRulesRequest>(json!({"table": "app/tasks", "read": "team in $founded", "create": "team in $founded"}))
        .unwrap();
    refused(call::<ReadRequest>(&s, Some("bob"), json!({"table": "app/tasks"})), LOOKUP_TOO_LARGE, "");
    transact(&s, Some("bob"), &[create("tasks", "t", json!({"team": "2000"}))]).unwrap();
}

#[test]
fn a_retry_returns_its_first_reply_even_after_the_member_is_removed() {
    use std::task::{Context, Poll, Waker};
    let s = teams();
    let writes = json!([
        {"op": "update", "table": "tasks", "id": "1", "increment": {"points": 1}},
        {"op": "create", "table": "tasks", "record": {"team": "a"}},
    ]);
    let transaction: internals::unparsed::Transact =
        serde_json::from_value(json!({"database": "app", "writes": writes})).unwrap();
    let single: internals::unparsed::Create =
        serde_json::from_value(json!({"table": "app/tasks", "record": {"team": "a"}})).unwrap();
    let attempt = |id: &str| {
        let cx = s.cx().under(id);
        let mut calls = std::pin::pin!(async {
            let first =
                database::transaction::submit::user_transact(cx.clone(), person("bob"), transaction.clone()).await?;
            Ok::<_, sdk::Error>((
                first,
                internals::handlers::writes::create(cx.clone(), Some(person("bob")), single.clone()).await?,
            ))
        });
        loop {
            if let Poll::Ready(replies) = calls.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                break replies;
            }
        }
    };
    let first = attempt(" first").unwrap();
    write(&s, [delete("members", "bob")]);
    assert_eq!(attempt(" first").unwrap(), first);
    refused(attempt(" second"), NOT_ALLOWED, "");
    let tasks = records(&s, None, "tasks");
    assert_eq!((tasks.len(), &tasks[0]["points"]), (4, &json!(4)));
}

#[test]
fn checks_of_a_large_hidden_record_do_not_reveal_that_it_exists() {
    let s = with_tables(json!({"t": {"rules": {"read": "owner == $user"}}}));
    write(&s, [create("t", "hidden", json!({"owner": "bob", "text": "x".repeat(100_000)}))]);
    let checks = vec![json!({"table": "t", "id": "hidden"}); 100];
    call::<TransactRequest>(&s, Some("ann"), json!({"database": "app", "checks": checks})).unwrap();
}

#[test]
fn setting_rules_returns_only_the_warnings_about_the_rules_of_that_table() {
    let read = "title == 'a' and $user.email in $invited and members.id == $user and members.role == 'owner'";
    let properties = json!({"title": {"type": "string", "format": "uri"}, "members": {}});
    let table = json!({"schema": {"properties": properties}, "rules": {"read": read}});
    let lookups = json!({"invited": "invites.lower(email) where sender == $user"});
    let s = Sandbox::new(service());
    let schema = json!({"lookups": lookups, "tables": {"a": table, "ab": table, "invites": {}}});
    let mut expected = set_schema(&s, schema).unwrap().warnings;
    expected.retain(|warning| warning.starts_with("tables.a.rules"));
    assert!(expected.concat().contains("several comparisons"), "{expected:?}");
    let warnings = |read| s.ask::<SetRulesRequest>(json!({"table": "app/a", "read": read})).unwrap().warnings;
    assert!(warnings("true").is_empty());
    assert_eq!(warnings(read), expected);
}
