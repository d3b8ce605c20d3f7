//! Calls that destroy a whole collection must be recorded in the audit log.

use serde_json::json;

#[test]
fn every_audited_name_is_an_endpoint() {
    for service in services::all() {
        for name in service.audited_endpoints() {
            assert!(service.endpoints().any(|endpoint| endpoint.name == name), "{name} is not an endpoint");
        }
    }
}

#[test]
fn only_calls_that_affect_a_whole_collection_have_an_audit_target() {
    let services = services::all();
    let target = |id: &str, json: serde_json::Value| {
        let (service, name) = id.split_once('.').unwrap();
        let service = services.iter().find(|other| other.name() == service).unwrap();
        let endpoint = service.endpoints().find(|endpoint| endpoint.name == name).unwrap();
        service.audit_target(name, &(endpoint.request_from_json)(json).unwrap())
    };
    assert_eq!(target("db.Truncate", json!({})).unwrap(), "table=default");
    assert_eq!(target("file.Delete", json!({"path": "docs/", "upload": "1"})).unwrap(), "project= path=docs/");
    assert_eq!(target("event.DeleteDeadLetters", json!({"topic": "t", "group": "g", "ids": ["1"]})), None);
    assert_eq!((target("file.Delete", json!({"path": "docs"})), target("db.Delete", json!({"id": "a"}))), (None, None));
}
