//! Tests frames that a peer can send although the Rust client never would.

use super::*;
use bytes::BytesMut;
use rand::{Rng, SeedableRng};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use wire::codec;
use wire::frame::{Frame, Kind};
use wire::rpc::{Body, Call, Credit, Hello, Reply, Welcome};

struct Raw {
    stream: TcpStream,
    input: BytesMut,
}

impl Raw {
    async fn new(at: SocketAddr) -> Raw {
        Raw { stream: TcpStream::connect(at).await.unwrap(), input: BytesMut::new() }
    }

    /// Connects and completes the handshake.
    async fn admitted(at: SocketAddr) -> Raw {
        let mut raw = Raw::new(at).await;
        raw.send(&[hello(TOKEN)]).await;
        let frame = raw.frame().await.unwrap();
        let welcome: Welcome = codec::decode(&frame.payload).unwrap();
        assert_eq!((frame.kind, welcome.cluster), (Kind::Welcome, identity().cluster));
        raw
    }

    async fn send(&mut self, frames: &[Frame]) {
        let mut out = BytesMut::new();
        frames.iter().for_each(|frame| frame.encode(&mut out));
        self.stream.write_all(&out).await.unwrap();
    }

    /// Returns the next frame, or `None` once the node has closed the connection.
    async fn frame(&mut self) -> Option<Frame> {
        let read = async {
            loop {
                if let Some(frame) = Frame::decode(&mut self.input).unwrap() {
                    return Some(frame);
                }
                match self.stream.read_buf(&mut self.input).await {
                    Ok(1..) => {}
                    _ => return None,
                }
            }
        };
        timeout(Duration::from_secs(5), read).await.expect("the node should send a frame or close the connection")
    }

    async fn error(&mut self) -> wire::Error {
        let frame = self.frame().await.unwrap();
        assert_eq!(frame.kind, Kind::Error);
        codec::decode(&frame.payload).unwrap()
    }
}

fn hello(token: &str) -> Frame {
    let hello = Hello { token: token.into(), cluster: None, agent: "test".into() };
    Frame::new(Kind::Hello, 0, codec::encode(&hello).unwrap())
}

fn call(stream: u64, endpoint: &str, body: Body) -> Frame {
    let call =
        Call { service: "demo".into(), endpoint: endpoint.into(), request_id: RequestId::None, body, stale_ok: false };
    Frame::new(Kind::Call, stream, codec::encode(&call).unwrap())
}

fn json(text: &str) -> Body {
    Body::Json(wire::Bytes(text.as_bytes().to_vec()))
}

#[tokio::test]
async fn invalid_data_before_or_after_the_hello_closes_the_connection() {
    let fake = Fake::echo();
    let node = run(fake.clone()).await;
    let mut rng = rand::rngs::SmallRng::seed_from_u64(1);
    let mut first: Vec<Vec<u8>> =
        (0..50).map(|_| (0..rng.random_range(200..400)).map(|_| rng.random()).collect()).collect();
    first.push(b"POST /v1/demo/Credit HTTP/1.1\r\nHost: localhost\r\n\r\n".to_vec());
    first.push(vec![0; 64]);
    for nonsense in &first {
        let mut raw = Raw::new(node.at).await;
        raw.stream.write_all(nonsense).await.unwrap();
        let _ = raw.stream.shutdown().await;
        assert!(raw.frame().await.is_none());
    }
    let wrong = [
        Frame::new(Kind::Welcome, 1, vec![]),
        Frame::new(Kind::Reply, 1, vec![]),
        Frame::new(Kind::Call, 1, vec![]),
        Frame::new(Kind::Call, 1, vec![1, 255, 255, 255, 255]),
        Frame::new(Kind::Credit, 1, vec![9]),
        hello(TOKEN),
    ];
    for frame in wrong {
        let mut raw = Raw::admitted(node.at).await;
        raw.send(&[frame]).await;
        assert!(raw.frame().await.is_none());
    }
    // A call before the hello.
    let mut raw = Raw::new(node.at).await;
    raw.send(&[call(1, "Credit", json("{}"))]).await;
    assert!(raw.frame().await.is_none());
    assert!(fake.seen().is_empty());
}

#[tokio::test]
async fn a_bad_token_gets_an_error_and_the_connection_is_closed() {
    let node = run(Fake::echo()).await;
    for token in ["", "cmn_wrong"] {
        let mut raw = Raw::new(node.at).await;
        raw.send(&[hello(token)]).await;
        assert!(raw.error().await.is(&reasons::UNAUTHORIZED));
        assert!(raw.frame().await.is_none());
    }
}

