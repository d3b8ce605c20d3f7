//! Tests of replaced indexes, decimal increments, defaults and the list of bad fields.

use super::*;

fn indexed(field: &str, unique: bool) -> Value {
    json!({"tables": {"t": {"indexes": [{"fields": [field], "unique": unique}]}}})
}

fn ready_indexes(s: &Sandbox) -> Vec<(String, bool)> {
    let indexes = describe(s).states.remove(0).indexes.into_iter();
    indexes.filter(|index| index.ready).map(|index| (index.field, index.unique)).collect()
}

#[test]
fn a_unique_index_holds_until_its_replacement_is_ready() {
    let s = with_schema(indexed("e", true));
    write(&s, ["a", "A", "b"].map(|e| create("t", e, json!({"e": e}))));
    let duplicate = || refused(transact(&s, None, &[create("t", "2", json!({"e": "b"}))]), NOT_UNIQUE, "");
    for remaining in ["e", "lower(e)"] {
        set_schema(&s, indexed("lower(e)", true)).unwrap();
        duplicate();
        settle(&s);
        duplicate();
        assert_eq!(ready_indexes(&s), [(remaining.to_string(), true)]);
        write(&s, [delete("t", "A")]);
    }
    set_schema(&s, indexed("lower(e)", false)).unwrap();
    write(&s, [create("t", "2", json!({"e": "b"}))]);
}

#[test]
fn a_unique_index_also_waits_for_a_replacement_that_an_earlier_schema_added() {
    let s = with_schema(indexed("e", true));
    write(&s, ["a", "A"].map(|e| create("t", e, json!({"e": e}))));
    let both = ["e", "lower(e)"].map(|field| json!({"fields": [field], "unique": true}));
    for schema in [json!({"tables": {"t": {"indexes": both}}}), indexed("lower(e)", true)] {
        set_schema(&s, schema).unwrap();
        settle(&s);
        refused(transact(&s, None, &[create("t", "2", json!({"e": "a"}))]), NOT_UNIQUE, "");
    }
    set_schema(&s, json!({"tables": {"t": {}}})).unwrap();
    assert!(ready_indexes(&s).is_empty());
}

#[test]
fn an_index_that_cannot_become_unique_keeps_serving_queries() {
    let s = with_schema(indexed("e", false));
    write(&s, (0..2).map(|n| create("t", n, json!({"e": 1}))));
    set_schema(&s, indexed("e", true)).unwrap();
    settle(&s);
    assert_eq!(s.ask::<ExplainRequest>(json!({"table": "app/t", "query": "e == 1"})).unwrap().index, "e");
    assert!(!describe(&s).ready && set_schema(&s, indexed("e", false)).unwrap().ready);
}

#[test]
fn decimal_increments_are_exact() {
    let s = with_tables(json!({"t": {"schema": {"properties": {"n": {"minimum": 0, "multipleOf": 0.01}}}}}));
    for (by, sum) in [(0.3, 0.3), (-0.1, 0.2), (-0.1, 0.1), (-0.1, 0.0), (10.3, 10.3), (10.33, 20.63)] {
        write(&s, [json!({"op": "upsert", "table": "t", "id": "a", "increment": {"n": by}})]);
        assert_eq!(records(&s, None, "t")[0]["n"].as_f64(), Some(sum));
    }
    let mut dice = model::Dice(1);
    for _ in 0..2000 {
        let (places, bound) = (dice.below(20), dice.pick(&[1000, 1 << 43]));
        let [a, b] = [dice.below(bound) as i64, -(dice.below(bound) as i64)];
        let [a, b, sum] = [a, b, a + b].map(|digits| format!("{digits}e-{places}").parse::<f64>().unwrap());
        assert_eq!(record::decimal::add(a, b), sum, "{a} + {b}");
    }
    assert_eq!(record::decimal::add(1e300, 0.1), 1e300);
}

#[test]
fn defaults_are_found_behind_references_and_required_ones_complete_older_records() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "old", json!({}))]);
    let properties = json!({"role": {"$ref": "#/$defs/role"}, "tag": {"default": "new"}, "n": {}});
    let schema = json!({"required": ["role"], "properties": properties, "$defs": {"role": {"default": "viewer"}}});
    let table = json!({"schema": schema, "rules": {"update": "true"}, "fields": {"role": "server"}});
    set_schema(&s, json!({"tables": {"t": table}})).unwrap();
    transact(&s, Some("ann"), &[update("t", "old", json!({"n": 1}))]).unwrap();
    write(&s, [create("t", "new", json!({}))]);
    let expected = [
        json!({"id": "old", "role": "viewer", "tag": "new", "n": 1}),
        json!({"id": "new", "role": "viewer", "tag": "new"}),
    ];
    assert_eq!(records(&s, None, "t"), expected);
    let unset = json!({"op": "update", "table": "t", "id": "old", "unset": ["role"]});
    refused(transact(&s, None, &[unset]), INVALID_RECORD, "role");
}

#[test]
fn invalid_record_lists_every_bad_field_that_the_caller_may_know_of() {
    let s = with_tables(json!({"t": {}}));
    write(&s, [create("t", "a", json!({"secret": 1}))]);
    let properties = json!({"name": {}, "up": {}, "tags": {"items": {"maxLength": 1}}});
    let schema = json!({"required": ["name"], "properties": properties, "additionalProperties": false});
    let table = json!({"schema": schema, "references": {"up": "t"}, "rules": {"update": "true"}});
    set_schema(&s, json!({"tables": {"t": table}})).unwrap();
    let writes = [update("t", "a", json!({"up": 1, "tags": ["a", "long"]}))];
    let bad_fields = |user: Value| {
        let request = json!({"transaction": {"database": "app", "writes": writes}, "user": user});
        let fields = s.ask::<inner::ApplyRequest>(request).unwrap_err().failed_at.unwrap_or_default().fields;
        let mut found = Vec::from_iter(fields.iter().map(|bad| format!("{} {}", bad.field, bad.keyword)));
        found.sort();
        found
    };
    let all = ["name required", "secret additionalProperties", "tags.1 maxLength", "up type"];
    assert_eq!(bad_fields(Value::Null), all);
    assert_eq!(bad_fields(json!({"user": "ann"})), all[2..]);
}
