//! Rules that every service and endpoint must follow. Each test loops over the catalogue and names any offender.

mod added;
mod audit;
mod bad_input;
mod codecs;
mod coercion;
mod derived;
mod file_rules;
mod leniency;
mod limits;
mod original;
mod pages;
mod properties;
mod retention;
mod round_trips;
mod schema;
mod secrets;

use sdk::runtime::Run;
use sdk::{Endpoint, Sandbox, Service};
use services::tables as catalogue;

fn endpoints() -> Vec<Endpoint> {
    catalogue().into_iter().flat_map(|(_, table)| table).collect()
}

fn is_built(service: &Service, endpoint: &str) -> bool {
    !matches!(service.run(endpoint), Some((_, Run::NotYet(_))))
}

#[test]
fn the_catalogue_lists_every_service_in_name_order() {
    let all: Vec<_> = services::all().iter().map(Service::name).collect();
    assert!(all.is_sorted() && all.iter().all(|name| *name == name.to_lowercase()), "{all:?}");
    assert!(catalogue().iter().map(|(service, _)| service.name()).eq(all), "services::all and this test differ");
}

#[test]
fn every_endpoint_in_an_api_table_is_implemented() {
    for (service, table) in catalogue() {
        let of = |endpoint: &Endpoint| (endpoint.id(), endpoint.kind, endpoint.key, endpoint.internal, endpoint.limit);
        // The SDK declares the endpoints for jobs and end users, so they are in no service's table.
        let is_sdks = |endpoint: &Endpoint| {
            endpoint.name.contains('~') || ["user.authenticate", "db.usesaddress"].contains(&endpoint.id().as_str())
        };
        let built = service.endpoints().filter(|endpoint| !is_sdks(endpoint)).map(of);
        let between =
            [service_support_common::user_tables::endpoints(), services::db::record_files::endpoints()].concat();
        let between: Vec<_> = between.iter().filter(|endpoint| endpoint.service == service.name()).map(of).collect();
        let (shared, built): (Vec<_>, Vec<_>) = built.partition(|endpoint| between.contains(endpoint));
        assert_eq!(shared, between, "{}: the endpoints that another crate declares", service.name());
        let told: Vec<_> = table.iter().map(of).collect();
        assert_eq!(built, told, "{}: service/mod.rs must match the table in api.rs, in order", service.name());
    }
}

#[test]
fn every_service_has_a_description() {
    for (service, _) in catalogue() {
        let summary = service.summary();
        assert!((10..=80).contains(&summary.len()) && !summary.contains('\n'), "{}: {summary:?}", service.name());
    }
}

#[test]
fn documented_examples_match_the_responses() {
    for service in services::all() {
        // A service that depends on a node's resources or on another service runs its examples in its own tests.
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(service.name());
        let own_tests = [".rs", "/main.rs"]
            .map(|end| std::fs::read_to_string(folder.join(format!("tests/{}{end}", service.name()))));
        if own_tests.iter().flatten().any(|tests| tests.contains(".run_examples()")) {
            continue;
        }
        Sandbox::check_examples(service);
    }
}

#[test]
fn every_implemented_public_endpoint_has_an_example() {
    for service in services::all() {
        for endpoint in service.endpoints().filter(|e| !e.internal && is_built(&service, e.name)) {
            let shown = service.examples().iter().any(|example| example.endpoint == endpoint.name);
            assert!(shown, "{} has no example: add .example() in its service/mod.rs", endpoint.id());
        }
    }
}

#[test]
fn a_built_in_service_says_what_packages_can_be_granted() {
    for (service, _) in catalogue() {
        let is_closed = services::package::Grant::parse(&format!("{}:AddedLater", service.name())).is_err();
        assert!(is_closed, "declare [BuiltIn] in the table of {}, and run `cargo xtask openapi`", service.name());
    }
}
