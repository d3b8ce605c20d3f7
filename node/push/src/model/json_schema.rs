//! Reads and merges the JSON Schemas of users' tables. They are free-form, so they stay JSON.

use super::database::Table;
use crate::document::Object;
use serde_json::Value;

/// The keywords of an object's schema that are merged one by one, or that admit everything.
const MERGED: [&str; 7] = ["properties", "required", "additionalProperties", "type", "default", "title", "description"];

/// What becomes of the defaults and timestamps that only the other release has.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Additions {
    Apply,
    Ignore,
}

/// Iterates over an array. Any other value has no items.
pub fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

pub fn strings(value: &Value) -> Vec<String> {
    items(value).filter_map(Value::as_str).map(String::from).collect()
}

fn pairs(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

pub(crate) fn properties(schema: &Value) -> impl Iterator<Item = &str> {
    pairs(&schema["properties"]).map(|(name, _)| name.as_str())
}

pub(crate) fn required(schema: &Value) -> impl Iterator<Item = &str> {
    items(&schema["required"]).filter_map(Value::as_str)
}

/// Returns whether a field's schema admits no value, or only those that it lists.
pub(crate) fn is_limited(schema: &Value) -> bool {
    *schema == false || schema.get("enum").or(schema.get("const")).is_some()
}

/// Gives the top-level fields the names that they have after the renames of `table`.
pub(crate) fn rename_fields(schema: &mut Value, table: &Table) {
    if let Some(Value::Object(all)) = schema.get_mut("properties") {
        *all = all.iter().map(|(name, field)| (table.current(name).into(), field.clone())).collect();
    }
    if let Some(all @ Value::Array(_)) = schema.get_mut("required") {
        *all = strings(all).iter().map(|name| table.current(name)).collect();
    }
}

/// Returns a table's JSON Schema without references, and with the current names of its fields.
pub(crate) fn normalised(schema: &Value, table: &Table) -> Value {
    let Value::Object(mut keywords) = inlined(schema, schema) else { return Object::new().into() };
    keywords.retain(|keyword, _| !keyword.starts_with('$') && keyword != "definitions");
    let mut schema = keywords.into();
    rename_fields(&mut schema, table);
    schema
}

/// Returns whether a JSON Schema admits only the fields that it lists, and no part of it lists this one.
pub(crate) fn forbids(schema: &Value, name: &str) -> bool {
    let (mut parts, mut waiting) = (vec![], vec![schema]);
    while let Some(part) = waiting.pop() {
        if !parts.contains(&part) {
            parts.push(part);
            waiting.extend(part["$ref"].as_str().and_then(|to| schema.pointer(to.strip_prefix('#')?)));
            waiting.extend(["allOf", "anyOf", "oneOf"].iter().flat_map(|keyword| items(&part[keyword])));
            waiting.extend(["if", "then", "else"].iter().filter_map(|keyword| part.get(keyword)));
        }
    }
    parts.iter().any(|part| part["additionalProperties"] == false || part["unevaluatedProperties"] == false)
        && parts.iter().all(|part| part["properties"].get(name).or(part.get("patternProperties")).is_none())
}

/// Returns whether a field's schema evidently admits every value that `other` does.
pub(crate) fn covers(schema: &Value, other: &Value) -> bool {
    let covers_all = |choices: &Vec<Value>| choices.iter().all(|choice| covers(schema, choice));
    schema.is_null() || schema == other || *other == false || other["anyOf"].as_array().is_some_and(covers_all)
}

/// Replaces each `$ref` by its target. The service has accepted the schema, so this is bounded.
pub(crate) fn inlined(root: &Value, value: &Value) -> Value {
    let mut copy: Object = match value {
        Value::Object(all) => all.iter().map(|(key, inner)| (key.clone(), inlined(root, inner))).collect(),
        Value::Array(all) => return all.iter().map(|inner| inlined(root, inner)).collect(),
        other => return other.clone(),
    };
    let Some(target) = value["$ref"].as_str().and_then(|to| root.pointer(to.strip_prefix('#')?)) else {
        return copy.into();
    };
    copy.retain(|keyword, _| !keyword.starts_with('$'));
    if copy.is_empty() {
        return inlined(root, target);
    }
    let parts =
        [inlined(root, target)].into_iter().chain(copy.get("allOf").into_iter().flat_map(items).cloned()).collect();
    copy.insert("allOf".into(), parts);
    copy.into()
}

/// Returns the schema of a field, which is null if the field may have any value.
pub(crate) fn property<'a>(schema: &'a Value, name: &str) -> &'a Value {
    let undeclared = match schema.get("patternProperties") {
        Some(_) => &Value::Null,
        None => &schema["additionalProperties"],
    };
    schema["properties"].get(name).unwrap_or(undeclared)
}

/// Returns the keywords that are not [`MERGED`].
pub(crate) fn others(schema: &Value) -> Object {
    let others = pairs(schema).filter(|(keyword, _)| !MERGED.contains(&keyword.as_str()));
    others.map(|(keyword, value)| (keyword.clone(), value.clone())).collect()
}

