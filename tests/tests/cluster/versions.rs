//! Nodes of different releases in one cluster. Neighbouring releases work together, others are rejected with a reason,
//! and no binary opens a data directory in a newer format. These tests imitate releases with `COMMONS_FORMATS`;
//! `cargo xtask drill upgrade` uses real ones.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};
use tests::backups::run_cli;
use tests::cli::commons;
use tests::cluster::{Cluster, Size};
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 4 };
const FORMATS_VAR: &str = "COMMONS_FORMATS";

/// The newest format that the program under test knows.
fn newest() -> Result<u32> {
    let version = commons(["version", "--output", "json"])?.json()?;
    let newest = version["formats"]["newest"].as_u64().with_context(|| format!("no formats in {version}"))?;
    Ok(u32::try_from(newest)?)
}

/// Returns the format range of a release that supports `newest` and the format before it.
fn release(newest: u32) -> String {
    format!("{}-{newest}", newest - 1)
}

async fn cluster(formats: &str) -> Result<Cluster> {
    let cluster = Cluster::start_with(THREE, None, |_, setup| Ok(setup.env(FORMATS_VAR, formats))).await?;
    cluster.settled(TIMEOUT).await?;
    Ok(cluster)
}

async fn upgrade(node: &mut Node, formats: &str) -> Result<()> {
    node.stop().await?;
    node.setup.set_env(FORMATS_VAR, formats);
    node.restart().await
}

/// Checks that every node uses this format and has recorded it in its data directory.
async fn wait_for_format(cluster: &Cluster, format: u32) -> Result<()> {
    wait::until("the expected format on all nodes", TIMEOUT, || async {
        for number in 0..cluster.nodes.len() {
            let identity = std::fs::read_to_string(cluster.nodes[number].path("identity"))?;
            let is_recorded = identity.lines().nth(1) == Some(&format!("format {format}"));
            if !is_recorded || cluster.status(number).await?["format"] != format {
                return Ok(None);
            }
        }
        Ok(Some(()))
    })
    .await
}

async fn count(cluster: &Cluster, number: usize, expect: u32) -> Result<()> {
    let id = format!("count-{expect}");
    let reply = cluster.http(number).call_with_id("/v1/cache/Increment", &json!({"key": "n", "value": 1}), &id).await?;
    let reply = reply.done()?;
    ensure!(reply["value"] == json!(expect.to_string()), "expected the value {expect}, got {reply}");
    Ok(())
}

