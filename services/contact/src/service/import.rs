//! The `Import` endpoint. It reads and checks the whole file, and then calls `Create` for each contact.
//!
//! A retry under the same request id reads the same contacts in the same order. Its nth `Create` therefore returns the
//! stored reply of the first attempt, and no contact is created twice. After the stored replies have expired, `Create`
//! refuses the request id if its contact still exists.

use super::book::Book;
use super::{csv, vcard};
use crate::api::*;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sdk::prelude::*;
use service_support_common::inner;
use wire::Outcome;

/// How many `Create` calls run at once. It is well below what a shard's mailbox holds.
const CONCURRENT_CREATES: usize = 500;

pub async fn import(cx: Cx, req: ImportRequest) -> Result<ImportResponse> {
    let book = cx.compute(move || read(&req)).await?.map_err(|why| BAD_IMPORT.because(format!("content: {why}")))?;
    let (contacts, mut response) = book.into_parts();
    // The first contact is created on its own. If the request id was already used for another file, the call then fails
    // before the other contacts are added.
    let (first, rest) = contacts.split_at(contacts.len().min(1));
    for batch in std::iter::once(first).chain(rest.chunks(CONCURRENT_CREATES)) {
        for created in cx.call_all(batch).await {
            // Report the outcome as unknown, because other contacts may have been created even if this one failed.
            let created = created.map_err(|error| inner::as_own(error).with_outcome(Outcome::Unknown))?;
            response.ids.push(created.contact.id);
        }
    }
    Ok(response)
}

/// Reads the file. An error says why nothing can be imported.
pub fn read(req: &ImportRequest) -> Result<Book, String> {
    // An uploaded file that has no text arrives as base64.
    let binary = STANDARD.decode(&req.content).ok().filter(|file| charset::is_binary(file));
    if binary.as_deref().unwrap_or(req.content.as_bytes()).starts_with(b"PK\x03\x04") {
        return Err("this is a ZIP archive or an Excel workbook: unpack it, or save the sheet as CSV".into());
    }
    if let Some(at) = binary.as_ref().and_then(|file| file.iter().position(|byte| *byte == 0)) {
        let line = binary.iter().flatten().take(at).filter(|byte| **byte == b'\n').count() + 1;
        return Err(format!("line {line} has a NUL byte, so this is not a text file: save it as CSV in UTF-8"));
    }
    if req.content.bytes().take(16).filter(|byte| *byte == 0).count() > 1 {
        return Err("this is binary data or undecoded UTF-16: upload it as a file, or save it as UTF-8".into());
    }
    // Some exports end their lines with CR CR LF, and DOS programs end the file with Ctrl-Z.
    let text = req.content.trim_start_matches('\u{feff}').trim_end_matches(['\u{1a}', '\0']);
    let text = text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    let is_begin = |line: &str| line.trim().eq_ignore_ascii_case("BEGIN:VCARD");
    let starts_with_card = text.trim_start().lines().next().is_none_or(is_begin);
    let is_vcard = match req.format {
        Some(Format::Csv) if starts_with_card && !text.trim().is_empty() => {
            return Err("this is a vCard file, but `format` is csv: leave `format` out".into());
        }
        Some(format) => format == Format::Vcard,
        None => starts_with_card || (text.lines().any(is_begin) && !csv::has_header(&text)),
    };
    let mut book = if is_vcard { vcard::read(&text)? } else { csv::read(&text)? };
    book.read_birthdays(req.date_order);
    match book.skipped.first() {
        Some(_) if is_vcard && book.contacts.is_empty() && csv::has_header(&text) => {
            Err("this is a CSV file, but `format` is vcard: leave `format` out".into())
        }
        Some(first) if req.all_or_nothing || book.contacts.is_empty() => {
            Err(format!("contact {}: {} (line {})", first.number, first.reason, first.line))
        }
        _ => Ok(book),
    }
}
