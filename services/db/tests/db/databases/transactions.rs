//! Tests of transactions, references and change events.

use super::*;

fn shop() -> Sandbox {
    let schema = json!({"properties": {"left": {"type": "integer", "minimum": 0}}, "additionalProperties": true});
    let stock = json!({"schema": schema, "topic": "changes"});
    let s = with_tables(json!({"stock": stock, "orders": {"references": {"item": "stock"}}}));
    write(&s, [create("stock", "jam", json!({"left": 5}))]);
    s
}

fn change(operator: &str, fields: Value) -> Value {
    json!({"op": "update", "table": "stock", "id": "jam", operator: fields})
}

#[test]
fn forty_buyers_of_five_items_make_five_orders() {
    let s = shop();
    for buyer in 0..40 {
        let bought = transact(
            &s,
            None,
            &[create("orders", buyer, json!({"item": "jam"})), change("increment", json!({"left": -1}))],
        );
        if buyer >= 5 {
            refused(bought, INVALID_RECORD, "writes[1]: left");
        }
    }
    assert_eq!((visible(&s, None, "orders"), &records(&s, None, "stock")[0]["left"]), ("01234".into(), &json!(0)));
    assert_eq!(s.sent().len(), 6, "a refused transaction publishes nothing");
}

#[test]
fn operators_change_numbers_and_lists() {
    let s = shop();
    let writes = [
        change("increment", json!({"new": 2, "big": i64::MAX, "real": 0.5})),
        change("increment", json!({"new": 3, "big": 1, "real": 1})),
        change("add", json!({"tags": ["a", "b", "a", 1]})),
        change("add", json!({"tags": ["b", "c"]})),
        change("remove", json!({"tags": ["a", 1.0], "none": ["a"]})),
    ];
    write(&s, writes);
    let jam = json!({"id": "jam", "left": 5, "new": 5, "big": 1_u64 << 63, "real": 1.5, "tags": ["b", "c"]});
    assert_eq!(records(&s, None, "stock"), [jam]);
    for (operator, fields, reason) in [
        ("increment", json!({"big": u64::MAX}), INVALID_RECORD),
        ("increment", json!({"tags": 1}), INVALID_RECORD),
        ("add", json!({"left": [1]}), INVALID_RECORD),
        ("increment", json!({"left": "1"}), BAD_RECORD),
        ("increment", json!({"a.b": 1}), BAD_RECORD),
        ("increment", json!({"id": 1}), BAD_RECORD),
        ("add", json!({"tags": "d"}), BAD_RECORD),
        ("record", json!({"id": "other"}), BAD_ID),
        ("record", json!({"_expand": {}}), BAD_ID),
    ] {
        refused(transact(&s, None, &[change(operator, fields)]), reason, "");
    }
}

#[test]
fn checks_detect_changed_missing_and_new_records() {
    let first_page = json!({"query": "left > $n", "params": {"n": 0}, "orderBy": "left", "limit": 1});
    let mut page = first_page.clone();
    (page["versions"], page["more"]) = (json!([1]), false.into());
    for (mut check, interfering) in [
        (json!({"id": "jam", "version": 1}), update("stock", "jam", json!({"left": 5}))),
        (json!({"id": "jam", "version": 1}), delete("stock", "jam")),
        (json!({"id": "tea"}), create("stock", "tea", json!({"left": 0}))),
        (json!({"count": 1}), create("stock", "tea", json!({"left": 0}))),
        (json!({"query": "left == 0", "count": 0}), create("stock", "tea", json!({"left": 0}))),
        (json!({"offset": 1}), create("stock", "tea", json!({"left": 0}))),
        (page.clone(), create("stock", "tea", json!({"left": 1}))),
        (page, create("stock", "tea", json!({"left": 9}))),
    ] {
        let s = shop();
        check["table"] = "app/stock".into();
        let order = |id| json!({"database": "app", "checks": [check], "writes": [create("orders", id, json!({}))]});
        s.ask::<TransactRequest>(order("a")).unwrap();
        write(&s, [interfering]);
        refused(s.ask::<TransactRequest>(order("b")), CONFLICT, "checks[0]");
        assert_eq!(visible(&s, None, "orders"), "a");
    }
}

#[test]
fn a_transaction_can_check_a_page_that_was_read_with_a_cursor() {
    let s = shop();
    write(&s, (0..4).map(|n| create("stock", n, json!({"left": n}))));
    let mut read = json!({"table": "app/stock", "orderBy": "left", "order": "desc", "limit": 2});
    read["cursor"] = s.ask::<ReadRequest>(read.clone()).unwrap().cursor.into();
    (read["versions"], read["more"]) = (s.ask::<ReadRequest>(read.clone()).unwrap().versions.into(), true.into());
    s.ask::<TransactRequest>(json!({"database": "app", "checks": [read]})).unwrap();
}

