//! Tests of nodes that start on copies of their data directories (P44).

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::time::Duration;
use tests::backups::run_cli;
use tests::cluster::{Cluster, Size};
use tests::place::{self, TempDir};
use tests::{Node, Setup, Verb, cli, wait};

const TIMEOUT: Duration = Duration::from_secs(60);

async fn three_nodes() -> Result<Cluster> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    Ok(cluster)
}

async fn credit(node: &Node, amount: u64) -> Result<()> {
    node.caller().call("/v1/wallet/Credit", &json!({"amount": amount, "reference": "gift"})).await?.done().map(drop)
}

async fn balance(node: &Node) -> Result<Value> {
    Ok(node.caller().call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"].take())
}

async fn history(node: &Node) -> Result<Value> {
    Ok(node.caller().call("/v1/_/CheckClaims", &json!({})).await?.done()?["id"].take())
}

/// Stops the node, and copies its directory to `old` beside it.
async fn copy(node: &mut Node) -> Result<()> {
    node.stop().await?;
    place::copy(&node.data(), &node.data().with_extension("old"))
}

/// Starts the node on the copy.
fn restore(node: &mut Node) -> Result<()> {
    fs::remove_dir_all(node.data())?;
    fs::rename(node.data().with_extension("old"), node.data())?;
    node.spawn()
}

async fn until_up_to_date(node: &Node) -> Result<()> {
    let is_settled = || async { Ok(node.stderr().find("the data directory is up to date")) };
    wait::until("the copy to catch up", TIMEOUT, is_settled).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_and_a_lagging_node_wait_for_the_node_that_has_the_writes() -> Result<()> {
    an_old_copy_waits(|_| Ok(())).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_from_before_the_upgrade_waits_too() -> Result<()> {
    an_old_copy_waits(|copy| Ok(fs::remove_file(copy.join("location"))?)).await
}

async fn an_old_copy_waits(prepare: fn(&Path) -> Result<()>) -> Result<()> {
    let mut cluster = three_nodes().await?;
    credit(&cluster.nodes[0], 7).await?;
    let id = history(&cluster.nodes[0]).await?;
    copy(&mut cluster.nodes[1]).await?;
    prepare(&cluster.nodes[1].data().with_extension("old"))?;
    cluster.nodes[1].restart().await?;
    cluster.settled(TIMEOUT).await?;
    cluster.nodes[2].stop().await?;
    credit(&cluster.nodes[0], 100).await?;
    cluster.nodes[..2].iter_mut().try_for_each(Node::kill)?;

    restore(&mut cluster.nodes[1])?;
    cluster.nodes[2].spawn()?;
    let advice = wait::until("the doctor to name the copy", TIMEOUT, || async {
        let said = run_cli(&cluster.nodes[2], &["doctor"])?.out.split_whitespace().collect::<Vec<_>>().join(" ");
        Ok(said.contains("does not vote until it has heard from n1 ").then_some(said))
    })
    .await?;
    ensure!(
        advice.contains("n2 may run on an old copy") && advice.contains("groups without a leader: 0, 1, 2"),
        "{advice}"
    );

    cluster.nodes[0].spawn()?;
    cluster.settled(TIMEOUT).await?;
    until_up_to_date(&cluster.nodes[1]).await?;
    for node in &cluster.nodes {
        ensure!(balance(node).await? == "107");
    }
    ensure!(history(&cluster.nodes[1]).await? == id, "one copied node makes no clone");
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_move_to_new_directories_and_are_ordinary_nodes_afterwards() -> Result<()> {
    let mut cluster = three_nodes().await?;
    credit(&cluster.nodes[0], 7).await?;
    let before = history(&cluster.nodes[0]).await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    for node in &mut cluster.nodes {
        place::copy(&node.data(), &node.data().with_extension("old"))?;
        restore(node)?;
    }
    cluster.settled(TIMEOUT).await?;
    let after = history(&cluster.nodes[0]).await?;
    for node in &cluster.nodes {
        until_up_to_date(node).await?;
    }
    ensure!(after != before, "the old machines may still run, so the backups need a new id");

    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    cluster.nodes[1..].iter_mut().try_for_each(Node::spawn)?;
    let served =
        wait::until("two nodes to serve", TIMEOUT, || async { Ok(balance(&cluster.nodes[1]).await.ok()) }).await?;
    ensure!(served == "7" && history(&cluster.nodes[1]).await? == after);
    cluster.check_no_panic()
}

#[tokio::test]
async fn a_clone_prunes_no_backup_of_a_silent_original() -> Result<()> {
    let setup = || anyhow::Ok(Setup::new(Verb::Start)?.arg("--groups=2"));
    let (folder, mut original, clone) = (TempDir::new()?, setup()?.start().await?, setup()?);
    let store = folder.path().to_str().context("the path is not text")?;
    let back_up = |node: &Node| run_cli(node, &["backup", "create", "--to", store, "--output", "json"])?.json();
    credit(&original, 7).await?;
    let of_original = back_up(&original)?;
    original.stop().await?;
    place::copy(&original.data(), &clone.folder().join("data"))?;

    let clone = clone.start().await?;
    credit(&clone, 100).await?;
    let of_clone = [back_up(&clone)?, back_up(&clone)?];
    ensure!(cli::commons(["backup", "prune", "--from", store, "--keep", "1"])?.code == Some(0));
    let listed = cli::commons(["backup", "list", "--from", store, "--output", "json"])?.json()?;
    let names: Vec<&Value> = listed["backups"].as_array().context("no list")?.iter().map(|it| &it["name"]).collect();
    ensure!(names.len() == 2 && [&of_original, &of_clone[1]].iter().all(|it| names.contains(&&it["name"])), "{listed}");

    let [data, secret] = [folder.path().join("restored"), original.path("secret")].map(|it| it.display().to_string());
    let asked = cli::commons(["restore", "--from", store, "--data", &data, "--secret-file", &secret])?;
    ensure!(asked.code == Some(1) && asked.err.contains("--cluster"), "{asked:?}");
    clone.check_no_panic()
}
