//! Tests of live queries.

use super::*;
use sdk::Read;
use sdk::end_user::NOT_ALLOWED;

fn watch(sandbox: &Sandbox, user: Option<&str>, request: Value) -> sdk::Result<Vec<Change>> {
    let request: WatchRequest = serde_json::from_value(request).unwrap();
    match user {
        Some(user) => sandbox.items_as_user(&end_user(user), request),
        None => sandbox.items(request),
    }
}

/// Returns each item that a watcher receives as its version, operation, id and field `n`.
fn heard(sandbox: &Sandbox, user: Option<&str>, request: Value) -> Vec<String> {
    let shown = |item: Change| {
        let n = item.record.0.get("n").map(Value::to_string).unwrap_or_default();
        format!("{} {} {}{n}", item.version, item.op, item.id).trim_end().to_string()
    };
    watch(sandbox, user, request).unwrap().into_iter().map(shown).collect()
}

/// Opens a watch of the table of [`ruled`], and returns the request that resumes it from the current version.
fn resuming(sandbox: &Sandbox, user: Option<&str>, request: Value) -> Value {
    let request = of_ruled(request);
    let last = watch(sandbox, user, request.clone()).unwrap().pop().unwrap();
    with(&with(&request, "after", last.version), "table_id", last.table_id)
}

fn with(request: &Value, field: &str, value: impl Into<Value>) -> Value {
    let mut request = request.clone();
    request[field] = value.into();
    request
}

fn put(sandbox: &Sandbox, record: Value) {
    sandbox.ask::<UpdateRequest>(of_ruled(json!({"record": record, "upsert": true}))).unwrap();
}

fn later(sandbox: &Sandbox, record: Value) {
    sandbox.meanwhile(move |sandbox| upsert(sandbox, record));
}

fn delete(sandbox: &Sandbox, id: &str) {
    sandbox.ask::<DeleteRequest>(json!({"id": id})).unwrap();
}

#[test]
fn records_enter_and_leave_a_query_both_live_and_after_resuming() {
    for split_rows in [0, 1] {
        let s = holding(split_rows, json!([{"id": "a", "n": 5}, {"id": "b", "n": 0}]));
        for (id, n) in [("b", 1), ("b", 6), ("b", 7), ("b", 2), ("c", 8)] {
            later(&s, json!({"id": id, "n": n}));
        }
        s.meanwhile(|s| ["b", "c"].into_iter().for_each(|id| delete(s, id)));
        let mut request = json!({"query": "n >= $min", "params": {"min": 5}, "existing": true});
        let changes = ["4 create b6", "5 update b7", "6 delete b", "7 create c8", "9 delete c"];
        assert_eq!(heard(&s, None, request.clone()), [&["0 truncate", "0 create a5", "2 sync"], &changes[..]].concat());
        request["after"] = 2.into();
        assert_eq!(heard(&s, None, request), changes);
    }
}

#[test]
fn a_watch_can_start_before_its_table_exists_and_by_default_sends_only_changes() {
    let s = Sandbox::new(service());
    assert!(watch(&s, None, json!({"after": 1})).unwrap_err().is(&CHANGES_GONE));
    assert!(watch(&s, None, json!({"query": "n =="})).unwrap_err().is(&BAD_QUERY));
    assert_eq!((heard(&s, None, json!({})), s.row_count()), (vec![], 0));
    later(&s, json!({"id": "a", "n": 1}));
    // The stored log of a table can have an entry for a new read rule.
    s.meanwhile(|s| {
        stored::edit_parts(s, |tx| {
            let mut state = head::TableState::load(tx)?;
            state.log_change(tx, service_db::internals::table::rules::RULE_CHANGE, "")?;
            state.save(tx).map(|_| ())
        });
    });
    later(&s, json!({"id": "a", "n": 2}));
    let items = s.call_json("Watch", json!({})).unwrap();
    assert_eq!(
        Value::from_iter(items.as_array().unwrap().iter().map(|it| it["op"].clone())),
        json!(["create", "update"])
    );
    assert_eq!(heard(&s, None, json!({"after": 1})), ["3 update a"]);
}

#[test]
fn dropping_a_table_empties_the_result_and_old_versions_do_not_apply_to_a_new_table() {
    let s = Sandbox::new(service());
    later(&s, json!({"id": "a", "n": 1}));
    s.meanwhile(|s| assert!(s.call(DropTableRequest::default()).is_ok()));
    let items = watch(&s, None, json!({"existing": true})).unwrap();
    assert_eq!(Vec::from_iter(items.iter().map(|item| &*item.op)), ["truncate", "sync", "create", "truncate"]);
    upsert(&s, json!({"id": "b", "n": 2}));
    let mut request = json!({"after": items[2].version, "table_id": items[2].table_id});
    assert!(watch(&s, None, request.clone()).unwrap_err().is(&CHANGES_GONE));
    request["existing"] = true.into();
    assert_eq!(heard(&s, None, request), ["0 truncate", "0 create b2", "1 sync"]);
}

