//! Tests of `where`, `on` and `returning`, and of who supplies stamped times.

use super::commits::open;
use super::*;
use std::time::Duration;

/// Returns a database whose tags anybody may write, and only their creators may read.
fn tags() -> Sandbox {
    let mut rules = open();
    rules["read"] = "owner == $user".into();
    let tags = json!({
        "schema": {"properties": {"name": {"type": "string"}, "uses": {"type": "integer", "default": 0}}},
        "fields": {"owner": "creator", "made": "created_at", "saved": "updated_at"},
        "indexes": [{"fields": ["lower(name)"], "unique": true}, {"fields": ["owner", "name"], "unique": true}],
        "rules": rules,
    });
    let notes = json!({"references": {"tag": "tags cascade"}, "rules": open()});
    let s = with_schema(json!({"tables": {"tags": tags, "notes": notes, "closed": {}}}));
    transact(&s, Some("ann"), &[create("tags", "first", json!({"name": "Jam"}))]).unwrap();
    s
}

fn change(s: &Sandbox, user: Option<&str>, mut request: Value) -> Result<UpdateResponse> {
    request["table"] = "app/tags".into();
    call::<UpdateRequest>(s, user, request)
}

#[test]
fn a_write_happens_only_if_its_record_matches() {
    let s = tags();
    let count = json!({"id": "first", "increment": {"uses": 1}, "where": "uses < $max", "params": {"max": 1}});
    change(&s, Some("ann"), count.clone()).unwrap();
    refused(change(&s, Some("ann"), count), CONDITION_FAILED, "");
    let remove = |user, condition: &str| {
        call::<DeleteRequest>(&s, user, json!({"table": "app/tags", "id": "first", "where": condition}))
    };
    assert_eq!(remove(Some("bob"), "uses == 0").unwrap_err(), remove(Some("bob"), "uses == 1").unwrap_err());
    refused(remove(None, "uses == 0"), CONDITION_FAILED, "does not match");
    refused(remove(None, "used == null"), BAD_QUERY, "where: ");
    refused(remove(None, " "), BAD_QUERY, "where: ");
    remove(Some("ann"), "uses == 1 and owner == $user").unwrap();
    refused(remove(None, "uses == 1"), CONDITION_FAILED, "does not exist");
}

#[test]
fn a_condition_sees_related_records_under_their_read_rules() {
    let s = tags();
    write(&s, [create("notes", "1", json!({"tag": "first"}))]);
    let request = json!({"table": "app/notes", "id": "1", "where": "tag.name == 'Jam'"});
    refused(call::<DeleteRequest>(&s, Some("bob"), request.clone()), CONDITION_FAILED, "");
    call::<DeleteRequest>(&s, Some("ann"), request).unwrap();
}

#[test]
fn an_upsert_finds_its_record_by_a_unique_index_unless_it_is_hidden() {
    let s = tags();
    let upsert = |user, on: &[&str], record: Value| {
        change(&s, user, json!({"upsert": true, "on": on, "record": record, "increment": {"uses": 1}}))
    };
    for on in [&["lower(name)"][..], &["name", "owner"]] {
        assert_eq!(upsert(Some("ann"), on, json!({"id": "unused", "name": "JAM"})).unwrap().id.unwrap(), "first");
    }
    let hidden = upsert(Some("bob"), &["lower(name)"], json!({"name": "jam"})).unwrap_err();
    assert!(hidden.is(&NOT_UNIQUE) && !hidden.detail.contains("first"), "{hidden:?}");
    upsert(Some("bob"), &["lower(name)"], json!({"name": "fig"})).unwrap();
    assert_eq!(Vec::from_iter(records(&s, None, "tags").iter().map(|tag| tag["uses"].clone())), [2, 1]);
    refused(upsert(None, &["lower(name)"], json!({"id": "first", "name": "new"})), ALREADY_EXISTS, "");
    refused(upsert(None, &["name"], json!({"name": "fig"})), BAD_PATH, "no unique index");
    refused(upsert(None, &["lower(name)"], json!({})), BAD_RECORD, "on: ");
    let [closed, missing] = ["app/closed", "app/missing"].map(|table| {
        let request = json!({"table": table, "upsert": true, "on": ["n"], "record": {"n": 1}});
        call::<UpdateRequest>(&s, Some("bob"), request).unwrap_err()
    });
    assert_eq!(closed, missing);
}

#[test]
fn a_reply_has_the_stored_record_if_the_caller_may_read_it() {
    let s = tags();
    let request = json!({"table": "app/tags", "record": {"name": "fig"}, "returning": true});
    let created = call::<CreateRequest>(&s, Some("bob"), request).unwrap();
    assert_eq!(records(&s, Some("bob"), "tags"), [json!(created.record)]);
    let before = records(&s, Some("ann"), "tags");
    let request = json!({"table": "app/tags", "id": "first", "record": {"uses": 7}, "returning": true});
    refused(change(&s, Some("bob"), request.clone()), NOT_ALLOWED, "");
    refused(call::<DeleteRequest>(&s, Some("bob"), request.clone()), NOT_ALLOWED, "");
    assert_eq!([json!(call::<DeleteRequest>(&s, Some("ann"), request).unwrap().record)], before[..]);

    let writes = vec![create("notes", "", json!({"text": "x".repeat(200_000)})); 3];
    let request = json!({"database": "app", "writes": writes, "returning": true});
    refused(s.ask::<TransactRequest>(request), TRANSACTION_TOO_LARGE, "returning");
    assert_eq!(visible(&s, None, "notes"), "");
}

#[test]
fn only_imports_supply_stamps() {
    let s = tags();
    let copy = records(&s, None, "tags").remove(0);
    for _ in 0..2 {
        s.advance(Duration::from_secs(1));
        write(&s, [update("tags", "first", copy.clone())]);
    }
    assert_ne!(records(&s, None, "tags")[0]["saved"], copy["saved"]);
    let (s, past) = (tags(), json!({"made": "2001-01-01T00:00:00Z", "saved": "2002-01-01T00:00:00Z"}));
    for write in [create("tags", "second", past.clone()), update("tags", "first", past.clone())] {
        let request = json!({"database": "app", "writes": [write], "keep_stamps": true, "returning": true});
        refused(transact(&s, None, &[write]), PROTECTED_FIELD, "keep_stamps");
        refused(call::<TransactRequest>(&s, Some("ann"), request.clone()), PROTECTED_FIELD, "made");
        let stored = json!(s.ask::<TransactRequest>(request).unwrap().records);
        assert_eq!((&stored[0]["made"], &stored[0]["saved"]), (&past["made"], &past["saved"]));
    }
}
