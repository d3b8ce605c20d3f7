//! Tests that a cluster and a copy of its disks never harm each other's backups, although both write to one location.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;
use tests::backups::run_cli;
use tests::cli::CommandOutput;
use tests::cluster::{Cluster, Size};
use tests::place::{self, TempDir};
use tests::{Node, Setup, Verb, cli, wait};

const TIMEOUT: Duration = Duration::from_secs(120);

fn setup() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("2"))
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

fn run(node: &Node, args: &[&str]) -> Result<CommandOutput> {
    let output = run_cli(node, args)?;
    ensure!(output.code == Some(0), "{args:?}: {output:?}");
    Ok(output)
}

async fn credit(node: &Node, amount: u64) -> Result<()> {
    node.caller().call("/v1/wallet/Credit", &json!({"amount": amount, "reference": "gift"})).await?.done().map(drop)
}

/// The location of the backups, and a copy of the cluster secret.
struct Place {
    _folder: TempDir,
    store: String,
    secret: String,
}

impl Place {
    /// Credits 1 and starts a daily schedule. Returns the place and the name of its first backup.
    async fn schedule(node: &Node) -> Result<(Place, String)> {
        let folder = TempDir::new()?;
        let [store, secret] = ["backups", "secret"].map(|name| text(&folder.path().join(name)));
        std::fs::copy(node.path("secret"), &secret)?;
        std::fs::create_dir(&store)?;
        credit(node, 1).await?;
        for (key, value) in [("backup.archive_every", "1s"), ("backup.keep", "2"), ("backup.to", &store)] {
            run(node, &["config", "set", key, value])?;
        }
        let place = Place { _folder: folder, store, secret };
        let first = wait::until("a backup", TIMEOUT, || async { Ok(place.backups("").await?.pop_first()) }).await?;
        Ok((place, first))
    }

    /// Returns the names of the complete backups whose id begins with `id`.
    async fn backups(&self, id: &str) -> Result<BTreeSet<String>> {
        // Each listing starts a process, so poll less often than usual.
        wait::pass(Duration::from_millis(300)).await;
        let listed = cli::commons(["backup", "list", "--from", &self.store, "--output", "json"])?.json()?;
        let backups = listed["backups"].as_array().context("no list")?.iter();
        let own = backups.filter(|backup| backup["cluster"].as_str().is_some_and(|its| its.starts_with(id)));
        Ok(own.filter_map(|backup| backup["name"].as_str().map(String::from)).collect())
    }

    /// Makes the node back up all the time, and waits until it has pruned one of those backups. Returns its id.
    async fn back_up_and_prune(&self, node: &Node) -> Result<String> {
        let id = history(node).await?;
        let (before, made) = (self.backups("").await?, Mutex::new(BTreeSet::new()));
        run(node, &["config", "set", "backup.every", "2s"])?;
        wait::until("a pruned backup", TIMEOUT, || async {
            let (present, mut made) = (self.backups(&id).await?, made.lock().expect("not poisoned"));
            made.extend(present.difference(&before).cloned());
            Ok((!made.is_subset(&present)).then_some(()))
        })
        .await?;
        run(node, &["config", "set", "backup.every", "1d"])?;
        Ok(id)
    }

    fn run(&self, node: &Node, command: &[&str], more: &[&str]) -> Result<CommandOutput> {
        run_cli(node, &[command, &["--from", &self.store, "--secret-file", &self.secret], more].concat())
    }

    fn restore(&self, setup: &Setup, more: &[&str]) -> Result<CommandOutput> {
        let data = text(&setup.folder().join("data"));
        let args = ["restore", "--from", &self.store, "--secret-file", &self.secret, "--data", &data];
        cli::commons([&args, more].concat())
    }

