//! Tests of which changes of a definition can make a condition match other records.

use serde_json::{Map, Value, json};
use service_support_query::field_types::{TableTypes, compile};

const GAINS_DEFAULT: &str = "whose new default reaches the stored records that lack it";

fn types(table: Value) -> TableTypes {
    compile(&Map::from_iter([("t".into(), table)])).remove("t").unwrap()
}

#[test]
fn a_type_a_format_and_a_default_are_changes_at_every_depth() {
    let text = json!({"type": "string"});
    let time = json!({"type": "string", "format": "date-time"});
    let within = |field: &Value| json!({"type": "object", "properties": {"at": field}});
    let list = |item: &Value| json!({"type": "array", "items": item});
    for (old, new, expected) in [
        (text.clone(), json!({"type": "string", "maxLength": 9}), None),
        (text.clone(), time.clone(), Some("whose type changes")),
        (time.clone(), json!({}), Some("whose type changes")),
        (text.clone(), json!({"type": "integer"}), Some("whose type changes")),
        (text.clone(), json!({"type": "string", "default": "a"}), Some(GAINS_DEFAULT)),
        (json!({"default": "a"}), json!({"default": "b"}), Some("whose default changes")),
        (json!({"default": "a"}), json!({"default": "a"}), None),
        (within(&text), within(&time), Some("whose type changes")),
        (list(&within(&text)), list(&within(&time)), Some("whose type changes")),
        (within(&text), json!({"type": "object", "properties": {"at": text, "new": time}}), None),
    ] {
        let [before, after] = [&old, &new].map(|field| types(json!({"schema": {"properties": {"a": field}}})));
        assert_eq!(after.change_since(&before, "a"), expected, "{old} {new}");
    }
}

#[test]
fn a_first_declaration_changes_only_a_field_that_the_table_admitted() {
    let new = types(json!({"schema": {"properties": {"a": {"type": "integer"}, "b": {}}}}));
    let closed = types(json!({"schema": {"properties": {"b": {}}}}));
    assert_eq!(new.change_since(&closed, "a"), None);
    assert_eq!(new.change_since(&types(json!({})), "a"), Some("whose type changes"));
}

#[test]
fn a_renamed_field_is_compared_with_its_earlier_declaration() {
    let old = types(json!({"schema": {"properties": {"a": {"type": "string"}}}}));
    for (kind, expected) in [("string", None), ("integer", Some("whose type changes"))] {
        let new = types(json!({"schema": {"properties": {"b": {"type": kind}}}, "renamed": {"a": "b"}}));
        assert_eq!([new.change_since(&old, "a"), new.change_since(&old, "b")], [expected; 2]);
    }
}
