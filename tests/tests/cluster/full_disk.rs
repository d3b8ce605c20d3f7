//! On a full disk, writes are rejected with a reason, deletes and reads continue, and no data is lost.
//!
//! The small disks are memory file systems in a mount namespace, which needs root. Without root these tests print a
//! notice and pass.

use anyhow::{Context, Result, ensure};
use rand::Rng;
use rand::distr::{Alphanumeric, SampleString};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::faults::Namespace;
use tests::http::{Http, Reply};
use tests::{Node, Setup, Verb, wait};

const DISK: u64 = 320 << 20;
const BLOB: usize = 60 << 10;
/// A write to a full disk must be rejected with its reason within this time.
const REPORTED_WITHIN: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(120);

/// A small disk for one node, with the paths of the node's data directory and of a filler file on it.
struct SmallDisk {
    disk: Namespace,
    data: PathBuf,
    filler: PathBuf,
}

impl SmallDisk {
    fn mount(setup: Setup) -> Result<(SmallDisk, Setup)> {
        let at = setup.folder().join("disk");
        std::fs::create_dir_all(&at)?;
        let small =
            SmallDisk { disk: Namespace::small_disk(&at, DISK)?, data: at.join("data"), filler: at.join("foreign") };
        let setup = setup.data(small.disk.path(&small.data)).seen_as(&small.data).under(small.disk.enter());
        Ok((small, setup))
    }

    /// Fills the disk until only `left` bytes are free, as another program might.
    fn fill(&self, left: u64) -> Result<()> {
        self.disk.fill(&self.filler, left)
    }

    fn empty(&self) -> Result<()> {
        self.disk.empty(&self.filler)
    }
}

/// Returns a value that does not compress. It is cut from one random text, because generating it is slow in a test build.
fn blob(n: usize) -> String {
    static TEXT: LazyLock<String> = LazyLock::new(|| Alphanumeric.sample_string(&mut rand::rng(), 64 * BLOB));
    format!("{n} {}", &TEXT[rand::rng().random_range(0..63 * BLOB)..][..BLOB])
}

async fn set(http: &Http, key: &str, value: &str) -> Result<Reply> {
    Ok(http.call("/v1/cache/Set", &json!({"key": key, "value": value})).await?)
}

async fn check_stored(http: &Http, n: usize) -> Result<()> {
    let reply = http.call("/v1/cache/Get", &json!({"key": format!("b{n}")})).await?.done()?;
    ensure!(reply["value"].as_str().is_some_and(|value| value.starts_with(&format!("{n} "))), "b{n} is lost: {reply}");
    Ok(())
}

async fn delete(http: &Http, n: usize) -> Result<()> {
    http.call("/v1/cache/Delete", &json!({"key": format!("b{n}")})).await?.done().with_context(|| format!("b{n}"))?;
    Ok(())
}

fn check_disk_full_error(reply: &Reply) -> Result<()> {
    let text = reply.text();
    let error: Value = serde_json::from_str(&text)?;
    ensure!(reply.code == 503 && text.contains("disk_full"), "{} {text}", reply.code);
    ensure!(text.contains("not_run") && text.contains("n1") && text.contains("bytes free"), "{error}");
    Ok(())
}

/// Writes until a write is rejected because the disk is full, and returns the number of successful writes.
///
/// On so small a disk, a compaction may use up the remaining space between two checks of the free space. A write then
/// fails, and the node exits and is restarted.
async fn fill_by_writes(node: &mut Node) -> Result<usize> {
    for n in 0..20_000 {
        let reply = set(&node.caller(), &format!("b{n}"), &blob(n)).await?;
        if reply.text().contains("leader_lost") {
            let exit = node.ended(TIMEOUT).await?;
            ensure!(exit.stderr.contains("full") || exit.stderr.contains("No space left"), "{}", exit.stderr);
            node.restart().await.context("restarting after a write failed on the full disk")?;
            return Ok(n);
        }
        if reply.code != 200 {
            check_disk_full_error(&reply)?;
            return Ok(n);
        }
    }
    anyhow::bail!("the disk never filled up")
}

