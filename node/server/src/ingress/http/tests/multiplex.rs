//! Tests the WebSocket that carries many streams.

use super::web_sockets::{ServerGuard, Socket, counting, open, read_until_close};
use super::*;
use crate::ingress::http::connection_guard::STALL_TIMEOUT;
use crate::ingress::http::multiplex::STREAMS_MAX;
use crate::ingress::http::socket::REQUEST_TIMEOUT;
use crate::limiter::Counted;
use actors::call::{Answer, Call, Dispatch, Pending};
use futures::{SinkExt, StreamExt};
use sdk::runtime::{RawSink, pipe};
use std::sync::Mutex;
use tokio::time::Instant;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

struct Client {
    socket: Socket,
    guard: ServerGuard,
}

impl Client {
    async fn connect(ingress: &Arc<IngressState>, headers: &[(&str, &str)]) -> Client {
        let (socket, _, guard) = open(ingress, "/v1/_/streams", headers).await;
        Client { socket, guard }
    }

    async fn send(&mut self, frame: Value) {
        self.socket.send(Message::text(frame.to_string())).await.unwrap();
    }

    /// Opens a stream and returns the node's next frame.
    async fn watch(&mut self, id: usize) -> Value {
        self.send(json!({"id": id, "open": "demo/Watch", "token": TOKEN})).await;
        self.next().await
    }

    /// Returns the next frame that is not a heartbeat.
    async fn next(&mut self) -> Value {
        loop {
            match self.socket.next().await.unwrap().unwrap() {
                Message::Text(text) if text.as_str() != "{}" => return serde_json::from_str(&text).unwrap(),
                _ => {}
            }
        }
    }
}

fn endless(items: usize) -> Arc<Fake> {
    Fake::new(move |_| Reaction::Items(vec![json!({"n": 1}); items], None))
}

#[tokio::test]
async fn a_stream_is_live_then_sends_its_items_and_ends() {
    let mut client = Client::connect(&ingress(counting(2), |_| {}), &[]).await;
    for id in [1, 5] {
        assert_eq!(client.watch(id).await["live"], true);
        assert_eq!(client.next().await, json!({"id": id, "item": {"n": "1"}}));
        assert_eq!(client.next().await, json!({"id": id, "item": {"n": "2"}}));
        assert_eq!(client.next().await, json!({"id": id, "end": true}));
        client.send(json!({"id": id, "took": 2})).await;
    }
}

#[tokio::test]
async fn streams_are_admitted_separately_and_a_rejection_ends_only_that_stream() {
    let fake = endless(0);
    let ingress = ingress(fake.clone(), |_| {});
    let mut client = Client::connect(&ingress, &[]).await;
    assert_eq!(client.watch(1).await["live"], true);
    let rows = [
        (json!({"open": "demo/Watch"}), "unauthorized"),
        (json!({"open": "demo/Watch", "token": "cmn_wrong"}), "unauthorized"),
        (json!({"open": "demo/Watch", "token": "two\nlines"}), "unauthorized"),
        (json!({"open": "demo/Nothing"}), "unauthorized"),
        (json!({"open": "demo/Secret", "token": TOKEN}), reasons::NO_SUCH_ENDPOINT.word),
        (json!({"open": "demo/Credit", "token": TOKEN}), reasons::BAD_BODY.word),
        (json!({"open": "demo/Watch", "token": TOKEN, "timeout_ms": 0}), reasons::BAD_BODY.word),
        (json!({"open": "demo/Watch", "token": TOKEN, "request": {"colour": 1}}), "unknown_field"),
    ];
    for (id, (mut frame, reason)) in (2..).zip(rows) {
        frame["id"] = json!(id);
        client.send(frame.clone()).await;
        let answer = client.next().await;
        assert_eq!((&answer["id"], &answer["error"]["reason"]), (&json!(id), &json!(reason)), "{frame}");
        assert_eq!(answer["trace_id"].as_str().map(str::len), Some(32), "{frame}");
    }
    assert_eq!((fake.seen().len(), ingress.gate.inside(Counted::Stream)), (1, 1));
}

#[tokio::test]
async fn a_frame_may_have_fields_that_the_node_lacks() {
    let ingress = ingress(endless(0), |_| {});
    let mut client = Client::connect(&ingress, &[]).await;
    client.send(json!({"id": 1, "open": "demo/Watch", "token": TOKEN, "edition": 2027})).await;
    assert_eq!(client.next().await["live"], true);
}

