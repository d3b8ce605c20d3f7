//! Nodes join, leave and die, and every group that has a quorum keeps serving.

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::json;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::cli::commons;
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::{Node, wait};

const TIMEOUT: Duration = Duration::from_secs(90);
const WALLETS: usize = 4;
const START: usize = 1_000_000;

async fn run_cli(node: &Node, line: &'static str) -> Result<()> {
    let (at, token) = (node.listen().to_string(), node.token().context("the node has no token")?);
    let run = move || commons(["--node", &at, "--token", &token].into_iter().chain(line.split(' ')));
    let output = tokio::task::spawn_blocking(run).await??;
    ensure!(output.code == Some(0), "{line}: {output:?}");
    Ok(())
}

/// Makes transfers from one wallet to the others until `is_done`, and returns their number. Each transfer is sent once,
/// without a request id.
async fn pay(http: &Http, from: usize, is_done: &AtomicBool) -> Result<usize> {
    let mut paid = 0;
    while !is_done.load(Ordering::Relaxed) {
        let transfer =
            json!({"from_id": format!("payer{from}"), "to_id": format!("payee{}", paid % WALLETS), "amount": 1});
        http.call("/v1/wallet/Transfer", &transfer).await?.done()?;
        paid += 1;
    }
    Ok(paid)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transfers_without_a_request_id_survive_a_join_a_restart_and_a_drain() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 4 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let (http, is_done) = (cluster.http(1), AtomicBool::new(false));
    for n in 0..WALLETS {
        for id in [format!("payer{n}"), format!("payee{n}")] {
            http.call("/v1/wallet/Create", &json!({"id": id})).await?.done()?;
        }
        http.call("/v1/wallet/Credit", &json!({"id": format!("payer{n}"), "amount": START, "reference": "r"}))
            .await?
            .done()?;
    }
    let moves = async {
        let fourth = cluster.join()?;
        cluster.nodes[fourth].ready().await?;
        cluster.wait_until_idle(TIMEOUT).await?;
        cluster.nodes[2].stop().await?;
        cluster.nodes[2].restart().await?;
        run_cli(&cluster.nodes[1], "drain n1").await?;
        is_done.store(true, Ordering::Relaxed);
        Ok(())
    };
    // The meta group's leader changes too, so keep sending it requests, which must all succeed.
    let undrain = async {
        while !is_done.load(Ordering::Relaxed) {
            http.call("/v1/_/Undrain", &json!({"node": 2})).await?.done()?;
            wait::pass(Duration::from_millis(50)).await;
        }
        Ok(())
    };
    let transfers = try_join_all((0..WALLETS).map(|from| pay(&http, from, &is_done)));
    let (paid, (), ()) = tokio::try_join!(transfers, undrain, moves)?;
    for (from, paid) in paid.into_iter().enumerate() {
        let found = http.call("/v1/wallet/Balance", &json!({"id": format!("payer{from}")})).await?.done()?;
        ensure!(paid > 0 && found["balance"] == *(START - paid).to_string(), "{paid} payments left balance {found}");
    }
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_die_while_they_join_are_removed_with_and_without_force() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 8 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    for (id, removal) in [(4, "remove n4"), (5, "remove n5 --force")] {
        let new = cluster.join()?;
        // The first node may still list the node that was removed before, so counting nodes is not enough.
        let is_registered = || async {
            let status = cluster.status(0).await?;
            Ok(status["nodes"]
                .as_array()
                .context("no list of nodes")?
                .iter()
                .any(|node| node["id"] == id)
                .then_some(()))
        };
        wait::until("the new node to register", TIMEOUT, is_registered).await?;
        cluster.leave(new)?;
        run_cli(&cluster.nodes[0], removal).await?;
        cluster.wait_until_idle(TIMEOUT).await?;
    }
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_other_groups_keep_serving_when_the_meta_group_has_lost_its_quorum() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 5, groups: 4 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let groups = cluster.status(0).await?["groups"].clone();
    let holders = |group: usize| groups[group]["nodes"].as_array().cloned().unwrap_or_default();
    let lost = holders(0)[..2].to_vec();
    let stuck: Vec<usize> = (1..=4).filter(|group| lost.iter().all(|node| holders(*group).contains(node))).collect();
    let mut survivors = Vec::new();
    for number in 0..5 {
        match lost.contains(&cluster.status(number).await?["node"]) {
            true => cluster.nodes[number].kill()?,
            false => survivors.push(number),
        }
    }
    // One survivor restarts and cannot register with the meta group. By the time it is ready, the other survivors have
    // noticed the lost nodes.
    cluster.nodes[survivors[0]].kill()?;
    cluster.nodes[survivors[0]].restart().await?;
    for http in survivors.into_iter().map(|number| cluster.http(number)) {
        wait::until("readiness", TIMEOUT, || async { Ok((http.get("/readyz").await?.code == 200).then_some(())) })
            .await?;
        let mut written = 0;
        for key in 0..16 {
            let write = || async {
                let reply = http.call("/v1/cache/Set", &json!({"key": format!("k{key}"), "value": "v"})).await?;
                let names_stuck_group = stuck.iter().any(|group| reply.text().contains(&format!("of group {group};")));
                Ok((reply.code == 200 || names_stuck_group).then_some(reply.code == 200))
            };
            written += usize::from(wait::until("a write to succeed or name a stuck group", TIMEOUT, write).await?);
        }
        ensure!(written > 0);
    }
    cluster.check_no_panic()
}
