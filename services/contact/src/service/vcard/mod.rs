//! vCard files. This module writes version 4.0 (RFC 6350), and [`read`] reads versions 2.1, 3.0 and 4.0.

mod property;
mod reader;

pub use reader::read;

use super::birthday::BirthDate;
use super::commands::FIELDS;
use super::fields::{escape, values};
use crate::api::ContactInfo;

/// The property for each of [`FIELDS`]. RFC 9554 defines `SOCIALPROFILE`.
const PROPERTIES: [&str; 9] = ["FN", "TEL", "EMAIL", "URL", "BDAY", "ADR", "SOCIALPROFILE", "NOTE", "CATEGORIES"];
const LINE_BYTES: usize = 75;

pub fn write(contact: &ContactInfo) -> String {
    let mut card = String::from("BEGIN:VCARD\r\nVERSION:4.0\r\n");
    for (field, property) in FIELDS.into_iter().zip(PROPERTIES) {
        for (label, text) in values(contact, field) {
            let (label, value) = (write_label(label), escape(text, if property == "URL" { "" } else { ",;" }));
            let line = match property {
                // An address is stored as one text, so all of it goes into the street component.
                "ADR" => format!("ADR{label}:;;{value};;;;"),
                "BDAY" => match BirthDate::parse(text) {
                    Some(date) => format!("BDAY:{}", date.basic_format()),
                    None => format!("BDAY;VALUE=text:{value}"),
                },
                _ => format!("{property}{label}:{value}"),
            };
            fold(&line, &mut card);
        }
    }
    card + "END:VCARD\r\n"
}

/// Writes a label as a `TYPE` parameter, with the escapes of RFC 6868.
fn write_label(label: &str) -> String {
    match label {
        "" => String::new(),
        _ if label.chars().all(char::is_alphanumeric) => format!(";TYPE={label}"),
        _ => format!(";TYPE=\"{}\"", label.replace('^', "^^").replace('"', "^'").replace(['\r', '\n'], "^n")),
    }
}

fn fold(line: &str, card: &mut String) {
    let mut bytes = 0;
    for c in line.chars() {
        if bytes + c.len_utf8() > LINE_BYTES {
            card.push_str("\r\n ");
            bytes = 1;
        }
        card.push(c);
        bytes += c.len_utf8();
    }
    card.push_str("\r\n");
}
