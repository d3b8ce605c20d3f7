//! Tests of constraints that are checked at the commit, and of partial unique indexes.

use super::*;

pub(super) fn open() -> Value {
    json!({"read": "true", "create": "true", "update": "true", "delete": "true"})
}

fn seat(id: &str, n: i32) -> Value {
    json!({"op": "upsert", "table": "seats", "id": id, "record": {"n": n}})
}

fn seats() -> Value {
    json!({"rules": open(), "indexes": [{"fields": ["n"], "unique": true}]})
}

#[test]
fn a_batch_swaps_unique_values_in_both_kinds_of_table() {
    let s = with_tables(json!({"seats": seats()}));
    s.ask::<CreateIndexRequest>(json!({"table": "seats", "field": "n", "unique": true})).unwrap();
    for (table, user) in [("seats", None), ("app/seats", None), ("app/seats", Some("ann"))] {
        let seat = |id, n| json!({"op": "upsert", "id": id, "record": {"n": n}});
        let batch =
            |a, b| call::<BatchRequest>(&s, user, json!({"table": table, "writes": [seat("a", a), seat("b", b)]}));
        batch(1, 2).unwrap();
        batch(2, 1).unwrap();
        refused(batch(1, 1), NOT_UNIQUE, "writes[0]: record a");
        refused(batch(3, 3), NOT_UNIQUE, "writes[1]: record b");
        let found = s.ask::<ReadRequest>(json!({"table": table, "query": "n == 1"})).unwrap().records;
        assert_eq!(json!(found), json!([{"id": "b", "n": 1}]));
    }
}

#[test]
fn a_duplicate_is_the_error_of_the_write_that_was_not_repaired() {
    let s = with_tables(json!({"seats": seats()}));
    write(&s, [seat("x", 1)]);
    let writes = [seat("a", 1), seat("x", 2), seat("b", 1), seat("c", 3)];
    let request = json!({"transaction": {"database": "app", "writes": writes}});
    let error = s.ask::<inner::ApplyRequest>(request).unwrap_err();
    assert!(error.is(&NOT_UNIQUE));
    let at = error.failed_at.unwrap();
    assert_eq!((at.write, &*at.fields[0].field, &*at.fields[0].keyword), (Some(2), "n", "unique"));
    assert_eq!(visible(&s, None, "seats"), "x");
}

#[test]
fn records_that_require_each_other_are_created_and_deleted_together() {
    let table = |to: &str| json!({"rules": open(), "schema": {"required": ["other"]}, "references": {"other": to}});
    let s = with_tables(json!({"stores": table("staff"), "staff": table("stores")}));
    let new = |table: &str, id: &str| create(table, id, json!({"other": "1"}));
    for user in [None, Some("ann")] {
        refused(transact(&s, user, &[new("stores", "1"), new("staff", "2")]), MISSING_REFERENCE, "writes[0]: other");
        transact(&s, user, &[new("stores", "1"), new("staff", "1")]).unwrap();
        for second in [new("stores", "1"), new("stores", "2")] {
            refused(transact(&s, user, &[delete("stores", "1"), second]), STILL_REFERENCED, "writes[0]: staff.other");
        }
        transact(&s, user, &[delete("stores", "1"), delete("staff", "1")]).unwrap();
    }
}

#[test]
fn an_end_user_cannot_leave_a_duplicate_where_a_lookup_or_a_rule_reads() {
    let tickets = json!({"references": {"seat": "seats"}, "rules": {"create": "seat.n == 1"}});
    for schema in [
        json!({"tables": {"seats": seats()}, "lookups": {"mine": "seats.id where owner == $user"}}),
        json!({"tables": {"seats": seats(), "tickets": tickets}}),
    ] {
        let s = with_schema(schema);
        write(&s, [seat("a", 1), seat("b", 2)]);
        refused(transact(&s, Some("ann"), &[seat("a", 2), seat("b", 1)]), NOT_UNIQUE, "writes[0]");
        write(&s, [seat("a", 2), seat("b", 1)]);
    }
}

#[test]
fn the_rules_of_a_record_never_see_its_own_violation() {
    let mut table = seats();
    table["rules"] = json!({"read": "n == 1", "create": "true", "update": "true", "delete": "n == 1"});
    let s = with_tables(json!({"seats": table, "notes": {"references": {"seat": "seats"}, "rules": open()}}));
    write(&s, [seat("a", 1), seat("b", 2), create("notes", "1", json!({"seat": "b"}))]);
    let writes = [delete("notes", "1"), seat("b", 1), delete("seats", "b")];
    refused(transact(&s, Some("ann"), &writes), NOT_UNIQUE, "writes[1]");
    let test = json!({"op": "delete", "table": "notes", "id": "1", "where": "seat.n == 5"});
    let request = json!({"database": "app", "writes": [seat("b", 1), test]});
    refused(call::<TransactRequest>(&s, Some("ann"), request), NOT_UNIQUE, "writes[0]");

    let notes = json!({"references": {"seat": "seats"}, "rules": {"create": "seat.n == null"}});
    let s = with_tables(json!({"seats": seats(), "notes": notes}));
    let writes = [create("notes", "1", json!({"seat": "c"})), seat("c", 3)];
    refused(transact(&s, Some("ann"), &writes), MISSING_REFERENCE, "writes[0]");
}

#[test]
fn an_end_user_cannot_repair_a_duplicate_by_a_cascade_to_it() {
    let mut table = seats();
    table["references"] = json!({"order": "orders cascade"});
    let s = with_tables(json!({"seats": table, "orders": {"rules": open()}}));
    write(&s, [seat("a", 1), create("orders", "1", json!({"n": 1}))]);
    let writes = [create("seats", "b", json!({"n": 1, "order": "1"})), delete("orders", "1")];
    refused(transact(&s, Some("ann"), &writes), NOT_UNIQUE, "writes[0]: record b");
    write(&s, writes);
    transact(&s, Some("ann"), &[seat("b", 1), delete("seats", "a")]).unwrap();
}

