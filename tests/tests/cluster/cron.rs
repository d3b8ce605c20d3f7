//! Tests that schedules survive the loss of nodes: each run is scheduled once, makes its call at least once, and is
//! recorded accurately.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::wait;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 8 };
const JOBS: usize = 6;
/// The number of kills during the test. Set CRON_KILLS=20 for a longer manual run.
const KILLS: usize = 3;
/// The interval of `@every 10s`, in seconds.
const INTERVAL_SECS: i64 = 10;

/// The attempt numbers of the calls that the test's server received, by job and due time.
type Calls = Arc<Mutex<BTreeMap<(String, String), Vec<u32>>>>;

/// Starts the HTTP server that the scheduled jobs call.
async fn listen() -> Result<(SocketAddr, Calls)> {
    let (listener, calls) = (TcpListener::bind("127.0.0.1:0").await?, Calls::default());
    let (at, seen) = (listener.local_addr()?, calls.clone());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(answer(stream, seen.clone()));
        }
    });
    Ok((at, calls))
}

/// Answers one request. A caller that disconnects in the middle of it was a node that got killed.
async fn answer(mut stream: TcpStream, calls: Calls) {
    let mut head = vec![];
    while !head.ends_with(b"\r\n\r\n") {
        match stream.read_u8().await {
            Ok(byte) => head.push(byte),
            Err(_) => return,
        }
    }
    let head = String::from_utf8_lossy(&head).into_owned();
    let header = |name: &str| {
        let line = head.lines().find(|line| line.to_ascii_lowercase().starts_with(name));
        line.and_then(|line| line.split_once(": ")).map(|(_, value)| value.to_string()).unwrap_or_default()
    };
    let key = (header("x-commons-job"), header("x-commons-fire"));
    let attempt = header("x-commons-attempt").parse().unwrap_or_default();
    calls.lock().expect("not poisoned").entry(key).or_default().push(attempt);
    // The calling node may have been killed.
    let _ = stream.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n").await;
}

/// Tries a call on one node after another until it is answered.
async fn call_any_node(cluster: &Cluster, path: &str, body: &Value, id: &str) -> Result<Value> {
    let turn = std::sync::atomic::AtomicUsize::new(0);
    wait::until(path, TIMEOUT, || async {
        let http = cluster.http(turn.fetch_add(1, std::sync::atomic::Ordering::Relaxed) % 3);
        let Ok(reply) = http.call_with_id(path, body, id).await else { return Ok(None) };
        Ok(if reply.code == 200 { Some(reply.json()?) } else { None })
    })
    .await
    .with_context(|| format!("{body}"))
}

/// Converts the time at which a run fired to seconds since 1970.
fn seconds(fire: &Value) -> Result<i64> {
    let moment: wire::Rfc3339 = serde_json::from_value(fire.clone())?;
    Ok(moment.0 / 1_000_000_000)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_scheduled_run_makes_its_call_while_nodes_are_killed() -> Result<()> {
    let (at, calls) = listen().await?;
    let started = Cluster::start_with(THREE, None, |_, setup| Ok(setup.arg("--outbound").arg("private")));
    let mut cluster = started.await?;
    cluster.settled(TIMEOUT).await?;
    for number in 0..JOBS {
        let body = json!({"id": format!("j{number}"), "name": "n", "interval": "@every 10s", "callback": format!("http://{at}/")});
        call_any_node(&cluster, "/v1/cron/Schedule", &body, &format!("s{number}")).await?;
    }
    let kills = std::env::var("CRON_KILLS").ok().and_then(|value| value.parse().ok()).unwrap_or(KILLS);
    for n in 0..kills {
        cluster.nodes[n % 3].kill()?;
        // Keep the node down while runs become due and other nodes take over the runs that it had begun.
        let before = calls.lock().expect("not poisoned").len();
        wait::until("calls while a node is down", TIMEOUT, || async {
            Ok((calls.lock().expect("not poisoned").len() >= before + JOBS).then_some(()))
        })
        .await?;
        cluster.nodes[n % 3].restart().await?;
        cluster.settled(TIMEOUT).await?;
    }
    for number in 0..JOBS {
        let id = format!("j{number}");
        call_any_node(&cluster, "/v1/cron/Pause", &json!({"id": id}), &format!("p{number}")).await?;
        let runs = wait::until("the end of all runs", TIMEOUT, || async {
            let reply = call_any_node(&cluster, "/v1/cron/Runs", &json!({"id": id}), "look").await?;
            let runs = reply["runs"].as_array().cloned().unwrap_or_default();
            Ok(runs.iter().all(|run| run["status"] != "running").then_some(runs))
        })
        .await?;
        check(&id, &runs, &calls.lock().expect("not poisoned"))?;
    }
    cluster.check_no_panic()
}

/// Checks a job's runs, which are listed newest first. Each run must be `missed + 1` intervals after the previous one,
/// and its status must match the received calls.
fn check(id: &str, runs: &[Value], calls: &BTreeMap<(String, String), Vec<u32>>) -> Result<()> {
    ensure!(runs.len() >= 3, "{id}: expected at least three runs: {runs:?}");
    for pair in runs.windows(2) {
        let missed: i64 = pair[0]["missed"].as_str().unwrap_or_default().parse()?;
        let apart = seconds(&pair[0]["fire"])? - seconds(&pair[1]["fire"])?;
        ensure!(
            apart == INTERVAL_SECS * (missed + 1),
            "{id}: runs are {apart} s apart, with {missed} missed: {pair:?}"
        );
    }
    for run in runs {
        let key = (id.to_string(), run["fire"].as_str().unwrap_or_default().to_string());
        let called = calls.get(&key).map_or(0, Vec::len);
        match run["status"].as_str() {
            Some("done") => ensure!(called >= 1, "{id}: the run is done but made no call: {run}"),
            Some("skipped") => ensure!(called == 0, "{id}: the run was skipped but made a call: {run}"),
            _ => ensure!(false, "{id}: the run must be done or skipped: {run}"),
        }
    }
    Ok(())
}
