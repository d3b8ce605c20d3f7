//! Tests the hints that follow an error, which need the services.

use crate::testing::link_services;
use client::Error;
use node_command::failure::Failure;
use node_command::output::Format;

#[test]
fn a_hint_follows_the_error_and_is_part_of_its_object() {
    link_services();
    let refused = Failure::from(Error::Answered(wire::error::reasons::UNAUTHORIZED.refuse("Unauthorized")));
    let (missing, damaged) = (refused.lines(Format::Json, None), refused.lines(Format::Json, Some("cmn_x")));
    assert_ne!(missing[0], damaged[0]);
    let object: serde_json::Value = serde_json::from_str(&missing[1]).unwrap();
    assert_eq!(missing[0].split(". Hint: ").nth(1), object["hint"].as_str());
    assert_eq!(Failure::Usage("no".into()).lines(Format::Table, None), ["commons: no"]);
}

#[test]
fn a_service_error_gets_the_hint_that_the_service_declares() {
    link_services();
    let error = services::wallet::INVALID_ACCOUNT.because("invalid account").at("wallet.read");
    let lines = Failure::from(Error::Answered(error)).lines(Format::Table, None);
    assert!(lines[0].ends_with("Hint: No wallet has this id. Create it with wallet.Create."), "{lines:?}");
}
