//! Tests that the router dispatches every kind of endpoint.

use super::fixture::{TestNode, bump};
use crate::call::{Answer, Dispatch};
use crate::test_service::*;
use wire::error::reasons;
use wire::rpc::RequestId;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_query_sees_the_writes_of_acknowledged_commands() {
    let test_node = TestNode::start().await;
    for count in 1..=20 {
        assert_eq!(test_node.call(bump("e", 1)).await.unwrap().count, count);
        assert_eq!(test_node.count("alice", "e").await, count);
    }
    let denied = test_node.call(DenyRequest { entity: "e".into() }).await.unwrap_err();
    assert!(denied.is(&DENIED) && denied.is_refusal() && denied.id == "kit.deny", "{denied:?}");
    assert_eq!(denied.detail, "saw 20");
    assert_eq!(test_node.count("alice", "e").await, 20);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accounts_cannot_see_each_others_data() {
    let test_node = TestNode::start().await;
    for (account, by) in [("alice", 1), ("alic", 10), ("alicee", 100), ("", 1000)] {
        for entity in ["e", "", "e\0", "\0"] {
            test_node.call_as(account, bump(entity, by)).await.unwrap();
            assert_eq!(test_node.count(account, entity).await, by, "{account:?}/{entity:?}");
        }
        let all = test_node.call_as(account, AllRequest::default()).await.unwrap();
        assert_eq!(all.names, ["", "\0", "e", "e\0"], "{account:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gather_returns_ordered_pages_across_all_groups() {
    let test_node = TestNode::start().await;
    let mut names: Vec<String> = (0..45).map(|n| format!("n{n}")).collect();
    for name in &names {
        test_node.call(bump(name, 1)).await.unwrap();
    }
    names.sort();
    let (mut found, mut cursor, mut pages) = (Vec::new(), String::new(), 0);
    loop {
        let page = test_node.call(AllRequest { limit: 10, cursor }).await.unwrap();
        pages += 1;
        assert!(page.names.len() <= 10);
        found.extend(page.names);
        cursor = page.cursor;
        if cursor.is_empty() {
            break;
        }
    }
    assert_eq!((found, pages), (names, 5));
    assert_eq!(test_node.call(AllRequest { limit: 101, ..Default::default() }).await.unwrap_err().code, 400);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stateless_handler_and_stream_endpoints_are_dispatched() {
    let test_node = TestNode::start().await;
    assert_eq!(test_node.call(EchoRequest { text: "hi".into() }).await.unwrap().text, "hi");
    // The handler also calls an internal endpoint, as the same account.
    assert_eq!(test_node.call(TwiceRequest { entity: "e".into(), by: 5 }).await.unwrap().count, 105);
    assert_eq!(test_node.count("bob", "e").await, 0);
    let call = TestNode::call_of("alice", &StepsRequest { to: 100 }, RequestId::None);
    let Ok(Answer::Items(mut items)) = test_node.router.call(call).await else { panic!("no stream") };
    let mut seen = 0;
    while let Some(item) = items.recv().await {
        seen += 1;
        assert_eq!(wire::endpoint::decode::<Counted>(&item.unwrap()).unwrap().count, seen);
    }
    assert_eq!(seen, 100);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_from_a_service_are_checked_against_the_endpoints_limits() {
    let test_node = TestNode::start().await;
    let error = test_node.call(TwiceRequest { entity: "e".into(), by: 1_000_001 }).await.unwrap_err();
    assert!(error.is(&reasons::BAD_FIELD) && error.id == "kit.bump", "{error:?}");
    assert_eq!(
        (error.detail.as_str(), test_node.count("alice", "e").await),
        ("by: must be at most 1,000,000, it is 1,000,001", 0)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p12_a_retried_handler_makes_the_same_calls() {
    let test_node = TestNode::start().await;
    let twice = || TwiceRequest { entity: "e".into(), by: 5 };
    let first = test_node.call_once(twice(), "k").await.unwrap();
    assert_eq!(test_node.call_once(twice(), "k").await.unwrap(), first);
    assert_eq!(test_node.count("alice", "e").await, 105);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p12_a_new_entity_gets_the_same_id_on_every_retry() {
    let test_node = TestNode::start().await;
    let first = test_node.call_once(MakeRequest::default(), "k").await.unwrap();
    assert_eq!(test_node.call_once(MakeRequest::default(), "k").await.unwrap(), first);
    assert!(first.created);
    let other = test_node.call_once(MakeRequest::default(), "l").await.unwrap();
    let without = test_node.call(MakeRequest::default()).await.unwrap();
    assert!(other.entity != first.entity && without.entity != first.entity && without.entity != other.entity);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn internal_endpoints_cannot_be_reached_from_ingress() {
    let test_node = TestNode::start().await;
    let error = test_node.call(HiddenRequest { entity: "e".into() }).await.unwrap_err();
    assert!(error.is(&reasons::NO_SUCH_ENDPOINT) && error.code == 404, "{error:?}");
    assert_eq!(test_node.count("alice", "e").await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p5_a_call_retried_through_the_router_takes_effect_once() {
    let test_node = TestNode::start().await;
    assert_eq!(test_node.call_once(bump("e", 1), "k").await.unwrap().count, 1);
    test_node.call(bump("e", 1)).await.unwrap();
    assert_eq!(test_node.call_once(bump("e", 1), "k").await.unwrap().count, 1);
    assert_eq!(test_node.call_once(bump("e", 2), "k").await.unwrap_err().code, 422);
    assert_eq!(test_node.count("alice", "e").await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_entity_id_that_is_too_long_is_rejected_and_the_error_names_the_field() {
    let test_node = TestNode::start().await;
    let error = test_node.call(bump(&"x".repeat(1025), 1)).await.unwrap_err();
    assert!(error.code == 400 && error.detail.contains("entity"), "{error:?}");
}

mod skipping {
    use sdk::prelude::*;

    endpoints! { kit:
        Handler Skip(SkipRequest) -> crate::test_service::Counted;
    }

    api_types! {
        /// Reads a counter and then raises it.
        pub struct SkipRequest {
            /// Whether to leave out the read.
            pub skips: bool,
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p12_a_retry_that_skips_a_read_keeps_the_ids_of_its_later_calls() {
    async fn run(cx: sdk::Cx, request: skipping::SkipRequest) -> sdk::Result<Counted> {
        if request.skips {
            assert!(cx.skip_id());
        } else {
            cx.call(CountRequest { entity: "e".into() }).await?;
        }
        cx.call(bump("e", 1)).await
    }
    let cluster = super::cluster::Cluster::of(|_, _| true, |_| service().handler(run)).await;
    for skips in [false, true] {
        assert_eq!(cluster.once_at(1, skipping::SkipRequest { skips }, "id").await.unwrap().count, 1);
    }
}
