//! Changing the types and defaults of a database that has records, and using schemas that were never reviewed.

use super::field_types::{matching, time};
use super::*;

fn text() -> Value {
    json!({"type": ["string", "null"]})
}

fn set_table(sandbox: &Sandbox, table: Value) -> Result<SetSchemaResponse> {
    set_schema(sandbox, json!({"tables": {"t": table}}))
}

/// Replaces the stored definition of `t`. The schema has keys that only format 7 stored.
fn store_table(sandbox: &Sandbox, table: Value) {
    let source = json!({"lookups": {}, "tables": {"t": table}, "left_out": [], "strict": true, "edition": 2027});
    stored::replace_schema(sandbox, source);
}

#[test]
fn a_stored_schema_works_although_a_review_would_refuse_it() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "a", json!({"level": "high", "made": "yesterday"}))]);
    let index = json!({"fields": ["code"], "unique": true, "where": "n == '1'"});
    let schema = json!({"properties": {"n": {"type": "integer", "maxlength": 1}}, "additionalProperties": true});
    let table = json!({"schema": schema, "fields": {"made": "created_at"}, "indexes": [index]});
    refused(set_table(&s, table.clone()), BAD_SCHEMA, "remove the quotes");
    store_table(&s, table);
    write(&s, [update("t", "a", json!({"n": 1}))]);
    assert_eq!(records(&s, None, "t"), [json!({"id": "a", "level": "high", "made": "yesterday", "n": 1})]);
    assert_eq!(s.ask::<ValidateRecordsRequest>(json!({"table": "app/t"})).unwrap().misfits.len(), 1);
    let import =
        json!({"database": "app", "writes": [update("t", "a", json!({"made": "today"}))], "keep_stamps": true});
    refused(s.ask::<TransactRequest>(import), INVALID_RECORD, "made: must be a time");
}

#[test]
fn a_stored_default_reaches_older_records_only_through_a_backfill() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "a", json!({}))]);
    let schema = json!({"properties": {"vis": {"default": "public"}}, "additionalProperties": true});
    let mut table = json!({"schema": schema, "rules": {"read": "vis == 'public'"}});
    store_table(&s, table.clone());
    table["indexes"] = json!([{"fields": ["vis"]}]);
    assert_eq!(set_table(&s, table.clone()).unwrap().warnings, [""; 0]);
    settle(&s);
    write(&s, [update("t", "a", json!({"n": 1})), create("t", "b", json!({}))]);
    assert_eq!(visible(&s, Some("ann"), "t"), "b");
    table["backfill"] = json!({"vis": "public"});
    assert!(set_table(&s, table).unwrap().warnings.concat().contains("It tests t.vis"));
    assert_eq!(visible(&s, Some("ann"), "t"), "ab");
}

#[test]
fn every_change_of_a_tested_type_or_default_names_the_rule() {
    let table = |field: &Value| {
        let properties = json!({"a": field, "other": field});
        json!({"schema": {"properties": properties}, "rules": {"read": "exists(a)", "create": "true"}})
    };
    let nested = |field: Value| json!({"type": "object", "properties": {"at": field}});
    for (old, new, words) in [
        (text(), time(), "whose type changes"),
        (time(), text(), "whose type changes"),
        (json!({}), json!({"type": "integer"}), "whose type changes"),
        (nested(text()), nested(time()), "whose type changes"),
        (json!({}), json!({"default": 1}), "whose new default"),
        (json!({"default": 1}), json!({"default": 2}), "whose default changes"),
    ] {
        let s = with_tables(json!({"t": table(&old)}));
        write(&s, [create("t", "a", json!({}))]);
        let warnings = set_table(&s, table(&new)).unwrap().warnings;
        let expected = format!("tables.t.rules.read: may match other records than before. It tests t.a, {words}");
        assert!(warnings.len() == 1 && warnings[0].starts_with(&expected), "{old} {new}: {warnings:?}");
        assert_eq!(set_table(&s, table(&new)).unwrap().warnings, [""; 0]);
    }
}

