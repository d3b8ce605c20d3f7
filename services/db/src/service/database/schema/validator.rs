//! Validation of records with JSON Schema 2020-12.
//!
//! Validation runs on the shard, so its cost must be bounded. A schema is therefore measured, with its references
//! expanded, before the library sees it. Its patterns run in linear time, and it cannot load other documents.

use super::{formats, patterns};
use jsonschema::ValidationError;
use jsonschema::error::ValidationErrorKind;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use wire::{BadField, exact};

const SUBSCHEMAS_MAX: usize = 2000;
const DEPTH_MAX: usize = 40;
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
    pub has_format: bool,
}

/// Whether a validator enforces the keyword `format`.
#[derive(Clone, Copy, PartialEq)]
enum Formats {
    Enforced,
    Ignored,
}

/// What a schema contains, with its references expanded.
#[derive(Default)]
pub struct Measure {
    subschemas: usize,
    values: usize,
    pub patterns: BTreeSet<String>,
    has_format: bool,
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
        Validator::compile(schema, Formats::Enforced)
    }

    /// Like [`Validator::new`], for values that may have been stored before their format was declared.
    pub fn without_formats(schema: &Value) -> Result<Validator, String> {
        Validator::compile(schema, Formats::Ignored)
    }

    fn compile(schema: &Value, formats: Formats) -> Result<Validator, String> {
        let Measure { values, has_format, .. } = Measure::of(schema)?;
        let mut schema = schema.clone();
        exact::round(&mut schema);
        rewrite(&mut schema, formats);
        let options = patterns::options(patterns::BYTES_MAX);
        let options = if formats == Formats::Enforced { formats::enforce(options) } else { options };
        let compiled = options.build(&schema).map_err(|error| shortened(format!("{}: {error}", path(&error))))?;
        Ok(Validator { compiled, values, has_format })
    }

    /// Returns the first problem of `value`, after the name of its field. The text never quotes the value, because an
    /// end user may be allowed to change a record but not to read it.
    pub fn problem(&self, mut value: Value) -> Option<String> {
        exact::round(&mut value);
        let error = self.compiled.validate(&value).err()?;
        Some(shortened(format!("{}: {}", path(&error), describe(&error))))
    }

    /// Returns every problem of `value`, likewise without quoting it.
    pub fn bad_fields(&self, value: Value) -> Vec<BadField> {
        self.bad_fields_since(&Value::Null, value)
    }

    /// Like [`Validator::bad_fields`], but a string that `held` has in the same field need not have its format.
    pub fn bad_fields_since(&self, held: &Value, mut value: Value) -> Vec<BadField> {
        exact::round(&mut value);
        let is_new = |error: &ValidationError| !is_format_of_held(error, held);
        let errors: Vec<_> = match count_values(&value).saturating_mul(self.values) <= PAIRS_MAX {
            true => self.compiled.iter_errors(&value).filter(is_new).take(BAD_FIELDS_MAX).collect(),
            false => self.compiled.validate(&value).err().into_iter().collect(),
        };
        let mut found = vec![];
        for error in &errors {
            let (keyword, problem) = (error.kind().keyword(), shortened(describe(error)));
            let bad = |field| BadField { field: shortened(field), keyword: keyword.into(), problem: problem.clone() };
            found.extend(paths(error).into_iter().take(BAD_FIELDS_MAX - found.len()).map(bad));
        }
        found
    }
}

/// Restates what the library would not check, or would check at a needless cost.
fn rewrite(schema: &mut Value, formats: Formats) {
    schema.as_array_mut().into_iter().flatten().for_each(|inner| rewrite(inner, formats));
    let Value::Object(keywords) = schema else { return };
    for (keyword, value) in keywords.iter_mut() {
        match (keyword.as_str(), value) {
            ("const" | "enum" | "default" | "examples", _) => {}
            ("properties" | "patternProperties" | "dependentSchemas" | "$defs", Value::Object(named)) => {
                named.values_mut().for_each(|inner| rewrite(inner, formats));
            }
            (_, inner) => rewrite(inner, formats),
        }
    }
    let format = keywords.get("format").and_then(Value::as_str).filter(|_| formats == Formats::Enforced);
    let mut added = Vec::from_iter(format.and_then(formats::bounds));
    // When it lists all errors, the library would run the pattern on a value that is too long.
    if let Some(length) = keywords.get("maxLength").and_then(Value::as_u64)
        && keywords.get("pattern").is_some_and(Value::is_string)
    {
        added.push(json!({"if": {"maxLength": length}, "then": {"pattern": keywords.shift_remove("pattern")}}));
    }
    if !added.is_empty()
        && let Value::Array(all) = keywords.entry("allOf").or_insert(json!([]))
    {
        all.append(&mut added);
    }
}

/// Whether an error only says that strings lack their format, and `held` has them already.
fn is_format_of_held(error: &ValidationError, held: &Value) -> bool {
    let are_all =
        |errors: &Vec<ValidationError>| !errors.is_empty() && errors.iter().all(|it| is_format_of_held(it, held));
    match error.kind() {
        ValidationErrorKind::Format { .. } => holds(held, &names(error), error.instance()),
        ValidationErrorKind::AnyOf { context } | ValidationErrorKind::OneOfNotValid { context } => {
            context.iter().any(are_all)
        }
        _ => false,
    }
}

/// Whether `held` has a value at a path. The position in a list does not matter.
fn holds(held: &Value, path: &[String], value: &Value) -> bool {
    match (held, path) {
        (_, []) => held == value,
        (Value::Array(items), [_, rest @ ..]) => items.iter().any(|item| holds(item, rest, value)),
        (_, [name, rest @ ..]) => held.get(name).is_some_and(|inner| holds(inner, rest, value)),
    }
}

fn describe(error: &ValidationError) -> String {
    match error.kind() {
        ValidationErrorKind::Format { format } => format!("must have the format {format}{}", advice(format)),
        _ => error.masked().to_string(),
    }
}

/// Explains the formats that refuse what people commonly write.
fn advice(format: &str) -> &'static str {
    match format {
        "time" => ", with seconds and a zone, such as 10:30:00Z",
        "date-time" => ", such as 2026-01-31T12:00:00Z",
        "email" => " (idn-email also admits letters beyond ASCII)",
        "uri" => " (iri also admits letters beyond ASCII)",
        _ => "",
    }
}

/// Returns the names and positions that lead to the value of an error.
fn names(error: &ValidationError) -> Vec<String> {
    let escaped = error.instance_path().as_str().split('/').skip(1);
    escaped.map(|name| name.replace("~1", "/").replace("~0", "~")).collect()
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
    let outer = names(error).join(".");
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
