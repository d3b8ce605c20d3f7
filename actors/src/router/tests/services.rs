//! Tests of `--services`: endpoints that belong to no entity run on the nodes that run their service, while rows are on
//! all nodes.

use super::cluster::{Cluster, Fate};
use super::fixture::{TestNode, bump};
use crate::call::{Answer, Dispatch};
use crate::protocol::{CallHeader, CallRequest, PeerReply, PeerRequest, PeerResponse};
use crate::test_service::*;
use cluster::meta::Services;
use std::collections::BTreeSet;
use std::sync::Arc;
use wire::Outcome;
use wire::error::reasons;
use wire::ids::NodeId;
use wire::rpc::RequestId;

/// Starts a cluster in which only `nodes` run the service.
async fn run_on(nodes: &[u64]) -> Cluster {
    let cluster = Cluster::start().await;
    assign_service(&cluster, nodes);
    cluster
}

fn assign_service(cluster: &Cluster, nodes: &[u64]) {
    let mut meta = (*cluster.routers[&1].meta()).clone();
    for row in &mut meta.nodes {
        let those = if nodes.contains(&row.node.0) { BTreeSet::from(["kit".to_string()]) } else { BTreeSet::new() };
        row.services = Services::Only(those);
    }
    cluster.meta.send(Arc::new(meta)).unwrap();
}

fn echo() -> EchoRequest {
    EchoRequest { text: "hi".into() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_endpoint_is_answered_through_a_node_that_does_not_run_the_service() {
    let cluster = run_on(&[3]).await;
    assert_eq!(cluster.at(2, echo()).await.unwrap().text, "hi");
    assert_eq!(cluster.sent(), [(2, 3)]);
    // The handler runs on the third node, and its calls run on the leader.
    assert_eq!(cluster.at(2, TwiceRequest { entity: "e".into(), by: 5 }).await.unwrap().count, 105);
    assert_eq!(cluster.sent(), [(2, 3), (3, 1), (3, 1)]);
    // Every node has the rows, so a query stays local and a command goes only to its leader.
    assert_eq!(cluster.count(2, "e").await, 105);
    assert_eq!(cluster.at(2, bump("e", 1)).await.unwrap().count, 106);
    assert_eq!(cluster.at(2, AllRequest::default()).await.unwrap().names, ["e"]);
    assert_eq!(cluster.sent(), [(2, 1)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_remote_stream_delivers_all_items_and_ends_when_its_reader_leaves() {
    let cluster = run_on(&[3]).await;
    let open = |to| TestNode::call_of("alice", &StepsRequest { to }, RequestId::None);
    let Ok(Answer::Items(mut items)) = cluster.routers[&2].call(open(100)).await else { panic!("no stream") };
    let mut seen = 0;
    while let Some(item) = items.recv().await {
        seen += 1;
        assert_eq!(wire::endpoint::decode::<Counted>(&item.unwrap()).unwrap().count, seen);
    }
    assert_eq!(seen, 100);
    let Ok(Answer::Items(mut items)) = cluster.routers[&2].call(open(i64::MAX)).await else { panic!("no stream") };
    assert!(items.recv().await.is_some_and(|item| item.is_ok()));
    assert_eq!(cluster.routers[&3].parts.hosted_streams.len(), 1);
    drop(items);
    let give_up = std::time::Instant::now() + std::time::Duration::from_secs(20);
    while cluster.routers[&3].parts.hosted_streams.len() > 0 {
        assert!(std::time::Instant::now() < give_up, "the stream kept running after its reader left");
        tokio::task::yield_now().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_are_balanced_and_avoid_unresponsive_nodes() {
    let cluster = run_on(&[1, 3]).await;
    for _ in 0..10 {
        cluster.at(2, echo()).await.unwrap();
    }
    let sent = cluster.sent();
    assert_eq!(sent.iter().filter(|way| **way == (2, 1)).count(), 5, "{sent:?}");
    cluster.next(3, [Fate::NotSent; 100]);
    for _ in 0..10 {
        cluster.at(2, echo()).await.unwrap();
    }
    let sent = cluster.sent();
    let tried = sent.iter().filter(|way| **way == (2, 3)).count();
    assert!((1..=2).contains(&tried) && sent.len() == 10 + tried, "{sent:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_whose_node_dies_is_retried_under_its_id_and_takes_effect_once() {
    for fate in [Fate::Lost, Fate::AnswerLost] {
        let cluster = run_on(&[1, 3]).await;
        cluster.next(1, [fate]);
        let twice = || TwiceRequest { entity: "e".into(), by: 5 };
        assert_eq!(cluster.once_at(2, twice(), "k").await.unwrap().count, 105);
        assert_eq!(cluster.count(2, "e").await, 105);
        // Without a request id the outcome is unknown.
        cluster.next(1, [fate]);
        cluster.next(3, [fate]);
        let error = cluster.at(2, twice()).await.unwrap_err();
        assert!(error.is(&reasons::LEADER_LOST) && error.outcome == Outcome::Unknown, "{error:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_error_for_a_service_that_no_node_runs_names_the_flag() {
    let cluster = run_on(&[]).await;
    let error = cluster.at(2, echo()).await.unwrap_err();
    assert!(error.is(&reasons::NOT_RUN) && error.code == 503 && error.outcome == Outcome::NotRun, "{error:?}");
    assert!(error.detail.contains("kit") && error.detail.contains("--services"), "{}", error.detail);
    assert_eq!(cluster.sent(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forwarded_call_is_never_forwarded_again() {
    let cluster = run_on(&[2]).await;
    let call = TestNode::call_of("alice", &echo(), RequestId::None);
    let endpoint = wire::Endpoint::of::<EchoRequest>();
    let body = wire::rpc::Body::Binary { schema: (endpoint.schema_hash)(), bytes: wire::Bytes(call.body.to_vec()) };
    let requested =
        CallRequest { header: CallHeader::new(&call, body), request_id: RequestId::None, entity: String::new() };
    let message = crate::protocol::encode(&PeerRequest::Run(requested)).unwrap();
    let answer = cluster.routers[&3].remote(NodeId(1), message, std::time::Duration::from_secs(20)).await;
    let response: PeerResponse<PeerReply> = wire::endpoint::decode(&answer.unwrap()).unwrap();
    assert!(response.result.is_err_and(|error| error.is(&reasons::NOT_RUN)));
    assert_eq!(cluster.sent(), []);
}
