//! With `--services`, nodes run only some services or none, and every endpoint still works through every node.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::{Setup, Verb};

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_runs_only_on_its_configured_nodes_and_can_be_called_through_any_node() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 1, groups: 4 }, None).await?;
    for services in ["none", "cache"] {
        let setup = Setup::new(Verb::Start)?.token(&cluster.nodes[0].token().context("no token")?)?;
        let setup = setup.arg("--join").arg(cluster.nodes[0].listen().to_string());
        let setup = setup.arg("--secret-file").arg(cluster.nodes[0].path("secret"));
        cluster.nodes.push(setup.arg("--services").arg(services).start().await?);
    }
    cluster.settled(TIMEOUT).await?;
    for number in 0..3 {
        let http = cluster.http(number);
        let describe = |what: &str| format!("{what} through node {}", number + 1);
        http.call("/v1/id/Generate", &json!({"type": "snowflake"}))
            .await?
            .done()
            .with_context(|| describe("id.Generate"))?;
        http.call("/v1/time/Now", &json!({})).await?.done().with_context(|| describe("time.Now"))?;
        http.call("/v1/password/Generate", &json!({})).await?.done().with_context(|| describe("password.Generate"))?;
        http.call("/v1/cache/Increment", &json!({"key": "k", "value": 1})).await?.done()?;
        let keys =
            http.call("/v1/cache/ListKeys", &json!({})).await?.done().with_context(|| describe("cache.ListKeys"))?;
        ensure!(keys["keys"] == json!(["k"]), "{keys}");
        let body = json!({"name": "Ada", "messages": 3});
        let items = http.call("/v1/helloworld/Stream", &body).await?;
        ensure!(
            items.code == 200 && items.text().matches("Ada").count() == 3,
            "{}: {}",
            describe("helloworld.Stream"),
            items.text()
        );
    }
    let status = cluster.status(1).await?;
    let services = |node: usize| status["nodes"][node]["services"].clone();
    ensure!((services(0), services(1), services(2)) == (json!("all"), json!([]), json!(["cache"])), "{status}");
    // All nodes still hold replicas, whichever services they run.
    ensure!(status["nodes"].as_array().context("no nodes")?.iter().all(|node| node["replicas"] == 5), "{status}");
    // Without the only node that runs `time`, its calls fail, and `cache` keeps working.
    cluster.nodes[0].kill()?;
    let http = cluster.http(1);
    tests::wait::until("cache to answer and time to be unavailable", TIMEOUT, || async {
        let keys = http.call("/v1/cache/ListKeys", &json!({})).await?;
        let now = http.call("/v1/time/Now", &json!({})).await?;
        ensure!(now.code != 200, "time answered although no running node offers it");
        Ok((keys.code == 200 && now.code == 503).then_some(()))
    })
    .await?;
    let setup = Setup::new(Verb::Start)?.arg("--services").arg("cahce").spawn();
    let exit = setup?.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(2) && exit.stderr.contains("did you mean cache?"), "{}: {}", exit.status, exit.stderr);
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_of_weight_two_gets_twice_the_replicas() -> Result<()> {
    let first = Setup::new(Verb::Start)?.arg("--groups").arg("12").arg("--replication").arg("1").start().await?;
    let second = Setup::new(Verb::Start)?.arg("--join").arg(first.listen().to_string());
    let second = second.arg("--secret-file").arg(first.path("secret")).arg("--weight").arg("2").start().await?;
    // The heavier node's share of the 13 replicas, including the meta group's, is 8.7.
    tests::wait::until("replica counts that match the weights", TIMEOUT, || async {
        let status = first.status().await?;
        let replicas = |node: usize| status["nodes"][node]["replicas"].as_u64().unwrap_or_default();
        let moved = replicas(0) + replicas(1) == 13 && (8..=9).contains(&replicas(1));
        Ok(moved.then_some(()))
    })
    .await?;
    second.check_no_panic()
}
