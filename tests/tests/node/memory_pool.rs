//! Pictures, functions, SQL and downloads wait for the memory of a small node, instead of failing.

use anyhow::{Result, bail, ensure};
use futures::StreamExt;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use serde_json::json;
use std::time::Duration;
use tests::small_node::SmallNode;
use tests::{visitor, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;

const TIMEOUT: Duration = Duration::from_secs(60);

async fn until_pool_holds(small: &SmallNode, bytes: usize) -> Result<()> {
    let is_reached =
        || async { Ok((small.node.metric("memory_pool_used_bytes").await? == bytes as f64).then_some(())) };
    wait::until(&format!("the pool to hold {bytes} bytes"), TIMEOUT, is_reached).await
}

#[tokio::test]
async fn a_gallery_gets_all_its_thumbnails_beside_waiting_functions_and_an_endless_query() -> Result<()> {
    let small = SmallNode::start().await?;
    let photo = small.store_photo(640).await?;
    let endless =
        "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers) SELECT max(n) FROM numbers";
    let gallery = async {
        small.server.until_open(30).await?;
        small.show_gallery(&photo).await.map(|()| small.server.release())
    };
    let work = async {
        until_pool_holds(&small, 72 << 20).await?;
        // The query must give way, and run again with less.
        tokio::try_join!(small.call_at_once("wait", 30), gallery).map(drop)
    };
    tokio::select! {
        biased;
        done = work => done?,
        reply = small.call("db/Sql", json!({"sql": endless}), 60) => bail!("the query got {}", reply?.text()),
    }
    small.node.check_no_panic()
}

#[tokio::test]
async fn thirty_functions_wait_at_once_and_those_that_find_no_memory_do_not_run() -> Result<()> {
    let small = SmallNode::start().await?;
    let overload = async {
        small.server.until_open(30).await?;
        let call = |_| small.call("function/Call", json!({"name": "wait", "request": {}}), 6);
        let mut calls: FuturesUnordered<_> = (0..20).map(call).collect();
        // At most five more fit. They are still waiting for the server when the others are refused.
        for _ in 0..15 {
            let error = calls.next().await.expect("20 calls were made")?.json()?;
            ensure!(error["code"] == 429 && error["outcome"] == "not_run", "{error}");
        }
        small.server.release();
        Ok(())
    };
    tokio::try_join!(small.call_at_once("wait", 30), overload)?;
    ensure!(small.server.counts().seen.len() <= 35);
    until_pool_holds(&small, 0).await?;
    small.node.check_no_panic()
}

#[tokio::test]
async fn functions_that_fill_their_share_can_still_grow_and_call_other_work() -> Result<()> {
    let small = SmallNode::start().await?;
    let grow = r#"export const grow = async () => {
      await commons.call("cache", "Increment", { key: "runs", value: 1 });
      const held = new Uint8Array(40 << 20);
      await new Promise((resolve) => setTimeout(resolve, 200));
      return { n: held[0] };
    };"#;
    small.node.caller().deploy("grow", grow, json!({"scopes": ["cache"]})).await?;
    small.call_at_once("grow", 12).await?;

    let outer = r#"export const outer = async () => {
      await fetch(process.env.SERVER, { method: "POST", headers: { "idempotency-key": crypto.randomUUID() } });
      await commons.call("db", "Sql", { sql: "SELECT 1" });
      return commons.call("function", "Call", { name: "wait", request: {} });
    };"#;
    let settings = json!({"scopes": ["db", "function"], "env_vars": {"SERVER": small.server.url}, "timeout": 60});
    small.node.caller().deploy("outer", outer, settings).await?;
    let release = async { small.server.until_open(30).await.map(|()| small.server.release()) };
    tokio::try_join!(small.call_at_once("outer", 36), release)?;
    small.node.check_no_panic()
}

#[tokio::test]
async fn a_query_that_outgrows_its_first_reservation_gets_its_whole_limit() -> Result<()> {
    let small = SmallNode::start().await?;
    let reply = small.call("db/Sql", json!({"sql": "SELECT length(hex(zeroblob(25000000)))"}), 60).await?;
    assert_eq!(reply.done()?["rows"], json!([[50_000_000]]));
    until_pool_holds(&small, 0).await?;
    small.node.check_no_panic()
}

#[tokio::test]
async fn a_stalled_download_frees_its_piece_and_continues_later() -> Result<()> {
    let (small, content) = (SmallNode::start().await?, visitor::content(8 << 20));
    let http = small.node.caller();
    let upload = http.link("space/Upload", json!({"name": "film"})).await?;
    ensure!(http.visitor().send("PUT", &upload, &[], &content).await?.code < 300);
    let link = http.link("space/Download", json!({"name": "film"})).await?;
    let open = async |_| {
        let socket = TcpSocket::new_v4()?;
        socket.set_recv_buffer_size(64 << 10)?;
        let mut stream = socket.connect(http.at).await?;
        let head = format!("GET {link} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", http.at);
        stream.write_all(head.as_bytes()).await.map(|()| stream)
    };
    let mut stalled = try_join_all((0..3).map(open)).await?;
    until_pool_holds(&small, 3 * (128 << 10)).await?;
    let mut received = vec![];
    stalled[0].read_to_end(&mut received).await?;
    ensure!(received.starts_with(b"HTTP/1.1 200") && received.ends_with(&content));
    drop(stalled);
    until_pool_holds(&small, 0).await?;
    small.node.check_no_panic()
}
