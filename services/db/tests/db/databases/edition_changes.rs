//! Raising and lowering the edition of a database that has records, and changing its schema under edition 2027.

use super::field_types::{ask, matching, time, under_2027};
use super::*;
use wire::error::reasons::UPGRADE_PENDING;

fn set_edition(sandbox: &Sandbox, edition: i32) -> Result<SetSchemaResponse> {
    set_schema(sandbox, json!({"edition": edition, "tables": describe(sandbox).tables}))
}

#[test]
fn the_edition_needs_format_7_and_stays_until_another_is_given() {
    let s = Sandbox::new(service());
    s.set_format(sdk::Format::V6);
    set_schema(&s, json!({"edition": 2026, "tables": {"t": {}, "u": {}}})).unwrap();
    refused(set_edition(&s, 2027), UPGRADE_PENDING, "2027");
    assert_eq!(describe(&s).edition, 0);
    s.set_format(sdk::Format::V7);
    refused(set_edition(&s, 2028), wire::edition::BAD_EDITION, "2028");
    assert!(set_edition(&s, 2027).unwrap().changed);
    assert!(!set_edition(&s, 0).unwrap().changed);
    s.ask::<SetRulesRequest>(json!({"table": "app/t", "read": "true"})).unwrap();
    s.ask::<DropTableRequest>(json!({"table": "app/u"})).unwrap();
    assert_eq!(describe(&s).edition, 2027);
    set_edition(&s, 2026).unwrap();
    assert_eq!(describe(&s).edition, 2026);
}

#[test]
fn a_unique_index_holds_while_another_edition_rebuilds_it() {
    let schema = json!({"properties": {"at": time(), "room": {"default": 1}}});
    let s = with_tables(json!({"t": {"schema": schema, "indexes": [{"fields": ["room", "at"], "unique": true}]}}));
    write(&s, (10..24).map(|hour| create("t", hour, json!({"at": format!("2030-01-01T{hour}:00:00Z")}))));
    for (edition, index) in [(2027, "room,instant(at)"), (2026, "room,at")] {
        assert!(!set_edition(&s, edition).unwrap().ready);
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
fn stored_values_that_the_edition_refuses_are_misfits() {
    let s = with_schema(json!({"strict": true, "tables": {"t": {"schema": {"properties": {"at": time()}}}}}));
    write(&s, [create("t", "a", json!({"at": "2030-03-01T12:00"})), create("t", "b", json!({"old": 1}))]);
    assert!(ask(&s, "at > '2030'").unwrap().warnings[0].contains("compared as text"));
    assert!(ask(&s, "user == null").unwrap().warnings[0].contains("declares no field user"));
    for (edition, count) in [(2027, 2), (2026, 0), (2027, 2)] {
        set_edition(&s, edition).unwrap();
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
    let s = with_tables(json!({"t": {"schema": {"properties": {"at": time()}}, "rules": {"read": "true"}}}));
    write(&s, [create("t", "a", json!({"at": "2030-01-01T01:00:00+01:00"}))]);
    s.meanwhile(|s| _ = set_edition(s, 2027).unwrap());
    let request = WatchV2Request::default().table("app/t".into()).query("at == '2030-01-01T00:00:00Z'".into());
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
    assert!(set_schema(&s, json!({"tables": tables})).unwrap().warnings[0].contains("default of archived"));
    assert_eq!(matching(&s, "archived == false"), "");
    set_edition(&s, 2027).unwrap();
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
    let s = under_2027(json!({"teams": {}, "tasks": {"references": {"team": "teams cascade"}}}));
    write(&s, [create("teams", "a", json!({"n": 1})), create("tasks", "b", json!({"team": "a"}))]);
    refused(set_schema(&s, json!({"tables": {"teams": {}}})), BAD_SCHEMA, "tables.tasks: cannot be left out");
    s.ask::<DropTableRequest>(json!({"table": "app/tasks"})).unwrap();
    set_schema(&s, json!({"tables": {"teams": {}}})).unwrap();
}

#[test]
fn a_unique_index_over_duplicates_admits_no_more_of_them() {
    let s = under_2027(json!({"t": {}}));
    write(&s, [("a", 1), ("b", 1), ("c", 2)].map(|(id, code)| create("t", id, json!({"code": code}))));
    set_schema(&s, json!({"tables": {"t": {"indexes": [{"fields": ["code"], "unique": true}]}}})).unwrap();
    settle(&s);
    assert!(!describe(&s).ready);
    refused(transact(&s, None, &[create("t", "d", json!({"code": 2}))]), NOT_UNIQUE, "record d has the same code");
    write(&s, [update("t", "a", json!({"note": 1})), update("t", "b", json!({"code": 3}))]);
    write(&s, (0..30).map(|id| create("t", id, json!({"note": id}))));
    refused(transact(&s, None, &[create("t", "d", json!({"code": 4}))]), NOT_UNIQUE, "takes no new values");
    set_edition(&s, 0).unwrap();
    settle(&s);
    write(&s, [create("t", "d", json!({"code": 4}))]);
}

#[test]
fn the_failed_indexes_of_a_transaction_share_one_limit() {
    let s = under_2027(json!({"t": {}, "u": {}}));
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
    let s = with_tables(tables(time()));
    write(&s, (10..13).map(|hour| create("t", hour, json!({"at": format!("2030-01-01T{hour}:00:00Z")}))));
    let page = |order: &str, cursor: &str| {
        s.ask::<ReadV3Request>(json!({"table": "app/t", "orderBy": order, "limit": 1, "cursor": cursor}))
    };
    for (edition, at) in [(2027, time()), (2027, json!({"type": "string"})), (2026, time())] {
        let cursors = ["", "at", "at desc"].map(|order| (order, page(order, "").unwrap().cursor));
        for (order, cursor) in &cursors {
            assert_eq!(page(order, cursor).unwrap().records[0].0["id"], "11");
        }
        set_schema(&s, json!({"edition": edition, "tables": tables(at)})).unwrap();
        assert_eq!(page("", &cursors[0].1).unwrap().records[0].0["id"], "11");
        for (order, cursor) in &cursors[1..] {
            refused(page(order, cursor), BAD_CURSOR, "start again");
        }
    }
}

#[test]
fn adoption_keeps_a_ban_with_an_invalid_time_and_names_the_rules_that_it_affects() {
    let bans = json!({"schema": {"properties": {"since": time()}}, "references": {"post": "t"}});
    let rules = json!({"read": "shown == true and not id in $banned"});
    let posts = json!({"schema": {"properties": {"shown": {"default": true}}}, "rules": rules});
    let lookups = json!({"banned": "bans.post where since != null"});
    let mut schema = json!({"lookups": lookups, "tables": {"t": posts, "bans": bans}});
    let s = with_schema(schema.clone());
    write(&s, ["a", "b"].map(|id| create("t", id, json!({"shown": true}))));
    write(&s, [create("bans", "x", json!({"post": "a", "since": "2030-03-01T12:00"}))]);
    schema["edition"] = 2027.into();
    let warnings = set_schema(&s, schema).unwrap().warnings.concat();
    assert!(warnings.contains("It tests t.shown") && warnings.contains("It tests bans.since"), "{warnings}");
    assert_eq!(visible(&s, Some("ann"), "t"), "b");
    assert_eq!(matching(&s, "count(bans.post, since != null) == 0"), "b");
}