#[test]
fn references_restrict_cascade_and_unset() {
    let s = with_tables(json!({
        "teams": {},
        "tasks": {"references": {"team": "teams cascade", "parent": "tasks cascade"}},
        "notes": {"references": {"team": "teams cascade", "task": "tasks restrict"}},
        "links": {"references": {"from": "tasks unset", "to": "tasks unset"}},
    }));
    refused(transact(&s, None, &[create("tasks", "1", json!({"team": "a"}))]), MISSING_REFERENCE, "team");
    refused(transact(&s, None, &[create("tasks", "1", json!({"team": 7}))]), INVALID_RECORD, "team");
    let writes = [
        create("teams", "a", json!({})),
        create("tasks", "1", json!({"team": "a", "parent": "1"})),
        create("tasks", "2", json!({"team": null, "parent": "1"})),
        create("tasks", "3", json!({})),
        create("notes", "n", json!({"team": "a", "task": "2"})),
        create("links", "l", json!({"from": "1", "to": "2", "kept": true})),
    ];
    write(&s, writes);
    refused(s.ask::<DeleteRequest>(json!({"table": "app/tasks", "id": "1"})), STILL_REFERENCED, "notes.task");
    refused(s.ask::<TruncateRequest>(json!({"table": "app/tasks"})), TABLE_IN_USE, "refers to table tasks");
    refused(s.ask::<DropTableRequest>(json!({"table": "app/teams"})), TABLE_IN_USE, "refers to table teams");
    assert_eq!(visible(&s, None, "tasks"), "123");
    write(&s, [delete("teams", "a")]);
    assert_eq!((visible(&s, None, "tasks"), visible(&s, None, "notes")), ("3".into(), String::new()));
    assert_eq!(records(&s, None, "links"), [json!({"id": "l", "kept": true})]);
}

#[test]
fn a_transaction_over_a_limit_reports_that_limit_and_writes_nothing() {
    let s = with_tables(json!({"teams": {}, "tasks": {"references": {"team": "teams cascade"}}, "logs": {}}));
    let big = json!({"text": "x".repeat(250 << 10)});
    write(&s, [create("teams", "a", big)]);
    write(&s, (0..500).map(|n| create("tasks", n, json!({"team": "a"}))));
    write(&s, (0..2001).map(|n| create("logs", n, json!({"n": n}))));
    let before = describe(&s);
    refused(transact(&s, None, &[delete("teams", "a")]), TRANSACTION_TOO_LARGE, "500 records");
    refused(
        transact(&s, None, &vec![update("teams", "a", json!({"n": 1})); 5]),
        TRANSACTION_TOO_LARGE,
        "1048576 bytes",
    );
    let scan = json!({"database": "app", "checks": [{"table": "logs", "query": "n < 0"}]});
    refused(s.ask::<TransactRequest>(scan), TRANSACTION_TOO_LARGE, "2000 rows");
    refused(transact(&s, None, &[update("teams", "a", json!({"more": "x".repeat(10 << 10)}))]), BAD_RECORD, "larger");
    let expand = json!({"table": "app/tasks", "expand": ["team.tasks.team.team"]});
    refused(s.ask::<ReadRequest>(expand), EXPANSION_TOO_LARGE, "limit");
    assert_eq!(describe(&s), before);
    write(&s, [delete("tasks", "0")]);
    write(&s, [delete("teams", "a")]);
    assert_eq!(visible(&s, None, "tasks"), "");
}

#[test]
fn change_events_are_published_in_the_same_commit_as_the_write() {
    let rules = json!({"create": "true"});
    let tasks = json!({"topic": "t", "rules": rules, "references": {"team": "teams cascade"}});
    let s = with_tables(json!({"teams": {"rules": {"read": "true"}}, "tasks": tasks}));
    write(&s, [create("teams", "a", json!({}))]);
    transact(&s, Some("ann"), &[create("tasks", "1", json!({"team": "a"}))]).unwrap();
    write(&s, [update("tasks", "1", json!({"n": 1})), delete("teams", "a")]);
    write(&s, [create("tasks", "2", json!({"text": "x".repeat(200 << 10)}))]);
    set_schema(&s, json!({"tables": {"teams": {}, "tasks": {"topic": "t"}}})).unwrap();
    s.ask::<TruncateRequest>(json!({"table": "app/tasks"})).unwrap();
    let sent = s.sent();
    assert!(sent.iter().all(|message| message.endpoint == "event.publishbatch" && message.entity == "t"));
    let events: Vec<_> = sent.iter().flat_map(|message| message.request["events"].as_array().unwrap()).collect();
    let (first, second) = (json!({"id": "1", "team": "a"}), json!({"id": "1", "team": "a", "n": 1}));
    let expected = [
        json!({"op": "create", "id": "1", "version": 1, "user": "ann", "record": first}),
        json!({"op": "update", "id": "1", "version": 2, "user": "", "record": second, "old": first}),
        json!({"op": "delete", "id": "1", "version": 3, "user": "", "old": second}),
        json!({"op": "create", "id": "2", "version": 4, "user": "", "truncated": true}),
        json!({"op": "truncate", "id": "", "version": 5, "user": ""}),
    ];
    let expected = expected.map(|mut message| {
        (message["database"], message["table"]) = ("app".into(), "tasks".into());
        json!({"key": message["id"], "message": message})
    });
    assert_eq!(events, Vec::from_iter(&expected));
}

