mod import;

use proptest::prelude::*;
use sdk::{Result, Sandbox, Time};
use service_contact::internals::{commands, csv, fields, phone, vcard};
use service_contact::*;
use service_support_common::records::testing::{refused, stored_as};
use std::time::Duration;

fn named(name: &str) -> CreateRequest {
    CreateRequest { name: name.into(), ..Default::default() }
}

fn create(on: &Sandbox, request: CreateRequest) -> ContactInfo {
    on.advance(Duration::from_micros(1));
    on.call(request).unwrap().contact
}

fn import(on: &Sandbox, format: Format, content: &str) -> Result<ContactInfo> {
    let request = ImportRequest::default().format(Some(format)).content(content.into()).all_or_nothing(true);
    let id = on.call(request)?.ids.remove(0);
    Ok(on.call(ReadRequest { id })?.contact)
}

#[test]
fn rejected_requests_change_nothing() {
    let on = Sandbox::new(service());
    let id = create(&on, named("a")).id;
    let (rows, update) = (on.dump(), || UpdateRequest { id: id.clone(), ..Default::default() });
    let links = vec![Link { label: "a".repeat(1024), url: "a".repeat(1024) }; 64];
    refused(on.call(named(" ")), MISSING_NAME);
    refused(on.call(CreateRequest { links: links.clone(), ..named("a") }), TOO_LARGE);
    refused(on.call(ReadRequest::default()), MISSING_ID);
    refused(on.call(DeleteRequest::default()), MISSING_ID);
    refused(on.account("other").call(ReadRequest { id: id.clone() }), NOT_FOUND);
    for (request, reason) in [
        (UpdateRequest::default(), MISSING_ID),
        (UpdateRequest { id: "x".into(), ..update() }, NOT_FOUND),
        (UpdateRequest { version: 2, ..update() }, STALE_VERSION),
        (UpdateRequest { fields: vec!["id".into()], ..update() }, UNKNOWN_FIELD),
        (update(), MISSING_NAME),
        (UpdateRequest { name: "a".into(), links, ..update() }, TOO_LARGE),
    ] {
        refused(on.call(request), reason);
    }
    for (offset, limit, cursor, field) in [(10_001, 0, "", "offset"), (0, 1001, "", "limit"), (0, 0, "x", "cursor")] {
        let error = on.call(ListRequest { offset, limit, cursor: cursor.into(), ..Default::default() }).unwrap_err();
        assert!(error.code == 400 && error.detail.contains(field), "{error}");
    }
    assert_eq!(on.dump(), rows);
}

#[test]
fn an_update_replaces_all_fields_and_does_not_restore_a_deleted_contact() {
    let on = Sandbox::new(service());
    let old = create(&on, CreateRequest { note: "n".into(), ..named("a") });
    on.advance(Duration::from_millis(1500));
    let update = UpdateRequest { id: old.id.clone(), name: " b ".into(), ..Default::default() };
    let want =
        ContactInfo { name: "b".into(), note: String::new(), updated_at: Time(1_000_000_000), version: 2, ..old };
    assert_eq!(on.call(update.clone()).unwrap().contact, want);
    for _ in 0..2 {
        on.call(DeleteRequest { id: want.id.clone() }).unwrap();
    }
    refused(on.call(update), NOT_FOUND);
    assert_eq!(on.row_count(), 0);
}

#[test]
fn contacts_are_listed_in_creation_order() {
    let on = Sandbox::new(service());
    let all: Vec<_> =
        (0..35).map(|n| create(&on, CreateRequest { tags: vec![(n / 10).to_string()], ..named("a") })).collect();
    let list =
        |offset, tag: &str| on.call(ListRequest { offset, tag: tag.into(), ..Default::default() }).unwrap().contacts;
    assert!(list(0, "") == all[..30] && list(33, "") == all[33..] && list(1, "1") == all[11..20]);
}

#[test]
fn a_search_matches_the_start_of_words_and_numbers() {
    let on = Sandbox::new(service());
    import(&on, Format::Csv, "Name,phones,emails\nÄnne Meier-Lutz,+49 (30) 1234,AM@x.org").unwrap();
    let finds = |query: &str| {
        !on.call(SearchRequest { query: query.into(), ..Default::default() }).unwrap().contacts.is_empty()
    };
    assert_eq!(["än", "LUTZ änne", "meier-l", "am@x", "+49 301"].map(finds), [true; 5]);
    assert_eq!(["nne", "änne x", "1234", "x49", "+"].map(finds), [false; 5]);
}

#[test]
fn a_search_ignores_accents_and_finds_names_without_spaces() {
    for (name, query, is_found) in [
        ("Inès Bélanger", "belanger", true),
        ("Soren Weiss", "Søren weiß", true),
        ("Jose\u{301} O’Brien", "josé o'b", true),
        ("Pat O'Brien", "obrien", true),
        ("山田太郎", "太郎", true),
        ("Inès Bélanger", "langer", false),
    ] {
        let on = Sandbox::new(service());
        create(&on, named(name));
        let found = on.call(SearchRequest { query: query.into(), ..Default::default() }).unwrap().contacts;
        assert_eq!(found.len(), usize::from(is_found), "{query}");
    }
}

