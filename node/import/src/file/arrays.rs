//! Reads arrays as PostgreSQL writes them, such as `{a,"b c",NULL}`.

use serde_json::Value;
use std::iter::Peekable;
use std::str::Chars;

/// PostgreSQL's arrays have at most this many dimensions.
const DIMENSIONS_MAX: usize = 6;

/// Returns the array with its items as text or null, or `None` if `text` is not such an array.
pub fn parse(text: &str) -> Option<Value> {
    let mut rest = text.strip_prefix('{')?.chars().peekable();
    list(&mut rest, 1).filter(|_| rest.next().is_none())
}

/// Reads the items after an opening brace, and the closing brace.
fn list(rest: &mut Peekable<Chars>, dimension: usize) -> Option<Value> {
    let mut items: Vec<Value> = vec![];
    if rest.next_if_eq(&'}').is_some() {
        return Some(items.into());
    }
    loop {
        while rest.next_if_eq(&' ').is_some() {}
        items.push(match rest.next_if(|sign| "{\"".contains(*sign)) {
            Some('"') => quoted(rest)?.into(),
            Some(_) if dimension == DIMENSIONS_MAX => return None,
            Some(_) => list(rest, dimension + 1)?,
            None => {
                let bare: String = std::iter::from_fn(|| rest.next_if(|sign| !",{}\"\\".contains(*sign))).collect();
                match bare.trim_end_matches(' ') {
                    "" => return None,
                    bare if bare.eq_ignore_ascii_case("null") => Value::Null,
                    bare => bare.into(),
                }
            }
        });
        match rest.next()? {
            ',' => {}
            '}' => return Some(items.into()),
            _ => return None,
        }
    }
}

fn quoted(rest: &mut Peekable<Chars>) -> Option<String> {
    let mut text = String::new();
    loop {
        match rest.next()? {
            '"' => return Some(text),
            '\\' => text.push(rest.next()?),
            other => text.push(other),
        }
    }
}
