//! Rewrites the keywords of a table's JSON Schema that meant less under edition 2026.
//!
//! A subschema is named by its JSON pointer. Its *parts* are itself and the subschemas that describe the same value,
//! such as those in `allOf` or behind `$ref`.

use serde_json::{Map, Value, json};
use service_support_query::field_types;
use std::collections::BTreeSet;

/// The keywords whose subschemas describe the same value.
const FOR_SAME_VALUE: [&str; 9] =
    ["allOf", "anyOf", "oneOf", "not", "if", "then", "else", "dependentSchemas", "dependencies"];
/// The other keywords that have subschemas.
const FOR_OTHER_VALUES: [&str; 12] = [
    "properties",
    "patternProperties",
    "additionalProperties",
    "unevaluatedProperties",
    "propertyNames",
    "items",
    "prefixItems",
    "contains",
    "unevaluatedItems",
    "contentSchema",
    "$defs",
    "definitions",
];
/// The keywords that have a subschema for each name.
const WITH_NAMES: [&str; 6] =
    ["properties", "patternProperties", "dependentSchemas", "dependencies", "$defs", "definitions"];
/// The keywords that say which undeclared fields an object may have.
const FOR_UNDECLARED: [&str; 3] = ["additionalProperties", "unevaluatedProperties", "patternProperties"];

/// Translates the JSON Schema in the definition of a table.
pub(super) fn translate(definition: &mut Value) {
    let has_integer_ids = has_integer_ids(definition);
    let vector = definition["vector"]["field"].as_str().map(String::from);
    let Some(root) = definition.get_mut("schema") else { return };
    if has_integer_ids {
        for id in properties_named(root, "id") {
            root.pointer_mut(&id).into_iter().for_each(|id| *id = json!({}));
        }
    }
    // A default is also a backfill, which a field that is stored beside its record cannot have.
    for field in vector.map(|name| properties_named(root, &name)).unwrap_or_default() {
        for part in parts(root, &field) {
            edit(root, &part, |keywords| _ = keywords.shift_remove("default"));
        }
    }
    let all = reach(root, "", &[&FOR_SAME_VALUE[..], &FOR_OTHER_VALUES[..]].concat());
    for pointer in &all {
        edit(root, pointer, |keywords| keywords.retain(|keyword, value| !was_annotation(keyword, value)));
    }
    for pointer in implicitly_open(root, &all) {
        edit(root, &pointer, |keywords| _ = keywords.insert("additionalProperties".into(), true.into()));
    }
}

pub(super) fn has_integer_ids(definition: &Value) -> bool {
    let only = Map::from_iter([(String::new(), definition.clone())]);
    field_types::compile(&only).values().any(|types| types.has_integer_ids())
}

fn was_annotation(keyword: &str, value: &Value) -> bool {
    match keyword {
        "format" => value == "date" || value == "date-time",
        "x-order" => value == "unaccent",
        "readOnly" | "writeOnly" => true,
        _ => false,
    }
}

/// Returns the subschemas that have properties, and took other fields without saying so.
fn implicitly_open(root: &Value, all: &BTreeSet<String>) -> Vec<String> {
    let has = |pointer: &str, keyword: &str| root.pointer(pointer).is_some_and(|schema| schema.get(keyword).is_some());
    let is_silent = |pointer: &str| !FOR_UNDECLARED.iter().any(|keyword| has(pointer, keyword));
    // `additionalProperties` counts every field as evaluated, so it would turn off an outer `unevaluatedProperties`.
    let limiting = all.iter().filter(|pointer| has(pointer, "unevaluatedProperties"));
    let limited: BTreeSet<String> = limiting.flat_map(|pointer| parts(root, pointer)).collect();
    let has_open_part =
        |pointer: &str| parts(root, pointer).iter().any(|part| has(part, "properties") && is_silent(part));
    let is_open = |pointer: &&String| is_silent(pointer) && !limited.contains(*pointer) && has_open_part(pointer);
    all.iter().filter(is_open).cloned().collect()
}

/// Returns the subschemas of a record's top-level field.
fn properties_named(root: &Value, name: &str) -> Vec<String> {
    let in_part = |part: String| format!("{part}/properties/{}", escaped(name));
    parts(root, "").into_iter().map(in_part).filter(|pointer| root.pointer(pointer).is_some()).collect()
}

fn parts(root: &Value, pointer: &str) -> BTreeSet<String> {
    reach(root, pointer, &FOR_SAME_VALUE)
}

/// Returns `start`, and the subschemas to which `$ref` and the `keywords` lead from it.
fn reach(root: &Value, start: &str, keywords: &[&str]) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut waiting = vec![start.to_string()];
    while let Some(pointer) = waiting.pop() {
        let Some(schema) = root.pointer(&pointer).filter(|schema| schema.is_object()) else { continue };
        if !found.insert(pointer.clone()) {
            continue;
        }
        waiting.extend(schema["$ref"].as_str().and_then(|target| target.strip_prefix('#')).map(String::from));
        for keyword in keywords {
            let outer = format!("{pointer}/{keyword}");
            match &schema[keyword] {
                Value::Array(list) => waiting.extend((0..list.len()).map(|at| format!("{outer}/{at}"))),
                Value::Object(named) if WITH_NAMES.contains(keyword) => {
                    waiting.extend(named.keys().map(|name| format!("{outer}/{}", escaped(name))));
                }
                Value::Object(_) => waiting.push(outer),
                _ => {}
            }
        }
    }
    found
}

fn escaped(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}

fn edit(root: &mut Value, pointer: &str, change: impl FnOnce(&mut Map<String, Value>)) {
    if let Some(keywords) = root.pointer_mut(pointer).and_then(Value::as_object_mut) {
        change(keywords);
    }
}