#[test]
fn a_unique_index_holds_while_another_type_rebuilds_it() {
    let table = |at: Value| {
        let schema = json!({"properties": {"at": at, "room": {"default": 1}}});
        json!({"schema": schema, "indexes": [{"fields": ["room", "at"], "unique": true}]})
    };
    let s = with_tables(json!({"t": table(text())}));
    write(&s, (10..24).map(|hour| create("t", hour, json!({"at": format!("2030-01-01T{hour}:00:00Z")}))));
    for (at, index) in [(time(), "room,instant(at)"), (text(), "room,at")] {
        assert!(!set_table(&s, table(at)).unwrap().ready);
        for _ in 0..10 {
            refused(transact(&s, None, &[create("t", "x", json!({"at": "2030-01-01T23:00:00Z"}))]), NOT_UNIQUE, "at");
            s.advance(index::BUILD_PAUSE);
        }
        let described = describe(&s);
        assert!(described.ready);
        assert_eq!(Vec::from_iter(described.states[0].indexes.iter().map(|it| &*it.field)), [index]);
    }
}

#[test]
fn stored_values_that_the_types_refuse_are_misfits() {
    let open = json!({"schema": {"properties": {"at": text()}, "additionalProperties": true}});
    let typed = json!({"schema": {"properties": {"at": time()}}});
    let s = with_tables(json!({"t": open}));
    write(&s, [create("t", "a", json!({"at": "2030-03-01T12:00"})), create("t", "b", json!({"old": 1}))]);
    for (table, count) in [(&typed, 2), (&open, 0), (&typed, 2)] {
        set_table(&s, table.clone()).unwrap();
        settle(&s);
        assert_eq!(describe(&s).states[0].misfit_count, count);
    }
    assert_eq!(matching(&s, "at == null"), "b");
    refused(transact(&s, None, &[update("t", "b", json!({"old": 2}))]), INVALID_RECORD, "old: ");
    write(&s, [update("t", "b", json!({"old": 1, "at": null})), update("t", "a", json!({"at": null}))]);
    write(&s, [json!({"op": "update", "table": "t", "id": "b", "unset": ["old"]})]);
    assert_eq!(s.ask::<ValidateRecordsRequest>(json!({"table": "app/t"})).unwrap().misfits, []);
}

#[test]
fn a_watcher_starts_again_when_its_times_become_instants() {
    let table = |at: Value| json!({"schema": {"properties": {"at": at}}, "rules": {"read": "true"}});
    let s = with_tables(json!({"t": table(text())}));
    write(&s, [create("t", "a", json!({"at": "2030-01-01T01:00:00+01:00"}))]);
    s.meanwhile(move |s| _ = set_table(s, table(time())).unwrap());
    let request = WatchRequest::default().table("app/t".into()).query("at == '2030-01-01T00:00:00Z'".into());
    let items = s.items_as_user(&person("ann"), request.existing(true)).unwrap();
    assert!(items.iter().any(|item| item.id == "a"), "{items:?}");
}

#[test]
fn defaults_reach_stored_records_at_any_depth() {
    let indexes = json!([{"fields": ["look.theme"]}, {"fields": ["look.code"], "unique": true}]);
    let s = with_tables(json!({"t": {"indexes": indexes}}));
    write(&s, [create("t", "a", json!({"look": {"code": 1}})), create("t", "b", json!({"archived": true}))]);
    let look = json!({"properties": {"theme": {"default": "dark"}, "code": {}}});
    let properties = json!({"archived": {"type": "boolean", "default": false}, "look": look});
    let mut tables = json!({"t": {"schema": {"properties": properties}, "indexes": indexes}});
    set_schema(&s, json!({"tables": tables})).unwrap();
    for _ in 0..2 {
        assert_eq!(matching(&s, "archived == false and look.theme == 'dark'"), "a");
        assert_eq!(records(&s, None, "t")[1], json!({"id": "b", "archived": true}));
        settle(&s);
    }
    write(&s, [create("t", "c", json!({"look": {}})), update("t", "b", json!({"look": {"code": 2}}))]);
    assert_eq!(matching(&s, "look.theme == 'dark'"), "abc", "an object that an update sets gets its defaults too");
    tables["t"]["schema"]["properties"]["look"]["properties"]["code"] = json!({"default": 1});
    refused(set_schema(&s, json!({"tables": tables})), BAD_SCHEMA, "could break the unique index look.code");
}

#[test]
fn a_table_that_deletions_must_reach_cannot_be_left_out() {
    let s = with_tables(json!({"teams": {}, "tasks": {"references": {"team": "teams cascade"}}}));
    write(&s, [create("teams", "a", json!({"n": 1})), create("tasks", "b", json!({"team": "a"}))]);
    refused(set_schema(&s, json!({"tables": {"teams": {}}})), BAD_SCHEMA, "tables.tasks: cannot be left out");
    s.ask::<DropTableRequest>(json!({"table": "app/tasks"})).unwrap();
    set_schema(&s, json!({"tables": {"teams": {}}})).unwrap();
}