#[test]
fn changes_while_the_existing_records_are_read_are_not_lost() {
    // The records in the table's first part are read at once. The read then waits for another part that lags, so the
    // writes below happen while the existing records are being read.
    let s = holding(1, json!([{"id": "a", "n": 1}, {"id": "b", "n": 1}]));
    s.hold_messages();
    s.ask::<UpdateRequest>(json!({"id": "b", "record": {"n": 2}})).unwrap_err();
    s.meanwhile(|s| {
        s.release_messages().unwrap();
        upsert(s, json!({"id": "a", "n": 0}));
        upsert(s, json!({"id": "b", "n": 3}));
    });
    let items = heard(&s, None, json!({"query": "n > 0", "existing": true}));
    assert_eq!(items, ["0 truncate", "0 create a1", "0 create b3", "3 sync", "4 delete a", "5 update b3"]);
}

#[test]
fn a_new_read_rule_takes_effect_on_open_streams_and_on_those_that_resume() {
    let s = ruled(json!([{"id": "a", "owner": "ann"}, {"id": "b", "owner": "bob"}]));
    set_rules(&s, "true");
    let resumed = resuming(&s, Some("ann"), json!({}));
    s.meanwhile(|s| set_rules(s, "owner == $user"));
    let items = heard(&s, Some("ann"), of_ruled(json!({"existing": true})));
    assert_eq!(items, ["0 truncate", "0 create a", "0 create b", "2 sync", "0 truncate", "0 create a", "2 sync"]);
    assert_eq!(heard(&s, Some("ann"), with(&resumed, "existing", true)), items[4..]);
    assert!(watch(&s, Some("ann"), resumed).unwrap_err().is(&CHANGES_GONE));
    let resumed = resuming(&s, Some("ann"), json!({}));
    s.meanwhile(|s| set_rules(s, ""));
    assert!(watch(&s, Some("ann"), resumed).unwrap_err().is(&NOT_ALLOWED));
}

#[test]
fn a_resumed_watch_does_not_show_an_end_user_overwritten_or_deleted_content() {
    let s = ruled(json!([{"id": "first"}]));
    set_rules(&s, "public == true");
    let resumed = resuming(&s, Some(""), json!({}));
    for (id, n, public) in [("a", 1, true), ("a", 2, true), ("b", 3, true), ("b", 4, false), ("c", 5, false)] {
        put(&s, json!({"id": id, "n": n, "public": public}));
    }
    s.ask::<DeleteRequest>(of_ruled(json!({"id": "c"}))).unwrap();
    assert_eq!(heard(&s, Some(""), with(&resumed, "records", true)), ["2 create a2", "3 update a2", "5 delete b"]);
    // A watch with a query must not let the user guess the overwritten or deleted values.
    let guess = |n: i64| heard(&s, Some(""), with(&resumed, "query", format!("n == {n}")));
    assert!([1, 3, 4, 5].into_iter().all(|n| guess(n) == guess(99)));
}

#[test]
fn a_watcher_of_a_busy_table_can_resume() {
    let s = ruled(json!([{"id": "a", "owner": "ann", "n": 1}]));
    set_rules(&s, "owner == $user");
    let resumed = resuming(&s, Some("ann"), json!({"records": true}));
    for n in 0..2 * head::CHANGES_KEPT.get() {
        s.meanwhile(move |s| put(s, json!({"id": "b", "owner": "bob", "n": n})));
    }
    let items = watch(&s, Some("ann"), of_ruled(json!({"records": true}))).unwrap();
    assert!(items.iter().all(|item| item.op == "sync") && items.len() == 7, "{items:?}");
    put(&s, json!({"id": "a", "n": 2}));
    assert_eq!(heard(&s, Some("ann"), with(&resumed, "after", items[6].version)), ["602 update a2"]);
    let too_old = heard(&s, Some("ann"), with(&resumed, "existing", true));
    assert_eq!(too_old, ["0 truncate", "0 create a2", "602 sync"]);
}

#[test]
fn after_the_history_expires_only_an_unrestricted_watcher_gets_the_id_of_a_deleted_record() {
    let s = ruled(json!([{"id": "a", "owner": "ann"}, {"id": "b", "owner": "bob"}]));
    set_rules(&s, "owner == $user");
    let of_token = resuming(&s, None, json!({"query": "owner == 'ann'"}));
    let [plain, existing] = [false, true].map(|existing| resuming(&s, Some("ann"), json!({"existing": existing})));
    s.ask::<DeleteRequest>(of_ruled(json!({"id": "b"}))).unwrap();
    s.advance(history::KEPT_FOR);
    assert_eq!(heard(&s, None, of_token), ["3 delete b"]);
    assert!(watch(&s, Some("ann"), plain).unwrap_err().is(&CHANGES_GONE));
    assert_eq!(heard(&s, Some("ann"), existing), ["0 truncate", "0 create a", "3 sync"]);
}

#[test]
fn replaced_records_are_kept_only_for_watchers_and_up_to_a_size_limit() {
    let s = holding(0, json!([{"id": "a", "text": "x".repeat(100_000)}]));
    let table = s.call(inner::PinRequest::default()).unwrap().table;
    let kept_after_writes = || {
        (0..15).for_each(|n| upsert(&s, json!({"id": "a", "n": n})));
        s.view(&table, |view| view.scan(&history::PAST).take(100).unwrap().len() as u64)
    };
    watch(&s, None, json!({})).unwrap();
    assert_eq!(kept_after_writes(), 0);
    watch(&s, None, json!({"records": true})).unwrap();
    assert_eq!(kept_after_writes(), history::HISTORY_BYTES.get() / 100_000);
    s.advance(history::KEPT_FOR);
    assert_eq!(kept_after_writes(), 0);
}
