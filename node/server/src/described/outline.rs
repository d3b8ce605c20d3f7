//! Reduces a JSON Schema to its *outline*, from which flags, forms and help texts are made.
//!
//! An outline has no `$ref`, `allOf`, `anyOf` or `oneOf`. An object lists every field that it can have, and a value has
//! a `type` only if there is exactly one besides null. Requests are never validated with an outline.

use serde_json::{Map, Value, json};

/// The validator refuses a schema that is nested more deeply.
const DEPTH_MAX: usize = 40;
const COPIED: [&str; 11] = [
    "description",
    "default",
    "format",
    "pattern",
    "required",
    "minimum",
    "maximum",
    "minLength",
    "maxLength",
    "minItems",
    "maxItems",
];

/// Returns the outline of a schema.
pub fn outline(schema: &Value) -> Value {
    reduce(schema, schema, 0)
}

fn reduce(root: &Value, schema: &Value, depth: usize) -> Value {
    if depth > DEPTH_MAX {
        return json!({});
    }
    let inner = |part: &Value| reduce(root, part, depth + 1);
    let mut own: Value = COPIED.into_iter().filter_map(|key| Some((key, schema.get(key)?.clone()))).collect();
    if let Some(properties) = schema["properties"].as_object() {
        own["properties"] = properties.iter().map(|(name, part)| (name.clone(), inner(part))).collect();
    }
    for key in ["items", "additionalProperties"].into_iter().filter(|key| schema[*key].is_object()) {
        own[key] = inner(&schema[key]);
    }
    if schema["additionalProperties"] == true || schema["patternProperties"].is_object() {
        own["additionalProperties"] = json!({});
    }
    let values: Vec<&Value> = list(&schema["enum"]).chain(schema.get("const")).filter(|one| !one.is_null()).collect();
    let types: Vec<&str> = list(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str).collect();
    match types.into_iter().filter(|name| *name != "null").collect::<Vec<_>>()[..] {
        [only] => own["type"] = only.into(),
        [] if !values.is_empty() && values.iter().all(|value| value.is_string()) => own["type"] = "string".into(),
        [] if schema.get("properties").is_some() => own["type"] = "object".into(),
        [] if schema.get("items").is_some() => own["type"] = "array".into(),
        _ => {}
    }
    if !values.is_empty() {
        own["enum"] = json!(values);
    }
    let target = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
    let choices = ["anyOf", "oneOf"]
        .into_iter()
        .filter_map(|key| list(&schema[key]).filter(|part| part["type"] != "null").map(inner).reduce(either));
    let mut whole = target.into_iter().chain(list(&schema["allOf"])).map(inner).chain(choices).fold(own, both);
    for name in list(&schema["required"]).filter_map(Value::as_str) {
        if whole["properties"].get(name).is_none() {
            whole["properties"][name] = json!({});
        }
    }
    whole
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Returns the outline of a value that fits both outlines.
fn both(mut one: Value, other: Value) -> Value {
    for (key, value) in members(&other) {
        one[key] = match (key.as_str(), one.get(key)) {
            (_, None) => value.clone(),
            ("properties", Some(own)) => joined(own, value, both),
            ("required", Some(own)) => list(own).chain(list(value)).cloned().collect(),
            (_, Some(own)) => own.clone(),
        };
    }
    one
}

/// Returns the outline of a value that fits at least one of two outlines.
fn either(one: Value, other: Value) -> Value {
    let shared = members(&one).filter(|(key, value)| other.get(key.as_str()) == Some(*value));
    let mut whole: Value = shared.map(|(key, value)| (key.clone(), value.clone())).collect();
    if one["enum"].is_array() && other["enum"].is_array() && one["enum"] != other["enum"] {
        whole["enum"] = list(&one["enum"]).chain(list(&other["enum"])).cloned().collect();
    }
    if one.get("properties").or(other.get("properties")).is_some() {
        whole["properties"] = joined(&one["properties"], &other["properties"], either);
    }
    whole
}

/// Returns the properties of two objects. Those that both have are combined with `join`.
fn joined(one: &Value, other: &Value, join: fn(Value, Value) -> Value) -> Value {
    let mut all = Map::new();
    for (name, part) in members(one).chain(members(other)) {
        let earlier: Option<Value> = all.get(name).cloned();
        all.insert(name.clone(), earlier.map_or_else(|| part.clone(), |earlier| join(earlier, part.clone())));
    }
    all.into()
}
