//! Tests of importing files that other programs wrote. Each contact is compared in a short form: `name | field
//! label=value | …`.

use sdk::Sandbox;
use serde_json::json;
use service_contact::internals::book::{AMBIGUOUS_DATE, IN_NOTE, NO_ROOM};
use service_contact::internals::{commands::FIELDS, fields::values, service};
use service_contact::*;
use service_support_common::records::testing::refused;

fn request(content: &str) -> ImportRequest {
    ImportRequest::default().content(content.into())
}

fn import(request: ImportRequest) -> (Vec<String>, ImportResponse) {
    let on = Sandbox::new(service());
    let response = on.call(request).unwrap();
    let summary = |id: &String| {
        let contact = on.call(ReadRequest { id: id.clone() }).unwrap().contact;
        let mut parts = vec![contact.name.clone()];
        for field in &FIELDS[1..] {
            parts.extend(values(&contact, field).iter().map(|(label, value)| format!("{field} {label}={value}")));
        }
        parts.join(" | ").replace(" =", "=")
    };
    (response.ids.iter().map(summary).collect(), response)
}

fn card(version: &str, lines: &str) -> String {
    format!("BEGIN:VCARD\nVERSION:{version}\n{lines}\nEND:VCARD\n").replace('\n', "\r\n")
}

#[track_caller]
fn check(content: &str, want: &str) {
    let (contacts, response) = import(request(content));
    assert_eq!((contacts.join(" || ").as_str(), response.skipped), (want, vec![]), "{content}");
}

#[test]
fn vcard_2_1_and_transfer_encodings_are_decoded() {
    for (lines, want) in [
        (
            "FN;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:=4B=76=C4=9B=74=61=20=C5=A0=\n=C5=A5=61\nTEL;CELL:+420 555",
            "Květa Šťa | phones CELL=+420 555",
        ),
        ("FN;CHARSET=windows-1251;QUOTED-PRINTABLE:=C8=E2=E0=ED", "Иван"),
        ("N;CHARSET=SHIFT_JIS;ENCODING=QUOTED-PRINTABLE:=8ER=93c;=94=5C", "山田 能"),
        ("FN;ENCODING=QUOTED-PRINTABLE:J=F6rg M=FCller", "Jörg Müller"),
        ("FN;ENCODING=QUOTED-PRINTABLE:J=C3=B8rn=\n Skåre=", "Jørn Skåre"),
        ("FN:A\nNOTE;ENCODING=QUOTED-PRINTABLE:one=0D=0A=\ntwo: C:\\new", "A | note=one\ntwo: C:\\new"),
        ("FN;ENCODING=BASE64;CHARSET=UTF-8:Wm/Dqw==\n\nPHOTO;BASE64:\nAAAA\nAAAA\n\nTEL:1", "Zoë | phones=1"),
        ("FN:A\nTEL;X-CUSTOM(CHARSET=UTF-8,ENCODING=QUOTED-PRINTABLE,B=C3=BCro):1", "A | phones Büro=1"),
        ("FN:A\nAGENT:\nBEGIN:VCARD\nFN:B\nEND:VCARD\nTEL;X-Boat:1", "A | phones Boat=1"),
    ] {
        check(&card("2.1", lines), want);
    }
    check(&card("3.0", "FN;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:J=C3=B8rn Sk=C3=A5re"), "Jørn Skåre");
}

#[test]
fn properties_go_to_their_fields_or_to_the_note() {
    for (lines, want) in [
        ("N:Lee;Ann;May;Dr.;", "Dr. Ann May Lee"),
        ("FN:\nN:;;;;\nORG:Harbour Cycles;", "Harbour Cycles | note=Company: Harbour Cycles"),
        ("EMAIL:a@example.org", "a@example.org | emails=a@example.org"),
        ("FN:Bob\nN:Ray;Robert", "Bob | note=Full name: Robert Ray"),
        ("FN:A\nitem1.TEL:555\nitem1.X-ABLabel:Workshop", "A | phones Workshop=555"),
        ("FN:A\nITEM2.X-ABLABEL:_$!<HomePage>!$_\nitem2.URL:http\\://a.example", "A | links HomePage=http://a.example"),
        ("FN:A\nitem1.X-ABRELATEDNAMES:Bo\nitem1.X-ABLabel:_$!<Spouse>!$_", "A | note=Spouse: Bo"),
        ("FN:A\nORG:Tern;Sales\nTITLE:Clerk\nNOTE:a\nNOTE:b", "A | note=a\nb\nCompany: Tern, Sales\nJob title: Clerk"),
        ("FN:A\nX-SHOE-SIZE:44\nloose text", "A | note=Shoe size: 44\nloose text"),
        ("FN:A\nBDAY;X-APPLE-OMIT-YEAR=1604:1604-08-17", "A | birthday=--08-17"),
        ("FN:A\nBDAY:16040229", "A | birthday=--02-29"),
        ("FN:A\nBDAY:--0817", "A | birthday=--08-17"),
        ("FN:A\nBDAY:1979-06-21T00:00:00Z", "A | birthday=1979-06-21"),
        ("FN:A\nBDAY:19790621T230000-0500", "A | birthday=1979-06-21"),
        ("FN:A\nADR;TYPE=HOME:;;;;;;\nEMAIL;TYPE=HOME:\nURL: \nTEL: 555 ", "A | phones=555"),
        ("FN:A\nADR;LABEL=\"1 High St\":;;;;;;\nX-SKYPE:a.b", "A | addresses=1 High St | social_medias skype=a.b"),
    ] {
        check(&card("3.0", lines), want);
    }
}

