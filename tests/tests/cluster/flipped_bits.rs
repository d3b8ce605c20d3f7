//! Flips one bit in each file of one node of three. No data may be lost, and the damage must be reported. The node must
//! recover, either from its peers or after the operator follows the error's advice. The same holds for a node that is
//! started on an old copy of its data directory.

use anyhow::{Context, Result, ensure};
use rand::distr::{Alphanumeric, SampleString};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::faults::flip;
use tests::{place, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const VICTIM: usize = 2;
const ROWS: usize = 300;

async fn start_three_nodes() -> Result<Cluster> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 4 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    fill(&cluster).await?;
    Ok(cluster)
}

async fn fill(cluster: &Cluster) -> Result<()> {
    for n in 0..ROWS {
        // Half of the values stay in tables, and the others go to blob files.
        let bytes = if n % 2 == 0 { 3 << 10 } else { 5 << 10 };
        let value = format!("{n} {}", Alphanumeric.sample_string(&mut rand::rng(), bytes));
        let body = json!({"key": format!("k{n}"), "value": value});
        cluster.http(n % cluster.nodes.len()).call("/v1/cache/Set", &body).await?.done()?;
    }
    Ok(())
}

/// Checks every row by reading it through node `number`.
async fn check_all_rows(cluster: &Cluster, number: usize) -> Result<()> {
    for n in 0..ROWS {
        let reply = cluster.http(number).call("/v1/cache/Get", &json!({"key": format!("k{n}")})).await?.done()?;
        let is_intact = reply["value"].as_str().is_some_and(|value| value.starts_with(&format!("{n} ")));
        ensure!(is_intact, "node {}: k{n} is {reply}", number + 1);
    }
    Ok(())
}

/// Returns the largest file of each kind in a node's data directory, as relative paths.
fn largest_file_of_each_kind(data: &Path) -> Result<Vec<PathBuf>> {
    let mut all = vec![];
    for folder in ["", "log", "state"] {
        for entry in fs::read_dir(data.join(folder))? {
            let entry = entry?;
            // Skip the files from which the node reads nothing. Also skip the token, which the operator may supply and
            // which has no checksum.
            let is_read = !["address", "ballast", "lock", "LOCK", "pid", "LOG", "token"]
                .iter()
                .any(|name| entry.file_name() == *name);
            if is_read && entry.metadata()?.is_file() && entry.metadata()?.len() > 0 {
                all.push((entry.metadata()?.len(), Path::new(folder).join(entry.file_name())));
            }
        }
    }
    all.sort_by(|a, b| b.cmp(a));
    let kind = |path: &Path| path.to_string_lossy().replace(|c: char| c.is_ascii_digit(), "");
    let mut kinds: Vec<PathBuf> = vec![];
    for (_, path) in all {
        if !kinds.iter().any(|known| kind(known) == kind(&path)) {
            kinds.push(path);
        }
    }
    kinds.sort();
    Ok(kinds)
}