#[test]
fn protected_fields_can_be_set_only_as_the_schema_allows() {
    let fields =
        json!({"team": "fixed", "paid": "server", "by": "creator", "made": "created_at", "seen": "updated_at"});
    let schema = json!({"properties": {"paid": {"default": false}}});
    let rules = json!({"read": "$user in ['bob']", "create": "true", "update": "true"});
    let s = with_tables(json!({"t": {"schema": schema, "fields": fields, "rules": rules}}));
    for (user, record) in [("ann", json!({"paid": true})), ("ann", json!({"by": "bob"})), ("", json!({"by": ""}))] {
        refused(transact(&s, Some(user), &[create("t", "1", record)]), PROTECTED_FIELD, "");
    }
    refused(transact(&s, Some("ann"), &[create("t", "1", json!({"made": "1999"}))]), PROTECTED_FIELD, "made");
    transact(&s, Some("ann"), &[create("t", "1", json!({"team": "a"}))]).unwrap();
    let created = records(&s, None, "t").remove(0);
    assert_eq!((&created["by"], &created["paid"], &created["seen"]), (&json!("ann"), &json!(false), &created["made"]));
    assert!(record::field::instant(&created["made"]).is_some());
    s.advance(std::time::Duration::from_secs(1));
    for name in ["team", "paid", "by", "made", "seen"] {
        refused(transact(&s, Some("bob"), &[update("t", "1", json!({name: "x"}))]), PROTECTED_FIELD, name);
        let unset = json!({"op": "update", "table": "t", "id": "1", "unset": [name]});
        refused(transact(&s, Some("bob"), &[unset]), PROTECTED_FIELD, name);
    }
    transact(&s, Some("bob"), &[update("t", "1", created.clone())]).unwrap();
    let updated = records(&s, None, "t").remove(0);
    assert!(updated["seen"].as_str() > created["seen"].as_str() && updated["made"] == created["made"]);
    let blind = json!({"op": "update", "table": "t", "id": "1", "increment": {"n": 1}});
    refused(transact(&s, Some("ann"), &[blind]), NOT_ALLOWED, "");
    let imported =
        json!({"id": "2", "paid": true, "by": "joe", "made": "1999-01-01T00:00:00Z", "seen": "2000-01-01T00:00:00Z"});
    let import = json!({"database": "app", "writes": [create("t", "2", imported.clone())], "keep_stamps": true});
    s.ask::<TransactRequest>(import).unwrap();
    assert_eq!(records(&s, None, "t")[1], imported);
}

#[test]
fn a_user_who_cannot_read_a_record_cannot_confirm_a_guess_of_a_protected_field() {
    let fields =
        json!({"pin": "server", "team": "fixed", "role": "owner == $user", "absent": "server", "open": "true"});
    let s = with_tables(json!({"t": {"fields": fields, "rules": {"read": "owner == $user", "update": "true"}}}));
    let record = json!({"owner": "ann", "pin": "1234", "team": "a", "role": "editor", "open": 1});
    write(&s, [create("t", "1", record.clone())]);
    for name in ["pin", "team", "role"] {
        let guess = |value: &Value| transact(&s, Some("bob"), &[update("t", "1", json!({name: value}))]);
        refused(guess(&record[name]), PROTECTED_FIELD, name);
        assert_eq!(guess(&record[name]), guess(&json!("wrong")));
    }
    let unset = json!({"op": "update", "table": "t", "id": "1", "unset": ["absent"]});
    refused(transact(&s, Some("bob"), &[unset]), PROTECTED_FIELD, "absent");
    transact(&s, Some("bob"), &[update("t", "1", json!({"open": 1, "note": "x"}))]).unwrap();
    transact(&s, Some("ann"), &[update("t", "1", record)]).unwrap();
}
