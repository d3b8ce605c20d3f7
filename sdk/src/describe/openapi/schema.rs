//! The OpenAPI component schemas. Each type appears once, as `service.Type`, in the form that JSON callers see.

use crate::describe::{Described, DescribedEndpoint};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use wire::limits::{self, keyword};

/// Whether a value is part of a request or of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Request,
    Reply,
}

/// Gives the types of a service their component names.
pub struct Names<'a> {
    service: &'a str,
    /// The types that occur in both requests and replies. The request form gets its own name, because it accepts values
    /// that a reply never contains.
    both: BTreeSet<String>,
}

/// Collects the entries of `components.schemas`.
#[derive(Default)]
pub struct Schemas {
    known: Map<String, Value>,
}

impl Names<'_> {
    pub fn of(service: &Described) -> Names<'_> {
        let of = |side: fn(&DescribedEndpoint) -> &Value| -> BTreeSet<String> {
            let schemas = service.endpoints.iter().map(side);
            schemas.flat_map(|schema| inner(schema).map(|(name, _)| name.to_string()).chain([title(schema)])).collect()
        };
        let (requests, replies) = (of(|endpoint| &endpoint.request), of(|endpoint| &endpoint.response));
        Names { service: &service.name, both: requests.intersection(&replies).cloned().collect() }
    }

    fn component(&self, title: &str, side: Side) -> String {
        let input = if side == Side::Request && self.both.contains(title) { "Input" } else { "" };
        format!("{}.{title}{input}", self.service)
    }
}

impl Schemas {
    /// Registers a root schema and all types that it refers to, and returns a reference to it.
    pub fn add(&mut self, names: &Names, schema: &Value, side: Side) -> Value {
        let title = title(schema);
        let schema = &standard(schema.clone());
        let seen = Seen { names, side, root: &title };
        for (name, part) in inner(schema).chain([(title.as_str(), schema)]) {
            let component = names.component(name, side);
            self.known.entry(component).or_insert_with(|| seen.schema(part));
        }
        json!({"$ref": format!("#/components/schemas/{}", names.component(&title, side))})
    }

    /// Adds one more schema, and returns all schemas sorted by name.
    pub fn with(mut self, name: &str, schema: Value) -> Value {
        self.known.insert(name.to_string(), schema);
        self.known.sort_keys();
        Value::Object(self.known)
    }
}

fn title(schema: &Value) -> String {
    schema["title"].as_str().unwrap_or("Anonymous").to_string()
}

fn inner(schema: &Value) -> impl Iterator<Item = (&str, &Value)> {
    schema["$defs"].as_object().into_iter().flatten().map(|(name, part)| (name.as_str(), part))
}

/// Returns the standalone schema of a top-level field, for a query parameter.
pub fn field(names: &Names, schema: &Value, name: &str) -> Value {
    Seen { names, side: Side::Request, root: &title(schema) }.schema(&standard(schema["properties"][name].clone()))
}

/// Returns the required fields. A field is required if its default value violates its limits.
pub fn required(schema: &Value) -> Vec<String> {
    let fields = schema["properties"].as_object().into_iter().flatten();
    fields.filter(|(_, part)| limits::is_required(part)).map(|(name, _)| name.clone()).collect()
}

/// Converts limits to standard JSON Schema keywords. Limits that have no keyword go into the description.
fn standard(mut schema: Value) -> Value {
    say_bytes(&mut schema);
    limits::open_api(&mut schema);
    schema
}

/// Adds limits in bytes to the description, because JSON Schema can only limit the number of characters.
fn say_bytes(schema: &mut Value) {
    let rules = limits::describe(schema).join(", ");
    match schema {
        Value::Object(parts) => {
            if parts.contains_key(keyword::MAX_BYTES) || parts.contains_key(keyword::MIN_BYTES) {
                let doc = parts.get("description").and_then(Value::as_str).unwrap_or_default();
                let doc = if doc.is_empty() { rules } else { format!("{doc} ({rules})") };
                parts.insert("description".into(), doc.into());
            }
            parts.values_mut().for_each(say_bytes);
        }
        Value::Array(parts) => parts.iter_mut().for_each(say_bytes),
        _ => {}
    }
}

struct Seen<'a> {
    names: &'a Names<'a>,
    side: Side,
    root: &'a str,
}

