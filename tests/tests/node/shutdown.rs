//! Tests what a load balancer sees of a node that stops.

use anyhow::{Result, ensure};
use serde_json::json;
use std::time::Duration;
use tests::{Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_stopping_node_fails_its_polled_health_check_but_keeps_serving() -> Result<()> {
    // The test harness sets the shutdown delay to zero. An empty variable counts as unset, which restores the default.
    let mut node = Setup::new(Verb::Start)?.env("COMMONS_SHUTDOWN_DELAY", "").start().await?;
    let http = node.caller();
    for _ in 0..2 {
        wait::pass(Duration::from_secs(1)).await;
        ensure!(http.get("/readyz").await?.code == 200);
    }
    node.signal("TERM")?;
    let fails = || async { Ok((http.get("/readyz").await?.code == 503).then_some(())) };
    wait::until("a failed health check", TIMEOUT, fails).await?;
    wait::pass(Duration::from_secs(1)).await;
    ensure!(node.caller().get("/readyz").await?.code == 503);
    node.caller().call("/v1/wallet/Credit", &json!({"amount": 1, "reference": "x"})).await?.done()?;
    node.client().await?.call_json("wallet", "Balance", &json!({})).await?;
    ensure!(node.ended(TIMEOUT).await?.code() == Some(0));
    Ok(())
}