#[test]
fn the_csv_headings_of_other_programs_are_recognised() {
    for (content, want) in [
        (
            "First Name,Last Name,Labels,E-mail 1 - Label,E-mail 1 - Value,Relation 1 - Label,Relation 1 - Value\n\
            Tess,Hall,Choir ::: * myContacts,* Home,t@example.org ::: h@example.net,Sister,Jo",
            "Tess Hall | emails Home=t@example.org | emails Home=h@example.net | note=Sister: Jo | tags=Choir | \
            tags=myContacts",
        ),
        (
            "Name,Given Name,Family Name,Address 1 - Type,Address 1 - Formatted,Address 1 - City,Address 2 - City\n\
            Al Bo,Al,Bo,Work,\"1 High St\nLeeds\",Leeds,York",
            "Al Bo | addresses Work=1 High St\nLeeds | addresses=York",
        ),
        (
            "First Name,Last Name,Company,Home City,Home Street,Business Fax,Mobile Phone,Birthday,Gender,E-mail \
            Type\r\n\
            Greta,Sand,Tern,Leeds,1 High St,1,2,0/0/00,Unspecified,SMTP\r\n",
            "Greta Sand | phones business fax=1 | phones mobile=2 | addresses home=1 High St, Leeds | note=Company: \
            Tern",
        ),
        ("Display Name,Primary Email,Birth Year,Birth Month,Birth Day\nA,,1990,2,3", "A | birthday=1990-02-03"),
        ("Your name (required),First name\nJohnson,John", "John Johnson"),
        ("Name,Email,Phone\nCleo,c@example.org,555", "Cleo | phones=555 | emails=c@example.org"),
        ("full_name,emailAddress,Age\nA,a@x.org; b@x.org,7", "A | emails=a@x.org | emails=b@x.org | note=Age: 7"),
        ("Name;Vorname;Telefon;Geburtstag\nWeiß;Jörg;030 1;1.2.1990", "Jörg Weiß | phones=030 1 | birthday=1990-02-01"),
    ] {
        check(content, want);
    }
}

#[test]
fn csv_import_accepts_different_spreadsheet_layouts() {
    for content in [
        "name;phones;note\r\nEda;0171;4, left\r\n",
        "name\tphones\tnote\rEda\t0171\t4, left",
        "\u{feff}sep=|\nname|phones|note\nEda|0171|4, left",
        "Club members,,\nName,,\n\nname,phones,note,,\n,,\nEda,0171,\"4, left\",,\n,,,,\n \n",
        "```csv\nname,phones,note\nEda\0,0171,\"4, left\"\n  ```",
        "name, phones, note\n Eda , 0171, \"4, left\" ",
        "name,phones,note\nEda,\"=\"\"0171\"\"\",\"4, left\"\nname,phones,note",
    ] {
        check(content, "Eda | phones=0171 | note=4, left");
    }
    check("name,addresses\nDana,Hagefen 12\\4", "Dana | addresses=Hagefen 12\\4");
    check("name,links,social_medias\nA,\\\\nas\\new,CORP\\nick", "A | links=\\\\nas\\new | social_medias=CORP\\nick");
    check("name\n\"Bud\" Smith\nO\"Neil", "\"Bud\" Smith || O\"Neil");
}

