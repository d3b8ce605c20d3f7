//! CSV (RFC 4180): a column a field. A list is a cell with a line for each entry, `label: value` or the value alone.

use super::api::{ContactInfo, CreateRequest};
use super::commands::FIELDS;
use super::files::{add, escape, push, unescape, values};

/// A spreadsheet would run a cell that begins so as a formula: it gets an apostrophe in front, as does one that has one.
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
    if cell.contains([',', ';', '"', '\r', '\n']) { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell }
}

pub fn read(mut content: &str) -> Result<Vec<CreateRequest>, String> {
    let columns: Vec<String> = read_row(&mut content)?.iter().map(|name| name.trim().to_lowercase()).collect();
    if let Some(at) = columns.iter().position(|name| !FIELDS.contains(&name.as_str())) {
        return Err(format!("column {} must be one of {}", at + 1, FIELDS.join(", ")));
    }
    let mut contacts = vec![];
    loop {
        content = content.trim_start_matches(['\r', '\n']);
        if content.is_empty() {
            return Ok(contacts);
        }
        let (cells, mut contact) = (read_row(&mut content)?, CreateRequest::default());
        if cells.len() != columns.len() {
            return Err(format!("contact {}: {} cells for {} columns", contacts.len() + 1, cells.len(), columns.len()));
        }
        columns.iter().zip(&cells).for_each(|(field, cell)| read_cell(&mut contact, field, cell));
        push(&mut contacts, contact)?;
    }
}

fn read_cell(contact: &mut CreateRequest, field: &str, cell: &str) {
    let cell = cell.strip_prefix('\'').filter(|rest| rest.starts_with(GUARDED)).unwrap_or(cell);
    if !is_list(field) {
        return add(contact, field, String::new(), cell.into());
    }
    for line in cell.lines().filter(|line| !line.is_empty()) {
        let (label, value) = line.split_once(": ").filter(|_| field != "tags").unwrap_or(("", line));
        add(contact, field, unescape(label, '\n').concat(), unescape(value, '\n').concat());
    }
}

/// Takes the first row off `content`.
fn read_row(content: &mut &str) -> Result<Vec<String>, String> {
    let (mut cells, mut cell, mut is_quoted, mut signs) = (vec![], String::new(), false, content.chars());
    while let Some(sign) = signs.next() {
        match sign {
            '"' if is_quoted && signs.as_str().starts_with('"') => cell.extend(signs.next()),
            '"' if is_quoted || cell.is_empty() => is_quoted = !is_quoted,
            ',' if !is_quoted => cells.push(std::mem::take(&mut cell)),
            '\r' | '\n' if !is_quoted => break,
            _ => cell.push(sign),
        }
    }
    cells.push(cell);
    *content = signs.as_str();
    if is_quoted { Err("a quote is never closed".into()) } else { Ok(cells) }
}
