//! A node's memory stays bounded with many idle streams, and with files that are far larger than that bound.

use anyhow::{Context, Result, ensure};
use services::{cache, event, mq, stream};
use std::time::{Duration, Instant};
use tests::{Setup, Verb, http::Http, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(60);
const MIB: u64 = 1 << 20;

/// Returns a size that an environment variable can raise for a manual run.
fn size_from_env(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|value| value.parse().ok()).unwrap_or(default)
}

#[tokio::test]
async fn the_client_refuses_a_request_that_no_frame_can_hold() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("1").start().await?;
    let request = cache::SetRequest { key: "a".into(), value: "x".repeat(10 << 20), ..Default::default() };
    let error = node.client().await?.call(request).await.err().context("the call succeeded")?;
    ensure!(error.to_string().contains("RPC allows 9 MiB"), "{error}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_streams_use_little_memory() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("4").start().await?;
    let streams = size_from_env("IDLE_STREAMS", 1000);
    let (mut topics, mut feeds, mut clients) = (vec![], vec![], vec![]);
    let before = node.memory("VmRSS")?;
    for n in 0..streams / 2 {
        if n % 1000 == 0 {
            clients.push(node.client().await?);
        }
        let client = clients.last().context("there is no client")?;
        topics.push(client.stream(mq::SubscribeRequest { topic: format!("t{n}") }).await?);
        let follow = event::ConsumeRequest { topic: format!("t{n}"), ..Default::default() };
        feeds.push(client.stream(follow).await?);
    }
    let after = node.memory("VmRSS")?;
    println!("{streams} idle streams: {} MiB, {} before", after / MIB, before / MIB);
    ensure!(after < before + streams * (40 << 10), "each stream uses {} bytes", (after - before) / streams);
    // The streams still deliver items.
    let publish = event::PublishRequest { topic: "t7".into(), ..Default::default() };
    clients[0].call(publish).await?;
    timeout(TIMEOUT, feeds[7].next()).await?.context("the stream ended early")??;
    node.check_no_panic()
}

/// Returns the median latency of 101 calls, in microseconds.
async fn median(mut call: impl AsyncFnMut() -> Result<()>) -> Result<u128> {
    let mut took = vec![];
    for _ in 0..101 {
        let began = Instant::now();
        call().await?;
        took.push(began.elapsed().as_micros());
    }
    took.sort_unstable();
    Ok(took[took.len() / 2])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_of_a_listing_can_be_read_regardless_of_the_number_of_rows() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("16").start().await?;
    let client = node.client().await?;
    let (rows, mut written) = (size_from_env("ROWS", 1000), 0);
    for wanted in [1000, 10_000, 100_000, 1_000_000].into_iter().filter(|wanted| *wanted <= rows) {
        // Channels are listed from an index over all entities, events from one entity's table, and cache keys in key
        // order.
        let batch = |from: u64| event::PublishBatchRequest {
            topic: "t".into(),
            events: (from..from + 1000).map(|_| event::News::default()).collect(),
            ..Default::default()
        };
        for from in (written..wanted).step_by(1000) {
            client.call(batch(from)).await?;
            let channel = |n: u64| stream::CreateChannelRequest { name: format!("c{n}"), ..Default::default() };
            let made = (from..from + 1000).map(|n| client.call(channel(n)));
            futures::future::try_join_all(made).await?;
            let entry = |n: u64| cache::SetRequest { key: format!("k{n:07}"), value: "v".into(), ..Default::default() };
            let kept = (from..from + 1000)
                .step_by(100)
                .map(|from| client.call(cache::SetManyRequest { entries: (from..from + 100).map(entry).collect() }));
            futures::future::try_join_all(kept).await?;
        }
        written = wanted;
        let cursor = client.call(cache::ListKeysRequest { limit: 500, ..Default::default() }).await?.cursor;
        let keys = median(async || {
            let request = cache::ListKeysRequest { limit: 100, cursor: cursor.clone(), ..Default::default() };
            ensure!(client.call(request).await?.keys.len() == 100);
            Ok(())
        });
        let keys = keys.await?;
        let channels = median(async || {
            let request = stream::ListChannelsRequest { limit: 100, ..Default::default() };
            ensure!(client.call(request).await?.channels.len() == 100);
            Ok(())
        });
        let channels = channels.await?;
        let events = median(async || {
            let request = event::ReadRequest { topic: "t".into(), limit: 100, offset: (wanted / 2) as i32 };
            ensure!(client.call(request).await?.events.len() == 100);
            Ok(())
        });
        let events = events.await?;
        println!("{wanted} rows, a page of 100: {channels} µs by an index, {keys} µs of keys, {events} µs of a table");
    }
    node.check_no_panic()
}

