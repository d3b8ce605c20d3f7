//! Rendering of a strict JSON reply in the form that callers see.

use super::Coercer;
use super::shape::{Int, Shape};
use serde_json::{Map, Value};

/// Converts 64-bit integers to decimal strings, and fills in omitted fields with their zero values. An optional
/// field that the reply omits stays omitted.
pub fn render(coercer: &Coercer, shape: &Shape, value: &mut Value) {
    match (coercer.resolve(shape), value) {
        (Shape::Int(Int { bits: 64, .. }), value @ Value::Number(_)) => *value = Value::String(value.to_string()),
        (Shape::Maybe(inner), value) if !value.is_null() => render(coercer, inner, value),
        (Shape::List(item), Value::Array(items)) => items.iter_mut().for_each(|value| render(coercer, item, value)),
        (Shape::Map(item), Value::Object(items)) => items.values_mut().for_each(|value| render(coercer, item, value)),
        (Shape::Message(message), Value::Object(fields)) => {
            for field in &message.fields {
                match fields.get_mut(&field.name) {
                    Some(value) => render(coercer, &field.shape, value),
                    None if matches!(coercer.resolve(&field.shape), Shape::Maybe(_)) => {}
                    None => {
                        let mut value = zero(coercer, &field.shape);
                        render(coercer, &field.shape, &mut value);
                        fields.insert(field.name.clone(), value);
                    }
                }
            }
        }
        _ => {}
    }
}

/// Returns the zero value of a type, as strict JSON.
pub fn zero(coercer: &Coercer, shape: &Shape) -> Value {
    match coercer.resolve(shape) {
        Shape::Any | Shape::Null | Shape::Maybe(_) | Shape::Ref(_) => Value::Null,
        Shape::Bool => Value::Bool(false),
        Shape::Int(_) => 0.into(),
        Shape::Float { .. } => 0.0.into(),
        Shape::Text | Shape::Bytes => Value::String(String::new()),
        Shape::Time => "1970-01-01T00:00:00Z".into(),
        Shape::Choice(words) => words[0].clone().into(),
        Shape::List(_) => Value::Array(vec![]),
        Shape::Map(_) => Value::Object(Map::new()),
        // Include only the required fields. A type cannot require itself, so the recursion ends.
        Shape::Message(message) => {
            let required = message.fields.iter().filter(|field| field.required);
            Value::Object(required.map(|field| (field.name.clone(), zero(coercer, &field.shape))).collect())
        }
    }
}
