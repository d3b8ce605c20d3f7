//! Damages a node's real files. The node must name the damage and the remedy, change nothing, and never serve a wrong
//! row.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use services::{cache, wallet};
use std::fs;
use std::path::Path;
use std::time::Duration;
use tests::cli::commons;
use tests::faults::{Namespace, crc32, cut, flip, last_written_page, segments};
use tests::{Exit, Node, Setup, Verb, place, wait};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The number of credits and of keys that a test node holds.
const CREDITS: i64 = 40;
const KEYS: i64 = 200;

/// Starts a node and writes credits and keys to it.
async fn node() -> Result<Node> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("2").start().await?;
    let client = node.client().await?;
    for n in 1..=CREDITS {
        let request =
            wallet::CreditRequest { amount: n, reference: format!("c{n}"), visible: true, ..Default::default() };
        client.call(request).await?;
    }
    for n in 0..KEYS {
        client
            .call(cache::SetRequest {
                key: format!("key {n}"),
                value: format!("value {n} {}", "x".repeat(200)),
                ..Default::default()
            })
            .await?;
    }
    Ok(node)
}

fn balance() -> i64 {
    (1..=CREDITS).sum()
}

/// Checks that the node refuses to start without changing its files, and returns its exit.
async fn assert_refuses_to_start(node: &mut Node) -> Result<Exit> {
    let before = place::contents(&node.data())?;
    node.spawn()?;
    let exit = node.ended(TIMEOUT).await.context("a damaged node must not run")?;
    ensure!(exit.code() == Some(1), "{}: {}", exit.status, exit.stderr);
    ensure!(!exit.stderr.contains("panicked"), "{}", exit.stderr);
    for (path, bytes) in before {
        // Compare only the log, which is irreplaceable, and the token. RocksDB moves rows between its files whenever it
        // is open.
        let name = path.file_name().context("the path has no file name")?;
        let watched = name == "token" || name != "LOCK" && path.parent().is_some_and(|parent| parent.ends_with("log"));
        let same = !watched || fs::read(&path).ok().as_ref() == Some(&bytes);
        ensure!(same, "the failed start changed {}", path.display());
    }
    Ok(exit)
}

fn assert_mentions(exit: &Exit, expected: &[&str]) -> Result<()> {
    expected.iter().try_for_each(|word| {
        ensure!(exit.stderr.contains(word), "the node's output lacks {word:?}:\n{}", exit.stderr);
        Ok(())
    })
}

