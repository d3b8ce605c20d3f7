//! Reads a request with the help of the [outline](super::outline()) of its schema.

use serde_json::Value;
use wire::exact;

const UNKNOWN_MAX: usize = 20;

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

/// Returns the paths of the fields that the schema neither names nor provides for. An object whose schema lists no
/// properties may have any fields.
pub fn unknown_fields(outline: &Value, request: &Value) -> Vec<String> {
    if let Value::Array(items) = request {
        return items.iter().flat_map(|item| unknown_fields(&outline["items"], item)).take(UNKNOWN_MAX).collect();
    }
    let of_field = |(name, value): (&String, &Value)| -> Vec<String> {
        match outline["properties"].get(name).or(outline.get("additionalProperties")) {
            Some(inner) => unknown_fields(inner, value).iter().map(|path| format!("{name:.64}.{path}")).collect(),
            None if outline["properties"].is_object() => vec![format!("{name:.64}")],
            None => vec![],
        }
    };
    request.as_object().into_iter().flatten().flat_map(of_field).take(UNKNOWN_MAX).collect()
}
