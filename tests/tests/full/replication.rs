//! Five nodes that have grown from one get five replicas of each group, and then lose two nodes.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cli::commons;
use tests::cluster::{Cluster, Size};
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(120);
/// This many keys reach every group.
const KEYS: usize = 64;
/// After this long, every node lease from before a failure has expired.
const LEASES_END: Duration = Duration::from_secs(12);

/// Increments every key once through this node, and checks that each then has the value `round`.
async fn increment_all(cluster: &Cluster, number: usize, round: i64) -> Result<()> {
    let client = cluster.client(number).await?;
    for key in (0..KEYS).map(|n| format!("k{n}")) {
        let request = services::cache::IncrementRequest { key: key.clone(), value: 1, ..Default::default() };
        let value = client.call(request).await.with_context(|| format!("{key} in round {round}"))?.value;
        ensure!(value == round, "{key} is {value} in round {round}");
    }
    Ok(())
}

/// Returns the lowest number of voters that any group has, according to the groups' leaders.
async fn fewest_voters(cluster: &Cluster) -> Result<usize> {
    let listed = cluster.http(0).call("/v1/_/Groups", &json!({})).await?.done()?;
    let voters =
        |group: &Value| group["replicas"].as_array().into_iter().flatten().filter(|it| it["role"] == "voter").count();
    listed["groups"].as_array().into_iter().flatten().map(voters).min().context("no groups are listed")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn five_nodes_grown_from_one_lose_two_and_keep_writing() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 1, groups: 8 }, None).await?;
    increment_all(&cluster, 0, 1).await?;
    for _ in 1..5 {
        let number = cluster.join()?;
        cluster.nodes[number].ready().await?;
    }
    cluster.wait_until_idle(TIMEOUT).await?;
    let status = cluster.status(0).await?;
    ensure!(status["replication"] == 3 && status["tolerates_failures"].as_u64() <= Some(1), "{status}");
    // With three replicas, these two nodes are the quorum of the meta group.
    let holders = status["groups"][0]["nodes"].as_array().context("the meta group has no nodes")?;
    let lost: Vec<usize> = holders.iter().filter_map(Value::as_u64).take(2).map(|id| id as usize - 1).collect();
    let survivor = (0..5).find(|number| !lost.contains(number)).context("no node survives")?;

    let live_nodes = LiveNodes::default();
    cluster.http_clients(0).into_iter().for_each(|http| live_nodes.add(http));
    let load = SteadyLoad::start(vec![cluster.client(0).await?], &live_nodes, true);
    let (address, token) = (cluster.nodes[4].listen().to_string(), cluster.nodes[4].token().context("no token")?);
    let raised = commons(["--node", &address, "--token", &token, "replicas", "raise", "5"])?;
    ensure!(raised.code == Some(0), "{raised:?}");
    let any_reports_two = || async {
        for number in 0..5 {
            if cluster.status(number).await?["tolerates_failures"] == 2 {
                return Ok(Some(()));
            }
        }
        Ok(None)
    };
    wait::until("a node to report that two may fail", TIMEOUT, any_reports_two).await?;
    let counters = load.end().await?;
    lost.iter().try_for_each(|number| cluster.nodes[*number].kill())?;

    increment_all(&cluster, survivor, 2).await?;
    wait::pass(LEASES_END).await;
    increment_all(&cluster, survivor, 3).await?;
    steady::check(&counters, &cluster.http(survivor)).await?;
    let status = cluster.status(survivor).await?;
    ensure!(status["replication"] == 5 && status["tolerates_failures"] == 0, "{status}");

    // The factor survives a restart of all nodes with their original flags.
    for node in &mut cluster.nodes {
        node.kill()?;
        node.spawn()?;
    }
    for node in &mut cluster.nodes {
        node.ready().await?;
    }
    let is_complete = || async { Ok(fewest_voters(&cluster).await.is_ok_and(|voters| voters == 5).then_some(())) };
    wait::until("five voters in every group", TIMEOUT, is_complete).await?;
    increment_all(&cluster, lost[0], 4).await?;
    cluster.check_no_panic()
}
