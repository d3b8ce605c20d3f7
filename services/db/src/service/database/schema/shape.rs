//! What a JSON Schema says about a path: which types its value can have, and which names are declared beside it.
//!
//! The answers err on the side of allowing too much, so that no valid path is reported. The schema must have been
//! measured, which bounds the recursion through `$ref`.

use super::formats;
use serde_json::Value;
use wire::exact;

/// A set of JSON types. It is empty for a field that cannot exist.
pub type Types = u8;
pub const NULL: Types = 1;
pub const TEXT: Types = 2;
pub const NUMBER: Types = 4;
pub const BOOLEAN: Types = 8;
pub const LIST: Types = 16;
pub const OBJECT: Types = 32;
pub const ANY: Types = 63;

/// The keywords whose value is a schema or a list of schemas.
const WITH_SCHEMAS: &str = "additionalProperties unevaluatedProperties propertyNames items prefixItems contains \
    unevaluatedItems allOf anyOf oneOf not if then else contentSchema";
/// The keywords whose value has a schema for each name.
const WITH_NAMES: &str = "properties patternProperties dependentSchemas $defs definitions";
const OTHERS: &str = "$schema $id $ref $anchor $dynamicAnchor $comment $vocabulary type enum const multipleOf maximum \
    exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern maxItems minItems uniqueItems maxContains \
    minContains maxProperties minProperties required dependentRequired dependencies format contentEncoding \
    contentMediaType title description default deprecated readOnly writeOnly examples";

pub fn type_of(value: &Value) -> Types {
    match value {
        Value::Null => NULL,
        Value::String(_) => TEXT,
        Value::Bool(_) => BOOLEAN,
        Value::Array(_) => LIST,
        Value::Object(_) if exact::digits(value).is_none() => OBJECT,
        _ => NUMBER,
    }
}

/// Names types in a message.
pub fn describe(types: Types) -> String {
    let names = [(TEXT, "text"), (NUMBER, "a number"), (BOOLEAN, "a boolean"), (LIST, "a list"), (OBJECT, "an object")];
    let names: Vec<_> = names.into_iter().filter(|(one, _)| types & one != 0).map(|(_, name)| name).collect();
    if names.is_empty() { "null".into() } else { names.join(" or ") }
}

/// The root of a JSON Schema. Null stands for a table without one.
#[derive(Clone, Copy)]
pub struct Shape<'a>(pub &'a Value);

impl<'a> Shape<'a> {
    /// Returns the types of the value at `path`, which continues into the items of arrays.
    pub fn types(self, path: &[String]) -> Types {
        self.types_in(self.0, path)
    }

    fn types_in(self, schema: &'a Value, path: &[String]) -> Types {
        if !schema.is_object() {
            return if schema.as_bool() == Some(false) { 0 } else { ANY };
        }
        let mut types = own_types(schema);
        if let Some((name, rest)) = path.split_first() {
            if types == ANY {
                types = if schema.get("items").is_some() { LIST } else { OBJECT };
            }
            let in_object = if types & OBJECT == 0 { 0 } else { self.of_property(schema, name, rest) };
            let items = if schema.get("prefixItems").is_some() { &Value::Null } else { &schema["items"] };
            types = in_object | if types & LIST == 0 { 0 } else { self.types_in(items, path) };
        }
        for part in self.target(schema).into_iter().chain(list(&schema["allOf"])) {
            types &= self.types_in(part, path);
        }
        for choices in ["anyOf", "oneOf"].into_iter().filter_map(|keyword| schema[keyword].as_array()) {
            types &= choices.iter().fold(0, |types, choice| types | self.types_in(choice, path));
        }
        types
    }

    fn of_property(self, schema: &'a Value, name: &str, rest: &[String]) -> Types {
        let has_pattern = |schema: &Value| keys(&schema["patternProperties"]).any(|pattern| may_match(pattern, name));
        match (schema["properties"].get(name), schema.get("additionalProperties")) {
            (Some(property), _) => self.types_in(property, rest),
            _ if has_pattern(schema) => ANY,
            (None, Some(others)) => self.types_in(others, rest),
            (None, None) => {
                let Some(others) = schema.get("unevaluatedProperties") else { return ANY };
                let evaluates = |part: &Value| {
                    let takes_all = |keyword: &str| part.get(keyword).is_some_and(|it| it.as_bool() != Some(false));
                    let is_named = part["properties"].get(name).is_some() || has_pattern(part);
                    is_named || takes_all("additionalProperties") || takes_all("unevaluatedProperties")
                };
                if self.parts(schema).into_iter().skip(1).any(evaluates) { ANY } else { self.types_in(others, rest) }
            }
        }
    }

