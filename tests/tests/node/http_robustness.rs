//! Tests slow clients, huge requests, many connections and clients that disappear. Each is bounded, and other clients
//! are served meanwhile.

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use std::io::Write;
use std::time::Duration;
use tests::{Node, Setup, Verb, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// This is longer than the node's own timeouts, which are 20 s for request headers and 30 s for a body.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// This equals the listener's own limit.
const CONNECTIONS_MAX: usize = 4_096;

async fn node() -> Result<Node> {
    Setup::new(Verb::Start)?.arg("--groups").arg("1").start().await
}

/// Checks that the node still serves another client.
async fn check_still_serving(node: &Node) -> Result<()> {
    let reply = node.caller().call("/v1/wallet/Credit", &json!({"amount": 1, "reference": "x"})).await?;
    ensure!(reply.code == 200, "another client's call failed with {}: {}", reply.code, reply.text());
    node.check_no_panic()
}

/// Returns a value from `/proc/PID/status`, in kB.
fn memory_kb(node: &Node, name: &str) -> Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid()))?;
    let line = status.lines().find(|line| line.starts_with(name)).context("the process status lacks the field")?;
    Ok(line.split_whitespace().nth(1).context("the status field has no value")?.parse()?)
}

fn open_files(node: &Node) -> Result<usize> {
    Ok(std::fs::read_dir(format!("/proc/{}/fd", node.pid()))?.count())
}

/// Reads until the connection closes.
async fn read_until_closed(stream: &mut TcpStream) -> Result<String> {
    let mut received = vec![];
    let read = timeout(DISCONNECT_TIMEOUT, stream.read_to_end(&mut received)).await;
    // A reset also counts as closed.
    let _ = read.context("the node did not close the connection")?;
    Ok(String::from_utf8_lossy(&received).into_owned())
}

async fn connect_and_send(node: &Node, text: &[u8]) -> Result<TcpStream> {
    let mut stream = TcpStream::connect(node.http()).await?;
    // The node may reject the request and close the connection before all of it is sent.
    let _ = stream.write_all(text).await;
    Ok(stream)
}

#[tokio::test]
async fn hundreds_of_clients_with_stalled_headers_block_nobody_and_are_disconnected() -> Result<()> {
    let node = node().await?;
    let before = open_files(&node)?;
    let partial_requests: [&[u8]; 5] = [
        b"",
        b"PO",
        b"POST /v1/wallet/Credit HTTP/1.1\r\nHost: x\r\nX-Slow: ",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0\0\0\x40\x01\x04\0\0\0\x01",
    ];
    let mut connections = vec![];
    for n in 0..500 {
        connections.push(connect_and_send(&node, partial_requests[n % partial_requests.len()]).await?);
    }
    check_still_serving(&node).await?;
    // Sending an occasional byte must not reset the timeout.
    wait::pass(Duration::from_secs(10)).await;
    for stream in &mut connections {
        let _ = stream.write_all(b"x").await;
    }
    check_still_serving(&node).await?;
    for mut stream in connections {
        let received = read_until_closed(&mut stream).await?;
        ensure!(!received.contains("200 OK"), "{received}");
    }
    check_still_serving(&node).await?;
    wait::until("the stalled connections to close", DISCONNECT_TIMEOUT, || async {
        Ok((open_files(&node)? <= before + 8).then_some(()))
    })
    .await
}

#[tokio::test]
async fn stalled_bodies_block_nobody_and_are_released_when_their_clients_disconnect() -> Result<()> {
    let node = node().await?;
    let before = open_files(&node)?;
    let token = node.token().context("no token")?;
    let head = |more: &str| {
        format!("POST /v1/wallet/Credit HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {token}\r\n{more}\r\n\r\n{{")
            .into_bytes()
    };
    let mut connections = vec![];
    for n in 0..400 {
        let more = if n % 2 == 0 { "Content-Length: 1000000" } else { "Transfer-Encoding: chunked" };
        connections.push(connect_and_send(&node, &head(more)).await?);
    }
    check_still_serving(&node).await?;
    // Half of the clients close only their sending side, so their requests will never be complete.
    for stream in connections.iter_mut().step_by(2) {
        stream.shutdown().await?;
    }
    for mut stream in connections.drain(..).step_by(2) {
        let received = read_until_closed(&mut stream).await?;
        ensure!(!received.contains("200 OK"), "{received}");
    }
    drop(connections);
    check_still_serving(&node).await?;
    wait::until("the stalled connections to close", DISCONNECT_TIMEOUT, || async {
        Ok((open_files(&node)? <= before + 8).then_some(()))
    })
    .await
}

