//! Tests of when a peer is reported as down (P37).

use super::connections::meet;
use super::*;

fn reported(node: &Node) -> Vec<NodeId> {
    node.told.down.lock().unwrap().clone()
}

#[tokio::test]
async fn a_killed_peer_is_reported() {
    let (_testbed, one, two) = pair().await;
    meet(&one, &two).await;
    assert_eq!(reported(&one), []);
    two.kill().await;
    until("reported", || reported(&one).contains(&NodeId(2))).await;
}

#[tokio::test]
async fn a_peer_that_refuses_connections_is_not_reported_while_its_outgoing_connection_is_open() {
    let (_testbed, mut one, mut two) = pair().await;
    meet(&one, &two).await;
    two.network.raft(one.id, "open".into());
    assert_eq!(one.event().await, Event::Raft(two.id, "open".into()));
    two.server.shutdown().await;
    until("refused", || one.network.counters().failed >= 3).await;
    assert_eq!(reported(&one), []);
    two.network.stop();
    until("reported", || reported(&one).contains(&two.id)).await;
}

#[tokio::test]
async fn a_peer_that_accepts_connections_and_closes_them_is_not_reported() {
    let testbed = TestCluster::default();
    let one = Node::start(&testbed, me(1, 1), Limits::default()).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    testbed.set(2, listener.local_addr().unwrap());
    one.network.set_peers(vec![NodeId(1), NodeId(2)]);
    // Two connections end after their handshakes, and three before.
    for n in 0..5 {
        let (tcp, _) = listener.accept().await.unwrap();
        if n < 2 {
            bad_peers::greet(tcp, me(2, 1)).await;
        }
    }
    until("failed", || one.network.counters().failed >= 3).await;
    assert_eq!(reported(&one), []);
}
