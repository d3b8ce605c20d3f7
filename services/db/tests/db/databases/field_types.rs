//! What the declared types of fields mean.

use super::*;

pub fn time() -> Value {
    json!({"type": ["string", "null"], "format": "date-time"})
}

/// Returns the concatenated ids of the records of `t` that match.
pub fn matching(sandbox: &Sandbox, query: &str) -> String {
    ids(sandbox, json!({"table": "app/t", "query": query}))
}

pub fn ask(sandbox: &Sandbox, query: &str) -> Result<ReadResponse> {
    sandbox.ask::<ReadRequest>(json!({"table": "app/t", "query": query}))
}

fn index_of(sandbox: &Sandbox, query: &str, order: &str) -> String {
    sandbox.ask::<ExplainRequest>(json!({"table": "app/t", "query": query, "orderBy": order})).unwrap().index
}

#[test]
fn times_are_validated_compared_and_indexed_as_instants() {
    let slots = json!({"type": "array", "items": {"properties": {"start": {"$ref": "#/$defs/time"}}}});
    let properties = json!({"at": time(), "day": {"type": "string", "format": "date"}, "slots": slots});
    let schema = json!({"$defs": {"time": time()}, "properties": properties});
    let indexes = json!([{"fields": ["at"], "unique": true}]);
    let s = with_tables(json!({"t": {"schema": schema, "fields": {"made": "created_at"}, "indexes": indexes}}));
    write(&s, [create("t", "a", json!({"at": "2030-03-01T12:00:00+02:00", "day": "2030-03-01"}))]);
    write(&s, [create("t", "b", json!({"at": "2030-03-01T11:00:00.000001Z"}))]);
    write(&s, [create("t", "c", json!({"at": null, "slots": [{"start": "2030-03-01 09:00:00+00"}]}))]);
    for (query, expected) in [
        ("at == '2030-03-01T10:00:00Z'", "a"),
        ("at > '2030-03-01 11:00:00+00'", "b"),
        ("at == null", "c"),
        ("day >= '2030-03-01T00:00:00.000Z'", "a"),
        ("day startswith '2030-03' and day < at", "a"),
        ("any(slots, start == '2030-03-01T10:00:00+01:00')", "c"),
    ] {
        assert_eq!(matching(&s, query), expected, "{query}");
    }
    for query in ["at > $now - 7d", "at == null", "at != null", "at < '2031-01-01'"] {
        assert_eq!(index_of(&s, query, "made"), "instant(at)", "{query}");
    }
    for query in ["at > 5", "made > '2030-03-01T12:00'", "at startswith '2030'"] {
        refused(ask(&s, query), BAD_QUERY, "a time");
    }
    let totals = s.ask::<AggregateRequest>(json!({"table": "app/t", "field": "at"})).unwrap();
    assert_eq!(totals.min_text.unwrap(), "2030-03-01T10:00:00.000Z");
    assert_eq!(totals.max_text.unwrap(), "2030-03-01T11:00:00.000001Z");

    let add = |record| transact(&s, None, &[create("t", "x", record)]);
    refused(add(json!({"at": "2030-03-01T10:00:00.000Z"})), NOT_UNIQUE, "instant(at)");
    refused(add(json!({"at": "2030-03-01T12:00"})), INVALID_RECORD, "at: must be a time");
    refused(add(json!({"at": "2030-03-01"})), INVALID_RECORD, "at: must be a time");
    refused(add(json!({"day": "2030-02-30"})), INVALID_RECORD, "day: must be a date");
    refused(add(json!({"slots": [{"start": "soon"}]})), INVALID_RECORD, "slots.0.start: must be a time");
    s.ask::<DropIndexRequest>(json!({"table": "app/t", "field": "at"})).unwrap();
    assert!(describe(&s).states[0].indexes.is_empty());
}

