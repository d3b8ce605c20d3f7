//! Describes how an entry differs from what the account has.

use super::file::dotted;
use super::kind::Kind;
use crate::document::{Object, to_object};
use serde::Serialize;
use serde_json::Value;

/// The most characters of a value that a diff shows. It is enough to show an access rule in full, because even the end
/// of a rule can decide who has access.
const VALUE_CHARS_MAX: usize = 4100;

/// Returns one line for each key that differs. Code and the values of private keys are left out.
pub fn lines<T: Serialize>(kind: Kind, old: &T, new: &T) -> Vec<String> {
    let is_hidden = |key: &str| (key == "source" && kind.has_code()) || kind.is_private(key);
    let mut lines = vec![];
    compare(&mut lines, &[], &to_object(old), &to_object(new), &is_hidden);
    lines
}

fn compare(lines: &mut Vec<String>, path: &[String], old: &Object, new: &Object, private: &dyn Fn(&str) -> bool) {
    for key in new.keys().chain(old.keys().filter(|key| !new.contains_key(*key))) {
        let path = [path, std::slice::from_ref(key)].concat();
        let is_private = private(&path[0]);
        let change = match (old.get(key), new.get(key)) {
            (old, new) if old == new => continue,
            (Some(Value::Object(old)), Some(Value::Object(new))) => {
                compare(lines, &path, old, new, private);
                continue;
            }
            (_, None) => "removed".into(),
            (None, Some(new)) if is_private || new.is_object() => "added".into(),
            (None, Some(new)) => format!("added {}", shown(new)),
            _ if is_private => "changed".into(),
            (Some(old), Some(new)) => format!("{} -> {}", shown(old), shown(new)),
        };
        lines.push(format!("{}: {change}", dotted(&path)));
    }
}

fn shown(value: &Value) -> String {
    let text = wire::exact::print(value.to_string());
    text.char_indices().nth(VALUE_CHARS_MAX).map_or(text.clone(), |(end, _)| format!("{}...", &text[..end]))
}

/// Returns whether a value is null, false, 0 or empty, which is the value of an omitted field.
fn is_zero(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is) => !is,
        Value::Number(number) => number.as_i64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

/// Returns the keys of `object` that differ from `defaults`, or from zero if they have no default.
pub fn without_defaults(mut object: Object, defaults: &Object) -> Object {
    object.retain(|key, value| defaults.get(key).map_or_else(|| !is_zero(value), |default| default != value));
    object
}

pub fn without_zeros(value: &impl Serialize) -> Object {
    without_defaults(to_object(value), &Object::new())
}
