//! Compares two interfaces. New endpoints, errors, reply fields and optional request fields are compatible, and so is a
//! change of documentation, of `limit` or of `workers`. A request may also widen its types, values and bounds, and a
//! reply may narrow them. Every other change counts as breaking.

use super::nulls::admits_null;
use crate::api::{Declaration, Interface};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The keywords that do not affect validation. Definitions are compared where they are used.
const IGNORED: [&str; 9] =
    ["$comment", "$defs", "$id", "$schema", "definitions", "deprecated", "description", "examples", "title"];

const LOWER_BOUNDS: [&str; 5] = ["exclusiveMinimum", "minItems", "minLength", "minProperties", "minimum"];
const UPPER_BOUNDS: [&str; 5] = ["exclusiveMaximum", "maxItems", "maxLength", "maxProperties", "maximum"];

/// Which changes a subschema may have, from the fewest to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Leeway {
    /// It is a condition, in which a new property is no new field.
    None,
    /// It is a choice of `oneOf`, which may match together with another if it admits more.
    NewFields,
    NewFieldsAndValues,
}

/// Describes each breaking change. The schemas must have been checked, which rules out cycles of references.
pub fn breaking_changes(old: &Interface, new: &Interface) -> Vec<String> {
    let compare = |(name, old): (&String, &Declaration)| match new.endpoints.get(name) {
        Some(new) => compare_endpoint(name, old, new),
        None => vec![format!("{name} is removed")],
    };
    old.endpoints.iter().flat_map(compare).collect()
}

fn compare_endpoint(name: &str, old: &Declaration, new: &Declaration) -> Vec<String> {
    let mut changes = vec![];
    let flags = [
        ("reads", old.reads, new.reads),
        ("end_users", old.end_users || old.visitors, new.end_users || new.visitors),
        ("visitors", old.visitors, new.visitors),
        ("stream", old.stream, new.stream),
    ];
    for (flag, old, new) in flags {
        changes.extend((old != new).then(|| format!("{name}.{flag} becomes {new}")));
    }
    for (reason, status) in &old.errors {
        match new.errors.get(reason) {
            None => changes.push(format!("{name}.errors.{reason} is removed")),
            Some(new) if new != status => changes.push(format!("{name}.errors.{reason} becomes {new}")),
            Some(_) => {}
        }
    }
    for (side, old, new) in [("request", &old.request, &new.request), ("response", &old.response, &new.response)] {
        let (old, new) = (Value::Object(old.0.clone()), Value::Object(new.0.clone()));
        let mut schemas = Schemas { old: &old, new: &new, is_reply: side == "response", changes: &mut changes };
        schemas.compare(&format!("{name}.{side}"), &old, &new, Leeway::NewFieldsAndValues);
    }
    changes
}

/// Two versions of a schema.
struct Schemas<'a> {
    old: &'a Value,
    new: &'a Value,
    is_reply: bool,
    changes: &'a mut Vec<String>,
}

impl<'a> Schemas<'a> {
    fn compare(&mut self, place: &str, old: &'a Value, new: &'a Value, leeway: Leeway) {
        if !old.is_object() || !new.is_object() {
            return self.changes.extend((old != new).then(|| format!("{place} changes")));
        }
        let is_root = std::ptr::eq(old, self.old);
        let (old, new) = (keywords(self.old, old), keywords(self.new, new));
        self.compare_fields(place, &old, &new, leeway);
        for keyword in old.keys().chain(new.keys()).copied().collect::<BTreeSet<_>>() {
            let (old, new, inner) =
                (old.get(keyword).copied(), new.get(keyword).copied(), format!("{place}.{keyword}"));
            match (keyword, old, new) {
                ("properties" | "required", ..) => {}
                // A request or a reply is an object in any case.
                ("type", ..) if is_root => {}
                ("type" | "enum", Some(_), Some(_)) if old == new || members(old) == members(new) => {}
                _ if leeway == Leeway::NewFieldsAndValues && self.is_safe_change(keyword, old, new) => {}
                ("$ref" | "items" | "additionalProperties", Some(old), Some(new)) => {
                    self.compare(&inner, old, new, leeway);
                }
                ("not" | "if" | "then" | "else" | "contains" | "propertyNames", Some(old), Some(new))
                | ("unevaluatedItems" | "unevaluatedProperties", Some(old), Some(new)) => {
                    self.compare(&inner, old, new, Leeway::None);
                }
                ("allOf" | "anyOf" | "oneOf" | "prefixItems", Some(Value::Array(old)), Some(Value::Array(new)))
                    if old.len() == new.len() =>
                {
                    let leeway = if keyword == "oneOf" { leeway.min(Leeway::NewFields) } else { leeway };
                    for (at, (old, new)) in old.iter().zip(new).enumerate() {
                        self.compare(&format!("{inner}.{at}"), old, new, leeway);
                    }
                }
                (
                    "patternProperties" | "dependentSchemas",
                    Some(Value::Object(old)),
                    Some(new @ Value::Object(all)),
                ) if old.len() == all.len() => {
                    for (name, old) in old {
                        let leeway = if keyword == "patternProperties" { leeway } else { Leeway::None };
                        self.compare(&format!("{inner}.{name}"), old, &new[name], leeway);
                    }
                }
                _ => self.changes.extend((old != new).then(|| format!("{place} changes its {keyword}"))),
            }
        }
    }

