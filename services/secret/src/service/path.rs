//! The parser for paths, which consist of member names and array positions.

use crate::api::{BAD_PATH, NAMES_MAX};
use sdk::Result;

/// Splits a path into names. A path that begins with `/` is a JSON Pointer (RFC 6901), whose names may contain any
/// character. In any other path, both `/` and `.` are separators.
pub fn names(path: &str) -> Result<Vec<String>> {
    let names: Vec<String> = match path.strip_prefix('/') {
        _ if path.is_empty() => vec![],
        Some(pointer) => pointer.split('/').map(unescape).collect::<Result<_>>()?,
        None => path.split(['/', '.']).map(String::from).collect(),
    };
    if !path.starts_with('/') && names.iter().any(String::is_empty) {
        return Err(BAD_PATH.because("path: must not contain an empty name"));
    }
    if names.len() > NAMES_MAX {
        return Err(BAD_PATH.because(format!("path: must have at most {NAMES_MAX} names, but has {}", names.len())));
    }
    Ok(names)
}

fn unescape(name: &str) -> Result<String> {
    let mut parts = name.split('~');
    let mut plain = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let (sign, rest) = match (part.strip_prefix('0'), part.strip_prefix('1')) {
            (Some(rest), _) => ('~', rest),
            (_, Some(rest)) => ('/', rest),
            _ => return Err(BAD_PATH.because("path: in a JSON Pointer ~ is written ~0 and / is written ~1")),
        };
        plain.push(sign);
        plain.push_str(rest);
    }
    Ok(plain)
}
