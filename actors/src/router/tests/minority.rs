//! Tests of a node that is cut off from the majority (P22). It rejects calls at once, and answers only reads with
//! `stale_ok`, which it marks as stale.

use super::cluster::{Cluster, Fate};
use super::fixture::{TestNode, bump};
use crate::call::Call;
use crate::system::migration::UpgradeReportRequest;
use crate::system::outcome::OutcomeRequest;
use crate::test_service::*;
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p22_a_cut_off_node_rejects_calls_at_once_and_sends_nothing() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("e", 1)).await.unwrap();
    cluster.cut_off(2);
    let refused = [
        cluster.at(2, bump("e", 1)).await.unwrap_err(),
        cluster.at(2, CountRequest { entity: "e".into() }).await.unwrap_err(),
        cluster.at(2, AllRequest::default()).await.unwrap_err(),
    ];
    for error in refused {
        assert!(error.is(&reasons::NO_QUORUM) && error.code == 503, "{error:?}");
        assert!(error.outcome == Outcome::NotRun && error.retry_after_ms > 0, "{error:?}");
    }
    assert_eq!(cluster.sent(), []);
    // Calls through other nodes still succeed.
    assert_eq!(cluster.at(3, bump("e", 1)).await.unwrap().count, 2);
    // Calls to a group that the node leads also succeed: that group has its quorum, whatever happened to other nodes.
    cluster.lead(2);
    assert_eq!(cluster.at(2, bump("e", 1)).await.unwrap().count, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p22_a_group_without_a_quorum_is_named_in_the_error_and_blocks_no_other_group() {
    let cluster = Cluster::start().await;
    let layout = cluster.routers[&1].meta().layout();
    let of = |entity: &str| layout.owner("alice", "kit", entity);
    let other = (0..).map(|n| format!("e{n}")).find(|name| of(name) != of("lost")).unwrap();
    cluster.state.lock().unwrap().without_quorum = [wire::ids::GroupId::META, of("lost")].into();
    let error = cluster.at(2, bump("lost", 1)).await.unwrap_err();
    assert!(error.is(&reasons::NO_LEADER) && error.outcome == Outcome::NotRun, "{error:?}");
    assert!(error.detail.contains(&format!("group {};", of("lost").0)), "{error:?}");
    assert_eq!(cluster.at(2, bump(&other, 1)).await.unwrap().count, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p22_stale_reads_are_answered_and_marked_as_stale() {
    let cluster = Cluster::start().await;
    for n in 0..20 {
        cluster.at(1, bump(&format!("e{n}"), n)).await.unwrap();
    }
    cluster.cut_off(2);
    let entity = || "e7".to_string();
    assert_eq!(cluster.stale_at(2, CountRequest { entity: entity() }).await.unwrap().count, 7);
    let page = cluster.stale_at(2, AllRequest { limit: 15, cursor: String::new() }).await.unwrap();
    assert_eq!((page.names.len(), page.cursor.is_empty()), (15, false));
    assert_eq!(cluster.sent(), [], "stale reads must use the local rows and send no request");
    let error = cluster.stale_at(2, bump("e7", 1)).await.unwrap_err();
    assert!(error.is(&reasons::NO_QUORUM), "stale_ok must not let a command run: {error:?}");
    // Nodes that are not cut off also read their local rows if the caller allows stale reads.
    assert_eq!(cluster.stale_at(3, CountRequest { entity: entity() }).await.unwrap().count, 7);
    assert_eq!(cluster.sent(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p22_a_node_without_a_replica_tries_other_nodes_once_and_gives_up() {
    let cluster = Cluster::of(|node, _| node != 3, |_| service()).await;
    cluster.at(1, bump("e", 7)).await.unwrap();
    cluster.cut_off(3);
    assert_eq!(cluster.stale_at(3, CountRequest { entity: "e".into() }).await.unwrap().count, 7);
    cluster.sent();
    for node in [1, 2] {
        cluster.next(node, [Fate::NotSent; 1000]);
    }
    let error = cluster.stale_at(3, CountRequest { entity: "e".into() }).await.unwrap_err();
    assert!(error.is(&reasons::NO_QUORUM), "{error:?}");
    assert_eq!(cluster.sent().len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p13_a_node_whose_clock_is_off_answers_nothing_from_its_own_rows() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("e", 1)).await.unwrap();
    cluster.clock_off(1);
    for node in [1, 2] {
        let error = cluster.refusal_at(node, bump("e", 1)).await;
        assert!(error.is(&reasons::CLOCK_OFF) && error.code == 503 && error.outcome == Outcome::NotRun, "{error:?}");
    }
    // Reads through this node still succeed, because it forwards them to nodes whose clocks are correct.
    assert_eq!(cluster.count(1, "e").await, 1);
    assert_eq!(cluster.at(1, AllRequest::default()).await.unwrap().names, ["e"]);
    cluster.lead(3);
    assert_eq!(cluster.at(1, bump("e", 1)).await.unwrap().count, 2);
}

/// Regression test for a bug that seed 104 of the `storm` simulation found.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_an_outcome_lookup_fails_while_the_nodes_clocks_are_off() {
    let cluster = Cluster::start().await;
    (1..=3).for_each(|node| cluster.clock_off(node));
    for fence in [false, true] {
        let requested = OutcomeRequest { id: "k".into(), fence, service: String::new() };
        let deadline = Instant::now() + Duration::from_millis(300);
        let call = Call { deadline, ..TestNode::call_of("alice", &requested, RequestId::None) };
        cluster.send::<OutcomeRequest>(1, call).await.expect_err("the lookup must fail while all clocks are off");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_report_of_an_upgrade_gives_up_at_its_callers_deadline() {
    let cluster = Cluster::of(|node, _| node != 3, |_| service()).await;
    for node in [1, 2] {
        cluster.next(node, vec![Fate::NotSent; 100_000]);
    }
    let deadline = Instant::now() + Duration::from_millis(300);
    let call = Call { deadline, ..TestNode::call_of("alice", &UpgradeReportRequest::default(), RequestId::None) };
    let answer = tokio::time::timeout(Duration::from_secs(20), cluster.send::<UpgradeReportRequest>(3, call)).await;
    answer.expect("the call must end at its deadline").expect_err("no replica can be reached");
}
