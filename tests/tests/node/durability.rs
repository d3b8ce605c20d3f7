//! Counts fsyncs with strace, to check that replies wait for them and that concurrent commands share them.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use services::wallet::CreditRequest;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tests::faults::Failing;
use tests::{Node, Setup, Verb, binary};

const CALLS: usize = 200;

/// An fsync of a log file: when it was called and when it returned successfully, in seconds since 1970.
#[derive(Clone, Copy, Debug)]
struct Sync {
    called: f64,
    returned: f64,
}

/// 200 sequential calls need at least 200 fsyncs, with a complete one between each request and its reply.
#[tokio::test]
async fn each_of_200_sequential_replies_waits_for_its_own_sync() -> Result<()> {
    ensure!(binary::on_path("strace"), "this test needs strace, which `cargo xtask test --ci` installs");
    let setup = Setup::new(Verb::Start)?;
    let trace = setup.folder().join("trace");
    // -D: the tracer is a grandchild, so the node keeps its pid and its parent.
    let argv =
        ["strace", "-D", "-f", "-qq", "-y", "-ttt", "-T", "-e", "trace=fdatasync,fsync,sync_file_range,msync", "-o"];
    let mut node = setup.under(argv).under([&trace]).start().await?;
    let http = node.caller();
    let before = syncs(&node).await?;
    let mut calls = vec![];
    for n in 1..=CALLS {
        let sent = now();
        let reply = http.call("/v1/wallet/Credit", &json!({"amount": 1, "reference": "x"})).await?.done()?;
        calls.push((sent, now()));
        ensure!(reply == json!({"balance": n.to_string()}), "{reply}");
    }
    let counted = syncs(&node).await? - before;
    node.stop().await?;
    let seen = parse(&trace)?;
    let (first, last) = (calls[0].0, calls[CALLS - 1].1);
    let within = seen.iter().filter(|sync| sync.called >= first && sync.returned <= last).count();
    println!("{CALLS} answers in a row: strace saw {within} syncs of the log, the node counted {counted}");
    ensure!(within >= CALLS, "only {within} fsyncs for {CALLS} replies");
    ensure!(counted as usize >= CALLS, "the node counted only {counted} fsyncs");
    for (n, (sent, answered)) in calls.iter().enumerate() {
        let own = seen.iter().any(|sync| sync.called >= *sent && sync.returned <= *answered);
        ensure!(own, "there was no complete fsync between request {n} and its reply");
    }
    Ok(())
}

/// With 64 writers, at least 20 commands share an fsync. The disk is slowed to 100 ms per fsync, so that even a busy
/// processor prepares that many commands during one. The figure for the real disk is printed too.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sixty_four_writers_share_their_syncs() -> Result<()> {
    let own = writers(Setup::new(Verb::Start)?.start().await?, 60).await?;
    let slow = writers(Failing::slow(Setup::new(Verb::Start)?, "log", 100_000)?.start().await?, 20).await?;
    println!("commands per fsync with 64 writers: {slow:.1} with 100 ms per fsync, {own:.1} on the real disk");
    ensure!(slow >= 20.0, "only {slow:.1} commands per fsync with 64 writers");
    ensure!(own > 1.0, "only {own:.1} commands per fsync on this machine's own disk");
    Ok(())
}

/// Runs the writers and returns the number of calls per fsync.
async fn writers(node: Node, calls_per_writer: usize) -> Result<f64> {
    const WRITERS: usize = 64;
    let client = node.client().await?;
    let create = |n| client.call(services::wallet::CreateRequest { id: format!("w{n}"), ..Default::default() });
    futures::future::try_join_all((0..WRITERS).map(create)).await?;
    let before = syncs(&node).await?;
    let writers = (0..WRITERS).map(|n| {
        let client = client.clone();
        tokio::spawn(async move {
            for _ in 0..calls_per_writer {
                let (id, reference) = (format!("w{n}"), "x".into());
                client.call(CreditRequest { id, amount: 1, reference, ..Default::default() }).await?;
            }
            anyhow::Ok(())
        })
    });
    let writers: Vec<_> = writers.collect();
    for writer in writers {
        writer.await.context("a writer task failed")??;
    }
    let taken = syncs(&node).await? - before;
    ensure!(taken > 0, "the node replied without any fsync");
    Ok((WRITERS * calls_per_writer) as f64 / taken as f64)
}

async fn syncs(node: &Node) -> Result<u64> {
    node.status().await?["log"]["syncs"].as_u64().context("the status has no log.syncs")
}

fn now() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO).as_secs_f64()
}

/// Parses lines such as `PID TIME fdatasync(12</…/log/…>) = 0 <0.000123>`. When threads interleave, strace splits a
/// call into two lines.
fn parse(trace: &Path) -> Result<Vec<Sync>> {
    let text = std::fs::read_to_string(trace)?;
    let mut open = std::collections::BTreeMap::new();
    let mut seen = vec![];
    for line in text.lines() {
        let mut words = line.split_whitespace();
        let (Some(pid), Some(time)) = (words.next(), words.next().and_then(|time| time.parse::<f64>().ok())) else {
            continue;
        };
        let of_log = line.contains("/log/");
        let done = line.contains("= 0 <");
        if line.contains("unfinished") {
            open.insert(pid.to_string(), (time, of_log));
        } else if line.contains("resumed>") {
            if let Some((called, true)) = open.remove(pid)
                && done
            {
                seen.push(Sync { called, returned: time });
            }
        } else if of_log && done {
            let took = line.rsplit_once('<').and_then(|(_, took)| took.trim_end_matches('>').parse::<f64>().ok());
            seen.push(Sync { called: time, returned: time + took.context("the strace line has no duration")? });
        }
    }
    Ok(seen)
}