#[test]
fn a_unique_index_over_duplicates_admits_no_more_of_them() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [("a", 1), ("b", 1), ("c", 2)].map(|(id, code)| create("t", id, json!({"code": code}))));
    set_schema(&s, json!({"tables": {"t": {"indexes": [{"fields": ["code"], "unique": true}]}}})).unwrap();
    settle(&s);
    assert!(!describe(&s).ready);
    refused(transact(&s, None, &[create("t", "d", json!({"code": 2}))]), NOT_UNIQUE, "record d has the same code");
    write(&s, [update("t", "a", json!({"note": 1})), update("t", "b", json!({"code": 3}))]);
    write(&s, (0..30).map(|id| create("t", id, json!({"note": id}))));
    refused(transact(&s, None, &[create("t", "d", json!({"code": 4}))]), NOT_UNIQUE, "takes no new values");
    set_schema(&s, json!({"tables": describe(&s).tables})).unwrap();
    settle(&s);
    write(&s, [create("t", "d", json!({"code": 4}))]);
}

#[test]
fn the_failed_indexes_of_a_transaction_share_one_limit() {
    let s = with_tables(json!({"t": {}, "u": {}}));
    for table in ["t", "u"] {
        write(&s, (0..20).map(|id| create(table, id, json!({"code": 1}))));
    }
    let table = json!({"indexes": [{"fields": ["code"], "unique": true}]});
    set_schema(&s, json!({"tables": {"t": table, "u": table}})).unwrap();
    settle(&s);
    let writes = ["t", "u"].map(|table| create(table, "x", json!({"code": 2})));
    refused(transact(&s, None, &writes), NOT_UNIQUE, "takes no new values");
    for one in writes {
        write(&s, [one]);
    }
}

#[test]
fn a_cursor_is_refused_once_its_order_means_something_else() {
    let tables = |at: Value| json!({"t": {"schema": {"properties": {"at": at}}}});
    let s = with_tables(tables(text()));
    write(&s, (10..13).map(|hour| create("t", hour, json!({"at": format!("2030-01-01T{hour}:00:00Z")}))));
    let page = |order: &str, cursor: &str| {
        s.ask::<ReadRequest>(json!({"table": "app/t", "orderBy": order, "limit": 1, "cursor": cursor}))
    };
    for at in [time(), text()] {
        let cursors = ["", "at", "at desc"].map(|order| (order, page(order, "").unwrap().cursor));
        for (order, cursor) in &cursors {
            assert_eq!(page(order, cursor).unwrap().records[0].0["id"], "11");
        }
        set_schema(&s, json!({"tables": tables(at)})).unwrap();
        assert_eq!(page("", &cursors[0].1).unwrap().records[0].0["id"], "11");
        for (order, cursor) in &cursors[1..] {
            refused(page(order, cursor), BAD_CURSOR, "start again");
        }
    }
}

#[test]
fn a_new_type_keeps_a_ban_with_an_invalid_time_and_names_the_rules_that_it_affects() {
    let bans = json!({"schema": {"properties": {"since": text()}}, "references": {"post": "t"}});
    let rules = json!({"read": "shown == true and not id in $banned"});
    let posts = json!({"schema": {"properties": {"shown": {}}}, "rules": rules});
    let lookups = json!({"banned": "bans.post where since != null"});
    let mut schema = json!({"lookups": lookups, "tables": {"t": posts, "bans": bans}});
    let s = with_schema(schema.clone());
    write(&s, ["a", "b"].map(|id| create("t", id, json!({"shown": true}))));
    write(&s, [create("bans", "x", json!({"post": "a", "since": "2030-03-01T12:00"}))]);
    schema["tables"]["bans"]["schema"]["properties"]["since"] = time();
    schema["tables"]["t"]["schema"]["properties"]["shown"]["default"] = true.into();
    let warnings = set_schema(&s, schema).unwrap().warnings.concat();
    assert!(warnings.contains("It tests t.shown") && warnings.contains("It tests bans.since"), "{warnings}");
    assert_eq!(visible(&s, Some("ann"), "t"), "b");
    assert_eq!(matching(&s, "count(bans.post, since != null) == 0"), "b");
}
