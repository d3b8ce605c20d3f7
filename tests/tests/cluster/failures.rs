//! Several nodes form a cluster, replicate, survive the loss of any one node, and reject invalid peers with a reason.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::faults::{flip, last_written_page, segments};
use tests::{Node, Setup, Verb, place, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 4 };
const KEYS: usize = 40;

async fn start_three_nodes() -> Result<Cluster> {
    let cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    Ok(cluster)
}

/// Increments each key through node `number`. The calls have request ids, so they can be retried if the node that
/// handles one dies.
async fn increment_keys(cluster: &Cluster, number: usize) -> Result<()> {
    for key in 0..KEYS {
        let body = json!({"key": format!("k{key}"), "value": 1});
        let id = format!("{:032x}", rand::random::<u128>());
        let reply = cluster.http(number).call_with_id("/v1/cache/Increment", &body, &id).await?;
        reply.done().with_context(|| format!("key {key}"))?;
    }
    Ok(())
}

/// Reads every key through node `number`, and checks that it has the expected count.
async fn check_counts(cluster: &Cluster, number: usize, times: usize) -> Result<()> {
    for key in 0..KEYS {
        let reply = cluster.http(number).call("/v1/cache/Get", &json!({"key": format!("k{key}")})).await?.done()?;
        ensure!(
            reply["value"] == json!(times.to_string()),
            "node {} returned {reply} for k{key}, expected {times}",
            number + 1
        );
    }
    Ok(())
}

