use super::*;
use proptest::prelude::*;
use sdk::{Result, Sandbox, Time};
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
    let id = on.call(ImportRequest { format, content: content.into() })?.ids.remove(0);
    Ok(on.call(ReadRequest { id })?.contact)
}

#[test]
fn what_is_refused_changes_nothing() {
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
fn an_update_replaces_everything_and_brings_nothing_back() {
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
fn contacts_are_listed_as_they_were_made() {
    let on = Sandbox::new(service());
    let all: Vec<_> =
        (0..35).map(|n| create(&on, CreateRequest { tags: vec![(n / 10).to_string()], ..named("a") })).collect();
    let list =
        |offset, tag: &str| on.call(ListRequest { offset, tag: tag.into(), ..Default::default() }).unwrap().contacts;
    assert!(list(0, "") == all[..30] && list(33, "") == all[33..] && list(1, "1") == all[11..20]);
}

#[test]
fn a_search_fits_beginnings() {
    let on = Sandbox::new(service());
    import(&on, Format::Csv, "Name,phones,emails\nÄnne Meier-Lutz,+49 (30) 1234,AM@x.org").unwrap();
    let finds = |query: &str| {
        !on.call(SearchRequest { query: query.into(), ..Default::default() }).unwrap().contacts.is_empty()
    };
    assert_eq!(["än", "LUTZ änne", "meier-l", "am@x", "+49 301"].map(finds), [true; 5]);
    assert_eq!(["nne", "änne x", "1234", "x49", "+"].map(finds), [false; 5]);
}

#[test]
fn birthdays_reach_over_the_end_of_the_year() {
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
fn a_card_of_another_program_is_read() {
    let card = "\u{feff}begin:vcard\nVERSION:3.0\nN:Lee;Ann\nFN:Ann\n  Lee\nitem1.TEL;type=CELL;type=pref:tel:+1-555\n\
        ADR;LABEL=\"a:b;c\";TYPE=work:;;1 Main St\\, B;Town;;12345;\nCATEGORIES:a,b\nEND:VCARD\n";
    let ann = import(&Sandbox::new(service()), Format::Vcard, card).unwrap();
    assert_eq!((ann.name.as_str(), ann.tags.concat().as_str()), ("Ann Lee", "ab"));
    assert_eq!(files::values(&ann, "phones"), [("CELL,pref", "+1-555")]);
    assert_eq!(files::values(&ann, "addresses"), [("work", "1 Main St, B, Town, 12345")]);
}

#[test]
fn one_bad_contact_and_none_is_imported() {
    let on = Sandbox::new(service());
    for bad in ["FN:b", "b", "BEGIN:VCARD", "BEGIN:VCARD\nEND:VCARD", "BEGIN:VCARD\nVERSION:2.1\nFN:b\nEND:VCARD"] {
        refused(import(&on, Format::Vcard, &format!("BEGIN:VCARD\nFN:a\nEND:VCARD\n{bad}")), BAD_IMPORT);
    }
    for bad in ["b,c", "\"b", " ", &"b".repeat(513), &"b\n".repeat(BATCH_MAX)] {
        refused(import(&on, Format::Csv, &format!("name\na\n{bad}")), BAD_IMPORT);
    }
    refused(import(&on, Format::Csv, "name,age\na,1"), BAD_IMPORT);
    assert_eq!(on.row_count(), 0);
}

#[test]
fn no_cell_is_a_formula() {
    assert!(csv::write(&[commands::draft(named("=1+1")).unwrap()]).ends_with("\r\n'=1+1,,,,,,,,\r\n"));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn what_is_exported_is_imported_unchanged(
        entries in proptest::collection::vec((1..9_usize, "[n,;:\"'^\\\\\n =]{0,6}", "[n€,;:\"'^\\\\\n\t =]{1,60}"), 0..8),
    ) {
        let mut request = named("a");
        for (field, label, value) in entries {
            files::add(&mut request, commands::FIELDS[field], label, value);
        }
        let contact = commands::draft(request.clone()).unwrap();
        let card = vcard::write(&contact);
        prop_assert!(card.lines().all(|line| line.len() <= 75));
        prop_assert_eq!(vcard::read(&card), Ok(vec![request.clone()]));
        prop_assert_eq!(csv::read(&csv::write(&[contact])), Ok(vec![request]));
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
