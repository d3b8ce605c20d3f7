//! Tests that parked messages can be listed, resent and dropped through any node (P7, P8).

use super::cluster::{Cluster, Fate};
use super::fixture::{TestNode, bump};
use crate::system::parked::{DropParkedRequest, ParkedMessage, ParkedRequest, ParkedResponse, RetryParkedRequest};
use crate::test_service::PassRequest;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::rpc::RequestId;

async fn pass(cluster: &Cluster, account: &str, to: &str, by: i64) {
    let request = PassRequest { entity: format!("from-{by}"), to: to.into(), by };
    cluster.send::<PassRequest>(1, TestNode::call_of(account, &request, RequestId::None)).await.unwrap();
}

async fn listed(cluster: &Cluster, node: u64, requested: ParkedRequest) -> ParkedResponse {
    cluster.at(node, requested).await.unwrap()
}

/// Waits until `count` messages are parked, and returns them.
async fn parked(cluster: &Cluster, count: usize) -> Vec<ParkedMessage> {
    let give_up = Instant::now() + Duration::from_secs(20);
    loop {
        let all = listed(cluster, 3, ParkedRequest::default()).await;
        if all.messages.len() == count {
            assert_eq!(all.cursor, "");
            return all.messages;
        }
        assert!(Instant::now() < give_up, "timed out waiting for {count} parked messages: {:?}", all.messages);
        tokio::task::yield_now().await;
    }
}

fn ids(of: &[ParkedMessage]) -> Vec<String> {
    of.iter().map(|message| message.id.clone()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parked_messages_can_be_listed_page_by_page_from_any_node() {
    let cluster = Cluster::start().await;
    for (account, to, by) in [("alice", "full", 1), ("bob", "shut", 2), ("alice", "full", 3), ("bob", "full", 4)] {
        pass(&cluster, account, to, by).await;
    }
    let all = parked(&cluster, 4).await;
    let by = |message: &ParkedMessage| message.request.0["by"].as_str().map(str::to_string);
    assert_eq!(all.iter().map(|m| m.account.as_str()).collect::<Vec<_>>(), ["alice", "alice", "bob", "bob"]);
    assert_eq!(all[..2].iter().filter_map(by).collect::<Vec<_>>(), ["1", "3"], "the oldest must be first");
    let bobs = all.iter().find(|message| message.entity == "shut").unwrap();
    assert_eq!((bobs.from.as_str(), bobs.to.as_str(), bobs.undo), ("kit", "kit.Take", false));
    assert_eq!((&bobs.why.0["reason"], &bobs.why.0["detail"]), (&"denied".into(), &"shut".into()));
    assert!(bobs.at >= bobs.sent && bobs.sent.0 > 0);

    cluster.lead_some(2, |group| group.0 % 2 == 0);
    for node in 1..=3 {
        let (mut seen, mut cursor) = (vec![], String::new());
        loop {
            let page = listed(&cluster, node, ParkedRequest { limit: 1, cursor, ..Default::default() }).await;
            assert!(page.messages.len() <= 1);
            seen.extend(page.messages);
            cursor = page.cursor;
            if cursor.is_empty() {
                break;
            }
        }
        assert_eq!(seen, all, "node {node}");
    }
    let of = |account: &str| ParkedRequest { account: account.into(), ..Default::default() };
    assert_eq!(listed(&cluster, 2, of("alice")).await.messages, all[..2]);
    assert_eq!(listed(&cluster, 2, of("bob")).await.messages, all[2..]);
    assert_eq!(listed(&cluster, 2, of("carol")).await.messages, []);
    let service = |service: &str| ParkedRequest { service: service.into(), ..Default::default() };
    assert_eq!(listed(&cluster, 2, service("kit")).await.messages, all);
    assert!(cluster.at(1, service("kat")).await.unwrap_err().is(&reasons::NO_SUCH_SERVICE));
    let foreign = ParkedRequest { cursor: "kit.1".into(), ..Default::default() };
    assert!(cluster.at(1, foreign).await.unwrap_err().is(&reasons::BAD_BODY));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p7_a_parked_message_is_resent_once_even_if_responses_are_lost() {
    let cluster = Cluster::start().await;
    cluster.lead_some(2, |group| group.0 % 2 == 0);
    for by in [1, 2, 4, 8] {
        pass(&cluster, "alice", "shut", by).await;
    }
    let all = ids(&parked(&cluster, 4).await);
    // A message that is rejected again is parked again, under a new id.
    let response = cluster.at(3, RetryParkedRequest { ids: all[..1].to_vec() }).await.unwrap();
    assert_eq!((response.done, response.gone), (all[..1].to_vec(), vec![]));
    let left = parked(&cluster, 4).await;
    assert!(!ids(&left).contains(&all[0]));
    let dropped = left.iter().find(|message| message.request.0["by"] == "8").unwrap().id.clone();
    let response = cluster.at(3, DropParkedRequest { ids: vec![dropped.clone(), dropped.clone()] }).await.unwrap();
    assert_eq!((response.done, response.gone.len()), (vec![dropped.clone()], 0));

    cluster.at(1, bump("shut", 100)).await.unwrap();
    for node in 1..=2 {
        cluster.next(node, [Fate::AnswerLost, Fate::NotSent, Fate::AnswerLost]);
    }
    let response = cluster.at(3, RetryParkedRequest { ids: ids(&left) }).await.unwrap();
    assert_eq!(response.done.len() + response.gone.len(), 4);
    assert!(response.gone.contains(&dropped));
    let response = cluster.at(2, RetryParkedRequest { ids: ids(&left) }).await.unwrap();
    assert_eq!((response.done.len(), response.gone.len()), (0, 4));
    let give_up = Instant::now() + Duration::from_secs(20);
    while cluster.count(1, "shut").await < 107 {
        assert!(Instant::now() < give_up, "the resent messages never arrived");
    }
    assert!(parked(&cluster, 0).await.is_empty());
    assert_eq!(cluster.count(1, "shut").await, 107);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_with_an_invalid_id_is_rejected_and_changes_nothing() {
    let cluster = Cluster::start().await;
    pass(&cluster, "alice", "full", 1).await;
    let id = ids(&parked(&cluster, 1).await).remove(0);
    for (wrong, reason) in [
        ("kit", reasons::BAD_BODY),
        ("kit.99.alice.1.kit.1.1", reasons::BAD_BODY),
        ("kat.1.alice.1.kit.1.1", reasons::NO_SUCH_SERVICE),
    ] {
        let refused = cluster.at(1, DropParkedRequest { ids: vec![id.clone(), wrong.into()] }).await.unwrap_err();
        assert!(refused.is(&reason), "{wrong}: {refused}");
    }
    assert_eq!(parked(&cluster, 1).await[0].id, id);
}