/// Checks that after `commons repair` the node starts and holds a prefix of the acknowledged writes.
async fn repair_and_check(node: &mut Node) -> Result<()> {
    let data = node.data();
    let repair = commons(["repair", "--data", data.to_str().context("the path is not UTF-8")?])?;
    ensure!(repair.code == Some(0), "{repair:?}");
    node.restart().await?;
    let listed = node
        .client()
        .await?
        .call(wallet::TransactionsRequest { limit: 1000, ..Default::default() })
        .await?
        .transactions;
    for (n, transaction) in (1..).zip(&listed) {
        ensure!((transaction.amount, &transaction.reference) == (n, &format!("c{n}")), "{transaction:?}");
    }
    let balance = node.client().await?.call(wallet::BalanceRequest::default()).await?.balance;
    ensure!(balance == listed.iter().map(|transaction| transaction.amount).sum::<i64>(), "wrong balance {balance}");
    node.client()
        .await?
        .call(wallet::CreditRequest { amount: 1, reference: "after".into(), ..Default::default() })
        .await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_flipped_bit_in_the_log_prevents_a_start_until_it_is_repaired() -> Result<()> {
    let mut node = node().await?;
    node.kill()?;
    let segment = segments(&node.data())?.pop().context("the log has no segment")?;
    let last = last_written_page(&segment)?;
    // Flip bits in the middle of the log, in a page header, and in the last written page.
    for (page, offset) in [(last / 2, 100), (last / 3, 9), (last, 50), (last, 2)] {
        let bit = (page * 4096 + offset) * 8 + 3;
        flip(&segment, bit)?;
        let exit = assert_refuses_to_start(&mut node).await?;
        assert_mentions(
            &exit,
            &["the log is damaged at segment 1, page", "must not vote again", "commons repair --data"],
        )?;
        flip(&segment, bit)?;
    }
    node.restart().await?;
    assert_eq!(node.client().await?.call(wallet::BalanceRequest::default()).await?.balance, balance(), "data was lost");
    node.kill()?;
    let segment = segments(&node.data())?.pop().context("the log has no segment")?;
    flip(&segment, (last / 2 * 4096 + 100) * 8)?;
    assert_refuses_to_start(&mut node).await?;
    repair_and_check(&mut node).await
}

/// An idle log has a marker after its last batch. So the loss of that batch is reported as damage, and is never
/// mistaken for a write that a crash interrupted.
#[tokio::test]
async fn losing_the_whole_last_acknowledged_batch_is_detected() -> Result<()> {
    let mut node = node().await?;
    let segment = segments(&node.data())?.pop().context("the log has no segment")?;
    let wait_for_marker = async |after_page: u64| {
        wait::until("an idle marker at the end of the log", TIMEOUT, || async {
            let last = last_written_page(&segment)?;
            Ok((last > after_page && kind(&segment, last)? == IDLE).then_some(last))
        })
        .await
    };
    let before = wait_for_marker(0).await?;
    let request = wallet::CreditRequest { amount: 5, reference: "last".into(), visible: true, ..Default::default() };
    node.client().await?.call(request).await?;
    let after = wait_for_marker(before).await?;
    node.kill()?;
    assert!(after > before + 1, "expected a batch between the two idle markers");
    let file = fs::OpenOptions::new().write(true).open(&segment)?;
    for page in before + 1..after {
        std::os::unix::fs::FileExt::write_all_at(&file, &[0; 4096], page * 4096)?;
    }
    let exit = assert_refuses_to_start(&mut node).await?;
    assert_mentions(&exit, &["the log is damaged at segment 1, page", "commons repair --data"])?;
    repair_and_check(&mut node).await
}

const IDLE: u8 = 3;

/// Returns the byte that gives a page's kind.
fn kind(segment: &Path, page: u64) -> Result<u8> {
    let mut byte = [0];
    std::os::unix::fs::FileExt::read_exact_at(&fs::File::open(segment)?, &mut byte, page * 4096 + 4)?;
    Ok(byte[0])
}

#[tokio::test]
async fn missing_and_truncated_files_are_reported() -> Result<()> {
    let mut node = node().await?;
    node.kill()?;
    let data = node.data();
    let segment = segments(&data)?.pop().context("the log has no segment")?;
    let whole = fs::read(&segment)?;
    let last = last_written_page(&segment)?;
    let away = node.setup.folder().join("away");

    fs::rename(&segment, &away)?;
    assert_mentions(
        &assert_refuses_to_start(&mut node).await?,
        &["the segment's file is missing", "commons repair --data"],
    )?;
    fs::rename(&away, &segment)?;

    cut(&segment, last / 2 * 4096)?;
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &["of 16777216 bytes", "commons repair --data"])?;
    fs::write(&segment, &whole)?;

    let manifest = data.join("log/MANIFEST");
    let good = fs::read(&manifest)?;
    flip(&manifest, 8 * 40)?;
    node.restart().await.context("the node should start from the manifest's second copy")?;
    node.kill()?;
    fs::write(&manifest, &good)?;
    flip(&manifest, 8 * 40)?;
    flip(&manifest, 8 * (4096 + 40))?;
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &["the manifest cannot be used"])?;
    fs::write(&manifest, &good)?;

    for (name, expected) in [
        ("log", "has lost its log/ directory"),
        ("state", "has lost its state/ directory"),
        ("identity", "identity is gone"),
    ] {
        fs::rename(data.join(name), &away)?;
        assert_mentions(&assert_refuses_to_start(&mut node).await?, &[expected, "put"])?;
        let _ = fs::remove_dir_all(data.join(name));
        fs::rename(&away, data.join(name))?;
    }
    node.restart().await?;
    assert_eq!(node.client().await?.call(wallet::BalanceRequest::default()).await?.balance, balance(), "data was lost");
    node.check_no_panic()
}