#[tokio::test]
async fn a_low_disk_stops_the_writes_of_end_users_but_not_signing_in_or_the_owner() -> Result<()> {
    let (small, setup) = SmallDisk::mount(Setup::new(Verb::Start)?.arg("--groups=2"))?;
    let node = setup.start().await?;
    let owner = node.caller().new_account("shop").await?;
    let tables = json!({"notes": {"schema": {"properties": {"text": {"type": "string"}}}, "rules": {"create": "true", "read": "true"}}});
    owner.call("/v1/db/SetSchema", &json!({"database": "app", "tables": tables})).await?.done()?;
    let token = json!({"account": "shop", "scopes": ["user", "db"]});
    let token = node.caller().call_account("CreatePublishableToken", token).await?;
    let page = Http::new(node.http(), token["secret"].as_str().map(String::from));
    let note = json!({"table": "app/notes", "record": {"text": "hello"}});
    page.call("/v1/db/Create", &note).await?.done()?;

    // A quarter of this disk is low, and an eighth is full. The node must not see it full even for a moment.
    let disk = rustix::fs::statvfs(small.disk.path(&small.data))?;
    let filler_bytes = disk.f_bavail * disk.f_frsize - (DISK / 4 - (2 << 20));
    std::fs::write(small.disk.path(&small.filler), vec![1; filler_bytes as usize])?;
    wait::until("the end user's write to be refused", TIMEOUT, || async {
        Ok(page.call("/v1/db/Create", &note).await?.text().contains("end users can only read").then_some(()))
    })
    .await?;
    page.call("/v1/db/Read", &json!({"table": "app/notes"})).await?.done()?;
    let user = json!({"email": "ann@example.com", "password": "correct horse battery"});
    page.call("/v1/user/SignUp", &user).await?.done()?;
    owner.call("/v1/db/Create", &note).await?.done()?;
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_with_a_full_disk_rejects_new_data_until_deletes_free_some_space() -> Result<()> {
    let setup = Setup::new(Verb::Start)?.arg("--groups").arg("2");
    let (small, setup) = SmallDisk::mount(setup)?;
    let mut node = setup.start().await?;
    let done = fill_by_writes(&mut node).await?;
    ensure!(done > 500, "only {done} values of 60 KiB were stored");
    // Fill the disk completely, as another program might. The next start frees space by deleting the ballast file,
    // which reserves disk space. If a compaction has already used up that reserve, leave that much space free instead.
    node.kill()?;
    let is_kept = small.disk.path(&small.data).join("ballast").exists();
    small.fill(if is_kept { 0 } else { DISK / 16 })?;
    node.restart().await.context("restarting on a completely full disk")?;
    for n in (0..done).step_by(50) {
        check_stored(&node.caller(), n).await?;
    }
    delete(&node.caller(), 0).await?;
    delete(&node.caller(), 1).await?;
    node.kill()?;
    // Imitate a compaction that runs out of space, which sometimes happens in this test anyway. Its unfinished tables
    // are not part of the state.
    small.disk.fill(&small.data.join("state/999999.sst"), 0)?;
    node.restart().await.context("restarting after an unfinished table filled the disk")?;
    node.kill()?;
    // RocksDB does not delete an unfinished blob file by itself.
    let unfinished = small.data.join("state/999998.blob");
    small.disk.fill(&unfinished, 0)?;
    node.restart().await.context("restarting with an unfinished blob file")?;
    ensure!(!small.disk.path(&unfinished).exists(), "the unfinished blob file is still there");
    delete(&node.caller(), 2).await?;
    small.empty()?;
    let kept = |n: &usize| *n % 5 == 4;
    for n in (3..done).filter(|n| !kept(n)) {
        delete(&node.caller(), n).await?;
    }
    wait::until("writes to succeed again", TIMEOUT, || async {
        let reply = set(&node.caller(), "more", "v").await?;
        Ok((reply.code == 200).then_some(()))
    })
    .await
    .with_context(|| node.stderr())?;
    for n in (3..done).filter(kept) {
        check_stored(&node.caller(), n).await?;
    }
    ensure!(small.disk.path(&small.data).join("ballast").exists(), "the ballast file was not recreated");
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_on_one_of_three_nodes_is_reported_and_callers_are_unaffected() -> Result<()> {
    let mut mounted = None;
    let small = |number: usize, setup: Setup| match number {
        1 => SmallDisk::mount(setup).map(|(small, setup)| {
            mounted = Some(small);
            setup
        }),
        _ => Ok(setup),
    };
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 4 }, None, small).await?;
    let small = mounted.expect("the second node has a small disk");
    cluster.settled(TIMEOUT).await?;
    for n in 0..100 {
        set(&cluster.http(n % 3), &format!("b{n}"), &blob(n)).await?.done()?;
    }
    small.fill(6 << 20)?;
    let reported = wait::until("the full node to be reported", REPORTED_WITHIN, || async {
        let status = cluster.status(0).await?;
        let full =
            status["nodes"].as_array().is_some_and(|all| all.iter().any(|n| n["id"] == 2 && n["disk"] == "full"));
        Ok(full.then_some(status))
    });
    let status = reported.await?;
    ensure!(status["advice"].as_str().is_some_and(|advice| advice.contains("n2")), "{status}");
    // Write more than fits on the small disk. No write may fail, whichever node receives it.
    for n in 100..600 {
        set(&cluster.http(n % 3), &format!("b{n}"), &blob(n)).await?.done().with_context(|| format!("b{n}"))?;
    }
    ensure!(cluster.nodes[1].is_running(), "{}", cluster.nodes[1].stderr());
    ensure!(cluster.led_by(1).await?.is_empty(), "the full node still leads a group");
    small.empty()?;
    wait::until("the full node to have caught up", TIMEOUT, || async {
        let (one, other) = (cluster.status(0).await?, cluster.status(1).await?);
        let applied = |status: &Value, n: usize| status["groups"][n]["applied"].as_u64();
        Ok((0..5).all(|n| applied(&other, n) >= applied(&one, n)).then_some(()))
    })
    .await
    .with_context(|| cluster.nodes[1].stderr())?;
    cluster.nodes[0].kill()?;
    for n in 0..600 {
        check_stored(&cluster.http(1 + n % 2), n).await?;
    }
    cluster.check_no_panic()
}

