//! Three nodes with many files restart one by one during uploads, as `docs/operations/upgrade.md` says. A restart costs
//! what the node has missed, and not what it stores. `RESTART_FILES_MIB=150` lowers the amount of files.

use anyhow::{Context, Result, bail, ensure};
use rand::{RngCore, SeedableRng, rngs::StdRng};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant, SystemTime};
use tests::backups::run_cli;
use tests::cluster::{Cluster, Size};
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::place::TempDir;
use tests::{cli, wait};

const MIB: usize = 1 << 20;
const FILES_MIB: usize = 2048;
const FILE_BYTES: usize = 5 * MIB;
/// The size of the uploads that go on throughout.
const SMALL_BYTES: usize = 128 << 10;
const MISSED_BYTES: usize = 20 * MIB;
/// This is more than the 64 MiB of log that a node with 512 MiB of memory holds.
const TOO_MANY_BYTES: usize = 80 * MIB;
const TIMEOUT: Duration = Duration::from_secs(900);

/// Uploads files to one project, and thus to one group, through the nodes that are up.
#[derive(Default)]
struct Files {
    live_nodes: LiveNodes,
    count: AtomicUsize,
    bytes: AtomicUsize,
    is_done: AtomicBool,
}

/// Returns the content of a file, which cannot be compressed.
fn content(number: usize, bytes: usize) -> Vec<u8> {
    let mut content = vec![0; bytes];
    StdRng::seed_from_u64(number as u64).fill_bytes(&mut content);
    content
}

fn path(number: usize) -> String {
    format!("/v1/file/films/{number}")
}

impl Files {
    /// Uploads one file without retries, and returns its number.
    async fn upload(&self, bytes: usize) -> Result<usize> {
        let number = self.count.fetch_add(1, Relaxed);
        let (node, http, _held) = self.live_nodes.any(number).context("no node is up")?;
        let reply = http.send("PUT", &path(number), &[], &content(number, bytes)).await?;
        ensure!(reply.code < 300, "upload {number} through n{}: {} {}", node + 1, reply.code, reply.text());
        self.bytes.fetch_add(bytes, Relaxed);
        Ok(number)
    }

    /// Uploads `bytes` in large files, and returns their numbers.
    async fn upload_many(&self, bytes: usize) -> Result<Vec<usize>> {
        let mut numbers = Vec::new();
        for _ in 0..bytes / FILE_BYTES {
            numbers.push(self.upload(FILE_BYTES).await?);
        }
        Ok(numbers)
    }

    async fn keep_uploading(self: Arc<Files>) -> Result<()> {
        while !self.is_done.load(Relaxed) {
            self.upload(SMALL_BYTES).await?;
            wait::pass(Duration::from_millis(500)).await;
        }
        Ok(())
    }
}

/// What a node received from its start until it had caught up.
struct Cost {
    log_bytes: usize,
    snapshots: usize,
}

/// Waits until the doctor finds no error.
async fn healthy(cluster: &Cluster, number: usize) -> Result<()> {
    let began = Instant::now();
    loop {
        let doctor = run_cli(&cluster.nodes[number], &["doctor"])?;
        if doctor.code == Some(0) {
            return Ok(());
        }
        ensure!(began.elapsed() < TIMEOUT, "{doctor:?}");
        wait::pass(Duration::from_millis(500)).await;
    }
}

/// Starts a node that has stopped, and waits as `upgrade.md` says.
async fn start(cluster: &mut Cluster, number: usize, expects_snapshot: bool) -> Result<Cost> {
    let began = Instant::now();
    cluster.nodes[number].restart().await?;
    let (http, other) = (cluster.http(number), (number + 1) % 3);
    if expects_snapshot {
        // The plain check has passed, long before the snapshot can have arrived.
        let (strict, status) = (http.get("/readyz?caught_up").await?, cluster.status(other).await?);
        ensure!(strict.code == 503 && strict.text().contains("catching up in groups"), "{}", strict.text());
        ensure!(status["tolerates_failures"] == 0, "{status}");
        let doctor = run_cli(&cluster.nodes[other], &["doctor"])?;
        ensure!(
            doctor.code == Some(1) && doctor.out.contains(&format!("n{} has not caught up", number + 1)),
            "{doctor:?}"
        );
    }
    let is_caught_up = || async { Ok((http.get("/readyz?caught_up").await?.code == 200).then_some(())) };
    wait::until("the node to catch up", TIMEOUT, is_caught_up).await?;
    // Nothing but the strict check has been waited for, so a snapshot that is counted later came too late.
    let snapshots = cluster.nodes[number].metric("snapshots_received_total").await? as usize;
    healthy(cluster, other).await?;
    let node = &cluster.nodes[number];
    ensure!(node.metric("snapshots_received_total").await? as usize == snapshots, "the node was ready too early");
    let log_bytes = node.metric("raft_received_bytes_total").await? as usize;
    println!("n{} got {} MiB of log and {snapshots} snapshots in {:.1?}", number + 1, log_bytes / MIB, began.elapsed());
    Ok(Cost { log_bytes, snapshots })
}

