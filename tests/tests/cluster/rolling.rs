//! Nodes shut down gracefully under load. No caller may notice.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use services::cache;
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::{Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 16 };
/// The number of clients of each kind.
const CLIENTS: usize = 4;
/// The number of rolling restarts of the whole cluster.
const ROUNDS: usize = 2;

/// Stops a node with SIGTERM and starts it again. No client calls its HTTP listener in the meantime.
async fn restart(cluster: &mut Cluster, number: usize, live_nodes: &LiveNodes) -> Result<Duration> {
    let _down = live_nodes.take_down(number).await;
    let began = Instant::now();
    let exit = cluster.nodes[number].stop().await?;
    let took = began.elapsed();
    ensure!(exit.code() == Some(0), "node {} ended with {}: {}", number + 1, exit.status, exit.stderr);
    let handed_over = exit.stderr.lines().find(|line| line.contains("this node no longer leads any group"));
    let handed_over = handed_over.with_context(|| format!("the node kept its leaderships: {}", exit.stderr))?;
    println!("{handed_over}");
    cluster.nodes[number].restart().await?;
    cluster.settled(TIMEOUT).await?;
    let http = cluster.http(number);
    let is_caught_up = || async { Ok((http.get("/readyz?caught_up").await?.code == 200).then_some(())) };
    wait::until("the node to catch up", TIMEOUT, is_caught_up).await?;
    Ok(took)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_are_restarted_and_no_call_fails() -> Result<()> {
    let mut cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    let (live_nodes, mut clients) = (LiveNodes::default(), vec![]);
    cluster.http_clients(0).into_iter().for_each(|listener| live_nodes.add(listener));
    for number in 0..CLIENTS {
        clients.push(cluster.client(number).await?);
    }
    let load = SteadyLoad::start(clients, &live_nodes, false);
    // Set ROLLING_ROUNDS=10 for a longer manual run.
    let rounds = std::env::var("ROLLING_ROUNDS").ok().and_then(|value| value.parse().ok()).unwrap_or(ROUNDS);
    for round in 0..rounds {
        for number in 0..3 {
            let led = cluster.led_by(number).await?.len();
            let took = restart(&mut cluster, number, &live_nodes).await?;
            println!("round {round}: node {} led {led} groups and stopped within {took:?}", number + 1);
            if load.failed() {
                break;
            }
        }
    }
    let stats = load.end().await?;
    steady::check(&stats, &cluster.http(1)).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_stops_promptly_and_keeps_its_acknowledged_writes() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.arg("--groups").arg("4").start().await?;
    let http = node.caller();
    let counting = tokio::spawn(async move {
        let mut count = 0;
        // Keep writing until the node has stopped.
        while let Ok(reply) = http.call("/v1/cache/Increment", &json!({"key": "n", "value": 1})).await {
            count += i64::from(reply.code == 200);
        }
        count
    });
    let client = node.client().await?;
    let begun = || async {
        let reply = client.call(cache::GetRequest { key: "n".into() }).await?;
        Ok((!reply.value.is_empty()).then_some(()))
    };
    wait::until("the first write", TIMEOUT, begun).await?;
    let exit = node.stop().await?;
    ensure!(exit.code() == Some(0), "{}: {}", exit.status, exit.stderr);
    let counted = counting.await?;
    node.restart().await?;
    let stored = node.caller().call("/v1/cache/Get", &json!({"key": "n"})).await?.done()?;
    let stored: i64 = stored["value"].as_str().unwrap_or_default().parse()?;
    // The last increment may have taken effect although its reply was lost.
    ensure!(
        stored == counted || stored == counted + 1,
        "{counted} increments were acknowledged, but the count is {stored}"
    );
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_can_be_stopped_during_startup_and_a_second_sigterm_stops_it_at_once() -> Result<()> {
    let mut cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    // Send SIGTERM while the node is starting.
    cluster.nodes[1].kill()?;
    cluster.nodes[1].spawn()?;
    let node = &cluster.nodes[1];
    wait::until("the first log line", TIMEOUT, || async { Ok((!node.stderr().is_empty()).then_some(())) }).await?;
    let exit = cluster.nodes[1].stop().await?;
    ensure!(exit.code() == Some(0), "{}: {}", exit.status, exit.stderr);
    // Send SIGTERM twice while the other nodes are paused, so that none of them can take over the node's leaderships.
    cluster.nodes[1].restart().await?;
    cluster.settled(TIMEOUT).await?;
    let leads = || async { Ok((!cluster.led_by(1).await?.is_empty()).then_some(())) };
    wait::until("the restarted node to lead a group", TIMEOUT, leads).await?;
    for other in [0, 2] {
        cluster.nodes[other].signal("STOP")?;
    }
    cluster.nodes[1].signal("TERM")?;
    let node = &cluster.nodes[1];
    wait::until("the shutdown log", TIMEOUT, || async { Ok(node.stderr().contains("stopping").then_some(())) }).await?;
    cluster.nodes[1].signal("TERM")?;
    let exit = cluster.nodes[1].ended(TIMEOUT).await?;
    for other in [0, 2] {
        cluster.nodes[other].signal("CONT")?;
    }
    ensure!(exit.code() == Some(130), "{}: {}", exit.status, exit.stderr);
    cluster.nodes[1].restart().await?;
    cluster.settled(TIMEOUT).await?;
    cluster.check_no_panic()
}
