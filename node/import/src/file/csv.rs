//! Splits a CSV file into rows, and finds its delimiter and header.
//!
//! The `csv` crate accepts every input, so a quote that is never closed would silently swallow the rest of the file.

use super::fields::Kind;
use super::text::{ROW_BYTES_MAX, Text};

const DELIMITERS: [u8; 4] = *b",;\t|";
/// The header is looked for among this many rows.
pub const HEAD_ROWS: usize = 20;
pub const COLUMNS_MAX: usize = 1000;
/// A spreadsheet runs a cell that begins with one of these as a formula, so an export puts an apostrophe before it. The
/// apostrophe is in the list too, so that an import can tell that guard from an apostrophe in the text.
const GUARDED: [char; 11] = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '\t', '\r', '\''];

#[derive(Default)]
pub struct Cell {
    /// The text, without the spaces around an unquoted cell and without the apostrophe that an export adds to disable
    /// formulas.
    pub text: String,
    /// The text with those spaces and that apostrophe, if it has any.
    pub literal: Option<String>,
    pub is_quoted: bool,
    /// The type that a workbook gives the cell.
    pub kind: Option<Kind>,
    /// Why a workbook's cell has no value.
    pub problem: Option<String>,
}

pub struct Row {
    pub line: u64,
    pub cells: Vec<Cell>,
}

impl Row {
    pub fn filled(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(|cell| cell.text.trim()).filter(|text| !text.is_empty())
    }

    pub fn check_width(&self) -> Result<(), String> {
        match self.cells.len() {
            0..=COLUMNS_MAX => Ok(()),
            _ => Err(format!("line {}: a row has at most {COLUMNS_MAX} cells", self.line)),
        }
    }
}

pub fn needs_guard(text: &str) -> bool {
    text.starts_with(GUARDED) || text.trim_start().starts_with(GUARDED)
}

/// Reads the next row that is not blank. It keeps only one cell more than [`COLUMNS_MAX`].
pub fn row(text: &mut Text, delimiter: u8) -> Result<Option<Row>, String> {
    while text.peek()?.is_some() {
        let (mut row, mut room) = (Row { line: text.line, cells: vec![] }, ROW_BYTES_MAX);
        loop {
            let (cell, end) = cell(text, delimiter, &mut room)?;
            if row.cells.len() <= COLUMNS_MAX {
                row.cells.push(cell);
            }
            if end != Some(delimiter) {
                break;
            }
        }
        if row.filled().next().is_some() || row.cells.len() > COLUMNS_MAX {
            return Ok(Some(row));
        }
    }
    Ok(None)
}

pub fn rows(text: &mut Text, delimiter: u8) -> impl Iterator<Item = Result<Row, String>> {
    std::iter::from_fn(move || row(text, delimiter).transpose())
}

/// Reads a cell and the byte that ends it.
fn cell(text: &mut Text, delimiter: u8, room: &mut usize) -> Result<(Cell, Option<u8>), String> {
    let (line, mut bytes) = (text.line, vec![]);
    let never_closed = || format!("line {line}: a quote is never closed");
    while text.peek()? == Some(b' ') && bytes.len() <= *room {
        bytes.extend(text.take()?);
    }
    let mut quoted = None;
    if text.peek()? == Some(b'"') {
        text.take()?;
        bytes.clear();
        loop {
            let byte = text.take()?.filter(|_| bytes.len() < *room).ok_or_else(never_closed)?;
            if byte == b'"' {
                if text.peek()? != Some(b'"') {
                    break;
                }
                text.take()?;
            }
            bytes.push(byte);
        }
        quoted = Some((bytes.len(), text.line));
    }
    let end = loop {
        match text.take()? {
            Some(byte) if byte != delimiter && byte != b'\n' && byte != b'\r' => bytes.push(byte),
            end => break end,
        }
        if bytes.len() > *room {
            return Err(format!("line {line}: the row is longer than {} MiB", ROW_BYTES_MAX >> 20));
        }
    };
    *room = room.saturating_sub(bytes.len());
    let whole = String::from_utf8(bytes).map_err(|why| why.to_string())?;
    let mut content = match quoted {
        None => whole.trim().to_string(),
        Some((length, _)) if whole[length..].trim().is_empty() => whole[..length].to_string(),
        Some((_, last_line)) if last_line > line => return Err(never_closed()),
        // A cell such as `"Bud" Smith` starts with a quote, but is not a quoted cell.
        Some((length, _)) => format!("\"{}\"{}", &whole[..length], whole[length..].trim_end()),
    };
    let mut literal = (quoted.is_none() && whole.len() != content.len()).then_some(whole);
    if content.strip_prefix('\'').is_some_and(needs_guard) {
        literal.get_or_insert_with(|| content.clone());
        content.remove(0);
    }
    Ok((Cell { text: content, literal, is_quoted: quoted.is_some(), ..Cell::default() }, end))
}

