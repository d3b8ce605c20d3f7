//! The rows of a CSV file, with their line numbers.
//!
//! The `csv` crate splits the rows. It accepts every input, so a quote that is never closed would silently swallow the
//! rows after it, and a space before a quote would end up in the cell. [`check_quotes`] deals with both beforehand.

use ::csv::{ReaderBuilder, StringRecord};

/// Returns the rows of a text whose lines end with LF, each with the line on which it starts. Blank rows are left out.
pub fn rows(text: &str, delimiter: u8) -> impl Iterator<Item = Result<(u32, StringRecord), String>> {
    let reader =
        ReaderBuilder::new().has_headers(false).flexible(true).delimiter(delimiter).from_reader(text.as_bytes());
    let numbered = |row: StringRecord| {
        let (line, byte) = row.position().map_or((1, 0), |position| (position.line(), position.byte()));
        // The reported position is at the start of any empty lines before the row, so those lines are added.
        let empty_lines = text.bytes().skip(byte as usize).take_while(|byte| *byte == b'\n').count();
        (line as u32 + empty_lines as u32, row)
    };
    let filled = reader.into_records().filter(|row| !row.as_ref().is_ok_and(|row| row.as_slice().trim().is_empty()));
    filled.map(move |row| row.map(numbered).map_err(|error| error.to_string()))
}

/// Returns the text without spaces before opening quotes, or an error if a quote is never closed.
///
/// A cell such as `"Bud" Smith` starts with a quote but is not a quoted cell. This function quotes the whole cell, so
/// that its own quotes are preserved.
pub fn check_quotes(text: &str, delimiter: u8) -> Result<String, String> {
    let ends = [char::from(delimiter), '\n'];
    let (mut checked, mut rest) = (String::with_capacity(text.len()), text);
    while !rest.is_empty() {
        let cell = rest.trim_start_matches(' ');
        let never_closed = || {
            let line = 1 + text[..text.len() - cell.len()].matches('\n').count();
            format!("a quote is never closed (line {line})")
        };
        let quoted = if cell.starts_with('"') { quoted_length(cell).ok_or_else(never_closed)? } else { 0 };
        let end = cell[quoted..].find(ends).map_or(cell.len(), |at| quoted + at);
        if quoted == 0 || cell[quoted..end].trim().is_empty() {
            checked.push_str(&cell[..end]);
        } else if cell[..quoted].contains('\n') {
            return Err(never_closed());
        } else {
            checked.extend(["\"", &cell[..end].replace('"', "\"\""), "\""]);
        }
        let next = cell.len().min(end + 1);
        checked.push_str(&cell[end..next]);
        rest = &cell[next..];
    }
    Ok(checked)
}

/// Returns the length of the quoted text at the start of `cell`, with its quotes.
fn quoted_length(cell: &str) -> Option<usize> {
    let mut length = 0;
    // A doubled quote looks like the end of one quoted text and the start of the next.
    while cell[length..].starts_with('"') {
        length += cell[length + 1..].find('"')? + 2;
    }
    Some(length)
}
