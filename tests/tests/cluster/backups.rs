//! Backups and restores of real nodes (P24).

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;
use tests::backups::{restore, run_cli};
use tests::http::Http;
use tests::partial_restores::{self, Target};
use tests::place::{self, TempDir};
use tests::{Node, Setup, Verb, cli, wait};
use tokio::net::TcpListener;

const TIMEOUT: Duration = Duration::from_secs(60);

fn setup() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("2").arg("--outbound").arg("private"))
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

/// Runs a command that must succeed, and returns its output.
fn run(node: &Node, args: &[&str]) -> Result<String> {
    let output = run_cli(node, args)?;
    ensure!(output.code == Some(0), "{args:?}: {output:?}");
    Ok(output.out + &output.err)
}

async fn call(http: &Http, endpoint: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{endpoint}"), &body).await?.done()
}

/// Checks that the node has the data listed in `tests/released/backup-1/README.md`. The restore test below creates the
/// same data.
async fn check_contents(node: &Node, token: &str) -> Result<()> {
    let shop = Http::new(node.http(), Some(token.into()));
    ensure!(call(&shop, "wallet/Balance", json!({})).await?["balance"] == "70");
    ensure!(call(&shop, "secret/Get", json!({"key": "api"})).await?["value"] == "hunter2");
    call(&shop, "user/Login", json!({"email": "ann@example.com", "password": "correct horse battery"})).await?;
    Ok(())
}

/// Set `BACKUP_ROUNDS=20` to take more backups. `cargo xtask test --full` takes 100.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_stay_consistent_during_wallet_transfers_and_faults() -> Result<()> {
    tests::backups::under_faults(std::env::var("BACKUP_ROUNDS").map_or(Ok(2), |rounds| rounds.parse())?).await
}

/// `cargo xtask test --full` runs this scenario with twenty kills.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restore_points_stay_consistent_during_wallet_transfers_and_kills() -> Result<()> {
    tests::archive::under_kills(std::env::var("ARCHIVE_KILLS").map_or(Ok(1), |kills| kills.parse())?).await
}

/// `cargo xtask test --full` kills the command at every stage, and kills nodes too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partial_restore_is_whole_after_a_kill_halfway() -> Result<()> {
    partial_restores::killed_at(&[(Target::Account, &["Erase", "sessions"]), (Target::Table, &["db.Swap"])], false)
        .await
}

