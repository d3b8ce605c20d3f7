//! Splits the JSON text of an object or an array into the texts of its parts, without parsing those.
//!
//! Only the outermost level is validated. Each function returns `None` for a text that it does not understand, and its
//! caller then parses that text in full.

use std::ops::ControlFlow;

/// Deeper values are left to the parser, which has a limit of its own.
const DEPTH_MAX: usize = 100;

/// The name of a field as it is written between its quotes, and the text of its value.
pub type Field<'a> = (&'a str, &'a str);

pub fn fields(object: &str) -> Option<Vec<Field<'_>>> {
    parts(object, *b"{}", Scanner::field)
}

/// Passes the fields of an object to `visit`, until it returns a break. The rest of the text is then not looked at.
#[inline]
pub fn visit_fields<'a>(object: &'a str, visit: impl FnMut(Field<'a>) -> ControlFlow<()>) -> Option<()> {
    visit_parts(object, *b"{}", Scanner::field, visit)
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
    first_special(content.as_bytes()).is_none()
}

/// Returns the position of the first quote, backslash or control character. It tests eight bytes at a time.
#[inline]
fn first_special(bytes: &[u8]) -> Option<usize> {
    let repeated = |byte: u8| u64::from_le_bytes([byte; 8]);
    // This sets the top bit of the first byte that is below `limit`, and of no byte before it.
    let below = |word: u64, limit: u8| word.wrapping_sub(repeated(limit)) & !word & repeated(0x80);
    let (words, rest) = bytes.as_chunks::<8>();
    for (at, word) in words.iter().map(|word| u64::from_le_bytes(*word)).enumerate() {
        let found = below(word, b' ') | below(word ^ repeated(b'"'), 1) | below(word ^ repeated(b'\\'), 1);
        if found != 0 {
            return Some(8 * at + found.trailing_zeros() as usize / 8);
        }
    }
    rest.iter().position(|byte| matches!(byte, 0..b' ' | b'"' | b'\\')).map(|at| 8 * words.len() + at)
}

/// Returns the position of the quote that closes the string whose content begins at `at`.
#[inline]
fn string_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at += first_special(bytes.get(at..)?)?;
        match bytes[at] {
            b'"' => return Some(at),
            b'\\' => at += 2,
            _ => return None,
        }
    }
}

fn parts<'a, T>(text: &'a str, brackets: [u8; 2], part: impl Fn(&mut Scanner<'a>) -> Option<T>) -> Option<Vec<T>> {
    let mut parts = Vec::with_capacity(8);
    visit_parts(text, brackets, part, |part| {
        parts.push(part);
        ControlFlow::Continue(())
    })?;
    Some(parts)
}

fn visit_parts<'a, T>(
    text: &'a str,
    [open, close]: [u8; 2],
    part: impl Fn(&mut Scanner<'a>) -> Option<T>,
    mut visit: impl FnMut(T) -> ControlFlow<()>,
) -> Option<()> {
    let (mut scanner, mut is_first) = (Scanner { text, at: 0 }, true);
    scanner.take(open)?;
    while scanner.take(close).is_none() {
        if !std::mem::take(&mut is_first) {
            scanner.take(b',')?;
        }
        if visit(part(&mut scanner)?).is_break() {
            return Some(());
        }
    }
    scanner.peek().is_none().then_some(())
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

    fn field(&mut self) -> Option<Field<'a>> {
        let name = self.name()?;
        self.take(b':')?;
        Some((name, self.value()?))
    }

    fn name(&mut self) -> Option<&'a str> {
        self.take(b'"')?;
        let (start, end) = (self.at, string_end(self.text.as_bytes(), self.at)?);
        self.at = end + 1;
        self.text.get(start..end)
    }

    fn value(&mut self) -> Option<&'a str> {
        self.peek()?;
        let (bytes, start, mut at, mut depth) = (self.text.as_bytes(), self.at, self.at, 0);
        loop {
            match *bytes.get(at)? {
                b'"' => at = string_end(bytes, at + 1)?,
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
