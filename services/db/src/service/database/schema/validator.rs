//! Validation of records with JSON Schema 2020-12.
//!
//! Validation runs on the shard, so its cost must be bounded. A schema is therefore measured, with its references
//! expanded, before the library sees it. Its patterns run in linear time, and it cannot load other documents.

use jsonschema::error::ValidationErrorKind;
use jsonschema::{Draft, PatternOptions, ValidationError};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use wire::{BadField, exact};

const SUBSCHEMAS_MAX: usize = 2000;
const DEPTH_MAX: usize = 40;
const PATTERN_BYTES_MAX: usize = 1 << 20;
const PROBLEM_BYTES_MAX: usize = 400;
const BAD_FIELDS_MAX: usize = 100;
/// The library collects all errors at once, and each value of a record can break each part of a schema. If there are
/// more such pairs than this, only the first error is listed.
const PAIRS_MAX: usize = 250_000;
const DIALECT: &str = "https://json-schema.org/draft/2020-12/schema";

pub struct Validator {
    compiled: jsonschema::Validator,
    /// The number of JSON values in the schema, with its references expanded.
    values: usize,
}

/// What a schema contains, with its references expanded.
#[derive(Default)]
pub struct Measure {
    subschemas: usize,
    values: usize,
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
        self.values += weight;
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
        let (values, mut schema) = (Measure::of(schema)?.values, schema.clone());
        exact::round(&mut schema);
        let compiled = options.build(&schema).map_err(|error| shortened(format!("{}: {error}", path(&error))))?;
        Ok(Validator { compiled, values })
    }

    /// Returns the first problem of `value`, after the name of its field. The text never quotes the value, because an
    /// end user may be allowed to change a record but not to read it.
    pub fn problem(&self, mut value: Value) -> Option<String> {
        exact::round(&mut value);
        let error = self.compiled.validate(&value).err()?;
        Some(shortened(format!("{}: {}", path(&error), error.masked())))
    }

    /// Returns every problem of `value`, likewise without quoting it.
    pub fn bad_fields(&self, mut value: Value) -> Vec<BadField> {
        exact::round(&mut value);
        let errors: Vec<_> = match count_values(&value).saturating_mul(self.values) <= PAIRS_MAX {
            true => self.compiled.iter_errors(&value).take(BAD_FIELDS_MAX).collect(),
            false => self.compiled.validate(&value).err().into_iter().collect(),
        };
        let mut found = vec![];
        for error in &errors {
            let (keyword, problem) = (error.kind().keyword(), shortened(error.masked().to_string()));
            let bad = |field| BadField { field: shortened(field), keyword: keyword.into(), problem: problem.clone() };
            found.extend(paths(error).into_iter().take(BAD_FIELDS_MAX - found.len()).map(bad));
        }
        found
    }
}

fn count_values(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(count_values).sum::<usize>(),
        Value::Object(object) => object.values().map(count_values).sum(),
        _ => 0,
    }
}

/// Returns the dotted paths of the fields that an error is about. The empty path stands for the whole record.
fn paths(error: &ValidationError) -> Vec<String> {
    let names = error.instance_path().as_str().split('/').skip(1);
    let outer = names.map(|name| name.replace("~1", "/").replace("~0", "~")).collect::<Vec<_>>().join(".");
    let within = |name: &str| if outer.is_empty() { name.to_string() } else { format!("{outer}.{name}") };
    match error.kind() {
        ValidationErrorKind::Required { property } => vec![within(property.as_str().unwrap_or_default())],
        ValidationErrorKind::AdditionalProperties { unexpected }
        | ValidationErrorKind::UnevaluatedProperties { unexpected } => {
            unexpected.iter().take(BAD_FIELDS_MAX).map(|name| within(name)).collect()
        }
        _ => vec![outer],
    }
}

fn path(error: &ValidationError) -> String {
    paths(error).into_iter().find(|path| !path.is_empty()).unwrap_or_else(|| "record".into())
}

fn shortened(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(PROBLEM_BYTES_MAX));
    text
}

/// The fields that get their defaults.
#[derive(Clone, Copy, PartialEq)]
pub enum Defaults {
    All,
    Required,
}

/// Gives missing fields the `default` that `schema` has for them under `properties`, at any depth.
pub fn fill_defaults(schema: &Value, data: &mut Map<String, Value>, which: Defaults) {
    fill(schema, &expanded(schema, schema), data, which);
}

/// Returns a subschema and those that it includes with `$ref` and `allOf`. [`Measure`] has ruled out cycles.
fn expanded<'a>(root: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    let target = schema["$ref"].as_str().and_then(|reference| root.pointer(reference.strip_prefix('#')?));
    let included = target.into_iter().chain(schema["allOf"].as_array().into_iter().flatten());
    [schema].into_iter().chain(included.flat_map(|inner| expanded(root, inner))).collect()
}

fn fill(root: &Value, schemas: &[&Value], data: &mut Map<String, Value>, which: Defaults) {
    let required = || schemas.iter().filter_map(|schema| schema["required"].as_array()).flatten();
    for (name, property) in schemas.iter().filter_map(|schema| schema["properties"].as_object()).flatten() {
        let is_missing = !data.contains_key(name);
        if is_missing
            && let Some(default) = expanded(root, property).into_iter().find_map(|schema| schema.get("default"))
            && (which == Defaults::All || required().any(|other| other == name))
        {
            data.insert(name.clone(), default.clone());
        }
        if let Some(inner) = data.get_mut(name).filter(|inner| exact::digits(inner).is_none())
            && let Value::Object(inner) = inner
        {
            fill(root, &expanded(root, property), inner, if is_missing { Defaults::All } else { which });
        }
    }
}