    fn target(self, schema: &Value) -> Option<&'a Value> {
        self.0.pointer(schema["$ref"].as_str()?.strip_prefix('#')?)
    }

    /// Returns `schema`, and all schemas that may describe the same value or its items.
    fn parts(self, schema: &'a Value) -> Vec<&'a Value> {
        let mut parts = vec![schema];
        for (keyword, value) in schema.as_object().into_iter().flatten() {
            let inner: Vec<&Value> = match keyword.as_str() {
                "$ref" => self.target(schema).into_iter().collect(),
                "allOf" | "anyOf" | "oneOf" | "prefixItems" => list(value).collect(),
                "if" | "then" | "else" | "items" => vec![value],
                "dependentSchemas" => value.as_object().into_iter().flat_map(|all| all.values()).collect(),
                _ => continue,
            };
            parts.extend(inner.into_iter().flat_map(|inner| self.parts(inner)));
        }
        parts
    }

    /// Returns the names that are declared in the object at `path`.
    pub fn names(self, path: &[String]) -> Vec<&'a str> {
        let mut parts = self.parts(self.0);
        for name in path {
            let properties = parts.into_iter().filter_map(|part| part["properties"].get(name));
            parts = properties.flat_map(|property| self.parts(property)).collect();
        }
        let of = |part: &'a Value| keys(&part["properties"]).chain(list(&part["required"]).filter_map(Value::as_str));
        parts.into_iter().flat_map(of).collect()
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn keys(value: &Value) -> impl Iterator<Item = &str> {
    value.as_object().into_iter().flatten().map(|(name, _)| name.as_str())
}

fn own_types(schema: &Value) -> Types {
    let named = |name: &Value| match name.as_str() {
        Some("null") => NULL,
        Some("string") => TEXT,
        Some("integer" | "number") => NUMBER,
        Some("boolean") => BOOLEAN,
        Some("array") => LIST,
        Some("object") => OBJECT,
        _ => ANY,
    };
    let stated = schema["type"].as_array().map(|names| names.iter().fold(0, |all, name| all | named(name)));
    let listed = schema["enum"].as_array().map(|values| values.iter().fold(0, |all, value| all | type_of(value)));
    stated.unwrap_or_else(|| named(&schema["type"])) & listed.unwrap_or(ANY) & schema.get("const").map_or(ANY, type_of)
}

/// Whether a pattern might match a name. Only a literal prefix is compared, which saves compiling the pattern.
fn may_match(pattern: &str, name: &str) -> bool {
    let Some(rest) = pattern.strip_prefix('^').filter(|_| !pattern.contains('|')) else { return true };
    let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c)).unwrap_or(rest.len());
    let is_last_optional = rest[end..].starts_with(['?', '*', '{']);
    name.starts_with(&rest[..end.saturating_sub(usize::from(is_last_optional))])
}

/// Returns the name that is nearest to `name`, if it takes at most `edits` to get there. Case and separators are free.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>, edits: usize) -> Option<&'a str> {
    let plain = |name: &str| {
        let mut letters = name.to_lowercase();
        letters.retain(|letter| !['_', '-', ' '].contains(&letter));
        letters
    };
    let wanted = plain(name);
    let distance = |other: &'a str| {
        let letters = Some(plain(other)).filter(|it| it.len().abs_diff(wanted.len()) <= 2 * edits && it.len() <= 64)?;
        Some((strsim::osa_distance(&wanted, &letters), other)).filter(|(distance, _)| *distance <= edits)
    };
    known.into_iter().filter(|other| *other != name).filter_map(distance).min().map(|(_, other)| other)
}

/// Calls `visit` with the place, the name and the value of each keyword in `schema` and its subschemas.
pub fn visit_keywords(place: &str, schema: &Value, visit: &mut dyn FnMut(&str, &str, &Value)) {
    for (at, inner) in list(schema).enumerate() {
        visit_keywords(&format!("{place}.{at}"), inner, visit);
    }
    for (keyword, value) in schema.as_object().into_iter().flatten() {
        visit(place, keyword, value);
        let is_in = |keywords: &str| keywords.split(' ').any(|known| known == keyword);
        if is_in(WITH_SCHEMAS) {
            visit_keywords(&format!("{place}.{keyword}"), value, visit);
        } else if is_in(WITH_NAMES) {
            for (name, inner) in value.as_object().into_iter().flatten() {
                visit_keywords(&format!("{place}.{keyword}.{name}"), inner, visit);
            }
        }
    }
}

/// Adds a message for each keyword and each format in `schema` that the validator ignores.
pub fn unknown_keywords(place: &str, schema: &Value, found: &mut Vec<String>) {
    let known = || [WITH_SCHEMAS, WITH_NAMES, OTHERS].into_iter().flat_map(|keywords| keywords.split(' '));
    visit_keywords(place, schema, &mut |place, keyword, value| {
        if let ("format", Some(format)) = (keyword, value.as_str())
            && !formats::known().any(|known| known == format)
        {
            let advice = match nearest(format, formats::known(), 1 + format.len() / 4) {
                Some(meant) => format!("Did you mean {meant}?"),
                None => "Use pattern to enforce it, or x-format to describe it".into(),
            };
            found.push(format!("{place}: the format {format:.64} is not known, and has no effect. {advice}"));
        }
        if keyword.starts_with("x-") || known().any(|known| known == keyword) {
            return;
        }
        let advice = match nearest(keyword, known(), 2) {
            _ if keyword == "unique" => "Use a unique index".into(),
            Some(meant) => format!("Did you mean {meant}?"),
            None => "Start a keyword of your own with x-".into(),
        };
        found.push(format!("{place}: {keyword} is not a keyword of JSON Schema, and has no effect. {advice}"));
    });
}
