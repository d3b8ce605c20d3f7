//! Tests that clients which do not read cannot hold more than the send budget, whatever their protocol.

use super::web_sockets::{ServerGuard, open, pipe, read_until_close};
use super::*;
use futures::{SinkExt, StreamExt};
use std::any::Any;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio_tungstenite::tungstenite::Message;

const REPLY_BYTES: usize = 300_000;
/// Three replies fit.
const BUDGET_BYTES: usize = 1_000_000;

fn small_node() -> Arc<IngressState> {
    let fake = Fake::new(|_| Reaction::Reply(json!({"balance": 1, "note": "é".repeat(REPLY_BYTES / 2), "part": null})));
    ingress(fake, |node| node.gate = AdmissionLimiter::new(Bounds { unsent_bytes: BUDGET_BYTES, ..Bounds::default() }))
}

/// Lets every task run until it waits.
async fn settle() {
    // tidy: sleep because paused time advances only once every task waits
    tokio::time::sleep(Duration::from_millis(1)).await;
}

async fn ask_over_http1(node: &Arc<IngressState>) -> Box<dyn Any> {
    let (mut stream, guard) = pipe(node, 4 << 10);
    let request = format!("GET /v1/demo/Credit HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    Box::new((stream, guard))
}

/// The client reads its socket, but allows no byte of the body.
async fn ask_over_http2(node: &Arc<IngressState>) -> Box<dyn Any> {
    let (stream, guard) = pipe(node, 64 << 10);
    let handshake = h2::client::Builder::new().initial_window_size(0).handshake::<_, bytes::Bytes>(stream);
    let (client, connection) = handshake.await.unwrap();
    tokio::spawn(connection);
    let request = Request::get("http://localhost/v1/demo/Credit").header("authorization", format!("Bearer {TOKEN}"));
    let mut client = client.ready().await.unwrap();
    let sent = client.send_request(request.body(()).unwrap(), true).unwrap();
    Box::new((client, sent, guard))
}

async fn ask_over_web_socket(node: &Arc<IngressState>) -> (web_sockets::Socket, ServerGuard) {
    let (mut socket, _, guard) = open(node, "/v1/demo/Credit", &[("authorization", &format!("Bearer {TOKEN}"))]).await;
    socket.send(Message::text("{}")).await.unwrap();
    (socket, guard)
}

#[tokio::test(start_paused = true)]
async fn the_clients_that_have_stalled_longest_make_room_for_one_that_reads() {
    for protocol in ["HTTP/1.1", "HTTP/2", "WebSocket"] {
        let (node, mut clients) = (small_node(), vec![]);
        for _ in 0..10 {
            clients.push(match protocol {
                "HTTP/1.1" => ask_over_http1(&node).await,
                "HTTP/2" => ask_over_http2(&node).await,
                _ => Box::new(ask_over_web_socket(&node).await),
            });
            settle().await;
        }
        let budget = &node.gate.unsent;
        assert_eq!((budget.bytes() / REPLY_BYTES, budget.dropped_connections()), (3, 7), "{protocol}");
        assert!(node.gate.inside(crate::limiter::Counted::Socket) <= 3, "a dropped WebSocket is still open");

        let (mut reading, _guard) = ask_over_web_socket(&node).await;
        let (texts, _) = read_until_close(&mut reading).await;
        assert_eq!(serde_json::from_str::<Value>(&texts[0]).unwrap()["note"].as_str().unwrap().len(), REPLY_BYTES);
        assert_eq!((budget.bytes() / REPLY_BYTES, budget.dropped_connections()), (2, 8), "{protocol}");
    }
}

#[tokio::test(start_paused = true)]
async fn requests_that_never_end_on_web_sockets_stay_within_the_budget() {
    let (node, mut clients) = (small_node(), vec![]);
    for _ in 0..10 {
        let (mut socket, _, guard) =
            open(&node, "/v1/demo/Credit", &[("authorization", &format!("Bearer {TOKEN}"))]).await;
        // The head of a text frame of 400,000 bytes, whose mask is zeros.
        let head = [&[0x81, 0x80 | 127][..], &400_000_u64.to_be_bytes(), &[0; 4]].concat();
        socket.get_mut().write_all(&[head, vec![b' '; REPLY_BYTES]].concat()).await.unwrap();
        clients.push((socket, guard));
        settle().await;
    }
    let budget = &node.gate.unsent;
    assert_eq!((budget.bytes() / REPLY_BYTES, budget.dropped_connections()), (3, 7));
    assert!(node.gate.inside(crate::limiter::Counted::Socket) <= 3, "a dropped WebSocket is still open");
}

#[tokio::test(start_paused = true)]
async fn the_answers_to_pings_do_not_pile_up() {
    const PINGS: usize = 5_000;
    for path in ["/v1/_/streams", "/v1/demo/Watch"] {
        let (mut socket, _, _guard) = open(&small_node(), path, &[]).await;
        for _ in 0..PINGS {
            socket.send(Message::Ping(vec![0; 125].into())).await.unwrap();
        }
        let mut pongs = 0;
        while let Ok(Some(Ok(Message::Pong(_)))) = tokio::time::timeout(Duration::from_secs(1), socket.next()).await {
            pongs += 1;
        }
        // The pipe holds 64 KiB, and the node's buffer 36 KiB.
        assert!((1..PINGS / 3).contains(&pongs), "{path} kept {pongs} answers");
    }
}