#[tokio::test]
async fn silent_clients_and_partial_frames_time_out() {
    // Only this node gets a short hello timeout, so that the handshakes further down cannot time out.
    let short_hello_node =
        run_with(Fake::echo(), |_| {}, |limits| limits.hello_within = Duration::from_millis(100)).await;
    assert!(Raw::new(short_hello_node.at).await.frame().await.is_none());
    let short = |limits: &mut Limits| {
        *limits = Limits { patience: Duration::from_millis(100), idle: Duration::from_millis(300), ..*limits }
    };
    let node = run_with(Fake::echo(), |_| {}, short).await;
    let mut half = Raw::admitted(node.at).await;
    half.stream.write_all(&[200, 0, 0]).await.unwrap();
    assert!(half.frame().await.is_none());
    let mut idle = Raw::admitted(node.at).await;
    assert!(idle.frame().await.is_none());
}

#[tokio::test]
async fn calls_sent_with_the_hello_are_answered_and_stream_numbers_must_be_unique() {
    let node = run(Fake::new(|seen| match seen.endpoint {
        "Balance" => Reaction::Later(oneshot::channel().1),
        _ => Reaction::Reply(credited(1)),
    }))
    .await;
    let mut raw = Raw::new(node.at).await;
    raw.send(&[hello(TOKEN), call(1, "Credit", json("{}")), call(2, "Credit", json(r#"{"amount":"x"}"#))]).await;
    assert_eq!(raw.frame().await.unwrap().kind, Kind::Welcome);
    let error = raw.error().await;
    assert_eq!(error.detail, r#"amount: "x" is not a 64-bit integer"#);
    let reply: Reply = codec::decode(&raw.frame().await.unwrap().payload).unwrap();
    assert_eq!(reply.body, json(r#"{"balance":"1","note":"","part":null}"#));
    raw.send(&[call(3, "Balance", json("{}")), call(3, "Balance", json("{}"))]).await;
    assert!(raw.frame().await.is_none());
}

#[tokio::test]
async fn calls_are_dispatched_in_the_order_in_which_they_were_sent() {
    let fake = Fake::echo();
    let node = run(fake.clone()).await;
    let mut raw = Raw::admitted(node.at).await;
    let frames: Vec<Frame> = (1..=500).map(|n| call(n, "Credit", json(&format!(r#"{{"amount":{n}}}"#)))).collect();
    raw.send(&frames).await;
    for _ in 0..500 {
        assert_eq!(raw.frame().await.unwrap().kind, Kind::Reply);
    }
    let order: Vec<i64> = fake.seen().iter().map(|seen| seen.body["amount"].as_i64().unwrap()).collect();
    assert_eq!(order, (1..=500).collect::<Vec<i64>>());
}

#[tokio::test]
async fn a_query_that_need_not_wait_takes_no_slot_and_overtakes_no_call() {
    let fake = Fake::new(|_| Reaction::Reply(credited(1)));
    let node = run_with(fake.clone(), |_| {}, |limits| limits.calls = 2).await;
    let mut raw = Raw::admitted(node.at).await;
    let names = ["Balance", "Balance", "Balance", "Credit", "Balance"];
    let frames: Vec<Frame> = (1..).zip(names).map(|(n, name)| call(n, name, json("{}"))).collect();
    raw.send(&frames).await;
    for _ in names {
        let frame = raw.frame().await.unwrap();
        assert_eq!((frame.kind, sdk::trace::is_on(&frame.trace)), (Kind::Reply, true));
    }
    assert_eq!(fake.seen().iter().map(|seen| seen.endpoint).collect::<Vec<_>>(), names);
}

#[tokio::test]
async fn invalid_bodies_are_rejected() {
    let node = run(Fake::echo()).await;
    let mut raw = Raw::admitted(node.at).await;
    let rows = [
        (json(""), None),
        (json("{"), Some("broken JSON at line 1, column 1: EOF while parsing an object")),
        (json("[]"), Some("the body must be a JSON object, not a list")),
        (Body::Json(wire::Bytes(vec![255])), Some("the body is not UTF-8: bad byte at 0")),
        (
            Body::Binary { schema: 1, bytes: wire::Bytes(vec![1]) },
            Some("this node has another version of the types: send JSON"),
        ),
        (json(&" ".repeat((8 << 20) + 1)), Some("this request may be at most 8 MiB")),
        (json(&format!(r#"{{"id":"{}"}}"#, "x".repeat(1 << 20))), Some("this request may be at most 1 MiB")),
    ];
    for (body, want) in rows {
        raw.send(&[call(1, "Credit", body)]).await;
        match want {
            None => assert_eq!(raw.frame().await.unwrap().kind, Kind::Reply),
            Some(detail) => assert_eq!(raw.error().await.detail, detail),
        }
    }
}

#[tokio::test]
async fn calls_over_the_connection_limit_are_rejected_not_queued() {
    let node = run_with(Fake::new(|_| Reaction::Later(oneshot::channel().1)), |_| {}, |limits| limits.calls = 2).await;
    let mut raw = Raw::admitted(node.at).await;
    let frames: Vec<Frame> = (1..=3).map(|n| call(n, "Credit", json("{}"))).collect();
    raw.send(&frames).await;
    let error = raw.error().await;
    assert!(error.is(&reasons::OVERLOADED) && error.outcome == Outcome::NotRun, "{error:?}");
    // Cancelling a call frees its slot.
    raw.send(&[Frame::new(Kind::Cancel, 1, vec![]), call(4, "Credit", json("{}")), call(5, "Credit", json("{}"))])
        .await;
    let frame = raw.frame().await.unwrap();
    assert_eq!((frame.kind, frame.stream), (Kind::Error, 5));
}

#[tokio::test]
async fn the_listener_times_out_a_call_that_gets_no_reply() {
    let node = run(Fake::new(|_| Reaction::Later(oneshot::channel().1))).await;
    let mut raw = Raw::admitted(node.at).await;
    raw.send(&[Frame { time_left_ms: 50, ..call(1, "Credit", json("{}")) }]).await;
    let error = raw.error().await;
    assert!(error.is(&reasons::DEADLINE) && error.outcome == Outcome::Unknown, "{error:?}");
}

#[tokio::test]
async fn a_stream_sends_no_more_than_its_credit() {
    let items: Vec<_> = (0..10).map(|n| serde_json::json!({ "n": n })).collect();
    let node = run(Fake::new(move |_| Reaction::Items(items.clone(), Some(Ok(()))))).await;
    let mut raw = Raw::admitted(node.at).await;
    let credit = |items| Frame::new(Kind::Credit, 1, codec::encode(&Credit { items }).unwrap());
    raw.send(&[call(1, "Watch", json("{}")), credit(2), call(2, "Nothing", json("{}"))]).await;
    let mut kinds = vec![];
    for _ in 0..4 {
        kinds.push(raw.frame().await.unwrap().kind);
    }
    kinds.sort_by_key(|kind| *kind as u8);
    assert_eq!(kinds, [Kind::Error, Kind::Item, Kind::Item, Kind::Live]);
    // No more items arrive without credit, so the next frame is this call's error.
    raw.send(&[call(3, "Nothing", json("{}"))]).await;
    assert_eq!(raw.frame().await.unwrap().stream, 3);
    raw.send(&[credit(u32::MAX), credit(u32::MAX)]).await;
    for _ in 0..8 {
        assert_eq!(raw.frame().await.unwrap().kind, Kind::Item);
    }
    assert_eq!(raw.frame().await.unwrap().kind, Kind::End);
}

#[tokio::test]
async fn a_peer_that_does_not_read_is_disconnected() {
    let item = || serde_json::json!({"balance": 1, "note": "x".repeat(100_000), "part": null});
    let node = run_with(
        Fake::new(move |_| Reaction::Reply(item())),
        |_| {},
        |limits| {
            limits.patience = Duration::from_millis(200);
        },
    )
    .await;
    let mut raw = Raw::admitted(node.at).await;
    let frames: Vec<Frame> = (1..=400).map(|n| call(n, "Credit", json("{}"))).collect();
    raw.send(&frames).await;
    // The client reads nothing and keeps writing until the node closes the connection.
    let gone = async {
        while raw.stream.write_all(&[0; 1024]).await.is_ok() {
            tokio::task::yield_now().await;
        }
    };
    timeout(Duration::from_secs(10), gone).await.expect("the node should close the connection");
}

#[tokio::test]
async fn a_peer_whose_unread_replies_exceed_the_send_budget_is_disconnected() {
    let gate = AdmissionLimiter::new(Bounds { unsent_bytes: 1 << 20, ..Bounds::default() });
    let reply = || serde_json::json!({"balance": 1, "note": "x".repeat(100_000), "part": null});
    let fake = Fake::new(move |_| Reaction::Reply(reply()));
    let node = run_with(fake, |ingress| ingress.gate = gate.clone(), |_| {}).await;
    let mut raw = Raw::admitted(node.at).await;
    raw.send(&(1..=400).map(|n| call(n, "Credit", json("{}"))).collect::<Vec<Frame>>()).await;
    let dropped = async {
        while gate.unsent.dropped_connections() == 0 {
            tokio::task::yield_now().await;
        }
    };
    timeout(Duration::from_secs(10), dropped).await.expect("the node should drop the connection");
    while raw.frame().await.is_some() {}
    assert_eq!(client(node.at).await.call(credit(1)).await.unwrap().note.len(), 100_000);
}
