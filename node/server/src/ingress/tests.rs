//! Tests the checks that every call passes, whichever listener received it.

use super::*;
use crate::accounts::private::SnapshotResponse;
use crate::deadline::DEADLINE_DEFAULT;
use crate::testing::{self, BalanceRequest, Fake, credited, ingress};
use actors::call::{Pending, Shares};
use services::{cache, db};
use std::sync::Mutex;
use std::time::Instant;
use wire::endpoint::encode;
use wire::frame::Trace;
use wire::rpc::RequestId;

async fn enter(ingress: &IngressState, id: &str) -> Result<IngressResponse, Error> {
    let resolved = ingress.catalogue.find("demo", "Balance").unwrap();
    let call = IngressRequest {
        caller: ingress.access.check(Some(testing::TOKEN), false).await?,
        request_id: RequestId::None,
        deadline: Instant::now() + DEADLINE_DEFAULT,
        trace: Trace::default(),
        body: encode(&BalanceRequest { id: id.into() }).unwrap().into(),
        stale_ok: false,
    };
    ingress.enter(resolved, call).await
}

#[tokio::test]
async fn a_field_outside_its_limits_is_rejected_before_dispatch() {
    let fake = Fake::new(|_| testing::Reaction::Reply(credited(1)));
    let ingress = ingress(fake.clone(), |_| {});
    assert!(enter(&ingress, &"é".repeat(64)).await.is_ok());
    let error = enter(&ingress, &"é".repeat(65)).await.err().unwrap();
    assert!(error.is(&reasons::BAD_FIELD), "{error:?}");
    assert_eq!((error.code, error.outcome, error.source), (400, Outcome::NotRun, wire::Source::Cluster));
    assert_eq!(
        (error.id.as_str(), error.detail.as_str()),
        ("demo.balance", "id: must be up to 64 characters, it has 65")
    );
    assert_eq!((fake.seen().len(), ingress.gate.inside(Counted::Call)), (1, 0));
}

/// A fake runtime that answers every call with an empty account snapshot. It records the handlers that are dispatched
/// with turns, which limit an account's share of a busy node.
#[derive(Default)]
struct TurnRecorder(Mutex<Vec<&'static str>>);

impl Dispatch for TurnRecorder {
    fn call(&self, _: Call) -> Pending {
        let reply = encode(&SnapshotResponse::default()).map(|reply| Answer::Reply(reply.into()));
        Box::pin(std::future::ready(reply))
    }

    fn call_within(&self, call: Call, shares: Shares) -> Pending {
        self.0.lock().unwrap().extend(shares.turns.map(|_| call.endpoint.name));
        self.call(call)
    }
}

#[tokio::test]
async fn a_handler_is_dispatched_under_the_fairness_limit_of_its_account() {
    let recorder = Arc::new(TurnRecorder::default());
    let ingress = ingress(Fake::echo(), |ingress| {
        ingress.catalogue = Catalogue::new(&[cache::service(), db::service()]);
        ingress.access = Access::with_token(testing::TOKEN, "local").with_accounts(recorder.clone());
        ingress.dispatch = recorder.clone();
    });
    for (service, endpoint, field) in [("cache", "Get", "key"), ("db", "Read", "id")] {
        let resolved = ingress.catalogue.find(service, endpoint).unwrap();
        let call = IngressRequest {
            caller: ingress.access.visitor("acme").await.unwrap(),
            request_id: RequestId::None,
            deadline: Instant::now() + DEADLINE_DEFAULT,
            trace: Trace::default(),
            body: resolved.endpoint.read_json(serde_json::json!({field: "k"})).unwrap().into(),
            stale_ok: false,
        };
        assert!(ingress.enter(resolved, call).await.is_ok());
    }
    assert_eq!(*recorder.0.lock().unwrap(), ["Read"]);
}