    async fn restored_balance(&self, more: &[&str]) -> Result<Value> {
        let setup = setup()?;
        let restored = self.restore(&setup, more)?;
        ensure!(restored.code == Some(0), "{more:?}: {restored:?}");
        let node = setup.start().await?;
        Ok(node.caller().call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"].take())
    }

    /// Checks that `restore` asks for one of the ids, that each gives its balance, and that the backup from before the
    /// copy is still there.
    async fn check(&self, shared: &str, copies: [(&str, &str); 2]) -> Result<()> {
        let asked = self.restore(&setup()?, &[])?;
        ensure!(asked.code == Some(1) && asked.err.contains("--cluster"), "{asked:?}");
        for (id, balance) in copies {
            ensure!(asked.err.contains(id), "{asked:?}");
            let restored = self.restored_balance(&["--cluster", &id[..8]]).await?;
            ensure!(restored == balance, "{id} has {restored} instead of {balance}");
        }
        ensure!(self.restored_balance(&[shared]).await? == "1");
        let verified = cli::commons(["backup", "verify", "--from", &self.store, "--secret-file", &self.secret])?;
        ensure!(verified.code == Some(0), "{verified:?}");
        Ok(())
    }
}

async fn history(node: &Node) -> Result<String> {
    let history = node.caller().call("/v1/_/CheckClaims", &json!({})).await?.done()?;
    history["id"].as_str().map(String::from).context("no id")
}

/// Waits until the node has noticed the other copy, and returns what `doctor` says.
async fn noticed(node: &Node) -> Result<String> {
    wait::until("the fork", TIMEOUT, || async {
        wait::pass(Duration::from_millis(300)).await;
        let doctor = run_cli(node, &["doctor"])?;
        Ok((doctor.code == Some(1) && doctor.out.contains("another copy of this cluster")).then_some(doctor.out))
    })
    .await
}

/// Copies a data directory like a snapshot of its disk, which a node cannot tell from the original.
fn snapshot(from: &Path, to: &Path) -> Result<()> {
    place::copy(from, to)?;
    Ok(std::fs::write(to.join("location"), "")?)
}

/// Stops the node, and returns the setup of a clone that does not know itself to be one.
fn clone_of(node: &mut Node) -> Result<Setup> {
    node.kill()?;
    let clone = setup()?;
    snapshot(&node.data(), &clone.folder().join("data"))?;
    Ok(clone)
}

#[tokio::test]
async fn both_restore_exactly_if_the_clone_notices_first() -> Result<()> {
    let mut original = setup()?.start().await?;
    let (place, shared) = Place::schedule(&original).await?;
    let clone = clone_of(&mut original)?;
    original.restart().await?;
    credit(&original, 10).await?;
    place.back_up_and_prune(&original).await?;
    let mut clone = clone.start().await?;
    let advice = noticed(&clone).await?;
    ensure!(advice.contains("is a clone") && advice.contains("rolled back"), "{advice}");
    credit(&clone, 100).await?;
    let ids = [place.back_up_and_prune(&original).await?, place.back_up_and_prune(&clone).await?];
    ensure!(original.status().await?["cluster_id"] == ids[0]);
    let doctor = run(&original, &["doctor"])?.out;
    ensure!(doctor.contains(&format!("--cluster {}", ids[0])) && !doctor.contains("lost writes"), "{doctor}");

    // Drills and partial restores ask too. Only the cluster that made a backup records its drill.
    let part = ["restore", "--account", "local", "--as", "copy"];
    for command in [&["backup", "drill"][..], &part] {
        let asked = place.run(&clone, command, &[])?;
        ensure!(asked.code == Some(1) && ids.iter().all(|id| asked.err.contains(id)), "{asked:?}");
    }
    for (id, is_recorded) in ids.iter().zip([false, true]) {
        let drill = place.run(&clone, &["backup", "drill"], &["--cluster", id, "--output", "json"])?;
        ensure!(drill.json()?["recorded"] == is_recorded, "{drill:?}");
    }
    let restored = place.run(&clone, &part, &["--cluster", &ids[0]])?;
    ensure!(restored.code == Some(0), "{restored:?}");
    let refused = run_cli(&clone, &["backup", "prune", "--from", &place.store, "--remove", &ids[0]])?;
    ensure!(refused.code == Some(1) && refused.err.contains("cannot remove"), "{refused:?}");

    [&mut original, &mut clone].into_iter().try_for_each(|node| node.check_no_panic().and(node.kill()))?;
    place.check(&shared, [(&ids[0], "11"), (&ids[1], "101")]).await
}

#[tokio::test]
async fn both_restore_exactly_if_the_original_notices_first() -> Result<()> {
    let mut original = setup()?.start().await?;
    let (place, shared) = Place::schedule(&original).await?;
    let mut clone = clone_of(&mut original)?.start().await?;
    credit(&clone, 100).await?;
    place.back_up_and_prune(&clone).await?;
    original.restart().await?;
    noticed(&original).await?;
    credit(&original, 10).await?;
    let ids = [place.back_up_and_prune(&original).await?, place.back_up_and_prune(&clone).await?];
    ensure!(clone.status().await?["cluster_id"] == ids[1]);
    ensure!(run(&original, &["config", "check", "backup"])?.out.contains(&ids[0]));
    [&mut original, &mut clone].into_iter().try_for_each(|node| node.check_no_panic().and(node.kill()))?;
    run_prune(&place)?;
    place.check(&shared, [(&ids[0], "11"), (&ids[1], "101")]).await
}

/// Prunes by hand, which must keep the backups from before the fork too.
fn run_prune(place: &Place) -> Result<()> {
    let pruned = cli::commons(["backup", "prune", "--from", &place.store, "--keep", "1"])?;
    ensure!(pruned.code == Some(0) && pruned.err.contains("kept for another copy"), "{pruned:?}");
    Ok(())
}

#[tokio::test]
async fn both_restore_exactly_if_the_original_has_stopped_before_the_clone_starts() -> Result<()> {
    let mut original = setup()?.start().await?;
    let (place, shared) = Place::schedule(&original).await?;
    let clone = clone_of(&mut original)?;
    original.restart().await?;
    credit(&original, 10).await?;
    let of_original = place.back_up_and_prune(&original).await?;
    original.kill()?;
    let left = place.backups(&of_original).await?;
    let mut clone = clone.start().await?;
    noticed(&clone).await?;
    credit(&clone, 100).await?;
    let of_clone = place.back_up_and_prune(&clone).await?;
    clone.kill()?;
    ensure!(place.backups(&of_original).await? == left);
    place.check(&shared, [(&of_original, "11"), (&of_clone, "101")]).await
}

#[tokio::test]
async fn both_restore_exactly_if_they_start_at_once() -> Result<()> {
    let mut original = setup()?.start().await?;
    let (place, shared) = Place::schedule(&original).await?;
    let mut clone = clone_of(&mut original)?.spawn()?;
    original.restart().await?;
    clone.ready().await?;
    let mut ids = Vec::new();
    for (node, amount) in [(&original, 10), (&clone, 100)] {
        credit(node, amount).await?;
        run(node, &["backup", "create", "--to", &place.store])?;
    }
    for node in [&original, &clone] {
        run(node, &["backup", "create", "--to", &place.store])?;
        ids.push(place.back_up_and_prune(node).await?);
    }
    [&mut original, &mut clone].into_iter().try_for_each(|node| node.check_no_panic().and(node.kill()))?;
    place.check(&shared, [(&ids[0], "11"), (&ids[1], "101")]).await
}

/// The copies take turns, because their nodes have the same addresses.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_restore_exactly_if_all_three_nodes_are_cloned() -> Result<()> {
    async fn swap_disks(cluster: &mut Cluster) -> Result<()> {
        cluster.nodes.iter_mut().try_for_each(Node::kill)?;
        for node in &mut cluster.nodes {
            let [other, moved] = ["other", "moved"].map(|name| node.setup.folder().join(name));
            if !other.exists() {
                snapshot(&node.data(), &other)?;
            }
            std::fs::rename(node.data(), &moved)?;
            std::fs::rename(&other, node.data())?;
            std::fs::rename(&moved, &other)?;
            node.spawn()?;
        }
        cluster.settled(TIMEOUT).await
    }
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let (place, shared) = Place::schedule(&cluster.nodes[0]).await?;
    swap_disks(&mut cluster).await?;
    credit(&cluster.nodes[1], 100).await?;
    let of_clone = place.back_up_and_prune(&cluster.nodes[1]).await?;
    ensure!(cluster.status(0).await?["cluster_id"] == of_clone, "a restart of all nodes has changed the id");
    swap_disks(&mut cluster).await?;
    for node in &cluster.nodes {
        noticed(node).await?;
    }
    credit(&cluster.nodes[2], 10).await?;
    let of_original = place.back_up_and_prune(&cluster.nodes[2]).await?;
    cluster.check_no_panic()?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    place.check(&shared, [(&of_original, "11"), (&of_clone, "101")]).await
}

#[tokio::test]
async fn a_restored_staging_copy_is_not_taken_for_the_successor_of_a_quiet_production() -> Result<()> {
    let mut production = setup()?.start().await?;
    let (place, shared) = Place::schedule(&production).await?;
    // A frozen process stores nothing, like an idle one between two points.
    production.signal("STOP")?;
    let staging = setup()?;
    ensure!(place.restore(&staging, &[])?.code == Some(0));
    let mut staging = staging.start().await?;
    credit(&staging, 100).await?;
    run(&staging, &["resume"])?;
    wait::until("the backup of staging", TIMEOUT, || async { Ok(staging.stderr().find("made a backup")) }).await?;
    let of_staging = staging.status().await?["cluster_id"].as_str().context("no id")?.to_string();
    staging.kill()?;
    let asked = place.restore(&setup()?, &[])?;
    ensure!(asked.code == Some(1), "{asked:?}");
    production.signal("CONT")?;
    let of_production = history(&production).await?;
    production.kill()?;
    place.check(&shared, [(&of_production, "1"), (&of_staging, "101")]).await
}
