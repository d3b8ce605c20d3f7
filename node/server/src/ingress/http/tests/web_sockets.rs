//! Tests calls over WebSockets. They run through hyper on in-memory pipes, so that time can be paused.

use super::*;
use crate::ingress::http::connection::{Limits, connection};
use crate::ingress::http::connection_guard::ConnectionGuard;
use crate::ingress::http::socket::{PING_EVERY, PONG_TIMEOUT, REQUEST_TIMEOUT};
use crate::limiter::Counted;
use crate::shutdown;
use futures::{SinkExt, StreamExt};
use hyper_util::server::graceful::GracefulShutdown;
use std::time::Duration;
use tokio::io::DuplexStream;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::handshake::client::Response;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::{self, Message};
use tokio_tungstenite::{WebSocketStream, client_async};

pub type Socket = WebSocketStream<DuplexStream>;

/// Keeps the node's side of a connection running. Dropping it stops the node.
pub struct ServerGuard {
    pub stopper: shutdown::Stopper,
    _graceful: GracefulShutdown,
}

/// The client's end of a connection to the listener.
pub fn pipe(ingress: &Arc<IngressState>, bytes: usize) -> (DuplexStream, ServerGuard) {
    let (ours, theirs) = tokio::io::duplex(bytes);
    let (stopper, stop) = shutdown::channel();
    let permit = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
    let peer = ([127, 0, 0, 1], 5000).into();
    let guard = ConnectionGuard::new(stop, Arc::new(permit), ingress.gate.unsent.open());
    let graceful = GracefulShutdown::new();
    let serving = connection(
        theirs,
        peer,
        None,
        Middleware::new(ingress.clone(), None),
        Limits::default(),
        graceful.watcher(),
        guard,
    );
    tokio::spawn(serving);
    (ours, ServerGuard { stopper, _graceful: graceful })
}

pub async fn open(
    ingress: &Arc<IngressState>,
    path: &str,
    headers: &[(&str, &str)],
) -> (Socket, Response, ServerGuard) {
    let (pipe, guard) = pipe(ingress, 64 << 10);
    let mut request = format!("ws://localhost:8080{path}").into_client_request().unwrap();
    for (name, value) in headers {
        request.headers_mut().append(http_name(name), value.parse().unwrap());
    }
    let (socket, response) = client_async(request, pipe).await.expect("an upgrade is always accepted");
    (socket, response, guard)
}

fn http_name(name: &str) -> axum::http::HeaderName {
    name.parse().unwrap()
}

/// Returns all text frames before the close frame, and the close code.
pub async fn read_until_close(socket: &mut Socket) -> (Vec<String>, Option<CloseCode>) {
    let mut texts = vec![];
    loop {
        match socket.next().await {
            Some(Ok(Message::Text(text))) => texts.push(text.to_string()),
            Some(Ok(Message::Close(close))) => return (texts, close.map(|close| close.code)),
            Some(Ok(_)) => {}
            Some(Err(_)) | None => return (texts, None),
        }
    }
}

/// Makes one authenticated call over a WebSocket.
async fn exchange(ingress: &Arc<IngressState>, path: &str, request: &str) -> (Vec<String>, Option<CloseCode>) {
    let token = format!("Bearer {TOKEN}");
    let (mut socket, _, _guard) = open(ingress, path, &[("authorization", &token)]).await;
    socket.send(Message::text(request)).await.unwrap();
    read_until_close(&mut socket).await
}

pub fn counting(items: i64) -> Arc<Fake> {
    Fake::new(move |_| Reaction::Items((1..=items).map(|n| json!({"n": n})).collect(), Some(Ok(()))))
}

