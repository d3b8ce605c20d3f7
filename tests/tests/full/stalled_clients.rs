//! A thousand clients that never read keep a node with 512 MiB within its budget, and an ordinary client is answered.

use anyhow::{Result, ensure};
use bytes::{Bytes, BytesMut};
use futures::SinkExt;
use serde_json::{Value, json};
use std::any::Any;
use std::time::Duration;
use tests::small_node::{BUDGET_BYTES, SmallNode};
use tests::{Node, wait};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use wire::codec;
use wire::frame::{Frame, Kind};
use wire::rpc::{Body, Call, Hello, RequestId};

const CLIENTS: usize = 1_000;
/// Its reply has 4 MB, which is more than the system's buffers take.
const READ: &str = r#"{"table": "notes", "limit": 1000}"#;

#[derive(Clone, Copy, Debug)]
enum Protocol {
    Http1,
    Http2,
    WebSocket,
    Pings,
    Rpc,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_that_never_read_http1_keep_a_small_node_within_its_budget() -> Result<()> {
    check(Protocol::Http1).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_that_never_read_http2_keep_a_small_node_within_its_budget() -> Result<()> {
    check(Protocol::Http2).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_that_never_read_a_web_socket_keep_a_small_node_within_its_budget() -> Result<()> {
    check(Protocol::WebSocket).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_that_never_read_their_pongs_keep_a_small_node_within_its_budget() -> Result<()> {
    check(Protocol::Pings).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_that_never_read_rpc_keep_a_small_node_within_its_budget() -> Result<()> {
    check(Protocol::Rpc).await
}

async fn check(protocol: Protocol) -> Result<()> {
    let small = SmallNode::start().await?;
    for _ in 0..200 {
        small.call("db/Create", json!({"table": "notes", "record": {"text": "x".repeat(20_000)}}), 10).await?.done()?;
    }
    let (mut clients, mut peak) = (vec![], 0);
    for number in 1..=CLIENTS {
        clients.push(stall(&small.node, protocol).await?);
        if number % 20 == 0 {
            // This read waits behind those of the stalled clients.
            let page = small.call("db/Read", serde_json::from_str::<Value>(READ)?, 60).await?.done()?;
            ensure!(page["records"].as_array().is_some_and(|records| records.len() == 200));
        }
        peak = small.node.memory("RssAnon")?.max(peak);
    }
    println!("{protocol:?}: the node had at most {} MiB of anonymous memory", peak >> 20);
    ensure!(peak < BUDGET_BYTES);
    drop(clients);
    wait::until("the unsent bytes to be freed", Duration::from_secs(90), || async {
        Ok(small.node.metric("unsent_bytes").await.ok().filter(|bytes| *bytes == 0.0))
    })
    .await?;
    small.node.check_no_panic()
}

/// Asks for a large reply, and returns what keeps the connection open.
async fn stall(node: &Node, protocol: Protocol) -> Result<Box<dyn Any>> {
    let token = node.token().unwrap_or_default();
    let (address, bearer) = (node.http(), format!("Bearer {token}"));
    let socket = TcpSocket::new_v4()?;
    socket.set_recv_buffer_size(4 << 10)?;
    let mut stream = socket.connect(if matches!(protocol, Protocol::Rpc) { node.listen() } else { address }).await?;
    match protocol {
        Protocol::Http1 => {
            let head = format!("POST /v1/db/Read HTTP/1.1\r\nHost: {address}\r\nAuthorization: {bearer}\r\n");
            stream.write_all(format!("{head}Content-Length: {}\r\n\r\n{READ}", READ.len()).as_bytes()).await?;
            Ok(Box::new(stream))
        }
        Protocol::Http2 => {
            let (client, connection) = h2::client::Builder::new().initial_window_size(0).handshake(stream).await?;
            tokio::spawn(connection);
            let request = hyper::Request::post(format!("http://{address}/v1/db/Read")).header("authorization", bearer);
            let (response, mut body) = client.ready().await?.send_request(request.body(())?, false)?;
            body.send_data(Bytes::from(READ), true)?;
            Ok(Box::new(response))
        }
        Protocol::WebSocket => {
            let mut request = format!("ws://{address}/v1/db/Read").into_client_request()?;
            request.headers_mut().insert("authorization", bearer.parse()?);
            let (mut socket, _) = client_async(request, stream).await?;
            socket.send(Message::text(READ)).await?;
            Ok(Box::new(socket))
        }
        Protocol::Pings => {
            let (socket, _) = client_async(format!("ws://{address}/v1/_/streams"), stream).await?;
            let mut stream: TcpStream = socket.into_inner();
            // A ping of 125 bytes, whose mask and payload are zeros. 32,000 of them have 4 MB.
            let ping = [&[0x89, 0x80 | 125][..], &[0; 4 + 125]].concat();
            stream.write_all(&ping.repeat(32_000)).await?;
            Ok(Box::new(stream))
        }
        Protocol::Rpc => {
            let (body, request_id) = (Body::Json(wire::Bytes(READ.into())), RequestId::None);
            let call = Call { service: "db".into(), endpoint: "Read".into(), request_id, body, stale_ok: false };
            let mut frames = BytesMut::new();
            let hello = Hello { token, cluster: None, agent: "test".into() };
            Frame::new(Kind::Hello, 0, codec::encode(&hello)?).encode(&mut frames);
            Frame::new(Kind::Call, 1, codec::encode(&call)?).encode(&mut frames);
            stream.write_all(&frames).await?;
            Ok(Box::new(stream))
        }
    }
}
