//! Replaces the positions in a bundled script's stack traces with those in its sources, by the script's inline source map
//! (ECMA-426). A map that cannot be read is ignored.

use data_encoding::{BASE64, BASE64_NOPAD};
use serde::Deserialize;
use std::sync::OnceLock;

const COMMENT: &str = "//# sourceMappingURL=data:application/json";
/// Source file names longer than this are not used, so that a rewritten stack trace cannot grow without bound.
const NAME_BYTES_MAX: usize = 256;

pub struct SourceMap {
    /// The prefix of the script's positions in a stack trace, such as `function.js:`.
    prefix: String,
    /// The number of columns that the engine's wrapper adds to the start of the script's first line.
    shift: u32,
    fields: Fields,
    /// The decoded mappings in the order of their generated positions. Most scripts never need them.
    segments: OnceLock<Vec<Segment>>,
}

#[derive(Deserialize)]
struct Fields {
    sources: Vec<Option<String>>,
    mappings: String,
}

/// Lines and columns count from 0.
struct Segment {
    generated: (u32, u32),
    /// The index of the source, the line and the column.
    original: Option<[u32; 3]>,
}

/// Splits a script into its code and the base64 of the map in its last line.
pub fn split(script: &str) -> (&str, Option<&str>) {
    let parts = script.trim_end().rsplit_once('\n').and_then(|(code, last)| {
        let (_, map) = last.strip_prefix(COMMENT)?.split_once(";base64,")?;
        map.bytes().all(|c| c.is_ascii_alphanumeric() || b"+/=".contains(&c)).then_some((code, Some(map)))
    });
    parts.unwrap_or((script, None))
}

impl SourceMap {
    pub fn parse(base64: &str, file: &str, shift: usize) -> Option<SourceMap> {
        let json = BASE64.decode(base64.as_bytes()).or_else(|_| BASE64_NOPAD.decode(base64.as_bytes())).ok()?;
        let fields = serde_json::from_slice(&json).ok()?;
        Some(SourceMap { prefix: format!("{file}:"), shift: shift as u32, fields, segments: OnceLock::new() })
    }

    /// Replaces each `function.js:LINE:COLUMN` in `text` with its original position, if the map has one.
    pub fn apply(&self, text: &str) -> String {
        let mut parts = text.split(&self.prefix);
        let mut mapped = parts.next().unwrap_or_default().to_string();
        for part in parts {
            mapped += &self.replace(part).unwrap_or_else(|| format!("{}{part}", self.prefix));
        }
        mapped
    }

    /// Maps the position with which `text` begins.
    fn replace(&self, text: &str) -> Option<String> {
        let (line, rest) = number(text)?;
        let (column, rest) = number(rest.strip_prefix(':')?)?;
        let line = line.checked_sub(1)?;
        let column = column.saturating_sub(1).saturating_sub(if line == 0 { self.shift } else { 0 });
        let segments = self.segments.get_or_init(|| decode(&self.fields.mappings).unwrap_or_default());
        let (before, after) = segments.split_at(segments.partition_point(|one| one.generated <= (line, column)));
        let segment = before.last().into_iter().chain(after.first()).find(|one| one.generated.0 == line)?;
        let [source, line, column] = segment.original?;
        let source = self.fields.sources.get(source as usize)?.as_ref().filter(|name| name.len() <= NAME_BYTES_MAX)?;
        Some(format!("{source}:{}:{}{rest}", u64::from(line) + 1, u64::from(column) + 1))
    }
}

fn number(text: &str) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    Some((digits.parse().ok()?, rest))
}

fn decode(mappings: &str) -> Option<Vec<Segment>> {
    // Each field of a segment is the difference from the same field of the one before.
    let (mut segments, mut fields) = (Vec::new(), [0_u32; 5]);
    for (line, text) in mappings.split(';').enumerate() {
        fields[0] = 0;
        for segment in text.split(',').filter(|segment| !segment.is_empty()) {
            let (mut digits, mut count) = (segment.bytes(), 0);
            while digits.len() > 0 {
                let field = fields.get_mut(count)?;
                *field = field.checked_add_signed(difference(&mut digits)?)?;
                count += 1;
            }
            let original = (count >= 4).then_some([fields[1], fields[2], fields[3]]);
            segments.push(Segment { generated: (line as u32, fields[0]), original });
        }
    }
    segments.sort_by_key(|segment| segment.generated);
    Some(segments)
}

/// Reads one number. Each base64 digit has five of its bits, the lowest first, and a sixth that says whether more follow.
/// The lowest bit of the number is its sign.
fn difference(digits: &mut impl Iterator<Item = u8>) -> Option<i32> {
    let mut bits = 0_u64;
    for shift in (0..35).step_by(5) {
        let digit = match digits.next()? {
            c @ b'A'..=b'Z' => c - b'A',
            c @ b'a'..=b'z' => c - b'a' + 26,
            c @ b'0'..=b'9' => c - b'0' + 52,
            b'+' => 62,
            b'/' => 63,
            _ => return None,
        };
        bits |= u64::from(digit & 31) << shift;
        if digit < 32 {
            let size = i32::try_from(bits >> 1).ok()?;
            return Some(if bits & 1 == 1 { -size } else { size });
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(mappings: &str, shift: usize) -> SourceMap {
        let json = serde_json::json!({ "version": 3, "sources": ["a.ts", "lib/b.ts"], "mappings": mappings });
        let script =
            format!("code\r\n{COMMENT};charset=utf-8;base64,{}\r\n", BASE64.encode(json.to_string().as_bytes()));
        let (code, base64) = split(&script);
        assert_eq!(code, "code\r");
        SourceMap::parse(base64.unwrap(), "function.js", shift).unwrap()
    }

    #[test]
    fn known_positions_are_mapped_and_unknown_positions_are_unchanged() {
        // Line 1 has a.ts:1:1 at column 1, and lib/b.ts:17:3 at column 11. Line 3 has a.ts:16:3 at column 3.
        let mappings = "AAAA,UCgBE;;EDDA,E";
        for (shift, text, expected) in [
            (0, "at f (function.js:1:10)\nat function.js:1:11", "at f (a.ts:1:1)\nat lib/b.ts:17:3"),
            (5, "function.js:1:15 function.js:1:16 function.js:3:3", "a.ts:1:1 lib/b.ts:17:3 a.ts:16:3"),
            (0, "function.js:3:1", "a.ts:16:3"),
            (0, "function.js:2:1 function.js:3:5 function.js:0:0", "function.js:2:1 function.js:3:5 function.js:0:0"),
            (0, "function.js:é function.js:99999999999:1", "function.js:é function.js:99999999999:1"),
        ] {
            assert_eq!(map(mappings, shift).apply(text), expected);
        }
    }

    #[test]
    fn a_broken_map_changes_nothing() {
        for mappings in ["AAAAAA", "D", "g", "////////A", "A!AA", "AEAA"] {
            assert_eq!(map(mappings, 0).apply("function.js:1:1"), "function.js:1:1", "{mappings}");
        }
        assert_eq!(split(&format!("`\n{COMMENT};base64,AAAA`")).1, None);
        assert!(SourceMap::parse("AAAA", "function.js", 0).is_none());
    }
}