#[tokio::test]
async fn a_restored_cluster_has_all_data_and_makes_no_outbound_calls_until_it_is_resumed() -> Result<()> {
    let (temp_dir, mut original) = (TempDir::new()?, setup()?.start().await?);
    let (store, receiver) = (temp_dir.path().join("backups"), TcpListener::bind("127.0.0.1:0").await?);
    let url = format!("http://{}/", receiver.local_addr()?);
    run(&original, &["account", "create", "shop"])?;
    let token = run_cli(&original, &["token", "create", "--account", "shop", "--scope", "*"])?.out.trim().to_string();
    let shop = Http::new(original.http(), Some(token.clone()));
    shop.call_with_id("/v1/wallet/Credit", &json!({"amount": 70, "reference": "gift"}), "gift-1").await?.done()?;
    call(&shop, "secret/Set", json!({"key": "api", "value": "hunter2"})).await?;
    let user = json!({"username": "ann", "email": "ann@example.com", "password": "correct horse battery"});
    call(&shop, "user/Create", user).await?;
    call(&shop, "cron/Schedule", json!({"id": "j", "name": "j", "interval": "@every 1h", "callback": url})).await?;
    run(&original, &["config", "set", "backup.keep", "2"])?;
    let created = run(&original, &["backup", "create", "--to", &text(&store)])?;
    ensure!(created.contains("lost with the nodes' disks"), "{created}");
    call(&shop, "wallet/Credit", json!({"amount": 1, "reference": "too late"})).await?;
    let rotated = run(&original, &["secret", "rotate", "--window", "0", "--data", &text(&original.data())])?;
    let old_secret = rotated.split("is now saved in ").nth(1).and_then(|rest| rest.split(". Keep").next());
    let (old_secret, before) = (old_secret.context("no warning about backups")?, original.status().await?);
    original.kill()?;

    let restored = restore(&store, Path::new(old_secret), setup()?).await?;
    let status = restored.status().await?;
    ensure!(status["cluster_id"] != before["cluster_id"] && status["paused"] == true, "{status}");
    ensure!(restored.token() == original.token(), "the operator's token has changed");
    // The idempotency record was restored too, so this retry credits nothing.
    let shop = Http::new(restored.http(), Some(token.clone()));
    shop.call_with_id("/v1/wallet/Credit", &json!({"amount": 70, "reference": "gift"}), "gift-1").await?.done()?;
    check_contents(&restored, &token).await?;
    let joining = setup()?.arg("--join").arg(restored.listen().to_string()).arg("--secret-file").arg(old_secret);
    let joined = joining.start().await?;
    check_contents(&joined, &token).await?;
    // The doctor finds an error until the first report of the new node has arrived.
    let is_well = || async { Ok(run(&joined, &["doctor"]).ok()) };
    ensure!(wait::until("the doctor to find no error", TIMEOUT, is_well).await?.contains("commons resume"));

    // Neither the cron job nor the scheduled backup runs, although both are due.
    let (shop, scheduled) = (Http::new(joined.http(), Some(token)), temp_dir.path().join("scheduled"));
    call(&shop, "cron/Trigger", json!({"id": "j"})).await?;
    run(&joined, &["config", "set", "backup.every", "1s"])?;
    run(&joined, &["config", "set", "backup.to", &text(&scheduled)])?;
    let direct = shop.call("/v1/image/Upload", &json!({"name": "a.png", "url": url})).await?.text();
    ensure!(direct.contains("outbound_paused"), "{direct}");
    ensure!(
        tokio::time::timeout(Duration::from_secs(3), receiver.accept()).await.is_err(),
        "a paused cluster made an outbound call"
    );
    ensure!(!scheduled.exists(), "a paused cluster made a backup");
    let jobs = call(&shop, "cron/Runs", json!({"id": "j"})).await?;
    ensure!(!jobs.to_string().contains("paused"), "the job was attempted: {jobs}");

    ensure!(run(&joined, &["resume"])?.contains("resumed") && run(&joined, &["resume"])?.contains("not paused"));
    tokio::time::timeout(TIMEOUT, receiver.accept()).await??;
    // The restored setting, which keeps two backups, still applies.
    let seen = std::sync::Mutex::new(std::collections::BTreeSet::new());
    wait::until("the third scheduled backup", TIMEOUT, || async {
        let files = std::fs::read_dir(scheduled.join("manifests")).into_iter().flatten().flatten();
        let names: Vec<_> = files.map(|file| file.path()).filter(|path| path.extension().is_none()).collect();
        let mut seen = seen.lock().expect("not poisoned");
        seen.extend(names.clone());
        Ok((seen.len() >= 3 && names.len() == 2).then_some(()))
    })
    .await?;
    let metrics = restored.caller().get("/metrics").await?.text();
    ensure!(metrics.contains("commons_backup_age_seconds ") && metrics.contains("commons_paused 0"), "{metrics}");
    [restored, joined].iter().try_for_each(Node::check_no_panic)
}

#[tokio::test]
async fn backups_go_only_to_the_configured_location_and_restoring_from_a_shared_one_needs_a_cluster_id() -> Result<()> {
    let (temp_dir, mut production) = (TempDir::new()?, setup()?.start().await?);
    let [mount, first, second] = ["mount", "mount/first", "second"].map(|name| temp_dir.path().join(name));
    let mistyped = run_cli(&production, &["backup", "create", "--to", "s3:/bucket"])?;
    ensure!(mistyped.code == Some(2) && mistyped.err.contains("s3://BUCKET/PREFIX"), "{mistyped:?}");

    let wait_for_log =
        |text: &'static str, times: usize| {
            let node = &production;
            wait::until(text, TIMEOUT, move || async move {
                Ok((node.stderr().matches(text).count() >= times).then_some(()))
            })
        };
    run(&production, &["config", "set", "backup.to", &text(&first)])?;
    wait_for_log("this node has no directory", 1).await?;
    ensure!(!mount.exists(), "the schedule created the mount point");
    std::fs::create_dir(&mount)?;
    wait_for_log("made a backup", 1).await?;
    // A new location gets a backup at once, although the next one is not due for a day.
    run(&production, &["config", "set", "backup.to", &text(&second)])?;
    wait_for_log("made a backup", 2).await?;
    ensure!(first.join("manifests").is_dir() && second.join("manifests").is_dir());

    // A copy inherits the schedule, and so backs up into the same place once it is resumed.
    let (secret, id) = (production.path("secret"), production.status().await?["cluster_id"].clone());
    production.kill()?;
    let copy = restore(&second, &secret, setup()?).await?;
    run(&copy, &["resume"])?;
    wait::until("the copy's backup", TIMEOUT, || async { Ok(copy.stderr().contains("made a backup").then_some(())) })
        .await?;
    let [from, data, secret] = [&second, &temp_dir.path().join("data"), &secret].map(|path| text(path));
    let args = ["restore", "--from", &from, "--data", &data, "--secret-file", &secret, "--output", "json"];
    // Production has stored nothing since the restore, but a cluster that is only quiet would not have either.
    let (asked, of_copy) = (cli::commons(args)?, copy.status().await?["cluster_id"].take());
    ensure!(asked.code == Some(1) && asked.err.contains(of_copy.as_str().context("no cluster id")?), "{asked:?}");
    ensure!(asked.err.contains("restored from"), "{asked:?}");

    production.restart().await?;
    run(&production, &["backup", "create", "--to", &from])?;
    let (refused, id) = (cli::commons(args)?, id.as_str().context("no cluster id")?);
    ensure!(refused.code == Some(1) && refused.err.contains(id) && !Path::new(&data).exists(), "{refused:?}");
    let restored = cli::commons(args.into_iter().chain(["--cluster", &id[..8]]))?.json()?;
    ensure!(restored["backup"]["cluster"] == id, "{restored}");
    copy.check_no_panic()
}