#[test]
fn integer_ids_and_references_compare_as_numbers() {
    let properties = json!({"id": {"type": "integer", "minimum": 1}, "up": {"type": "integer", "default": 9}});
    let s = with_tables(json!({"t": {"schema": {"properties": properties}, "references": {"up": "t cascade"}}}));
    write(&s, [create("t", 9, json!({})), create("t", "", json!({"id": 10, "up": "9"}))]);
    write(&s, [create("t", 100, json!({"up": 10}))]);
    assert_eq!(records(&s, None, "t")[2], json!({"id": "100", "up": "10"}));
    for (query, expected) in [("id > 9", "10100"), ("up == 10", "100"), ("up >= '10'", "100"), ("up < id", "10100")] {
        assert_eq!(matching(&s, query), expected, "{query}");
    }
    assert_eq!(ids(&s, json!({"table": "app/t", "orderBy": "id desc", "limit": 1})), "100109");
    assert_eq!(index_of(&s, "", "id"), "integer(id)");
    let totals = s.ask::<AggregateRequest>(json!({"table": "app/t", "field": "id", "group_by": ["up"]})).unwrap();
    let groups = totals.groups.iter().map(|group| json!([group.key.0["up"], group.max]));
    assert_eq!(Value::from_iter(groups), json!([["9", 10.0], ["10", 100.0]]));
    for id in ["x", "007", "0"] {
        refused(transact(&s, None, &[create("t", id, json!({}))]), INVALID_RECORD, "id: ");
    }
    write(&s, [delete("t", "10")]);
    assert_eq!(visible(&s, None, "t"), "9");

    s.advance(std::time::Duration::from_secs(1));
    let new = || transact(&s, None, &[create("t", "", json!({}))]).unwrap().ids[0].parse::<i64>().unwrap();
    let (first, second) = (new(), new());
    assert!(100 < first && first < second && second < 1 << 53);
    write(&s, [delete("t", &second.to_string())]);
    assert!(new() > second, "an id does not repeat while the clock stands still");
}

#[test]
fn a_table_with_properties_is_closed_unless_it_says_otherwise() {
    let properties = json!({"title": {}, "address": {"type": "object"}});
    let s = with_tables(json!({
        "t": {"schema": {"properties": properties}, "fields": {"owner": "creator"}},
        "open": {"schema": {"properties": properties, "additionalProperties": true}},
        "shut": {
            "schema": {"properties": properties, "additionalProperties": false},
            "fields": {"made": "created_at"},
            "references": {"task": "t"},
        },
    }));
    write(&s, [create("t", "a", json!({"title": 1, "owner": "ann"})), create("shut", "b", json!({"task": "a"}))]);
    for (part, value) in
        [("record", json!({"titel": 1})), ("increment", json!({"titel": 1})), ("unset", json!(["titel"]))]
    {
        let change = json!({"op": "update", "table": "t", "id": "a", part: value});
        refused(transact(&s, None, &[change]), INVALID_RECORD, "Did you mean title?");
    }
    refused(
        s.ask::<DeleteWhereRequest>(json!({"table": "app/t", "query": "user == null"})),
        BAD_QUERY,
        "no field user",
    );
    write(&s, [create("open", "c", json!({"titel": 1}))]);
    assert_eq!(ids(&s, json!({"table": "app/open", "query": "titel == 1"})), "c");
    refused(transact(&s, None, &[update("open", "c", json!({"address.city": "B"}))]), INVALID_RECORD, "whole object");
}

#[test]
fn a_nested_object_with_properties_is_closed_too() {
    let place = json!({"properties": {"city": {}}});
    let properties = json!({
        "address": place,
        "stops": {"type": "array", "items": place},
        "extra": {"properties": {"city": {}}, "additionalProperties": true},
        "free": {"type": "object"},
    });
    let tables = json!({"t": {"schema": {"properties": properties}}});
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "old", json!({"stops": [{"city": "A"}, {"zip": 1}]}))]);
    s.ask::<SetSchemaRequest>(json!({"database": "app", "tables": tables})).unwrap();
    for (part, value, error) in [
        ("record", json!({"address": {"citty": "B"}}), "address.citty: t declares no such field. Did you mean city?"),
        ("record", json!({"address": {"zip": 1}}), "address.zip: t declares no such field"),
        ("record", json!({"stops": [{"city": "B"}, {"town": "C"}]}), "stops.1.town: t declares no such field"),
        ("record", json!({"stops": [{"zip": 2}]}), "stops.0.zip: t declares no such field"),
        ("remove", json!({"stops": [{"town": "A"}]}), "stops.0.town: t declares no such field"),
        ("add", json!({"stops": [{"town": "C"}]}), "stops.0.town: t declares no such field"),
    ] {
        let change = json!({"op": "update", "table": "t", "id": "old", part: value});
        refused(transact(&s, None, &[change]), INVALID_RECORD, error);
    }
    for (query, error) in [("address.zip == null", "no field address.zip"), ("stops.town == 1", "no field stops.town")]
    {
        refused(ask(&s, query), BAD_QUERY, error);
    }
    write(&s, [update("t", "old", json!({"stops": [{"zip": 1}, {"city": "B"}]}))]);
    write(&s, [create("t", "new", json!({"address": {"city": "B"}, "extra": {"zip": 1}, "free": {"zip": 1}}))]);
    assert_eq!(matching(&s, "address.city == 'B' and extra.zip == 1 and free.zip == 1"), "new");
}