#[test]
fn national_and_international_numbers_match() {
    for (stored, query, is_match) in [
        ("+49 30 5550 1234", "030 5550 1234", true),
        ("+49 30 5550 1234", "0049 30 55", true),
        ("030 5550 1234", "+49 30 5550", true),
        ("+44 (0)20 7946 0018", "+44 20 7946", true),
        ("+353 1 555 0123", "01 555", true),
        ("+39 06 5550 123", "06 5550", true),
        ("+1 202 555 0100", "(202) 555", true),
        ("+1 202 555 0100", "555-0100", true),
        ("(202) 555-0100", "1-202-555", true),
        ("+7 495 555 01 23", "8 495 555", true),
        ("+49 30 5550 1234", "+43 30 5550 1234", false),
        ("+1 202 555 0100", "030 5550 1234", false),
        ("030 5550 1234", "+49", false),
        ("+49 30 5550 1234", "0", false),
    ] {
        assert_eq!(phone::matches(stored, query), is_match, "{stored} {query}");
    }
}

#[test]
fn an_exported_birthday_is_valid_in_vcard_4() {
    for (birthday, line) in [
        ("1995-01-31", "BDAY:19950131"),
        ("--02-29", "BDAY:--0229"),
        ("1979-06-21T00:00:00Z", "BDAY:19790621"),
        ("in spring, I think", "BDAY;VALUE=text:in spring\\, I think"),
    ] {
        let card = vcard::write(&ContactInfo { birthday: birthday.into(), ..Default::default() });
        assert_eq!(card.lines().nth(2), Some(line));
    }
}

#[test]
fn upcoming_birthdays_wrap_around_the_end_of_the_year() {
    let on = Sandbox::new(service());
    for birthday in ["2000-02-29", "--01-01", "19801231", "1980-12-30", "in spring", "--13-01"] {
        create(&on, CreateRequest { birthday: birthday.into(), ..named("a") });
    }
    on.advance(Duration::from_secs(364 * 86_400));
    for (days, want) in [(0, vec![0]), (58, vec![0, 1]), (366, vec![0, 1, 59, 364])] {
        assert!(on.call(BirthdaysRequest { days }).unwrap().birthdays.iter().map(|it| it.in_days).eq(want), "{days}");
    }
}

#[test]
fn a_vcard_written_by_another_program_is_imported() {
    let card = "\u{feff}begin:vcard\nVERSION:3.0\nN:Lee;Ann\nFN:Ann\n  Lee\nitem1.TEL;type=CELL;type=pref:tel:+1-555\n\
        ADR;LABEL=\"a:b;c\";TYPE=work:;;1 Main St\\, B;Town;;12345;\nCATEGORIES:a,b\nEND:VCARD\n";
    let ann = import(&Sandbox::new(service()), Format::Vcard, card).unwrap();
    assert_eq!((ann.name.as_str(), ann.tags.concat().as_str()), ("Ann Lee", "ab"));
    assert_eq!(fields::values(&ann, "phones"), [("CELL,pref", "+1-555")]);
    assert_eq!(fields::values(&ann, "addresses"), [("work", "1 Main St, B, Town, 12345")]);
}

#[test]
fn an_import_of_all_or_nothing_refuses_a_file_with_one_bad_contact() {
    let on = Sandbox::new(service());
    for bad in ["FN:b", "b", "BEGIN:VCARD", "BEGIN:VCARD\nEND:VCARD"] {
        refused(import(&on, Format::Vcard, &format!("BEGIN:VCARD\nFN:a\nEND:VCARD\n{bad}")), BAD_IMPORT);
    }
    for bad in ["b,c", "\"b", &"b".repeat(513), &"b\n".repeat(IMPORT_MAX)] {
        refused(import(&on, Format::Csv, &format!("name\na\n{bad}")), BAD_IMPORT);
    }
    refused(import(&on, Format::Csv, "size,age\na,1"), BAD_IMPORT);
    assert_eq!(on.row_count(), 0);
}

#[test]
fn exported_csv_cells_cannot_run_as_formulas() {
    assert!(csv::write(&[commands::draft(named("=1+1")).unwrap()]).ends_with("\r\n'=1+1,,,,,,,,\r\n"));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn exported_contacts_are_imported_unchanged(
        entries in proptest::collection::vec(
            (1..9_usize, "[n,;:\"'^\\\\\n =]{0,6}", "[n€,;:\"'^\\\\\n\t =]{1,60}"),
            0..8,
        ),
    ) {
        let mut request = named("a");
        for (field, label, value) in entries {
            // A tag holds at most 64 bytes.
            let value = if field == 8 { &value[..value.floor_char_boundary(64)] } else { &value };
            // An import removes the spaces around a value, and leaves out blank values.
            if !value.trim().is_empty() {
                fields::add(&mut request, commands::FIELDS[field], label.trim().into(), value.trim().into());
            }
        }
        let contact = commands::draft(request.clone()).unwrap();
        let card = vcard::write(&contact);
        prop_assert!(card.lines().all(|line| line.len() <= 75));
        let read = |content| service_contact::internals::import::read(&ImportRequest::default().content(content)).unwrap().into_parts().0;
        prop_assert_eq!(read(card), vec![request.clone()]);
        prop_assert_eq!(read(csv::write(&[contact])), vec![request]);
    }
}

#[test]
fn stored_types_are_unchanged() {
    stored_as::<ContactInfo>(&format!("id {} created_at updated_at version", commands::FIELDS.join(" ")));
    stored_as::<Phone>("label number");
    stored_as::<Email>("label address");
    stored_as::<Link>("label url");
    stored_as::<Address>("label location");
    stored_as::<SocialMedia>("label username");
}
