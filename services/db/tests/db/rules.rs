//! Tests of how records and tables behave, in tables with one part and with several.

use super::*;
use wire::error::reasons::{BAD_FIELD, SETTLING};

#[test]
fn record_ids_are_given_or_generated_and_appear_in_the_returned_records() {
    let s = Sandbox::new(service());
    let drawn = s.ask::<CreateRequest>(json!({"record": {"n": u64::MAX, "id": ""}})).unwrap().id;
    s.ask::<CreateRequest>(json!({"id": "a", "record": {"o": {"p": 1, "q": 2}}})).unwrap();
    s.ask::<CreateRequest>(json!({"id": "b", "record": {"id": "own"}})).unwrap();
    let want = json!([{"n": u64::MAX, "id": drawn}, {"o": {"p": 1, "q": 2}, "id": "a"}, {"id": "own", "_id": "b"}]);
    assert_eq!((drawn.len(), read(&s, json!({"table": "default"}))), (36, want));
    assert_eq!(read(&s, json!({"id": "a", "fields": ["o.p", "o.p.x"]})), json!([{"o": {"p": 1}, "id": "a"}]));
    assert_eq!(ids(&s, json!({"query": "id == 'own'"})) + &ids(&s, json!({"id": "own"})), "");
    assert_eq!(ids(&s.account("other"), json!({})), "");
}

#[test]
fn an_update_merges_fields_and_a_rejected_write_changes_nothing() {
    for split_rows in [0, 1] {
        let s = holding(split_rows, json!([{"id": "a"}, {"id": "b", "o": {"p": 1}, "n": 1, "stays": 1, "goes": 1}]));
        let update = json!({"id": "b", "record": {"o": {"q": 2}, "n": null}, "unset": ["goes"], "if_version": 2});
        assert_eq!(s.ask::<UpdateRequest>(update.clone()).unwrap().version, 3);
        assert_eq!(read(&s, json!({"id": "b"})), json!([{"id": "b", "o": {"q": 2}, "n": null, "stays": 1}]));
        s.ask::<ConfigureTableRequest>(json!({"max_rows": 2})).unwrap();
        let before = s.dump();
        s.refuses::<UpdateRequest>(update, OTHER_VERSION, "is 3, not 2");
        s.refuses::<DeleteRequest>(json!({"id": "b", "if_version": 2}), OTHER_VERSION, "is 3");
        s.refuses::<CreateRequest>(json!({"record": {"id": "b"}}), ALREADY_EXISTS, "record already exists");
        s.refuses::<CreateRequest>(json!({"record": nested(32)}), FULL, "at most 2");
        let writes = json!([{"op": "delete", "id": "b"}, {"op": "update", "record": {"id": "c"}}]);
        s.refuses::<BatchRequest>(json!({"writes": writes}), NOT_FOUND, "writes[1]: update failed: not found");
        assert_eq!(s.dump(), before);
    }
}

