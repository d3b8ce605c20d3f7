//! Tests of the system tables, read through a node that has no replicas. In tests a scan stops after four keys, so the
//! cursors are exercised.

use super::cluster::Cluster;
use super::fixture::{TestNode, bump};
use crate::system::tables::{JobsRequest, OutboxRequest, TimersRequest};
use crate::test_service::{self, AlarmRequest, BeginRequest, PassRequest};
use sdk::Request;
use std::time::{Duration, Instant};
use wire::rpc::RequestId;

async fn cluster() -> Cluster {
    Cluster::of(|node, _| node != 3, |_| test_service::service()).await
}

async fn call_as<R: Request>(cluster: &Cluster, account: &str, request: R) {
    cluster.send::<R>(1, TestNode::call_of(account, &request, RequestId::None)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timers_are_listed_in_order_of_due_time_without_duplicates() {
    let cluster = cluster().await;
    let owner = |n: u64| if n.is_multiple_of(7) { "bob" } else { "alice" };
    // Each timer is set twice, and the second replaces the first.
    for n in (1..=30).chain((1..=30).rev()) {
        let alarm = AlarmRequest { entity: format!("e{}", n % 5), name: n.to_string(), ms: n * 3_600_000, by: 1 };
        call_as(&cluster, owner(n), alarm).await;
    }
    for (account, limit) in [("", 1), ("", 3), ("", 0), ("bob", 2), ("nobody", 2)] {
        let (mut requested, mut names) =
            (TimersRequest { account: account.into(), limit, ..Default::default() }, vec![]);
        loop {
            let page = cluster.at(3, requested.clone()).await.unwrap();
            assert!(limit == 0 || page.timers.len() <= limit as usize);
            names.extend(page.timers.iter().map(|timer| timer.name.parse::<u64>().unwrap()));
            requested.cursor = page.cursor;
            if requested.cursor.is_empty() {
                break;
            }
        }
        assert_eq!(names, (1..=30).filter(|n| ["", owner(*n)].contains(&account)).collect::<Vec<_>>(), "{requested:?}");
    }
}

async fn jobs(cluster: &Cluster, account: &str, state: &str) -> Vec<String> {
    let mut requested = JobsRequest { account: account.into(), state: state.into(), limit: 2, ..Default::default() };
    let mut all = vec![];
    loop {
        let page = cluster.at(3, requested.clone()).await.unwrap();
        all.extend(page.jobs.iter().map(|job| format!("{} {} {} {}", job.account, job.entity, job.name, job.endpoint)));
        requested.cursor = page.cursor;
        if requested.cursor.is_empty() {
            return all;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_are_found_among_other_rows() {
    let (cluster, mut want) = (cluster().await, vec![]);
    for account in ["a", "ab", "b", "c"] {
        for entity in ["x", "y", "z"] {
            call_as(&cluster, account, bump(entity, 1)).await;
            call_as(&cluster, account, AlarmRequest { entity: entity.into(), ms: 3_600_000, ..Default::default() })
                .await;
            if account != "b" {
                // This name is too long for an entity id, so the job fails permanently.
                call_as(&cluster, account, BeginRequest { entity: entity.into(), to: vec!["n".repeat(5000)] }).await;
                want.push(format!("{account} {entity} chore Chore"));
            }
        }
    }
    let give_up = Instant::now() + Duration::from_secs(30);
    while jobs(&cluster, "", "failed").await != want {
        assert!(Instant::now() < give_up, "{:?}", jobs(&cluster, "", "").await);
    }
    assert_eq!(jobs(&cluster, "a", "").await, want[..3]);
    assert!(jobs(&cluster, "", "running").await.is_empty());
    for (wrong, field) in [
        (JobsRequest { state: "done".into(), ..Default::default() }, "state:"),
        (JobsRequest { service: "nobody".into(), ..Default::default() }, "service:"),
        (JobsRequest { cursor: "?".into(), ..Default::default() }, "cursor:"),
    ] {
        assert!(cluster.at(3, wrong).await.unwrap_err().detail.starts_with(field), "{field}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_that_cannot_be_delivered_show_in_the_outbox() {
    let cluster = cluster().await;
    let group = |entity: &str| cluster.routers[&1].parts.cluster.group_of("alice", "kit", entity);
    let to = (0..).map(|n| format!("to{n}")).find(|to| group(to) != group("from")).unwrap();
    // The leader of the receiving group accepts no messages, because its clock is off.
    cluster.lead_some(2, |led| led == group(&to));
    cluster.clock_off(2);
    for _ in 0..3 {
        call_as(&cluster, "alice", PassRequest { entity: "from".into(), to: to.clone(), by: 1 }).await;
    }
    let lanes = cluster.at(3, OutboxRequest::default()).await.unwrap().lanes;
    let lanes: Vec<_> = lanes.iter().map(|lane| (lane.group, lane.to_group, lane.waiting)).collect();
    assert_eq!(lanes, [(group("from").0, group(&to).0, 3)]);
    assert_eq!([1, 2].map(|node| cluster.routers[&node].backlog().unwrap()["kit"].messages), [3, 0]);
}
