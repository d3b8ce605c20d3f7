//! Tests that hints are chosen correctly and name only things that exist.

use super::*;
use crate::ingress::Catalogue;
use wire::Reason;

#[test]
fn each_kind_of_bad_token_has_its_own_hint() {
    let (error, good) = (reasons::UNAUTHORIZED.refuse("Unauthorized").at("v1"), secret::mint("acme", &[7; 20]));
    let cluster = format!("cmn_{}", "ab".repeat(24));
    for (token, words) in [
        (None, "No token"),
        (Some(""), "No token"),
        (Some("undefined"), "not a Commons token"),
        (Some(&good[..good.len() - 1]), "damaged"),
        (Some(&good.replace("acme", "acne")), "damaged"),
        (Some(&cluster[..40]), "damaged"),
        (Some(&good), "expired"),
        (Some(&cluster), "another cluster"),
        (Some(&secret::mint_publishable("acme", &[7; 20])), "expired"),
        (Some("cmn_acme_user_abc"), "Sign in again"),
    ] {
        assert!(hint(&error, token).unwrap().contains(words), "{token:?}");
    }
}

#[test]
fn a_service_hint_applies_only_to_errors_of_that_service() {
    Catalogue::new(&services::all());
    let not_found = |id| hint(&Reason::not_found("not_found").because("not found").at(id), None);
    assert!(not_found("url.resolve").unwrap().contains("url.List"));
    assert!(not_found("analytics.read").unwrap().contains("analytics.List"));
    assert_eq!(not_found("custom.read"), None);
    let wrong_password = Reason::unauthorized("wrong_credentials").because("wrong").at("user.login");
    assert_eq!(hint(&wrong_password, None), None);
    assert_eq!(hint(&wrong_password.with_outcome(Outcome::Unknown), None), Some(table::OUTCOME_UNKNOWN));
}

#[test]
fn a_reason_that_users_code_has_chosen_gets_no_hint_about_the_cluster() {
    for reason in [Reason::too_many("rate_limited"), reasons::UNAUTHORIZED] {
        for id in ["api-limits.limit", "actor.call"] {
            assert_eq!(hint(&reason.because("no").at(id), None), None, "{id}");
            assert!(hint(&reason.refuse("no").at(id), None).is_some(), "{id}");
        }
    }
}

#[test]
fn hints_name_reasons_and_endpoints_that_exist() {
    let services = services::all();
    let declared =
        || services.iter().flat_map(|service| service.declared_hints().iter().map(move |row| (service, row)));
    assert!(declared().count() >= 52, "a service no longer declares its hints");
    for (service, (reason, _)) in declared() {
        let (name, reason) = (service.name(), reason.word);
        let mut refusals = service.endpoints().filter_map(|endpoint| service.refusals(endpoint.name)).flatten();
        // The reasons of field limits are declared in the request schemas.
        let mut schemas = service.endpoints().map(|endpoint| (endpoint.request)().to_string());
        // The `time` service does not declare the error reasons of its endpoints, so they are listed here.
        let of_time = [services::time::INVALID_LOCATION.word, services::time::LOCATION_NOT_FOUND.word];
        let is_declared = refusals.any(|refusal| refusal.word == reason) || name == "time" && of_time.contains(&reason);
        assert!(is_declared || schemas.any(|schema| schema.contains(&format!("\"{reason}\""))), "{name} {reason}");
    }
    let catalogue = Catalogue::new(&services);
    let hints = declared().map(|(_, row)| row.1).chain(table::GENERAL.iter().map(|row| row.1));
    for word in hints.flat_map(str::split_whitespace) {
        let word = word.trim_end_matches(['.', ',', '`']);
        if let Some((service, endpoint)) = word.split_once('.') {
            let is_setting = services.iter().flat_map(|service| service.settings()).any(|setting| setting.key == word);
            assert!(is_setting || catalogue.exact(service, endpoint).is_some(), "{word}");
        }
    }
}
