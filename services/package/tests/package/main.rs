//! Tests of the service's rules, with a fake engine. `tests/tests/node/packages` tests the real one.

mod calls;
mod compatibility;

use guest::gateway::Context;
use guest::testing::FakeGateway;
use sdk::{Result, Sandbox};
use serde_json::{Value, json};
use service_package::*;
use std::sync::Arc;

const NAME: &str = "meeting-rooms";

fn sandbox() -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.provide(Arc::new(FakeGateway::default().shared()));
    sandbox
}

fn holding(scope: &str) -> Context {
    Context { scopes: vec![scope.into()], ..Context::default() }
}

fn interface(endpoints: Value) -> Interface {
    serde_json::from_value(json!({ "endpoints": endpoints })).unwrap()
}

fn prepare(endpoints: Value) -> PrepareRequest {
    PrepareRequest::default().name(NAME.into()).interface(interface(endpoints)).context(holding("event:Publish"))
}

fn activate(endpoints: Value) -> ActivateRequest {
    ActivateRequest::default().name(NAME.into()).interface(interface(endpoints))
}

fn installed(endpoints: Value) -> Sandbox {
    let sandbox = sandbox();
    sandbox.call(prepare(endpoints.clone())).unwrap();
    sandbox.call(activate(endpoints)).unwrap();
    sandbox
}

fn read(sandbox: &Sandbox) -> Result<ReadResponse> {
    sandbox.call(ReadRequest::default().name(NAME.into()))
}

#[test]
fn a_bad_installation_is_refused_with_its_cause_and_stores_nothing() {
    let named = |name: &str| prepare(json!({})).name(name.into());
    let granting = |grant: &str| prepare(json!({})).grants(vec!["event:Publish".into(), grant.into()]);
    let book = |declaration: Value| prepare(json!({ "Book": declaration }));
    let mut cases = vec![
        (granting("db:Read"), "forbidden", "db:Read"),
        (prepare(json!({"book": {}})), "bad_interface", "endpoints.book"),
        (prepare(json!({"Book": {}, "BOOK": {}})), "bad_interface", "only in case"),
        (book(json!({"errors": {"Taken": 409}})), "bad_interface", "Book.errors.Taken"),
        (book(json!({"errors": {"taken": 200}})), "bad_interface", "400 to 499"),
        (book(json!({"request": {"type": "array"}})), "bad_interface", "Book.request"),
        (book(json!({"request": {"$ref": "#"}})), "bad_interface", "recursive"),
        (book(json!({"request": {"$ref": "other.json"}})), "bad_interface", "into this schema"),
        (book(json!({"response": {"properties": {"a": {"type": "text"}}}})), "bad_interface", "properties.a"),
        (book(json!({"response": {"propertes": {}}})), "bad_interface", "Did you mean properties?"),
        (book(json!({"request": {"properties": {"a": {"format": "phone"}}}})), "bad_interface", "phone is not known"),
    ];
    cases.extend(["rooms", "My-rooms", "rooms-", "1-a", "a-b.db"].map(|name| (named(name), "bad_name", name)));
    let malformed = ["db", "db:read", "*:Read", "a-b.db:Read", "fetch:", "fetch:*", "fetch:a:1", "public:commons-main"];
    let forbidden = ["secret:Get", "package:Erase", "account:CreateToken", "_:Export", "function:Update", "app:Run"];
    cases.extend(malformed.into_iter().chain(forbidden).map(|grant| (granting(grant), "bad_grant", grant)));
    let unlisted = ["db:AddedLater", "user:ExportPasswords"];
    cases.extend(unlisted.map(|grant| (granting(grant), "bad_grant", "a package may call")));
    assert!(deploys("function", "AddedLater"));
    let sandbox = sandbox();
    for (request, reason, cause) in cases {
        let error = sandbox.call(request).unwrap_err();
        assert!(error.reason == reason && error.detail.contains(cause), "{cause}: {error:?}");
    }
    assert_eq!(sandbox.row_count(), 0);
}

#[test]
fn an_installation_keeps_its_id_until_it_is_erased() {
    let (sandbox, upgrade) = (installed(json!({"Book": {}})), || json!({"Book": {}, "Count": {}}));
    let first = read(&sandbox).unwrap();
    let snapshot = |revision: &str| sandbox.call(SnapshotRequest::default().revision(revision.into())).unwrap();
    let revision = snapshot("").revision;
    sandbox.call(prepare(upgrade()).dry_run(true)).unwrap();
    assert!(snapshot(&revision).installations.is_empty());
    sandbox.call(prepare(upgrade())).unwrap();
    assert_eq!(snapshot(&revision).installations[0], first, "the interface is switched last");
    sandbox.call(RemoveRequest::default().name(NAME.into())).unwrap();
    assert!(sandbox.call(activate(upgrade())).unwrap_err().is(&NOT_FOUND));
    assert!(sandbox.call(prepare(json!({}))).unwrap_err().is(&BREAKING_CHANGE));
    assert_eq!(sandbox.call(prepare(upgrade())).unwrap().installation.status, INSTALLING);
    sandbox.call(activate(upgrade())).unwrap();
    assert_eq!(read(&sandbox).unwrap(), first.clone().interface(interface(upgrade())));
    assert!(read(&sandbox.account("other")).unwrap_err().is(&NOT_FOUND));
    sandbox.call(EraseRequest::default().name(NAME.into())).unwrap();
    assert!(read(&sandbox).unwrap_err().is(&NOT_FOUND));
    assert_ne!(sandbox.call(prepare(json!({}))).unwrap().installation.id, first.installation.id);
}

#[test]
fn describe_shows_only_what_the_token_may_call() {
    let sandbox = installed(json!({"Book": {}, "Cancel": {}, "Count": {"reads": true}}));
    let shown = |scope: &str| -> Vec<String> {
        let interfaces = sandbox.call(DescribeRequest::default().context(holding(scope))).unwrap().interfaces;
        interfaces.into_values().map(|one| one.endpoints.into_keys().collect()).collect()
    };
    for (verb, endpoints) in [("read", "Count"), ("write", "BookCancel"), ("Book", "Book")] {
        assert_eq!(shown(&format!("{NAME}:{verb}")), [endpoints]);
    }
    assert!(shown("db").is_empty());
    sandbox.call(RemoveRequest::default().name(NAME.into())).unwrap();
    assert!(shown("admin").is_empty());
}
