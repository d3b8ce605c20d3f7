//! Tests that problems with backups and restores are not hidden. Unusable backups are reported, two restored copies do
//! not serve at the same time, and record versions that a restore discarded are refused.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::time::Duration;
use tests::backups::{restore, run_cli};
use tests::place::TempDir;
use tests::{Node, Setup, Verb, cli, wait};

const TIMEOUT: Duration = Duration::from_secs(60);

fn setup() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("2"))
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

/// Runs a command, and checks its exit code and that it prints `expected`.
fn run(node: &Node, args: &[&str], code: i32, expected: &str) -> Result<()> {
    let output = run_cli(node, args)?;
    ensure!(
        output.code == Some(code) && (output.out.contains(expected) || output.err.contains(expected)),
        "{args:?}: {output:?}"
    );
    Ok(())
}

/// Waits until `/status`, which the console shows, has this problem, and checks that the metric agrees.
async fn wait_for_problem(node: &Node, problem: Option<&str>) -> Result<()> {
    let shown = || async { Ok((node.status().await?["backup_problem"] == json!(problem)).then_some(())) };
    wait::until(problem.unwrap_or("the backup problem to clear"), TIMEOUT, shown).await?;
    ensure!((node.metric("backup_problems").await? > 0.0) == problem.is_some(), "wrong metric for {problem:?}");
    Ok(())
}

#[tokio::test]
async fn scheduled_backups_that_fail_or_go_to_another_disk_are_reported_at_once() -> Result<()> {
    let (temp_dir, node) = (TempDir::new()?, setup()?.start().await?);
    let [mount, unmounted] = ["mount", "unmounted"].map(|name| temp_dir.path().join(name));
    let check = ["config", "check", "backup"];
    run(&node, &check, 1, "not configured")?;
    run(&node, &["config", "set", "backup.at", "3pm"], 1, "03:30")?;
    run(&node, &["config", "set", "backup.to", &text(&mount.join("daily"))], 0, "")?;
    wait_for_problem(&node, Some("Scheduled backups fail")).await?;
    run(&node, &["doctor"], 1, "scheduled backups fail: n1")?;
    run(&node, &check, 1, "has no directory")?;

    fs::create_dir(&mount)?;
    wait_for_problem(&node, None).await?;
    run(&node, &check, 0, "ok")?;

    // Simulate an unmounted disk, which leaves an empty directory on the node's own disk.
    fs::rename(&mount, &unmounted)?;
    fs::create_dir_all(&mount)?;
    wait_for_problem(&node, Some("Earlier backups are missing")).await?;
    let passes = || async { Ok((run_cli(&node, &check)?.code == Some(0)).then_some(())) };
    wait::until("a backup in the new place", TIMEOUT, passes).await?;
    run(&node, &["doctor"], 1, "backups now go somewhere else")?;
    run(&node, &["backup", "confirm", "--place"], 0, "accepted")?;
    wait_for_problem(&node, None).await?;

    // A damaged manifest stops pruning, but not the backups.
    fs::write(mount.join("daily/manifests/0-damaged"), "damaged")?;
    run(&node, &["config", "set", "backup.every", "2s"], 0, "")?;
    let is_reported = || async { Ok(run_cli(&node, &["doctor"])?.out.contains("cannot be pruned").then_some(())) };
    wait::until("the report that pruning fails", TIMEOUT, is_reported).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_failed_backup_and_one_that_needs_a_new_secret_are_reported_at_once() -> Result<()> {
    let (temp_dir, node) = (TempDir::new()?, setup()?.start().await?);
    let [store, saved] = ["backups", "saved"].map(|name| text(&temp_dir.path().join(name)));
    fs::copy(node.path("secret"), &saved)?;
    run(&node, &["backup", "list", "--from", "s3:/bucket"], 2, "s3://BUCKET/PREFIX")?;
    run(&node, &["backup", "create", "--to", &format!("{saved}/below-a-file")], 1, "below-a-file")?;
    wait_for_problem(&node, Some("The last attempt failed")).await?;
    run(&node, &["doctor"], 0, "the last commons backup create failed")?;
    run(&node, &["backup", "create", "--to", &store], 0, "")?;
    wait_for_problem(&node, None).await?;

    run(&node, &["secret", "rotate", "--window", "0", "--data", &text(&node.data())], 0, "commons backup confirm")?;
    run(&node, &["backup", "create", "--to", &store], 0, "")?;
    wait_for_problem(&node, Some("Needs a new secret")).await?;
    run(&node, &["backup", "confirm", "--secret-file", &saved], 1, "not among the saved ones")?;
    run(&node, &["doctor"], 1, "cannot be restored with")?;
    fs::write(&saved, cli::commons(["secret", "show", "--data", &text(&node.data())])?.out)?;
    run(&node, &["backup", "confirm", "--secret-file", &saved], 0, "can decrypt new backups")?;
    wait_for_problem(&node, None).await?;
    run(&node, &["doctor"], 0, "")?;
    node.check_no_panic()
}

async fn refuses_to_serve(node: &mut Node) -> Result<()> {
    let exit = node.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains("Restore on one machine only"), "{exit:?}");
    Ok(())
}

