//! The properties of a vCard file, with their parameters and decoded values.
//!
//! A property is one content line: `group.NAME;PARAMETER=value:value`. `vparser` unfolds and splits the lines. This
//! module adds what version 2.1 has on top of that: parameters without a name, values in quoted-printable or base64
//! that continue on lines which are not indented, and a character set for each value.

use crate::service::fields::{ENTRIES_READ_MAX, join_filled, unescape};
use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use charset::Encoding;
use quoted_printable::ParseMode;
use std::iter::Peekable;
use vparser::{ContentLine, Parser};

const QUOTED_PRINTABLE: &str = "QUOTED-PRINTABLE";

/// The characters that a backslash escapes. In version 2.1, a backslash is ordinary text except before a separator.
#[derive(Clone, Copy)]
pub struct Escapes(&'static str);

impl Escapes {
    pub const V2: Escapes = Escapes(";,");
    pub const V3: Escapes = Escapes("\\nN;,:\"");
}

#[derive(Default)]
pub struct Property {
    /// The line of the file on which the property starts.
    pub line: u32,
    /// The group name in upper case. It links related properties, such as `item1.TEL` and `item1.X-ABLabel`.
    pub group: String,
    /// The property's name in upper case. It is empty for a line that is not a property, and then the value is the
    /// whole line.
    pub name: String,
    /// The parameters, with their names in upper case and their values without quotes.
    pub parameters: Vec<(String, String)>,
    /// The value, with folded lines joined but not yet decoded.
    pub value: String,
}

impl Property {
    fn of(line: u32, content: &ContentLine) -> Property {
        let name = content.name();
        let name = name.trim_start_matches('\u{feff}').trim();
        let is_name = name.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(&c));
        if !is_name || name.is_empty() || name.ends_with('.') || !content.raw().contains(':') {
            return Property { line, value: content.unfolded().into(), ..Property::default() };
        }
        let name = name.to_ascii_uppercase();
        let (group, name) = name.rsplit_once('.').unwrap_or(("", &name));
        let parameters = parameters(&content.params());
        Property { line, group: group.into(), name: name.into(), parameters, value: content.value().into() }
    }

    /// Returns whether this is the line `name:value`, in any case.
    pub fn is(&self, name: &str, value: &str) -> bool {
        self.name == name && self.value.trim().eq_ignore_ascii_case(value)
    }

    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    fn has_encoding(&self, encoding: &str) -> bool {
        self.parameter("ENCODING").is_some_and(|stated| stated.eq_ignore_ascii_case(encoding))
    }

    pub fn is_base64(&self) -> bool {
        self.has_encoding("B") || self.has_encoding("BASE64")
    }

    /// Returns the values of the `TYPE` parameters, with commas between them.
    pub fn types(&self) -> String {
        join_filled(self.parameters.iter().filter(|(name, _)| name == "TYPE").map(|(_, value)| value), ",")
    }

    /// Returns the value without its transfer encoding, or `None` if it is not valid base64.
    pub fn decoded(&self) -> Option<String> {
        let bytes = if self.has_encoding(QUOTED_PRINTABLE) {
            from_quoted_printable(&self.value)
        } else if self.is_base64() {
            let digits: String = self.value.split_whitespace().collect();
            BASE64_STANDARD_NO_PAD.decode(digits.trim_end_matches('=')).ok()?
        } else {
            // The file was already decoded as a whole, so the `CHARSET` parameter is ignored.
            return Some(self.value.clone());
        };
        Some(to_text(&bytes, self.parameter("CHARSET")))
    }
}

