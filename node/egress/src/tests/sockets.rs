//! Tests the sockets that services use.

use super::options::Node;
use super::*;
use service_support_network::{Sockets, Target};
use tokio::net::UdpSocket;

fn target(host: &str, port: u16, chosen_by: ChosenBy) -> Target {
    Target { host: Host::Name(host.into()), port, chosen_by, account: "ann".into() }
}

#[tokio::test]
async fn tcp_and_udp_carry_bytes_and_failures_have_their_own_reasons() {
    let (client, server) = (Node::new(Reach::Private).client, Server::start(|_| ("pong".into(), Behind::Closes)).await);
    let tcp = target("one.test", server.port(), ChosenBy::Caller);
    let (mut connection, mut received) = (client.connect(&tcp).await.unwrap(), vec![]);
    connection.write(b"ping\r\n\r\n").await.unwrap();
    while connection.read(&mut received).await.unwrap() {}
    assert_eq!(received, b"pong");

    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let udp = target("one.test", socket.local_addr().unwrap().port(), ChosenBy::Caller);
    let answer = async { socket.send_to(b"pong", socket.recv_from(&mut [0; 8]).await.unwrap().1).await };
    assert_eq!(tokio::join!(client.exchange(&udp, b"ping"), answer).0.unwrap(), b"pong");

    // A socket that is bound and does not listen refuses connections.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    for (host, reason) in [("one.test", "connection_refused"), ("nobody.test", "unknown_host")] {
        let target = target(host, closed.local_addr().unwrap().port(), ChosenBy::Caller);
        assert_eq!(client.connect(&target).await.err().unwrap().reason, reason);
    }
}

#[tokio::test]
async fn every_protocol_obeys_the_address_guard_and_the_outbound_switches() {
    let server = Server::start(|_| (ok(""), Behind::Closes)).await;
    let (paused, mut confined) = (Node::new(Reach::Private), Node::new(Reach::Private));
    paused.resources.get_or_default::<Pause>().set(true);
    confined.client.is_loopback_only = true;
    for (node, chosen_by, reason) in [
        (Node::new(Reach::Public), ChosenBy::Caller, "forbidden_address"),
        (Node::new(Reach::Off), ChosenBy::Operator, "outbound_off"),
        (paused, ChosenBy::Operator, "outbound_paused"),
        (confined, ChosenBy::Operator, "outbound_off"),
    ] {
        let (client, target) = (node.client, target("one.test", server.port(), chosen_by));
        let errors = [
            client.resolve(&target).await.err(),
            client.connect(&target).await.err(),
            client.exchange(&target, b"").await.err(),
            client.echo(&target, 1, [0; 16]).await.err(),
        ];
        assert!(errors.iter().all(|error| error.as_ref().is_some_and(|error| error.reason == reason)), "{errors:?}");
    }
    assert_eq!(server.connections(), 0);
}
