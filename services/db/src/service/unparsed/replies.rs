//! Writes binary replies as the JSON that callers receive, and copies their records instead of parsing them.

use super::bodies::{Page, SearchPage};
use crate::api::CreateResponse;
use serde::Serialize;
use wire::codec::decode;

pub fn page(reply: &[u8]) -> Option<String> {
    let (records, versions, cursor): (Vec<String>, Vec<i64>, String) = decode(reply).ok()?;
    Printer::page(records, &versions)?.field("cursor", &cursor)?.end()
}

pub fn page_v3(reply: &[u8]) -> Option<String> {
    let Page { records, versions, cursor, warnings } = decode(reply).ok()?;
    Printer::page(records, &versions)?.field("cursor", &cursor)?.field("warnings", &warnings)?.end()
}

pub fn search_page(reply: &[u8]) -> Option<String> {
    let SearchPage { records, versions, total, cursor, warnings } = decode(reply).ok()?;
    let printer = Printer::page(records, &versions)?.field("total", &total)?;
    printer.field("cursor", &cursor)?.field("warnings", &warnings)?.end()
}

pub fn created(reply: &[u8]) -> Option<String> {
    let CreateResponse { id, version } = decode(reply).ok()?;
    Printer(Vec::with_capacity(96)).field("id", &id)?.field("version", &version.to_string())?.end()
}

/// The text of an object without its closing brace.
struct Printer(Vec<u8>);

impl Printer {
    fn page(records: Vec<String>, versions: &[i64]) -> Option<Printer> {
        let mut text = Vec::with_capacity(256 + records.iter().map(|record| record.len() + 24).sum::<usize>());
        text.extend_from_slice(br#"{"records":["#);
        for (at, record) in records.into_iter().enumerate() {
            text.extend((at > 0).then_some(b','));
            text.extend_from_slice(record.as_bytes());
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
