//! Tests the checks that every call passes, whichever listener received it.

use super::*;
use crate::deadline::DEADLINE_DEFAULT;
use crate::testing::{self, BalanceRequest, Fake, credited, ingress};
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
