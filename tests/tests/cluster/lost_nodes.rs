//! Tests that after the permanent loss of nodes or disks, the cluster returns to full redundancy without losing a key.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fs;
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::{Node, wait};

const TIMEOUT: Duration = Duration::from_secs(90);
const KEYS: usize = 40;

fn run_cli(node: &Node, line: &str) -> Result<CommandOutput> {
    let (at, token) = (node.listen().to_string(), node.token().context("the node has no token")?);
    commons(["--node", &at, "--token", &token].into_iter().chain(line.split(' ')))
}

/// Starts a cluster with keys in every group, and waits until every replica has them.
async fn filled(nodes: usize) -> Result<Cluster> {
    let cluster = Cluster::start(Size { nodes, groups: 4 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    for n in 0..KEYS {
        cluster
            .http(0)
            .call("/v1/cache/Set", &json!({"key": format!("k{n}"), "value": n.to_string()}))
            .await?
            .done()?;
    }
    for http in cluster.http_clients(0) {
        has_every_key(&http).await?;
    }
    Ok(cluster)
}

async fn has_every_key(http: &Http) -> Result<()> {
    for n in 0..KEYS {
        let found = http.call("/v1/cache/Get", &json!({"key": format!("k{n}")})).await?.done()?;
        ensure!(found["value"] == *n.to_string(), "k{n} is {found}");
    }
    Ok(())
}

/// Like [`has_every_key`], but retries a read that gets 503. When a quorum needs every remaining voter, a short pause
/// of one node causes a 503.
async fn has_every_key_with_retries(http: &Http) -> Result<()> {
    for n in 0..KEYS {
        let read = || async {
            let reply = http.call("/v1/cache/Get", &json!({"key": format!("k{n}")})).await?;
            Ok((reply.code != 503).then_some(reply))
        };
        let found = wait::until("a read with a quorum", TIMEOUT, read).await?.done()?;
        ensure!(found["value"] == *n.to_string(), "k{n} is {found}");
    }
    Ok(())
}

/// Kills two of five nodes and follows the advice of `commons doctor`. Returns whether the meta group lost its quorum.
async fn lose(mut cluster: Cluster, lost: [usize; 2]) -> Result<bool> {
    let groups = cluster.status(0).await?["groups"].clone();
    let is_on_both = |group: &&serde_json::Value| {
        group["nodes"].as_array().is_some_and(|nodes| lost.iter().all(|number| nodes.contains(&json!(number + 1))))
    };
    let stuck: Vec<_> =
        groups.as_array().context("no list of groups")?.iter().filter(is_on_both).map(|it| &it["id"]).collect();
    lost.iter().try_for_each(|number| cluster.nodes[*number].kill())?;
    let survivor = (0..5).find(|number| !lost.contains(number)).context("no node survived")?;
    let [first, second] = lost.map(|number| format!("n{}", number + 1));
    let remedy = format!("remove {first} {second} --force");
    if !stuck.is_empty() {
        let node = &cluster.nodes[survivor];
        let advises = || async { Ok(run_cli(node, "doctor")?.out.contains(&remedy).then_some(())) };
        wait::until("`commons doctor` to suggest the remedy", TIMEOUT, advises).await?;
        // Each node counts as dead some time after its own last report, so the two need not change together.
        let are_dead = || async { Ok((run_cli(node, "nodes")?.out.matches("dead").count() == 2).then_some(())) };
        wait::until("`commons nodes` to show both nodes as dead", TIMEOUT, are_dead).await?;
        ensure!(run_cli(node, "groups")?.out.contains(&format!("{first} down")));
        let half = run_cli(node, &format!("remove {first} --force"))?;
        ensure!(half.code == Some(1) && half.err.contains(&remedy), "{half:?}");
        let planned = run_cli(node, &format!("--output json {remedy} --dry-run"))?.json()?;
        let planned: Vec<_> =
            planned["groups"].as_array().context("no list of groups")?.iter().map(|it| &it["group"]).collect();
        ensure!(planned == stuck, "the plan rebuilds groups {planned:?}, but groups {stuck:?} lost their quorum");
    }
    let output = run_cli(&cluster.nodes[survivor], &remedy)?;
    ensure!(
        output.code == Some(0) && output.err.contains("may lose their last writes") != stuck.is_empty(),
        "{output:?}"
    );

    // Both lost nodes come back at the same time. They learn that they were removed, and remember it.
    lost.iter().try_for_each(|number| cluster.nodes[*number].spawn())?;
    for number in lost {
        let node = &mut cluster.nodes[number];
        ensure!(node.ended(TIMEOUT).await?.stderr.contains("was removed"));
        node.spawn()?;
        let exit = node.ended(TIMEOUT).await?;
        ensure!(exit.code() == Some(1) && exit.stderr.contains("was removed from this cluster"), "{exit:?}");
        cluster.leave(number)?;
    }
    cluster.wait_until_idle(TIMEOUT).await?;
    // The rebuilt groups tolerate a failure again.
    cluster.nodes[survivor].kill()?;
    if let Err(why) = has_every_key_with_retries(&cluster.http_clients(1)[0]).await {
        let saved = cluster.save_files("lost-pair").await?;
        return Err(why.context(format!("after a third node was killed; the logs are in {}", saved.display())));
    }
    cluster.check_no_panic()?;
    Ok(stuck.contains(&&json!(0)))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_five_recovers_from_losing_any_two_nodes() -> Result<()> {
    let mut meta_quorum_losses = 0;
    for lost in (0..5).flat_map(|first| (first + 1..5).map(move |second| [first, second])) {
        meta_quorum_losses += usize::from(lose(filled(5).await?, lost).await.with_context(|| format!("{lost:?}"))?);
    }
    ensure!(meta_quorum_losses > 0, "no pair of lost nodes made the meta group lose its quorum");
    Ok(())
}

/// The operator waits only for each new node to become ready before replacing the next disk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_three_disks_are_replaced_one_after_another() -> Result<()> {
    let mut cluster = filled(3).await?;
    let (secret, token) = (cluster.nodes[0].setup.folder().join("secret"), cluster.nodes[0].token());
    for number in 0..3 {
        let other = cluster.nodes[(number + 1) % 3].listen().to_string();
        let node = &mut cluster.nodes[number];
        node.kill()?;
        fs::remove_dir_all(node.data())?;
        node.setup.set("--join", other);
        node.setup.set("--secret-file", &secret);
        node.restart().await?;
        ensure!(!node.stderr().contains("was copied"), "{}", node.stderr());
    }
    has_every_key(&Http::new(cluster.nodes[2].http(), token)).await?;
    let nodes = run_cli(&cluster.nodes[0], "--output json nodes")?.json()?;
    let ids: Vec<_> = nodes["nodes"].as_array().context("no list of nodes")?.iter().map(|node| &node["node"]).collect();
    ensure!(json!(ids) == json!([4, 5, 6]), "{nodes}");
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_survivor_of_two_nodes_continues_without_a_restart() -> Result<()> {
    let mut cluster = filled(2).await?;
    cluster.nodes[0].kill()?;
    let output = run_cli(&cluster.nodes[1], "remove n1 --force")?;
    ensure!(output.code == Some(0) && output.err.contains("may lose their last writes"), "{output:?}");
    has_every_key(&cluster.http(1)).await?;
    cluster.nodes[1].kill()?;
    cluster.nodes[1].restart().await?;
    has_every_key(&cluster.http(1)).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_replicas_of_a_dead_node_are_rebuilt_after_the_delay() -> Result<()> {
    let mut cluster = filled(4).await?;
    ensure!(run_cli(&cluster.nodes[0], "config set cluster.replace_after 0")?.err.contains("at least 5s"));
    ensure!(run_cli(&cluster.nodes[0], "config set cluster.replace_after 5s")?.code == Some(0));
    cluster.nodes[3].kill()?;
    let node = &cluster.nodes[0];
    let is_empty = || async { Ok(run_cli(node, "doctor")?.out.contains("holds no replicas").then_some(())) };
    wait::until("the dead node's replicas to move", TIMEOUT, is_empty).await?;
    cluster.nodes[0].kill()?;
    has_every_key(&cluster.http(1)).await?;
    cluster.check_no_panic()
}
