//! Removes the fields of a reply that its schema does not declare.
//!
//! An object is closed as in a [request](super::undeclared). Of several choices or conditions, only those count that may
//! apply to the value, so that a field of one variant does not leave with another.

use super::nulls::{list, target};
use super::undeclared::{OTHER_FIELDS, SideSchema};
use serde_json::{Map, Value};
use wire::exact;

/// Returns whether any field was removed.
pub fn remove_undeclared(side: &SideSchema, reply: &mut Value) -> bool {
    trim(side, &[&side.root], reply)
}

fn trim(side: &SideSchema, schemas: &[&Value], value: &mut Value) -> bool {
    if schemas.is_empty() || !matches!(type_of(value), "object" | "array") {
        return false;
    }
    let all: Vec<&Value> = schemas.iter().flat_map(|schema| applicable(side, schema, value)).collect();
    if let Value::Object(fields) = value {
        return trim_object(side, &all, fields);
    }
    let mut has_removed = false;
    for (at, item) in value.as_array_mut().into_iter().flatten().enumerate() {
        let mut schemas =
            Vec::from_iter(all.iter().filter_map(|part| part["prefixItems"].get(at).or(part.get("items"))));
        if schemas.is_empty() {
            schemas.extend(all.iter().filter_map(|part| part.get("unevaluatedItems")));
        }
        has_removed |= trim(side, &schemas, item);
    }
    has_removed
}

fn trim_object(side: &SideSchema, all: &[&Value], fields: &mut Map<String, Value>) -> bool {
    let of_others = all.iter().flat_map(|part| OTHER_FIELDS.iter().filter_map(|keyword| part.get(keyword)));
    let (forbidding, of_others): (Vec<&Value>, Vec<&Value>) = of_others.partition(|schema| **schema == false);
    let has_properties = all.iter().any(|part| part["properties"].is_object());
    let is_closed = of_others.is_empty() && (has_properties || !forbidding.is_empty());
    let mut has_removed = false;
    fields.retain(|name, value| {
        let declared = side.declarations(all, name);
        let is_required = || all.iter().any(|part| list(&part["required"]).any(|required| required == name));
        let is_kept = !is_closed || !declared.is_empty() || is_required();
        has_removed |= !is_kept || trim(side, if declared.is_empty() { &of_others } else { &declared }, value);
        is_kept
    });
    has_removed
}

/// Returns a schema, those that it includes, and those of its choices and conditions that may apply to `value`.
fn applicable<'a>(side: &'a SideSchema, schema: &'a Value, value: &Value) -> Vec<&'a Value> {
    let mut inner = Vec::from_iter(target(&side.root, schema).into_iter().chain(list(&schema["allOf"])));
    let choices = list(&schema["anyOf"]).chain(list(&schema["oneOf"]));
    inner.extend(choices.filter(|choice| fits(side, choice, value) != Some(false)));
    if let Some(condition) = schema.get("if") {
        let holds = fits(side, condition, value);
        inner.extend(schema.get("then").filter(|_| holds != Some(false)));
        inner.extend(schema.get("else").filter(|_| holds != Some(true)));
    }
    let dependent = schema["dependentSchemas"].as_object().into_iter().flatten();
    inner.extend(dependent.filter(|(name, _)| value.get(name).is_some()).map(|(_, schema)| schema));
    [schema].into_iter().chain(inner.into_iter().flat_map(|inner| applicable(side, inner, value))).collect()
}

/// Tests a value with the keywords that tell variants apart. Returns `None` if other keywords would have to decide.
///
/// The validator cannot do this, because a variant that forbids other fields fits only once they are removed.
fn fits(side: &SideSchema, schema: &Value, value: &Value) -> Option<bool> {
    let Some(keywords) = schema.as_object() else { return schema.as_bool() };
    let equals =
        |other: &Value| other == value || exact::as_f64(other).is_some_and(|n| Some(n) == exact::as_f64(value));
    let is_scalar = !matches!(type_of(value), "object" | "array");
    let has_type = |name: &Value| name == type_of(value) || (name == "number" && type_of(value) == "integer");
    let compare = |bound: &Value, holds: fn(&f64, &f64) -> bool| match exact::as_f64(value) {
        Some(number) => Some(holds(&number, &exact::as_f64(bound)?)),
        None => Some(true),
    };
    all_hold(keywords.iter().map(|(keyword, given)| match keyword.as_str() {
        "const" if is_scalar => Some(equals(given)),
        "enum" if is_scalar => Some(list(given).any(equals)),
        "type" => Some(has_type(given) || list(given).any(has_type)),
        "pattern" => value.as_str().map_or(Some(true), |text| Some(side.matches(given.as_str()?, text))),
        "minimum" => compare(given, f64::ge),
        "maximum" => compare(given, f64::le),
        "exclusiveMinimum" => compare(given, f64::gt),
        "exclusiveMaximum" => compare(given, f64::lt),
        "required" => {
            let mut names = list(given).filter_map(Value::as_str);
            Some(!value.is_object() || names.all(|name| value.get(name).is_some()))
        }
        "properties" => {
            let properties = given.as_object().into_iter().flatten();
            all_hold(properties.filter_map(|(name, inner)| Some(fits(side, inner, value.get(name)?))))
        }
        "$ref" => fits(side, target(&side.root, schema)?, value),
        "allOf" => all_hold(list(given).map(|inner| fits(side, inner, value))),
        "not" => fits(side, given, value).map(|holds| !holds),
        "title" | "description" => Some(true),
        _ => None,
    }))
}

fn all_hold(results: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut all = Some(true);
    for result in results {
        if result == Some(false) {
            return result;
        }
        all = all.and(result);
    }
    all
}

fn type_of(value: &Value) -> &'static str {
    match (exact::as_f64(value), value) {
        (Some(number), _) if number.fract() == 0.0 => "integer",
        (Some(_), _) => "number",
        (_, Value::Null) => "null",
        (_, Value::Bool(_)) => "boolean",
        (_, Value::String(_)) => "string",
        (_, Value::Array(_)) => "array",
        _ => "object",
    }
}
