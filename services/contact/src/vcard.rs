//! vCard (RFC 6350), as far as a contact has fields for it. Other properties are skipped.

use super::api::{ContactInfo, CreateRequest};
use super::commands::FIELDS;
use super::files::{add, escape, push, unescape, values};

/// In the order of [`FIELDS`]; `SOCIALPROFILE` is of RFC 9554.
const PROPERTIES: [&str; 9] = ["FN", "TEL", "EMAIL", "URL", "BDAY", "ADR", "SOCIALPROFILE", "NOTE", "CATEGORIES"];
const LINE_BYTES: usize = 75;

pub fn write(contact: &ContactInfo) -> String {
    let mut card = String::from("BEGIN:VCARD\r\nVERSION:4.0\r\n");
    for (field, property) in FIELDS.into_iter().zip(PROPERTIES) {
        for (label, value) in values(contact, field) {
            let (label, value) = (write_label(label), escape(value, if property == "URL" { "" } else { ",;" }));
            let line = match property {
                // All of it as the street.
                "ADR" => format!("ADR{label}:;;{value};;;;"),
                _ => format!("{property}{label}:{value}"),
            };
            fold(&line, &mut card);
        }
    }
    card + "END:VCARD\r\n"
}

/// With the escapes of RFC 6868.
fn write_label(label: &str) -> String {
    match label {
        "" => String::new(),
        _ if label.chars().all(char::is_alphanumeric) => format!(";TYPE={label}"),
        _ => format!(";TYPE=\"{}\"", label.replace('^', "^^").replace('"', "^'").replace(['\r', '\n'], "^n")),
    }
}

fn read_label(parameters: &[&str]) -> String {
    let named = parameters.iter().filter_map(|parameter| parameter.split_once('='));
    let types: Vec<_> = named.filter(|(name, _)| name.eq_ignore_ascii_case("TYPE")).map(|(_, value)| value).collect();
    let label = types.join(",").replace('"', "");
    label.split("^^").map(|part| part.replace("^'", "\"").replace("^n", "\n")).collect::<Vec<_>>().join("^")
}

fn fold(line: &str, card: &mut String) {
    let mut bytes = 0;
    for sign in line.chars() {
        if bytes + sign.len_utf8() > LINE_BYTES {
            card.push_str("\r\n ");
            bytes = 1;
        }
        card.push(sign);
        bytes += sign.len_utf8();
    }
    card.push_str("\r\n");
}

/// A pattern for `separator` outside of quotes.
fn unquoted(separator: char) -> impl FnMut(char) -> bool {
    let mut is_quoted = false;
    move |sign| {
        is_quoted ^= sign == '"';
        sign == separator && !is_quoted
    }
}

pub fn read(content: &str) -> Result<Vec<CreateRequest>, String> {
    let unfolded = content.replace("\r\n", "\n").replace("\n\t", "\n ").replace("\n ", "");
    let (mut contacts, mut open) = (vec![], None);
    for line in unfolded.lines().filter(|line| !line.trim().is_empty()) {
        let n = contacts.len() + 1;
        let (head, value) =
            line.split_once(unquoted(':')).ok_or_else(|| format!("contact {n}: a line has no colon"))?;
        let head: Vec<&str> = head.split(unquoted(';')).collect();
        let property = head[0].rsplit('.').next().unwrap_or_default().to_ascii_uppercase();
        open = match (property.as_str(), open) {
            ("BEGIN", None) => Some(CreateRequest::default()),
            ("BEGIN", Some(_)) | (_, None) => {
                return Err(format!("contact {n}: BEGIN:VCARD and END:VCARD must enclose it"));
            }
            // Its encodings would be taken for text.
            ("VERSION", _) if value.trim() == "2.1" => return Err(format!("contact {n}: VERSION must be 3.0 or 4.0")),
            ("END", Some(contact)) => push(&mut contacts, contact).map(|()| None)?,
            (property, Some(mut contact)) => {
                read_property(&mut contact, property.trim_start_matches("X-"), read_label(&head[1..]), value);
                Some(contact)
            }
        };
    }
    if open.is_none() { Ok(contacts) } else { Err("END:VCARD is missing".into()) }
}

fn read_property(contact: &mut CreateRequest, property: &str, label: String, value: &str) {
    let Some(field) = PROPERTIES.iter().position(|known| *known == property).map(|at| FIELDS[at]) else { return };
    let filled = |separator| unescape(value, separator).into_iter().filter(|part| !part.is_empty());
    match property {
        "CATEGORIES" => contact.tags.extend(filled(',')),
        "ADR" => add(contact, field, label, filled(';').collect::<Vec<_>>().join(", ")),
        "TEL" => add(contact, field, label, unescape(value.trim_start_matches("tel:"), ';').join(";")),
        _ => add(contact, field, label, unescape(value, ';').join(";")),
    }
}
