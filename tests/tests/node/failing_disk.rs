//! Makes disks fail under load. The node must exit with a reason or reject the call, and must never acknowledge a write
//! that it could not sync. After each fault the node restarts on the same data directory without the fault, and its
//! data is compared with the replies that clients received.
//!
//! A preloaded library causes the write and fsync errors. The full disk is a small memory file system in a mount
//! namespace, which needs root. Without root that test prints a notice and passes.

use anyhow::{Context, Result, ensure};
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::json;
use services::cache;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tests::faults::{Call, Failing, FailingCalls, Namespace};
use tests::load::{Listeners, Until, check, collect, start, start_and_warm_up};
use tests::{Exit, Setup, Verb};

const EIO: i32 = 5;
const ENOSPC: i32 = 28;
/// The time within which the node must stop. Under load, a fault in the log shows at once, but a fault in the state
/// engine shows only at the next flush (30 s).
const STOPS_WITHIN: Duration = Duration::from_secs(60);

fn setup() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("2"))
}

/// Injects the fault under load and returns the node's exit. The node then restarts without the fault, and its data is
/// checked against every reply.
async fn inject_fault(setup: Setup, failing: &Failing, name: &str) -> Result<Exit> {
    let mut node = setup.start().await?;
    let mut listeners = vec![];
    for _ in 0..8 {
        listeners.push(Listeners::of(&node).await?);
    }
    check::create(&listeners[0]).await?;
    let stop = Arc::new(AtomicBool::new(false));
    let clients =
        start_and_warm_up(name, &listeners, &mut StdRng::seed_from_u64(3), &Until::Stopped(stop.clone())).await?;
    failing.arm()?;
    let exit = node.ended(STOPS_WITHIN).await.with_context(|| format!("{name}: the node did not stop"))?;
    stop.store(true, Ordering::Relaxed);
    ensure!(exit.code() == Some(1), "{name}: {}: {}", exit.status, exit.stderr);
    node.setup.clear_overrides();
    node.restart().await?;
    let records = collect(clients).await?;
    ensure!(records.len() > 20, "{name}: too few calls were made to count as load");
    check::era(&listeners[0], &records, &mut Default::default()).await.with_context(|| name.to_string())?;
    for record in records.iter().filter(|record| record.op.has_id()).take(20) {
        check::idempotent_retry(&listeners[0], record).await.with_context(|| name.to_string())?;
    }
    node.check_no_panic()?;
    Ok(exit)
}

