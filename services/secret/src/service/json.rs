//! Reading and changing the value at a path in a JSON text. The text is edited in place, so the rest of it, including
//! every digit of its numbers, stays as it was.

use crate::api::{BAD_PATH, NOT_AN_OBJECT};
use sdk::Result;
use serde::de::IgnoredAny;
use std::ops::Range;

/// Returns whether the text is exactly one JSON object.
pub fn is_object(text: &str) -> bool {
    is_json(text) && text.trim_start().starts_with('{')
}

/// Returns the value at the path: a string without its quotes, or anything else as written. Returns `None` if there is
/// no such value or the text is not JSON.
pub fn get(text: &str, names: &[String]) -> Option<String> {
    if !is_json(text) {
        return None;
    }
    let mut at = skip_space(text, 0);
    for name in names {
        at = Container::of(text, at)?.find(name)?.value.start;
    }
    let found = &text[at..value_end(text, at)];
    // An unpaired surrogate is valid JSON but not valid Unicode, so such a string is returned as written.
    Some(serde_json::from_str(found).unwrap_or_else(|_| found.to_string()))
}

/// Returns the object `text` with the string `value` set at the path. Missing objects along the path are created.
pub fn set(text: &str, names: &[String], value: &str) -> Result<String> {
    let value = quoted(value);
    let mut at = skip_space(text, 0);
    for (n, name) in names.iter().enumerate() {
        let rest = &names[n + 1..];
        let Some(inside) = Container::of(text, at) else {
            return Err(NOT_AN_OBJECT.because(format!("path: the value at {} is not an object", names[..n].join("/"))));
        };
        let Some(part) = inside.find(name) else {
            let made = rest.iter().rev().fold(value, |made, name| format!("{{{}:{made}}}", quoted(name)));
            return Ok(splice(text, inside.end()..inside.end(), &inside.addition(name, &made)?));
        };
        if rest.is_empty() {
            return Ok(splice(text, part.value.clone(), &value));
        }
        at = part.value.start;
    }
    Ok(value)
}

/// Returns the object `text` without the value at the path, or `None` if there is no such value.
pub fn delete(text: &str, names: &[String]) -> Option<String> {
    let (last, way) = names.split_last()?;
    let mut at = skip_space(text, 0);
    for name in way {
        at = Container::of(text, at)?.find(name)?.value.start;
    }
    let inside = Container::of(text, at)?;
    let gone = inside.find(last)?;
    // An object may have several members with this name. All are deleted, because deleting only the last would expose
    // an earlier one.
    let stays = |part: &&Part| if inside.is_object { !part.is_named(last) } else { part.value != gone.value };
    let stay: Vec<&str> = inside.parts.iter().filter(stays).map(|part| &text[part.whole()]).collect();
    Some(splice(text, inside.from + 1..inside.to, &stay.join(",")))
}

/// An object or an array within a JSON text.
struct Container {
    is_object: bool,
    /// The offsets of the opening and the closing bracket.
    from: usize,
    to: usize,
    parts: Vec<Part>,
}

struct Part {
    /// For a member of an object, the offset at which it begins and its name.
    name: Option<(usize, String)>,
    value: Range<usize>,
}

impl Part {
    fn is_named(&self, name: &str) -> bool {
        self.name.as_ref().is_some_and(|(_, known)| known == name)
    }

    fn whole(&self) -> Range<usize> {
        self.name.as_ref().map_or(self.value.start, |(at, _)| *at)..self.value.end
    }
}

impl Container {
    /// Parses the object or array that begins at `from`. Returns `None` if something else begins there.
    fn of(text: &str, from: usize) -> Option<Container> {
        let is_object = match text.as_bytes().get(from)? {
            b'{' => true,
            b'[' => false,
            _ => return None,
        };
        let (mut parts, mut at) = (vec![], skip_space(text, from + 1));
        while !matches!(text.as_bytes().get(at)?, b'}' | b']') {
            let mut name = None;
            if is_object {
                let end = value_end(text, at);
                name = Some((at, serde_json::from_str(&text[at..end]).unwrap_or_else(|_| text[at..end].to_string())));
                // Skip the colon.
                at = skip_space(text, skip_space(text, end) + 1);
            }
            let end = value_end(text, at);
            parts.push(Part { name, value: at..end });
            at = skip_space(text, end);
            if text.as_bytes().get(at) == Some(&b',') {
                at = skip_space(text, at + 1);
            }
        }
        Some(Container { is_object, from, to: at, parts })
    }

    /// Finds a member or an item. If several members have the same name, the last one wins, as in most JSON parsers.
    fn find(&self, name: &str) -> Option<&Part> {
        match self.is_object {
            true => self.parts.iter().rfind(|part| part.is_named(name)),
            false => self.parts.get(position(name)?),
        }
    }

    /// Returns the offset at which a new member or item is inserted.
    fn end(&self) -> usize {
        self.parts.last().map_or(self.from + 1, |part| part.value.end)
    }

    /// Returns the text to insert at [`Container::end`] for a new member or item.
    fn addition(&self, name: &str, value: &str) -> Result<String> {
        let comma = if self.parts.is_empty() { "" } else { "," };
        if self.is_object {
            return Ok(format!("{comma}{}:{value}", quoted(name)));
        }
        if name == "-" || position(name) == Some(self.parts.len()) {
            return Ok(format!("{comma}{value}"));
        }
        Err(BAD_PATH
            .because(format!("path: {name} is not a valid position in an array of length {}", self.parts.len())))
    }
}

/// Parses an array index. As in a JSON Pointer, it must have no sign and no leading zeros.
fn position(name: &str) -> Option<usize> {
    let plain = name == "0" || !name.starts_with('0') && name.bytes().all(|sign| sign.is_ascii_digit());
    name.parse().ok().filter(|_| plain)
}

fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn splice(text: &str, at: Range<usize>, with: &str) -> String {
    [&text[..at.start], with, &text[at.end..]].concat()
}

fn skip_space(text: &str, at: usize) -> usize {
    let rest = &text.as_bytes()[at.min(text.len())..];
    at + rest.iter().take_while(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r')).count()
}

/// Returns the position just after the value that begins at `at`.
fn value_end(text: &str, at: usize) -> usize {
    let (mut depth, mut in_string, mut escaped) = (0_usize, false, false);
    for (n, byte) in text.bytes().enumerate().skip(at) {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            _ if in_string => continue,
            b'{' | b'[' => depth += 1,
            // A delimiter at the top level ends a number or a literal such as `true`.
            b',' | b':' | b'}' | b']' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => return n,
            b'}' | b']' => depth -= 1,
            _ => {}
        }
        let closes = matches!(byte, b'"' | b'}' | b']') && !in_string && !escaped;
        if closes && depth == 0 && n > at {
            return n + 1;
        }
    }
    text.len()
}
