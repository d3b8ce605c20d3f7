//! Tests the limit on the retries that wait for a running attempt.

use super::{assert_error, node};
use anyhow::{Context, Result};
use serde_json::json;
use std::time::Duration;
use tests::slow_server::SlowServer;
use tests::wait;
use tokio::task::JoinSet;

const WAITING_MAX: usize = 256;
const ASK: &str = "exports.ask = async ({ body: { server } }) => {
    await fetch(server, { method: 'POST', headers: { 'Idempotency-Key': 'ask' } });
    return { done: true } }";

#[tokio::test]
async fn a_retry_beyond_the_limit_is_refused_and_the_others_get_the_result() -> Result<()> {
    let node = node().await?;
    node.caller().deploy("ask", ASK, json!({"timeout": 120})).await?;
    let server = SlowServer::start(Duration::ZERO, |body| body).await?;
    let call = || {
        let (http, request) = (node.caller(), json!({"name": "ask", "request": {"server": server.url}}));
        async move { http.call_with_id("/v1/function/Call", &request, "one").await?.json() }
    };
    let mut calls = JoinSet::new();
    calls.spawn(call());
    server.until_open(1).await?;
    // No endpoint shows when the attempt has been marked as running.
    wait::pass(Duration::from_secs(8)).await;
    for _ in 0..=WAITING_MAX {
        calls.spawn(call());
    }
    let refused = calls.join_next().await.context("no call")???;
    assert_error(&refused, "too_many_calls", "too many retries are waiting");
    assert_eq!(refused["outcome"], "unknown");
    server.release();
    for reply in calls.join_all().await {
        assert_eq!(reply?["response"], json!({"done": true}));
    }
    assert_eq!(server.counts().seen["ask"], 1);
    node.check_no_panic()
}