async fn fail_log_call(call: Call, which: FailingCalls, errno: i32) -> Result<()> {
    let name = format!("{call:?} {which:?} error {errno}").replace(['(', ')', ' '], "-");
    let (setup, failing) = Failing::on(setup()?, "log", call, which, errno)?;
    let exit = inject_fault(setup, &failing, &name).await?;
    let expected = if errno == ENOSPC { ["the disk is full", "start again"] } else { ["could not", "check the disk"] };
    for word in expected {
        ensure!(exit.stderr.contains(word), "{name}: the node's output lacks {word:?}: {}", exit.stderr);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_fsync_of_the_log_that_fails_once_ends_the_node() -> Result<()> {
    for nth in [1, 2, 17] {
        fail_log_call(Call::Sync, FailingCalls::Only(nth), EIO).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_whose_syncs_keep_failing_stops_the_node() -> Result<()> {
    fail_log_call(Call::Sync, FailingCalls::From(5), EIO).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partly_failed_log_write_stops_the_node() -> Result<()> {
    for nth in [1, 8] {
        fail_log_call(Call::Write, FailingCalls::Only(nth), EIO).await?;
    }
    fail_log_call(Call::Write, FailingCalls::From(3), ENOSPC).await
}

/// The log is not purged while the state cannot be flushed, so all data is there after the fault.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_flush_of_the_state_loses_nothing() -> Result<()> {
    for (call, errno) in [(Call::Sync, EIO), (Call::Write, EIO)] {
        let name = format!("state-{call:?}-{errno}");
        let (setup, failing) = Failing::on(setup()?, "state", call, FailingCalls::From(1), errno)?;
        let mut node = setup.start().await?;
        let listeners = vec![Listeners::of(&node).await?, Listeners::of(&node).await?];
        check::create(&listeners[0]).await?;
        let records = collect(start(&name, &listeners, &mut StdRng::seed_from_u64(4), &Until::Done(100))).await?;
        failing.arm()?;
        // A clean stop flushes the state to disk, so the node must report a failure if that flush fails.
        let exit = node.stop().await?;
        ensure!(exit.code() == Some(1), "{name}: {}: {}", exit.status, exit.stderr);
        ensure!(exit.stderr.contains("the state can no longer be written"), "{name}: {}", exit.stderr);
        node.setup.clear_overrides();
        node.restart().await?;
        check::era(&listeners[0], &records, &mut Default::default()).await.context(name)?;
        node.check_no_panic()?;
    }
    Ok(())
}

/// The disk has no space for the next segment. Every acknowledged write must be there once space is freed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_loses_no_acknowledged_write() -> Result<()> {
    let setup = setup()?;
    let at = setup.folder().join("disk");
    std::fs::create_dir_all(&at)?;
    let disk = Namespace::small_disk(&at, 96 << 20)?;
    let ballast = at.join("ballast");
    let data = at.join("data");
    // The node uses the path inside its mount namespace. The test reaches it through the root of the namespace's
    // process.
    let mut node = setup.data(disk.path(&data)).seen_as(&data).under(disk.enter()).start().await?;
    let listeners = vec![Listeners::of(&node).await?, Listeners::of(&node).await?];
    check::create(&listeners[0]).await?;
    let records = collect(start("before", &listeners, &mut StdRng::seed_from_u64(5), &Until::Done(50))).await?;
    let client = node.client().await?.with_deadline(Duration::from_secs(10));
    let mut done: Vec<i64> = vec![];
    let mut kept = vec![];
    let mut refusal = None;
    for n in 0..4_000 {
        if n == 50 {
            disk.fill(&ballast, 0)?;
        }
        let key = format!("blob {}", n % 40);
        let request = cache::SetRequest {
            key: key.clone(),
            value: format!("{n} {}", "x".repeat(60 << 10)),
            ..Default::default()
        };
        match client.call(request).await {
            Ok(_) => {
                kept.retain(|(held, _)| *held != key);
                kept.push((key, n));
                done.push(n);
            }
            Err(error) => {
                refusal = Some((error, key));
                break;
            }
        }
    }
    let (error, failed_key) = refusal.context("no write failed although the disk is full")?;
    println!("{} values of 60 KiB were kept, 50 of them before the disk was full; then: {error}", done.len());
    if node.is_running() {
        // The node may reject writes and keep running. Any write that it acknowledges from here on must be kept too.
        let _ = client.call(cache::SetRequest { key: "late".into(), value: "v".into(), ..Default::default() }).await;
        node.kill()?;
    } else {
        let exit = node.ended(STOPS_WITHIN).await?;
        ensure!(exit.code() == Some(1), "{}: {}", exit.status, exit.stderr);
        ensure!(
            exit.stderr.contains("full") || exit.stderr.contains("No space left"),
            "the node must report that the disk is full: {}",
            exit.stderr
        );
    }
    // The disk is still full. Whether or not the node starts, it must report why and lose nothing.
    node.spawn()?;
    if node.ready().await.is_ok() {
        node.kill()?;
    }
    disk.empty(&ballast)?;
    node.restart().await?;
    let listeners = Listeners::of(&node).await?;
    check::era(&listeners, &records, &mut Default::default()).await?;
    for (key, n) in kept.iter().filter(|(key, _)| *key != failed_key) {
        let stored = listeners.client.call(cache::GetRequest { key: key.clone() }).await?.value;
        ensure!(
            stored.starts_with(&format!("{n} ")),
            "write {n} to {key} was acknowledged, but the key holds {:?}",
            &stored[..stored.len().min(20)]
        );
    }
    let failed_value = listeners.http.call("/v1/cache/Get", &json!({"key": failed_key})).await?.done()?;
    ensure!(
        failed_value["value"].as_str().is_some_and(|value| value.is_empty() || value.ends_with('x')),
        "the write that failed must be either complete or absent"
    );
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_data_directory_is_deleted_stops() -> Result<()> {
    let mut node = setup()?.start().await?;
    node.caller().call("/v1/cache/Set", &json!({"key": "k", "value": "v"})).await?.done()?;
    // The node may create a file meanwhile, which leaves a directory behind.
    std::fs::remove_dir_all(node.data()).or_else(|_| std::fs::remove_dir_all(node.data()))?;
    let deleted = std::time::Instant::now();
    let exit = node.ended(Duration::from_secs(10)).await?;
    println!("the node stopped after {:.1?}", deleted.elapsed());
    ensure!(exit.code() == Some(1) && exit.stderr.contains("log was deleted"), "{}: {}", exit.status, exit.stderr);
    Ok(())
}
