//! Splits the JSON text of an object or an array into the texts of its parts, without parsing those.
//!
//! Only the outermost level is validated. Each function returns `None` for a text that it does not understand, and its
//! caller then parses that text in full.

/// Deeper values are left to the parser, which has a limit of its own.
const DEPTH_MAX: usize = 100;

/// The name of a field as it is written between its quotes, and the text of its value.
pub type Field<'a> = (&'a str, &'a str);

pub fn fields(object: &str) -> Option<Vec<Field<'_>>> {
    parts(object, *b"{}", |text| {
        let name = text.value()?.strip_prefix('"')?.strip_suffix('"')?;
        text.take(b':')?;
        Some((name, text.value()?))
    })
}

pub fn items(array: &str) -> Option<Vec<&str>> {
    parts(array, *b"[]", Scanner::value)
}

/// Returns the text of a field's value. `name` must need no escapes.
pub fn get<'a>(fields: &[Field<'a>], name: &str) -> Option<&'a str> {
    fields.iter().find(|(own, _)| *own == name).map(|(_, value)| *value)
}

/// Returns the content of a value if it is a string without escapes.
pub fn plain_string(value: &str) -> Option<&str> {
    value.strip_prefix('"')?.strip_suffix('"').filter(|content| is_plain(content))
}

/// Whether JSON writes this string without escapes.
pub fn is_plain(content: &str) -> bool {
    !content.bytes().any(|byte| byte < b' ' || byte == b'"' || byte == b'\\')
}

fn parts<'a, T>(text: &'a str, [open, close]: [u8; 2], part: impl Fn(&mut Scanner<'a>) -> Option<T>) -> Option<Vec<T>> {
    let (mut scanner, mut parts) = (Scanner { text, at: 0 }, Vec::with_capacity(8));
    scanner.take(open)?;
    while scanner.take(close).is_none() {
        if !parts.is_empty() {
            scanner.take(b',')?;
        }
        parts.push(part(&mut scanner)?);
    }
    scanner.peek().is_none().then_some(parts)
}

struct Scanner<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Scanner<'a> {
    /// Skips white space, and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.text.as_bytes().get(self.at)? {
                b' ' | b'\t' | b'\n' | b'\r' => self.at += 1,
                byte => return Some(byte),
            }
        }
    }

    fn take(&mut self, byte: u8) -> Option<()> {
        (self.peek()? == byte).then(|| self.at += 1)
    }

    fn value(&mut self) -> Option<&'a str> {
        self.peek()?;
        let (bytes, start, mut at, mut depth) = (self.text.as_bytes(), self.at, self.at, 0);
        loop {
            match *bytes.get(at)? {
                b'"' => loop {
                    at += 1 + bytes.get(at + 1..)?.iter().position(|byte| matches!(byte, b'"' | b'\\'))?;
                    if bytes[at] == b'"' {
                        break;
                    }
                    at += 1;
                },
                b'{' | b'[' if depth == DEPTH_MAX => return None,
                b'{' | b'[' => depth += 1,
                b'}' | b']' if depth > 0 => depth -= 1,
                b'}' | b']' | b',' | b':' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => break,
                _ => {}
            }
            at += 1;
        }
        self.at = at;
        self.text.get(start..at).filter(|value| !value.is_empty())
    }
}
