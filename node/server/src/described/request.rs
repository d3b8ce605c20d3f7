//! Reads a request with the help of the [outline](super::outline()) of its schema.

use serde_json::Value;
use wire::exact;

/// Gives the values of flags, a query or a form, which are all text, their declared types. Text that cannot be
/// converted stays as it is, so that validation names its field.
pub fn typed(outline: &Value, given: Value) -> Value {
    let (kind, item) = (outline["type"].as_str(), &outline["items"]);
    match given {
        Value::Object(fields) => {
            let field = |(name, value): (String, Value)| {
                let value = typed(outline["properties"].get(&name).unwrap_or(&outline["additionalProperties"]), value);
                (name, value)
            };
            fields.into_iter().map(field).collect()
        }
        Value::Array(repeated) => repeated.into_iter().map(|value| typed(item, value)).collect(),
        Value::String(text) => match (kind, text.trim_start().chars().next()) {
            (Some("string"), _) => text.into(),
            (Some("array"), None) => Value::Array(vec![]),
            (Some("array"), Some('{')) => Value::Array(vec![typed(item, text.into())]),
            (Some("array"), first) if first != Some('[') => {
                text.split(',').map(|part| typed(item, part.into())).collect()
            }
            _ => exact::parse(&text).unwrap_or_else(|_| text.into()),
        },
        other => other,
    }
}
