//! Accounts across a cluster: revocation reaches every node (P22), and one rate limit covers all nodes.

use anyhow::{Context, Result};
use client::Client;
use serde_json::json;
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::wait::pass;

const TAKES_EFFECT_WITHIN: Duration = Duration::from_secs(1);
/// This call needs no quorum, so only the ingress can refuse it.
const HELLO: &str = "/v1/helloworld/Call";

/// Starts three nodes, and returns a client of the same account for each of them.
async fn start() -> Result<(Cluster, Vec<Http>)> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 4 }, None).await?;
    cluster.settled(Duration::from_secs(60)).await?;
    let token = cluster.http(0).new_account("acme").await?.token;
    let callers = cluster.http_clients(0).iter().map(|listener| Http::new(listener.at, token.clone())).collect();
    Ok((cluster, callers))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_token_works_at_once_and_a_revoked_one_fails_everywhere_within_a_second() -> Result<()> {
    let (mut cluster, callers) = start().await?;
    let (root, none) = (cluster.http(0), json!({}));
    for caller in &callers {
        caller.call(HELLO, &none).await?.done()?;
        Http::new(caller.at, root.new_token("acme", &["*"]).await?.token).call(HELLO, &none).await?.done()?;
    }
    let client = Client::builder().node(cluster.nodes[1].listen().to_string());
    let client = client.token(callers[1].token.clone().unwrap_or_default()).connect().await?;
    client.call_json("helloworld", "Call", &none).await?;
    let mut stream = callers[2].follow("/v1/mq/Subscribe", &json!({"topic": "t"})).await?;

    let me = callers[0].call_account("Whoami", json!({})).await?;
    root.call_account("RevokeToken", json!({"account": "acme", "id": me["token"]})).await?;
    pass(TAKES_EFFECT_WITHIN).await;
    for caller in &callers {
        assert_eq!(caller.call(HELLO, &none).await?.code, 401);
    }
    assert_eq!(
        client.call_json("helloworld", "Call", &none).await.unwrap_err().answer().map(|error| error.code),
        Some(401),
        "the revoked token must also fail on an open connection"
    );
    assert!(stream.next().await?.context("the stream ended without an error")?.to_string().contains("unauthorized"));

    // A node without a quorum cannot know which tokens were revoked.
    let acme = root.new_token("acme", &["*"]).await?;
    acme.call(HELLO, &none).await?.done()?;
    cluster.nodes[1].kill()?;
    cluster.nodes[2].kill()?;
    pass(TAKES_EFFECT_WITHIN).await;
    assert_eq!(acme.call(HELLO, &none).await?.code, 503);
    acme.send("GET", "/v1/wallet/Balance", &[("Commons-Stale-Ok", "true")], b"").await?.done()?;
    root.get("/status").await?.done()?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rate_limit_applies_to_the_whole_cluster() -> Result<()> {
    const RATE: u32 = 5;
    let (cluster, callers) = start().await?;
    cluster.http(0).call_account("Update", json!({"account": "acme", "quotas": [{"calls_per_second": RATE}]})).await?;
    let (began, mut done) = (Instant::now(), 0);
    for caller in callers.iter().cycle().take(150) {
        let reply = caller.call(HELLO, &json!({})).await?;
        assert!(matches!(reply.code, 200 | 429), "{}", reply.text());
        done += u32::from(reply.code == 200);
    }
    let calls_max = f64::from(RATE) * (1.0 + began.elapsed().as_secs_f64());
    assert!(done >= RATE && f64::from(done) <= calls_max, "{done} calls were admitted, expected {RATE} to {calls_max}");
    cluster.check_no_panic()
}
