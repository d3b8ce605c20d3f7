//! The jobs and timers of `examples/effects.rs` survive `kill -9`.

use anyhow::{Context, Result};
use serde_json::json;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tests::cluster::{Cluster, Size};
use tests::wait;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

const TIMEOUT: Duration = Duration::from_secs(90);
/// The number of timers of each entity. All of them are due within one second.
const TIMERS_PER_ENTITY: u64 = 1000;

async fn start(nodes: usize) -> Result<Cluster> {
    let program = tests::binary::program("effects")?;
    let setup = |_, setup: tests::Setup| Ok(setup.program(Some(program.clone())).arg("--outbound").arg("private"));
    let cluster = Cluster::start_with(Size { nodes, groups: 8 }, None, setup).await?;
    cluster.settled(TIMEOUT).await?;
    Ok(cluster)
}

/// Returns the number of entities. For a larger manual run, set `variable` to the total number of timers.
fn entities(variable: &str) -> u64 {
    std::env::var(variable).ok().and_then(|value| value.parse().ok()).unwrap_or(10_000) / TIMERS_PER_ENTITY
}

async fn remind(cluster: &Cluster, entities: u64, ahead: Duration) -> Result<()> {
    let first = wire::Rfc3339(0).plus(SystemTime::now().duration_since(UNIX_EPOCH)? + ahead);
    let client = cluster.client(0).await?;
    for id in 0..entities {
        client
            .call_json("effects", "Remind", &json!({"id": id.to_string(), "first": first, "timers": TIMERS_PER_ENTITY}))
            .await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_runs_each_step_once_although_its_node_is_killed_after_every_step() -> Result<()> {
    let (mut cluster, server) = (start(1).await?, TcpListener::bind("127.0.0.1:0").await?);
    let release = json!({"id": "r", "server": format!("http://{}", server.local_addr()?), "stages": ["a", "b", "c"]});
    cluster.http(0).call("/v1/effects/Release", &release).await?.done()?;
    let mut paths: Vec<String> = Vec::new();
    while paths.iter().filter(|path| *path == "/health/c").count() < 2 {
        let mut lines = BufReader::new(tokio::time::timeout(TIMEOUT, server.accept()).await??.0).lines();
        let path = lines.next_line().await?.context("no request")?.split(' ').nth(1).context("no path")?.to_string();
        while lines.next_line().await?.is_some_and(|line| !line.is_empty()) {}
        if path.starts_with("/health") && !paths.contains(&path) {
            cluster.nodes[0].kill()?;
            cluster.nodes[0].restart().await?;
        } else {
            lines.get_mut().write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n").await?;
        }
        paths.push(path);
    }
    paths.retain(|path| path.starts_with("/deploy"));
    assert_eq!(paths, ["/deploy/a", "/deploy/b", "/deploy/c"]);
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timers_due_in_the_same_second_each_fire_once_while_a_leader_is_killed() -> Result<()> {
    let (mut cluster, entities) = (start(3).await?, entities("TIMERS"));
    remind(&cluster, entities, Duration::from_millis(1000 + 80 * entities)).await?;
    let client = cluster.client(1).await?;
    let has_fired = async |id: u64, least: u64| {
        let counts = client.call_json("effects", "Count", &json!({"id": id.to_string()})).await?;
        Ok((counts["rang"].as_u64() >= Some(least)).then_some(counts))
    };
    wait::until("the first timer", TIMEOUT, || has_fired(0, 1)).await?;
    let killed = Instant::now();
    cluster.nodes[0].kill()?;
    for id in 0..entities {
        wait::until("all timers", TIMEOUT, || has_fired(id, TIMERS_PER_ENTITY)).await?;
    }
    println!("{} timers fired within {:?} of the kill", entities * TIMERS_PER_ENTITY, killed.elapsed());
    cluster.nodes[0].restart().await?;
    cluster.settled(TIMEOUT).await?;
    for id in 0..entities {
        assert_eq!(
            has_fired(id, 0).await?,
            Some(
                json!({"rang": TIMERS_PER_ENTITY, "early": 0, "sum": TIMERS_PER_ENTITY * (TIMERS_PER_ENTITY - 1) / 2})
            )
        );
    }
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pending_timers_use_only_disk_space() -> Result<()> {
    let (mut cluster, entities) = (start(1).await?, entities("PENDING_TIMERS"));
    remind(&cluster, entities, Duration::from_secs(86_400)).await?;
    let node = &mut cluster.nodes[0];
    node.kill()?;
    let killed = Instant::now();
    node.restart().await?;
    let (took, mib) = (killed.elapsed(), node.memory("VmRSS")? >> 20);
    println!("{} timers pending: ready {took:?} after kill -9, with {mib} MiB", entities * TIMERS_PER_ENTITY);
    assert!(mib < 300, "{mib} MiB");
    assert_ne!(node.caller().call("/v1/_/Timers", &json!({})).await?.done()?["timers"], json!([]));
    node.check_no_panic()
}
