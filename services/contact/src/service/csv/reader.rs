//! Reading CSV files: finding the delimiter and the header row, and turning each row into a contact.

use super::columns::{Column, Meaning, columns};
use crate::service::book::{Book, Draft, NamePart, has_all_words};
use crate::service::commands::FIELDS;
use crate::service::fields::{ENTRIES_READ_MAX, join_filled, unescape};
use service_support_common::csv::{COLUMNS_MAX, DELIMITERS, Reader, Row, unguarded};
use std::collections::BTreeMap;

/// The header row is looked for among this many rows and bytes at the start of the file.
const HEAD_ROWS: usize = 20;
const HEAD_BYTES: usize = 32 << 10;
/// Google puts this between several values in one cell.
const GOOGLE_SEPARATOR: &str = ":::";
/// What Outlook writes into columns that nobody has filled in.
const OUTLOOK_DEFAULTS: [(&str, &str); 7] = [
    ("Gender", "Unspecified"),
    ("Priority", "Normal"),
    ("Sensitivity", "Normal"),
    ("Private", "False"),
    ("E-mail Type", "SMTP"),
    ("E-mail 2 Type", "SMTP"),
    ("E-mail 3 Type", "SMTP"),
];

const NO_HEADER: &str = "this is neither a vCard file nor a CSV file with a header row: the first row must name the \
    columns, such as Name, Email, Phone, with commas, semicolons or tabs between them";
const ABOVE_HEADER: &str = "Not imported, because it comes before the header row.";
const REPEATED_HEADER: &str = "Not imported, because it repeats the header row.";
const COMMENT: &str = "Not imported, because it is a comment or a Markdown code fence.";
const SHORT_ROW: &str = "The row has fewer cells than the header row. The last columns are taken to be empty.";
const DEFAULT_VALUE: &str = "Not imported, because it is the value that Outlook writes when none is set.";
const ROUNDED_NUMBER: &str = "A spreadsheet has rewritten the number in scientific notation, and digits may be lost. \
    Format the column as text.";

/// Returns the delimiter and the line of the header row, which is the first row with the most known headings.
fn find_header(text: &str) -> Option<(u8, u32)> {
    let head = &text[..text.floor_char_boundary(HEAD_BYTES)];
    let mut best = None;
    for delimiter in DELIMITERS {
        for row in Reader::of_text(head, delimiter).take(HEAD_ROWS).flatten() {
            let line = row.line as u32;
            // A cell that contains a tab or an @ is not a heading. It is either data, or several headings with a
            // different delimiter.
            let headings = row.cells().filter(|cell| !cell.trim().contains(['\t', ';', ',', '|', '@']));
            let columns: Vec<Column> = headings.map(Column::of).collect();
            let known = columns.iter().filter(|column| !matches!(column.meaning, Meaning::Unknown | Meaning::Label));
            let rank = (known.count(), std::cmp::Reverse(line));
            if columns.iter().any(Column::can_name) && best.is_none_or(|(best, _, _)| rank > best) {
                best = Some((rank, delimiter, line));
            }
        }
    }
    best.map(|(_, delimiter, line)| (delimiter, line))
}

pub fn has_header(text: &str) -> bool {
    find_header(text).is_some()
}

/// Reads a text whose lines end with LF.
pub fn read(text: &str) -> Result<Book, String> {
    let Some((delimiter, header_line)) = find_header(text) else {
        let broken = Reader::of_text(text, b',').next().and_then(Result::err);
        return Err(broken.map_or(NO_HEADER.into(), |error| error.to_string()));
    };
    let (mut book, mut layout) = (Book::default(), None::<Layout>);
    for row in Reader::of_text(text, delimiter) {
        let row = row.map_err(|error| error.to_string())?;
        let line = row.line as u32;
        match &layout {
            // Excel reads a first line `sep=;` as the name of the delimiter.
            None if line < header_line && row.cell(0).trim_start().starts_with("sep=") => {}
            None if line < header_line => book.warn(line, "row", ABOVE_HEADER),
            None if row.width() > COLUMNS_MAX => return Err(format!("a file has at most {COLUMNS_MAX} columns")),
            None => layout = Some(Layout::of(row)),
            Some(layout) => layout.add_row(line, &row, &mut book)?,
        }
    }
    Ok(book)
}

