//! Parses query strings and forms, such as `a=1&b.c=two`, into an object of strings.

use serde_json::{Map, Value};
use wire::{Error, error::reasons};

/// The most dot-separated parts in a parameter's name.
const DEPTH_MAX: usize = 16;
/// The most parameters in a query or form. No endpoint has this many fields.
const PAIRS_MAX: usize = 1_000;

/// A builder that turns pairs into an object. Repeated names are joined with commas, and `a.b=1` becomes `{"a": {"b":
/// "1"}}`.
#[derive(Default)]
pub struct Pairs {
    object: Map<String, Value>,
    count: usize,
}

impl Pairs {
    pub fn add(&mut self, name: &str, value: String) -> Result<(), Error> {
        self.put(name, value, true)
    }

    /// Adds a value whose name must not be repeated.
    pub fn add_once(&mut self, name: &str, value: String) -> Result<(), Error> {
        self.put(name, value, false)
    }

    fn put(&mut self, name: &str, value: String, joins: bool) -> Result<(), Error> {
        self.count += 1;
        if self.count > PAIRS_MAX {
            return Err(reasons::BAD_BODY.refuse(format!("more than {PAIRS_MAX} parameters")));
        }
        let path: Vec<&str> = name.trim().split('.').collect();
        if path.len() > DEPTH_MAX {
            return Err(reasons::BAD_BODY.refuse(format!("{}: is nested more than {DEPTH_MAX} levels deep", path[0])));
        }
        let wrong = |rule| reasons::BAD_BODY.refuse(format!("{}: {rule}", name.trim()));
        put(&mut self.object, &path, value, joins).map_err(wrong)
    }
}

impl From<Pairs> for Value {
    fn from(pairs: Pairs) -> Value {
        Value::Object(pairs.object)
    }
}

/// Parses a query or a form into an object in which every value is a string.
pub fn parse(text: &str) -> Result<Value, Error> {
    let mut pairs = Pairs::default();
    for pair in text.split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        pairs.add(&decode(name)?, decode(value)?)?;
    }
    Ok(pairs.into())
}

fn put(object: &mut Map<String, Value>, path: &[&str], value: String, joins: bool) -> Result<(), &'static str> {
    let (first, rest) = path.split_first().expect("split gives at least one part");
    if !rest.is_empty() {
        let inner = object.entry(*first).or_insert_with(|| Value::Object(Map::new()));
        let inner = inner.as_object_mut().ok_or("is a value and an object at once")?;
        return put(inner, rest, value, joins);
    }
    match object.get_mut(*first) {
        None => drop(object.insert(first.to_string(), Value::String(value))),
        Some(Value::String(_)) if !joins => return Err("a file field must not be repeated"),
        Some(Value::String(before)) => {
            before.push(',');
            before.push_str(&value);
        }
        Some(_) => return Err("is a value and an object at once"),
    }
    Ok(())
}

/// Decodes percent escapes and plus signs, so `%41+b` becomes `A b`.
fn decode(text: &str) -> Result<String, Error> {
    let begins_with_hex = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !text.split('%').skip(1).all(begins_with_hex) {
        return Err(reasons::BAD_BODY.refuse("a % in a parameter is not followed by two hex digits"));
    }
    let out = percent_encoding::percent_decode_str(&text.replace('+', " ")).collect();
    String::from_utf8(out).map_err(|_| reasons::BAD_BODY.refuse("a parameter is not UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn encoded_dotted_and_repeated_parameters_are_parsed() {
        let rows = [
            ("", json!({})),
            ("amount=5&name=J%C3%B6rg+X", json!({"amount": "5", "name": "Jörg X"})),
            ("a.b=1&a.c=2", json!({"a": {"b": "1", "c": "2"}})),
            ("t=a&t=b&flag", json!({"t": "a,b", "flag": ""})),
        ];
        for (text, want) in rows {
            assert_eq!(parse(text).unwrap(), want, "{text}");
        }
    }

    #[test]
    fn a_malformed_query_is_rejected() {
        for text in ["a=1&a.b=2", "a.b=1&a=2", "a=%", "a=%4", "a=%zz", "a=%ff", &"a.".repeat(20), &"x&".repeat(2000)] {
            assert_eq!(parse(text).unwrap_err().code, 400, "{text}");
        }
    }
}