fn partial(condition: &str) -> Value {
    json!({"indexes": [{"fields": ["e"], "unique": true, "where": condition}]})
}

#[test]
fn a_partial_index_holds_exactly_for_the_records_that_a_rule_would_admit() {
    let values = json!([null, 0, 1, 1.5, "1", "A where b", true, [1], [], {"w": 1}, [{"w": 1}]]);
    let conditions = "v == null; v != null; v == 1; v != 1; v == '1'; v > 0 and not v >= 1.5; v in [0, true, null]; \
        v not in [0, 1]; lower(v) == 'a WHERE b' or `v`.w <= 1; length(v) == 0; v.w == null";
    for condition in conditions.split("; ") {
        let mut table = partial(condition);
        table["rules"] = json!({"read": condition});
        let (s, mut covered) = (with_tables(json!({"t": table})), 0);
        for (e, v) in values.as_array().unwrap().iter().enumerate() {
            let new = || transact(&s, None, &[create("t", "", json!({"e": e, "v": v, "text": "x".repeat(300)}))]);
            let request = json!({"table": "app/t", "query": format!("e == {e}")});
            let count = |user| call::<CountRequest>(&s, user, request.clone()).unwrap().count;
            new().unwrap();
            let admitted = count(Some("ann"));
            assert_eq!(new().is_err_and(|error| error.is(&NOT_UNIQUE)), admitted == 1, "{condition} for {v}");
            assert_eq!(count(None), 2 - admitted, "{condition} for {v}");
            covered += admitted;
        }
        assert!(covered > 0, "{condition}");
        assert_eq!(s.ask::<ExplainRequest>(json!({"table": "app/t", "query": "e == 1"})).unwrap().index, "e");
    }
}

#[test]
fn a_partial_index_is_built_follows_a_rename_and_holds_until_it_is_replaced() {
    let s = with_tables(json!({"t": {}}));
    let set = |table: Value| set_schema(&s, json!({"tables": {"t": table}}));
    write(&s, (0..12).map(|n| create("t", n, json!({"e": 1, "gone": n}))));
    set(partial("gone == 0")).unwrap();
    settle(&s);
    let revive = || transact(&s, None, &[update("t", "5", json!({"gone": 0}))]);
    refused(revive(), NOT_UNIQUE, "e where gone == 0");
    write(&s, [create("t", "new", json!({"e": 1}))]);
    let mut filled = partial("gone == 0");
    filled["backfill"] = json!({"gone": 0});
    refused(set(filled), BAD_SCHEMA, "could break the unique index");
    for (condition, is_ready) in [("gone == 0", true), ("ended < 2", false), ("ended == 0", true)] {
        let mut table = partial(condition);
        table["renamed"] = json!({"gone": "ended"});
        set(table).unwrap();
        refused(revive(), NOT_UNIQUE, "e where ended == 0");
        settle(&s);
        assert_eq!(describe(&s).ready, is_ready, "{condition}");
    }
    write(&s, [update("t", "0", json!({"ended": 1}))]);
    revive().unwrap();
    s.ask::<DropIndexRequest>(json!({"table": "app/t", "field": "e where ended == 0"})).unwrap();
    write(&s, [update("t", "0", json!({"ended": 0}))]);
}

#[test]
fn a_partial_index_compares_declared_times_as_instants() {
    let mut table = partial("at >= '2030-01-01T00:00:00Z'");
    table["schema"] = json!({"properties": {"e": {}, "at": {"type": "string", "format": "date-time"}}});
    let s = with_schema(json!({"tables": {"t": table}}));
    let twice = |at: &str| transact(&s, None, &vec![create("t", "", json!({"e": 1, "at": at})); 2]);
    twice("2030-01-01T00:30:00+01:00").unwrap();
    refused(twice("2029-12-31T23:30:00-01:00"), NOT_UNIQUE, "");
}

#[test]
fn a_condition_that_an_index_cannot_keep_is_refused() {
    let s = Sandbox::new(service());
    let set = |mut table: Value| {
        table["references"] = json!({"up": "t unset", "root": "t"});
        table["schema"] = json!({"properties": {"e": {"type": "integer"}, "state": {"enum": ["on", "off"]}}});
        set_schema(&s, json!({"tables": {"t": table}}))
    };
    for condition in ["", "e == '1'", "e > $now", "e == $user", "e == root", "e in [1", "up == null", "root.e == 1"] {
        refused(set(partial(condition)), BAD_SCHEMA, "the `where` of the index e");
    }
    refused(set(partial("stat == 'on'")), BAD_SCHEMA, "stat");
    refused(set(partial("state == 'On'")), BAD_SCHEMA, "On");
    refused(set(json!({"indexes": [{"fields": ["e"], "where": "e > 0"}]})), BAD_SCHEMA, "needs unique");
}

#[test]
fn a_reference_cannot_become_unset_while_a_replaced_index_tests_it() {
    let s = Sandbox::new(service());
    let set = |condition: &str, reference: &str| {
        let mut table = partial(condition);
        table["references"] = json!({"up": reference});
        set_schema(&s, json!({"tables": {"t": table}}))
    };
    set("up == null", "t").unwrap();
    write(&s, [create("t", "a", json!({"e": 1}))]);
    refused(set("e > 0", "t unset"), BAD_SCHEMA, "still tests up");
    set("e > 0", "t").unwrap();
    settle(&s);
    set("e > 0", "t unset").unwrap();
}
