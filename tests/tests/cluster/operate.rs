//! An operator drains a node, returns it to service and removes it. No caller may notice.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::{Node, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const FOUR: Size = Size { nodes: 4, groups: 4 };

/// Runs `commons …` against a node of the cluster.
fn run_cli(node: &Node, line: &str) -> Result<CommandOutput> {
    let (at, token) = (node.listen().to_string(), node.token().context("the node has no token")?);
    let args = ["--node", &at, "--token", &token].into_iter().chain(line.split(' '));
    commons(args)
}

fn check_success(output: &CommandOutput) -> Result<()> {
    ensure!(output.code == Some(0), "{output:?}");
    Ok(())
}

/// Runs an operator command and returns its output as JSON.
fn run_json(node: &Node, line: &str) -> Result<Value> {
    let output = run_cli(node, &format!("--output json {line}"))?;
    check_success(&output)?;
    output.json()
}

/// Waits until the meta leader knows of no replica moves in progress.
async fn wait_for_moves(cluster: &Cluster) -> Result<()> {
    let rest = wait::until("all replica moves to finish", TIMEOUT, || async {
        Ok((run_json(&cluster.nodes[0], "moves")? == json!({"moves": []})).then_some(()))
    });
    rest.await
}

/// Increments one key through each listener in turn, until it is told to stop. Any failed call ends it with an error.
async fn count(listeners: Vec<Http>, stop: Arc<AtomicBool>) -> Result<i64> {
    let mut count = 0;
    while !stop.load(Ordering::Relaxed) {
        let listener = &listeners[count as usize % listeners.len()];
        let body = json!({"key": "counted", "value": 1});
        let reply = listener.call_with_id("/v1/cache/Increment", &body, &format!("count-{count}")).await;
        let reply = reply.with_context(|| format!("call {count}"))?.done().with_context(|| format!("call {count}"))?;
        count += 1;
        ensure!(reply["value"] == json!(count.to_string()), "call {count} returned the wrong count: {reply}");
    }
    Ok(count)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_drained_undrained_and_then_removed() -> Result<()> {
    let mut cluster = Cluster::start(FOUR, None).await?;
    cluster.settled(TIMEOUT).await?;
    wait_for_moves(&cluster).await?;
    let (stop, listeners) = (Arc::<AtomicBool>::default(), vec![cluster.http(0), cluster.http(2), cluster.http(3)]);
    let counting = tokio::spawn(count(listeners, stop.clone()));

    // Drain the node. The command returns only once the node holds no replicas.
    let planned = run_json(&cluster.nodes[3], "plan --without n2")?;
    ensure!(planned["moves"].as_array().is_some_and(|moves| !moves.is_empty()), "{planned}");
    let output = run_cli(&cluster.nodes[3], "drain n2")?;
    check_success(&output)?;
    ensure!(output.out.contains("n2 is drained"), "{output:?}");
    let nodes = run_json(&cluster.nodes[0], "nodes")?;
    let second = &nodes["nodes"][1];
    ensure!(second["state"] == "drained" && second["replicas"] == 0 && second["leaving"] == 0, "{nodes}");
    // Repeating the command changes nothing.
    check_success(&run_cli(&cluster.nodes[0], "drain 2")?)?;
    ensure!(cluster.nodes[1].stop().await?.code() == Some(0), "the drained node did not stop cleanly");
    cluster.nodes[1].restart().await?;
    ensure!(run_json(&cluster.nodes[0], "nodes")?["nodes"][1]["replicas"] == 0, "a restart undid the drain");

    // Return the node to service.
    check_success(&run_cli(&cluster.nodes[0], "undrain n2")?)?;
    cluster.settled(TIMEOUT).await?;
    let nodes = run_json(&cluster.nodes[0], "nodes")?;
    ensure!(nodes["nodes"][1]["state"] == "working" && nodes["nodes"][1]["replicas"] != 0, "{nodes}");

    // Remove the node permanently. It then exits by itself.
    let output = run_cli(&cluster.nodes[0], "remove n2")?;
    check_success(&output)?;
    ensure!(output.out.contains("was removed from the cluster"), "{output:?}");
    let exit = cluster.nodes[1].ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(0) && cluster.nodes[1].stderr().contains("was removed"), "{exit:?}");
    ensure!(run_json(&cluster.nodes[0], "nodes")?["nodes"].as_array().map(Vec::len) == Some(3));
    // If the removed node is started again, it is rejected with a reason.
    cluster.nodes[1].spawn()?;
    let exit = cluster.nodes[1].ended(TIMEOUT).await?;
    let log = cluster.nodes[1].stderr();
    ensure!(exit.code() == Some(1) && log.contains("n2 was removed"), "{exit:?}: {log}");

    stop.store(true, Ordering::Relaxed);
    let count = counting.await??;
    ensure!(count > 0, "no call completed during the test");
    let reply = cluster.http(0).call("/v1/cache/Get", &json!({"key": "counted"})).await?.done()?;
    ensure!(reply["value"] == json!(count.to_string()), "{reply}, counted {count}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn impossible_operations_are_rejected_with_a_reason_and_doctor_reports_a_down_node() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let refused = run_cli(&cluster.nodes[0], "remove n3")?;
    ensure!(refused.code == Some(1) && refused.err.contains("2 nodes would be left for 3 replicas"), "{refused:?}");
    let unknown = run_cli(&cluster.nodes[0], "drain n9")?;
    ensure!(unknown.code == Some(1) && unknown.err.contains("its nodes are n1, n2, n3"), "{unknown:?}");
    ensure!(run_cli(&cluster.nodes[0], "drain none")?.code == Some(2));
    // The HTTP API rejects the removal too.
    let reply = cluster.http(1).call("/v1/_/Remove", &json!({"node": 3})).await?;
    ensure!(reply.code == 400 && reply.json()?["reason"] == "refused", "{}", reply.text());
    let none = cluster.http(1).call("/v1/_/Drain", &json!({})).await?;
    ensure!(none.code == 400 && none.text().contains("node: a node's number is required"), "{}", none.text());
    wait_for_moves(&cluster).await?;
    let healthy = run_cli(&cluster.nodes[0], "doctor")?;
    ensure!(healthy.code == Some(0) && healthy.out.contains("no problems found"), "{healthy:?}");
    ensure!(healthy.out.contains("the cluster has no backup yet"), "{healthy:?}");

    cluster.nodes[2].kill()?;
    let reported = wait::until("`commons doctor` to report the dead node", TIMEOUT, || async {
        let output = run_cli(&cluster.nodes[0], "doctor")?;
        Ok((output.code == Some(1) && output.out.contains("n3 (")).then_some(output))
    });
    let reported = reported.await?;
    ensure!(
        reported.out.contains("commons remove n3") && reported.out.contains("tolerates 0 failures"),
        "{reported:?}"
    );
    // The remaining nodes remove a dead node if the operator forces the removal.
    let output = run_cli(&cluster.nodes[1], "remove n3 --force")?;
    check_success(&output)?;
    let groups = run_json(&cluster.nodes[0], "groups")?;
    for group in groups["groups"].as_array().context("no list of groups")? {
        if group["replicas"].as_array().map(Vec::len) != Some(2) {
            bail!("each group must have two replicas after the removal: {group}");
        }
    }
    Ok(())
}