/// Waits for a restore point after `since_ns`, and checks that one unbroken archive leads to it.
async fn check_archive(store: &str, since_ns: i64) -> Result<()> {
    let listed = wait::until("a later restore point", TIMEOUT, || async {
        wait::pass(Duration::from_secs(1)).await;
        let listed = cli::commons(["backup", "list", "--from", store, "--output", "json"])?.json().unwrap_or_default();
        let Some(newest) = listed["ranges"].as_array().and_then(|ranges| ranges.last()) else { return Ok(None) };
        let end: wire::Rfc3339 = serde_json::from_value(newest["to"].clone())?;
        Ok((end.0 > since_ns).then_some(listed))
    })
    .await?;
    let is_whole = listed["ranges"].as_array().is_some_and(|ranges| ranges.len() == 1);
    ensure!(is_whole && !listed.to_string().contains("-gap"), "the archive has a gap: {listed}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_during_uploads_costs_what_the_node_has_missed() -> Result<()> {
    let files_mib = std::env::var("RESTART_FILES_MIB").map_or(Ok(FILES_MIB), |mib| mib.parse())?;
    let small = |_, setup: tests::Setup| Ok(setup.arg("--memory").arg("512MiB"));
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 8 }, None, small).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let (files, folder) = (Arc::new(Files::default()), TempDir::new()?);
    cluster.http_clients(0).into_iter().for_each(|listener| files.live_nodes.add(listener));
    let store = folder.path().display().to_string();
    let set = run_cli(&cluster.nodes[0], &["config", "set", "backup.to", &store])?;
    ensure!(set.code == Some(0), "{set:?}");
    check_archive(&store, 0).await?;

    let began = Instant::now();
    files.upload_many(files_mib * MIB).await?;
    println!("stored {files_mib} MiB in {:.1?}", began.elapsed());
    let load = SteadyLoad::start(vec![cluster.client(0).await?], &files.live_nodes, false);
    let uploads = tokio::spawn(files.clone().keep_uploading());
    let mut missed = Vec::new();
    for (number, bytes) in [(0, MISSED_BYTES), (1, MISSED_BYTES), (2, MISSED_BYTES), (0, TOO_MANY_BYTES)] {
        healthy(&cluster, number).await?;
        let _down = files.live_nodes.take_down(number).await;
        let before = files.bytes.load(Relaxed);
        let exit = cluster.nodes[number].stop().await?;
        ensure!(exit.code() == Some(0) && !exit.stderr.contains("archive has a gap"), "{}", exit.stderr);
        missed.extend(files.upload_many(bytes).await?);
        let Cost { log_bytes, snapshots } = start(&mut cluster, number, bytes == TOO_MANY_BYTES).await?;
        // Every node receives the small uploads, whether or not it has restarted.
        let small_bytes = files.bytes.load(Relaxed) - before - bytes;
        match (bytes, snapshots) {
            (MISSED_BYTES, 0) => ensure!((bytes..=2 * bytes + small_bytes).contains(&log_bytes), "{log_bytes} bytes"),
            (TOO_MANY_BYTES, 1..) => {}
            _ => bail!("n{} missed {} MiB, and received {snapshots} snapshots", number + 1, bytes / MIB),
        }
    }
    check_archive(&store, SystemTime::UNIX_EPOCH.elapsed()?.as_nanos() as i64).await?;
    files.is_done.store(true, Relaxed);
    uploads.await??;
    steady::check(&load.end().await?, &cluster.http(1)).await?;
    for number in missed {
        let reply = cluster.http(0).get(&path(number)).await?;
        ensure!(reply.code == 200 && reply.body == content(number, FILE_BYTES), "file {number}: {}", reply.code);
    }
    let findings = cluster.http(0).call("/v1/_/Doctor", &json!({})).await?.done()?.to_string();
    ensure!(!findings.contains("archive"), "{findings}");
    cluster.check_no_panic()
}
