//! Reads the rows of a CSV file, and finds its delimiter and header.

use super::fields::Kind;
use super::text::{Text, unreadable};
use service_support_common::csv::{self, COLUMNS_MAX, DELIMITERS, Problem};

/// The header is looked for among this many rows.
pub const HEAD_ROWS: usize = 20;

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

impl Cell {
    fn new(written: &str, is_quoted: bool) -> Cell {
        let trimmed = if is_quoted { written } else { written.trim() };
        let text = csv::unguarded(trimmed).unwrap_or(trimmed);
        let literal = (text.len() != written.len()).then(|| written.into());
        Cell { text: text.into(), literal, is_quoted, ..Cell::default() }
    }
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

pub fn rows(text: &mut Text, delimiter: u8) -> impl Iterator<Item = Result<Row, String>> {
    csv::Reader::new(text.rest(), delimiter).map(|row| match row {
        Ok(row) => {
            let cells = (0..row.width()).map(|column| Cell::new(row.cell(column), row.is_quoted(column)));
            Ok(Row { line: row.line, cells: cells.collect() })
        }
        Err(csv::Error { line, problem: Problem::Unreadable(why) }) => Err(unreadable(line, &why)),
        Err(error) => Err(error.to_string()),
    })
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
        for row in self::rows(&mut text, delimiter).take(HEAD_ROWS) {
            match row {
                Ok(row) => rows.push(row),
                // A file that is broken under the chosen delimiter is refused when it is read as a whole.
                Err(error) => {
                    first_error.get_or_insert(error);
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
