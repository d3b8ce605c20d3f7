//! Nodes that are started unattended, in any order, form at most one cluster (P20).

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cli::commons;
use tests::{Node, Setup, Verb, wait};
use tokio::time::Instant;

const SOON: Duration = Duration::from_secs(60);

/// N nodes that are yet to be started; lowest of their list first.
struct Plan {
    setups: Vec<Setup>,
    list: Vec<String>,
    secret: String,
}

fn plan(nodes: usize) -> Result<Plan> {
    let made = commons(["secret", "new"])?;
    ensure!(made.code == Some(0), "{made:?}");
    let mut setups = (0..nodes).map(|_| Setup::new(Verb::Start)).collect::<Result<Vec<_>>>()?;
    setups.sort_by_key(|setup| setup.listen().to_string());
    let list = setups.iter().map(|setup| setup.listen().to_string()).collect();
    Ok(Plan { setups, list, secret: made.out })
}

impl Plan {
    /// The node at a place of the list, told this list.
    fn take(&mut self, nth: usize, list: &[String]) -> Result<Setup> {
        let setup = self.setups.remove(nth);
        let secret = setup.folder().join("secret");
        std::fs::write(&secret, &self.secret)?;
        let setup = setup.arg("--groups").arg("2").arg("--secret-file").arg(secret);
        let setup = setup.arg("--expect").arg(list.len().to_string());
        Ok(list.iter().fold(setup, |setup, address| setup.arg("--join").arg(address)))
    }

    /// All, in the order of the list.
    fn all(mut self) -> Result<Vec<Setup>> {
        let list = self.list.clone();
        (0..list.len()).map(|_| self.take(0, &list)).collect()
    }
}

async fn one_cluster(nodes: &mut [Node]) -> Result<String> {
    let mut clusters = vec![];
    for node in &mut *nodes {
        node.ready().await?;
        let status = node.status().await?;
        clusters.push(status["cluster_id"].as_str().context("a cluster id")?.to_string());
    }
    ensure!(clusters.iter().all(|cluster| *cluster == clusters[0]), "{clusters:?}");
    // What a node shows of the topology it has kept on disk: from now on any two of three find each other.
    let (nodes, all) = (&*nodes, nodes.len());
    let whole = || async {
        for node in nodes {
            let status = node.status().await?;
            let mut groups = status["groups"].as_array().context("groups")?.iter();
            if !groups.all(|group| ["nodes", "voters"].iter().all(|of| count(group, of) == all)) {
                return Ok(None);
            }
        }
        Ok(Some(()))
    };
    wait::until("as many voters in every group as there are nodes", SOON, whole).await?;
    Ok(clusters.remove(0))
}

fn count(group: &Value, of: &str) -> usize {
    group[of].as_array().map_or(0, Vec::len)
}

async fn says(node: &Node, words: &str) -> Result<()> {
    let said = || async { Ok(node.said().contains(words).then_some(())) };
    wait::until(words, SOON, said).await.with_context(|| node.said())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn started_in_any_order_they_are_one_cluster_and_their_flags_do_no_harm_later() -> Result<()> {
    let mut setups = plan(3)?.all()?;
    // The last of the list first, the one that founds in the middle.
    setups.swap(0, 1);
    setups.reverse();
    let began = Instant::now();
    let mut nodes = setups.into_iter().map(Setup::spawn).collect::<Result<Vec<_>>>()?;
    let cluster = one_cluster(&mut nodes).await?;
    nodes[2].caller().call("/v1/cache/Increment", &json!({"key": "k", "value": 1})).await?.done()?;
    eprintln!("three empty folders to the first replicated write: {:?}", began.elapsed());
    nodes.iter_mut().try_for_each(Node::kill)?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    ensure!(one_cluster(&mut nodes).await? == cluster, "another cluster was made");
    let read = nodes[0].caller().call("/v1/cache/Get", &json!({"key": "k"})).await?.done()?;
    ensure!(read["value"] == "1", "{read}");
    nodes.iter().try_for_each(Node::check_no_panic)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_founds_while_one_is_missing_and_whoever_lost_its_disk_joins() -> Result<()> {
    let plan = plan(3)?;
    let list = plan.list.clone();
    let mut setups = plan.all()?;
    let late = setups.pop().context("three")?;
    let mut nodes = setups.into_iter().map(Setup::spawn).collect::<Result<Vec<_>>>()?;
    for node in &nodes {
        says(node, &format!("{}: not sent", list[2])).await?;
        says(node, &format!("commons start --expect 3 --join {}", list[0])).await?;
        ensure!(!node.path("identity").exists(), "it made a cluster without the third");
    }
    nodes.push(late.spawn()?);
    let cluster = one_cluster(&mut nodes).await?;
    // The one that founded loses its disk, while the others are down: it waits for them, whatever takes how long.
    nodes[0].kill()?;
    std::fs::remove_dir_all(nodes[0].data())?;
    for node in &mut nodes[1..] {
        node.stop().await?;
    }
    nodes[0].spawn()?;
    says(&nodes[0], &format!("{}: not sent", list[1])).await?;
    nodes[1].spawn()?;
    nodes[2].spawn()?;
    nodes[0].ready().await?;
    let status = nodes[0].status().await?;
    ensure!(status["cluster_id"] == *cluster && status["node"] == 4, "{status}");
    nodes.iter().try_for_each(Node::check_no_panic)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_list_is_refused_with_both() -> Result<()> {
    let mut plan = plan(3)?;
    let (ours, theirs) = (plan.list.clone(), vec![plan.list[0].clone(), plan.list[2].clone()]);
    let mut wrong = plan.take(2, &theirs)?.spawn()?;
    let mut first = plan.take(0, &ours)?.spawn()?;
    // Whoever asks first is refused and ends; the other has refused it, and says so.
    let either = wait::until("a refusal", SOON, || {
        let ended = !wrong.is_running() || !first.is_running();
        async move { Ok(ended.then_some(())) }
    });
    either.await?;
    for node in [&mut wrong, &mut first] {
        for list in [&ours, &theirs] {
            says(node, &list.join(", ")).await?;
        }
        ensure!(!node.path("identity").exists(), "it is a node now");
        if !node.is_running() {
            let exit = node.ended(SOON).await?;
            ensure!(exit.code() == Some(1) && exit.said.contains("different lists"), "{}: {}", exit.status, exit.said);
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_makes_no_list_is_wrong_usage() -> Result<()> {
    for (expect, join, told) in [
        ("3", vec!["127.0.0.1:7071"], "given are 1: 127.0.0.1:7071"),
        ("2", vec!["127.0.0.1:7071", "127.0.0.1:7072"], "not in --join 127.0.0.1:7071, 127.0.0.1:7072"),
        ("2", vec![], "given are 0"),
    ] {
        let setup = Setup::new(Verb::Start)?.arg("--expect").arg(expect);
        let mut node = join.iter().fold(setup, |setup, address| setup.arg("--join").arg(address)).spawn()?;
        let exit = node.ended(SOON).await?;
        ensure!(exit.code() == Some(2) && exit.said.contains(told), "{}: {}", exit.status, exit.said);
    }
    // One node is a whole cluster at once.
    Setup::new(Verb::Start)?.arg("--expect").arg("1").start().await?.check_no_panic()
}