#[tokio::test]
async fn files_of_another_node_are_rejected() -> Result<()> {
    let (mut node, mut other) = (node().await?, node().await?);
    let (own, foreign) = (node.status().await?["cluster_id"].clone(), other.status().await?["cluster_id"].clone());
    let (own, foreign) = (own.as_str().context("no cluster id")?, foreign.as_str().context("no cluster id")?);
    node.kill()?;
    // A clean stop flushes, so the other node's state files contain rows from log positions beyond the start of this
    // node's log.
    other.stop().await?;
    let away = node.setup.folder().join("away");

    fs::rename(node.path("identity"), &away)?;
    fs::copy(other.path("identity"), node.path("identity"))?;
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &[own, foreign, "data directory"])?;
    fs::rename(&away, node.path("identity"))?;

    fs::rename(node.path("log"), &away)?;
    place::copy(&other.path("log"), &node.path("log"))?;
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &[own, foreign, "data directory"])?;
    fs::remove_dir_all(node.path("log"))?;
    fs::rename(&away, node.path("log"))?;

    // Combine this node's log with the other node's state, whose rows were never written here.
    fs::rename(node.path("state"), &away)?;
    place::copy(&other.path("state"), &node.path("state"))?;
    assert_mentions(
        &assert_refuses_to_start(&mut node).await.context("starting with another node's state")?,
        &[own, foreign, "data directory"],
    )?;
    fs::remove_dir_all(node.path("state"))?;
    fs::rename(&away, node.path("state"))?;

    node.restart().await?;
    assert_eq!(node.client().await?.call(wallet::BalanceRequest::default()).await?.balance, balance(), "data was lost");
    node.check_no_panic()
}

#[tokio::test]
async fn files_in_a_newer_format_are_rejected() -> Result<()> {
    let mut node = node().await?;
    node.kill()?;
    let identity = fs::read_to_string(node.path("identity"))?;
    let lines = identity.split("crc ").next().context("the identity file has no content")?;
    let newer = |line: &str| if line.starts_with("format ") { "format 99\n".into() } else { format!("{line}\n") };
    let lines: String = lines.lines().map(newer).collect();
    fs::write(node.path("identity"), format!("{lines}crc {:08x}\n", crc32(lines.as_bytes())))?;
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &["format 99", "start the newer program again"])?;
    fs::write(node.path("identity"), &identity)?;

    let manifest = node.path("log/MANIFEST");
    let good = fs::read(&manifest)?;
    let mut newer = good.clone();
    for page in newer.chunks_mut(4096) {
        page[4..6].copy_from_slice(&9_u16.to_le_bytes());
        let sum = crc32(&page[4..]);
        page[..4].copy_from_slice(&sum.to_le_bytes());
    }
    fs::write(&manifest, &newer)?;
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &["written by a newer version", "format 9"])?;
    fs::write(&manifest, &good)?;
    node.restart().await
}

#[tokio::test]
async fn a_read_only_data_directory_is_reported() -> Result<()> {
    let mut node = node().await?;
    node.kill()?;
    let disk = Namespace::read_only(&node.data())?;
    node.setup.clear_overrides();
    node.setup.add_under(disk.enter());
    assert_mentions(&assert_refuses_to_start(&mut node).await?, &["is not writable for this user", "--data"])?;
    node.setup.clear_overrides();
    node.restart().await?;
    assert_eq!(node.client().await?.call(wallet::BalanceRequest::default()).await?.balance, balance());
    Ok(())
}