struct Layout {
    header: Row,
    columns: Vec<Column>,
    /// Whether the file has all the columns of `Export`. Only such a file uses backslashes as escapes.
    is_export: bool,
    /// The part of the name that the `Name` column holds: the family name if the file has a column of first names, and
    /// the first name if it has a column of family names.
    missing_name_part: Option<NamePart>,
}

impl Layout {
    fn of(header: Row) -> Layout {
        let columns = columns(header.cells());
        let is_export = FIELDS.iter().all(|field| columns.iter().any(|it| it.heading.eq_ignore_ascii_case(field)));
        let has = |part| columns.iter().any(|column| column.meaning == Meaning::Name(part));
        let missing_name_part = match (has(NamePart::Given), has(NamePart::Family)) {
            (true, false) => Some(NamePart::Family),
            (false, true) => Some(NamePart::Given),
            _ => None,
        };
        Layout { header, columns, is_export, missing_name_part }
    }

    fn add_row(&self, line: u32, row: &Row, book: &mut Book) -> Result<(), String> {
        let width = self.columns.len();
        if width > 1 && row.cells().map(heading_text).eq(self.header.cells().map(heading_text)) {
            book.warn(line, "row", REPEATED_HEADER);
            return Ok(());
        }
        let first = row.cell(0).trim_start();
        if (row.width() != width && first.starts_with("# ")) || (row.width() == 1 && first.starts_with("```")) {
            book.warn(line, "row", COMMENT);
            return Ok(());
        }
        if row.cells().skip(width).any(|cell| !cell.trim().is_empty()) {
            let cells = row.width();
            return book
                .skip(line, format!("{cells} cells for {width} columns; put quotes around a cell with a delimiter"));
        }
        let cells: Vec<&str> = row.cells().take(width).map(cell_text).collect();
        let mut draft = Draft::default();
        if cells.len() < width {
            draft.warn("row", SHORT_ROW);
        }
        self.read_cells(&cells, &mut draft);
        self.read_addresses(&cells, &mut draft);
        if let Some(part) = self.missing_name_part
            && !has_all_words(&draft.contact.name, &draft.name_parts.join(" "))
        {
            draft.name_parts[part as usize] = std::mem::take(&mut draft.contact.name);
        }
        book.add(line, draft)
    }

    fn read_cells(&self, cells: &[&str], draft: &mut Draft) {
        let mut birthday = [""; 3];
        for (column, &cell) in self.columns.iter().zip(cells).filter(|(_, cell)| !cell.is_empty()) {
            let heading = column.heading.as_str();
            if matches!(column.meaning, Meaning::Field("phones") | Meaning::List("phones")) && is_rounded(cell) {
                draft.warn(heading, ROUNDED_NUMBER);
            }
            match column.meaning {
                Meaning::Field("birthday") | Meaning::Unknown if is_outlook_default(heading, cell) => {
                    draft.warn(heading, DEFAULT_VALUE);
                }
                Meaning::Field("addresses") | Meaning::AddressPart(_) | Meaning::Label => {}
                Meaning::Field(field @ ("name" | "birthday" | "note")) => draft.add(heading, field, "", cell),
                Meaning::List(field) if self.is_export || field != "tags" => {
                    self.read_list(heading, field, cell, draft)
                }
                Meaning::Field(field) | Meaning::List(field) => {
                    for (n, value) in split(field, cell).into_iter().enumerate() {
                        draft.add(heading, field, label(column, cells, n), value);
                    }
                }
                Meaning::Name(part) => {
                    let known = &mut draft.name_parts[part as usize];
                    *known = join_filled([known.as_str(), cell], " ");
                }
                Meaning::OtherName => {
                    if draft.other_name.is_empty() {
                        draft.other_name = cell.into();
                    }
                    draft.keep(heading, heading, cell);
                }
                Meaning::BirthdayPart(part) => birthday[part] = cell,
                Meaning::Unknown => {
                    let label = column.label_column.map(|_| label(column, cells, 0)).filter(|label| !label.is_empty());
                    draft.keep(heading, label.unwrap_or(heading), cell);
                }
            }
        }
        let birthday = match birthday {
            ["", month, day] if !month.is_empty() && !day.is_empty() => format!("--{month:0>2}-{day:0>2}"),
            parts => join_filled(parts, "-"),
        };
        draft.add("birthday", "birthday", "", &birthday);
    }

    fn read_list(&self, heading: &str, field: &str, cell: &str, draft: &mut Draft) {
        let text = |text| unescape(text, if self.is_export { "\\n " } else { "" });
        for line in cell.lines().filter(|line| !line.trim().is_empty()).take(ENTRIES_READ_MAX) {
            let (label, value) = line.split_once(": ").filter(|_| field != "tags").unwrap_or(("", line));
            draft.add(heading, field, &text(label), &text(value));
        }
    }