impl Seen<'_> {
    fn schema(&self, schema: &Value) -> Value {
        let Value::Object(fields) = schema else { return schema.clone() };
        let mut out = Map::new();
        for (keyword, part) in fields {
            let part = match keyword.as_str() {
                // The component's name replaces the title, and a default of zero is implied.
                "$schema" | "$defs" | "title" | "default" | "required" | wire::GROWABLE => continue,
                "$ref" => self.reference(part),
                "properties" | "patternProperties" => {
                    let parts = part.as_object().into_iter().flatten();
                    Value::Object(parts.map(|(name, part)| (name.clone(), self.schema(part))).collect())
                }
                "items" | "additionalProperties" | "propertyNames" | "not" => self.schema(part),
                "anyOf" | "oneOf" | "allOf" | "prefixItems" => {
                    part.as_array().into_iter().flatten().map(|part| self.schema(part)).collect()
                }
                _ => part.clone(),
            };
            out.insert(keyword.clone(), part);
        }
        self.object(schema, &mut out);
        self.wide_integer(&mut out);
        bytes(&mut out);
        words(&mut out);
        Value::Object(out)
    }

    fn reference(&self, path: &Value) -> Value {
        let path = path.as_str().unwrap_or_default();
        let name = path.strip_prefix("#/$defs/").unwrap_or(self.root);
        format!("#/components/schemas/{}", self.names.component(name, self.side)).into()
    }

    fn object(&self, schema: &Value, out: &mut Map<String, Value>) {
        let Some(properties) = schema["properties"].as_object() else { return };
        let required = match self.side {
            Side::Request => required(schema),
            Side::Reply => {
                let present = properties.iter().filter(|(_, field)| !may_be_omitted(schema, field));
                present.map(|(name, _)| name.clone()).collect()
            }
        };
        if !required.is_empty() {
            out.insert("required".into(), required.into());
        }
    }

    /// Describes a 64-bit integer, which is a decimal string in replies and may also be a number in requests. Minimum
    /// and maximum apply only to numbers, so replies omit them.
    fn wide_integer(&self, out: &mut Map<String, Value>) {
        let format = out.get("format").and_then(Value::as_str).unwrap_or_default();
        let digits = match format {
            "int64" => "-?[0-9]{1,19}",
            "uint64" => "[0-9]{1,20}",
            _ => return,
        };
        let may_be_null = out.get("type").is_some_and(Value::is_array);
        let mut kinds = vec!["string"];
        if self.side == Side::Request {
            kinds.push("integer");
        }
        if may_be_null {
            kinds.push("null");
        }
        out.insert("type".into(), if kinds.len() == 1 { json!("string") } else { json!(kinds) });
        out.insert("pattern".into(), format!("^{digits}$").into());
        if self.side == Side::Reply {
            out.shift_remove("minimum");
            out.shift_remove("maximum");
        }
    }
}

fn bytes(out: &mut Map<String, Value>) {
    if out.get("format").is_some_and(|format| format == "byte") {
        out.insert("contentEncoding".into(), "base64".into());
    }
}

/// schemars describes an enum with documented variants as a list of constants. This turns it into an `enum`, and moves
/// the variants' docs into the description.
fn words(out: &mut Map<String, Value>) {
    let Some(parts) = out.get("oneOf").and_then(Value::as_array) else { return };
    let Some(words) = parts.iter().map(|part| part["const"].as_str()).collect::<Option<Vec<_>>>() else { return };
    let description = words.iter().zip(parts).map(|(word, part)| match part["description"].as_str() {
        Some(doc) => format!("\n- `{word}`: {doc}"),
        None => format!("\n- `{word}`"),
    });
    let doc = out.get("description").and_then(Value::as_str).unwrap_or_default();
    let doc = format!("{doc}{}", description.collect::<String>());
    let words = json!(words);
    out.shift_remove("oneOf");
    out.insert("type".into(), "string".into());
    out.insert("enum".into(), words);
    out.insert("description".into(), doc.into());
}

/// Returns whether a reply leaves an optional field out if it has no value. The schema then states no default for it.
fn may_be_omitted(object: &Value, field: &Value) -> bool {
    let has_null_type = field["type"].as_array().is_some_and(|types| types.contains(&json!("null")));
    let has_null_choice = field["anyOf"].as_array().is_some_and(|choices| choices.contains(&json!({"type": "null"})));
    object[wire::GROWABLE] == true && field.get("default").is_none() && (has_null_type || has_null_choice)
}
