//! A cluster grows from one node to three and five, and shrinks back, under load. No caller may notice.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, OperatorReply, Size};
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(60);
/// The number of clients of each kind.
const CLIENTS: usize = 2;

/// Adds nodes, which take over their share of the replicas.
async fn grow(cluster: &mut Cluster, live_nodes: &LiveNodes, to: usize) -> Result<()> {
    while cluster.members().len() < to {
        let number = cluster.join()?;
        cluster.nodes[number].ready().await?;
        live_nodes.add(cluster.http(number));
    }
    cluster.wait_until_idle(TIMEOUT).await?;
    Ok(())
}

/// Removes the oldest nodes, starting with the one that created the cluster.
async fn shrink(cluster: &mut Cluster, live_nodes: &LiveNodes, to: usize) -> Result<()> {
    while cluster.members().len() > to {
        let leaver = cluster.members()[0];
        // The node keeps working until it is removed, but gets no more HTTP calls, as if it had been taken out of the
        // load balancer.
        live_nodes.close(leaver).await;
        let OperatorReply::Done(node) = cluster.describe_node(leaver).await? else { anyhow::bail!("no node answered") };
        let body = json!({"node": node["node"], "force": true});
        wait::until("an answer to Remove", TIMEOUT, || async {
            Ok(matches!(cluster.operator_call("Remove", &body).await?, OperatorReply::Done(_)).then_some(()))
        })
        .await?;
        let exit = cluster.nodes[leaver].ended(TIMEOUT).await.with_context(|| format!("node {}", leaver + 1))?;
        ensure!(exit.code() == Some(0) && exit.stderr.contains("was removed"), "{exit:?}");
        cluster.leave(leaver)?;
    }
    cluster.wait_until_idle(TIMEOUT).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_grows_and_shrinks_and_no_call_fails() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 1, groups: 4 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let (live_nodes, mut clients) = (LiveNodes::default(), vec![]);
    live_nodes.add(cluster.http(0));
    for _ in 0..CLIENTS {
        clients.push(cluster.client(0).await?);
    }
    let load = SteadyLoad::start(clients, &live_nodes, true);
    // Set GROWING_ROUNDS=10 for a longer manual run.
    let rounds = std::env::var("GROWING_ROUNDS").ok().and_then(|value| value.parse().ok()).unwrap_or(1);
    for round in 0..rounds {
        for to in [3, 5, 3, 1] {
            let began = Instant::now();
            let done = match to > cluster.members().len() {
                true => grow(&mut cluster, &live_nodes, to).await,
                false => shrink(&mut cluster, &live_nodes, to).await,
            };
            println!("round {round}: {to} nodes after {:?}", began.elapsed());
            if load.failed() {
                // Report the clients' own errors, which are more informative.
                load.end().await?;
                return Ok(());
            }
            done.with_context(|| format!("resizing the cluster to {to} nodes"))?;
        }
    }
    let stats = load.end().await?;
    let last = cluster.members()[0];
    steady::check(&stats, &cluster.http(last)).await?;
    cluster.check_no_panic()
}
