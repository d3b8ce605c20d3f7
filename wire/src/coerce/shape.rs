//! Shapes: the parts of a JSON Schema that coercion needs, in compiled form.

use super::Coercer;
use crate::limits;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The form that the values of a type have in JSON.
#[derive(Debug)]
pub enum Shape {
    /// Free-form JSON, or a schema that coercion does not inspect, such as an enum that carries data.
    Any,
    Null,
    Bool,
    Int(Int),
    Float {
        max: f64,
    },
    Text,
    /// Bytes, written as base64.
    Bytes,
    /// A timestamp in RFC 3339 format.
    Time,
    /// One of these strings. The first is the zero value.
    Choice(Vec<String>),
    List(Box<Shape>),
    Map(Box<Shape>),
    Message(Message),
    /// An optional value, for which `null` is valid and distinct from the zero value.
    Maybe(Box<Shape>),
    /// An index into the coercer's list of shapes, which lets a type contain itself.
    Ref(usize),
}

/// An integer type: its width and range.
#[derive(Clone, Copy, Debug)]
pub struct Int {
    pub bits: u8,
    pub min: i128,
    pub max: i128,
}

/// An object with named fields.
#[derive(Debug, Default)]
pub struct Message {
    pub fields: Vec<Field>,
    /// The index of each field by its declared name.
    pub exact: BTreeMap<String, usize>,
    /// The index of each field by its snake_case and camelCase spellings, where those differ from the declared name.
    pub aliases: BTreeMap<String, usize>,
}

impl Message {
    /// Returns the field that a caller means by `name`, which is its declared name or an alias.
    pub fn field(&self, name: &str) -> Option<&Field> {
        self.exact.get(name).or_else(|| self.aliases.get(name)).map(|&at| &self.fields[at])
    }
}

/// A named field.
#[derive(Debug)]
pub struct Field {
    pub name: String,
    pub shape: Shape,
    /// Whether the field must be present, because the type's derived `Deserialize` has no default for it.
    pub required: bool,
    /// The value that the field has if it is left out, if the schema states one.
    pub default: Option<Value>,
    pub doc: String,
    pub limits: Vec<String>,
    pub must_be_given: bool,
}

pub fn compile(schema: &Value) -> Coercer {
    let empty = Map::new();
    let defs = schema.get("$defs").and_then(Value::as_object).unwrap_or(&empty);
    let names: BTreeMap<&str, usize> = defs.keys().enumerate().map(|(n, name)| (name.as_str(), n + 1)).collect();
    let compiler = Compiler { names };
    let shapes = std::iter::once(schema).chain(defs.values()).map(|schema| compiler.shape(schema)).collect();
    Coercer { shapes }
}

struct Compiler<'a> {
    names: BTreeMap<&'a str, usize>,
}

impl Compiler<'_> {
    fn shape(&self, schema: &Value) -> Shape {
        if let Some(target) = schema.get("$ref").and_then(Value::as_str) {
            let name = target.rsplit('/').next().unwrap_or(target);
            return Shape::Ref(self.names.get(name).copied().unwrap_or(0));
        }
        for several in ["anyOf", "oneOf", "allOf"] {
            if let Some(parts) = schema.get(several).and_then(Value::as_array) {
                return self.one_of(parts);
            }
        }
        if let Some(words) = schema.get("enum").and_then(Value::as_array) {
            let words: Option<Vec<String>> = words.iter().map(|word| word.as_str().map(str::to_string)).collect();
            return words.filter(|words| !words.is_empty()).map_or(Shape::Any, Shape::Choice);
        }
        match schema.get("type") {
            Some(Value::String(kind)) => self.of_type(kind, schema),
            Some(Value::Array(kinds)) => {
                let named: Vec<&str> = kinds.iter().filter_map(Value::as_str).filter(|&kind| kind != "null").collect();
                match named[..] {
                    [kind] if named.len() < kinds.len() => Shape::Maybe(Box::new(self.of_type(kind, schema))),
                    [kind] => self.of_type(kind, schema),
                    _ => Shape::Any,
                }
            }
            _ => Shape::Any,
        }
    }

    /// Compiles a list of alternatives: either `T or null`, or an enum of documented strings. Anything else becomes
    /// `Shape::Any`.
    fn one_of(&self, parts: &[Value]) -> Shape {
        let is_null = |part: &&Value| part.get("type").and_then(Value::as_str) == Some("null");
        let solid: Vec<&Value> = parts.iter().filter(|part| !is_null(part)).collect();
        if let [only] = solid[..] {
            let inner = self.shape(only);
            return if solid.len() < parts.len() { Shape::Maybe(Box::new(inner)) } else { inner };
        }
        let mut words = vec![];
        for part in &solid {
            match (part.get("const").and_then(Value::as_str), part.get("enum").and_then(Value::as_array)) {
                (Some(word), _) => words.push(word.to_string()),
                (None, Some(several)) => words.extend(several.iter().filter_map(Value::as_str).map(str::to_string)),
                (None, None) => return Shape::Any,
            }
        }
        if words.is_empty() { Shape::Any } else { Shape::Choice(words) }
    }

    fn of_type(&self, kind: &str, schema: &Value) -> Shape {
        let format = schema.get("format").and_then(Value::as_str).unwrap_or_default();
        match kind {
            "null" => Shape::Null,
            "boolean" => Shape::Bool,
            "integer" => Shape::Int(int(format)),
            "number" => Shape::Float { max: if format == "float" { f64::from(f32::MAX) } else { f64::MAX } },
            "string" => match format {
                "byte" => Shape::Bytes,
                "date-time" => Shape::Time,
                _ => Shape::Text,
            },
            // A tuple (`prefixItems`) has a different type at each position, so its items are treated as free-form
            // JSON.
            "array" => Shape::List(Box::new(schema.get("items").map_or(Shape::Any, |items| self.shape(items)))),
            "object" => self.object(schema),
            _ => Shape::Any,
        }
    }

    fn object(&self, schema: &Value) -> Shape {
        let Some(properties) = schema.get("properties").and_then(Value::as_object) else {
            let patterns = schema.get("patternProperties").and_then(|patterns| patterns.as_object()?.values().next());
            let rest = schema.get("additionalProperties").filter(|rest| !rest.is_boolean()).or(patterns);
            return match (rest, schema.get("additionalProperties")) {
                (Some(rest), _) => Shape::Map(Box::new(self.shape(rest))),
                (None, Some(Value::Bool(true))) => Shape::Map(Box::new(Shape::Any)),
                (None, _) => Shape::Message(Message::default()),
            };
        };
        let required: Vec<&str> =
            schema.get("required").and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str).collect();
        let mut message = Message::default();
        for (name, part) in properties {
            let at = message.fields.len();
            message.exact.insert(name.clone(), at);
            // The third spelling covers names such as `shortURL`, whose snake_case form `short_url` becomes `shortUrl`
            // in camelCase.
            let spellings = [camel_case(name), snake_case(name), camel_case(&snake_case(name))];
            message.aliases.extend(spellings.into_iter().filter(|alias| alias != name).map(|alias| (alias, at)));
            message.fields.push(Field {
                shape: self.shape(part),
                required: required.contains(&name.as_str()),
                default: part.get("default").cloned(),
                doc: part.get("description").and_then(Value::as_str).unwrap_or_default().to_string(),
                limits: limits::describe(part),
                must_be_given: limits::is_required(part),
                name: name.clone(),
            });
        }
        Shape::Message(message)
    }
}