#[tokio::test]
async fn restored_copies_do_not_serve_as_the_nodes_of_one_cluster() -> Result<()> {
    let (temp_dir, mut original) = (TempDir::new()?, setup()?.start().await?);
    let (store, secret) = (temp_dir.path().join("backups"), original.path("secret"));
    run(&original, &["backup", "create", "--to", &text(&store)], 0, "")?;
    original.kill()?;
    let mut first = restore(&store, &secret, setup()?).await?;
    let mut second = restore(&store, &secret, setup()?).await?;
    run(&second, &["backup", "create", "--to", &text(&store)], 0, "")?;
    let listed = cli::commons(["backup", "list", "--from", &text(&store)])?.out;
    ensure!(listed.contains(": the original") && listed.contains(": restored from "), "{listed}");

    let all = [&first, &second, &original].map(|node| node.listen().to_string()).join(",");
    let configure = |node: &mut Node| {
        node.setup.set("--join", &all);
        node.setup.set("--expect", "3");
    };
    // A running copy stops when it finds another restored copy among its `--join` addresses.
    first.kill()?;
    second.kill()?;
    configure(&mut first);
    first.restart().await?;
    second.restart().await?;
    refuses_to_serve(&mut first).await?;
    // The stopped copy still refuses to serve when the other copy is down.
    second.kill()?;
    first.spawn()?;
    refuses_to_serve(&mut first).await?;
    // A copy that starts while another copy is running never serves.
    fs::remove_file(first.path("other-copy"))?;
    first.setup.clear_overrides();
    first.restart().await?;
    configure(&mut second);
    second.spawn()?;
    refuses_to_serve(&mut second).await?;

    // Check that the remedy suggested in the error message works.
    first.kill()?;
    configure(&mut first);
    first.restart().await?;
    fs::remove_dir_all(second.data())?;
    second.setup.set("--secret-file", &secret);
    second.restart().await?;
    ensure!(second.status().await?["cluster_id"] == first.status().await?["cluster_id"]);
    [first, second].iter().try_for_each(Node::check_no_panic)
}

async fn update(node: &Node, text: &str, if_version: &Value) -> Result<tests::http::Reply> {
    let request = json!({"record": {"id": "a", "text": text}, "if_version": if_version});
    Ok(node.caller().call("/v1/db/Update", &request).await?)
}

#[tokio::test]
async fn record_versions_discarded_by_a_restore_or_an_import_are_refused() -> Result<()> {
    let (temp_dir, mut original) = (TempDir::new()?, setup()?.start().await?);
    let [store, export] = ["backups", "export"].map(|name| temp_dir.path().join(name));
    let created = original.caller().call("/v1/db/Create", &json!({"record": {"id": "a"}})).await?.done()?;
    let kept_version = &created["version"];
    run(&original, &["backup", "create", "--to", &text(&store)], 0, "")?;
    run(&original, &["export", "--account", "local", &text(&export)], 0, "")?;
    let lost_version = update(&original, "lost", kept_version).await?.done()?["version"].take();
    let restored = restore(&store, &original.path("secret"), setup()?).await?;
    run(&original, &["import", "--account", "local", "--replace", &text(&export)], 0, "")?;

    for node in [&restored, &original] {
        let new = update(node, "new", kept_version).await?.done()?["version"].take();
        ensure!(update(node, "stale", &lost_version).await?.json()?["reason"] == "other_version");
        let refused = node.caller().follow("/v1/db/Watch", &json!({"after": lost_version})).await;
        ensure!(refused.as_ref().is_err_and(|error| error.to_string().contains("changes_gone")), "{refused:?}");
        let change = node.caller().follow("/v1/db/Watch", &json!({"after": kept_version})).await?.next().await?;
        ensure!(change.context("the stream had no change")?["version"] == new);
    }
    original.kill()?;
    restored.check_no_panic()
}

#[tokio::test]
async fn the_audit_log_shows_who_dropped_a_table_and_when() -> Result<()> {
    let node = setup()?.start().await?;
    let (root, shop) = (node.caller(), node.caller().new_account("shop").await?);
    let token = root.call_account("ListTokens", json!({"account": "shop"})).await?["tokens"][0]["id"].take();
    shop.call("/v1/db/Create", &json!({"table": "orders", "record": {"id": "a"}})).await?.done()?;
    shop.call("/v1/db/Delete", &json!({"table": "orders", "id": "a"})).await?.done()?;
    shop.call("/v1/db/DropTable", &json!({"table": "orders"})).await?.done()?;
    shop.call("/v1/event/Publish", &json!({"topic": "paid", "message": {"n": 1}})).await?.done()?;
    shop.call("/v1/event/Delete", &json!({"topic": "paid"})).await?.done()?;
    shop.call("/v1/file/Delete", &json!({"project": "site", "path": "docs/"})).await?.done()?;

    let by = format!("shop/{}", token.as_str().context("the token has no id")?);
    let audit = root.call_account("Audit", json!({})).await?;
    let entries: Vec<_> = audit["entries"].as_array().into_iter().flatten().filter(|entry| entry["by"] == by).collect();
    let shown: Vec<_> = entries.iter().map(|entry| json!([entry["action"], entry["detail"]])).collect();
    let expected = json!([
        ["file.Delete", "project=site path=docs/"],
        ["event.Delete", "topic=paid"],
        ["db.DropTable", "table=orders"]
    ]);
    ensure!(json!(shown) == expected && entries.iter().all(|entry| entry["at"].is_string()), "{audit}");
    node.check_no_panic()
}
