//! CSV files (RFC 4180). This module writes them, and [`read`] reads them.
//!
//! An export has one column for each field. A list is one cell with a line for each entry, which is either
//! `label: value` or the value alone.

mod columns;
mod reader;
mod rows;

pub use reader::{has_header, read};

use super::commands::FIELDS;
use super::fields::{escape, values};
use crate::api::ContactInfo;

/// A spreadsheet runs a cell that begins with one of these characters as a formula, so the export guards the cell with
/// a leading apostrophe. The apostrophe is in the list too, so that the import can distinguish a guard from an
/// apostrophe in the text.
const GUARDED: [char; 7] = ['=', '+', '-', '@', '\t', '\r', '\''];

fn is_list(field: &str) -> bool {
    !matches!(field, "name" | "birthday" | "note")
}

pub fn write(contacts: &[ContactInfo]) -> String {
    let rows = contacts.iter().map(|contact| FIELDS.map(|field| write_cell(contact, field)).join(","));
    std::iter::once(FIELDS.join(",")).chain(rows).map(|row| row + "\r\n").collect()
}

fn write_cell(contact: &ContactInfo, field: &str) -> String {
    let part = |text| escape(text, "").replace(": ", ":\\ ");
    let line = |(label, value)| match label {
        _ if !is_list(field) => String::from(value),
        "" if !str::is_empty(value) => part(value),
        _ => format!("{}: {}", part(label), part(value)),
    };
    let cell = values(contact, field).into_iter().map(line).collect::<Vec<_>>().join("\n");
    let cell = if cell.starts_with(GUARDED) { format!("'{cell}") } else { cell };
    // Cells are quoted here because the `csv` crate does not quote semicolons. Some spreadsheets split a cell at a
    // semicolon, and could run the text after it as a formula.
    if cell.contains([',', ';', '"', '\r', '\n']) { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell }
}
