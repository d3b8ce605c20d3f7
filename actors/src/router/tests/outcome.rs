//! Tests of `_.Outcome` and of fencing a request id (P6).

use super::fixture::TestNode;
use crate::system::outcome::{OutcomeRequest, OutcomeResponse};
use crate::test_service::{BumpRequest, DENIED, DenyRequest, TwiceRequest, WhisperRequest};
use serde_json::json;
use wire::Outcome;
use wire::error::reasons;

fn bump(entity: &str, by: i64) -> BumpRequest {
    BumpRequest { entity: entity.into(), by }
}

async fn ask(test_node: &TestNode, account: &str, id: &str, fence: bool) -> OutcomeResponse {
    let requested = OutcomeRequest { id: id.into(), fence, service: String::new() };
    test_node.call_as(account, requested).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_an_account_can_look_up_the_outcome_of_its_request_id() {
    let test_node = TestNode::start().await;
    test_node.call_once(bump("e", 3), "k").await.unwrap();
    test_node.call_once(bump("f", 4), "k").await.unwrap();
    test_node.call_once(DenyRequest { entity: "g".into() }, "k").await.unwrap_err();
    test_node.call_once(bump("e", 100), "kk").await.unwrap();
    let response = ask(&test_node, "alice", "k", false).await;
    assert_eq!((response.state.as_str(), response.definite), ("done", false));
    let mut calls: Vec<_> =
        response.calls.iter().map(|c| (c.entity.as_str(), c.endpoint.as_str(), &c.reply.0)).collect();
    calls.sort_by_key(|call| call.0);
    let (three, four) = (json!({"count": "3"}), json!({"count": "4"}));
    assert_eq!(calls, [("e", "Bump", &three), ("f", "Bump", &four), ("g", "Deny", &json!(null))]);
    let refused = response.calls.iter().find(|call| call.entity == "g").unwrap();
    assert_eq!((&refused.error.0["reason"], &refused.error.0["outcome"]), (&json!(DENIED.word), &json!("ran")));
    assert_eq!(ask(&test_node, "bob", "k", false).await.state, "not_seen");
    assert_eq!(
        ask(&test_node, "alice", "never", false).await,
        OutcomeResponse { state: "not_seen".into(), ..Default::default() }
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_an_outcome_includes_a_handlers_calls_and_sensitive_replies() {
    let test_node = TestNode::start().await;
    test_node.call_once(TwiceRequest { entity: "e".into(), by: 5 }, "k").await.unwrap();
    let response = ask(&test_node, "alice", "k", false).await;
    assert_eq!(response.calls.len(), 2, "{response:?}");
    test_node.call_once(WhisperRequest { entity: "e".into(), ttl_ms: 60_000 }, "w").await.unwrap();
    let response = ask(&test_node, "alice", "w", false).await;
    assert_eq!(response.calls[0].reply.0["entity"], "the secret of the day");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_a_not_seen_outcome_is_final_only_after_a_fence() {
    let test_node = TestNode::start().await;
    test_node.call_once(bump("e", 3), "done").await.unwrap();
    let response = ask(&test_node, "alice", "late", true).await;
    assert_eq!((response.state.as_str(), response.definite), ("not_seen", true));
    // The fenced call arrives late. It is rejected in every group, and has no effect.
    for n in 0..50 {
        let error = test_node.call_once(bump(&format!("e{n}"), 1), "late").await.unwrap_err();
        assert!(error.is(&reasons::ID_GIVEN_UP) && error.outcome == Outcome::NotRun, "{error:?}");
        assert_eq!(test_node.count("alice", &format!("e{n}")).await, 0);
    }
    // The calls that a handler would make under the fenced id are rejected too.
    let error = test_node.call_once(TwiceRequest { entity: "e0".into(), by: 1 }, "late").await.unwrap_err();
    assert!(error.is(&reasons::ID_GIVEN_UP), "{error:?}");
    assert_eq!(test_node.count("alice", "e0").await, 0);
    // Other ids and accounts are not affected, and earlier calls are still reported.
    assert_eq!(test_node.call_once(bump("e0", 1), "later").await.unwrap().count, 1);
    let response = ask(&test_node, "alice", "done", true).await;
    assert_eq!((response.state.as_str(), response.calls.len()), ("done", 1));
    assert_eq!(test_node.call_once(bump("e", 3), "done").await.unwrap().count, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_a_call_in_flight_is_reported_as_running() {
    let test_node = std::sync::Arc::new(TestNode::start().await);
    test_node.call(bump("e", 1)).await.unwrap();
    test_node.syncs.close();
    let call = tokio::spawn({
        let test_node = test_node.clone();
        async move { test_node.call_once(bump("e", 1), "slow").await }
    });
    while ask(&test_node, "alice", "slow", false).await.state != "running" {
        tokio::task::yield_now().await;
    }
    test_node.syncs.open();
    assert_eq!(call.await.unwrap().unwrap().count, 2);
    assert_eq!(ask(&test_node, "alice", "slow", false).await.state, "done");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outcome_request_does_not_count_as_a_call_in_flight() {
    let test_node = TestNode::start().await;
    let requested = OutcomeRequest { id: "k".into(), ..Default::default() };
    assert_eq!(test_node.call_once(requested, "k").await.unwrap().state, "not_seen");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_outcome_requests_are_rejected() {
    let test_node = TestNode::start().await;
    let ask = |id: &str, service: &str| OutcomeRequest { id: id.into(), fence: false, service: service.into() };
    let error = test_node.call(ask("", "")).await.unwrap_err();
    assert!(error.is(&reasons::BAD_BODY) && error.detail.starts_with("id:"), "{error:?}");
    assert!(test_node.call(ask("k", "nobody")).await.unwrap_err().is(&reasons::NO_SUCH_SERVICE));
    assert_eq!(test_node.call(ask("k", "kit")).await.unwrap().state, "not_seen");
}