/// Flips bits throughout a table file. The node must refuse to start, return an error, or return correct data.
#[tokio::test]
async fn a_flipped_bit_in_the_state_never_gives_a_wrong_reply() -> Result<()> {
    let mut node = node().await?;
    // A clean stop flushes the memtables, so after it the rows are read from table files.
    assert_eq!(node.stop().await?.code(), Some(0));
    let mut tables: Vec<_> = place::contents(&node.path("state"))?
        .into_iter()
        .filter(|(path, _)| path.extension().is_some_and(|e| e == "sst"))
        .collect();
    tables.sort_by_key(|(_, bytes)| bytes.len());
    let (largest, bytes) = tables.pop().context("the state has no table file")?;
    assert!(bytes.len() > 2_000, "the largest table file has only {} bytes", bytes.len());
    let good = node.setup.folder().join("good");
    place::copy(&node.data(), &good)?;
    let (mut refused, mut read_errors, mut harmless) = (0, 0, 0);
    for part in 0..16 {
        fs::remove_dir_all(node.data())?;
        place::copy(&good, &node.data())?;
        flip(&largest, (bytes.len() as u64 * part / 16 + 11) * 8 + part % 8)?;
        node.spawn()?;
        if let Err(why) = node.ready().await {
            let why = format!("{why:#}");
            ensure!(why.contains("exit status: 1") && !why.contains("panicked"), "{why}");
            ensure!(
                why.contains("damaged") && why.contains("put back a copy"),
                "the error must name the damage and the remedy: {why}"
            );
            refused += 1;
            continue;
        }
        match count_read_errors(&node).await? {
            0 => harmless += 1,
            _ => read_errors += 1,
        }
        node.kill()?;
    }
    node.check_no_panic()?;
    println!(
        "16 flipped bits: {refused} prevented a start, {read_errors} caused read errors, {harmless} had no effect"
    );
    ensure!(refused + read_errors > 8, "too few bit flips were detected: {refused} at startup, {read_errors} by reads");
    Ok(())
}

/// Reads everything and checks that each successful reply is correct. Returns the number of errors, which must each
/// have a detail.
async fn count_read_errors(node: &Node) -> Result<u32> {
    let mut errors = 0;
    let http = node.caller();
    let mut check_read = async |path: &str, body: serde_json::Value, right: &dyn Fn(&serde_json::Value) -> bool| {
        let Ok(reply) = http.call(path, &body).await else {
            // A node that finds damage may stop instead of answering.
            errors += 1;
            return anyhow::Ok(());
        };
        let value = reply.json()?;
        if reply.code == 200 {
            ensure!(right(&value), "{path} {body} got a wrong reply: {value}");
        } else {
            ensure!(
                reply.code >= 500 && value["detail"].as_str().is_some_and(|detail| !detail.is_empty()),
                "{path}: {value}"
            );
            errors += 1;
        }
        Ok(())
    };
    let expected_balance = json!(balance().to_string());
    check_read("/v1/wallet/Balance", json!({}), &|value| value["balance"] == expected_balance).await?;
    check_read("/v1/wallet/Transactions", json!({"limit": 1000}), &|value| {
        value["transactions"].as_array().is_some_and(|all| all.len() == CREDITS as usize)
    })
    .await?;
    check_read("/v1/cache/ListKeys", json!({}), &|value| {
        value["keys"].as_array().is_some_and(|all| all.len() == KEYS as usize)
    })
    .await?;
    for n in 0..KEYS {
        let want = format!("value {n} {}", "x".repeat(200));
        check_read("/v1/cache/Get", json!({"key": format!("key {n}")}), &|value| value["value"] == want).await?;
    }
    Ok(errors)
}

/// The marker file that records damage applies to one start only. If it stayed, a healthy node would discard its
/// replicas as soon as other nodes had joined.
#[tokio::test]
async fn the_damage_marker_is_removed_once_the_node_starts() -> Result<()> {
    let mut node = node().await?;
    node.kill()?;
    let marker = node.path("damaged");
    fs::write(&marker, "a row was damaged\n")?;
    node.restart().await?;
    ensure!(!marker.exists(), "the damage marker was not removed");
    assert_eq!(node.client().await?.call(wallet::BalanceRequest::default()).await?.balance, balance());
    node.check_no_panic()
}