#[test]
fn a_nested_object_admits_the_names_of_every_branch_and_choice() {
    let place = json!({"type": "object", "properties": {"city": {}}});
    let adds = |name: &str| json!({"properties": {"address": {"properties": {name: {}}}}});
    let properties = json!({
        "address": place,
        "either": {"anyOf": [place, {"type": "object"}]},
        "nullable": {"anyOf": [place, {"type": "null"}]},
        "amount": {"anyOf": [place, {"type": "integer"}]},
        "stops": {"anyOf": [{"items": {"properties": {"state": {"default": "due"}}}}, {"type": "null"}]},
    });
    let schema = json!({"properties": properties, "if": true, "then": adds("zip"), "anyOf": [adds("state"), true]});
    let s = with_schema(json!({"tables": {"t": {"schema": schema}}}));
    let big = wire::exact::integer("25000000000000000001");
    let record = json!({"address": {"zip": 1, "state": 2}, "either": {"zip": 1}, "amount": big});
    write(&s, [create("t", "a", record)]);
    for field in ["address", "nullable"] {
        let misspelt = create("t", "b", json!({field: {"citty": "B"}}));
        refused(transact(&s, None, &[misspelt]), INVALID_RECORD, "declares no such field");
    }
}

#[test]
fn queries_and_rules_convert_constants_to_the_declared_type() {
    let properties = json!({
        "age": {"type": "integer"},
        "city": {"type": "string", "x-order": "unaccent"},
        "status": {"anyOf": [{"enum": ["public", "private"]}, {"type": "null"}]},
        "tags": {"type": "array", "items": {"enum": ["red"]}},
    });
    let s = with_tables(json!({"t": {"schema": {"properties": properties}, "rules": {"read": "age == '18'"}}}));
    write(
        &s,
        [create("t", "a", json!({"age": 18, "city": "Bern"})), create("t", "b", json!({"age": 9, "city": "Århus"}))],
    );
    assert_eq!(visible(&s, Some("ann"), "t"), "a");
    assert_eq!(matching(&s, "age > '10'"), "a");
    assert_eq!(ids(&s, json!({"table": "app/t", "orderBy": "city"})), "ba");
    refused(ask(&s, "age == 'old'"), BAD_QUERY, "not a number");
    refused(ask(&s, "city == 18"), BAD_QUERY, "city is text");
    refused(ask(&s, "status != 'Private'"), BAD_QUERY, "Did you mean \"private\"?");
    refused(ask(&s, "tags contains 'blue'"), BAD_QUERY, "its enum lacks");
    assert_eq!(matching(&s, "status == null or lower(status) == 'Private'"), "ab");
}

#[test]
fn schemas_that_mislead_are_refused() {
    let with = |property: Value| json!({"tables": {"t": {"schema": {"properties": {"x": property}}}}});
    let mut wrong_value = with(json!({"enum": ["private"]}));
    wrong_value["tables"]["t"]["rules"] = json!({"read": "x != 'Private'"});
    let slugs = json!({"indexes": [{"fields": ["slug"], "unique": true}], "rules": {"create": "true"}});
    for (schema, words) in [
        (with(json!({"readOnly": true})), "readOnly has no effect"),
        (with(json!({"items": {"properties": {"state": {"default": "due"}}}})), "state has no effect"),
        (with(json!({"writeOnly": true})), "a table with its own rules"),
        (wrong_value, "its enum lacks"),
        (json!({"lookups": {"own": "t.slug where owner == $user"}, "tables": {"t": slugs}}), "Look up the id"),
    ] {
        let s = Sandbox::new(service());
        refused(set_schema(&s, schema), BAD_SCHEMA, words);
    }
    let s = with_tables(json!({}));
    let schema = json!({"properties": {"at": time(), "title": {"type": "string"}}, "additionalProperties": false});
    let table = json!({"schema": schema, "rules": {"read": "not title in $times"}});
    refused(set_schema(&s, json!({"lookups": {"times": "t.at"}, "tables": {"t": table}})), BAD_SCHEMA, "is a time");
    let table = json!({"schema": schema, "fields": {"titel": "server"}});
    refused(set_schema(&s, json!({"tables": {"t": table}})), BAD_SCHEMA, "Did you mean title?");
}
