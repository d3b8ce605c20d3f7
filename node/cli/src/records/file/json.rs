//! Splits a JSON array, or a sequence of JSON objects, into its items, with only one item in memory at a time.

use super::text::{ROW_BYTES_MAX, Text};
use serde_json::{Map, Value};

/// An object, or the reason why the item is not one.
pub type Item = Result<Map<String, Value>, String>;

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
    mut visit: impl FnMut(u64, Item) -> Result<(), String>,
) -> Result<(), String> {
    let layout = match text.skip_space()? {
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
        let item = match (wire::exact::parse(&item(text, layout)?), layout) {
            (Ok(item), _) if wire::exact::digits(&item).is_some() => Err("the row is not a JSON object".into()),
            (Ok(Value::Object(object)), _) => Ok(object),
            (Ok(_), _) => Err("the row is not a JSON object".into()),
            (Err(error), _) => {
                let why = error.to_string();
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
                "line {line}: the row is longer than {most} MiB; the rows must not be inside an object"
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
