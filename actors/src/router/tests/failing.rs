//! Tests that a failure is contained: panics, failed actors, full mailboxes and oversized commands affect nothing else.

use super::fixture::{RaftNode, TestNode, bump};
use crate::actor::mailbox::ENTITY_MAX;
use crate::router::IdleConfig;
use crate::system::tree::TreeRequest;
use crate::test_service::*;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::RequestId;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_starts_even_if_a_replica_is_removed_during_startup() {
    let raft = RaftNode::new().await;
    raft.running.slots[&GroupId(1)].get().unwrap().destroy().unwrap();
    let test_node = TestNode::on(raft, IdleConfig::default()).await;
    assert_eq!(test_node.router.meta().topology.groups, super::fixture::GROUPS);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p2_a_panic_is_answered_with_500_and_affects_no_other_call() {
    let test_node = TestNode::start().await;
    test_node.call(bump("e", 1)).await.unwrap();
    let (boom, same, other) = tokio::join!(
        test_node.call(BoomRequest { entity: "e".into() }),
        test_node.call(bump("e", 1)),
        test_node.call_as("bob", bump("e", 1)),
    );
    let error = boom.unwrap_err();
    assert!(error.is(&reasons::PANICKED) && error.code == 500 && error.outcome == Outcome::NotRun, "{error:?}");
    assert_eq!((same.unwrap().count, other.unwrap().count), (2, 1));
    let error = test_node.call(BadRequest { entity: "e".into() }).await.unwrap_err();
    assert!(error.is(&reasons::PANICKED), "{error:?}");
    assert_eq!(test_node.count("alice", "e").await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p2_a_failed_actor_is_replaced_and_its_acknowledged_writes_survive() {
    let test_node = TestNode::start().await;
    test_node.call(bump("e", 1)).await.unwrap();
    for round in 0..5 {
        test_node.break_actor.store(true, Ordering::SeqCst);
        let error = test_node.call(bump("e", 1)).await.unwrap_err();
        assert_eq!(error.outcome, Outcome::Unknown, "a failed actor must leave the outcome unknown: {error:?}");
        // With a request id the call is retried, and takes effect once.
        test_node.break_actor.store(true, Ordering::SeqCst);
        assert_eq!(test_node.call_once(bump("e", 1), &format!("k{round}")).await.unwrap().count, 2 + round);
    }
    assert_eq!(test_node.count("alice", "e").await, 6);
    assert_eq!(test_node.router.active_shards().len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_over_the_limit_are_rejected_at_once_and_the_rest_complete() {
    let test_node = TestNode::start().await;
    // A new shard cannot open while the disk is blocked, so everything waits in its mailbox.
    test_node.syncs.close();
    let wanted = ENTITY_MAX + 50;
    let calls: Vec<_> = (0..wanted)
        .map(|_| {
            let router = test_node.router.clone();
            let call = TestNode::call_of("alice", &bump("e", 1), RequestId::None);
            tokio::spawn(async move { crate::call::Dispatch::call(&router, call).await.map(drop) })
        })
        .collect();
    let refused = || calls.iter().filter(|call| call.is_finished()).count();
    test_node.until(|_| refused() >= 50).await;
    test_node.syncs.open();
    let mut done = 0;
    for call in calls {
        match call.await.unwrap() {
            Ok(()) => done += 1,
            Err(error) => {
                assert!(error.is(&reasons::OVERLOADED) && error.code == 429, "{error:?}");
                assert!(error.retry_after_ms > 0 && error.outcome == Outcome::NotRun);
            }
        }
    }
    assert_eq!(done, ENTITY_MAX);
    assert_eq!(test_node.count("alice", "e").await, ENTITY_MAX as i64);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p14_a_call_whose_deadline_has_passed_does_not_run() {
    let test_node = TestNode::start().await;
    let mut call = TestNode::call_of("alice", &bump("e", 1), RequestId::None);
    call.deadline = Instant::now();
    let error = test_node.send::<BumpRequest>(call).await.unwrap_err();
    assert!(error.is(&reasons::DEADLINE) && error.code == 504 && error.outcome == Outcome::NotRun, "{error:?}");
    // This command's deadline passes while it waits. Its outcome is unknown to the caller, and it does not run later.
    test_node.syncs.close();
    let mut call = TestNode::call_of("alice", &bump("e", 1), RequestId::None);
    call.deadline = Instant::now() + Duration::from_millis(30);
    let error = test_node.send::<BumpRequest>(call).await.unwrap_err();
    assert!(error.is(&reasons::DEADLINE) && error.outcome == Outcome::Unknown, "{error:?}");
    test_node.syncs.open();
    assert_eq!(test_node.call(bump("e", 10)).await.unwrap().count, 10);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_shard_stops_and_is_restarted_by_the_next_call() {
    let idle_config = IdleConfig { idle: Duration::ZERO, sweep_interval: Duration::from_millis(5) };
    let test_node = TestNode::start_with(idle_config).await;
    for count in 1..=10 {
        assert_eq!(test_node.call(bump("e", 1)).await.unwrap().count, count);
        test_node.until(|test_node| test_node.router.active_shards().is_empty()).await;
    }
    // Calls arrive while actors stop for being idle.
    for count in 11..=300 {
        assert_eq!(test_node.call(bump("e", 1)).await.unwrap().count, count);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p15_expired_rows_are_deleted_without_any_call() {
    let idle_config = IdleConfig { idle: Duration::ZERO, sweep_interval: Duration::from_millis(5) };
    let test_node = TestNode::start_with(idle_config).await;
    let rows = |test_node: &TestNode| {
        let stores = &test_node.running.as_ref().unwrap().stores;
        let due = |store: &storage::replica::ReplicaStore| {
            store
                .view(|rows| Ok(sdk::runtime::expiry::next_due(&crate::rows::Committed(rows), "kit")))
                .unwrap()
                .unwrap()
        };
        stores.values().filter_map(due).count()
    };
    // The test must see the row before it expires. On a slow machine that takes a longer lifetime, so try several.
    let mut seen = 0;
    for ttl_ms in [30, 300, 3000] {
        test_node.call(FadeRequest { entity: "e".into(), ttl_ms }).await.unwrap();
        seen = rows(&test_node);
        if seen > 0 {
            break;
        }
    }
    assert_eq!(seen, 1);
    test_node.until(|test_node| rows(test_node) == 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_with_large_effects_neither_stop_the_node_nor_block_each_other() {
    let test_node = TestNode::start().await;
    let big = |rows| BigRequest { entity: "e".into(), rows, bytes: 60_000 };
    // This command alone would not fit into a log batch. If it were accepted, the log writer would have to stop the
    // node.
    let error = test_node.call(big(300)).await.unwrap_err();
    assert!(error.is(&reasons::TOO_LARGE) && error.outcome == Outcome::NotRun, "{error:?}");
    // Together these commands would not fit into a log batch either, if the log writer took them all at once: 24
    // entities in four groups, 72 MB.
    test_node.syncs.slow_ms.store(20, Ordering::SeqCst);
    let calls = (0..24).map(|n| test_node.call(BigRequest { entity: format!("e{n}"), rows: 50, bytes: 60_000 }));
    for done in futures::future::join_all(calls).await {
        // The Raft library accepts only a limited amount at once, and the calls that it rejects are reported as not
        // run.
        assert!(done.is_ok() || done.as_ref().is_err_and(|e| e.outcome == Outcome::NotRun), "{done:?}");
    }
    test_node.call(bump("e", 1)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_actors_mailbox_is_taken_over_by_its_replacement() {
    let test_node = TestNode::start().await;
    test_node.syncs.close();
    let waiting = test_node.call(bump("e", 1));
    let killed = async {
        test_node.until(|test_node| !test_node.router.active_shards().is_empty()).await;
        for mailbox in test_node.router.parts.services.get("kit").unwrap().mailboxes.values() {
            if let Some(actor) = mailbox.actor() {
                actor.kill();
            }
        }
        test_node.syncs.open();
    };
    assert_eq!(tokio::join!(waiting, killed).0.unwrap().count, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_router_rejects_every_call_at_once() {
    let test_node = TestNode::start().await;
    test_node.router.stop();
    test_node
        .until(|test_node| {
            test_node.router.parts.services.get("kit").unwrap().supervisor.get_status() == ractor::ActorStatus::Stopped
        })
        .await;
    for _ in 0..3 {
        let error = test_node.call(bump("e", 1)).await.unwrap_err();
        assert!(error.is(&reasons::STOPPING) && error.outcome == Outcome::NotRun, "{error:?}");
    }
}

/// Measures the latencies of sequential calls by another account.
async fn call_latencies(test_node: &TestNode, calls: usize) -> Vec<Duration> {
    let mut took = vec![];
    for n in 0..calls {
        let began = Instant::now();
        test_node.call_as("bob", bump(&format!("b{}", n % 16), 1)).await.unwrap();
        took.push(began.elapsed());
    }
    took.sort_unstable();
    took
}

/// Entities whose commands panic a thousand times a second are quarantined, and other accounts are not affected. To
/// measure their latency, run `PANICKING_CALLS=20000 cargo test --release --workspace --lib a_thousand_panics --
/// --nocapture`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p2_a_thousand_panics_a_second_affect_only_their_own_account() {
    let calls = std::env::var("PANICKING_CALLS").ok().and_then(|text| text.parse().ok()).unwrap_or(1000);
    let test_node = std::sync::Arc::new(TestNode::start().await);
    call_latencies(&test_node, calls / 10).await;
    let before = call_latencies(&test_node, calls).await;
    let router = test_node.router.clone();
    let storm = tokio::spawn(async move {
        let (mut beat, mut n) = (tokio::time::interval(Duration::from_millis(1)), 0_usize);
        loop {
            beat.tick().await;
            let call = TestNode::call_of("alice", &BoomRequest { entity: format!("b{}", n % 16) }, RequestId::None);
            tokio::spawn(crate::call::Dispatch::call(&router, call));
            n += 1;
        }
    });
    // Three panics in a row quarantine an entity.
    test_node
        .until(|test_node| test_node.router.hot().busiest(Instant::now()).iter().any(|hot| hot.account == "alice"))
        .await;
    let meanwhile = call_latencies(&test_node, calls).await;
    // The first quarantines are short, so at any one instant there may be none.
    let give_up = Instant::now() + Duration::from_secs(20);
    let tree = loop {
        let tree = test_node.call(TreeRequest {}).await.unwrap();
        let rests = tree.services.iter().flat_map(|service| &service.shards).any(|shard| !shard.resting.is_empty());
        if rests || Instant::now() >= give_up {
            break tree;
        }
    };
    storm.abort();
    let at = |took: &[Duration], percent: usize| took[(took.len() - 1) * percent / 100];
    for (when, took) in [("before", &before), ("meanwhile", &meanwhile)] {
        println!("{when}: p50 {:?}, p99 {:?} of {calls} calls", at(took, 50), at(took, 99));
    }
    let shards = tree.services.iter().flat_map(|service| &service.shards);
    let resting: Vec<_> = shards.flat_map(|shard| &shard.resting).collect();
    assert!(!resting.is_empty() && resting.iter().all(|rests| rests.account == "alice"), "{tree:?}");
    assert!(tree.services[0].shards.iter().all(|shard| shard.state == "runs" && shard.failures == 0), "{tree:?}");
    let counted = test_node.count("bob", "b0").await;
    assert_eq!(counted as usize, 2 * calls.div_ceil(16) + (calls / 10).div_ceil(16));
    assert_eq!(test_node.count("alice", "b0").await, 0, "a command that panics must leave no writes");
}
