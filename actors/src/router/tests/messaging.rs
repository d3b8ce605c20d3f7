//! Tests of messages between entities over real groups (P7, P8, P9).

use super::cluster::{Cluster, Fate};
use super::fixture::{TestNode, bump};
use crate::call::Call;
use crate::system::outcome::OutcomeRequest;
use crate::test_service::*;
use futures::future::join_all;
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

fn give(entity: &str, to: &str, by: i64) -> GiveRequest {
    GiveRequest { entity: entity.into(), to: to.into(), by, then: String::new() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p9_a_transfer_has_arrived_or_is_undone_when_its_caller_gets_the_reply() {
    let test_node = TestNode::start().await;
    test_node.call(bump("a", 100)).await.unwrap();
    for n in 0..20 {
        let to = format!("b{n}");
        assert_eq!(test_node.call_once(give("a", &to, 3), &to).await.unwrap().count, 100 - 3 * (n + 1));
        assert_eq!(test_node.count("alice", &to).await, 3);
    }
    let refused = test_node.call_once(give("a", "full", 5), "f").await.unwrap_err();
    assert!(refused.is(&DENIED) && refused.id == "kit.give" && refused.outcome == Outcome::Ran, "{refused:?}");
    assert_eq!((test_node.count("alice", "a").await, test_node.count("alice", "full").await), (40, 0));
    // A retry gets the same reply and has no effect.
    assert_eq!(test_node.call_once(give("a", "full", 5), "f").await.unwrap_err(), refused);
    assert_eq!(test_node.call_once(give("a", "b0", 3), "b0").await.unwrap().count, 97);
    assert_eq!((test_node.count("alice", "a").await, test_node.count("alice", "b0").await), (40, 3));
    // The amount goes from `a` through `b1` to `full`, which rejects it. The undo returns it to `b1`.
    let saga = GiveRequest { then: "full".into(), ..give("a", "b1", 2) };
    assert!(test_node.call(saga).await.unwrap_err().is(&DENIED));
    assert_eq!((test_node.count("alice", "a").await, test_node.count("alice", "b1").await), (38, 5));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p9_a_caller_that_times_out_learns_that_its_call_ran_and_gets_the_reply_later() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("a", 10)).await.unwrap();
    // The receiver is in another group than `a`, and that group has no leader for a while.
    let layout = cluster.routers[&1].meta().layout();
    let of = |entity: &str| layout.owner("alice", "kit", entity);
    let to = (0..).map(|n| format!("b{n}")).find(|name| of(name) != of("a")).unwrap();
    let away = of(&to);
    cluster.lead_some(0, |group| group == away);
    let soon = Instant::now() + Duration::from_secs(2);
    let call = Call { deadline: soon, ..TestNode::call_of("alice", &give("a", &to, 4), RequestId::Caller("k".into())) };
    let late = cluster.send::<GiveRequest>(1, call).await.unwrap_err();
    assert!(late.is(&reasons::SETTLING) && late.outcome == Outcome::Ran && late.code == 504, "{late:?}");
    let other = cluster.once_at(1, give("a", &to, 5), "k").await.unwrap_err();
    assert!(other.is(&reasons::ID_REUSED), "another call under the pending id must fail as a reused id: {other:?}");
    cluster.lead_some(2, |group| group == away);
    assert_eq!(cluster.once_at(3, give("a", &to, 4), "k").await.unwrap().count, 6);
    assert_eq!((cluster.count(1, "a").await, cluster.count(1, &to).await), (6, 4));
    let response = cluster.at(1, OutcomeRequest { id: "k".into(), ..Default::default() }).await.unwrap();
    assert_eq!((response.state.as_str(), response.calls.len()), ("done", 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p9_a_call_without_a_request_id_gets_its_reply_from_the_next_leader() {
    let cluster = Cluster::start().await;
    let layout = cluster.routers[&1].meta().layout();
    let of = |entity: &str| layout.owner("alice", "kit", entity);
    let mut payers = (0..).map(|n| format!("a{n}")).filter(|name| of(name) != of("full") && of(name) != of("b"));
    // The call enters at the old leader or at a third node, and its saga succeeds or is undone.
    for (entry, to) in [(1, "b"), (3, "full")] {
        let from = payers.next().unwrap();
        cluster.lead(1);
        cluster.at(1, bump(&from, 10)).await.unwrap();
        cluster.lead_some(0, |group| group == of(to));
        let move_leader = async {
            while cluster.count(1, &from).await == 10 {}
            cluster.lead(2);
        };
        let (reply, ()) = tokio::join!(cluster.at(entry, give(&from, to, 4)), move_leader);
        match to {
            "b" => assert_eq!((reply.unwrap().count, cluster.count(1, &from).await), (6, 6)),
            _ => assert_eq!((reply.unwrap_err().is(&DENIED), cluster.count(1, &from).await), (true, 10)),
        }
    }
    assert_eq!(cluster.count(1, "b").await, 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p7_batches_that_are_lost_or_duplicated_between_nodes_are_processed_once() {
    let cluster = Cluster::start().await;
    let names: Vec<String> = (0..12).map(|n| format!("e{n}")).collect();
    for name in &names {
        cluster.at(1, bump(name, 100)).await.unwrap();
    }
    cluster.lead_some(2, |group| group.0 % 2 == 0);
    let fates = [Fate::AnswerLost, Fate::Lost, Fate::Arrives, Fate::NotSent, Fate::AnswerLost];
    (1..=2).for_each(|node| cluster.next(node, fates.into_iter().cycle().take(60)));
    let gifts = names.iter().zip(names.iter().cycle().skip(5)).enumerate().map(|(n, (from, to))| {
        let id = format!("id{n}");
        let cluster = &cluster;
        async move { cluster.once_at(1, give(from, to, 7), &id).await }
    });
    for response in join_all(gifts).await {
        response.unwrap();
    }
    for name in &names {
        assert_eq!(cluster.count(1, name).await, 100, "{name}");
    }
}