/// The row that names the columns.
pub struct Header {
    pub row: Row,
    /// The lines of the rows above it, such as a title.
    pub above: Vec<u64>,
}

/// How well a header fits: the number of its known names, whether there are several columns, the number of rows of the
/// usual width, and that width.
type Fit = (usize, bool, usize, usize);

impl Header {
    /// Chooses the row with the most known names, or else the first row that is more than half filled. In a workbook,
    /// where a single note can widen all rows, two values are enough.
    pub fn among(mut rows: Vec<Row>, is_known: impl Fn(&str) -> bool) -> Option<(Fit, Header)> {
        let widths = || rows.iter().map(|row| row.cells.len());
        let (alike, width) = widths().map(|width| (widths().filter(|other| *other == width).count(), width)).max()?;
        let known = |row: &Row| row.filled().filter(|name| is_known(name)).count();
        let most = rows.iter().map(known).max().unwrap_or(0);
        // pandas leaves the heading of its index column empty. A title can look the same, but names follow it.
        let has_number = |row: &Row| row.filled().any(|text| text.parse::<f64>().is_ok());
        let precedes_values = |row: &Row| rows.iter().find(|next| next.line > row.line).is_some_and(has_number);
        let has_index = |row: &Row| {
            row.cells[0].text.is_empty()
                && row.filled().count() + 1 == width
                && (known(row) > 0 || precedes_values(row))
        };
        let is_of_workbook = |row: &Row| row.cells[0].kind.is_some() && row.filled().count() > 1;
        let is_filled = |row: &Row| row.filled().count() * 2 > width || has_index(row) || is_of_workbook(row);
        let is_header = |row: &Row| if most > 1 { known(row) == most } else { is_filled(row) };
        let at = rows.iter().position(is_header).unwrap_or(0);
        let (fit, above) =
            ((known(&rows[at]), width > 1, alike, width), rows[..at].iter().map(|row| row.line).collect());
        Some((fit, Header { row: rows.swap_remove(at), above }))
    }
}

/// Finds the delimiter under which the header fits best, and that header.
pub fn header(
    open: impl Fn() -> Result<Text, String>,
    is_known: impl Fn(&str) -> bool,
) -> Result<(u8, Header), String> {
    let (mut best, mut first_error) = (None::<((bool, Fit), u8, Header)>, None);
    for delimiter in DELIMITERS {
        let (mut text, mut rows) = (open()?, vec![]);
        while rows.len() < HEAD_ROWS {
            match row(&mut text, delimiter) {
                Ok(Some(row)) => rows.push(row),
                // A file that is broken under the chosen delimiter is refused when it is read as a whole.
                end => {
                    first_error = first_error.or(end.err());
                    break;
                }
            }
        }
        // Excel reads a first line `sep=;` as the name of the delimiter.
        let named = rows.first().and_then(|row| row.cells[0].text.strip_prefix("sep=")).map(str::is_empty);
        rows.drain(..usize::from(named.is_some()));
        let Some((fit, header)) = Header::among(rows, &is_known) else { continue };
        let rank = (named == Some(true), fit);
        if best.as_ref().is_none_or(|(best, ..)| rank > *best) {
            best = Some((rank, delimiter, header));
        }
    }
    let (_, delimiter, header) = best.ok_or_else(|| first_error.unwrap_or_else(|| "the file is empty".into()))?;
    header.row.check_width().map(|()| (delimiter, header))
}
