use super::*;
use guest::gateway::Context;
use guest::testing::{FakeGateway, engine, responded};
use sdk::migration::Finding;
use sdk::{Format, Key, Request, Sandbox};
use serde::{Deserialize, Serialize};
use service_function::{DeployRequest, DescribeRequest, Func, RollbackRequest, UpdateRequest};
use std::sync::Arc;

const NAME: &str = "pay";

/// Gives the function the form that an earlier format has stored, and runs the step.
#[derive(Clone, Default, Serialize, Deserialize, schemars::JsonSchema)]
struct Migrate {
    edition: i32,
    /// Whether its triggers belong to a version that is being compiled.
    is_pending: bool,
}

impl Request for Migrate {
    type Response = Vec<Finding>;
    type Kind = wire::endpoint::kind::Command;
    const SERVICE: &'static str = "function";
    const ENDPOINT: &'static str = "Migrate";
    const INTERNAL: bool = true;

    fn key(&self) -> Key {
        Key::Entity(NAME.into())
    }
}

fn migrate(tx: &mut Tx, req: Migrate) -> Result<Vec<Finding>> {
    let mut record = tx.get_or_default(&FUNCTION)?;
    record.shown.reserved = req.edition;
    if req.is_pending {
        record.pending = Some(service_function::Triggers::default().schedule("@every 1h".into()));
    }
    tx.put(&FUNCTION, &record)?;
    let mut visit = Visit::of(Format::V7);
    migrate_function(tx, &mut visit)?;
    Ok(visit.findings)
}

fn admin() -> Context {
    Context { scopes: vec!["admin".into()], ..Context::default() }
}

/// Deploys two versions of a function that has a public URL unless `request` makes it private.
fn deployed(request: DeployRequest) -> Sandbox {
    let events = Sandbox::new(service_event::service());
    let sandbox = Sandbox::new(service_function::service().command(migrate)).beside(&events);
    sandbox.provide(Arc::new(FakeGateway::default().shared()));
    sandbox.provide(Arc::new(engine(|_, _| (vec![], responded("{}")))));
    sandbox
        .call(request.name(NAME.into()).runtime("js".into()).source("a".into()).public(true).context(admin()))
        .unwrap();
    sandbox.call(UpdateRequest::default().name(NAME.into()).source("b".into()).context(admin())).unwrap();
    sandbox
}

fn described(sandbox: &Sandbox) -> Func {
    sandbox.call(DescribeRequest { name: NAME.into() }).unwrap().function
}

fn kinds(findings: &[Finding]) -> Vec<&str> {
    findings.iter().map(|finding| finding.kind.as_str()).collect()
}

#[test]
fn only_a_trigger_of_2026_loses_its_url() {
    let hourly = || DeployRequest::default().schedule("@every 1h".into());
    let consumer = || DeployRequest::default().topic("orders".into());
    for (request, edition, is_private, expected) in [
        (hourly(), 0, true, &["closed", "changed"][..]),
        (consumer(), 0, true, &["closed", "changed", "changed"]),
        (consumer().private(true), 0, true, &["changed", "changed"]),
        (DeployRequest::default(), 0, false, &["changed"]),
        (hourly(), 2027, false, &[]),
        (consumer(), 2027, false, &[]),
    ] {
        let (case, sandbox) = (format!("{request:?} of {edition}"), deployed(request));
        let findings = sandbox.call(Migrate { edition, ..Migrate::default() }).unwrap();
        assert_eq!(kinds(&findings), expected, "{case}");
        sandbox.call(RollbackRequest::default().name(NAME.into()).context(admin())).unwrap();
        let function = described(&sandbox);
        assert_eq!((function.private, function.url.is_empty()), (is_private, is_private), "{case}");
    }
}

#[test]
fn the_request_in_the_finding_reopens_the_same_url() {
    let sandbox = deployed(DeployRequest::default().schedule("@every 1h".into()));
    let url = described(&sandbox).url;
    let findings = sandbox.call(Migrate::default()).unwrap();
    assert!(findings[0].text.contains("commons call function Update --name pay --private false"), "{findings:?}");
    sandbox.call(UpdateRequest::default().name(NAME.into()).private(Some(false)).context(admin())).unwrap();
    assert_eq!(described(&sandbox).url, url);
}

#[test]
fn a_version_that_is_being_compiled_gets_no_url_with_its_trigger() {
    let sandbox = deployed(DeployRequest::default());
    let findings = sandbox.call(Migrate { is_pending: true, ..Migrate::default() }).unwrap();
    assert_eq!(kinds(&findings), ["closed", "changed"]);
    sandbox.call(service_function::FinishRequest::default().name(NAME.into()).version(2)).unwrap();
    let function = described(&sandbox);
    assert!(function.private && function.schedule == "@every 1h", "{function:?}");
}
