//! Tests that `commons doctor` reports a hole in the log archive, and archived writes that the cluster has lost.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};
use tests::backups::{restore, run_cli};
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

/// Credits 1, waits until that is archived, and returns a file that was stored after the credit began.
async fn credit(node: &Node, store: &Path) -> Result<std::path::PathBuf> {
    let now_ms = || SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    node.caller().call("/v1/wallet/Credit", &json!({"amount": 1, "reference": "gift"})).await?.done()?;
    let (credited_ms, status) = (now_ms(), node.status().await?);
    let chains = store.join("log").join(status["cluster_id"].as_str().context("no cluster id")?);
    wait::until("a later restore point", TIMEOUT, || async {
        // An idle cluster would store its next point only after a minute.
        node.caller().call("/v1/cache/Increment", &json!({"key": "busy", "value": 1})).await?.done()?;
        let chains = fs::read_dir(&chains).into_iter().flatten().flatten();
        let mut files = chains.flat_map(|chain| fs::read_dir(chain.path()).into_iter().flatten().flatten());
        let point_ms = |name: &str| name.strip_suffix("-last")?.split('-').next()?.parse::<u128>().ok();
        Ok(files.find(|file| point_ms(&file.file_name().to_string_lossy()) > Some(credited_ms)).map(|file| file.path()))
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

#[tokio::test]
async fn every_node_reports_a_hole_in_the_archive_at_once_and_a_new_backup_ends_it() -> Result<()> {
    let (store, first) = (TempDir::new()?, setup()?.start().await?);
    let (store, secret) = (store.path(), first.path("secret"));
    let second = setup()?.arg("--join").arg(first.listen().to_string()).arg("--secret-file").arg(&secret);
    let second = second.start().await?;
    start_archive(&first, store).await?;
    // A file in the place of this folder makes backups fail, so the hole stays until both nodes have been asked. It comes
    // before the credits, because a new leader may take another backup, which would not need the deleted file.
    let running = store.join("running");
    let block = || async { Ok(fs::remove_dir(&running).and_then(|()| fs::write(&running, "")).ok()) };
    wait::until("the end of the backup", TIMEOUT, block).await?;
    let middle = credit(&first, store).await?;
    credit(&first, store).await?;
    fs::remove_file(middle)?;
    for node in [&second, &first] {
        let report = node.caller().call("/v1/_/Doctor", &json!({})).await?.done()?;
        let mut errors = report["findings"].as_array().into_iter().flatten().filter(|it| it["severity"] == "error");
        ensure!(errors.any(|error| error["what"].to_string().contains("is missing")), "{report}");
    }
    fs::remove_file(running)?;
    doctor(&second, 0, "a gap from").await?;
    credit(&first, store).await?;
    check_balance(restore(store, &secret, setup()?).await?, "3").await
}

#[tokio::test]
async fn a_rolled_back_disk_is_an_error_that_names_the_restore_point_until_the_loss_is_accepted() -> Result<()> {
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
        let mut names = fs::read_dir(store.join("manifests"))?.flatten().map(|file| file.file_name());
        Ok(names.find(|name| name.to_string_lossy().ends_with("-gap")))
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
    fs::remove_file(words().find(|word| word.contains("/lost-writes/")).context("no file is named")?)?;
    doctor(&node, 0, "").await.map(drop)
}
