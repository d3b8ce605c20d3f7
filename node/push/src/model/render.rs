//! Writes JSON as TOML that is laid out as a person would write it.

use super::file::dotted;
use crate::document::Object;
use serde_json::Value;

/// A longer object or array is spread over several lines.
const INLINE_CHARS_MAX: usize = 90;

/// Appends `object` as the section at `path`. The objects that `is_section` selects become sections of their own.
pub fn section(out: &mut String, path: &[String], object: &Object, is_section: &dyn Fn(&[String]) -> bool) {
    let below = |key: &String| [path, std::slice::from_ref(key)].concat();
    let (inner, own): (Vec<_>, Vec<_>) =
        object.iter().partition(|(key, value)| value.is_object() && is_section(&below(key)));
    if !own.is_empty() || inner.is_empty() {
        *out += &format!("\n[{}]\n", dotted(path));
    }
    for (key, value) in own {
        pair(out, std::slice::from_ref(key), value);
    }
    for (key, value) in inner {
        section(out, &below(key), value.as_object().unwrap_or(object), is_section);
    }
}

pub fn pair(out: &mut String, keys: &[String], value: &Value) {
    let text = inline(value);
    match value {
        Value::Object(fields) if text.len() > INLINE_CHARS_MAX => {
            fields.iter().for_each(|(key, value)| pair(out, &[keys, std::slice::from_ref(key)].concat(), value));
        }
        Value::Array(items) if text.len() > INLINE_CHARS_MAX => {
            let lines: String = items.iter().map(|item| format!("  {},\n", inline(item))).collect();
            *out += &format!("{} = [\n{lines}]\n", dotted(keys));
        }
        _ => *out += &format!("{} = {text}\n", dotted(keys)),
    }
}

pub fn inline(value: &Value) -> String {
    match value {
        Value::String(text) => toml::Value::from(text.as_str()).to_string(),
        Value::Array(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        Value::Object(fields) if !fields.is_empty() => {
            let field = |(key, value)| format!("{} = {}", dotted(std::slice::from_ref(key)), inline(value));
            format!("{{ {} }}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

/// Returns whether TOML can hold the value. It has no null, and its integers have 64 bits and a sign.
pub fn fits(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Number(number) => number.is_i64() || number.is_f64(),
        Value::Array(items) => items.iter().all(fits),
        Value::Object(fields) => wire::exact::digits(value).is_none() && fields.values().all(fits),
        _ => true,
    }
}
