//! Finds the tables that a query may read, and the fields that their definitions declare.

use crate::api::*;
use crate::service::database::declared::Declared;
use crate::service::index::definition;
use crate::service::record::field;
use sdk::{Cx, Result};
use serde_json::Value;
use service_support_common::inner::call;
use service_support_sql::{FieldType, Table};
use std::collections::BTreeSet;

/// Returns the tables of a database, or the standalone tables if its name is empty.
pub async fn tables(cx: &Cx, database: &str) -> Result<Vec<Table>> {
    if database.is_empty() {
        let names = call(cx, ListTablesRequest::default()).await?.tables;
        return Ok(names.into_iter().map(|name| Table { name, fields: vec![] }).collect());
    }
    let described = call(cx, DescribeDatabaseRequest::default().database(database.into())).await?;
    let table = |state: &TableStatus| {
        let written = described.tables.0.get(&state.name).unwrap_or(&Value::Null);
        Table { name: state.name.clone(), fields: fields(written, state) }
    };
    Ok(described.states.iter().map(table).collect())
}

/// Returns the top-level fields that a table's JSON Schema, references, protected fields, indexes and search name.
fn fields(written: &Value, state: &TableStatus) -> Vec<(String, FieldType)> {
    let (root, mut names) = (&written["schema"], vec![]);
    let parts = expanded(root, root);
    for object in parts.iter().map(|part| &part["properties"]).chain([&written["references"], &written["fields"]]) {
        names.extend(object.as_object().into_iter().flat_map(|object| object.keys().cloned()));
    }
    names.extend(parts.iter().flat_map(|part| texts(&part["required"])).map(String::from));
    let indexed = state.indexes.iter().flat_map(|index| definition::layout(&index.field).to_vec()).map(|key| key.field);
    let searched = texts(&written["search"]).filter_map(|path| field::canonical_path(path).ok());
    names.extend(indexed.chain(searched).map(|path| field::split_first(field::path_of(&path)).0.into_owned()));

    let declared = Declared::parse("", written).unwrap_or_default();
    names.extend(declared.renamed.values().chain(declared.backfill.keys()).cloned());
    names.extend(declared.renamed.keys().chain(&declared.dropped).cloned());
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
