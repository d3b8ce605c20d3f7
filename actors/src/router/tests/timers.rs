//! Tests of timers and jobs over real groups.

use super::cluster::Cluster;
use super::fixture::{TestNode, bump};
use crate::test_service::*;
use futures::future::join_all;
use sdk::Request;
use std::time::{Duration, Instant};

/// This timeout is long enough for any of these tests, and only a failing test waits that long.
const TIMEOUT: Duration = Duration::from_secs(30);

async fn until<F: Future<Output = bool>>(what: &str, mut there: impl FnMut() -> F) {
    let since = Instant::now();
    while !there().await {
        assert!(since.elapsed() < TIMEOUT, "timed out waiting until {what}");
        tokio::task::yield_now().await;
    }
}

fn alarm(entity: &str, name: &str, ms: u64) -> AlarmRequest {
    AlarmRequest { entity: entity.into(), name: name.into(), ms, by: 1 }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timers_fire_once_and_not_early() {
    let test_node = TestNode::start().await;
    for n in 0..50 {
        test_node.call(alarm("a", &format!("{n}"), 20 * (n % 10))).await.unwrap();
    }
    until("all timers fire", || async { test_node.count("alice", "a").await == 50 }).await;
    let alarms = test_node.call(AlarmsRequest { entity: "a".into() }).await.unwrap();
    assert_eq!(alarms, AlarmsResponse { set: 50, fired: 50, replaced: 0, early: 0 });
}

/// Set `TIMERS=100000` for a larger run, in which all timers are due within a second.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timers_fire_under_any_leader() {
    let cluster = Cluster::start().await;
    let timers = std::env::var("TIMERS").ok().and_then(|text| text.parse().ok()).unwrap_or(400_u64);
    // The timers are due far enough ahead that all of them can be set first.
    let (ahead, since) = (300 + timers / 4, Instant::now());
    for chunk in (0..timers).collect::<Vec<_>>().chunks(200) {
        let set =
            chunk.iter().map(|n| {
                let due = ahead + n % 1000;
                let passed = since.elapsed().as_millis() as u64;
                let cluster = &cluster;
                async move {
                    cluster.at(1, alarm(&format!("e{}", n % 40), &format!("{n}"), due.saturating_sub(passed))).await
                }
            });
        for response in join_all(set).await {
            response.unwrap();
        }
    }
    println!("{timers} set after {:?}", since.elapsed());
    let first = timers.div_ceil(40) as i64;
    for (n, (node, odd)) in [(2, 0), (3, 1), (1, 0), (2, 1)].into_iter().cycle().take(8).enumerate() {
        // Some timers fire under each leader.
        until("some timers fire", || async { cluster.count(1, "e0").await >= first * n as i64 / 8 }).await;
        cluster.lead_some(node, |group| group.0 % 2 == odd);
    }
    for n in 0..timers.min(40) {
        let (entity, all) = (format!("e{n}"), (timers - n).div_ceil(40));
        until("all timers fire", || async { cluster.count(1, &entity).await == all as i64 }).await;
        let alarms = cluster.at(1, AlarmsRequest { entity }).await.unwrap();
        assert_eq!(alarms, AlarmsResponse { set: all, fired: all, replaced: 0, early: 0 });
    }
    println!("all rang after {:?}", since.elapsed());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_job_resumes_without_repeating_completed_steps() {
    let test_node = TestNode::start().await;
    let to: Vec<String> = (0..5).map(|n| format!("b{n}")).collect();
    test_node.call(BeginRequest { entity: "a".into(), to: to.clone() }).await.unwrap();
    until("the job ends", || async { test_node.count("alice", "a").await == 1000 }).await;
    for to in &to {
        assert_eq!(test_node.count("alice", to).await, 1, "{to}");
    }
    // A client cannot call a job's endpoint, because it is internal.
    let refused = test_node.call(ChoreRequest { entity: "a".into(), to }).await.unwrap_err();
    assert_eq!((refused.code, ChoreRequest::INTERNAL), (404, true));
    test_node.call(bump("a", 0)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_complete_despite_leader_changes() {
    let cluster = Cluster::start().await;
    let to: Vec<String> = (0..8).map(|n| format!("t{n}")).collect();
    for n in 0..6 {
        cluster.at(1, BeginRequest { entity: format!("j{n}"), to: to.clone() }).await.unwrap();
    }
    for (n, (node, odd)) in [(2, 0), (3, 1), (1, 0), (2, 1), (3, 0)].into_iter().enumerate() {
        // Some jobs make progress under each leader.
        until("some jobs make progress", || async { cluster.count(1, "t0").await >= n as i64 }).await;
        cluster.lead_some(node, |group| group.0 % 2 == odd);
    }
    for n in 0..6 {
        let entity = format!("j{n}");
        until("the job ends", || async { cluster.count(1, &entity).await == 1000 }).await;
    }
    for to in &to {
        assert_eq!(cluster.count(1, to).await, 6, "{to}");
    }
}
