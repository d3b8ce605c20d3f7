//! Tests of the Raft connections: ordering, queue limits, and reconnecting after a restart or a silence.

use super::*;

fn raft(from: u64, frame: impl Into<Bytes>) -> Event {
    Event::Raft(NodeId(from), frame.into())
}

/// Connects the two nodes in both directions.
pub async fn meet(one: &Node, two: &Node) {
    one.network.set_peers(vec![one.id, two.id]);
    two.network.set_peers(vec![one.id, two.id]);
    connected(one, two).await;
    connected(two, one).await;
}

async fn connected(one: &Node, two: &Node) {
    until("lane 1", || one.network.heard(two.id).is_some() && last_error(one, two).is_none()).await;
}

fn last_error(one: &Node, two: &Node) -> Option<String> {
    one.network.states().into_iter().find(|state| state.node == two.id).and_then(|state| state.last_error)
}

#[tokio::test]
async fn frames_arrive_in_order_both_ways() {
    let (_town, mut one, mut two) = pair().await;
    meet(&one, &two).await;
    for n in 0..100_u8 {
        one.network.raft(two.id, vec![n].into());
        two.network.raft(one.id, vec![n, n].into());
    }
    for n in 0..100_u8 {
        assert_eq!(two.event().await, raft(1, vec![n]));
        assert_eq!(one.event().await, raft(2, vec![n, n]));
    }
}

/// Sends more than the sockets can buffer while the receiver is stalled, so that frames are written directly, written
/// in part and queued.
#[tokio::test]
async fn frames_stay_in_order_when_the_connection_fills_up() {
    let testbed = TestCluster::default();
    let roomy = || Limits { raft_queue_bytes: 64 << 20, silence: 40 * STALL, ..Limits::default() };
    let one = Node::start(&testbed, me(1, 1), roomy()).await;
    let mut two = Node::start(&testbed, me(2, 1), roomy()).await;
    meet(&one, &two).await;
    let frame = |n: u16| n.to_be_bytes().repeat(if n % 1000 == 999 { 20_000 } else { 4_000 });
    one.network.raft(two.id, "stall".into());
    (0..3000).for_each(|n| one.network.raft(two.id, frame(n).into()));
    assert_eq!(two.event().await, raft(1, "stall"));
    for n in 0..3000 {
        assert!(two.event().await == raft(1, frame(n)), "frame {n}");
    }
}

#[tokio::test]
async fn the_first_frame_to_a_node_opens_the_connection() {
    let (_town, one, mut two) = pair().await;
    one.network.raft(two.id, "hello".into());
    assert_eq!(two.event().await, raft(1, "hello"));
    assert!(one.network.heard(two.id).is_some());
}

#[tokio::test]
async fn the_send_queue_is_bounded_and_drops_the_newest_frames() {
    let testbed = TestCluster::default();
    let one = Node::start(&testbed, me(1, 1), Limits { raft_queue_bytes: 1000, ..Limits::default() }).await;
    // This peer accepts the connection but never answers, so the dial stays pending and frames queue up.
    let mute = TcpListener::bind("127.0.0.1:0").await.unwrap();
    testbed.set(2, mute.local_addr().unwrap());
    (0..15).for_each(|_| one.network.raft(NodeId(2), vec![0; 100].into()));
    let counters = one.network.counters();
    assert_eq!((counters.raft_dropped_full, counters.raft_dropped_unreachable), (5, 0));
    one.network.raft(NodeId(2), vec![0; crate::transport::BODY_BYTES_MAX + 1].into());
    one.network.raft(NodeId(9), "to nobody".into());
    let counters = one.network.counters();
    assert_eq!((counters.raft_dropped_too_long, counters.raft_dropped_unreachable), (1, 1));
    // Once nothing listens, the dial fails and the queued frames are dropped.
    drop(mute);
    until("dropped", || one.network.counters().raft_dropped_unreachable >= 11).await;
}

#[tokio::test]
async fn a_frame_of_the_maximum_size_is_delivered() {
    let (_town, one, mut two) = pair().await;
    meet(&one, &two).await;
    let frame = Bytes::from(vec![5; crate::transport::BODY_BYTES_MAX]);
    one.network.raft(two.id, frame.clone());
    one.network.raft(two.id, "and on".into());
    assert_eq!(two.event().await, Event::Raft(NodeId(1), frame));
    until("room", || {
        one.network.raft(two.id, "now".into());
        one.network.counters().raft_sent >= 2
    })
    .await;
}

#[tokio::test]
async fn a_restarted_peer_is_reconnected() {
    let (testbed, one, two) = pair().await;
    meet(&one, &two).await;
    assert_eq!(one.call(two.id, ECHO, "before").await.unwrap(), "before");
    two.kill().await;
    until("noticed", || one.network.states()[0].last_error.is_some()).await;
    let mut two = Node::start(&testbed, me(2, 2), Limits::default()).await;
    connected(&one, &two).await;
    assert_eq!(one.call(two.id, ECHO, "after").await.unwrap(), "after");
    let seen = until("a frame", || {
        one.network.raft(NodeId(2), "again".into());
        one.network.counters().raft_sent > 0
    });
    seen.await;
    assert_eq!(two.event().await, Event::Called(NodeId(1), ECHO));
    assert_eq!(two.event().await, raft(1, "again"));
}

