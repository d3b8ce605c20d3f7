//! Tests of what the ingress asks `db` about the calls of deployed code.

use super::*;
use bytes::Bytes;
use futures::future::BoxFuture;
use sdk::runtime::Caller;
use sdk::screen::{Ingress, Sender};
use sdk::{Endpoint, Result};
use std::time::Duration;

struct OfCode<'a>(&'a Sandbox);

impl Ingress for OfCode<'_> {
    fn query(&self, endpoint: Endpoint, body: Bytes, _: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Caller::call(self.0, endpoint, body)
    }

    fn may_call(&self, _: &Endpoint) -> Result<()> {
        Err(NOT_ALLOWED.refuse("the code has no other scope"))
    }

    fn is_deployed_code(&self) -> bool {
        true
    }
}

fn admit(sandbox: &Sandbox, name: &str, request: Value) -> Result<()> {
    let service = service();
    let (endpoint, screen) = (service.public_endpoint(name).unwrap(), service.screen().unwrap());
    let body = endpoint.read_json(request).unwrap();
    futures::executor::block_on((screen.admit)(&OfCode(sandbox), &Sender::default(), endpoint, &body))
}

#[test]
fn only_a_new_topic_needs_the_scope_to_publish() {
    let s = Sandbox::new(service());
    let schema = |topic: &str| json!({"database": "app", "tables": {"a": {"topic": topic}}});
    s.ask::<SetSchemaRequest>(schema("orders")).unwrap();
    for topic in ["orders", ""] {
        admit(&s, "SetSchema", schema(topic)).unwrap();
    }
    assert!(admit(&s, "SetSchema", schema("payouts")).unwrap_err().detail.starts_with("tables.a.topic"));
}

#[test]
fn code_may_name_a_standalone_table_only_if_it_exists() {
    let s = ruled(json!([]));
    s.ask::<CreateRequest>(json!({"table": "old_notes", "record": {"n": 1}})).unwrap();
    let admit = |name, request| admit(&s, name, request);
    for name in ["Create", "Update", "Batch", "Delete", "Read", "Count", "Watch", "CreateIndex", "ConfigureTable"] {
        for table in ["Old-Notes", RULED] {
            admit(name, json!({"table": table})).unwrap();
        }
        for request in [json!({"table": "notes"}), json!({})] {
            let error = admit(name, request).unwrap_err();
            assert!(error.is(&BAD_TABLE) && error.detail.contains("code cannot create"), "{name}: {error:?}");
        }
    }
    admit("DropTable", json!({"table": "notes"})).unwrap();
    admit("RenameTable", json!({"from": "notes", "to": "old"})).unwrap();
}
