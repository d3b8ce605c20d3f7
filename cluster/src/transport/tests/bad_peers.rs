//! Tests with peers that send garbage, nothing, or frames that break the protocol.

use super::*;
use crate::transport::OTHER_FORMAT;
use crate::transport::frame::{Frame, Kind};
use crate::transport::hello::{self, ConnectionClass, Hello};
use crate::transport::link::Link;
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::net::TcpStream;

/// Returns the hello with which the dialled node answers.
pub fn greeting(me: Me) -> impl FnOnce(ConnectionClass) -> Hello {
    move |class| Hello {
        formats: me.formats,
        cluster: me.cluster,
        node: me.node,
        incarnation: me.incarnation,
        process: 1,
        class,
    }
}

pub async fn greet(tcp: TcpStream, me: Me) -> Link {
    let mut link = Link::new(Box::new(tcp));
    let _ = hello::accepted(&mut link, greeting(me), |_| Ok(())).await;
    link
}

/// Completes the handshake as the dialling node, and returns the link so that the test can send any frame.
async fn dialled(stream: DuplexStream, class: ConnectionClass) -> Link {
    let mut link = Link::new(Box::new(stream));
    hello::dialled(&mut link, &greeting(me(2, 1))(class), |_| Ok(())).await.unwrap();
    link
}

/// Sends bytes and returns what comes back until the other side closes.
pub async fn say(stream: &mut (impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin), bytes: &[u8]) -> String {
    let _ = stream.write_all(bytes).await;
    let _ = stream.shutdown().await;
    let mut told = vec![];
    let _ = timeout(PATIENCE, stream.read_to_end(&mut told)).await.expect("the node should close the connection");
    String::from_utf8_lossy(&told).into_owned()
}

async fn alone(limits: Limits) -> Node {
    Node::start(&TestCluster::default(), me(1, 1), limits).await
}

#[tokio::test]
async fn garbage_is_rejected_with_a_reason() {
    let node = alone(Limits::default()).await;
    for noise in
        [&b"GET / HTTP/1.1\r\n\r\n"[..], &[16, 0, 0, 0, 2, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0], &[0; 64]]
    {
        let (mut far, near) = duplex(1 << 16);
        let (served, told) = tokio::join!(node.network.serve(near, anywhere()), say(&mut far, noise));
        assert!(served.is_err());
        assert!(told.contains("it is not a node") || told.contains(OTHER_FORMAT), "{noise:?}: {told}");
    }
    assert_eq!(node.network.counters().refused.values().sum::<u64>(), 3);
}

#[tokio::test]
async fn a_missing_or_partial_hello_times_out() {
    let node = alone(Limits { hello_within: Duration::from_millis(50), ..Limits::default() }).await;
    for half in [&[][..], &[65, 0, 0, 0, 2, 1]] {
        let (mut far, near) = duplex(1 << 16);
        far.write_all(half).await.unwrap();
        let served =
            timeout(PATIENCE, node.network.serve(near, anywhere())).await.expect("the node should stop waiting");
        assert!(served.unwrap_err().contains("no hello within"));
    }
    let (far, near) = duplex(1 << 16);
    drop(far);
    assert!(node.network.serve(near, anywhere()).await.unwrap_err().contains("closed by the other side"));
}

#[tokio::test]
async fn a_frame_of_the_wrong_class_closes_the_connection() {
    let node = alone(Limits::default()).await;
    for (class, kind) in [
        (ConnectionClass::Calls, Kind::Chunk),
        (ConnectionClass::OneShot, Kind::Hello),
        (ConnectionClass::Snapshot, Kind::Call),
    ] {
        let (far, near) = duplex(1 << 16);
        let stranger = async {
            let mut link = dialled(far, class).await;
            link.put(&Frame::new(kind, 1, "x"));
            link.flush().await.unwrap();
            // Read until the other side has closed.
            while link.receive().await.is_ok() {}
        };
        let both = async { tokio::join!(node.network.serve(near, anywhere()), stranger) };
        let (served, ()) = timeout(PATIENCE, both).await.expect("ended");
        assert_eq!(served, Ok(()));
    }
}

#[tokio::test]
async fn a_duplicate_call_id_closes_the_connection() {
    let node = alone(Limits::default()).await;
    let (far, near) = duplex(1 << 16);
    let stranger = async {
        let mut link = dialled(far, ConnectionClass::Calls).await;
        let call = Frame { what: HANG, time_left_ms: 60_000, ..Frame::new(Kind::Call, 1, "x") };
        link.put(&call);
        link.put(&call);
        link.flush().await.unwrap();
        while link.receive().await.is_ok() {}
    };
    let both = async { tokio::join!(node.network.serve(near, anywhere()), stranger) };
    timeout(PATIENCE, both).await.expect("ended").0.unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Sends random bytes and frames with random fields after a valid hello, on every class of connection.
    #[test]
    fn the_node_keeps_serving_whatever_a_peer_sends(
        class in 0..4_usize,
        noise in prop::collection::vec(any::<u8>(), 0..200),
        frames in prop::collection::vec((1..=14_u8, any::<u8>(), 0..4_u64, any::<u32>(), 0..50_usize), 0..12),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let limits = Limits { snapshot_silence: Duration::from_millis(300), ..Limits::default() };
            let node = alone(limits).await;
            let (far, near) = duplex(1 << 16);
            let stranger = async {
                use ConnectionClass::{Calls, OneShot, Raft, Snapshot};
                let class = [OneShot, Raft, Calls, Snapshot][class];
                let mut link = dialled(far, class).await;
                for (kind, what, id, time_left_ms, length) in frames {
                    let Some(kind) = Kind::from_byte(kind) else { continue };
                    let what = if what == PANIC { ECHO } else { what };
                    link.put(&Frame { kind, what, id, time_left_ms, body: vec![b'x'; length].into() });
                }
                let _ = link.flush().await;
                let _ = link.stream().write_all(&noise).await;
            };
            let both = async { tokio::join!(node.network.serve(near, anywhere()), stranger) };
            timeout(PATIENCE, both).await.expect("the connection should end").0.unwrap();
            // The node must still serve calls.
            let (far, near) = duplex(1 << 16);
            let asking = async {
                let mut link = dialled(far, ConnectionClass::OneShot).await;
                link.put(&Frame { what: ECHO, time_left_ms: 9000, ..Frame::new(Kind::Call, 1, "still there?") });
                let answer = link.receive().await.unwrap();
                assert_eq!(answer, Frame::new(Kind::Answer, 1, "still there?"));
            };
            let both = async { tokio::join!(node.network.serve(near, anywhere()), asking) };
            timeout(PATIENCE, both).await.expect("the node should still answer").0.unwrap();
        });
    }
}
