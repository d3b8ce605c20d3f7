//! A cluster grows from one node to three and five, and shrinks back, under load. No caller may notice.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};
use tests::cluster::{Asked, Cluster, Size};
use tests::load::steady::{self, Steady, Up};
use tests::wait;

const SOON: Duration = Duration::from_secs(60);
/// The number of clients of each kind.
const CLIENTS: usize = 2;

/// Adds nodes, which take over their share of the replicas.
async fn grow(cluster: &mut Cluster, up: &Up, to: usize) -> Result<()> {
    while cluster.members().len() < to {
        let number = cluster.join()?;
        cluster.nodes[number].ready().await?;
        up.add(cluster.http(number));
    }
    cluster.at_rest(SOON).await?;
    Ok(())
}

/// Removes the oldest nodes, starting with the one that created the cluster.
async fn shrink(cluster: &mut Cluster, up: &Up, to: usize) -> Result<()> {
    while cluster.members().len() > to {
        let leaver = cluster.members()[0];
        // The node keeps working until it is removed, but gets no more HTTP calls, as if it had been taken out of the
        // load balancer.
        up.close(leaver).await;
        let Asked::Done(node) = cluster.shown(leaver).await? else { anyhow::bail!("no node answered") };
        let body = json!({"node": node["node"], "force": true});
        wait::until("an answer to Remove", SOON, || async {
            Ok(matches!(cluster.ask("Remove", &body).await?, Asked::Done(_)).then_some(()))
        })
        .await?;
        let exit = cluster.nodes[leaver].ended(SOON).await.with_context(|| format!("node {}", leaver + 1))?;
        ensure!(exit.code() == Some(0) && exit.said.contains("was removed"), "{exit:?}");
        cluster.leave(leaver)?;
    }
    cluster.at_rest(SOON).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_grows_and_shrinks_and_no_call_fails() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 1, groups: 4 }, None).await?;
    cluster.at_rest(SOON).await?;
    let (up, mut clients) = (Up::default(), vec![]);
    up.add(cluster.http(0));
    for _ in 0..CLIENTS {
        clients.push(cluster.client(0).await?);
    }
    let mut load = Steady::start(clients, &up, true);
    // Set GROWING_ROUNDS=10 for a longer manual run.
    let rounds = std::env::var("GROWING_ROUNDS").ok().and_then(|said| said.parse().ok()).unwrap_or(1);
    for round in 0..rounds {
        for to in [3, 5, 3, 1] {
            let began = Instant::now();
            let done = match to > cluster.members().len() {
                true => grow(&mut cluster, &up, to).await,
                false => shrink(&mut cluster, &up, to).await,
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
    let worked = load.end().await?;
    let last = cluster.members()[0];
    steady::check(&worked, &cluster.http(last)).await?;
    cluster.check_no_panic()
}
