//! Validation of records with JSON Schema 2020-12.
//!
//! Validation runs on the shard, so its cost must be bounded. A schema is therefore measured, with its references
//! expanded, before the library sees it. Its patterns run in linear time, and it cannot load other documents.

use jsonschema::error::ValidationErrorKind;
use jsonschema::{Draft, PatternOptions, ValidationError};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use wire::exact;

const SUBSCHEMAS_MAX: usize = 2000;
const DEPTH_MAX: usize = 40;
const PATTERN_BYTES_MAX: usize = 1 << 20;
const PROBLEM_BYTES_MAX: usize = 400;
const DIALECT: &str = "https://json-schema.org/draft/2020-12/schema";

pub struct Validator(jsonschema::Validator);

/// What a schema contains, with its references expanded.
#[derive(Default)]
pub struct Measure {
    subschemas: usize,
    pub patterns: BTreeSet<String>,
    pub has_format: bool,
}

impl Measure {
    /// Measures a schema, or says why it is not supported.
    pub fn of(schema: &Value) -> Result<Measure, String> {
        let mut measure = Measure::default();
        measure.visit(schema, schema, 0, 1).map(|()| measure)
    }

    /// Adds `value` and everything in it to the measurement. Every object counts as a subschema, because a `$ref` can
    /// point at any object. `weight` is how many times `value` is evaluated during validation.
    fn visit(&mut self, root: &Value, value: &Value, depth: usize, weight: usize) -> Result<(), String> {
        if depth > DEPTH_MAX {
            return Err(format!("is recursive, or nested deeper than {DEPTH_MAX} levels"));
        }
        let object = match value {
            Value::Object(object) => object,
            Value::Array(items) => return items.iter().try_for_each(|item| self.visit(root, item, depth + 1, weight)),
            _ => return Ok(()),
        };
        self.subschemas += weight;
        if self.subschemas > SUBSCHEMAS_MAX {
            return Err(format!("has over {SUBSCHEMAS_MAX} subschemas once its references are expanded"));
        }
        let text = |keyword: &str| object.get(keyword).and_then(Value::as_str);
        if text("$dynamicRef").or(text("$recursiveRef")).is_some() || (depth > 0 && text("$id").is_some()) {
            return Err("$dynamicRef, $recursiveRef and a nested $id are not supported".into());
        }
        if text("$schema").is_some_and(|dialect| dialect.trim_end_matches('#') != DIALECT) {
            return Err(format!("$schema must be {DIALECT}, or be left out"));
        }
        self.has_format |= text("format").is_some();
        self.patterns.extend(text("pattern").map(String::from));
        let by_pattern = object.get("patternProperties").and_then(Value::as_object);
        self.patterns.extend(by_pattern.into_iter().flat_map(Map::keys).cloned());
        // These keywords evaluate their siblings a second time.
        let repeats = ["unevaluatedProperties", "unevaluatedItems"].iter().filter(|word| object.contains_key(**word));
        let weight = weight * (1 + repeats.count());
        if let Some(reference) = text("$ref") {
            let target = reference.strip_prefix('#').filter(|pointer| !pointer.contains('%'));
            let target = target.and_then(|pointer| root.pointer(pointer));
            let target =
                target.ok_or_else(|| format!("$ref {reference} must point into this schema, like #/$defs/x"))?;
            self.visit(root, target, depth + 1, weight)?;
        }
        object.values().try_for_each(|inner| self.visit(root, inner, depth + 1, weight))
    }
}

impl Validator {
    /// Compiles a schema that [`Measure::of`] has accepted.
    pub fn new(schema: &Value) -> Result<Validator, String> {
        let patterns = PatternOptions::regex().size_limit(PATTERN_BYTES_MAX).dfa_size_limit(PATTERN_BYTES_MAX);
        let options = jsonschema::options().with_draft(Draft::Draft202012).offline().with_pattern_options(patterns);
        let mut schema = schema.clone();
        exact::round(&mut schema);
        options.build(&schema).map(Validator).map_err(|error| shortened(format!("{}: {error}", path(&error))))
    }

    /// Returns the first problem of `value`, after the name of its field. The text never quotes the value, because an
    /// end user may be allowed to change a record but not to read it.
    pub fn problem(&self, mut value: Value) -> Option<String> {
        exact::round(&mut value);
        let error = self.0.validate(&value).err()?;
        Some(shortened(format!("{}: {}", path(&error), error.masked())))
    }
}

/// Returns the dotted path of the field that an error is about.
fn path(error: &ValidationError) -> String {
    let names = error.instance_path().as_str().split('/').skip(1);
    let mut names: Vec<String> = names.map(|name| name.replace("~1", "/").replace("~0", "~")).collect();
    match error.kind() {
        ValidationErrorKind::Required { property } => names.extend(property.as_str().map(String::from)),
        ValidationErrorKind::AdditionalProperties { unexpected }
        | ValidationErrorKind::UnevaluatedProperties { unexpected } => names.extend(unexpected.first().cloned()),
        _ => {}
    }
    if names.is_empty() { "record".into() } else { names.join(".") }
}

fn shortened(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(PROBLEM_BYTES_MAX));
    text
}

/// Gives each missing field the `default` that `schema` has for it under `properties`, at any depth.
pub fn fill_defaults(schema: &Value, data: &mut Map<String, Value>) {
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        if let Some(default) = property.get("default").filter(|_| !data.contains_key(name)) {
            data.insert(name.clone(), default.clone());
        }
        if let Some(inner) = data.get_mut(name).filter(|inner| exact::digits(inner).is_none())
            && let Value::Object(inner) = inner
        {
            fill_defaults(property, inner);
        }
    }
}
