//! Integers beyond 64 bits in free-form JSON, kept exactly.
//!
//! A [`Value`] holds a larger integer only as a rounded double. serde_json's feature `arbitrary_precision` would change
//! that for every crate in a user's program, so it stays off. Instead, a `Value` holds a *big integer* as an
//! object with one reserved key:
//!
//! ```text
//! {"$commons:integer": "25000000000000000001"}
//! ```
//!
//! [`parse`] makes that object from bare digits wherever JSON text is read, and [`print()`] turns it back into bare
//! digits wherever JSON text is sent or stored. Rust callers see the object in [`Json`](crate::Json) values; they
//! make one with [`integer`] and read it with [`digits`].
//! Numbers with a fraction or an exponent remain doubles.

// tidy: cycle because `restrict` takes a `Coercer`, which parses JSON with this module
use crate::coerce::{Coercer, shape::Shape};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::ops::Range;

/// The only key of the object that stands for a big integer. Index keys can contain it, so it never changes.
const KEY: &str = "$commons:integer";

/// Returns the big integer that `text` spells. Returns `None` if `text` is not a JSON integer, fits in 64 bits, or is
/// beyond the range of a double (about 308 digits), where JSON parsers refuse it.
pub fn integer(text: &str) -> Option<Value> {
    is_big(text).then(|| Value::Object(Map::from_iter([(KEY.to_string(), text.into())])))
}

/// Returns the sign and digits of `value` if it is a big integer.
pub fn digits(value: &Value) -> Option<&str> {
    let object = value.as_object().filter(|object| object.len() == 1)?;
    object.get(KEY)?.as_str().filter(|text| is_big(text))
}

/// Returns the nearest double if `value` is a number or a big integer.
pub fn as_f64(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| digits(value)?.parse().ok())
}

/// Parses JSON text and keeps its big integers. Positions in errors refer to `text`.
pub fn parse(text: &str) -> serde_json::Result<Value> {
    parse_as(text)
}

/// Works like [`parse`], for text that must be an object.
pub fn parse_object(text: &str) -> serde_json::Result<Map<String, Value>> {
    if text == "{}" {
        return Ok(Map::new());
    }
    // A bare big integer is represented as an object internally, but must not be accepted as one here.
    if text.trim_start().starts_with('{') { parse_as(text) } else { serde_json::from_str(text) }
}

