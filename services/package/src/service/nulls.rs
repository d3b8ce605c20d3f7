//! Removes the nulls that typed clients send for optional fields without a value.

use serde_json::{Map, Value};

/// Returns the request without the nulls of fields whose schemas admit none, or `None` if it has no such null. A
/// required field is then reported as missing.
///
/// The schema must have been checked, which rules out cycles of references.
pub fn without_refused(root: &Value, request: &Map<String, Value>) -> Option<Map<String, Value>> {
    if !request.values().any(has_null) {
        return None;
    }
    let mut cleaned = request.clone();
    clean_object(root, &parts(root, root), &mut cleaned);
    (cleaned != *request).then_some(cleaned)
}

fn has_null(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_null),
        Value::Object(fields) => fields.values().any(has_null),
        other => other.is_null(),
    }
}

/// Cleans a value to which any of the `schemas` may apply.
fn clean(root: &Value, schemas: &[&Value], value: &mut Value) {
    let all: Vec<&Value> = schemas.iter().flat_map(|schema| parts(root, schema)).collect();
    match value {
        Value::Object(fields) => clean_object(root, &all, fields),
        Value::Array(items) => {
            for (at, item) in items.iter_mut().enumerate() {
                let schemas = all.iter().filter_map(|part| part["prefixItems"].get(at).or(part.get("items")));
                clean(root, &Vec::from_iter(schemas), item);
            }
        }
        _ => {}
    }
}

fn clean_object(root: &Value, all: &[&Value], fields: &mut Map<String, Value>) {
    fields.retain(|name, value| {
        let mut schemas: Vec<&Value> = all.iter().filter_map(|part| part["properties"].get(name)).collect();
        if value.is_null() {
            return schemas.is_empty() || schemas.iter().any(|schema| admits_null(root, schema));
        }
        if schemas.is_empty() {
            schemas.extend(all.iter().filter_map(|part| part.get("additionalProperties")));
        }
        clean(root, &schemas, value);
        true
    });
}

/// Returns a schema, and all those that it includes or offers as a choice.
pub fn parts<'a>(root: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    let combined = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|keyword| list(&schema[keyword]));
    let inner = target(root, schema).into_iter().chain(combined).flat_map(|inner| parts(root, inner));
    [schema].into_iter().chain(inner).collect()
}

/// Returns false only if the schema evidently refuses null.
pub fn admits_null(root: &Value, schema: &Value) -> bool {
    let admits = |inner: &Value| admits_null(root, inner);
    let has_choice = |keyword: &str| schema.get(keyword).is_none_or(|choices| list(choices).any(admits));
    *schema != false
        && schema.get("type").is_none_or(|kind| kind == "null" || list(kind).any(|kind| kind == "null"))
        && schema.get("enum").is_none_or(|values| list(values).any(Value::is_null))
        && schema.get("const").is_none_or(Value::is_null)
        && target(root, schema).into_iter().chain(list(&schema["allOf"])).all(admits)
        && has_choice("anyOf")
        && has_choice("oneOf")
}

pub fn target<'a>(root: &'a Value, schema: &Value) -> Option<&'a Value> {
    root.pointer(schema["$ref"].as_str()?.strip_prefix('#')?)
}

pub fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
