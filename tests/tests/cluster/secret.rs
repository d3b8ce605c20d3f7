//! A running cluster rotates its secret, and a node that missed the rotation is told how to recover.

use anyhow::{Context, Result, ensure};
use client::Client;
use serde_json::json;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::cli::{CommandOutput, commons, commons_reading};
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const TOKEN: &str = "cmn_0123456789abcdef0123456789abcdef";

/// Starts three nodes, each with its own secret file.
async fn start_three_nodes() -> Result<Vec<Node>> {
    let mut nodes: Vec<Node> = vec![];
    for _ in 0..3 {
        let mut setup = Setup::new(Verb::Start)?.token(TOKEN)?.arg("--groups").arg("2");
        if let Some(first) = nodes.first() {
            fs::copy(first.path("secret"), setup.folder().join("data").join("secret"))?;
            setup = setup.arg("--join").arg(first.listen().to_string());
        }
        nodes.push(setup.start().await?);
    }
    wait_for_redundancy(&nodes).await?;
    Ok(nodes)
}

async fn wait_for_redundancy(nodes: &[Node]) -> Result<()> {
    let tolerates = || async {
        let status = nodes[0].status().await?;
        Ok((status["tolerates_failures"] == 1).then_some(()))
    };
    wait::until("a cluster that tolerates a failure", TIMEOUT, tolerates).await
}

async fn secret(command: &'static str, node: &Node, more: &[&str]) -> Result<CommandOutput> {
    let data = node.data().display().to_string();
    let args: Vec<String> =
        ["secret", command, "--data", &data].iter().chain(more).map(|word| word.to_string()).collect();
    let output = tokio::task::spawn_blocking(move || commons(args.iter().map(String::as_str))).await??;
    ensure!(output.code == Some(0), "secret {command}: {output:?}");
    Ok(output)
}

async fn connect_with_ca(node: &Node, ca: &str) -> Result<Client, client::Error> {
    let client = Client::builder().node(node.listen().to_string()).token(TOKEN).deadline(TIMEOUT);
    client.ca(ca).connect().await
}

/// Increments a key until it is told to stop, and counts the acknowledged calls.
async fn count(client: Client, stop: Arc<AtomicBool>) -> Result<u64> {
    let mut done = 0;
    while !stop.load(Ordering::Relaxed) {
        client.call_json("cache", "Increment", &json!({"key": "n", "value": 1})).await?;
        done += 1;
    }
    Ok(done)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_secret_is_rotated_under_load_without_losing_acknowledged_writes() -> Result<()> {
    let mut nodes = start_three_nodes().await?;
    let before = secret("show", &nodes[0], &[]).await?.out;
    let ca = secret("ca", &nodes[0], &[]).await?.out;
    let kept = json!({"key": "k", "value": "sealed under the secret before"});
    connect_with_ca(&nodes[0], &ca).await?.call_json("secret", "Set", &kept).await?;
    let stop = Arc::new(AtomicBool::new(false));
    let mut counting = tokio::task::JoinSet::new();
    for node in &nodes {
        counting.spawn(count(connect_with_ca(node, &ca).await?, stop.clone()));
    }
    let address = nodes[1].listen().to_string();
    let rotated = secret("rotate", &nodes[0], &["--node", &address]).await?;
    stop.store(true, Ordering::Relaxed);
    let mut counted = 0;
    while let Some(done) = counting.join_next().await {
        counted += done??;
    }
    let after = secret("show", &nodes[0], &[]).await?.out;
    ensure!(before != after && rotated.out.contains("the cluster's secret is"), "{rotated:?}");
    for node in &nodes[1..] {
        ensure!(secret("show", node, &[]).await?.out == after, "{} has a different secret", node.listen());
    }
    // During the rotation window, a client with the old CA certificate can still connect, and the command prints both
    // certificates.
    ensure!(secret("ca", &nodes[2], &[]).await?.out.matches("BEGIN").count() == 2);
    let late = connect_with_ca(&nodes[2], &ca).await?;
    let read = late.call_json("cache", "Get", &json!({"key": "n"})).await?;
    let counted = counted.to_string();
    ensure!(counted != "0" && read["value"] == *counted, "expected a count of {counted} (not 0), got {read}");
    // The stored value is still readable, because rotation only rewraps the key that encrypts it (P19).
    let read = late.call_json("secret", "Get", &json!({"key": "k"})).await?;
    ensure!(read["value"] == kept["value"], "{read}");
    // All data survives a restart of every node.
    for node in &mut nodes {
        node.kill()?;
    }
    for node in &mut nodes {
        node.spawn()?;
    }
    for node in &mut nodes {
        node.ready().await?;
    }
    wait_for_redundancy(&nodes).await?;
    let restarted = connect_with_ca(&nodes[1], &ca).await?;
    let read = restarted.call_json("cache", "Get", &json!({"key": "n"})).await?;
    ensure!(read["value"] == *counted, "expected a count of {counted} (not 0), got {read}");
    let read = restarted.call_json("secret", "Get", &json!({"key": "k"})).await?;
    ensure!(read["value"] == kept["value"], "{read}");
    nodes.iter().try_for_each(Node::check_no_panic)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_missed_the_rotation_logs_the_command_that_recovers_it() -> Result<()> {
    let mut nodes = start_three_nodes().await?;
    let ca = secret("ca", &nodes[0], &[]).await?.out;
    let (old_secret, old_meta) = (fs::read(nodes[2].path("secret"))?, fs::read(nodes[2].path("meta"))?);
    let address = nodes[0].listen().to_string();
    secret("rotate", &nodes[0], &["--node", &address, "--window", "0"]).await?;
    // No node may hold the old secret once the command has returned.
    ensure!(nodes.iter().map(read_secret).all(|held| held.lines().count() == 1 && held == read_secret(&nodes[0])));
    let refused = connect_with_ca(&nodes[0], &ca).await.err().context("the old certificate is still accepted")?;
    ensure!(matches!(refused, client::Error::Untrusted { .. }), "{refused:?}");
    // Restore the third node's old files, as if it had been down during the rotation.
    nodes[2].stop().await?;
    fs::write(nodes[2].path("secret"), old_secret)?;
    fs::write(nodes[2].path("meta"), old_meta)?;
    nodes[2].spawn()?;
    let node = &nodes[2];
    let is_logged = || async { Ok(node.stderr().contains("commons secret set").then_some(())) };
    wait::until("the recovery command in the log", Duration::from_secs(20), is_logged).await?;
    nodes[2].stop().await?;
    let text = secret("show", &nodes[0], &[]).await?.out;
    let data = nodes[2].data().display().to_string();
    let set = tokio::task::spawn_blocking(move || commons_reading(["secret", "set", "--data", &data], &text)).await??;
    ensure!(set.code == Some(0), "{set:?}");
    nodes[2].restart().await?;
    wait_for_redundancy(&nodes).await?;
    wait::until("the same secret on all nodes", TIMEOUT, || async {
        Ok((fs::read_to_string(nodes[2].path("secret"))? == read_secret(&nodes[0])).then_some(()))
    })
    .await?;
    nodes.iter().try_for_each(Node::check_no_panic)
}

fn read_secret(node: &Node) -> String {
    fs::read_to_string(node.path("secret")).unwrap_or_default()
}
