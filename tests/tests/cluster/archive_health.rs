//! Tests that `commons doctor` reports a hole in the log archive, and archived writes that the cluster has lost.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use tests::backups::{restore, run_cli};
use tests::cluster::{Cluster, Size};
use tests::place::{self, TempDir};
use tests::{Node, Setup, Verb, cli, wait};

const TIMEOUT: Duration = Duration::from_secs(60);

fn setup() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("2"))
}

async fn start_archive(node: &Node, store: &Path) -> Result<()> {
    for (key, value) in [("backup.archive_every", "1s"), ("backup.to", &*store.to_string_lossy())] {
        node.caller().call("/v1/_/SetSetting", &json!({"key": key, "value": value})).await?.done()?;
    }
    wait::until("a backup", TIMEOUT, || async { Ok(store.join("manifests").exists().then_some(())) }).await
}

fn now_ms() -> u128 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()
}

/// Returns the time and the last file of each restore point in the store, which holds one cluster.
fn points(store: &Path) -> impl Iterator<Item = (u128, PathBuf)> {
    let list = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let point_ms = |path: &Path| path.file_name()?.to_str()?.strip_suffix("-last")?.split('-').next()?.parse().ok();
    list(store.join("log")).flat_map(list).flat_map(list).filter_map(move |path| Some((point_ms(&path)?, path)))
}

/// Credits 1, and waits until that is archived.
async fn credit(node: &Node, store: &Path) -> Result<()> {
    node.caller().call("/v1/wallet/Credit", &json!({"amount": 1, "reference": "gift"})).await?.done()?;
    let credited_ms = now_ms();
    wait::until("a later restore point", TIMEOUT, || async {
        // An idle cluster would store its next point only after a minute.
        node.caller().call("/v1/cache/Increment", &json!({"key": "busy", "value": 1})).await?.done()?;
        Ok(points(store).any(|(point_ms, _)| point_ms > credited_ms).then_some(()))
    })
    .await
}

async fn check_balance(node: Node, expected: &str) -> Result<()> {
    let wallet = node.caller().call("/v1/wallet/Balance", &json!({})).await?.done()?;
    ensure!(wallet["balance"] == expected, "{wallet}");
    Ok(())
}