/// Waits until the node's log contains all of `expected`.
async fn wait_for_log(node: &Node, expected: &[&str]) -> Result<()> {
    let began = Instant::now();
    let is_logged = || async { Ok(expected.iter().all(|word| node.stderr().contains(word)).then_some(())) };
    let waited = wait::until(&format!("{expected:?}"), TIMEOUT, is_logged).await;
    waited.with_context(|| format!("the node's log:\n{}", node.stderr()))?;
    println!("{expected:?} after {:?}", began.elapsed());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_of_two_releases_work_together_and_the_last_upgrade_raises_the_format() -> Result<()> {
    let now = newest()?;
    let (old, new) = (now.to_string(), release(now + 1));
    let mut cluster = cluster(&old).await?;
    wait_for_format(&cluster, now).await?;
    count(&cluster, 0, 1).await?;
    // The second node is temporarily downgraded again, which is allowed while the cluster still uses the older format.
    for (n, (node, formats)) in [(0, &new), (1, &new), (1, &old), (1, &new)].into_iter().enumerate() {
        upgrade(&mut cluster.nodes[node], formats).await?;
        cluster.settled(TIMEOUT).await?;
        for number in 0..3 {
            count(&cluster, number, (n * 3 + number + 2) as u32).await?;
        }
        wait_for_format(&cluster, now).await?;
    }
    upgrade(&mut cluster.nodes[2], &new).await?;
    wait_for_format(&cluster, now + 1).await?;
    cluster.settled(TIMEOUT).await?;
    count(&cluster, 2, 14).await?;
    // Now a node can neither be downgraded nor skip a release.
    for (formats, expected) in
        [(old, "start the newer program again"), (release(now + 3), "start it once with a program that knows both")]
    {
        let node = &mut cluster.nodes[1];
        node.stop().await?;
        node.setup.set_env(FORMATS_VAR, &formats);
        node.spawn()?;
        let exit = node.ended(TIMEOUT).await?;
        ensure!(exit.code() == Some(1) && exit.stderr.contains(expected), "{}: {}", exit.status, exit.stderr);
        node.setup.set_env(FORMATS_VAR, &new);
        node.restart().await?;
        cluster.settled(TIMEOUT).await?;
    }
    count(&cluster, 1, 15).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn incompatible_releases_are_rejected_and_both_nodes_log_the_reason() -> Result<()> {
    let now = newest()?;
    let mut cluster = cluster(&release(now + 1)).await?;
    wait_for_format(&cluster, now + 1).await?;
    let joining_node = |formats: &str| -> Result<Node> {
        let setup = Setup::new(Verb::Start)?.arg("--join").arg(cluster.nodes[0].listen().to_string());
        setup.arg("--secret-file").arg(cluster.nodes[0].path("secret")).env(FORMATS_VAR, formats).spawn()
    };
    let listed = || async {
        let status = cluster.status(0).await?;
        Ok::<_, anyhow::Error>(status["nodes"].as_array().map_or(0, Vec::len))
    };
    for (formats, advice) in [
        (release(now), format!("knows format {}", now + 1)),
        ("6-7".into(), "this upgrade does not roll".into()),
        (release(now + 3), "Start this node on the same data directory".into()),
    ] {
        let mut incompatible = joining_node(&formats)?;
        let exit = incompatible.ended(TIMEOUT).await?;
        let is_refused = exit.stderr.contains("its program is of another release") && exit.stderr.contains(&advice);
        ensure!(exit.code() == Some(1) && is_refused, "{formats}: {}: {}", exit.status, exit.stderr);
    }
    // A rejection is logged only once per address and reason, so the log shows the first attempt.
    let known = release(now).parse::<wire::Formats>().map_err(anyhow::Error::msg)?.for_peers();
    let expected = format!("its program is of another release: it knows {known}");
    wait_for_log(&cluster.nodes[0], &[&expected]).await?;
    ensure!(listed().await? == 3, "a node of an incompatible release was admitted");
    // A node of the next release may join.
    let mut next = joining_node(&release(now + 2))?;
    next.ready().await?;
    wait::until("the fourth node", TIMEOUT, || async { Ok((listed().await? == 4).then_some(())) }).await?;
    next.kill()?;
    next.check_no_panic()?;
    cluster.nodes[0].kill()?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_down_during_an_upgrade_is_rejected_with_the_older_binary() -> Result<()> {
    let now = newest()?;
    let (old, new) = (now.to_string(), release(now + 1));
    let mut cluster = cluster(&old).await?;
    // Node 2 supports the newer format before it is killed, so the upgrade does not wait for it. Its data directory
    // stays in the older format.
    for number in [2, 1] {
        upgrade(&mut cluster.nodes[number], &new).await?;
    }
    cluster.settled(TIMEOUT).await?;
    cluster.nodes[2].kill()?;
    upgrade(&mut cluster.nodes[0], &new).await?;
    let raised = || async { Ok((cluster.status(0).await?["format"] == now + 1).then_some(())) };
    wait::until("the newer format to become active", TIMEOUT, raised).await?;
    cluster.nodes[2].setup.set_env(FORMATS_VAR, &old);
    cluster.nodes[2].spawn()?;
    let advice = format!("with a program that knows format {}", now + 1);
    wait_for_log(&cluster.nodes[2], &["refused there: its program is of another release", &advice]).await?;
    for other in [0, 1] {
        wait_for_log(&cluster.nodes[other], &["its program is of another release: it knows", &advice]).await?;
    }
    let ready = cluster.http(2).get("/readyz").await?;
    ensure!(ready.code == 503, "{}", ready.text());
    upgrade(&mut cluster.nodes[2], &new).await?;
    wait_for_format(&cluster, now + 1).await?;
    cluster.settled(TIMEOUT).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_older_node_exits_when_it_is_removed_and_the_format_rises() -> Result<()> {
    let now = newest()?;
    let mut cluster = cluster(&now.to_string()).await?;
    for node in 0..2 {
        upgrade(&mut cluster.nodes[node], &release(now + 1)).await?;
        cluster.settled(TIMEOUT).await?;
    }
    let removed = run_cli(&cluster.nodes[0], &["remove", "n3", "--force"])?;
    ensure!(removed.code == Some(0), "{removed:?}");
    let exit = cluster.nodes.remove(2).ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(0), "{exit:?}");
    wait_for_format(&cluster, now + 1).await
}

/// Starts three nodes in format 7, stops them, and prepares their next start with this release.
async fn stopped_cluster_of_format_7() -> Result<Vec<Node>> {
    let mut nodes: Vec<Node> = vec![];
    for _ in 0..3 {
        let mut setup = Setup::new(Verb::Start)?.arg("--groups").arg("2").env(FORMATS_VAR, "2-7");
        if let Some(first) = nodes.first() {
            setup = setup.arg("--join").arg(first.listen().to_string()).arg("--secret-file").arg(first.path("secret"));
        }
        let node = setup.spawn()?;
        node.awaits_upgrade_from(7).await?;
        nodes.push(node);
    }
    let is_redundant = || async { Ok((nodes[0].status().await?["tolerates_failures"] == 1).then_some(())) };
    wait::until("a cluster that tolerates a failure", TIMEOUT, is_redundant).await?;
    nodes.iter_mut().try_for_each(Node::kill)?;
    for node in &mut nodes {
        // Earlier releases did not write this file.
        std::fs::remove_file(node.path("location"))?;
        node.setup.set_env(FORMATS_VAR, format!("2-{}", newest()?));
    }
    Ok(nodes)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_of_all_nodes_keeps_the_id_of_the_backups() -> Result<()> {
    let mut nodes = stopped_cluster_of_format_7().await?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    for node in &mut nodes {
        node.ready().await?;
        wait_for_log(node, &["the data directory is up to date"]).await?;
    }
    let history = nodes[0].caller().call("/v1/_/CheckClaims", &json!({})).await?.done()?;
    ensure!(history["forked_from"] == "", "{history}");
    nodes.iter().try_for_each(Node::check_no_panic)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn while_an_upgrade_waits_for_a_lost_node_the_operator_can_inspect_back_up_and_remove_it() -> Result<()> {
    let mut nodes = stopped_cluster_of_format_7().await?;
    nodes.pop();
    nodes.iter_mut().try_for_each(Node::spawn)?;
    // Only the lost node could tell whether these directories are old copies, so the operator must vouch for them.
    wait::until("the doctor to advise the operator", TIMEOUT, || async {
        let said = run_cli(&nodes[0], &["doctor"])?.out.split_whitespace().collect::<Vec<_>>().join(" ");
        let is_named = |node| said.contains(&format!("{node} may run on an old copy"));
        Ok((is_named("n1") && is_named("n2") && said.contains("`: > location`")).then_some(()))
    })
    .await?;
    for node in &mut nodes {
        node.stop().await?;
        std::fs::write(node.path("location"), "")?;
        node.spawn()?;
    }
    for node in &nodes {
        node.awaits_upgrade_from(7).await?;
    }
    let (node, set) = (&nodes[0], json!({"key": "k", "value": "v"}));
    for (endpoint, request) in [
        ("cache/Set", set.clone()),
        ("account/Create", json!({"account": "acme"})),
        ("_/SetSetting", json!({"key": "stock.cache_time", "value": "1h"})),
        ("_/Erase", json!({"account": "acme"})),
        ("_/RaiseReplication", json!({"factor": 3})),
        ("_/CompareReplicas", json!({"group": 1})),
        ("_/ConfirmClock", json!({})),
    ] {
        let reply = node.caller().call(&format!("/v1/{endpoint}"), &request).await?;
        ensure!(reply.code == 503 && reply.json()?["reason"] == "upgrade_pending", "{endpoint}: {}", reply.text());
    }
    for (command, code) in [("status", 0), ("doctor", 1)] {
        let output = run_cli(node, &[command])?;
        ensure!(output.code == Some(code) && output.out.contains("the upgrade waits for n3"), "{output:?}");
    }
    let store = node.setup.folder().join("backups").display().to_string();
    for command in [&["backup", "create", "--to", &store][..], &["remove", "n3", "--force"]] {
        let output = run_cli(node, command)?;
        ensure!(output.code == Some(0), "{command:?}: {output:?}");
    }
    for node in &mut nodes {
        node.ready().await?;
        node.caller().call("/v1/cache/Set", &set).await?.done()?;
    }
    nodes.iter().try_for_each(Node::check_no_panic)
}