#[test]
fn the_order_of_day_and_month_is_never_guessed() {
    check("name,dob\nA,4/2/1988\nB,4/22/1988", "A | birthday=1988-04-02 || B | birthday=1988-04-22");
    check("name,dob\nA,4/2/1988\nB,22/4/1988", "A | birthday=1988-02-04 || B | birthday=1988-04-22");
    check("name,dob\nA,2-Apr-1988\nB,\"April 2nd, 1988\"", "A | birthday=1988-04-02 || B | birthday=1988-04-02");
    let ambiguous = request("name,dob\nA,4/2/1988");
    let (contacts, response) = import(ambiguous.clone());
    assert_eq!((&*contacts[0], &*response.warnings[0].message), ("A | birthday=4/2/1988", AMBIGUOUS_DATE));
    assert_eq!(import(ambiguous.date_order(DateOrder::DayFirst)).0, ["A | birthday=1988-02-04"]);
}

#[test]
fn bad_cards_and_rows_are_skipped_and_reported() {
    let cards = [&card("3.0", "FN:A"), &card("3.0", "NOTE:x\n y"), "junk\nBEGIN:VCARD\nFN:cut\n", &card("4.0", "FN:B")];
    let (no_name, extra) = ("contact name is required", "3 cells for 2 columns");
    for (content, want) in [
        (cards.concat(), vec![(2, 5, no_name), (3, 10, "BEGIN:VCARD and"), (4, 11, "END:VCARD is missing")]),
        ("name,note\r\nA,\r\n\r\n,\"x\r\ny\"\r\nC,1,2\r\nB,".into(), vec![(2, 4, no_name), (3, 6, extra)]),
    ] {
        let (contacts, ImportResponse { skipped, .. }) = import(request(&content));
        assert_eq!((contacts, skipped.len()), (vec!["A".to_string(), "B".into()], want.len()));
        for (skipped, (number, line, reason)) in skipped.iter().zip(want) {
            assert!(
                (skipped.number, skipped.line) == (number, line) && skipped.reason.starts_with(reason),
                "{skipped:?}"
            );
        }
        let on = Sandbox::new(service());
        refused(on.call(request(&content).all_or_nothing(true)), BAD_IMPORT);
        assert_eq!(on.row_count(), 0);
    }
}

#[test]
fn properties_that_are_not_stored_in_a_field_get_a_warning() {
    let lines = format!("FN:A\nORG:B\nPHOTO;ENCODING=b:AAAA\nUID:1\nTEL;PREF=1:2\nX-BIG:{}", "a".repeat(20_000));
    let (_, ImportResponse { warnings, .. }) = import(request(&card("3.0", &lines).repeat(2)));
    let reported: Vec<_> = warnings.iter().map(|it| (it.property.as_str(), it.count, it.line)).collect();
    assert_eq!(reported, ["ORG", "PHOTO", "TEL;PREF", "UID", "X-BIG"].map(|property| (property, 2, 1)));
    assert_eq!((&*warnings[0].message, &*warnings[4].message), (IN_NOTE, NO_ROOM));
}

#[test]
fn a_file_that_cannot_be_read_is_refused_with_the_cause() {
    let on = Sandbox::new(service());
    for (request, cause) in [
        (request("Ann,ann@example.org"), "header row"),
        (request("name,note\nA,1\n\"B,2\nC,\"3\""), "line 3: a quote is never closed"),
        (request("PK\u{3}\u{4}"), "Excel workbook"),
        // These are an uploaded workbook, and an uploaded CSV file with a NUL.
        (request("UEsDBBQAAAA="), "Excel workbook"),
        (request("TmFtZQpBAGRh"), "line 2 has a NUL byte"),
        (request("n\0a\0m\0e\0"), "UTF-16"),
        (request("name\nA").format(Some(Format::Vcard)), "this is a CSV file"),
        (request(&card("3.0", "FN:A")).format(Some(Format::Csv)), "this is a vCard file"),
    ] {
        let detail = refused(on.call(request), BAD_IMPORT);
        assert!(detail.contains(cause), "{detail}");
    }
}

#[test]
fn an_address_book_with_photos_is_imported_in_one_call() {
    let photo = format!("PHOTO;ENCODING=b:{}", "AAAA\n ".repeat(4) + &"A".repeat(100));
    let content: String = (0..10_000).map(|n| card("3.0", &format!("FN:Guest {n}\n{photo}"))).collect();
    let on = Sandbox::new(service());
    let response = on.call_json("Import", json!({"content": content})).unwrap();
    assert_eq!(
        (response["ids"].as_array().unwrap().len(), &response["warnings"][0]["count"]),
        (10_000, &json!(10_000))
    );
    let last = on.call_json("Read", json!({"id": response["ids"][9_999]})).unwrap();
    assert_eq!(last["contact"]["name"], "Guest 9999");
}

#[test]
fn the_documented_examples_pass() {
    Sandbox::check_examples(service());
}
