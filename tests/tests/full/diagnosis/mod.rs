//! Injects faults into real nodes, and checks what the doctor, the status and the metrics say about each.

mod site;
mod slow_disks;

use anyhow::{Context, Result, ensure};
use serde_json::json;
use site::Fault::{self, *};
use site::{Site, TIMEOUT};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::wait;
use tokio::task::JoinSet;

const DIAGNOSIS_WITHIN: Duration = Duration::from_secs(30);
const POLL_EVERY: Duration = Duration::from_millis(500);
const WALLETS: usize = 12;

const NO_SPARE: &str = "tolerated_failures 0";
const DEAD: &str = "cluster_nodes{state=\"dead\"} 1";
const UNREACHABLE: &str = "cluster_nodes{state=\"unreachable\"} 1";
const RELAYED: &str = "the link from n1 to n3 is broken, so its traffic goes through n2";

/// Each row has a fault, and what the doctor, the status and the metrics must say. The status only summarises.
type Row = (Fault, &'static [&'static str], &'static str, &'static str);

const TABLE: &[Row] = &[
    (Killed, &["n3 (", "is down", "Connection refused"], "n3 is down", DEAD),
    (Frozen, &["n3 (", "the process is frozen"], "n3 is down", DEAD),
    (CutOff, &["n3 (", "no answer to the connection attempt", "firewalls"], "n3 is down", DEAD),
    (LinkDown, &[RELAYED, "from n3 to n1 is broken", "tolerates 0"], RELAYED, NO_SPARE),
    (OneWay, &[RELAYED], RELAYED, NO_SPARE),
    (LargePacketsOnOneLink, &[RELAYED, "large packets"], RELAYED, NO_SPARE),
    (LossyLink, &["from n1 to n3", "through n2: it loses packets"], "loses packets", NO_SPARE),
    (LossyNode, &["all links of n3 are unreliable"], "loses packets", "link_broken{to=\"n3\"} 1"),
    (Firewall, &["n2 to n3 is broken, although n3 is running", "tolerates 0"], "unreachable", UNREACHABLE),
    (LargePackets, &["n3 is running, but unreachable", "large packets"], "unreachable", UNREACHABLE),
    (SlowNameServer, &[".252 is slow or does not answer"], ".252 is slow", "dns_failing 1"),
    (WrongClock, &["the clock of n1", "n1 has not been ready"], "n1 has not been ready", "tolerated_failures 1"),
    (FullDisk, &["the disk of n3 is full"], "the disk of n3 is full", NO_SPARE),
    (HungDisk, &["the disk of n3", "replicas on n3 have not advanced"], "replicas on n3", NO_SPARE),
    (ArchiveHole, &["the log archive has a gap", "is missing"], "has a gap", "archive_gap 1"),
    (RolledBackDisks, &["has lost writes", "--cluster"], "has lost writes", "archive_lost_writes 1"),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_each_fault_and_is_clean_after_the_repair() -> Result<()> {
    let mut site = Site::start().await?;
    let _load = load(&site.cluster, 3, Duration::from_millis(300)).await?;
    eventually(TIMEOUT, async || check_clean(&site).await).await?;
    // To run only some rows, set FAULTS to a list such as `Killed,Frozen`.
    let only = std::env::var("FAULTS").ok();
    for row in TABLE {
        let name = format!("{:?}", row.0);
        if only.as_ref().is_none_or(|only| only.split(',').any(|one| one == name)) {
            diagnose(&mut site, row).await.context(name)?;
        }
    }
    site.cluster.check_no_panic()
}

async fn diagnose(site: &mut Site, &(fault, causes, summary, metric): &Row) -> Result<()> {
    site.inject(fault).await?;
    let named = eventually(DIAGNOSIS_WITHIN, async || {
        let doctor = site.run("doctor")?;
        ensure!(doctor.code == Some(1) && causes.iter().all(|cause| doctor.out.contains(cause)), "{doctor:?}");
        Ok(doctor.out)
    });
    let (mut said, named) = named.await?;
    let others = eventually(DIAGNOSIS_WITHIN, async || {
        let (status, metrics) = (site.run("status")?.out, site.cluster.http(1).get("/metrics").await?.text());
        ensure!(status.contains(summary), "{status}");
        ensure!(metrics.contains(&format!("\ncommons_{metric}")), "the metrics lack {metric}");
        Ok(status + &site.run("nodes")?.out)
    });
    said += &others.await?.0;
    let good_server = site.names.addresses[1].to_string();
    let is_misleading =
        ["is down", " dead ", "--force", "--lost-quorum", &good_server].iter().any(|it| said.contains(it));
    ensure!(metric == DEAD || !is_misleading, "{said}");
    site.repair(fault).await?;
    let ((), clean) = eventually(TIMEOUT, async || check_clean(site).await).await?;
    println!("{fault:?}: named after {named:.1?}, and clean {clean:.1?} after the repair\n{said}");
    Ok(())
}

async fn check_clean(site: &Site) -> Result<()> {
    let status = site.cluster.status(1).await?;
    ensure!(status["tolerates_failures"] == 1 && status["advice"].is_null(), "{status}");
    site.cluster.check_idle().await?;
    let doctor = site.run("doctor")?;
    ensure!(doctor.code == Some(0), "{doctor:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_finds_no_error_in_a_healthy_cluster_under_full_load() -> Result<()> {
    let site = Site::start().await?;
    eventually(TIMEOUT, async || check_clean(&site).await).await?;
    let ((_clients, transfers), began) = (load(&site.cluster, 128, Duration::ZERO).await?, Instant::now());
    while began.elapsed() < Duration::from_secs(40) {
        let doctor = site.run("doctor")?;
        ensure!(doctor.code == Some(0), "{doctor:?}");
        wait::pass(POLL_EVERY).await;
    }
    println!("{transfers:?} transfers");
    ensure!(transfers.load(Relaxed) > 1000, "the load was too light");
    site.cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_reports_a_message_that_waits_for_a_group_without_a_quorum() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 5, groups: 8 }, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let _load = load(&cluster, 20, Duration::from_millis(500)).await?;
    let holders: Vec<usize> = serde_json::from_value(cluster.status(0).await?["groups"][1]["nodes"].clone())?;
    let http = cluster.http(holders[2] - 1);
    let check = async |is_stuck: bool| {
        let findings = http.call("/v1/_/Doctor", &json!({})).await?.done()?.to_string();
        ensure!(findings.contains("a message to wallet in group") == is_stuck, "{findings}");
        Ok(())
    };
    holders[..2].iter().try_for_each(|id| cluster.nodes[id - 1].kill())?;
    eventually(TIMEOUT, async || check(true).await).await?;
    holders[..2].iter().try_for_each(|id| cluster.nodes[id - 1].spawn())?;
    eventually(TIMEOUT, async || check(false).await).await.map(drop)
}

/// Repeats a check until it passes, and also returns how long that took. If it never does, its last error is returned.
async fn eventually<T>(within: Duration, check: impl AsyncFn() -> Result<T>) -> Result<(T, Duration)> {
    let began = Instant::now();
    loop {
        match check().await {
            Err(_) if began.elapsed() + POLL_EVERY < within => wait::pass(POLL_EVERY).await,
            result => return Ok((result?, began.elapsed())),
        }
    }
}

/// Starts clients that make large writes and transfers until they are dropped, and counts the transfers that succeed.
async fn load(cluster: &Cluster, clients: usize, pause: Duration) -> Result<(JoinSet<()>, Arc<AtomicUsize>)> {
    for id in (0..WALLETS).map(|wallet| format!("w{wallet}")) {
        cluster.http(0).call("/v1/wallet/Create", &json!({"id": id})).await?.done()?;
        let credit = json!({"id": id, "amount": 1_000_000, "reference": "start"});
        cluster.http(0).call("/v1/wallet/Credit", &credit).await?.done()?;
    }
    let (mut tasks, transfers) = (JoinSet::new(), Arc::new(AtomicUsize::new(0)));
    for client in 0..clients {
        let (http, transfers) = (cluster.http(client % cluster.nodes.len()), transfers.clone());
        tasks.spawn(async move {
            for turn in (0..WALLETS).cycle().skip(client) {
                let [from, to] = [turn, (turn + 1) % WALLETS].map(|wallet| format!("w{wallet}"));
                // Calls may fail during a fault.
                if client < 8 {
                    let _ = http.call("/v1/cache/Set", &json!({"key": from, "value": "x".repeat(2000)})).await;
                }
                let transfer = json!({"from_id": from, "to_id": to, "amount": 1, "reference": "load"});
                let is_done = http.call("/v1/wallet/Transfer", &transfer).await.is_ok_and(|reply| reply.code == 200);
                transfers.fetch_add(is_done.into(), Relaxed);
                wait::pass(pause).await;
            }
        });
    }
    Ok((tasks, transfers))
}
