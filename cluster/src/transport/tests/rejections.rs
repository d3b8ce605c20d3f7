//! Tests that the handshake rejects the wrong peers with the right reason.

use super::*;
use crate::transport::one_shot::ask_over;
use crate::transport::{CallError, OTHER_FORMAT, Rejection};
use wire::Format;

async fn other(testbed: &TestCluster, me: Me) -> Node {
    Node::start(testbed, me, Limits::default()).await
}

fn joiner() -> Me {
    Me::asking(None, me(1, 1).formats)
}

fn word_at(node: &Node, address: &str) -> Option<&'static str> {
    node.network
        .rejections()
        .into_iter()
        .find(|refused| refused.address == address)
        .map(|refused| refused.rejection.label())
}

fn why(answer: Result<Bytes, CallError>) -> String {
    match answer {
        Err(CallError::NotSent(why)) => why,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_node_of_another_cluster_is_rejected_and_both_sides_record_why() {
    let testbed = TestCluster::default();
    let one = other(&testbed, me(1, 1)).await;
    let theirs = ClusterId([9; 16]);
    let two = other(&testbed, Me { cluster: Some(theirs), ..me(2, 1) }).await;
    let told = why(one.call(two.id, ECHO, "").await);
    assert!(told.contains("refused there") && told.contains(&theirs.to_string()), "{told}");
    let counted = |node: &Node| node.network.counters().refused.contains_key("other_cluster");
    until("both nodes count the rejection", || counted(&one) && counted(&two)).await;
    assert_eq!(word_at(&one, &testbed.address(2)), Some("other_cluster"));
    let refused = two.network.rejections();
    let ours = Rejection::OtherCluster { theirs: cluster(), ours: theirs };
    assert_eq!((refused[0].address.as_str(), &refused[0].rejection), ("127.0.0.1", &ours));
}

#[tokio::test]
async fn an_address_of_this_node_or_the_wrong_node_is_rejected() {
    let (testbed, one, two) = pair().await;
    testbed.set(3, testbed.address(1));
    testbed.set(4, testbed.address(2));
    let told = why(one.network.call(NodeId(3), ECHO, Bytes::new(), soon()).await);
    assert!(told.contains("this address leads back here") && !told.contains("copied"), "{told}");
    let told = why(one.network.call(NodeId(4), ECHO, Bytes::new(), soon()).await);
    assert!(told.contains("it is n2, not n4"), "{told}");
    until("told", || word_at(&two, "127.0.0.1") == Some("other_node")).await;
    assert_eq!(one.call(two.id, ECHO, "fine").await.unwrap(), "fine", "calls to n2 must still work");
}

#[tokio::test]
async fn an_older_incarnation_and_a_duplicate_node_are_rejected() {
    let testbed = TestCluster::default();
    let one = other(&testbed, me(1, 1)).await;
    let now = other(&testbed, me(2, 5)).await;
    assert_eq!(one.call(now.id, ECHO, "5").await.unwrap(), "5");
    let older = other(&testbed, me(2, 4)).await;
    let told = why(older.call(one.id, ECHO, "").await);
    assert!(told.contains("n2 reports") && told.contains("was already seen: was its data directory copied"), "{told}");
    let twin = other(&testbed, me(2, 5)).await;
    let told = why(twin.call(one.id, ECHO, "").await);
    assert!(told.contains("two processes identify as n2"), "{told}");
    assert_eq!(now.call(one.id, ECHO, "still").await.unwrap(), "still", "the first process stays connected");
}

#[tokio::test]
async fn a_joining_node_may_make_only_one_shot_calls() {
    let testbed = TestCluster::default();
    let mut one = other(&testbed, me(1, 1)).await;
    let nobody = joiner();
    let address = testbed.address(1);
    let ask = |me, kind, body: &'static str| {
        let address = address.clone();
        async move { ask_over(&plain(), &address, me, kind, body.into(), soon()).await }
    };
    assert_eq!(ask(nobody, ECHO, "may I?").await.unwrap(), "may I?");
    assert_eq!(one.event().await, Event::Called(NodeId(0), ECHO));
    assert_eq!(ask(nobody, REFUSE, "").await, Err(CallError::Refused(NO.because("never").at("test.call"))));
    assert_eq!(ask(me(2, 1), ECHO, "a member").await.unwrap(), "a member");
    let told = why(ask(Me { cluster: Some(ClusterId([1; 16])), ..me(2, 1) }, ECHO, "").await);
    assert!(told.contains("it belongs to cluster"), "{told}");
    assert!(why(ask(me(1, 1), ECHO, "").await).contains("another process with this node's id n1"));

    let joining = other(&testbed, nobody).await;
    assert!(why(joining.call(one.id, ECHO, "").await).contains("may only ask to join"));
    let told = why(ask_over(&plain(), &testbed.address(0), me(1, 1), ECHO, Bytes::new(), soon()).await);
    assert!(told.contains("it is joining one itself"), "{told}");
}

#[tokio::test]
async fn nodes_without_a_cluster_accept_only_one_shot_calls() {
    let testbed = TestCluster::default();
    let one = other(&testbed, joiner()).await;
    let address = testbed.address(0);
    let asked = ask_over(&plain(), &address, joiner(), ECHO, "how do you wait?".into(), soon()).await;
    assert_eq!(asked.unwrap(), "how do you wait?");
    let member = other(&testbed, me(2, 1)).await;
    let told = why(member.call(one.id, ECHO, "").await);
    assert!(told.contains("it is joining one itself"), "{told}");
}

#[tokio::test]
async fn concurrent_one_shot_calls_are_limited() {
    let testbed = TestCluster::default();
    let mut one = Node::start(&testbed, me(1, 1), Limits { asking: 1, ..Limits::default() }).await;
    let address = testbed.address(1);
    let (dial, asks) = (plain(), address.clone());
    let held = tokio::spawn(async move { ask_over(&dial, &asks, joiner(), GATE, "held".into(), soon()).await });
    assert_eq!(one.event().await, Event::Called(NodeId(0), GATE));
    let told = why(ask_over(&plain(), &address, joiner(), ECHO, Bytes::new(), soon()).await);
    assert!(told.contains("too many requests at once"), "{told}");
    one.told.gate.add_permits(1);
    assert_eq!(held.await.unwrap().unwrap(), "held");
}

fn knowing(formats: &str, node: u64) -> Me {
    Me { formats: formats.parse().unwrap(), ..me(node, 1) }
}

#[tokio::test]
async fn nodes_that_share_a_format_connect_and_others_are_rejected_with_upgrade_advice() {
    let testbed = TestCluster::default();
    let one = other(&testbed, knowing("10-11", 1)).await;
    for (formats, node) in [("9-10", 2), ("11-12", 3)] {
        let neighbour = other(&testbed, knowing(formats, node)).await;
        assert_eq!(one.call(neighbour.id, ECHO, "there").await.unwrap(), "there", "{formats}");
        assert_eq!(neighbour.call(one.id, ECHO, "back").await.unwrap(), "back", "{formats}");
    }
    for (formats, node, helps) in [("8-9", 4, "Start that node"), ("12-13", 5, "Start this node")] {
        let far = other(&testbed, knowing(formats, node)).await;
        let told = why(one.call(far.id, ECHO, "").await);
        // The rejecting side writes the message from its own point of view, so the two directions read differently.
        assert!(told.contains("refused there") && told.contains("knows formats 10 to 11"), "{told}");
        let told = why(far.call(one.id, ECHO, "").await);
        assert!(told.contains("refused there") && told.contains(helps) && told.contains(OTHER_FORMAT), "{told}");
        let counted = |node: &Node| node.network.counters().refused.contains_key("version");
        until("both nodes count the rejection", || counted(&one) && counted(&far)).await;
        let (dial, address, joiner) = (plain(), testbed.address(1), Me { cluster: None, ..knowing(formats, 0) });
        let asked = ask_over(&dial, &address, joiner, ECHO, Bytes::new(), soon()).await;
        assert!(why(asked).contains(OTHER_FORMAT));
    }
}

#[tokio::test]
async fn nodes_from_before_and_after_format_8_never_connect() {
    let testbed = TestCluster::default();
    let (new, old) = (other(&testbed, knowing("2-8", 1)).await, other(&testbed, knowing("2-7", 2)).await);
    for (from, to) in [(&new, &old), (&old, &new)] {
        let told = why(from.call(to.id, ECHO, "").await);
        assert!(told.contains(OTHER_FORMAT) && told.contains("Stop all nodes"), "{told}");
    }
}

#[tokio::test]
async fn a_peer_that_lacks_the_active_format_is_rejected() {
    let testbed = TestCluster::default();
    let one = other(&testbed, knowing("10-11", 1)).await;
    one.network.set_active_format(Format(11));
    one.network.set_active_format(Format(10));
    let behind = other(&testbed, knowing("9-10", 2)).await;
    let told = why(behind.call(one.id, ECHO, "").await);
    assert!(told.contains("this node format 11") && told.contains("a program that knows format 11"), "{told}");
    let ahead = other(&testbed, knowing("11-12", 3)).await;
    assert_eq!(ahead.call(one.id, ECHO, "still").await.unwrap(), "still");
}

#[tokio::test]
async fn a_peer_with_another_frame_layout_gets_a_version_error() {
    let testbed = TestCluster::default();
    let one = other(&testbed, me(1, 1)).await;
    let mut tcp = tokio::net::TcpStream::connect(testbed.address(1)).await.unwrap();
    // This is the hello of a binary from before formats were introduced.
    let told = bad_peers::say(&mut tcp, &[6, 0, 0, 0, 1, 1, 2, 3, 4, 5]).await;
    assert!(told.contains("it knows format 1,") && told.contains("Stop all nodes"), "{told}");
    assert_eq!(one.network.counters().refused["version"], 1);
}
