//! Tests the provider's replies and the import of data sets.

use super::*;
use sdk::{Result, Sandbox};

const RECORDING: &str = include_str!("../../fixtures/examples.json");

fn lines(sandbox: &Sandbox, postcode: &str) -> Result<Vec<String>> {
    let reply = sandbox.call(LookupPostcodeRequest { postcode: postcode.into() })?;
    Ok(reply.addresses.into_iter().map(|address| address.summary).collect())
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
    assert!(lines(&sandbox, "SW1A 2AA").unwrap_err().is(&POSTCODE_NOT_FOUND));
    sandbox.replay(RECORDING);
    assert_eq!(lines(&sandbox, "SW1A 2AA").unwrap().len(), 1);
    assert_eq!(
        DATA.add_to(&store, &[("a.csv", b"postcode\nnone")]).unwrap_err(),
        "a.csv: line 2: \"none\" is not a UK postcode"
    );
}