#[test]
fn rejected_writes_reads_and_deletes_do_not_create_a_table() {
    let s = Sandbox::new(service());
    s.refuses::<CreateRequest>(json!({}), BAD_RECORD, "missing record");
    s.refuses::<CreateRequest>(json!({"record": nested(33)}), BAD_RECORD, "deeper than 32");
    s.refuses::<CreateRequest>(json!({"record": {"id": 1}}), BAD_ID, "id must be a string");
    s.refuses::<CreateRequest>(json!({"record": {"id": "a".repeat(257)}}), BAD_ID, "256");
    s.refuses::<CreateRequest>(json!({"table": "a;b", "record": {"a": 1}}), BAD_TABLE, "table name a;b is invalid");
    s.refuses::<UpdateRequest>(json!({"id": "a"}), BAD_RECORD, "missing record");
    s.refuses::<UpdateRequest>(json!({"record": {"a": 1}}), BAD_ID, "update failed: missing id");
    s.refuses::<UpdateRequest>(json!({"record": {"id": "a"}}), NOT_FOUND, "update failed: not found");
    s.refuses::<BatchRequest>(json!({"writes": vec![json!({"record": {"id": "a"}}); 2]}), BAD_ID, "twice");
    s.refuses::<DeleteRequest>(json!({}), BAD_ID, "missing id");
    s.refuses::<ReadRequest>(json!({"limit": 1001}), BAD_PAGE, "limit over 1000 is invalid, you specified 1001");
    s.refuses::<ReadRequest>(json!({"offset": 99_976}), BAD_PAGE, "cursor");
    s.refuses::<ReadRequest>(json!({"limit": -1}), BAD_FIELD, "limit");
    s.refuses::<ReadRequest>(json!({"offset": -1}), BAD_FIELD, "offset");
    s.refuses::<ReadRequest>(json!({"order": "up"}), BAD_ORDER, "invalid ordering: up");
    s.refuses::<ReadRequest>(json!({"orderBy": "a; drop"}), BAD_ORDER, "invalid ordering: a; drop");
    s.refuses::<ReadRequest>(json!({"fields": ["a."]}), BAD_PATH, "a.");
    s.refuses::<ReadRequest>(json!({"cursor": "AAAAAAAA"}), BAD_CURSOR, "cursor");
    s.refuses::<TruncateRequest>(json!({}), NO_TABLE, "default");
    s.refuses::<DropTableRequest>(json!({}), NO_TABLE, "default");
    s.refuses::<RenameTableRequest>(json!({"from": "a"}), BAD_TABLE, "must provide table names");
    s.refuses::<RenameTableRequest>(json!({"from": "a", "to": "a"}), NO_TABLE, "table a");
    s.ask::<DeleteRequest>(json!({"id": "a"})).unwrap();
    assert_eq!((read(&s, json!({})), s.call(CountRequest::default()).unwrap().count, s.row_count()), (json!([]), 0, 0));
}

#[test]
fn a_standalone_table_refuses_what_it_cannot_apply() {
    let s = holding(0, json!([{"id": "a", "n": 1}]));
    let before = s.dump();
    let options = json!({"where": "n == 2", "increment": {"m": 1}, "add": {"l": [1]}, "on": ["n"], "returning": true});
    for (name, value) in options.as_object().unwrap() {
        let request = json!({"id": "a", "record": {"n": 3}, name: value});
        s.refuses::<UpdateRequest>(request, BAD_TABLE, "needs a table of a database");
    }
    s.refuses::<DeleteRequest>(json!({"id": "a", "where": "n == 2"}), BAD_TABLE, "needs a table of a database");
    let elsewhere = json!({"writes": [{"op": "delete", "table": "other", "id": "a"}]});
    s.refuses::<BatchRequest>(elsewhere, BAD_TABLE, "a batch has one table");
    assert_eq!(s.dump(), before);
}

#[test]
fn tables_are_renamed_listed_and_counted() {
    let s = holding(0, json!([{"id": "a"}]));
    s.ask::<RenameTableRequest>(json!({"from": "default", "to": "My-Table"})).unwrap();
    s.ask::<RenameTableRequest>(json!({"from": "my_table", "to": "MY-table"})).unwrap();
    s.ask::<CreateRequest>(json!({"record": {"id": "b"}})).unwrap();
    s.refuses::<RenameTableRequest>(json!({"from": "default", "to": "my_table"}), ALREADY_EXISTS, "my_table");
    assert_eq!([ids(&s, json!({"table": "my_table"})), ids(&s, json!({}))], ["a", "b"]);
    assert_eq!(s.call(ListTablesRequest {}).unwrap().tables, ["default", "my_table"]);
    (2..1000).for_each(|n| drop(s.call(inner::OpenRequest { table: n.to_string() }).unwrap()));
    s.refuses::<CreateRequest>(json!({"table": "more", "record": {"a": 1}}), FULL, "1000 tables");
}

