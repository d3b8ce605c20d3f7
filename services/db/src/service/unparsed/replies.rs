//! Writes binary replies as the JSON that callers receive, and copies their records instead of parsing them.

use super::bodies::{OneRecord, SearchPage};
use crate::api::CreateResponse;
use serde::{Deserialize, Serialize};
use wire::codec::{decode, decode_borrowed};

/// A [`Page`](super::bodies::Page) that borrows its records. Its encoding begins with the number of fields that follow,
/// which decodes as the position of a variant.
#[derive(Deserialize)]
enum PageUpTo<'a> {
    Nothing,
    Records(#[serde(borrow)] Vec<&'a [u8]>),
    Versions(#[serde(borrow)] Vec<&'a [u8]>, Vec<i64>),
    Cursor(#[serde(borrow)] Vec<&'a [u8]>, Vec<i64>, &'a str),
    Warnings(#[serde(borrow)] Vec<&'a [u8]>, Vec<i64>, &'a str, Vec<String>),
    Total(#[serde(borrow)] Vec<&'a [u8]>, Vec<i64>, &'a str, Vec<String>, Option<i32>),
}

pub fn page(reply: &[u8]) -> Option<String> {
    let (records, versions, cursor, warnings, total) = match decode_borrowed(reply).ok()? {
        PageUpTo::Nothing => (vec![], vec![], "", vec![], None),
        PageUpTo::Records(records) => (records, vec![], "", vec![], None),
        PageUpTo::Versions(records, versions) => (records, versions, "", vec![], None),
        PageUpTo::Cursor(records, versions, cursor) => (records, versions, cursor, vec![], None),
        PageUpTo::Warnings(records, versions, cursor, warnings) => (records, versions, cursor, warnings, None),
        PageUpTo::Total(records, versions, cursor, warnings, total) => (records, versions, cursor, warnings, total),
    };
    let printer = Printer::page(records, &versions)?.field("cursor", &cursor)?.field("warnings", &warnings)?;
    match total {
        Some(total) => printer.field("total", &total)?.end(),
        None => printer.end(),
    }
}

pub fn one_record(reply: &[u8]) -> Option<String> {
    let OneRecord { record, version, warnings } = decode(reply).ok()?;
    let printer = Printer([r#"{"record":"#, &record.0].concat().into_bytes());
    printer.field("version", &version.to_string())?.field("warnings", &warnings)?.end()
}

pub fn search_page(reply: &[u8]) -> Option<String> {
    let SearchPage { records, versions, total, cursor, warnings, scores, waiting } = decode(reply).ok()?;
    let printer = Printer::page(records, &versions)?.field("total", &total)?.field("cursor", &cursor)?;
    printer.field("warnings", &warnings)?.field("scores", &scores)?.field("waiting", &waiting)?.end()
}

pub fn created(reply: &[u8]) -> Option<String> {
    let CreateResponse { id, version, record: None } = decode(reply).ok()? else { return None };
    Printer(Vec::with_capacity(96)).field("id", &id)?.field("version", &version.to_string())?.end()
}

/// The text of an object without its closing brace.
struct Printer(Vec<u8>);

impl Printer {
    fn page(records: Vec<impl AsRef<[u8]>>, versions: &[i64]) -> Option<Printer> {
        let mut text = Vec::with_capacity(256 + records.iter().map(|record| record.as_ref().len() + 24).sum::<usize>());
        text.extend_from_slice(br#"{"records":["#);
        for (at, record) in records.into_iter().enumerate() {
            text.extend((at > 0).then_some(b','));
            text.extend_from_slice(record.as_ref());
        }
        text.extend_from_slice(br#"],"versions":["#);
        for (at, version) in versions.iter().enumerate() {
            text.extend((at > 0).then_some(b','));
            text.push(b'"');
            serde_json::to_writer(&mut text, version).ok()?;
            text.push(b'"');
        }
        text.push(b']');
        Some(Printer(text))
    }

    fn field(mut self, name: &str, value: &impl Serialize) -> Option<Printer> {
        for part in [if self.0.is_empty() { "{\"" } else { ",\"" }, name, "\":"] {
            self.0.extend_from_slice(part.as_bytes());
        }
        serde_json::to_writer(&mut self.0, value).ok().map(|()| self)
    }

    fn end(mut self) -> Option<String> {
        self.0.push(b'}');
        String::from_utf8(self.0).ok()
    }
}