#[tokio::test]
async fn oversized_request_headers_are_rejected() -> Result<()> {
    let node = node().await?;
    let many: String = (0..200).map(|n| format!("X-{n}: 1\r\n")).collect();
    let rows = [
        format!("GET /healthz HTTP/1.1\r\nHost: x\r\nX: {}\r\n\r\n", "x".repeat(64 << 10)),
        format!("GET /healthz HTTP/1.1\r\nHost: x\r\n{many}\r\n"),
        format!("GET /{} HTTP/1.1\r\nHost: x\r\n\r\n", "x".repeat(70_000)),
        // The headers of these requests are never terminated.
        format!("GET /healthz HTTP/1.1\r\nHost: x\r\nX: {}", "x".repeat(8 << 20)),
        "x".repeat(8 << 20),
    ];
    for text in rows {
        let stream = TcpStream::connect(node.http()).await?;
        let (mut input, mut output) = stream.into_split();
        let sending = tokio::spawn(async move {
            let _ = output.write_all(text.as_bytes()).await;
            output
        });
        let mut received = vec![];
        let _ = timeout(DISCONNECT_TIMEOUT, input.read_to_end(&mut received))
            .await
            .context("the node did not close the connection")?;
        drop(sending.await?);
        let received = String::from_utf8_lossy(&received);
        // With megabytes unread, a connection reset may discard the response.
        let code = received.split(' ').nth(1).unwrap_or("none");
        ensure!(["431", "414", "400", "none"].contains(&code), "{received}");
        check_still_serving(&node).await?;
    }
    Ok(())
}

#[tokio::test]
async fn gzip_bombs_are_rejected_within_bounded_memory() -> Result<()> {
    let node = node().await?;
    let (http, before) = (node.caller(), memory_kb(&node, "VmHWM")?);
    let mut encoder = flate2::write::GzEncoder::new(vec![], flate2::Compression::best());
    let zeros = vec![b' '; 1 << 20];
    for _ in 0..512 {
        encoder.write_all(&zeros)?;
    }
    let bomb = encoder.finish()?;
    ensure!(bomb.len() < 1 << 20, "the gzip bomb should be under 1 MiB, but has {} bytes", bomb.len());
    let headers = [("Content-Encoding", "gzip")];
    let calls = (0..16).map(|_| http.send("POST", "/v1/wallet/Credit", &headers, &bomb));
    for reply in futures::future::try_join_all(calls).await? {
        ensure!(reply.code == 413, "{}: {}", reply.code, reply.text());
        ensure!(reply.json()?["reason"] == "too_large", "{}", reply.text());
    }
    let grew = (memory_kb(&node, "VmHWM")? - before) >> 10;
    // Each of the 16 requests holds at most 8 MiB. Fully decompressed, they would take 8 GiB.
    ensure!(grew < 512, "the node's peak memory grew by {grew} MiB");
    check_still_serving(&node).await
}

/// The node starts with a shell's usual soft limit on open files, which is lower than the number of connections in this
/// test.
#[tokio::test]
async fn the_node_still_answers_after_five_thousand_connections() -> Result<()> {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    let own = rustix::process::Rlimit { current: limit.maximum, ..limit };
    rustix::process::setrlimit(rustix::process::Resource::Nofile, own)?;
    if limit.maximum.is_some_and(|files| files < 12_000) {
        eprintln!("skipping the test: this machine's limit on open files is below 12,000");
        return Ok(());
    }
    let few = ["sh", "-c", "ulimit -Sn 512; exec \"$@\"", "sh"];
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("1").under(few).start().await?;
    let before = memory_kb(&node, "VmRSS")?;
    let connect = |_| async { connect_and_send(&node, b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").await };
    let mut connections: Vec<TcpStream> =
        stream::iter(0..5_000).map(connect).buffer_unordered(64).try_collect().await?;
    let (mut answered, mut refused, mut hung_up) = (0, 0, 0);
    for stream in &mut connections {
        let mut start = [0; 12];
        let read = timeout(DISCONNECT_TIMEOUT, stream.read_exact(&mut start)).await.context("no reply or close")?;
        match (read, &start) {
            (Ok(_), b"HTTP/1.1 200") => answered += 1,
            (Ok(_), b"HTTP/1.1 503") => refused += 1,
            (Ok(_), other) => anyhow::bail!("{}", String::from_utf8_lossy(other)),
            // In a flood, most excess connections are closed without a response.
            (Err(_), _) => hung_up += 1,
        }
    }
    ensure!(answered >= CONNECTIONS_MAX, "too few served: {answered} answered, {refused} refused, {hung_up} closed");
    ensure!(
        answered + refused + hung_up == 5_000 && refused > 0,
        "some excess connections must get 503: {answered} answered, {refused} refused, {hung_up} closed"
    );
    let grew = (memory_kb(&node, "VmRSS")?.saturating_sub(before)) >> 10;
    ensure!(grew < 400, "the node's resident memory grew by {grew} MiB");
    // The node is still at its connection limit, unless it has closed the idle connections. Once they are dropped,
    // other clients can connect.
    drop(connections);
    wait::until("a healthy reply after the flood of connections", DISCONNECT_TIMEOUT, || async {
        let reply = node.caller().get("/healthz").await;
        Ok(reply.is_ok_and(|reply| reply.code == 200).then_some(()))
    })
    .await?;
    check_still_serving(&node).await
}
