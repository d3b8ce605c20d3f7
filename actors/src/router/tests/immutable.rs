//! Tests of reads whose reply cannot change, which any replica may answer (P4).

use super::cluster::Cluster;
use super::fixture::bump;
use crate::test_service::{CountRequest, Counted};
use schemars::JsonSchema;
use sdk::prelude::*;
use std::sync::atomic::{AtomicBool, Ordering};

endpoints! { kit:
    Handler Fetch(FetchRequest) -> Counted;
    Query   Late(LateRequest)   -> Counted, key entity;
}

/// Reads `Late` if `is_late` is set, and otherwise `Count`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct FetchRequest {
    pub is_late: bool,
}

/// Fails the first time, as it would on a replica that is behind.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct LateRequest {
    pub entity: String,
}

static HAS_ARRIVED: AtomicBool = AtomicBool::new(false);

fn service() -> Service {
    crate::test_service::service()
        .query(|_, _: LateRequest| match HAS_ARRIVED.swap(true, Ordering::Relaxed) {
            true => Ok(Counted { count: 1 }),
            false => Err(crate::test_service::DENIED.because("not here yet")),
        })
        .handler(|cx, req: FetchRequest| async move {
            let reply = match req.is_late {
                true => cx.read_immutable(LateRequest { entity: "e".into() }).await?,
                false => cx.read_immutable(CountRequest { entity: "e".into() }).await?,
            };
            wire::endpoint::decode(&reply)
        })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p4_an_immutable_read_needs_no_confirmation_but_its_failure_does() {
    let cluster = Cluster::of(|_, _| true, |_| service()).await;
    cluster.at(1, bump("e", 7)).await.unwrap();
    assert_eq!(cluster.at(3, FetchRequest { is_late: true }).await.unwrap().count, 1);
    cluster.cut_off(2);
    assert_eq!(cluster.at(2, FetchRequest { is_late: false }).await.unwrap().count, 7);
    HAS_ARRIVED.store(false, Ordering::Relaxed);
    let error = cluster.at(2, FetchRequest { is_late: true }).await.unwrap_err();
    assert!(error.is(&wire::error::reasons::NO_QUORUM), "{error:?}");
}