#[tokio::test]
async fn in_dev_mode_a_foreign_page_needs_a_token() {
    let ingress = ingress(endless(0), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let mut client = Client::connect(&ingress, &[("origin", "http://other.example")]).await;
    client.send(json!({"id": 1, "open": "demo/Watch"})).await;
    assert_eq!(client.next().await["error"]["reason"], "foreign_origin");
    assert_eq!(client.watch(2).await["live"], true);
}

#[tokio::test]
async fn the_streams_of_a_socket_are_limited() {
    let mut client = Client::connect(&ingress(endless(0), |_| {}), &[]).await;
    for id in 1..=STREAMS_MAX {
        assert_eq!(client.watch(id).await["live"], true);
    }
    assert_eq!(client.watch(STREAMS_MAX + 1).await["error"]["code"], 429);
    client.send(json!({"id": 1, "close": true})).await;
    assert_eq!(client.watch(STREAMS_MAX + 2).await["live"], true);
    client.guard.stopper.stop();
    assert_eq!(read_until_close(&mut client.socket).await.1, Some(CloseCode::Away));
}

#[tokio::test(start_paused = true)]
async fn an_unacknowledged_stream_pauses_without_affecting_others_and_then_fails() {
    let mut client = Client::connect(&ingress(endless(300), |_| {}), &[]).await;
    for id in [1, 2] {
        assert_eq!(client.watch(id).await["live"], true);
        for _ in 0..256 {
            assert_eq!(client.next().await, json!({"id": id, "item": {"n": "1"}}));
        }
    }
    let paused = Instant::now();
    client.send(json!({"id": 2, "close": true})).await;
    client.send(json!({"id": 1, "took": 1})).await;
    assert_eq!(client.next().await["item"]["n"], "1");
    assert_eq!(client.next().await["error"]["reason"], "request_too_slow");
    assert!(paused.elapsed() >= STALL_TIMEOUT);
}

/// A fake service with one stream, whose items the test sends by hand.
#[derive(Default)]
struct Manual(Mutex<Option<RawSink>>);

impl Dispatch for Manual {
    fn call(&self, _: Call) -> Pending {
        let (sink, items) = pipe(4);
        *self.0.lock().unwrap() = Some(sink);
        Box::pin(async move { Ok(Answer::Items(items)) })
    }
}

#[tokio::test]
async fn only_items_that_the_client_acknowledges_count_as_consumed() {
    let service = Arc::new(Manual::default());
    let ingress = ingress(Fake::echo(), |ingress| ingress.dispatch = service.clone());
    let mut client = Client::connect(&ingress, &[]).await;
    client.watch(1).await;
    let mut sink = service.0.lock().unwrap().take().unwrap();
    let encode = ingress.catalogue.exact("demo", "Watch").unwrap().endpoint.response_from_json;
    for n in 1..=3 {
        sink.send(Ok(encode(json!({"n": n})).unwrap().into())).await.unwrap();
        client.next().await;
    }
    client.send(json!({"id": 1, "took": 2})).await;
    client.socket.close(None).await.unwrap();
    sink.closed().await;
    assert_eq!(sink.taken(), 2);
}

#[tokio::test]
async fn a_frame_that_breaks_the_protocol_closes_the_socket() {
    let ingress = ingress(endless(0), |_| {});
    let frames = [
        json!("text"),
        json!({"id": 1}),
        json!({"id": 1, "took": 1}),
        json!({"id": 1, "took": 0, "close": true}),
        json!({"id": 1, "open": "demo/Watch"}),
        json!({"id": 2, "open": 5}),
    ];
    for frame in frames {
        let mut client = Client::connect(&ingress, &[]).await;
        client.watch(1).await;
        client.send(frame.clone()).await;
        assert_eq!(client.next().await["reason"], reasons::BAD_BODY.word, "{frame}");
        assert_eq!(read_until_close(&mut client.socket).await.1, Some(CloseCode::Policy), "{frame}");
    }
    assert_eq!(send(&ingress, post("/v1/_/streams", "{}")).await.json()["reason"], "bad_handshake");
}

#[tokio::test(start_paused = true)]
async fn a_socket_without_a_live_stream_is_closed() {
    let mut client = Client::connect(&ingress(endless(0), |_| {}), &[]).await;
    let opened = Instant::now();
    assert_eq!(client.next().await["reason"], "request_too_slow");
    assert!((REQUEST_TIMEOUT..2 * REQUEST_TIMEOUT).contains(&opened.elapsed()));
}
