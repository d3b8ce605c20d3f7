//! Summarises latencies and the machine's resource use.

use anyhow::{Context, Result};
use serde_json::Value;
use std::fmt;
use std::time::Duration;
use tests::cluster::Cluster;

/// The write latencies of one phase.
#[derive(Default)]
pub struct Latencies {
    times: Vec<Duration>,
    /// For each write, its start time since the run began and its latency.
    when: Vec<(Duration, Duration)>,
    failed: usize,
}

impl Latencies {
    pub fn add(&mut self, due: Duration, time: Duration, failed: bool) {
        self.times.push(time);
        self.when.push((due, time));
        self.failed += usize::from(failed);
    }

    fn at(&self, per_mille: usize) -> Duration {
        let mut sorted = self.times.clone();
        sorted.sort_unstable();
        let at = (sorted.len() * per_mille).div_ceil(1000).clamp(1, sorted.len().max(1)) - 1;
        sorted.get(at).copied().unwrap_or_default()
    }

    /// Formats the slowest writes in chronological order, which shows whether one event delayed them or many.
    pub fn slowest(&self, limit: usize) -> String {
        let mut slow = self.when.clone();
        slow.sort_unstable_by_key(|(_, time)| std::cmp::Reverse(*time));
        slow.truncate(limit);
        slow.sort_unstable();
        let one = |(due, time): &(Duration, Duration)| format!("{:.2} s: {} ms", due.as_secs_f64(), time.as_millis());
        slow.iter().map(one).collect::<Vec<_>>().join(", ")
    }

    /// Returns the ratio of the two 99th percentiles.
    pub fn ratio(one: &Latencies, other: &Latencies) -> f64 {
        one.at(990).as_secs_f64() / other.at(990).as_secs_f64()
    }
}

impl fmt::Display for Latencies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |per_mille| self.at(per_mille).as_secs_f64() * 1000.0;
        let (n, failed) = (self.times.len(), self.failed);
        write!(
            f,
            "{n:>6}, {failed} failed: p50 {:.1} ms, p99 {:.1} ms, p99.9 {:.1} ms, longest {:.1} ms",
            ms(500),
            ms(990),
            ms(999),
            ms(1000)
        )
    }
}

/// Returns the number of replicas that are placed on a node, according to its own status.
pub fn placed(status: &Value) -> usize {
    let groups = status["groups"].as_array().map(Vec::as_slice).unwrap_or_default();
    groups.iter().filter(|group| group["nodes"].as_array().is_some_and(|on| on.contains(&status["node"]))).count()
}

/// Returns the number of groups whose membership is still changing, judging by the voters and learners that their
/// leaders report.
pub fn unsettled(statuses: &[Value], replicas: usize) -> usize {
    let led = statuses.iter().flat_map(|status| status["groups"].as_array().into_iter().flatten());
    let led = led.filter(|group| !group["leads_in_term"].is_null());
    let count = |group: &Value, name: &str| group[name].as_array().map_or(0, Vec::len);
    let moving = |group: &&Value| count(group, "voters") != replicas || count(group, "learners") > 0;
    led.filter(moving).count()
}

/// A reading of the machine's counters.
pub struct MachineCounters {
    loopback_bytes: u64,
    cpu: Vec<u64>,
}

impl MachineCounters {
    pub fn now(cluster: &Cluster) -> Result<MachineCounters> {
        let cpu = cluster.nodes.iter().map(|node| cpu_ticks(node.pid())).collect::<Result<_>>()?;
        Ok(MachineCounters { loopback_bytes: loopback_bytes()?, cpu })
    }

    /// Prints the network traffic and the CPU use since this reading.
    pub fn print_usage_since(self, cluster: &Cluster, elapsed: Duration) -> Result<()> {
        let now = MachineCounters::now(cluster)?;
        let mib = (now.loopback_bytes - self.loopback_bytes) >> 20;
        println!("loopback traffic {mib} MiB; load average {}", std::fs::read_to_string("/proc/loadavg")?.trim());
        for (number, node) in cluster.nodes.iter().enumerate() {
            let before = self.cpu.get(number).copied().unwrap_or(0);
            // A tick is 10 ms.
            let share = (now.cpu[number] - before) as f64 / elapsed.as_secs_f64();
            println!("node {}: {share:.0} % of a core, peak memory {} MiB", number + 1, peak_kib(node.pid())? >> 10);
        }
        Ok(())
    }
}

fn loopback_bytes() -> Result<u64> {
    let devices = std::fs::read_to_string("/proc/net/dev")?;
    let line = devices.lines().find_map(|line| line.trim().strip_prefix("lo:")).context("no loopback device")?;
    Ok(line.split_whitespace().next().context("the loopback device has no byte count")?.parse()?)
}

fn cpu_ticks(pid: u32) -> Result<u64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let fields: Vec<&str> = stat.rsplit_once(") ").context("malformed /proc/PID/stat")?.1.split(' ').collect();
    Ok(fields[11].parse::<u64>()? + fields[12].parse::<u64>()?)
}

fn peak_kib(pid: u32) -> Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).context("the process status lacks VmHWM")?;
    Ok(line.trim().trim_end_matches(" kB").trim().parse()?)
}
