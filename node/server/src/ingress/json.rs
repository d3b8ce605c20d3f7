//! Parses the JSON of requests, within limits and with clear errors, and prints the JSON of replies.

use serde_json::Value;
use wire::{Error, error::reasons};

/// Checks that a body is UTF-8, and returns it as text.
pub fn text(bytes: &[u8]) -> Result<&str, Error> {
    let refuse = |wrong: std::str::Utf8Error| {
        reasons::BAD_BODY.refuse(format!("the body is not UTF-8: bad byte at {}", wrong.valid_up_to()))
    };
    std::str::from_utf8(bytes).map_err(refuse)
}

/// The most JSON values that one request may contain, including nested ones. Each takes about seventy bytes once
/// parsed, so 8 MiB of `[{},{},…` would take hundreds of MiB.
const VALUES_MAX: usize = 1 << 20;

/// Serialises a reply. Integers beyond 64 bits are written with all their digits.
pub fn print(value: &Value) -> String {
    // This is faster than `Value::to_string`, which passes every token through a formatter.
    wire::exact::print(serde_json::to_string(value).expect("a JSON value has only strings as keys"))
}

/// Parses JSON, keeping the digits of integers beyond 64 bits. The error says where the text is broken.
pub fn parse(text: &str) -> Result<Value, Error> {
    if has_too_many_values(text) {
        return Err(reasons::TOO_LARGE.refuse(format!("a request may have at most {VALUES_MAX} JSON values")));
    }
    wire::exact::parse(text).map_err(|broken| {
        let (line, column) = (broken.line(), broken.column());
        let what = broken.to_string();
        let what = what.split(" at line ").next().unwrap_or_default();
        reasons::BAD_BODY.refuse(format!("broken JSON at line {line}, column {column}: {what}"))
    })
}

pub(super) fn has_too_many_values(text: &str) -> bool {
    text.len() >= VALUES_MAX && values(text) > VALUES_MAX
}

/// Returns an upper bound on the values in a text: one, plus one for each comma and opening bracket outside strings.
fn values(text: &str) -> usize {
    let (mut count, mut in_string, mut escaped) = (1, false, false);
    for byte in text.bytes() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            b',' | b'[' | b'{' if !in_string => count += 1,
            _ => {}
        }
    }
    count
}

/// Works like [`parse`], but an empty body counts as an empty object.
pub fn body(bytes: &[u8]) -> Result<Value, Error> {
    let text = text(bytes)?;
    if text.trim_start().is_empty() { Ok(Value::Object(Default::default())) } else { parse(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_counted_outside_of_strings() {
        for (text, most) in
            [("5", 1), ("[]", 2), ("[1,2]", 3), (r#"{"a":[1,{}],"b":"[,{\\\",[["}"#, 6), (r#""[[[""#, 1)]
        {
            assert_eq!(values(text), most, "{text}");
        }
    }

    #[test]
    fn json_with_too_many_values_is_rejected() {
        let many = |n: usize| format!("[{}0]", "0,".repeat(n - 2));
        assert!(parse(&many(VALUES_MAX)).is_ok());
        assert!(parse(&many(VALUES_MAX + 1)).unwrap_err().is(&reasons::TOO_LARGE));
        assert!(parse(&format!("\"{}\"", ",[".repeat(VALUES_MAX))).is_ok());
    }
}
