//! Tests the behaviour that needs a real socket: timeouts, connection limits and shutdown.

use super::*;
use crate::ingress::http::connection::{Limits, serve};
use crate::shutdown;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::timeout;

struct Running {
    at: SocketAddr,
    stopper: shutdown::Stopper,
    task: JoinHandle<std::io::Result<()>>,
}

async fn run(fake: Arc<Fake>, edit: impl FnOnce(&mut Limits)) -> Running {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let (stopper, stop) = shutdown::channel();
    let mut limits = Limits { timeout: Duration::from_secs(2), ..Limits::default() };
    edit(&mut limits);
    let task = tokio::spawn(serve(listener, None, Middleware::new(ingress(fake, |_| {}), None), limits, stop));
    Running { at, stopper, task }
}

/// Sends `text`, and returns everything that arrives until the node closes the connection.
async fn exchange(at: SocketAddr, text: &str) -> String {
    let mut stream = TcpStream::connect(at).await.unwrap();
    stream.write_all(text.as_bytes()).await.unwrap();
    let mut got = Vec::new();
    timeout(Duration::from_secs(5), stream.read_to_end(&mut got))
        .await
        .expect("the node should close the connection within 5 seconds")
        .unwrap_or(0);
    String::from_utf8_lossy(&got).into_owned()
}

#[tokio::test]
async fn slow_and_silent_clients_are_disconnected() {
    let node = run(Fake::echo(), |limits| limits.timeout = Duration::from_millis(300)).await;
    for begun in
        ["", "P", "PRI * HTT", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "POST /v1/demo/Credit HTTP/1.1\r\nHost: x\r\nX-"]
    {
        let got = exchange(node.at, begun).await;
        assert!(!got.contains("200 OK"), "{begun:?}: {got}");
    }
}

#[tokio::test]
async fn an_idle_connection_is_closed_after_the_idle_timeout() {
    let edit =
        |limits: &mut Limits| (limits.timeout, limits.idle) = (Duration::from_secs(3600), Duration::from_millis(300));
    let node = run(Fake::echo(), edit).await;
    assert!(exchange(node.at, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").await.starts_with("HTTP/1.1 200"));
}

#[tokio::test]
async fn malformed_and_oversized_heads_get_an_error_status() {
    let node = run(Fake::echo(), |_| {}).await;
    assert!(exchange(node.at, "\x00\x01\x02 nonsense\r\n\r\n").await.starts_with("HTTP/1.1 400"));
    let huge = format!("GET / HTTP/1.1\r\nHost: x\r\nX: {}\r\n\r\n", "x".repeat(64 << 10));
    assert!(exchange(node.at, &huge).await.starts_with("HTTP/1.1 431"));
    assert!(
        exchange(node.at, "GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            .await
            .starts_with("HTTP/1.1 200")
    );
}

#[tokio::test]
async fn a_connection_over_the_limit_gets_a_503() {
    let node = run(Fake::echo(), |limits| limits.connections = 1).await;
    let mut held = TcpStream::connect(node.at).await.unwrap();
    held.write_all(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    held.read_u8().await.unwrap();
    let got = exchange(node.at, "").await;
    let (head, body) = got.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 503") && head.contains(&format!("Content-Length: {}", body.len())), "{got}");
    assert_eq!(serde_json::from_str::<Value>(body).unwrap()["reason"], "overloaded");
}

#[tokio::test]
async fn a_web_socket_keeps_its_connection_slot_and_closes_when_the_node_stops() {
    let node = run(Fake::new(|_| Reaction::Items(vec![], None)), |limits| limits.connections = 1).await;
    let request = format!(
        "GET /v1/demo/Watch HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {TOKEN}\r\nConnection: Upgrade\r\n\
         Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    );
    let mut held = TcpStream::connect(node.at).await.unwrap();
    held.write_all(request.as_bytes()).await.unwrap();
    let mut head = vec![];
    while !head.ends_with(b"\r\n\r\n") {
        head.push(held.read_u8().await.unwrap());
    }
    let head = String::from_utf8(head).unwrap();
    assert!(head.starts_with("HTTP/1.1 101") && head.contains("s3pPLMBiTxaQ9kYGzzhZRbK+xOo="), "{head}");
    // Send a masked `{}`. From here on, hyper no longer handles the connection.
    held.write_all(b"\x81\x82\0\0\0\0{}").await.unwrap();
    assert!(exchange(node.at, "").await.starts_with("HTTP/1.1 503"));
    node.stopper.stop();
    let mut frames = [0; 6];
    held.read_exact(&mut frames).await.unwrap();
    assert_eq!(frames, [0x89, 0, 0x88, 2, 0x03, 0xe9], "expected a ping, then a close frame with code 1001");
    // Reply with the client's close frame.
    held.write_all(b"\x88\x82\0\0\0\0\x03\xe9").await.unwrap();
    drop(held);
    node.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn the_bytes_of_a_rejected_body_are_not_parsed_as_a_request() {
    let node = run(Fake::echo(), |_| {}).await;
    let text = format!(
        "POST /v1/demo/Credit HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: {}\r\n\r\n\
         GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n",
        100 << 20
    );
    let received = exchange(node.at, &text).await;
    assert!(received.starts_with("HTTP/1.1 413") && received.matches("HTTP/1.1").count() == 1, "{received}");
}

#[tokio::test]
async fn a_live_http_stream_ends_with_an_error_when_the_node_stops() {
    let node = run(Fake::new(|_| Reaction::Items(vec![json!({"n": 1})], None)), |_| {}).await;
    let text = format!(
        "POST /v1/demo/Watch HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: 0\r\n\r\n"
    );
    let mut stream = TcpStream::connect(node.at).await.unwrap();
    stream.write_all(text.as_bytes()).await.unwrap();
    let mut received = String::new();
    while !received.contains(r#"{"n":"1"}"#) {
        received.push(stream.read_u8().await.unwrap().into());
    }
    node.stopper.stop();
    stream.read_to_string(&mut received).await.unwrap();
    assert!(received.contains(r#""reason":"stopping""#) && received.ends_with("0\r\n\r\n"), "{received}");
    node.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn stopping_lets_calls_finish_and_takes_no_new_ones() {
    let (reply_sender, reply_receiver) = tokio::sync::oneshot::channel();
    let reply_receiver = std::sync::Mutex::new(Some(reply_receiver));
    let fake = Fake::new(move |_| Reaction::Later(reply_receiver.lock().unwrap().take().unwrap()));
    let node = run(fake.clone(), |_| {}).await;
    let text = format!(
        "POST /v1/demo/Credit HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: 0\r\n\r\n"
    );
    let (at, call) = (node.at, tokio::spawn(async move { exchange(node.at, &text).await }));
    while fake.seen().is_empty() {
        tokio::task::yield_now().await;
    }
    node.stopper.stop();
    while TcpStream::connect(at).await.is_ok() {
        tokio::task::yield_now().await;
    }
    reply_sender.send(credited(1)).unwrap();
    let got = call.await.unwrap();
    assert!(got.starts_with("HTTP/1.1 200") && got.contains(r#"{"balance":"1""#), "{got}");
    node.task.await.unwrap().unwrap();
}