    fn read_addresses(&self, cells: &[&str], draft: &mut Draft) {
        /// The columns of one address: the first one's position, the whole address, and its parts.
        type Address<'a> = (usize, Vec<&'a str>, Vec<(u8, &'a str)>);
        let mut addresses: BTreeMap<(&str, usize), Address> = BTreeMap::new();
        for (at, (column, cell)) in self.columns.iter().zip(cells).enumerate() {
            let part = match column.meaning {
                Meaning::AddressPart(part) => Some(part),
                Meaning::Field("addresses") => None,
                _ => continue,
            };
            let values = cell.splitn(ENTRIES_READ_MAX, GOOGLE_SEPARATOR).enumerate();
            for (n, value) in values.filter(|(_, value)| !value.trim().is_empty()) {
                let (_, whole, parts) = addresses.entry((&column.group, n)).or_insert((at, vec![], vec![]));
                match part {
                    Some(part) => parts.push((part, value)),
                    None => whole.push(value),
                }
            }
        }
        let mut addresses: Vec<_> = addresses.into_iter().collect();
        addresses.sort_by_key(|((_, n), (at, _, _))| (*at, *n));
        for ((_, n), (at, whole, mut parts)) in addresses {
            parts.sort_by_key(|(part, _)| *part);
            let whole = join_filled(whole, ", ");
            let missing =
                parts.iter().map(|(_, part)| *part).filter(|part| whole.is_empty() || !has_all_words(&whole, part));
            let location = join_filled(std::iter::once(whole.as_str()).chain(missing), ", ");
            let column = &self.columns[at];
            draft.add(&column.heading, "addresses", label(column, cells, n), &location);
        }
    }
}

/// Concatenated files can have a byte order mark before each header row.
fn heading_text(cell: &str) -> &str {
    cell.trim_start_matches('\u{feff}').trim()
}

/// Returns a cell's text without surrounding spaces, without the apostrophe that `Export` puts before a formula
/// character, and without the `="…"` with which Excel marks a number as text.
fn cell_text(cell: &str) -> &str {
    // In a list, the space after a final colon is kept, because it distinguishes a label without a value from a plain
    // value.
    let cell = if cell.ends_with(": ") { cell.trim_start() } else { cell.trim() };
    unguarded(cell)
        .or_else(|| cell.strip_prefix("=\"")?.strip_suffix('"').filter(|text| !text.contains('"')))
        .unwrap_or(cell)
}

/// Returns the label of a column's nth value. Google marks the preferred value with `* `.
fn label<'a>(column: &'a Column, cells: &[&'a str], n: usize) -> &'a str {
    let labels = column.label_column.and_then(|at| cells.get(at)).filter(|cell| !cell.is_empty());
    let label = labels.and_then(|cell| cell.split(GOOGLE_SEPARATOR).take(n + 1).last());
    let label = label.map_or(column.label.as_str(), |label| label.trim().trim_start_matches('*').trim_start());
    &label[..label.floor_char_boundary(256)]
}

/// Splits a cell that holds several values.
fn split<'a>(field: &str, cell: &'a str) -> Vec<&'a str> {
    let separators: &[char] = match field {
        "tags" if !cell.contains(GOOGLE_SEPARATOR) => &['\n', ';', ','],
        "emails" if cell.split([';', ',']).all(|part| part.contains('@') || part.is_empty()) => &['\n', ';', ','],
        _ => &['\n'],
    };
    let values =
        cell.splitn(ENTRIES_READ_MAX, GOOGLE_SEPARATOR).flat_map(|part| part.splitn(ENTRIES_READ_MAX, separators));
    // Google prefixes its built-in contact groups with `* `.
    values.map(|value| if field == "tags" { value.trim().trim_start_matches("* ") } else { value }).collect()
}

fn is_rounded(number: &str) -> bool {
    number.contains(['E', 'e']) && number.replace(',', ".").parse::<f64>().is_ok()
}

fn is_outlook_default(heading: &str, cell: &str) -> bool {
    matches!(cell, "0/0/00" | "0.0.00" | "0/0/0000" | "00/00/00" | "0-0-00")
        || OUTLOOK_DEFAULTS.iter().any(|(known, value)| *known == heading && value.eq_ignore_ascii_case(cell))
}