#[tokio::test]
async fn the_log_is_archived_only_while_the_setting_is_on() -> Result<()> {
    let (temp_dir, node) = (TempDir::new()?, setup()?.start().await?);
    let [store, other] = ["backups", "other"].map(|name| temp_dir.path().join(name));
    ensure!(run_cli(&node, &["config", "set", "backup.archive_every", "2m"])?.err.contains("at most 1m"));
    run(&node, &["config", "set", "backup.to", &text(&store)])?;
    wait::until("backup", TIMEOUT, || async { Ok(node.stderr().contains("made a backup").then_some(())) }).await?;
    wait::until("the archive", TIMEOUT, || std::future::ready(Ok(store.join("log").is_dir().then_some(())))).await?;

    run(&node, &["config", "set", "backup.archive_every", "0"])?;
    run(&node, &["config", "set", "backup.to", &text(&other)])?;
    let has_manifest = || other.join("manifests").is_dir().then_some(());
    wait::until("a backup in the new location", TIMEOUT, || std::future::ready(Ok(has_manifest()))).await?;
    ensure!(!other.join("log").exists() && node.metric("restore_point_age_seconds").await? == 0.0);
    node.check_no_panic()
}

fn recorded() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("released/backup-1")
}

#[tokio::test]
async fn a_backup_of_the_first_version_still_restores() -> Result<()> {
    let node = restore(&recorded(), &recorded().join("secret"), setup()?).await?;
    check_contents(&node, std::fs::read_to_string(recorded().join("token"))?.trim()).await
}

#[test]
fn a_restore_that_cannot_succeed_names_the_cause_and_leaves_nothing_behind() -> Result<()> {
    let temp_dir = TempDir::new()?;
    let [store, data, other] = ["backups", "data", "other"].map(|name| temp_dir.path().join(name));
    place::copy(&recorded(), &store)?;
    let name = std::fs::read_dir(store.join("manifests"))?.next().context("no manifest was written")??.file_name();
    let name = name.to_string_lossy();
    let refused = |secret: &Path, data: &Path, expected: &str| {
        let existed = data.exists();
        let output =
            cli::commons(["restore", "--from", &text(&store), "--data", &text(data), "--secret-file", &text(secret)])?;
        ensure!(output.code == Some(1) && output.err.contains(expected) && data.exists() == existed, "{output:?}");
        Ok(())
    };
    let secret = store.join("secret");
    std::fs::write(&other, cli::commons(["secret", "new"])?.out)?;
    refused(&other, &data, &format!("backup {name} needs the cluster secret"))?;
    refused(&secret, &store, "is not empty")?;
    let chunks: Vec<_> = std::fs::read_dir(store.join("chunks").join(&*name))?.flatten().map(|it| it.path()).collect();
    for chunk in &chunks {
        let intact = std::fs::read(chunk)?;
        std::fs::write(chunk, "damage")?;
        refused(&secret, &data, &format!("backup {name} is damaged"))?;
        std::fs::write(chunk, intact)?;
    }
    std::fs::write(chunks.first().context("no chunk was found")?, "damage")?;
    ensure!(cli::commons(["backup", "verify", "--from", &text(&store)])?.code == Some(1));
    std::fs::rename(store.join("manifests"), store.join("running"))?;
    refused(&secret, &data, &format!("backup {name} is incomplete"))
}
