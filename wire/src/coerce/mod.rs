//! Schema-driven coercion between the lenient JSON that callers use and the strict JSON that serde expects.
//!
//! A request may give 64-bit integers as numbers or decimal strings, booleans as `"true"`, and names in camelCase or
//! snake_case. Missing and `null` fields take their zero value, and unknown fields are dropped, so check a
//! request with [`crate::fields`] first. A reply has 64-bit integers as decimal strings and includes every field.
//! The Rust types need only plain derives. Each schema is compiled once, at startup.

mod reply;
mod request;
pub(crate) mod shape;

pub use crate::coercion_error::{CoercionError, CoercionErrorKind};

use serde_json::Value;
use shape::Shape;

/// A compiled JSON Schema that coerces values to its type.
#[derive(Debug)]
pub struct Coercer {
    /// The shapes that `$ref` can refer to. The first is the type itself.
    shapes: Vec<Shape>,
}

/// Where a value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A JSON body. Values must have the right type, apart from the spellings that the [module](self) lists.
    Json,
    /// Query parameters, a form or a command line. Every value arrives as text and is parsed as its field's type.
    Text,
}

/// A description of a field, for help texts and forms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldInfo {
    pub name: String,
    /// The type, such as `64-bit integer` or `list of string`.
    pub kind: String,
    pub doc: String,
    /// One phrase for each limit, such as `1 to 512 bytes`. See [`crate::limits::describe`].
    pub limits: Vec<String>,
    /// Whether the field must be given.
    pub required: bool,
    /// Whether the field is a boolean, so that a flag without a value means `true`.
    pub is_bool: bool,
}

impl Coercer {
    /// Compiles a JSON Schema, such as the [request schema](crate::endpoint::Erased::request) of an endpoint.
    pub fn of(schema: &Value) -> Coercer {
        shape::compile(schema)
    }

    /// Converts lenient JSON to strict JSON, in which every required field is present and every value has its type.
    pub fn coerce(&self, value: Value, origin: Origin) -> Result<Value, CoercionError> {
        request::coerce(self, value, request::How { origin, fill: true })
    }

    /// Coerces only the fields that were given, so that several parts of a request can be [merged](merge) first.
    pub fn coerce_partial(&self, value: Value, origin: Origin) -> Result<Value, CoercionError> {
        request::coerce(self, value, request::How { origin, fill: false })
    }

    /// Converts a strict value to the form that callers see.
    pub fn render(&self, mut value: Value) -> Value {
        reply::render(self, self.root(), &mut value);
        value
    }

    /// Returns the top-level fields in the order of their declaration.
    pub fn fields(&self) -> Vec<FieldInfo> {
        let Shape::Message(message) = self.resolve(self.root()) else { return vec![] };
        let info = |field: &shape::Field| FieldInfo {
            name: field.name.clone(),
            kind: self.word(&field.shape, 0),
            doc: field.doc.clone(),
            limits: field.limits.clone(),
            required: field.must_be_given,
            is_bool: matches!(self.bare(&field.shape), Shape::Bool),
        };
        message.fields.iter().map(info).collect()
    }

    pub(crate) fn root(&self) -> &Shape {
        &self.shapes[0]
    }
}

/// Merges two values recursively. Where both have a field, `over` wins.
pub fn merge(under: Value, over: Value) -> Value {
    match (under, over) {
        (Value::Object(mut under), Value::Object(over)) => {
            for (name, value) in over {
                let merged = match under.shift_remove(&name) {
                    Some(below) => merge(below, value),
                    None => value,
                };
                under.insert(name, merged);
            }
            Value::Object(under)
        }
        (_, over) => over,
    }
}

#[cfg(test)]
mod tests;