#[tokio::test]
async fn a_newer_incarnation_cancels_the_calls_of_the_older_one() {
    let (testbed, mut one, two) = pair().await;
    let mut call = Box::pin(two.call(one.id, HANG, ""));
    assert!(futures::poll!(call.as_mut()).is_pending());
    assert_eq!(one.event().await, Event::Called(NodeId(2), HANG));
    // The older incarnation hangs with its connections open, and the newer one connects.
    let newer = Node::start(&testbed, me(2, 2), Limits::default()).await;
    assert_eq!(newer.call(one.id, ECHO, "here").await.unwrap(), "here");
    // In either order, the older incarnation's call is cancelled.
    let events = [one.event().await, one.event().await];
    assert!(events.contains(&Event::Dropped) && events.contains(&Event::Called(NodeId(2), ECHO)), "{events:?}");
    assert!(matches!(call.await, Err(crate::transport::CallError::Lost(_))));
}

#[tokio::test]
async fn a_removed_peer_is_disconnected() {
    let (_town, one, two) = pair().await;
    meet(&one, &two).await;
    let mut call = Box::pin(one.call(two.id, HANG, ""));
    assert!(futures::poll!(call.as_mut()).is_pending());
    one.network.set_peers(vec![one.id]);
    assert!(call.await.is_err());
    assert!(one.network.heard(two.id).is_none() || one.network.states().len() <= 1);
}

#[tokio::test]
async fn a_silent_peer_is_redialled_and_its_calls_fail() {
    let testbed = TestCluster::default();
    let brief =
        Limits { silence: Duration::from_millis(400), keep_alive: Duration::from_millis(50), ..Limits::default() };
    let one = Node::start(&testbed, me(1, 1), brief).await;
    // The peer completes the handshake on every connection, and then stays silent.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    testbed.set(2, listener.local_addr().unwrap());
    let half_open = tokio::spawn(async move {
        let mut open = vec![];
        while let Ok((tcp, _)) = listener.accept().await {
            open.push(bad_peers::greet(tcp, me(2, 1)).await);
        }
    });
    one.network.set_peers(vec![NodeId(1), NodeId(2)]);
    let answer = one.network.call(NodeId(2), ECHO, Bytes::new(), soon()).await;
    assert_eq!(answer, Err(crate::transport::CallError::Lost("the peer stopped responding".into())));
    until("dialled anew", || one.network.counters().opened >= 2).await;
    assert!(one.network.counters().silent >= 1);
    half_open.abort();
}

#[tokio::test]
async fn a_stalled_node_does_not_consider_its_peers_silent() {
    let testbed = TestCluster::default();
    let one = Node::start(&testbed, me(1, 1), Limits { keep_alive: STALL / 50, ..Limits::default() }).await;
    let brief = Limits { keep_alive: STALL / 10, silence: STALL / 2, ..Limits::default() };
    let mut two = Node::start(&testbed, me(2, 1), brief).await;
    meet(&one, &two).await;
    one.network.raft(two.id, "stall".into());
    assert_eq!(two.event().await, raft(1, "stall"));
    one.network.raft(two.id, "on".into());
    assert_eq!(two.event().await, raft(1, "on"));
    assert_eq!((two.network.counters().silent, two.network.counters().opened), (0, 1));
}

#[tokio::test]
async fn replacing_the_secrets_reconnects_without_losing_a_call() {
    let (testbed, one, mut two) = pair().await;
    meet(&one, &two).await;
    let mut held = Box::pin(one.call(two.id, GATE, "held"));
    assert!(futures::poll!(held.as_mut()).is_pending());
    assert_eq!(two.event().await, Event::Called(NodeId(1), GATE));
    testbed.1.send_modify(|changes| *changes += 1);
    let mut next = Box::pin(one.call(two.id, ECHO, "next"));
    assert!(futures::poll!(next.as_mut()).is_pending());
    until("Raft reconnects", || one.network.counters().opened == 2 && two.network.counters().opened == 2).await;
    two.told.gate.add_permits(1);
    assert_eq!(held.await.unwrap(), "held");
    assert_eq!(next.await.unwrap(), "next");
}

#[tokio::test]
async fn a_stopped_network_sends_nothing() {
    let (_town, one, two) = pair().await;
    meet(&one, &two).await;
    two.network.stop();
    assert!(matches!(two.call(one.id, ECHO, "").await, Err(crate::transport::CallError::NotSent(_))));
    two.network.raft(one.id, "late".into());
    assert_eq!(two.network.counters().raft_dropped_unreachable, 1);
    until("noticed", || last_error(&one, &two).is_some()).await;
}
