//! Splits a JSON array, or a sequence of JSON objects, into its items, with only one item in memory at a time.

use super::dumps::TO_ROWS;
use super::text::Text;
use serde_json::{Map, Value};
use service_support_common::csv::ROW_BYTES_MAX;

/// A JSON object, with the digits of the numbers that it holds as doubles.
pub struct Object {
    pub fields: Map<String, Value>,
    /// Each number with a fraction or an exponent as it is written, after the top-level key under which it is.
    pub fractions: Vec<(String, String)>,
}

#[derive(Clone, Copy, PartialEq)]
enum Layout {
    Array,
    /// Each line is an item, so a broken line does not affect the next.
    Lines,
    /// Items follow each other, and may have several lines, as `jq` prints them.
    Sequence,
}

/// Calls `visit` with each item and the line on which it starts.
pub fn items(
    text: &mut Text,
    is_lines: bool,
    mut visit: impl FnMut(u64, Result<Object, String>) -> Result<(), String>,
) -> Result<(), String> {
    let layout = match text.skip_space()? {
        // This is the export of an empty table.
        None if is_lines => return Ok(()),
        None => return Err("the file is empty".into()),
        Some(b'[') => Layout::Array,
        Some(b'{') if is_lines => Layout::Lines,
        Some(b'{') => Layout::Sequence,
        Some(_) => {
            return Err(format!("line {}: JSON must start with [ or {{, not a comment or code fence", text.line));
        }
    };
    if layout == Layout::Array {
        text.take()?;
    }
    loop {
        let (next, line) = (text.skip_space()?, text.line);
        match (next, layout) {
            (None, Layout::Array) => return Err(format!("line {line}: the file ends before the array does")),
            (None, _) => return Ok(()),
            (Some(b']'), Layout::Array) => {
                text.take()?;
                let more = text.skip_space()?;
                return more.map_or(Ok(()), |_| Err(format!("line {}: there is text after the array", text.line)));
            }
            _ => {}
        }
        let json = item(text, layout)?;
        let item = match (wire::exact::parse(&json), layout) {
            (Ok(item), _) if wire::exact::digits(&item).is_some() => Err("the row is not a JSON object".into()),
            (Ok(Value::Object(fields)), _) => Ok(Object { fields, fractions: fractions(&json) }),
            (Ok(_), _) => Err("the row is not a JSON object".into()),
            (Err(error), _) => {
                let why = error.to_string();
                // tidy: text because serde_json has no message without the position
                let why = format!("invalid JSON: {}", why.rsplit_once(" at line").map_or(&*why, |(why, _)| why));
                if layout != Layout::Lines {
                    return Err(format!("line {}: {why}", line + error.line().saturating_sub(1) as u64));
                }
                Err(why)
            }
        };
        visit(line, item)?;
        if text.skip_space()? == Some(b',') {
            text.take()?;
        }
    }
}

/// Finds the numbers with a fraction or an exponent in valid JSON. In an object, each has its top-level key.
pub fn fractions(json: &str) -> Vec<(String, String)> {
    let (bytes, mut found) = (json.as_bytes(), vec![]);
    let (mut at, mut depth, mut key) = (0, 0, "");
    while let Some(byte) = bytes.get(at) {
        let start = at;
        at += 1;
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth -= 1,
            b'"' => {
                while bytes[at] != b'"' {
                    at += if bytes[at] == b'\\' { 2 } else { 1 };
                }
                at += 1;
                if depth == 1 {
                    key = &json[start..at];
                }
            }
            b'-' | b'0'..=b'9' => {
                at += bytes[at..].iter().take_while(|byte| byte.is_ascii_digit() || b".eE+-".contains(byte)).count();
                if json[start..at].contains(['.', 'e', 'E']) {
                    found.push((serde_json::from_str(key).unwrap_or_default(), json[start..at].into()));
                }
            }
            _ => {}
        }
    }
    found
}

/// Reads the text of one item.
fn item(text: &mut Text, layout: Layout) -> Result<String, String> {
    let (line, mut bytes) = (text.line, vec![]);
    let (mut depth, mut in_string, mut is_escaped) = (0usize, false, false);
    while let Some(byte) = text.peek()? {
        let is_outside = depth == 0 && !in_string && !bytes.is_empty();
        if (layout == Layout::Lines && b"\r\n".contains(&byte)) || (is_outside && b",]".contains(&byte)) {
            break;
        }
        if bytes.len() >= ROW_BYTES_MAX {
            let most = ROW_BYTES_MAX >> 20;
            return Err(format!(
                "line {line}: the row is longer than {most} MiB; the rows must not be inside an object. \
                 Take a list out with `jq .NAME`, and documents keyed by id with `jq -c '.NAME | {TO_ROWS}'`"
            ));
        }
        bytes.extend(text.take()?);
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if in_string => is_escaped = true,
            b'"' => in_string = !in_string,
            _ if in_string => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth > 1 => depth -= 1,
            b'}' | b']' => break,
            _ => {}
        }
    }
    String::from_utf8(bytes).map_err(|why| why.to_string())
}