/// The number of values in a group of 120 MiB.
const LARGE_GROUP: usize = 2_048;
/// The free space at which a small disk is full.
const FULL: u64 = DISK / 8;

/// Writes all values of the large group while the second node is down. It then starts that node with 100 MiB free.
async fn restart_far_behind(cluster: &mut Cluster, small: &SmallDisk) -> Result<()> {
    cluster.nodes[1].stop().await?;
    let mut writers = tokio::task::JoinSet::new();
    for first in 0..4 {
        let http = cluster.http(0);
        writers.spawn(async move {
            for n in (first..LARGE_GROUP).step_by(4) {
                set(&http, &format!("b{n}"), &blob(n)).await?.done()?;
            }
            anyhow::Ok(())
        });
    }
    writers.join_all().await.into_iter().collect::<Result<()>>()?;
    small.fill(100 << 20)?;
    cluster.nodes[1].restart().await
}

/// Waits for a condition, and checks meanwhile that the second node's disk is never full.
async fn without_filling_up(cluster: &Cluster, what: &str, is_done: impl AsyncFn() -> Result<bool>) -> Result<()> {
    let (began, mut least) = (std::time::Instant::now(), u64::MAX);
    while !is_done().await? {
        least = least.min(cluster.status(1).await?["disk"]["free_bytes"].as_u64().context("no free bytes")?);
        ensure!(least > FULL, "the disk filled up before {what}: {}", cluster.nodes[1].stderr());
        ensure!(began.elapsed() < 2 * TIMEOUT, "timed out before {what}: {}", cluster.nodes[1].stderr());
        wait::pass(Duration::from_millis(100)).await;
    }
    println!("{what} after {:.1?}, with at least {} MiB free", began.elapsed(), least >> 20);
    Ok(())
}

async fn catch_up(cluster: &Cluster) -> Result<()> {
    let applied = async |number| anyhow::Ok(cluster.status(number).await?["groups"][1]["applied"].as_u64());
    let target = applied(0).await?;
    without_filling_up(cluster, "the node caught up", async || Ok(applied(1).await? >= target)).await?;
    cluster.wait_until_idle(TIMEOUT).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_that_does_not_fit_never_fills_the_disk() -> Result<()> {
    let mut mounted = None;
    // With little memory, the others keep little of their logs for a node that is down.
    let small = |number: usize, setup: Setup| match (number, setup.arg("--memory").arg("512MiB")) {
        (1, setup) => SmallDisk::mount(setup).map(|(small, setup)| {
            mounted = Some(small);
            setup
        }),
        (_, setup) => Ok(setup),
    };
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 1 }, None, small).await?;
    let small = mounted.expect("the second node has a small disk");
    cluster.wait_until_idle(TIMEOUT).await?;

    // Not even one copy fits. The node waits for room, and the doctor says so.
    restart_far_behind(&mut cluster, &small).await?;
    let is_named = async || {
        let findings = cluster.http(0).call("/v1/_/Doctor", &json!({})).await?.text();
        Ok(findings.contains("the disk of n2 has no room for a copy of group 1"))
    };
    without_filling_up(&cluster, "the doctor named the disk", is_named).await?;
    let began = std::time::Instant::now();
    without_filling_up(&cluster, "the node had waited", async || Ok(began.elapsed().as_secs() >= 20)).await?;
    let rejections = cluster.nodes[1].stderr().matches("rejected a snapshot").count();
    println!("{rejections} snapshots were rejected");
    ensure!(rejections < 50, "{rejections} snapshots were rejected");
    small.empty()?;
    catch_up(&cluster).await?;

    // One copy fits, but not two. The outdated one is deleted first.
    restart_far_behind(&mut cluster, &small).await?;
    catch_up(&cluster).await?;
    cluster.nodes[0].kill()?;
    for n in (0..LARGE_GROUP).step_by(16) {
        check_stored(&cluster.http(1), n).await?;
    }
    cluster.check_no_panic()
}