fn parse_as<T: DeserializeOwned>(text: &str) -> serde_json::Result<T> {
    crate::parses::count();
    // A big integer has at least 19 digits, so it fills at least one of these chunks with digits. Most texts therefore
    // need no full scan.
    if !text.as_bytes().chunks(10).any(|chunk| chunk.len() == 10 && chunk.iter().all(u8::is_ascii_digit)) {
        return serde_json::from_str(text);
    }
    let wrapped = replace(text, big_integers(text).map(|at| (at.clone(), format!(r#"{{"{KEY}":"{}"}}"#, &text[at]))));
    match (serde_json::from_str(&wrapped), &wrapped) {
        (Err(error), Cow::Owned(_)) => serde_json::from_str::<T>(text).and(Err(error)),
        (parsed, _) => parsed,
    }
}

/// Rewrites serialised JSON, compact or indented, so that its big integers are bare digits.
pub fn print(json: String) -> String {
    if !json.contains('$') {
        return json;
    }
    let bare = |(at, _): (usize, &str)| {
        // Within a JSON string these quotes would be escaped, so only a real key matches.
        let before = json[..at].strip_suffix('"')?.trim_end().strip_suffix('{')?;
        let value = json[at + KEY.len()..].strip_prefix("\":")?.trim_start().strip_prefix('"')?;
        let (digits, rest) = value.split_once('"').filter(|(digits, _)| is_big(digits))?;
        let after = rest.trim_start().strip_prefix('}')?;
        Some((before.len()..json.len() - after.len(), digits.to_string()))
    };
    match replace(&json, json.match_indices(KEY).filter_map(bare)) {
        Cow::Owned(printed) => printed,
        Cow::Borrowed(_) => json,
    }
}

/// Rounds a parsed request's big integers to doubles in the typed fields of `schema`. Free-form JSON keeps them.
pub fn restrict(request: &mut Value, schema: &Coercer) {
    round_typed(request, schema, schema.root());
}

/// Replaces every big integer within `value` by the nearest double.
pub fn round(value: &mut Value) {
    if digits(value).is_some() {
        *value = as_f64(value).into();
    }
    match value {
        Value::Array(items) => items.iter_mut().for_each(round),
        Value::Object(fields) => fields.values_mut().for_each(round),
        _ => {}
    }
}

/// Rounds the big integers within `value` that are not in free-form parts of `shape`.
pub(crate) fn round_typed(value: &mut Value, schema: &Coercer, shape: &Shape) {
    let is_big = digits(value).is_some();
    match (schema.bare(shape), value) {
        (Shape::Any, _) => {}
        (Shape::List(item), Value::Array(items)) => items.iter_mut().for_each(|value| round_typed(value, schema, item)),
        (Shape::Map(item), Value::Object(items)) if !is_big => {
            items.values_mut().for_each(|value| round_typed(value, schema, item));
        }
        (Shape::Message(message), Value::Object(fields)) if !is_big => {
            for (name, value) in fields {
                if let Some(field) = message.field(name) {
                    round_typed(value, schema, &field.shape);
                }
            }
        }
        (_, value) => round(value),
    }
}

fn is_big(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.len() >= 19
        && !digits.starts_with('0')
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && text.parse::<i64>().is_err()
        && text.parse::<u64>().is_err()
        && text.parse::<f64>().is_ok_and(f64::is_finite)
}

/// Finds the big integers outside the strings of JSON text.
fn big_integers(text: &str) -> impl Iterator<Item = Range<usize>> {
    let (bytes, mut at) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        loop {
            let (start, first) = (at, *bytes.get(at)?);
            at += 1;
            if first == b'"' {
                while *bytes.get(at)? != b'"' {
                    at += if bytes[at] == b'\\' { 2 } else { 1 };
                }
                at += 1;
            } else if matches!(first, b'-' | b'0'..=b'9') {
                while matches!(bytes.get(at), Some(b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-')) {
                    at += 1;
                }
                if is_big(&text[start..at]) {
                    return Some(start..at);
                }
            }
        }
    })
}

/// Applies edits that are in order and do not overlap. Nothing is copied if there are none.
fn replace(text: &str, edits: impl Iterator<Item = (Range<usize>, String)>) -> Cow<'_, str> {
    let (mut edited, mut done) = (String::new(), 0);
    for (range, replacement) in edits {
        edited.extend([&text[done..range.start], &replacement]);
        done = range.end;
    }
    if done == 0 { Cow::Borrowed(text) } else { Cow::Owned(edited + &text[done..]) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const BIG: &str = "25000000000000000001";

    #[test]
    fn big_integers_come_back_as_the_same_digits() {
        for text in [
            r#"{"a":25000000000000000001}"#,
            r#"[-9223372036854775809,18446744073709551616,{"é":[100000000000000000000000000000000000000001]}]"#,
            r#"["25000000000000000001","\" 25000000000000000001","\\",25000000000000000001]"#,
            r#"["{\"$commons:integer\":\"25000000000000000001\"}",{"$commons:integer":"1"}]"#,
            r#"{"$commons:integer":"25000000000000000001","more":1}"#,
        ] {
            assert_eq!(print(parse(text).unwrap().to_string()), text);
        }
        assert_eq!(print(format!("{:#}", json!([integer(BIG)]))), format!("[\n  {BIG}\n]"));
    }

    #[test]
    fn other_numbers_and_errors_match_serde_json() {
        let too_long = "9".repeat(400);
        for text in [
            "[18446744073709551615,-9223372036854775808,25000000000000000001.5,0.25000000000000000001]",
            "[25000000000000000001e1,1e-25000000000000000001]",
            "[25000000000000000001,]",
            "025000000000000000001",
            "\"\\",
            &too_long,
        ] {
            let shown = |parsed: serde_json::Result<Value>| parsed.map_err(|error| error.to_string());
            assert_eq!(shown(parse(text)), shown(serde_json::from_str(text)));
        }
    }

    #[test]
    fn big_integers_are_found_at_every_offset() {
        for spaces in 0..20 {
            let text = format!("{}-9223372036854775809", " ".repeat(spaces));
            assert_eq!(digits(&parse(&text).unwrap()), Some(text.trim()));
            assert!(parse_object(&text).is_err());
        }
    }

    #[test]
    fn json_within_flags_and_forms_keeps_big_integers() {
        let properties = json!({
            "any": {},
            "free": {"type": "object", "additionalProperties": true},
            "typed": {"type": "array", "items": {"type": "number"}},
        });
        let schema = Coercer::of(&json!({"type": "object", "properties": properties}));
        let flags = json!({"any": BIG, "free": format!(r#"{{"n":{BIG}}}"#), "typed": format!("[{BIG}]")});
        let coerced = schema.coerce(flags, crate::coerce::Origin::Text).unwrap();
        assert_eq!(coerced, json!({"any": integer(BIG), "free": {"n": integer(BIG)}, "typed": [2.5e19]}));
    }

    #[test]
    fn only_free_form_json_keeps_big_integers() {
        let properties = json!({"free": {"type": "object", "additionalProperties": true}, "typed": {"type": "number"}});
        let schema = Coercer::of(&json!({"type": "object", "properties": properties}));
        let mut request = json!({"free": {"n": [integer(BIG)]}, "typed": integer(BIG)});
        restrict(&mut request, &schema);
        assert_eq!(request, json!({"free": {"n": [integer(BIG)]}, "typed": 2.5e19}));
    }
}