fn is_set_aside(data: &Path) -> Result<bool> {
    let names = fs::read_dir(data)?.collect::<Result<Vec<_>, _>>()?;
    Ok(names.iter().any(|entry| entry.file_name().to_string_lossy().contains(".damaged-")))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flipped_bit_in_any_file_of_a_stopped_node_loses_no_data() -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    cluster.nodes[VICTIM].stop().await?;
    let data = cluster.nodes[VICTIM].data();
    let files = largest_file_of_each_kind(&data)?;
    for needed in ["identity", "secret", "meta", "state/CURRENT"] {
        ensure!(files.contains(&needed.into()), "no {needed} among {files:?}");
    }
    cluster.nodes[VICTIM].restart().await?;
    for file in files {
        let name = file.display().to_string();
        // Stop the node cleanly, so that all its data is in files and nothing is replayed.
        cluster.nodes[VICTIM].stop().await?;
        // Find the file's current name, because a state engine that was replaced has created new files.
        let now = largest_file_of_each_kind(&data)?.into_iter();
        let same = |path: &PathBuf| path.parent() == file.parent() && path.extension() == file.extension();
        let begins = |path: &PathBuf| path.to_string_lossy()[..4] == name[..4];
        let exact = data.join(&file).exists().then(|| file.clone());
        let Some(file) = exact.or_else(|| now.filter(begins).find(same)) else { continue };
        let path = data.join(&file);
        let bit = fs::metadata(&path)?.len() / 2 * 8 + 1;
        flip(&path, bit)?;
        let node = &mut cluster.nodes[VICTIM];
        node.spawn()?;
        let started = node.ready().await;
        let how = if started.is_ok() {
            if is_set_aside(&data)? { "replaced" } else { "taken" }
        } else {
            let error = started.map_or_else(|why| format!("{why:#}"), |()| String::new());
            ensure!(error.contains("before it was ready"), "{name}: the node is neither ready nor stopped: {error}");
            let file = path.file_name().map(|file| file.to_string_lossy().into_owned()).unwrap_or_default();
            ensure!(error.contains(&file), "{name}: the error does not name the damaged file: {error}");
            flip(&path, bit)?;
            node.restart().await.with_context(|| format!("{name}: restart after the bit was restored"))?;
            "refused"
        };
        println!("{name}, bit {bit}: {how}");
        cluster.settled(TIMEOUT).await.with_context(|| name.clone())?;
        check_all_rows(&cluster, 0).await.with_context(|| name.clone())?;
        // A node that starts successfully may still have the damage. Either a read finds it now, or it is in data that
        // is never read.
        let found_damage = |cluster: &Cluster| cluster.nodes[VICTIM].stderr().contains("a read found damaged data");
        check_all_rows(&cluster, VICTIM).await.or_else(|why| if found_damage(&cluster) { Ok(()) } else { Err(why) })?;
        if found_damage(&cluster) {
            cluster.nodes[VICTIM].ended(TIMEOUT).await?;
            cluster.nodes[VICTIM].restart().await.with_context(|| name.clone())?;
            ensure!(is_set_aside(&data)?, "{name}: the node exited, but its replicas were not replaced");
            println!("{name}: a read found the damage, and the replicas were replaced");
            cluster.settled(TIMEOUT).await.with_context(|| name.clone())?;
        }
        check_all_rows(&cluster, VICTIM).await.with_context(|| name.clone())?;
        for entry in fs::read_dir(&data)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().contains(".damaged-") {
                fs::remove_dir_all(entry.path())?;
            }
        }
    }
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_node_detects_a_flipped_bit_when_it_reads_rows() -> Result<()> {
    check_read_detects_damage("sst").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_node_detects_a_flipped_bit_when_it_reads_large_values() -> Result<()> {
    check_read_detects_damage("blob").await
}

async fn check_read_detects_damage(extension: &str) -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    cluster.nodes[VICTIM].stop().await?;
    cluster.nodes[VICTIM].restart().await?;
    cluster.settled(TIMEOUT).await?;
    let data = cluster.nodes[VICTIM].data();
    let largest =
        largest_file_of_each_kind(&data)?.into_iter().find(|file| file.extension().is_some_and(|e| e == extension));
    let rows = data.join(largest.context("no file holds the rows")?);
    // Avoid the middle of the file. It lies between the data of two of the four groups, where a block may be cached or
    // hold no value.
    for eighths in [3, 5] {
        flip(&rows, fs::metadata(&rows)?.len() * eighths / 8 * 8 + 1)?;
    }
    // Every read is answered, including the one that finds the damage. That read makes the node exit.
    let found_damage = wait::until("a read to find the damage", TIMEOUT, || async {
        let stderr = cluster.nodes[VICTIM].stderr();
        if !stderr.contains("a read found damaged data") {
            check_all_rows(&cluster, VICTIM).await.or_else(|why| {
                let stderr = cluster.nodes[VICTIM].stderr();
                if stderr.contains("a read found damaged data") { Ok(()) } else { Err(why) }
            })?;
            return Ok(None);
        }
        Ok(Some(()))
    });
    found_damage.await?;
    let exit = cluster.nodes[VICTIM].ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1), "{}", exit.stderr);
    check_all_rows(&cluster, 0).await?;
    cluster.nodes[VICTIM].restart().await?;
    ensure!(is_set_aside(&data)?, "the node's replicas were not replaced: {}", cluster.nodes[VICTIM].stderr());
    cluster.settled(TIMEOUT).await?;
    check_all_rows(&cluster, VICTIM).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_node_with_the_only_replica_keeps_its_files() -> Result<()> {
    let size = Size { nodes: 2, groups: 2 };
    let mut cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--replication=1"))).await?;
    fill(&cluster).await?;
    let node = &mut cluster.nodes[0];
    node.stop().await?;
    let current = node.data().join("state/CURRENT");
    flip(&current, 9)?;
    node.spawn()?;
    let exit = node.ended(TIMEOUT).await?;
    ensure!(exit.code() != Some(0) && !is_set_aside(&node.data())?, "{}", exit.stderr);
    flip(&current, 9)?;
    node.restart().await?;
    check_all_rows(&cluster, 0).await?;
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_of_a_data_directory_is_detected_and_replaced() -> Result<()> {
    let mut cluster = start_three_nodes().await?;
    let data = cluster.nodes[VICTIM].data();
    let old = data.with_extension("old");
    // Copy the directory while the node is running, as a VM snapshot would, so that the node's start counter does not
    // reveal that the copy is old.
    cluster.nodes[VICTIM].signal("STOP")?;
    place::copy(&data, &old)?;
    cluster.nodes[VICTIM].signal("CONT")?;
    cluster.settled(TIMEOUT).await?;
    for n in 0..40 {
        cluster.http(0).call("/v1/cache/Set", &json!({"key": format!("later{n}"), "value": "v"})).await?.done()?;
        // The other two nodes form a quorum, so a write can succeed without the victim. An old copy is detected only if
        // it lacks entries that the victim acknowledged, so this read waits until the victim has the entry.
        cluster.http(VICTIM).call("/v1/cache/Get", &json!({"key": format!("later{n}")})).await?.done()?;
    }
    cluster.nodes[VICTIM].stop().await?;
    fs::remove_dir_all(&data)?;
    fs::rename(&old, &data)?;
    cluster.nodes[VICTIM].spawn()?;
    let exit = cluster.nodes[VICTIM].ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains("an old copy"), "{}", exit.stderr);
    cluster.nodes[VICTIM].restart().await?;
    ensure!(is_set_aside(&data)?, "the node's replicas were not replaced: {}", cluster.nodes[VICTIM].stderr());
    cluster.settled(TIMEOUT).await?;
    check_all_rows(&cluster, VICTIM).await?;
    let later = cluster.http(VICTIM).call("/v1/cache/Get", &json!({"key": "later0"})).await?.done()?;
    ensure!(later["value"] == "v", "{later}");
    cluster.check_no_panic()
}
