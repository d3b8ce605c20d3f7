//! A disk that is much slower than the others loses its leaderships and is named. Disks that are equally slow are not.

use super::{POLL_EVERY, TIMEOUT, eventually, load};
use anyhow::{Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::faults::Failing;
use tests::wait;

const MINUTE: Duration = Duration::from_secs(60);
const TOO_SLOW: &str = "is too slow";

/// Starts three nodes. Once a node's fault is armed, every `nth` fsync of its log takes `ms` longer.
async fn start(nth: u32, ms: u32) -> Result<(Cluster, Vec<Failing>)> {
    let mut faults = Vec::new();
    let slowing = |_, setup| {
        let (setup, fault) = Failing::slowing(setup, nth, ms * 1000)?;
        faults.push(fault);
        Ok(setup)
    };
    let cluster = Cluster::start_with(Size { nodes: 3, groups: 5 }, None, slowing).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let are_leaders_spread = async || {
        for number in 0..3 {
            ensure!(cluster.led_by(number).await?.len() == 2, "the leaders are not spread evenly");
        }
        Ok(())
    };
    eventually(TIMEOUT, are_leaders_spread).await?;
    Ok((cluster, faults))
}

async fn findings(cluster: &Cluster) -> Result<String> {
    Ok(cluster.http(0).call("/v1/_/Doctor", &json!({})).await?.done()?.to_string())
}

/// Checks that something stays true for a while.
async fn throughout(time: Duration, check: impl AsyncFn() -> Result<()>) -> Result<()> {
    let began = Instant::now();
    while began.elapsed() < time {
        check().await?;
        wait::pass(POLL_EVERY).await;
    }
    Ok(())
}

async fn check_slow_disk(nth: u32, ms: u32) -> Result<()> {
    let (cluster, faults) = start(nth, ms).await?;
    let _load = load(&cluster, 3, Duration::from_millis(100)).await?;
    faults[2].arm()?;
    let leads_nothing = async || {
        ensure!(cluster.led_by(2).await?.is_empty(), "the node with the slow disk leads a group");
        Ok(())
    };
    let ((), lost) = eventually(MINUTE, leads_nothing).await?;
    let is_named = async || {
        let findings = findings(&cluster).await?;
        ensure!(
            findings.contains("the disk of n3 is too slow") && findings.matches(TOO_SLOW).count() == 1,
            "{findings}"
        );
        Ok(())
    };
    eventually(Duration::from_secs(10), is_named).await?;
    throughout(MINUTE / 2, leads_nothing).await?;
    faults[2].disarm()?;
    throughout(MINUTE / 2, leads_nothing).await?;
    let has_recovered = async || {
        ensure!(!cluster.led_by(2).await?.is_empty(), "the repaired node leads no group");
        ensure!(!findings(&cluster).await?.contains(TOO_SLOW), "the doctor still names the disk");
        Ok(())
    };
    let ((), regained) = eventually(2 * MINUTE, has_recovered).await?;
    println!("the leaderships left after {lost:.1?}, and returned {:.1?} after the repair", regained + MINUTE / 2);
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_fsyncs_all_take_300_ms_loses_its_leaderships() -> Result<()> {
    check_slow_disk(1, 300).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_every_fourth_fsync_takes_two_seconds_loses_its_leaderships() -> Result<()> {
    check_slow_disk(4, 2000).await
}

/// On a busy machine such fsyncs can outlast the election timeout, so the simulator checks that the leaders stay.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_node_gives_up_its_leaderships_if_all_disks_are_equally_slow() -> Result<()> {
    let (cluster, faults) = start(1, 300).await?;
    let _load = load(&cluster, 3, Duration::from_millis(100)).await?;
    faults.iter().try_for_each(Failing::arm)?;
    wait::pass(MINUTE).await;
    let (findings, _) = eventually(TIMEOUT, async || findings(&cluster).await).await?;
    ensure!(!findings.contains(TOO_SLOW), "{findings}");
    for node in &cluster.nodes {
        ensure!(!node.stderr().contains(TOO_SLOW), "{}", node.stderr());
    }
    cluster.check_no_panic()
}
