//! Tests of calls that arrive at one node and are answered by another.

use super::cluster::{Cluster, Fate};
use super::fixture::{TestNode, bump};
use crate::call::Call;
use crate::protocol::{CallHeader, CallRequest, PeerReply, PeerRequest, PeerResponse};
use crate::system::outcome::OutcomeRequest;
use crate::test_service::*;
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::ids::{GroupId, Incarnation, NodeId};
use wire::rpc::{Body, RequestId};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_takes_one_hop_to_its_leader_and_a_query_is_answered_locally() {
    let cluster = Cluster::start().await;
    for count in 1..=5 {
        assert_eq!(cluster.at(2, bump("e", 1)).await.unwrap().count, count);
        assert_eq!(cluster.sent(), [(2, 1)]);
        assert_eq!(cluster.count(3, "e").await, count);
        assert_eq!(cluster.sent(), []);
    }
    let denied = cluster.at(3, DenyRequest { entity: "e".into() }).await.unwrap_err();
    assert!(denied.is(&DENIED) && denied.is_refusal() && denied.id == "kit.deny", "{denied:?}");
    assert_eq!(cluster.at(1, bump("e", 1)).await.unwrap().count, 6);
    assert_eq!(cluster.sent(), [(3, 1)], "a command at the leader must cause no request");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_entity_keeps_the_id_that_the_first_node_chose() {
    let cluster = Cluster::start().await;
    let made = cluster.at(2, MakeRequest::default()).await.unwrap();
    assert!(made.created);
    assert_eq!(cluster.count(1, &made.entity).await, 1);
    let first = cluster.once_at(2, MakeRequest::default(), "k").await.unwrap();
    assert_eq!(cluster.once_at(3, MakeRequest::default(), "k").await.unwrap(), first);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_names_the_leader_and_the_hint_is_remembered() {
    // The third node has no replicas, so it must ask other nodes who leads.
    let cluster = Cluster::of(|node, _| node != 3, |_| service()).await;
    cluster.lead(2);
    assert_eq!(cluster.at(3, bump("e", 1)).await.unwrap().count, 1);
    assert_eq!(cluster.sent(), [(3, 1), (3, 2)]);
    assert_eq!(cluster.at(3, bump("e", 1)).await.unwrap().count, 2);
    assert_eq!(cluster.sent(), [(3, 2)]);
    // A query needs a replica. It goes to the remembered leader, which answers without any further request.
    assert_eq!(cluster.count(3, "e").await, 2);
    assert_eq!(cluster.sent(), [(3, 2)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_from_another_node_is_never_forwarded_again() {
    let cluster = Cluster::start().await;
    let body = wire::endpoint::encode(&bump("e", 1)).unwrap();
    let schema = (wire::Endpoint::of::<BumpRequest>().schema_hash)();
    let header = CallHeader {
        account: "alice".into(),
        service: "kit".into(),
        endpoint: "Bump".into(),
        body: Body::Binary { schema, bytes: wire::Bytes(body) },
        stale_ok: false,
        trace: [0; 16],
        span: [0; 8],
    };
    let request = PeerRequest::Command(CallRequest { header, request_id: RequestId::None, entity: "e".into() });
    let message = bytes::Bytes::from(wire::codec::encode(&request).unwrap());
    let respond = |node: u64, time: Duration| {
        let answer = cluster.routers[&node].remote(NodeId(3), message.clone(), time);
        async { wire::codec::decode::<PeerResponse<PeerReply>>(&answer.await.unwrap()).unwrap() }
    };
    let PeerResponse { result, leader } = respond(2, Duration::from_secs(20)).await;
    let error = result.unwrap_err();
    assert!(error.is(&reasons::NO_LEADER) && error.outcome == Outcome::NotRun, "{error:?}");
    assert_eq!((leader, cluster.sent()), (Some(NodeId(1)), vec![]));
    // A forwarded call that arrives after its deadline does not run (P14).
    let error = respond(1, Duration::ZERO).await.result.unwrap_err();
    assert!(error.is(&reasons::DEADLINE) && error.outcome == Outcome::NotRun, "{error:?}");
    assert_eq!(cluster.count(1, "e").await, 0);
    assert!(respond(1, Duration::from_secs(20)).await.result.is_ok());
    let garbage = cluster.routers[&1].remote(NodeId(3), bytes::Bytes::from_static(&[1, 99]), Duration::from_secs(1));
    assert_eq!(garbage.await.unwrap_err().outcome, Outcome::NotRun);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_waits_for_a_failover_and_takes_effect_once() {
    let cluster = std::sync::Arc::new(Cluster::start().await);
    cluster.once_at(2, bump("e", 1), "first").await.unwrap();
    for (round, id) in [(1, Some("k")), (2, None)] {
        cluster.lead(0);
        cluster.sent();
        let call = tokio::spawn({
            let cluster = cluster.clone();
            async move {
                match id {
                    Some(id) => cluster.once_at(2, bump("e", 1), id).await,
                    None => cluster.at(2, bump("e", 1)).await,
                }
            }
        });
        // The router tries the other nodes until one of them is the leader.
        cluster.sent_at_least(4).await;
        cluster.lead(3);
        assert_eq!(call.await.unwrap().unwrap().count, 1 + round);
    }
    assert_eq!(cluster.once_at(1, bump("e", 1), "k").await.unwrap().count, 2, "a retry must get the first reply");
    assert_eq!(cluster.count(1, "e").await, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_waiting_call_runs_locally_once_this_node_becomes_the_leader() {
    let cluster = std::sync::Arc::new(Cluster::start().await);
    cluster.next(1, [Fate::NotSent; 1000]);
    let call = tokio::spawn({
        let cluster = cluster.clone();
        async move { cluster.at(2, bump("e", 1)).await }
    });
    cluster.sent_at_least(2).await;
    cluster.lead(2);
    assert_eq!(call.await.unwrap().unwrap().count, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_command_is_retried_only_if_it_has_a_request_id() {
    let cluster = Cluster::start().await;
    for (n, fate) in [Fate::AnswerLost, Fate::Lost].into_iter().enumerate() {
        let (with, without) = (format!("with{n}"), format!("without{n}"));
        cluster.next(1, [fate; 2]);
        assert_eq!(cluster.once_at(2, bump(&with, 1), &with).await.unwrap().count, 1);
        assert_eq!(cluster.count(1, &with).await, 1);
        cluster.sent();
        cluster.next(1, [fate]);
        let error = cluster.at(2, bump(&without, 1)).await.unwrap_err();
        assert!(error.is(&reasons::LEADER_LOST) && error.outcome == Outcome::Unknown, "{error:?}");
        assert_eq!(cluster.sent(), [(2, 1)]);
        assert_eq!(cluster.count(1, &without).await, i64::from(fate == Fate::AnswerLost));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_that_may_have_run_is_never_reported_as_not_run() {
    let cluster = Cluster::start().await;
    // The call runs, its response is lost, and then the group has no leader.
    cluster.next(1, [vec![Fate::AnswerLost], vec![Fate::NotSent; 10_000]].concat());
    cluster.next(3, [Fate::NotSent; 10_000]);
    let soon = Instant::now() + Duration::from_secs(2);
    let call = Call { deadline: soon, ..TestNode::call_of("alice", &bump("e", 1), RequestId::Caller("k".into())) };
    let error = cluster.send::<BumpRequest>(2, call).await.unwrap_err();
    assert!(error.is(&reasons::NO_LEADER) && error.outcome == Outcome::Unknown, "{error:?}");
    assert_eq!(cluster.count(1, "e").await, 1);
    // A request that was never sent is known not to have run.
    let error = cluster.refusal_at(2, bump("e", 1)).await;
    assert!(error.is(&reasons::NO_LEADER) && error.outcome == Outcome::NotRun, "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_does_not_keep_waiting_for_an_unresponsive_leader() {
    let cluster = std::sync::Arc::new(Cluster::start().await);
    cluster.next(1, [Fate::Swallowed]);
    let call = tokio::spawn({
        let cluster = cluster.clone();
        async move { cluster.once_at(2, bump("e", 1), "k").await }
    });
    cluster.sent_at_least(1).await;
    cluster.lead(3);
    assert_eq!(call.await.unwrap().unwrap().count, 1);
    assert_eq!(cluster.sent(), [(2, 1), (2, 3)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_read_is_forwarded_when_the_local_replica_knows_no_leader() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("e", 7)).await.unwrap();
    cluster.blind(2);
    assert_eq!(cluster.count(2, "e").await, 7);
    // A read that gets no response is retried, because it changed nothing.
    cluster.next(1, [Fate::Lost]);
    assert_eq!(cluster.count(2, "e").await, 7);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn routing_follows_changes_of_replica_placement() {
    let cluster = Cluster::of(|node, _| node == 1, |_| service()).await;
    assert_eq!(cluster.at(3, bump("e", 1)).await.unwrap().count, 1);
    let mut meta = (*cluster.routers[&3].meta()).clone();
    meta.topology.placed.retain(|placed| placed.node != NodeId(1));
    meta.topology.version += 1;
    cluster.meta.send(std::sync::Arc::new(meta)).unwrap();
    assert_eq!(cluster.routers[&3].meta().topology.version, 2);
    // The third node's leader hint is out of date, and it knows no other node with a replica.
    cluster.lead(2);
    let error = cluster.refusal_at(3, bump("e", 1)).await;
    assert!(error.is(&reasons::NO_LEADER) && error.outcome == Outcome::NotRun, "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p6_the_outcome_of_a_call_can_be_looked_up_through_any_node() {
    let cluster = std::sync::Arc::new(Cluster::start().await);
    let ask = |id: &str, fence: bool| OutcomeRequest { id: id.into(), fence, ..Default::default() };
    cluster.once_at(3, bump("e", 1), "done").await.unwrap();
    let response = cluster.at(2, ask("done", false)).await.unwrap();
    assert_eq!((response.state.as_str(), response.calls.len()), ("done", 1));
    // The call enters at the third node and runs on the first, and its outcome is requested at the second.
    let syncs = cluster.raft.as_ref().unwrap().syncs.clone();
    syncs.close();
    let call = tokio::spawn({
        let cluster = cluster.clone();
        async move { cluster.once_at(3, bump("e", 1), "slow").await }
    });
    while cluster.at(2, ask("slow", false)).await.unwrap().state != "running" {
        tokio::task::yield_now().await;
    }
    syncs.open();
    assert_eq!(call.await.unwrap().unwrap().count, 2);
    // A fence that is set through one node applies to all nodes.
    let response = cluster.at(2, ask("late", true)).await.unwrap();
    assert_eq!((response.state.as_str(), response.definite), ("not_seen", true));
    for node in 1..=3 {
        let error = cluster.once_at(node, bump("e", 1), "late").await.unwrap_err();
        assert!(error.is(&reasons::ID_GIVEN_UP) && error.outcome == Outcome::NotRun, "{error:?}");
    }
    assert_eq!(cluster.count(2, "e").await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forwarded_read_whose_attempt_times_out_is_retried() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("e", 7)).await.unwrap();
    cluster.blind(2);
    // The request arrives late, after the deadline of this attempt has passed.
    cluster.next(1, [Fate::Late]);
    assert_eq!(cluster.count(2, "e").await, 7);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn worker_numbers_are_leased_by_the_meta_leader() {
    let cluster = Cluster::start().await;
    let lease = |node: u64, life: u64| {
        let router = cluster.routers[&node].clone();
        async move {
            router.parts.leases.acquire(Incarnation(life), Instant::now() + Duration::from_secs(20)).await.unwrap()
        }
    };
    let (first, second, third) = (lease(1, 1).await, lease(2, 1).await, lease(3, 1).await);
    assert!(first != second && second != third && first != third, "{first} {second} {third}");
    assert_eq!(lease(2, 1).await, second, "renewed");
    assert!(![first, second, third].contains(&lease(2, 2).await), "a restarted node must get a new number");
    // If the response is lost, the request is retried and gets the same number.
    cluster.next(1, [Fate::AnswerLost]);
    assert_eq!(lease(3, 1).await, third);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lease_request_clears_the_hint_of_a_leader_that_does_not_respond() {
    let cluster = Cluster::start().await;
    let leases = &cluster.routers[&1].parts.leases;
    cluster.lead(0);
    leases.cluster.set_leader_hint(GroupId::META, NodeId(3));
    cluster.next(3, [Fate::NotSent; 100]);
    leases.acquire(Incarnation(1), Instant::now() + Duration::from_millis(50)).await.unwrap_err();
    assert_eq!(leases.cluster.leader_of(GroupId::META), None);
}

/// A former leader may receive an outdated leader hint that points to itself.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hint_that_names_this_node_is_ignored() {
    let cluster = Cluster::start().await;
    cluster.lead(3);
    // The first node gets its answer from the third, and remembers that as a hint.
    assert_eq!(cluster.at(1, bump("e", 1)).await.unwrap().count, 1);
    cluster.lead(2);
    (1..=3).filter(|node| *node != 2).for_each(|node| cluster.blind(node));
    cluster.sent();
    let call = |by| {
        let deadline = Instant::now() + Duration::from_secs(2);
        Call { deadline, ..TestNode::call_of("alice", &bump("e", by), RequestId::None) }
    };
    assert_eq!(cluster.send::<BumpRequest>(3, call(1)).await.unwrap().count, 2);
    assert_eq!(cluster.sent(), [(3, 1), (3, 2)]);
    assert_eq!(cluster.send::<BumpRequest>(3, call(1)).await.unwrap().count, 3);
    assert_eq!(cluster.sent(), [(3, 2)], "the node must remember the leader that answered");
}

/// If these sends were charged to the retry budget, which refills at twenty a second, only 200 of the 600 calls would
/// be sent before their deadline.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_that_waited_for_an_election_reach_the_new_leader_despite_an_empty_budget() {
    let cluster = std::sync::Arc::new(Cluster::start().await);
    cluster.lead(0);
    let call = |_| {
        let (cluster, deadline) = (cluster.clone(), Instant::now() + Duration::from_secs(10));
        let call = Call { deadline, ..TestNode::call_of("alice", &bump("e", 1), RequestId::None) };
        tokio::spawn(async move { cluster.send::<BumpRequest>(2, call).await })
    };
    let calls: Vec<_> = (0..600).map(call).collect();
    // Wait for the first attempt of every call, plus the 100 retries that the budget starts with.
    cluster.sent_at_least(600 + 100).await;
    cluster.lead(3);
    for call in calls {
        call.await.unwrap().unwrap();
    }
    assert_eq!(cluster.count(1, "e").await, 600);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_waits_for_its_first_snapshot_serves_no_reads() {
    let cluster = Cluster::with_newcomer(3).await;
    cluster.at(1, bump("e", 1)).await.unwrap();
    assert_eq!(cluster.count(3, "e").await, 1);
    assert_eq!(cluster.sent(), [(3, 1)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_on_which_a_read_timed_out_is_skipped_until_it_applies_more_entries() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("e", 1)).await.unwrap();
    cluster.state.lock().unwrap().behind.insert(NodeId(3), vec![]);
    for _ in 0..3 {
        assert_eq!((cluster.count(3, "e").await, cluster.sent()), (1, vec![(3, 1)]));
    }
    let waited = cluster.state.lock().unwrap().behind.remove(&NodeId(3)).unwrap();
    assert_eq!(waited.len(), 1);
    cluster.at(1, bump("e", 1)).await.unwrap();
    assert_eq!((cluster.count(3, "e").await, cluster.sent()), (2, vec![]));
}