/// Returns the range for a `format` name of schemars. An integer of unknown width is treated as 64-bit.
fn int(format: &str) -> Int {
    let digits = format.trim_start_matches("uint").trim_start_matches("int");
    let bits = digits.parse::<u8>().ok().filter(|bits| matches!(bits, 8 | 16 | 32 | 64)).unwrap_or(64);
    match format.starts_with('u') {
        true => Int { bits, min: 0, max: (1_i128 << bits) - 1 },
        false => Int { bits, min: -(1_i128 << (bits - 1)), max: (1_i128 << (bits - 1)) - 1 },
    }
}

/// `session_id` → `sessionId`.
pub fn camel_case(name: &str) -> String {
    let mut out = String::with_capacity(name.len());
    let mut raise = false;
    for letter in name.chars() {
        match letter {
            '_' if !out.is_empty() => raise = true,
            letter if raise => {
                out.extend(letter.to_uppercase());
                raise = false;
            }
            letter => out.push(letter),
        }
    }
    out
}

/// `orderBy` → `order_by`, and `shortURL` → `short_url`.
fn snake_case(name: &str) -> String {
    let mut out = String::with_capacity(name.len());
    let mut is_after_lower = false;
    for letter in name.chars() {
        if letter.is_uppercase() && is_after_lower {
            out.push('_');
        }
        is_after_lower = letter.is_lowercase() || letter.is_ascii_digit();
        out.extend(letter.to_lowercase());
    }
    out
}

impl Coercer {
    /// Follows references.
    pub(super) fn resolve<'a>(&'a self, mut shape: &'a Shape) -> &'a Shape {
        // A real type cannot be just a reference to itself. The loop is bounded in case the schema is malformed.
        for _ in 0..self.shapes.len() {
            match shape {
                Shape::Ref(at) => shape = &self.shapes[*at],
                _ => break,
            }
        }
        shape
    }

    /// Returns the shape without its `or null` wrapper.
    pub(crate) fn bare<'a>(&'a self, shape: &'a Shape) -> &'a Shape {
        match self.resolve(shape) {
            Shape::Maybe(inner) => self.resolve(inner),
            shape => shape,
        }
    }

    /// Returns a human-readable name for the type.
    pub(super) fn word(&self, shape: &Shape, depth: u8) -> String {
        match self.bare(shape) {
            Shape::Any | Shape::Ref(_) | Shape::Maybe(_) => "JSON".into(),
            Shape::Null => "null".into(),
            Shape::Bool => "bool".into(),
            Shape::Int(int) => int.word(),
            Shape::Float { .. } => "number".into(),
            Shape::Text => "string".into(),
            Shape::Bytes => "base64 string".into(),
            Shape::Time => "RFC 3339 time".into(),
            Shape::Choice(words) => format!("one of {}", words.join(", ")),
            Shape::List(item) if depth < 3 => format!("list of {}", self.word(item, depth + 1)),
            Shape::List(_) => "list".into(),
            Shape::Map(item) if depth < 3 => format!("map of {}", self.word(item, depth + 1)),
            Shape::Map(_) => "map".into(),
            Shape::Message(_) => "object".into(),
        }
    }
}

impl Int {
    pub fn word(&self) -> String {
        let sign = if self.min == 0 { "unsigned " } else { "" };
        format!("{}-bit {sign}integer", self.bits)
    }
}