#[tokio::test]
async fn each_item_is_a_text_frame_and_the_stream_ends_with_a_close_frame() {
    let (texts, code) = exchange(&ingress(counting(3), |_| {}), "/v1/demo/Watch", r#"{"messages":"3"}"#).await;
    assert_eq!(
        (texts, code),
        (vec![r#"{"n":"1"}"#.into(), r#"{"n":"2"}"#.into(), r#"{"n":"3"}"#.into()], Some(CloseCode::Normal))
    );
    let (texts, code) = exchange(&ingress(counting(0), |_| {}), "/v1/demo/Watch", "").await;
    assert_eq!((texts.len(), code), (0, Some(CloseCode::Normal)));
}

#[tokio::test]
async fn a_non_streaming_endpoint_sends_one_reply() {
    let ingress = ingress(Fake::echo(), |_| {});
    for (path, request) in [
        ("/v1/demo/Credit", r#"{"amount":"5"}"#),
        ("/v1/demo/Demo/credit", r#"{"amount":5}"#),
        ("/v1/demo/Credit?amount=5", ""),
        ("/v1/demo/Credit?amount=7&id=x", r#"{"amount":5}"#),
    ] {
        let (texts, code) = exchange(&ingress, path, request).await;
        assert_eq!(
            (texts, code),
            (vec![r#"{"balance":"5","note":"","part":null}"#.into()], Some(CloseCode::Normal)),
            "{path}"
        );
    }
}

#[tokio::test]
async fn a_failed_call_sends_one_error_frame_and_closes() {
    let rejection = Reason::bad_request("insufficient_credit").because("has 1, needs 2");
    let fake = Fake::new(move |_| Reaction::Fail(rejection.clone()));
    let server = ingress(fake.clone(), |_| {});
    let good = format!("Bearer {TOKEN}");
    let rows = [
        ("/v1/demo/Credit", "Bearer cmn_wrong", "{}", 401, "unauthorized", "v1"),
        ("/v1/nobody/Credit", "Bearer cmn_wrong", "{}", 401, "unauthorized", "v1"),
        ("/v1/nobody/Credit", &good, "{}", 404, "no_such_service", "v1"),
        ("/v1/demo/Nothing", &good, "{}", 404, "no_such_endpoint", "v1"),
        ("/v1/demo/Other/Credit", &good, "{}", 404, "no_such_endpoint", "v1"),
        ("/somewhere", &good, "{}", 404, "no_such_path", "v1"),
        ("/v1/demo/Credit", &good, "{", 400, "bad_body", "demo.credit"),
        ("/v1/demo/Credit", &good, "[1]", 400, "bad_body", "demo.credit"),
        ("/v1/demo/Credit?amount=x", &good, "{}", 400, "bad_body", "demo.credit"),
        ("/v1/demo/Credit", &good, "{}", 400, "insufficient_credit", "demo.credit"),
    ];
    for (path, key, request, code, reason, id) in rows {
        let (mut socket, _, _guard) = open(&server, path, &[("authorization", key)]).await;
        let early = tokio::time::timeout(Duration::from_millis(20), socket.next()).await;
        assert!(early.is_err(), "{path}: {early:?} came before the request");
        socket.send(Message::text(request)).await.unwrap();
        let (texts, closed) = read_until_close(&mut socket).await;
        let error: Value = serde_json::from_str(&texts[0]).unwrap();
        assert_eq!((texts.len(), closed), (1, Some(CloseCode::Policy)), "{path} {request}");
        assert_eq!(
            (&error["code"], &error["reason"], &error["id"]),
            (&json!(code), &json!(reason), &json!(id)),
            "{path}"
        );
    }
    assert_eq!(fake.seen().len(), 1);
}

#[tokio::test]
async fn a_browser_sends_its_token_as_a_subprotocol_which_is_echoed() {
    let ingress = ingress(Fake::echo(), |_| {});
    for (offered, key) in [(TOKEN.to_string(), TOKEN), (format!("bearer, {TOKEN}"), TOKEN)] {
        let (mut socket, response, _guard) =
            open(&ingress, "/v1/demo/Credit", &[("sec-websocket-protocol", &offered)]).await;
        assert_eq!(response.headers()["sec-websocket-protocol"], key);
        socket.send(Message::text("{}")).await.unwrap();
        assert_eq!(read_until_close(&mut socket).await.0, [r#"{"balance":"0","note":"","part":null}"#]);
    }
    let (mut socket, response, _guard) =
        open(&ingress, "/v1/demo/Credit", &[("sec-websocket-protocol", "something")]).await;
    assert_eq!(response.headers()["sec-websocket-protocol"], "something");
    socket.send(Message::text("{}")).await.unwrap();
    assert!(read_until_close(&mut socket).await.0[0].contains("Unauthorized"));
    // The subprotocol counts as a token only in a WebSocket handshake.
    let plain = request("POST", "/v1/demo/Credit", &[("sec-websocket-protocol", TOKEN)], "{}");
    assert_eq!(send(&ingress, plain).await.code, 401);
}

#[tokio::test]
async fn later_frames_are_ignored_and_the_request_must_be_text() {
    let (reply_sender, reply_receiver) = tokio::sync::oneshot::channel();
    let reply_receiver = std::sync::Mutex::new(Some(reply_receiver));
    let fake = Fake::new(move |_| Reaction::Later(reply_receiver.lock().unwrap().take().unwrap()));
    let server = ingress(fake.clone(), |_| {});
    let token = format!("Bearer {TOKEN}");
    let (mut socket, _, _guard) = open(&server, "/v1/demo/Credit", &[("authorization", &token)]).await;
    for text in ["{}", "{\"amount\":7}", "nonsense"] {
        socket.send(Message::text(text)).await.unwrap();
    }
    socket.send(Message::binary(vec![0xff])).await.unwrap();
    socket.send(Message::Ping(vec![1].into())).await.unwrap();
    assert_eq!(socket.next().await.unwrap().unwrap(), Message::Pong(vec![1].into()));
    reply_sender.send(credited(1)).unwrap();
    assert_eq!((read_until_close(&mut socket).await.0.len(), fake.seen().len()), (1, 1));
    let (mut socket, _, _guard) = open(&server, "/v1/demo/Credit", &[("authorization", &token)]).await;
    socket.send(Message::binary("{}")).await.unwrap();
    assert!(read_until_close(&mut socket).await.0[0].contains("must be a text frame"));
}

#[tokio::test(start_paused = true)]
async fn a_client_that_sends_no_request_is_disconnected() {
    let server = ingress(Fake::echo(), |_| {});
    let begun = Instant::now();
    let (mut socket, _, _guard) = open(&server, "/v1/demo/Watch", &[]).await;
    let (texts, code) = read_until_close(&mut socket).await;
    assert!(texts[0].contains("request_too_slow"), "{texts:?}");
    assert_eq!((code, begun.elapsed().as_secs()), (Some(CloseCode::Policy), REQUEST_TIMEOUT.as_secs()));
    assert_eq!(server.gate.inside(Counted::Socket), 0);
}

fn endless() -> Arc<Fake> {
    Fake::new(|_| Reaction::Items(vec![], None))
}

#[tokio::test(start_paused = true)]
async fn a_client_stays_connected_only_while_it_answers_pings() {
    let server = ingress(endless(), |_| {});
    let token = format!("Bearer {TOKEN}");
    let (mut socket, _, _guard) = open(&server, "/v1/demo/Watch", &[("authorization", &token)]).await;
    socket.send(Message::text("{}")).await.unwrap();
    let mut pings = vec![];
    let begun = Instant::now();
    while pings.len() < 8 {
        // Reading queues the pong, and flushing sends it.
        match socket.next().await.unwrap().unwrap() {
            Message::Ping(_) => pings.push(begun.elapsed().as_secs()),
            other => panic!("{other:?}"),
        }
        socket.flush().await.unwrap();
    }
    let every = PING_EVERY.as_secs();
    // The first ping signals that the stream is live.
    assert_eq!(pings, (0..8).map(|n| n * every).collect::<Vec<_>>());
    assert_eq!(server.gate.inside(Counted::Stream), 1);
    // From here on the client does not read.
    let silent = Instant::now();
    while server.gate.inside(Counted::Stream) > 0 {
        tokio::time::sleep_until(Instant::now() + Duration::from_secs(1)).await;
    }
    let took = silent.elapsed().as_secs();
    assert!((PONG_TIMEOUT.as_secs()..PONG_TIMEOUT.as_secs() + 2).contains(&took), "{took} s");
}

#[tokio::test(start_paused = true)]
async fn a_stalled_reader_pauses_its_stream_and_is_then_disconnected() {
    let server = ingress(counting(100_000), |_| {});
    let token = format!("Bearer {TOKEN}");
    let (mut socket, _, _guard) = open(&server, "/v1/demo/Watch", &[("authorization", &token)]).await;
    socket.send(Message::text("{}")).await.unwrap();
    let begun = Instant::now();
    while server.gate.inside(Counted::Stream) == 0 {
        tokio::task::yield_now().await;
    }
    while server.gate.inside(Counted::Stream) > 0 {
        tokio::time::sleep_until(Instant::now() + Duration::from_secs(1)).await;
    }
    let took = begun.elapsed();
    assert!(took >= Duration::from_secs(20) && took <= PONG_TIMEOUT + Duration::from_secs(1), "{took:?}");
    let (texts, code) = read_until_close(&mut socket).await;
    assert!(texts.len() < 10_000 && code.is_none(), "expected few items and no close frame, got {} items", texts.len());
}

#[tokio::test]
async fn a_client_that_disconnects_ends_its_stream() {
    let server = ingress(endless(), |_| {});
    let token = format!("Bearer {TOKEN}");
    for sends_close in [true, false] {
        let (mut socket, _, _guard) = open(&server, "/v1/demo/Watch", &[("authorization", &token)]).await;
        socket.send(Message::text("{}")).await.unwrap();
        while server.gate.inside(Counted::Stream) == 0 {
            tokio::task::yield_now().await;
        }
        assert_eq!((server.gate.inside(Counted::Socket), server.gate.inside(Counted::Call)), (1, 0));
        if sends_close {
            let close = CloseFrame { code: CloseCode::Normal, reason: Default::default() };
            socket.close(Some(close)).await.unwrap();
            assert_eq!(read_until_close(&mut socket).await.1, Some(CloseCode::Normal));
        }
        drop(socket);
        while server.gate.inside(Counted::Stream) + server.gate.inside(Counted::Socket) > 0 {
            tokio::task::yield_now().await;
        }
    }
}

#[tokio::test]
async fn a_stopping_node_closes_sockets_with_the_going_away_code() {
    let server = ingress(endless(), |_| {});
    let token = format!("Bearer {TOKEN}");
    for sends_request in [true, false] {
        let (mut socket, _, guard) = open(&server, "/v1/demo/Watch", &[("authorization", &token)]).await;
        if sends_request {
            socket.send(Message::text("{}")).await.unwrap();
            while server.gate.inside(Counted::Stream) == 0 {
                tokio::task::yield_now().await;
            }
        }
        guard.stopper.stop();
        assert_eq!(read_until_close(&mut socket).await, (vec![], Some(CloseCode::Away)));
    }
}

#[tokio::test]
async fn a_socket_over_the_limit_gets_an_error() {
    let bounds = Bounds { sockets: 1, ..Bounds::default() };
    let server = ingress(endless(), |ingress| ingress.gate = AdmissionLimiter::new(bounds));
    let token = format!("Bearer {TOKEN}");
    let (_first, _, _one) = open(&server, "/v1/demo/Watch", &[("authorization", &token)]).await;
    while server.gate.inside(Counted::Socket) == 0 {
        tokio::task::yield_now().await;
    }
    let (mut socket, _, _two) = open(&server, "/v1/demo/Watch", &[("authorization", &token)]).await;
    let (texts, _) = read_until_close(&mut socket).await;
    assert!(texts.len() == 1 && texts[0].contains("overloaded"), "{texts:?}");
    let bounds = Bounds { streams: 0, ..Bounds::default() };
    let (texts, _) =
        exchange(&ingress(endless(), |ingress| ingress.gate = AdmissionLimiter::new(bounds)), "/v1/demo/Watch", "{}")
            .await;
    assert!(texts.len() == 1 && texts[0].contains("overloaded"), "{texts:?}");
}

#[tokio::test]
async fn an_oversized_or_non_utf8_request_gets_an_error() {
    let server = ingress(Fake::echo(), |_| {});
    let token = format!("Bearer {TOKEN}");
    let rows = [
        (token.as_str(), (8 << 20) + 1, "too_large", CloseCode::Size),
        (token.as_str(), (1 << 20) + 1, "too_large", CloseCode::Size),
        // The request of an unauthenticated client is not read to its end.
        ("Bearer cmn_wrong", (64 << 10) + 1, "too_large", CloseCode::Size),
    ];
    for (key, length, reason, code) in rows {
        let (mut socket, _, _guard) = open(&server, "/v1/demo/Credit", &[("authorization", key)]).await;
        let request = format!(r#"{{"id":"{}"}}"#, "x".repeat(length));
        let (mut out, mut input) = (&mut socket).split();
        let sending = out.send(Message::text(request));
        let receiving = async {
            let first = input.next().await.unwrap().unwrap().into_text().unwrap().to_string();
            (first, input.next().await.unwrap().unwrap())
        };
        let (_, (text, closed)) = tokio::join!(sending, receiving);
        assert!(text.contains(reason), "{length}: {text}");
        assert!(matches!(closed, Message::Close(Some(close)) if close.code == code), "{length}");
    }
}

#[tokio::test]
async fn in_dev_mode_another_site_cannot_make_calls() {
    let fake = Fake::echo();
    let server = ingress(fake.clone(), |ingress| ingress.access = Access::dev(TOKEN, "local"));
    let foreign: &[&[(&str, &str)]] = &[
        &[("origin", "http://evil.example")],
        &[("origin", "null")],
        &[("origin", "http://localhost.evil.example:8080")],
        &[("sec-fetch-site", "cross-site")],
        &[("origin", "http://evil.example"), ("sec-websocket-protocol", "anything")],
    ];
    for headers in foreign {
        let (mut socket, _, _guard) = open(&server, "/v1/demo/Credit", headers).await;
        socket.send(Message::text("{}")).await.unwrap();
        let (texts, _) = read_until_close(&mut socket).await;
        assert!(texts.len() == 1 && texts[0].contains("foreign_origin"), "{headers:?}: {texts:?}");
    }
    assert!(fake.seen().is_empty());
    // A front end on another port of this machine.
    let own = [("origin", "http://localhost:3000"), ("sec-fetch-site", "same-site")];
    let (mut socket, _, _guard) = open(&server, "/v1/demo/Credit", &own).await;
    socket.send(Message::text("{}")).await.unwrap();
    assert!(read_until_close(&mut socket).await.0[0].contains("balance"));
}

#[tokio::test]
async fn a_bad_handshake_is_an_ordinary_error() {
    let server = ingress(Fake::echo(), |_| {});
    for (name, value) in [("sec-websocket-version", "12"), ("connection", "close")] {
        let (pipe, _guard) = pipe(&server, 64 << 10);
        let mut request = "ws://localhost:8080/v1/demo/Credit".into_client_request().unwrap();
        request.headers_mut().insert(http_name(name), value.parse().unwrap());
        // The client sends the invalid header unchecked, so the error must come from the node.
        match client_async(request, pipe).await {
            Err(tungstenite::Error::Http(response)) => {
                assert_eq!(response.status(), 400, "{name}");
                assert_eq!(response.headers()["sec-websocket-version"], "13");
            }
            other => panic!("{name}: {:?}", other.err()),
        }
    }
}
