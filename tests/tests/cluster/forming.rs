//! Nodes that are started unattended, in any order, form at most one cluster (P20).

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;
use tests::cli::commons;
use tests::{Node, Setup, Verb, wait};
use tokio::time::Instant;

const TIMEOUT: Duration = Duration::from_secs(60);

/// The setups of N nodes that have not been started yet, in the order of their join list, lowest address first.
struct Plan {
    setups: Vec<Setup>,
    list: Vec<String>,
    secret: String,
}

fn plan(nodes: usize) -> Result<Plan> {
    let output = commons(["secret", "new"])?;
    ensure!(output.code == Some(0), "{output:?}");
    let mut setups = (0..nodes).map(|_| Setup::new(Verb::Start)).collect::<Result<Vec<_>>>()?;
    setups.sort_by_key(|setup| setup.listen().to_string());
    let list = setups.iter().map(|setup| setup.listen().to_string()).collect();
    Ok(Plan { setups, list, secret: output.out })
}

impl Plan {
    /// Removes the setup at position `nth`, and gives it `list` as its join list.
    fn take(&mut self, nth: usize, list: &[String]) -> Result<Setup> {
        let setup = self.setups.remove(nth);
        let secret = setup.folder().join("secret");
        std::fs::write(&secret, &self.secret)?;
        let setup = setup.arg("--groups").arg("2").arg("--secret-file").arg(secret);
        let setup = setup.arg("--expect").arg(list.len().to_string());
        Ok(list.iter().fold(setup, |setup, address| setup.arg("--join").arg(address)))
    }

    /// Returns all setups, in the order of the list.
    fn all(mut self) -> Result<Vec<Setup>> {
        let list = self.list.clone();
        (0..list.len()).map(|_| self.take(0, &list)).collect()
    }
}

async fn wait_for_one_cluster(nodes: &mut [Node]) -> Result<String> {
    let mut clusters = vec![];
    for node in &mut *nodes {
        node.ready().await?;
        let status = node.status().await?;
        clusters.push(status["cluster_id"].as_str().context("the status has no cluster id")?.to_string());
    }
    ensure!(clusters.iter().all(|cluster| *cluster == clusters[0]), "{clusters:?}");
    // Wait until each node shows the full topology, which it has then stored on disk. After that, any two of the three
    // nodes can find each other.
    let (nodes, all) = (&*nodes, nodes.len());
    let has_all_voters = || async {
        for node in nodes {
            let status = node.status().await?;
            let mut groups = status["groups"].as_array().context("no list of groups")?.iter();
            if !groups.all(|group| ["nodes", "voters"].iter().all(|of| count(group, of) == all)) {
                return Ok(None);
            }
        }
        Ok(Some(()))
    };
    wait::until("as many voters in every group as there are nodes", TIMEOUT, has_all_voters).await?;
    Ok(clusters.remove(0))
}

fn count(group: &Value, of: &str) -> usize {
    group[of].as_array().map_or(0, Vec::len)
}