fn check_log_contains(node: &Node, expected: &[&str]) -> Result<()> {
    let stderr = node.stderr();
    expected.iter().try_for_each(|word| {
        ensure!(stderr.contains(word), "the node's log lacks {word:?}:\n{stderr}");
        Ok(())
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_other_nodes_keep_serving_when_any_one_node_is_killed() -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    let status = cluster.status(1).await?;
    ensure!(status["tolerates_failures"] == 1, "{status}");
    increment_keys(&cluster, 0).await?;
    for victim in 0..3 {
        cluster.nodes[victim].kill()?;
        let others: Vec<usize> = (0..3).filter(|other| *other != victim).collect();
        increment_keys(&cluster, others[0]).await?;
        check_counts(&cluster, others[1], victim + 2).await?;
        let dead = wait::until("the dead node in the status", TIMEOUT, || async {
            let status = cluster.status(others[0]).await?;
            Ok(nodes(&status, "dead").eq(&1).then_some(status))
        });
        let status = dead.await?;
        ensure!(
            status["tolerates_failures"] == 0 && status["advice"].as_str().is_some_and(|a| a.contains("down")),
            "{status}"
        );
        cluster.nodes[victim].restart().await?;
        cluster.settled(TIMEOUT).await?;
        check_counts(&cluster, victim, victim + 2).await?;
    }
    // Kill all nodes at once, as in a power failure.
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    cluster.nodes.iter_mut().try_for_each(Node::spawn)?;
    for node in &mut cluster.nodes {
        node.ready().await?;
    }
    cluster.settled(TIMEOUT).await?;
    check_counts(&cluster, 2, 4).await?;
    cluster.check_no_panic()
}

fn nodes(status: &Value, state: &str) -> usize {
    status["nodes"].as_array().map_or(0, |nodes| nodes.iter().filter(|node| node["state"] == state).count())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_quorum_writes_fail_and_stale_reads_are_available_on_request() -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    increment_keys(&cluster, 0).await?;
    cluster.nodes[1].kill()?;
    cluster.nodes[2].kill()?;
    let http = cluster.http(0);
    let refused = wait::until("a write to be rejected", TIMEOUT, || async {
        // A write may be proposed before the node notices the lost quorum. Its outcome is `unknown`, and it takes
        // effect once the quorum is back.
        let reply = http.call("/v1/cache/Increment", &json!({"key": "probe", "value": 1})).await?;
        ensure!(reply.code != 200, "a write succeeded without a quorum");
        Ok(reply.json()?["reason"].eq("no_quorum").then_some(reply))
    });
    let refused = refused.await?;
    ensure!(refused.code == 503 && refused.header("commons-outcome") == Some("not_run"), "{}", refused.text());
    let read = http.call("/v1/cache/Get", &json!({"key": "k0"})).await?;
    ensure!(read.code == 503, "expected 503 for a read without a quorum: {}", read.text());
    let stale = http.send("POST", "/v1/cache/Get", &[("Commons-Stale-Ok", "true")], br#"{"key": "k0"}"#).await?;
    ensure!(stale.code == 200 && stale.header("commons-stale") == Some("true"), "{}: {}", stale.code, stale.text());
    ensure!(http.get("/readyz").await?.code == 503, "a node without a quorum must not be ready");
    cluster.nodes[1].restart().await?;
    check_counts(&cluster, 0, 1).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flipped_bit_is_reported_and_the_replicas_are_replaced() -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    increment_keys(&cluster, 0).await?;
    cluster.nodes[1].kill()?;
    let data = cluster.nodes[1].data();
    let segment = segments(&data)?.pop().context("the log has no segment")?;
    flip(&segment, (last_written_page(&segment)? / 2 * 4096 + 100) * 8)?;
    cluster.nodes[1].restart().await?;
    check_log_contains(&cluster.nodes[1], &["the log is damaged at segment", "set aside"])?;
    cluster.settled(TIMEOUT).await?;
    check_counts(&cluster, 1, 1).await?;
    // The repaired node is a full member again, so the cluster survives the loss of another node.
    cluster.nodes[0].kill()?;
    increment_keys(&cluster, 1).await?;
    check_counts(&cluster, 2, 2).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreign_and_duplicate_nodes_are_rejected_with_a_reason() -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    // A node with another cluster's secret.
    let other = Setup::new(Verb::Start)?.start().await?;
    let joining_node = |secret: &Node| -> Result<Setup> {
        let setup = Setup::new(Verb::Start)?.arg("--join").arg(cluster.nodes[0].listen().to_string());
        Ok(setup.arg("--secret-file").arg(secret.path("secret")))
    };
    let mut foreign_node = joining_node(&other)?.spawn()?;
    let exit = foreign_node.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains("wrong secret"), "{}: {}", exit.status, exit.stderr);
    // A node without a secret.
    let mut without_secret =
        Setup::new(Verb::Start)?.arg("--join").arg(cluster.nodes[0].listen().to_string()).spawn()?;
    let exit = without_secret.ended(TIMEOUT).await?;
    ensure!(
        exit.code() == Some(1) && exit.stderr.contains("there is no secret in"),
        "{}: {}",
        exit.status,
        exit.stderr
    );
    // A copy of a data directory, started while the original node is running.
    let copy = Setup::new(Verb::Start)?;
    let data = copy.folder().join("copied");
    cluster.nodes[2].kill()?;
    place::copy(&cluster.nodes[2].data(), &data)?;
    cluster.nodes[2].restart().await?;
    let mut copy = copy.data(&data).spawn()?;
    let exit = copy.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains("is a copy"), "{}: {}", exit.status, exit.stderr);
    // Two processes on one data directory.
    let mut second = Setup::new(Verb::Start)?.data(cluster.nodes[2].data()).spawn()?;
    let exit = second.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1), "{}: {}", exit.status, exit.stderr);
    // A node whose data directory has lost its cluster metadata must not create a new cluster.
    cluster.nodes[1].kill()?;
    let (meta, aside) = (cluster.nodes[1].path("meta"), cluster.nodes[1].path("meta.aside"));
    std::fs::rename(&meta, &aside)?;
    cluster.nodes[1].spawn()?;
    let exit = cluster.nodes[1].ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains("meta is missing"), "{}: {}", exit.status, exit.stderr);
    std::fs::rename(&aside, &meta)?;
    cluster.nodes[1].restart().await?;
    cluster.settled(TIMEOUT).await?;
    increment_keys(&cluster, 2).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_joins_through_a_member_that_has_no_replica_of_meta() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 4, groups: 1 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let mut outsider = None;
    for (number, node) in cluster.nodes.iter().enumerate() {
        let status = cluster.status(number).await?;
        let groups = status["groups"].as_array().context("the status lists no groups")?;
        let holders = groups.iter().find(|group| group["id"] == 0).and_then(|meta| meta["nodes"].as_array());
        if holders.is_none_or(|holders| !holders.contains(&status["node"])) {
            outsider = Some(node);
        }
    }
    let outsider = outsider.context("every node has a replica of meta")?;
    let setup = Setup::new(Verb::Start)?.arg("--join").arg(outsider.listen().to_string());
    setup.arg("--secret-file").arg(outsider.path("secret")).start().await?;
    cluster.check_no_panic()
}

/// This test runs on one thread, so that the client has not yet noticed the kill when it sends the calls.
#[tokio::test]
async fn calls_to_a_killed_node_fail_over_even_if_they_exceed_the_retry_budget() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 4 }, None).await?;
    cluster.settled(Duration::from_secs(60)).await?;
    let client = cluster.client(0).await?;
    cluster.nodes[0].kill()?;
    let set = |n| services::cache::SetRequest { key: format!("k{n}"), value: "v".into(), ..Default::default() };
    futures::future::try_join_all((0..500).map(|n| client.call(set(n)))).await?;
    cluster.check_no_panic()
}