/// Returns a schema that admits everything, and has the defaults of `schema`.
pub(crate) fn defaults(schema: &Value) -> Value {
    let kept = pairs(schema).filter_map(|(keyword, value)| match keyword.as_str() {
        "default" => Some((keyword, value.clone())),
        "properties" => Some((keyword, pairs(value).map(|(name, inner)| (name, defaults(inner))).collect())),
        "allOf" => Some((keyword, items(value).map(defaults).collect())),
        _ => None,
    });
    kept.collect()
}

/// Removes the defaults of some top-level fields from a [`normalised`] schema.
pub(crate) fn remove_defaults(schema: &mut Value, is_chosen: &dyn Fn(&str) -> bool) {
    edit_parts(schema, &|part| {
        let fields = part.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten();
        for (_, field) in fields.filter(|(name, _)| is_chosen(name)) {
            edit_parts(field, &|part| drop(part.shift_remove("default")));
        }
    });
}

/// Lets the objects at the chosen paths take other names than their properties, unless they say what becomes of those.
/// `path` leads from the record to `schema`.
pub(crate) fn open_nested_objects(schema: &mut Value, path: &[String], is_chosen: &dyn Fn(&[String]) -> bool) {
    let Value::Object(keywords) = schema else { return };
    let is_stated = ["additionalProperties", "unevaluatedProperties"].iter().any(|it| keywords.contains_key(*it));
    if !path.is_empty() && keywords.contains_key("properties") && !is_stated && is_chosen(path) {
        keywords.insert("additionalProperties".into(), true.into());
    }
    let below = |name: &str| [path, &[name.to_string()]].concat();
    for (keyword, value) in keywords {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(all)) => {
                all.iter_mut().for_each(|(name, field)| open_nested_objects(field, &below(name), is_chosen));
            }
            ("additionalProperties", others) => open_nested_objects(others, &below(""), is_chosen),
            ("items", item) => open_nested_objects(item, path, is_chosen),
            ("allOf" | "anyOf" | "oneOf", Value::Array(parts)) => {
                parts.iter_mut().for_each(|part| open_nested_objects(part, path, is_chosen));
            }
            _ => {}
        }
    }
}

/// Edits a schema and those in its `allOf`.
fn edit_parts(schema: &mut Value, edit: &dyn Fn(&mut Object)) {
    let Value::Object(keywords) = schema else { return };
    edit(keywords);
    for part in keywords.get_mut("allOf").and_then(Value::as_array_mut).into_iter().flatten() {
        edit_parts(part, edit);
    }
}

/// Returns a schema that admits the values of both. The defaults of `base` take precedence.
pub(crate) fn union(base: &Value, other: &Value, additions: Additions) -> Value {
    if base == other && !base.is_null() {
        return base.clone();
    }
    let has_fields = |schema: &Value| MERGED[..3].iter().any(|keyword| schema.get(keyword).is_some());
    let is_object = |it: &Value| {
        has_fields(it) || it.is_null() || it.as_object().is_some_and(Object::is_empty) || it["type"] == "object"
    };
    let mut merged = match (has_fields(base) || has_fields(other)) && is_object(base) && is_object(other) {
        true => union_of_objects(base, other, additions),
        false => union_of_values(base, other),
    };
    if let Some(default) = base.get("default").or(other.get("default").filter(|_| additions == Additions::Apply)) {
        merged["default"] = default.clone();
    }
    merged
}

fn union_of_values(base: &Value, other: &Value) -> Value {
    let (mut merged, mut choices) = (defaults(base), vec![]);
    for schema in [base, other] {
        // The result of an earlier union is taken apart, so that repeated pushes do not nest it.
        let mut rest = schema.as_object().cloned().unwrap_or_default();
        let listed = rest.shift_remove("anyOf").filter(|_| defaults(schema).as_object() == Some(&rest));
        for choice in items(&listed.unwrap_or_else(|| vec![schema.clone()].into())) {
            if choice.is_null() {
                return merged;
            } else if !choices.contains(choice) {
                choices.push(choice.clone());
            }
        }
    }
    merged["anyOf"] = choices.into();
    merged
}

fn union_of_objects(base: &Value, other: &Value, additions: Additions) -> Value {
    let is_rest_same = others(base) == others(other);
    let mut merged = if is_rest_same { others(base).into() } else { defaults(base) };
    if base["type"] == other["type"] && !base["type"].is_null() {
        merged["type"] = base["type"].clone();
    }
    let added = pairs(&other["properties"]).filter(|(name, _)| base["properties"].get(name).is_none());
    for (name, _) in pairs(&base["properties"]).chain(added) {
        merged["properties"][name] = union(property(base, name), property(other, name), additions);
    }
    let required = items(&base["required"]).filter(|name| items(&other["required"]).any(|it| it == *name));
    merged["required"] = required.cloned().collect();
    let has_patterns = [base, other].iter().any(|schema| schema.get("patternProperties").is_some());
    if let [Some(base), Some(other)] = [base, other].map(|schema| schema.get("additionalProperties"))
        && (is_rest_same || !has_patterns)
    {
        merged["additionalProperties"] = union(base, other, additions);
    }
    merged
}