    /// Returns whether a keyword admits no fewer requests than before, or no more replies.
    fn is_safe_change(&self, keyword: &str, old: Option<&Value>, new: Option<&Value>) -> bool {
        if self.is_reply { covers(keyword, old, new) } else { covers(keyword, new, old) }
    }

    fn compare_fields(&mut self, place: &str, old: &Keywords<'a>, new: &Keywords<'a>, leeway: Leeway) {
        let (old, new) = (fields(old), fields(new));
        for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
            let place = format!("{place}.{name}");
            let change = match (old.get(name), new.get(name)) {
                (_, None) => "is removed",
                (None, Some(_)) if leeway == Leeway::None => "is added",
                (None, Some(new)) if new.is_required && !self.is_reply => "is new and required",
                (None, Some(_)) => continue,
                (Some(old), Some(new)) => {
                    self.compare(&place, old.schema, new.schema, leeway);
                    let may_be_missing = !old.is_required || keywords(self.old, old.schema).contains_key("default");
                    let gains_null = !admits_null(self.old, old.schema) && admits_null(self.new, new.schema);
                    match (old.is_required, new.is_required) {
                        _ if !self.is_reply && may_be_missing && gains_null => {
                            "admits null, which has meant a missing value"
                        }
                        _ if leeway == Leeway::NewFieldsAndValues && new.is_required == self.is_reply => continue,
                        (false, true) => "becomes required",
                        (true, false) => "becomes optional",
                        _ => continue,
                    }
                }
            };
            self.changes.push(format!("{place} {change}"));
        }
    }
}

/// Returns whether the `wide` value of a keyword evidently admits everything that the `narrow` one does.
fn covers(keyword: &str, wide: Option<&Value>, narrow: Option<&Value>) -> bool {
    let numbers = wide.and_then(Value::as_f64).zip(narrow.and_then(Value::as_f64));
    match keyword {
        "enum" | "type" => {
            let mut admitted = members(wide);
            if keyword == "type" && admitted.contains("\"number\"") {
                admitted.insert("\"integer\"".into());
            }
            wide.is_none() || (narrow.is_some() && members(narrow).is_subset(&admitted))
        }
        _ if LOWER_BOUNDS.contains(&keyword) => wide.is_none() || numbers.is_some_and(|(wide, narrow)| wide < narrow),
        _ if UPPER_BOUNDS.contains(&keyword) => wide.is_none() || numbers.is_some_and(|(wide, narrow)| wide > narrow),
        _ => false,
    }
}

type Keywords<'a> = BTreeMap<&'a str, &'a Value>;

/// Returns the keywords that matter. A reference is replaced by its target's keywords if it stands alone, and
/// otherwise has its target as its value.
fn keywords<'a>(root: &'a Value, schema: &'a Value) -> Keywords<'a> {
    let mut found: Keywords = entries(schema.as_object()).collect();
    found.retain(|keyword, _| !IGNORED.contains(keyword) && !keyword.starts_with("x-"));
    if let Some(target) = schema["$ref"].as_str().and_then(|to| root.pointer(to.strip_prefix('#')?)) {
        if found.len() == 1 && target.is_object() {
            return keywords(root, target);
        }
        found.insert("$ref", target);
    }
    found
}

struct Field<'a> {
    schema: &'a Value,
    is_required: bool,
}

fn fields<'a>(keywords: &Keywords<'a>) -> BTreeMap<&'a str, Field<'a>> {
    static ANYTHING: Value = Value::Bool(true);
    let declared = entries(keywords.get("properties").copied().and_then(Value::as_object));
    let mut fields: BTreeMap<_, _> =
        declared.map(|(name, schema)| (name, Field { schema, is_required: false })).collect();
    let required = keywords.get("required").copied().and_then(Value::as_array);
    for name in required.into_iter().flatten().filter_map(Value::as_str) {
        fields.entry(name).or_insert(Field { schema: &ANYTHING, is_required: true }).is_required = true;
    }
    fields
}

fn entries(object: Option<&Map<String, Value>>) -> impl Iterator<Item = (&str, &Value)> {
    object.into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

/// Returns a list whose order does not matter, or a single value, as a set.
fn members(value: Option<&Value>) -> BTreeSet<String> {
    match value {
        Some(Value::Array(items)) => items.iter().map(Value::to_string).collect(),
        single => single.into_iter().map(Value::to_string).collect(),
    }
}