#[test]
fn a_late_write_does_not_recreate_a_dropped_table() {
    let s = holding(1, json!([{"id": "a"}, {"id": "b"}]));
    let table = s.call(inner::PinRequest::default()).unwrap().table;
    s.call(DropTableRequest::default()).unwrap();
    s.refuses::<inner::CommitRequest>(
        json!({"table": table, "writes": [{"record": r#"{"a":1}"#}]}),
        NO_TABLE,
        "dropped",
    );
    s.advance(head::DROPPED_FOR);
    s.sweep().unwrap();
    assert_eq!(s.row_count(), 0);
}

#[test]
fn records_batches_and_pages_are_bounded_in_bytes() {
    let filling = "x".repeat(RECORD_BYTES_MAX - r#"{"id":"a","n":1,"s":""}"#.len());
    let s = holding(1, ('a'..='q').map(|id| json!({"id": id, "n": 1, "s": filling})).collect());
    for id in ["a", "b"] {
        s.refuses::<UpdateRequest>(json!({"id": id, "record": {"n": 10}}), BAD_RECORD, "262145 bytes");
    }
    let writes: Value = ('a'..='e').map(|id| json!({"op": "update", "id": id, "record": {"n": 2}})).collect();
    s.refuses::<BatchRequest>(json!({"writes": writes}), BATCH_TOO_LARGE, "writes[4]");
    let page = s.call(ReadRequest::default()).unwrap();
    assert_eq!((page.records.len(), &*ids(&s, json!({"cursor": page.cursor}))), (16, "q"));
}

#[test]
fn a_read_waits_until_committed_writes_have_reached_their_part() {
    let s = holding(1, json!([{"id": "a"}]));
    s.hold_messages();
    s.refuses::<CreateRequest>(json!({"record": {"id": "b"}}), SETTLING, "");
    s.meanwhile(|s| s.release_messages().unwrap());
    assert_eq!((&*ids(&s, json!({})), described(&s).parts), ("ab", 2));
}

#[test]
fn aggregates_cover_the_numeric_values_of_all_parts() {
    let s = holding(1, json!([{"n": -1, "x": 1e308}, {"n": 2.5, "x": 1e308}, {"n": "7"}, {"n": 3}]));
    let want = AggregateResponse::default()
        .count(3)
        .sum(4.5)
        .avg(Some(1.5))
        .min(Some(-1.0))
        .max(Some(3.0))
        .min_text(Some("7".into()))
        .max_text(Some("7".into()));
    assert_eq!(s.ask::<AggregateRequest>(json!({"field": "n"})).unwrap(), want);
    s.refuses::<AggregateRequest>(json!({"field": "x"}), OVERFLOW, "sum");
}

#[test]
fn a_watcher_receives_every_change_or_an_error_if_the_changes_have_expired() {
    let s = holding(1, json!([{"id": "a"}]));
    let upsert = |s: &Sandbox| assert!(s.ask::<UpdateRequest>(json!({"record": {"id": "b"}, "upsert": true})).is_ok());
    s.meanwhile(upsert);
    s.meanwhile(upsert);
    s.meanwhile(|s| assert!(s.call(TruncateRequest::default()).is_ok()));
    let after = |after| s.items(WatchRequest { after, ..Default::default() });
    let heard: Vec<_> = after(0).unwrap().iter().map(|it| format!("{} {} {}", it.version, it.op, it.id)).collect();
    assert_eq!(heard, ["2 create b", "3 update b", "4 truncate "]);
    (0..head::CHANGES_KEPT.get()).for_each(|_| upsert(&s));
    assert!([3, i64::MAX].into_iter().all(|version| after(version).unwrap_err().is(&CHANGES_GONE)));
    s.meanwhile(|s| assert!(s.call(DropTableRequest::default()).is_ok()));
    assert!(after(4).unwrap().iter().map(|change| change.version).eq(5..5 + head::CHANGES_KEPT.get()));
}

#[test]
fn duplicate_and_nested_paths_are_removed_from_the_selected_fields() {
    let fields = ["a.b", "a", "ab", "a", "c.d", "c.d.e"].map(String::from).to_vec();
    assert_eq!(service_db::internals::record::field::outermost(fields), ["a", "ab", "c.d"]);
}

#[test]
fn each_contains_condition_counts_towards_the_work_limit_of_a_query_step() {
    let filling = "x".repeat(100_000);
    let s = holding(0, json!([{"s": filling}, {"s": filling}]));
    let part = s.call(inner::PinRequest::default()).unwrap().table;
    let query = ["s contains 'y'"; 64].join(" or ");
    let stepped = s.ask::<inner::BoundStepRequest>(json!({"step": {"part": part, "query": query}})).unwrap();
    assert_eq!((stepped.plan.examined, stepped.resume.0.is_empty()), (1, false));
}
