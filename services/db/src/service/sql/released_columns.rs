//! The columns of a table in edition 2026. Their order decides the answer of `SELECT *`, and differs from that of the
//! compiled field types, so this reading of a definition is frozen.

use crate::service::database::declared::Declared;
use serde_json::Value;
use service_support_sql::FieldType;
use std::collections::BTreeSet;

/// Returns the top-level fields that a table's JSON Schema, references and protected fields name, and then `others`.
pub fn fields(written: &Value, declared: &Declared, others: Vec<String>) -> Vec<(String, FieldType)> {
    let (root, mut names) = (&written["schema"], vec![]);
    let parts = expanded(root, root);
    for object in parts.iter().map(|part| &part["properties"]).chain([&written["references"], &written["fields"]]) {
        names.extend(object.as_object().into_iter().flat_map(|object| object.keys().cloned()));
    }
    names.extend(parts.iter().flat_map(|part| texts(&part["required"])).map(String::from));
    names.extend(others);
    let mut seen = BTreeSet::from(["id".to_string()]);
    names.retain(|name| seen.insert(name.clone()));
    let typed = |name: String| {
        let all: Vec<&str> = declared.names(&name).collect();
        let properties = parts.iter().flat_map(|part| all.iter().map(move |name| &part["properties"][name]));
        let schemas = properties.flat_map(|property| expanded(root, property));
        let is_id = |name: &&str| written["references"].get(name).is_some() || written["fields"][name] == "creator";
        let types: BTreeSet<_> = schemas.flat_map(types_of).filter(|of| *of != "null").collect();
        let field_type = match Vec::from_iter(types)[..] {
            _ if all.iter().any(is_id) => FieldType::Text,
            ["string" | "array" | "object"] => FieldType::Text,
            ["integer"] => FieldType::Integer,
            ["number"] | ["integer", "number"] => FieldType::Number,
            ["boolean"] => FieldType::Boolean,
            _ => FieldType::Any,
        };
        (name, field_type)
    };
    names.into_iter().map(typed).collect()
}

/// Returns the types that a schema names, or else those of the values that it lists.
fn types_of(schema: &Value) -> Vec<&str> {
    if let Some(named) = schema.get("type") {
        return texts(named).collect();
    }
    let listed = schema["enum"].as_array().into_iter().flatten().chain(schema.get("const"));
    listed.map(type_of).collect()
}

fn type_of(value: &Value) -> &str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Returns a schema and its subschemas that describe the same value. `SetSchema` has refused cyclic references.
fn expanded<'a>(root: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    let referred = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
    let combined = ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|word| schema[word].as_array()).flatten();
    let branches = ["then", "else"].into_iter().filter_map(|word| schema.get(word));
    let inner = referred.into_iter().chain(combined).chain(branches).flat_map(|part| expanded(root, part));
    std::iter::once(schema).chain(inner).collect()
}

/// Returns a string, or the strings of a list.
fn texts(value: &Value) -> impl Iterator<Item = &str> {
    value.as_array().into_iter().flatten().chain([value]).filter_map(Value::as_str)
}