/// Returns deterministic content for the given offset and length.
fn content(at: u64, length: usize) -> Vec<u8> {
    (at..at + length as u64).map(|at| (at.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 56) as u8).collect()
}

/// Uploads the file from offset `at` on. If `interrupt_at` is set, the upload is interrupted at that offset.
async fn put(http: &Http, size: u64, at: u64, interrupt_at: Option<u64>) -> Result<String> {
    let mut stream = TcpStream::connect(http.at).await?;
    let head = format!(
        "PUT /v1/file/site/big HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nAuthorization: Bearer {}\r\n\
         Idempotency-Key: big\r\nUpload-Offset: {at}\r\nContent-Length: {}\r\n\r\n",
        http.at,
        http.token.as_deref().unwrap_or_default(),
        size - at,
    );
    stream.write_all(head.as_bytes()).await?;
    let (end, mut at) = (interrupt_at.unwrap_or(size), at);
    while at < end {
        let length = (end - at).min(64 << 10) as usize;
        stream.write_all(&content(at, length)).await?;
        at += length as u64;
    }
    if interrupt_at.is_some() {
        return Ok(String::new());
    }
    let mut reply = String::new();
    stream.read_to_string(&mut reply).await?;
    Ok(reply)
}

/// Downloads and checks the file from offset `at` to `end`.
async fn get(http: &Http, at: u64, end: u64) -> Result<()> {
    let mut stream = TcpStream::connect(http.at).await?;
    let head = format!(
        "GET /v1/file/site/big HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nAuthorization: Bearer {}\r\nRange: bytes={at}-\r\n\r\n",
        http.at,
        http.token.as_deref().unwrap_or_default(),
    );
    stream.write_all(head.as_bytes()).await?;
    let mut head = vec![];
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await?);
    }
    ensure!(head.starts_with(b"HTTP/1.1 206"), "{}", String::from_utf8_lossy(&head));
    let mut at = at;
    let mut piece = vec![0; 64 << 10];
    while at < end {
        let length = stream.read(&mut piece).await?;
        ensure!(length > 0, "the download ended after {at} bytes");
        ensure!(piece[..length] == content(at, length), "wrong content after offset {at}");
        at += length as u64;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_transfer_resumes_after_a_kill_and_is_never_held_in_memory() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.arg("--groups").arg("4").start().await?;
    let size = size_from_env("FILE_MIB", 100) * MIB + 77;
    let http = node.caller();
    put(&http, size, 0, Some(size / 2)).await?;
    node.kill()?;
    node.restart().await?;
    let key = [("Idempotency-Key", "big")];
    let progress = http.send("HEAD", "/v1/file/site/big", &key, b"").await;
    let at: u64 = match &progress {
        Ok(reply) => reply.header("upload-offset").context("the reply has no Upload-Offset header")?.parse()?,
        Err(lost) => anyhow::bail!("{lost}"),
    };
    ensure!(at > size / 3 && at <= size / 2, "{at} of {size} bytes have arrived");
    let (before, began) = (node.memory("VmRSS")?, Instant::now());
    let reply = put(&http, size, at, None).await?;
    ensure!(reply.starts_with("HTTP/1.1 200"), "{reply}");
    let up = began.elapsed();
    get(&http, 0, size / 2).await?;
    let down = began.elapsed() - up;
    get(&http, size / 2 - 5, size).await?;
    let peak = node.memory("VmHWM")?;
    println!(
        "{} MiB up within {up:?}, as many down within {down:?}; {} MiB at most, {} before",
        (size - at) / MIB,
        peak / MIB,
        before / MIB
    );
    ensure!(peak < before + 128 * MIB, "the node's memory grew by {} MiB", (peak - before) / MIB);
    // A deleted file can no longer be read.
    ensure!(http.send("DELETE", "/v1/file/site/big", &[], b"").await?.code == 204);
    wait::until("a 404 reply", TIMEOUT, || async {
        Ok((http.get("/v1/file/site/big").await?.code == 404).then_some(()))
    })
    .await?;
    node.check_no_panic()
}