fn parameters(text: &str) -> Vec<(String, String)> {
    let mut is_quoted = false;
    let is_separator = |c| {
        is_quoted ^= c == '"';
        c == ';' && !is_quoted
    };
    let parameter = |text: &str| {
        // Android writes a label that is not ASCII as `X-CUSTOM(CHARSET=UTF-8,ENCODING=QUOTED-PRINTABLE,=C3=A9)`.
        if let Some(custom) = text.strip_prefix("X-CUSTOM(").and_then(|rest| rest.strip_suffix(')')) {
            let label = custom.rsplit(',').next().unwrap_or_default();
            return ("TYPE".into(), to_text(&from_quoted_printable(label), None));
        }
        let is_encoding = [QUOTED_PRINTABLE, "BASE64", "8BIT", "7BIT"].iter().any(|it| it.eq_ignore_ascii_case(text));
        let (name, value) = match text.split_once('=') {
            Some(named) => named,
            None if is_encoding => ("ENCODING", text),
            None => ("TYPE", text.strip_prefix("X-").unwrap_or(text)),
        };
        // These are the escapes of RFC 6868.
        let value = value.replace('"', "");
        let parts: Vec<_> = value.split("^^").map(|part| part.replace("^'", "\"").replace("^n", "\n")).collect();
        (name.trim().to_ascii_uppercase(), parts.join("^").trim().to_string())
    };
    text.split(is_separator).map(str::trim).filter(|it| !it.is_empty()).take(ENTRIES_READ_MAX).map(parameter).collect()
}

fn from_quoted_printable(text: &str) -> Vec<u8> {
    // The decoder drops any raw byte that quoted-printable does not allow, so such bytes are encoded first.
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b' '..=b'~' => encoded.push(byte.into()),
            _ => encoded.push_str(&quoted_printable::encode_binary_to_str([byte])),
        }
    }
    quoted_printable::decode(&encoded, ParseMode::Robust).unwrap_or_else(|_| text.into())
}

/// Decodes bytes in the stated character set. If none is stated, or it is unknown, it is detected.
fn to_text(bytes: &[u8], charset: Option<&str>) -> String {
    let stated = charset.and_then(|label| Encoding::for_label_no_replacement(label.as_bytes()));
    charset::decode(bytes, stated).replace("\r\n", "\n").replace('\r', "\n")
}

/// Returns a decoded value without its escapes.
pub fn text(value: &str, escapes: Escapes) -> String {
    unescape(value, escapes.0)
}

/// Splits a decoded value at each `separator` that is not escaped, and removes the escapes.
pub fn components(value: &str, separator: char, escapes: Escapes) -> Vec<String> {
    let mut is_escaped = false;
    let is_separator = |c| {
        let was_escaped = is_escaped && escapes.0.contains(c);
        is_escaped = c == '\\' && !was_escaped;
        c == separator && !was_escaped
    };
    value.splitn(ENTRIES_READ_MAX, is_separator).map(|part| text(part, escapes)).collect()
}

/// The properties of a text whose lines end with LF. Blank lines are left out.
pub struct Properties<'a> {
    lines: Peekable<Parser<'a>>,
    next_line: u32,
}

impl<'a> Properties<'a> {
    pub fn of(text: &'a str) -> Properties<'a> {
        Properties { lines: Parser::new(text).peekable(), next_line: 1 }
    }

    fn take_if(&mut self, is_wanted: impl Fn(&str) -> bool) -> Option<ContentLine<'a>> {
        let content = self.lines.next_if(|content| is_wanted(content.raw()))?;
        self.next_line += 1 + content.raw().matches('\n').count() as u32;
        Some(content)
    }
}

impl Iterator for Properties<'_> {
    type Item = Property;

    fn next(&mut self) -> Option<Property> {
        while self.take_if(|raw| raw.trim().is_empty()).is_some() {}
        let line = self.next_line;
        let content = self.take_if(|_| true)?;
        let mut property = Property::of(line, &content);
        if property.has_encoding(QUOTED_PRINTABLE) {
            // An equals sign at the end of a line is a soft line break.
            let mut raw = content.raw().trim_end().to_string();
            while raw.ends_with('=')
                && let Some(more) = self.take_if(|next| !next.trim().eq_ignore_ascii_case("END:VCARD"))
            {
                raw.extend(["\n", more.raw().trim_end()]);
            }
            property.value = Parser::new(&raw.replace("=\n", "")).next()?.value().into();
        } else if property.is_base64() {
            while let Some(more) = self.take_if(|next| !next.contains(':')) {
                property.value.push_str(more.raw());
            }
        }
        Some(property)
    }
}