/// Waits until the doctor exits with `code` and prints `text`, and returns its output.
async fn doctor(node: &Node, code: i32, text: &str) -> Result<String> {
    wait::until(text, TIMEOUT, || async {
        let output = run_cli(node, &["doctor"])?;
        Ok((output.code == Some(code) && output.out.contains(text)).then_some(output.out))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_makes_no_second_backup_for_an_archive_that_has_just_got_its_first() -> Result<()> {
    let (store, mut cluster) = (TempDir::new()?, Cluster::start(Size { nodes: 3, groups: 2 }, None).await?);
    cluster.wait_until_idle(TIMEOUT).await?;
    // A node that became the leader during the first backup would rightly make one too.
    wait::until("each node to lead one group", TIMEOUT, || async {
        let led = futures::future::try_join_all((0..3).map(|number| cluster.led_by(number))).await?;
        Ok(led.iter().all(|groups| groups.len() == 1).then_some(()))
    })
    .await?;
    cluster.http(0).call("/v1/_/SetSetting", &json!({"key": "backup.to", "value": store.path()})).await?.done()?;
    let has_backed_up = || async { Ok(cluster.nodes.iter().position(|node| node.stderr().contains("made a backup"))) };
    let leader = wait::until("the first backup", TIMEOUT, has_backed_up).await?;
    cluster.nodes[leader].stop().await?;

    // The new leader's second point comes long after it could have begun a backup.
    for _ in 0..2 {
        credit(&cluster.nodes[(leader + 1) % 3], store.path()).await?;
    }
    let names: Vec<_> = fs::read_dir(store.path().join("manifests"))?.flatten().map(|it| it.file_name()).collect();
    ensure!(names.len() == 1, "{names:?}");
    Ok(())
}

#[tokio::test]
async fn every_node_reports_a_hole_in_the_archive_at_once_and_a_new_backup_ends_it() -> Result<()> {
    let (store, first) = (TempDir::new()?, setup()?.start().await?);
    let (store, secret) = (store.path(), first.path("secret"));
    let second = setup()?.arg("--join").arg(first.listen().to_string()).arg("--secret-file").arg(&secret);
    start_archive(&first, store).await?;
    // A file in the place of this folder makes backups fail, so the hole stays until both nodes have been asked. It comes
    // before the credits, because a new leader may take another backup, which would not need the deleted files.
    let running = store.join("running");
    let block = || async { Ok(fs::remove_dir(&running).and_then(|()| fs::write(&running, "")).ok()) };
    wait::until("the end of the backup", TIMEOUT, block).await?;
    let second = second.start().await?;
    // The new node soon takes over a group, and perhaps the archive. That must not happen between the two reports.
    wait::until("the second node to lead a group", TIMEOUT, || async {
        let status = second.status().await?;
        Ok(status["groups"].as_array().into_iter().flatten().any(|it| it["leader"] == status["node"]).then_some(()))
    })
    .await?;
    // When the leader changes, two nodes may store the same entries for a second. So the hole must be longer than that.
    let from_ms = now_ms();
    credit(&first, store).await?;
    credit(&first, store).await?;
    let hole = from_ms..=now_ms();
    credit(&first, store).await?;
    points(store).filter(|(point_ms, _)| hole.contains(point_ms)).try_for_each(|(_, file)| fs::remove_file(file))?;
    for (name, node) in [("second", &second), ("first", &first)] {
        let report = node.caller().call("/v1/_/Doctor", &json!({})).await?.done()?;
        let mut errors = report["findings"].as_array().into_iter().flatten().filter(|it| it["severity"] == "error");
        ensure!(errors.any(|error| error["what"].to_string().contains("is missing")), "the {name} node: {report}");
    }
    fs::remove_file(running)?;
    doctor(&second, 0, "a gap from").await?;
    credit(&first, store).await?;
    check_balance(restore(store, &secret, setup()?).await?, "4").await
}

#[tokio::test]
async fn a_rolled_back_disk_is_an_error_that_names_the_restore_command_until_the_loss_is_accepted() -> Result<()> {
    let (temp_dir, mut node) = (TempDir::new()?, setup()?.start().await?);
    let [store, snapshot] = ["backups", "snapshot"].map(|name| temp_dir.path().join(name));
    start_archive(&node, &store).await?;
    credit(&node, &store).await?;
    node.kill()?;
    place::copy(&node.data(), &snapshot)?;
    node.restart().await?;
    credit(&node, &store).await?;
    node.kill()?;
    fs::remove_dir_all(node.data())?;
    place::copy(&snapshot, &node.data())?;
    node.restart().await?;
    doctor(&node, 1, "has lost writes").await?;
    wait::until("a backup of the rolled-back state", TIMEOUT, || async {
        let listed = cli::commons(["backup", "list", "--from", &store.to_string_lossy()])?;
        Ok(listed.out.contains(": split from ").then_some(()))
    })
    .await?;
    node.kill()?;
    node.restart().await?;

    let (advice, recovered) = (doctor(&node, 1, "has lost writes").await?, setup()?);
    let words = || advice.split_whitespace();
    let [data, secret] = [recovered.folder().join("data"), node.path("secret")].map(|path| path.display().to_string());
    let command = words().skip_while(|word| *word != "--from").take_while(|word| *word != "--data");
    let restored = cli::commons(["restore", "--data", &data, "--secret-file", &secret].into_iter().chain(command))?;
    ensure!(restored.code == Some(0), "{advice}: {restored:?}");
    check_balance(recovered.start().await?, "2").await?;
    let record = words().find(|word| word.contains("/lost-writes/")).context("no file is named")?;
    fs::remove_file(record).with_context(|| format!("cannot delete {record}: {advice}"))?;
    doctor(&node, 0, "").await.map(drop)
}
