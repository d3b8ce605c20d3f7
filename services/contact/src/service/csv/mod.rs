//! CSV files (RFC 4180). This module writes them, and [`read`] reads them.
//!
//! An export has one column for each field. A list is one cell with a line for each entry, which is either
//! `label: value` or the value alone.

mod columns;
mod reader;

pub use reader::{has_header, read};

use super::commands::FIELDS;
use super::fields::{escape, values};
use crate::api::ContactInfo;
use service_support_common::csv::needs_guard;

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
    let cell = if needs_guard(&cell) { format!("'{cell}") } else { cell };
    // Some spreadsheets split a cell at a semicolon, and could run the text after it as a formula.
    if cell.contains([',', ';', '"', '\r', '\n']) { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell }
}
