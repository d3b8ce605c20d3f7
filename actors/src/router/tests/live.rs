//! Tests of live queries and of publish-subscribe.

use super::cluster::{Cluster, Fate};
use super::fixture::{TestNode, bump};
use crate::protocol::Topic;
use crate::router::Router;
use crate::router::live_query::TrustedReplicas;
use crate::test_service::{self, CountRequest, Counted};
use bytes::Bytes;
use sdk::runtime::Subscription;
use std::time::{Duration, Instant};
use wire::ids::GroupId;
use wire::rpc::RequestId;

const LONG: Duration = Duration::from_secs(15);

async fn follow(router: &Router, entity: &str, seen: i64, time: Duration, trusted: &TrustedReplicas) -> i64 {
    let call = TestNode::call_of("alice", &CountRequest { entity: entity.into() }, RequestId::None);
    let seen = wire::endpoint::encode(&Counted { count: seen }).unwrap();
    let service = router.parts.services.get("kit").unwrap();
    let reply = router.parts.entities.follow(service, call, seen.into(), time, trusted.clone()).await.unwrap();
    wire::endpoint::decode::<Counted>(&reply).unwrap().count
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_live_query_returns_a_newer_reply_after_each_change() {
    let cluster = Cluster::start().await;
    for node in 1..=3 {
        let entity = format!("e{node}");
        let (router, trusted) = (&cluster.routers[&node], TrustedReplicas::default());
        let follows = async {
            let mut seen = 0;
            while seen < 200 {
                let next = follow(router, &entity, seen, LONG, &trusted).await;
                assert!(next > seen, "node {node}: the count {next} is not above the previous count {seen}");
                seen = next;
            }
        };
        let bumps = async {
            for _ in 0..200 {
                cluster.at(1, bump(&entity, 1)).await.unwrap();
            }
        };
        let began = Instant::now();
        tokio::join!(follows, bumps);
        assert!(began.elapsed() < LONG, "the live query missed a change and waited for its timeout");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unchanged_reply_is_returned_at_the_timeout() {
    let cluster = Cluster::start().await;
    cluster.at(1, bump("e", 3)).await.unwrap();
    let trusted = TrustedReplicas::default();
    assert_eq!(follow(&cluster.routers[&2], "e", 0, LONG, &trusted).await, 3);
    let waits = follow(&cluster.routers[&2], "e", 3, Duration::from_millis(200), &trusted);
    let (same, _) = tokio::join!(waits, cluster.at(1, bump("other", 1)));
    assert_eq!(same, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_replica_forwards_a_live_query_to_a_node_with_a_replica() {
    let cluster = Cluster::of(|node, group| node != 3 || group == GroupId::META, |_| test_service::service()).await;
    let trusted = TrustedReplicas::default();
    let (seen, _) = tokio::join!(follow(&cluster.routers[&3], "e", 0, LONG, &trusted), async {
        cluster.sent_at_least(1).await;
        cluster.at(1, bump("e", 1)).await.unwrap()
    });
    assert_eq!(seen, 1);
}

fn topic(topic: &str) -> Topic {
    Topic { account: "alice".into(), bus: "test".into(), topic: topic.into() }
}

async fn publish(cluster: &Cluster, node: u64, to: &str, n: u32) {
    cluster.routers[&node].parts.pubsub.publish(topic(to), n.to_be_bytes().to_vec().into()).await.unwrap();
}

async fn next(subscription: &mut Box<dyn Subscription>) -> u32 {
    let message: Bytes = tokio::time::timeout(LONG, subscription.next()).await.expect("a message is missing").unwrap();
    u32::from_be_bytes(message[..].try_into().unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subscriber_gets_all_later_publications_in_order() {
    let cluster = Cluster::start().await;
    for round in 0..20 {
        // Node 2 has no subscriber yet, so after these publications nodes 1 and 3 stop sending the topic to it.
        publish(&cluster, 1, "t", 0).await;
        publish(&cluster, 3, "t", 0).await;
        let mut subscription = cluster.routers[&2].parts.pubsub.subscribe(topic("t")).await.unwrap();
        for n in 1..20 {
            publish(&cluster, [1, 2, 3][n as usize % 3], "t", n).await;
        }
        for n in 1..20 {
            assert_eq!(next(&mut subscription).await, n, "round {round}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_publication_is_sent_only_to_nodes_with_subscribers() {
    let cluster = Cluster::start().await;
    let mut subscription = cluster.routers[&2].parts.pubsub.subscribe(topic("t")).await.unwrap();
    publish(&cluster, 1, "t", 1).await;
    cluster.sent();
    for n in 2..10 {
        publish(&cluster, 1, "t", n).await;
    }
    assert!(cluster.sent().iter().filter(|way| **way == (1, 3)).count() <= 1, "node 3 must be muted");
    publish(&cluster, 1, "other", 0).await;
    for n in 1..10 {
        assert_eq!(next(&mut subscription).await, n);
    }
    drop(subscription);
    assert!(!cluster.routers[&2].parts.pubsub.has_subscribers());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unreachable_node_delays_the_others_only_briefly() {
    let cluster = Cluster::start().await;
    let mut subscription = cluster.routers[&2].parts.pubsub.subscribe(topic("t")).await.unwrap();
    cluster.next(3, vec![Fate::Swallowed; 1000]);
    let began = Instant::now();
    for n in 0..100 {
        publish(&cluster, 1, "t", n).await;
        assert_eq!(next(&mut subscription).await, n);
    }
    assert!(began.elapsed() < Duration::from_secs(10), "{:?}", began.elapsed());
}
