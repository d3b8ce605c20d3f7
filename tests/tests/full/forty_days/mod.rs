//! Runs a shop on three nodes for 40 simulated days. Its live data is constant from the second week on, so the disk
//! space, the memory and the CPU time per call must level off.
//!
//! Each day has the same calls, and then the clocks jump by a day. The nodes are never restarted, so leaks add up.

mod curves;
mod shop;

use anyhow::{Context, Result};
use curves::Curves;
use shop::Shop;
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::faults::FastForward;

const DAYS: usize = 40;
const TIMEOUT: Duration = Duration::from_secs(120);
/// A group's Raft log grows to 16 MiB before it is purged. With two groups, the load fills the logs in ten days.
const SIZE: Size = Size { nodes: 3, groups: 2 };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disk_memory_and_cpu_time_level_off() -> Result<()> {
    let mut clock = FastForward::new()?;
    // Caches grow with the memory budget. On a large machine they would still be filling after forty days.
    let cluster =
        Cluster::start_with(SIZE, None, |_, setup| Ok(clock.install(setup).arg("--memory").arg("2GiB"))).await?;
    cluster.settled(TIMEOUT).await?;
    let shop = Shop::open(&cluster).await?;
    let (mut curves, started) = (Curves::new(&cluster)?, Instant::now());
    for day in 1..=DAYS {
        let calls = shop.run_day(day).await.with_context(|| format!("on day {day}"))?;
        curves.measure(&cluster, &shop, calls).await?;
        println!("day {day:>2} after {:>3} s: {calls} calls, {}", started.elapsed().as_secs(), curves.latest());
        clock.advance(Duration::from_hours(24))?;
        cluster.settled(TIMEOUT).await.with_context(|| format!("after day {day}"))?;
    }
    cluster.check_no_panic()?;
    curves.check()
}
