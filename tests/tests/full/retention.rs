//! Tests the retention periods in `docs/retention.md` that need real nodes. The catalogue's tests check the others.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::faults::FastForward;
use tests::http::Http;
use tests::{Setup, Verb};

/// How long before and after each time limit the tests make their checks. Real time passes too, so the margin must be
/// longer than the tests' calls take.
const MARGIN: Duration = Duration::from_secs(15);

#[tokio::test]
async fn a_token_and_the_reply_that_contains_it_expire() -> Result<()> {
    let (reply_kept, ttl) = (Duration::from_mins(10), Duration::from_mins(15));
    let mut clock = FastForward::new()?;
    let node = clock.install(Setup::new(Verb::Start)?).start().await?;
    let operator = node.caller();
    operator.call_account("Create", json!({"account": "acme"})).await?;
    let request = json!({"account": "acme", "scopes": ["*"], "ttl": ttl.as_secs()});
    let create = || async { operator.call_with_id("/v1/account/CreateToken", &request, "first").await?.done() };
    let first = create().await?;
    let acme = Http::new(node.http(), Some(first["secret"].as_str().context("the reply has no secret")?.into()));

    clock.advance(reply_kept - MARGIN)?;
    ensure!(create().await? == first, "a retry got a different token");
    clock.advance(2 * MARGIN)?;
    ensure!(create().await?["secret"] != first["secret"], "the secret is still stored");

    clock.advance(ttl - reply_kept - 2 * MARGIN)?;
    acme.get("/v1/wallet/Balance").await?.done()?;
    clock.advance(2 * MARGIN)?;
    let refused = acme.get("/v1/wallet/Balance").await?;
    ensure!(refused.code == 401, "{}", refused.text());
    node.check_no_panic()
}

#[tokio::test]
async fn a_node_without_a_quorum_accepts_a_cached_token_for_only_a_minute() -> Result<()> {
    let mut clock = FastForward::new()?;
    let size = Size { nodes: 3, groups: 1 };
    let mut cluster = Cluster::start_with(size, None, |_, setup| Ok(clock.install(setup))).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    let acme = cluster.http(0).new_account("acme").await?;
    let read = || acme.send("GET", "/v1/wallet/Balance", &[("Commons-Stale-Ok", "true")], b"");
    let checked = Instant::now();
    acme.get("/v1/wallet/Balance").await?.done()?;
    cluster.nodes[1].kill()?;
    cluster.nodes[2].kill()?;

    clock.advance(Duration::from_mins(1) - MARGIN - checked.elapsed())?;
    read().await?.done()?;
    clock.advance(2 * MARGIN)?;
    let refused = read().await?;
    ensure!(refused.code == 503, "{}", refused.text());
    cluster.check_no_panic()
}
