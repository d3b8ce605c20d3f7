//! Tests the provider's replies and the import of data sets.

use sdk::fetch::Fetched;
use sdk::{Result, Sandbox};
use service_address::internals::import::DATA;
use service_address::*;
use service_support_data::MemoryFiles;

const RECORDING: &str = include_str!("../fixtures/examples.json");

fn lines(sandbox: &Sandbox, postcode: &str) -> Result<Vec<String>> {
    let reply = sandbox.call(LookupPostcodeRequest::default().postcode(postcode.into()))?;
    Ok(reply.addresses.into_iter().map(|address| address.summary).collect())
}

fn summary(files: &[(&str, &[u8])]) -> Result<String, String> {
    (DATA.import)(&mut MemoryFiles(files)).map(|pack| pack.summary)
}

#[test]
fn only_well_formed_postcodes_reach_the_provider_and_replies_are_cached() {
    let sandbox = Sandbox::new(service());
    let error = lines(&sandbox, "SW1A 2AA").unwrap_err();
    assert!(error.code == 503 && error.detail.contains("address.key") && error.detail.contains("commons data add"));
    sandbox.replay(RECORDING);
    sandbox.run_examples();
    lines(&sandbox, "sw1a2aa").unwrap();
    assert!(lines(&sandbox, "../keys").unwrap_err().is(&INVALID_POSTCODE));
    assert_eq!(sandbox.fetches().len(), 1);
    assert!(lines(&sandbox, "ZZ1 1ZZ").unwrap_err().is(&POSTCODE_NOT_FOUND));
    assert_eq!(lines(&sandbox, "ZZ2 2ZZ").unwrap_err().code, 502);
}

#[test]
fn a_data_set_lists_unique_addresses_by_number_and_other_postcodes_use_the_provider() {
    let sale = |postcode: &str, house: &str, flat: &str| {
        format!(
            "\"{{A1}}\",\"1\",\"2020-01-01 00:00\",\"{postcode}\",\"F\",\"N\",\"L\",\"{house}\",\"{flat}\",\"HIGH ST\",\"\",\"LEEDS\",\"LEEDS\",\"YORKS\",\"A\",\"A\"\r\n"
        )
    };
    let sales = [
        ("LS1 1AA", "10", ""),
        ("LS1 1AA", "2", "FLAT 1"),
        ("LS1 1AA", "10", ""),
        ("", "LAND", ""),
        ("LS1 1AB", "1", ""),
    ];
    let sales: String = sales.iter().map(|(postcode, house, flat)| sale(postcode, house, flat)).collect();
    let own = b"Postcode;Organisation;Premise;Street;Town\nls11aa;Caf\xe9;7;High St;Leeds\n";
    let store = service_support_data::sandbox();
    DATA.add_to(&store, &[("pp.csv", sales.as_bytes()), ("own.csv", own)]).unwrap();
    let sandbox = Sandbox::new(service()).beside(&store);
    assert_eq!(
        lines(&sandbox, "LS1 1AA").unwrap(),
        ["FLAT 1, 2 HIGH ST, LEEDS", "Café, 7 High St, Leeds", "10 HIGH ST, LEEDS"]
    );
    assert_eq!(
        summary(&[("pp.csv", sales.as_bytes())]).unwrap(),
        "3 addresses; duplicates merged: 1 (LS1 1AA); rows without a postcode skipped: 1 (line 4)"
    );
    assert!(lines(&sandbox, "SW1A 2AA").unwrap_err().is(&POSTCODE_NOT_FOUND));
    sandbox.replay(RECORDING);
    assert_eq!(lines(&sandbox, "SW1A 2AA").unwrap().len(), 1);
    assert_eq!(
        DATA.add_to(&store, &[("a.csv", b"postcode\nnone")]).unwrap_err(),
        "a.csv: line 2: \"none\" is not a UK postcode"
    );
}

#[test]
fn columns_are_recognised_by_their_usual_names() {
    let files: [&[u8]; 3] = [
        b"Address Line 1,Address Line 2,City,Post Code\nFlat 1,2 High St,Leeds,LS1 1AA\nFlat 2,2 High St,Leeds,LS1 1AA",
        b"Flat,House Number,Street Name,Post Town,Postal Code\nFlat 1,2,High St,Leeds,LS1 1AA\nFlat 2,2,High St,Leeds,LS1 1AA",
        b"Address;Town/City;ZIP\nFlat 1, 2 High St;Leeds;LS1 1AA\nFlat 2, 2 High St;Leeds;LS1 1AA",
    ];
    for file in files {
        let store = service_support_data::sandbox();
        DATA.add_to(&store, &[("a.csv", file)]).unwrap();
        let found = lines(&Sandbox::new(service()).beside(&store), "LS1 1AA").unwrap();
        assert_eq!(found, ["Flat 1, 2 High St, Leeds", "Flat 2, 2 High St, Leeds"]);
        assert_eq!(summary(&[("a.csv", file)]).unwrap(), "2 addresses");
    }
}

#[test]
fn an_import_reports_everything_that_it_drops_or_merges() {
    let doors = b"postcode,street,Door\nLS1 1AA,High St,1\nLS1 1AA,High St,2";
    assert_eq!(
        summary(&[("a.csv", doors), ("b.xlsx", b"")]).unwrap(),
        "1 addresses; columns ignored: 1 (\"Door\"); duplicates merged: 1 (LS1 1AA); files not read: 1 (b.xlsx)"
    );
    let of = |file: &str| summary(&[("a.csv", file.as_bytes())]);
    let joined = "postcode,street\nLS1 1AA,\"High St\nLS1 1AB,Low St";
    assert!(of(joined).unwrap_err().contains("line 2: a quote is never closed"));
    assert!(of(&format!("{joined}\"")).unwrap().contains("inside quotes: 1 (line 2)"));
    assert!(of("postcode,address\nLS1 1AA,Flat 1, 2 High St").unwrap_err().contains("line 2: the row has more than 2"));
    assert!(
        of("postcode,Anschrift,town\nLS1 1AA,1 High St,Leeds").unwrap_err().contains("line 2: the row has no address")
    );
}

#[test]
fn all_pages_of_a_large_postcode_are_read_and_cached() {
    let sandbox = Sandbox::new(service());
    sandbox.configure("address.key", "key");
    sandbox.answer_fetches(|fetch| {
        let flats = if fetch.url.contains("page=1") { 100..130 } else { 0..100 };
        let flats: Vec<String> = flats.map(|n| format!(r#"{{"line_1": "Flat {n}"}}"#)).collect();
        let body = format!(r#"{{"code": 2000, "total": 130, "result": [{}]}}"#, flats.join(","));
        Ok(Fetched { status: 200, body: body.into(), ..Fetched::default() })
    });
    for _ in 0..2 {
        assert_eq!(lines(&sandbox, "LS1 1AA").unwrap(), (0..130).map(|n| format!("Flat {n}")).collect::<Vec<_>>());
    }
    assert_eq!(sandbox.fetches().len(), 2);
}
