//! The definition of the `contact` service: its rows, endpoints, errors and examples.

mod birthday;
pub mod book;
pub mod commands;
pub mod csv;
mod export;
pub mod fields;
pub mod import;
pub mod phone;
mod search;
pub mod vcard;

use crate::api::*;
use sdk::Service;

/// Returns the `contact` service.
pub fn service() -> Service {
    let service = Service::new("contact", "An address book with search, birthdays, vCard and CSV")
        .category("social")
        .hints(HINTS)
        .row(&commands::CONTACT)
        .command(commands::create)
        .query(commands::read)
        .command(commands::update)
        .command(commands::delete)
        .gather(commands::list())
        .gather(search::by_words())
        .handler(search::birthdays)
        .handler(export::export)
        .handler(import::import)
        .gather(search::by_birthday())
        .refuses::<CreateRequest>(&[MISSING_NAME, TOO_LARGE])
        .refuses::<ReadRequest>(&[MISSING_ID, NOT_FOUND])
        .refuses::<UpdateRequest>(&[MISSING_ID, NOT_FOUND, STALE_VERSION, UNKNOWN_FIELD, MISSING_NAME, TOO_LARGE])
        .refuses::<DeleteRequest>(&[MISSING_ID])
        .refuses::<ImportRequest>(&[BAD_IMPORT]);
    examples(service)
}

fn examples(service: Service) -> Service {
    let (id, name) = (|| "12056e59-5d56-40f6-aef0-90f0cd25a209".to_string(), || "Joe Bloggs".to_string());
    let phones = || vec![Phone { label: "home".into(), number: "010-12345678".into() }];
    let first = || ContactInfo { id: id(), name: name(), phones: phones(), version: 1, ..ContactInfo::default() };
    let joe = || ContactInfo { birthday: "1995-01-03".into(), version: 2, ..first() };
    let card = "BEGIN:VCARD\r\nVERSION:4.0\r\nFN:Joe Bloggs\r\nTEL;TYPE=home:010-12345678\r\nEND:VCARD\r\n";
    service
        .example(
            "Add a contact",
            CreateRequest { name: name(), phones: phones(), ..Default::default() },
            ContactResponse { contact: first() },
        )
        .example("Read a contact", ReadRequest { id: id() }, ContactResponse { contact: first() })
        .example(
            "Export the contacts as vCards",
            ExportRequest::default(),
            ExportResponse { content: card.into(), cursor: String::new() },
        )
        .example(
            "Set one field",
            UpdateRequest { id: id(), birthday: joe().birthday, fields: vec!["birthday".into()], ..Default::default() },
            ContactResponse { contact: joe() },
        )
        .example(
            "List the contacts",
            ListRequest::default(),
            ListResponse { contacts: vec![joe()], cursor: String::new() },
        )
        .example(
            "Search by the start of a name",
            SearchRequest { query: "blo".into(), ..Default::default() },
            SearchResponse { contacts: vec![joe()], cursor: String::new() },
        )
        .example(
            "List the birthdays of the coming week",
            BirthdaysRequest { days: 7 },
            BirthdaysResponse { birthdays: vec![Birthday { id: id(), name: name(), in_days: 2 }] },
        )
        .example("Delete a contact", DeleteRequest { id: id() }, DeleteResponse {})
        .example(
            "Add contacts from a spreadsheet",
            ImportRequest {
                format: Some(Format::Csv),
                content: "name,emails\nAnn,work: ann@example.com".into(),
                ..Default::default()
            },
            ImportResponse { ids: vec!["bd4ed4a5-58f3-47c9-8364-31c9d4d29a0d".into()], ..Default::default() },
        )
        .example(
            "Import a file and see which rows were skipped",
            ImportRequest::default().content("First Name;Last Name;City\nBen;Okafor;Leeds\n;;York".into()),
            ImportResponse::default()
                .ids(vec!["67800bb0-815b-4a6a-8d60-f1643fa991e4".into()])
                .skipped(vec![SkippedContact { number: 2, line: 3, reason: "contact name is required".into() }]),
        )
}