async fn wait_for_log(node: &Node, expected: &str) -> Result<()> {
    let is_logged = || async { Ok(node.stderr().contains(expected).then_some(())) };
    wait::until(expected, TIMEOUT, is_logged).await.with_context(|| node.stderr())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_started_in_any_order_form_one_cluster_and_can_keep_their_bootstrap_flags() -> Result<()> {
    let mut setups = plan(3)?.all()?;
    // Start the last node of the list first, and the node that creates the cluster second.
    setups.swap(0, 1);
    setups.reverse();
    let began = Instant::now();
    let mut nodes = setups.into_iter().map(Setup::spawn).collect::<Result<Vec<_>>>()?;
    let cluster = wait_for_one_cluster(&mut nodes).await?;
    nodes[2].caller().call("/v1/cache/Increment", &json!({"key": "k", "value": 1})).await?.done()?;
    eprintln!("from three empty data directories to the first replicated write: {:?}", began.elapsed());
    nodes.iter_mut().try_for_each(Node::kill)?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    ensure!(wait_for_one_cluster(&mut nodes).await? == cluster, "the restarted nodes formed a new cluster");
    let read = nodes[0].caller().call("/v1/cache/Get", &json!({"key": "k"})).await?.done()?;
    ensure!(read["value"] == "1", "{read}");
    nodes.iter().try_for_each(Node::check_no_panic)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bootstrap_waits_for_all_nodes_and_a_node_that_lost_its_disk_rejoins() -> Result<()> {
    let plan = plan(3)?;
    let list = plan.list.clone();
    let mut setups = plan.all()?;
    let late = setups.pop().context("the plan has no nodes")?;
    let mut nodes = setups.into_iter().map(Setup::spawn).collect::<Result<Vec<_>>>()?;
    for node in &nodes {
        wait_for_log(node, &format!("{}: not sent", list[2])).await?;
        wait_for_log(node, &format!("commons start --expect 3 --join {}", list[0])).await?;
        ensure!(!node.path("identity").exists(), "a cluster was formed without the third node");
    }
    nodes.push(late.spawn()?);
    let cluster = wait_for_one_cluster(&mut nodes).await?;
    // The node that created the cluster loses its disk while the others are down. It must wait for them, however long
    // that takes.
    nodes[0].kill()?;
    std::fs::remove_dir_all(nodes[0].data())?;
    for node in &mut nodes[1..] {
        node.stop().await?;
    }
    nodes[0].spawn()?;
    wait_for_log(&nodes[0], &format!("{}: not sent", list[1])).await?;
    nodes[1].spawn()?;
    nodes[2].spawn()?;
    nodes[0].ready().await?;
    let status = nodes[0].status().await?;
    ensure!(status["cluster_id"] == *cluster && status["node"] == 4, "{status}");
    nodes.iter().try_for_each(Node::check_no_panic)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn different_join_lists_are_rejected_with_an_error_that_shows_both() -> Result<()> {
    let mut plan = plan(3)?;
    let (ours, theirs) = (plan.list.clone(), vec![plan.list[0].clone(), plan.list[2].clone()]);
    let mut wrong = plan.take(2, &theirs)?.spawn()?;
    let mut first = plan.take(0, &ours)?.spawn()?;
    // The node that connects first is rejected and exits. The other node logs the rejection.
    let either = wait::until("a refusal", TIMEOUT, || {
        let ended = !wrong.is_running() || !first.is_running();
        async move { Ok(ended.then_some(())) }
    });
    either.await?;
    for node in [&mut wrong, &mut first] {
        for list in [&ours, &theirs] {
            wait_for_log(node, &list.join(", ")).await?;
        }
        ensure!(!node.path("identity").exists(), "the node created an identity although the join lists differ");
        if !node.is_running() {
            let exit = node.ended(TIMEOUT).await?;
            ensure!(
                exit.code() == Some(1) && exit.stderr.contains("different lists"),
                "{}: {}",
                exit.status,
                exit.stderr
            );
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invalid_join_list_is_a_usage_error() -> Result<()> {
    for (expect, join, expected) in [
        ("3", vec!["127.0.0.1:7071"], "but got 1: 127.0.0.1:7071"),
        ("2", vec!["127.0.0.1:7071", "127.0.0.1:7072"], "not in --join 127.0.0.1:7071, 127.0.0.1:7072"),
        ("2", vec![], "but got 0"),
    ] {
        let setup = Setup::new(Verb::Start)?.arg("--expect").arg(expect);
        let mut node = join.iter().fold(setup, |setup, address| setup.arg("--join").arg(address)).spawn()?;
        let exit = node.ended(TIMEOUT).await?;
        ensure!(exit.code() == Some(2) && exit.stderr.contains(expected), "{}: {}", exit.status, exit.stderr);
    }
    // With `--expect 1`, a single node forms a cluster immediately.
    Setup::new(Verb::Start)?.arg("--expect").arg("1").start().await?.check_no_panic()
}

#[tokio::test]
async fn a_node_that_advertises_the_address_of_a_running_member_is_refused_and_removes_nobody() -> Result<()> {
    let founder = Setup::new(Verb::Start)?.arg("--groups=2").start().await?;
    let address = founder.listen().to_string();
    let setup = Setup::new(Verb::Start)?.arg("--join").arg(&address).arg("--advertise").arg(&address);
    let mut copy = setup.arg("--secret-file").arg(founder.data().join("secret")).spawn()?;
    let exit = copy.ended(TIMEOUT).await?;
    ensure!(exit.stderr.contains(&format!("n1 is running at {address}")), "{}", exit.stderr);

    let by_name = format!("localhost:{}", founder.listen().port());
    copy.setup.set("--advertise", &by_name);
    copy.spawn()?;
    let exit = copy.ended(TIMEOUT).await?;
    ensure!(exit.stderr.contains(&format!("n1 is running at {by_name}")), "{}", exit.stderr);

    copy.setup.set("--advertise", copy.listen().to_string());
    copy.restart().await?;
    let nodes = tests::backups::run_cli(&founder, &["nodes"])?.out;
    ensure!(nodes.contains("n1") && nodes.contains("n2") && !nodes.contains("leav"), "{nodes}");
    founder.check_no_panic()
}
