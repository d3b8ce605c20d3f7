//! Measures the cluster's resource use once a day, and checks that each curve (a series of daily values) has levelled
//! off.

use super::shop::Shop;
use anyhow::{Context, Result, ensure};
use std::collections::BTreeMap;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;
use tests::Node;
use tests::cluster::Cluster;

const MIB: f64 = (1 << 20) as f64;
/// Linux reports CPU time in hundredths of a second.
const TICK_MS: f64 = 10.0;
const LAST_DAYS: RangeInclusive<usize> = 33..=40;

/// A limit on the growth of a daily measurement: its values on the last days may exceed those on the `reference` days
/// by at most `factor`.
struct Rule {
    reference: RangeInclusive<usize>,
    factor: f64,
    summary: fn(&[f64]) -> f64,
}

/// Data that is retained for a week has levelled off by day 13. A curve that grew steadily from zero would double
/// between day 20 and day 40.
const SIZE: Rule = Rule { reference: 13..=20, factor: 1.2, summary: peak };
/// Garbage stays in blob files for 30 days. If it were never collected, the curve would grow by another third.
const BLOBS: Rule = Rule { reference: 13..=31, factor: 1.15, summary: peak };
/// CPU time is noisy, because other processes affect it and compactions run only on some days.
const CPU: Rule = Rule { reference: 13..=20, factor: 1.5, summary: median };

pub struct Curves {
    /// Each curve's rule, and its value on each day.
    curves: BTreeMap<String, (Rule, Vec<f64>)>,
    cpu_ms: f64,
}

impl Curves {
    pub fn new(cluster: &Cluster) -> Result<Curves> {
        Ok(Curves { curves: BTreeMap::new(), cpu_ms: total(cluster, cpu_ms)? })
    }

    /// Adds one day's value to each curve. Sizes are averaged over the nodes, and CPU time is summed over them.
    pub async fn measure(&mut self, cluster: &Cluster, shop: &Shop, calls: u64) -> Result<()> {
        let mean = |of: &dyn Fn(&Node) -> Result<f64>| total(cluster, of).map(|sum| sum / cluster.nodes.len() as f64);
        let is_blob = |path: &Path| path.extension().is_some_and(|extension| extension == "blob");
        let cpu_before = std::mem::replace(&mut self.cpu_ms, total(cluster, cpu_ms)?);
        self.add("CPU ms per call", CPU, (self.cpu_ms - cpu_before) / calls as f64);
        self.add("memory MiB", SIZE, mean(&memory_mib)?);
        self.add("open files", SIZE, mean(&|node| count(node, "fd"))?);
        self.add("threads", SIZE, mean(&|node| count(node, "task"))?);
        self.add("disk MiB, log", SIZE, mean(&|node| files_mib(&node.path("log"), |_| true))?);
        self.add("disk MiB, blobs", BLOBS, mean(&|node| files_mib(&node.path("state"), is_blob))?);
        self.add("disk MiB, tables", SIZE, mean(&|node| files_mib(&node.path("state"), |path| !is_blob(path)))?);
        for (service, bytes) in shop.stored_bytes().await? {
            self.add(&format!("stored KiB, {service}"), SIZE, bytes / 1024.0);
        }
        Ok(())
    }

    fn add(&mut self, name: &str, rule: Rule, value: f64) {
        self.curves.entry(name.into()).or_insert((rule, vec![])).1.push(value);
    }

    /// Returns the values of the last day that was measured.
    pub fn latest(&self) -> String {
        let show = |(name, (_, days)): (&String, &(Rule, Vec<f64>))| format!("{name} {:.1}", days[days.len() - 1]);
        self.curves.iter().map(show).collect::<Vec<_>>().join("; ")
    }

    /// Prints a summary of each curve, and fails if any curve is still rising.
    pub fn check(&self) -> Result<()> {
        let mut rising = vec![];
        println!("{:<26}{:>10}{:>10}{:>12}{:>12}", "", "first day", "last day", "reference", "last days");
        for (name, (rule, values)) in &self.curves {
            // A service's first measurement can come a day late, so days are counted from the end.
            let of = |days: &RangeInclusive<usize>| {
                let at = |day: &usize| values.len().checked_sub(super::DAYS - day + 1).context("too few measurements");
                anyhow::Ok((rule.summary)(&values[at(days.start())?..=at(days.end())?]))
            };
            let (reference, last) = (of(&rule.reference)?, of(&LAST_DAYS)?);
            println!("{name:<26}{:>10.1}{:>10.1}{reference:>12.1}{last:>12.1}", values[0], values[values.len() - 1]);
            ensure!(reference > 0.0, "{name} was not measured");
            if last > reference * rule.factor {
                rising.push(format!("{name} rose from {reference:.1} to {last:.1}"));
            }
        }
        ensure!(rising.is_empty(), "{}", rising.join("; "));
        Ok(())
    }
}

fn peak(values: &[f64]) -> f64 {
    values.iter().copied().fold(0.0, f64::max)
}

fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

fn total(cluster: &Cluster, of: impl Fn(&Node) -> Result<f64>) -> Result<f64> {
    cluster.nodes.iter().map(of).sum()
}

/// Reads a `/proc` file for the node's process and for each of its child processes, which run functions.
fn of_processes(node: &Node, file: &str) -> Result<Vec<String>> {
    let mut pids = node.pid().to_string();
    for thread in fs::read_dir(format!("/proc/{}/task", node.pid()))? {
        pids += &format!(" {}", fs::read_to_string(thread?.path().join("children")).unwrap_or_default());
    }
    Ok(pids.split_whitespace().filter_map(|pid| fs::read_to_string(format!("/proc/{pid}/{file}")).ok()).collect())
}

fn cpu_ms(node: &Node) -> Result<f64> {
    let mut ticks = 0.0;
    for stat in of_processes(node, "stat")? {
        // These are the user and system times of the process and of its children that have ended.
        for field in stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(4) {
            ticks += field.parse::<f64>()?;
        }
    }
    Ok(ticks * TICK_MS)
}

/// Counts anonymous memory, because the pages of the binary would hide a leak.
fn memory_mib(node: &Node) -> Result<f64> {
    let statuses = of_processes(node, "status")?;
    let lines = statuses.iter().flat_map(|status| status.lines()).filter_map(|line| line.strip_prefix("RssAnon:"));
    lines.map(|kib| Ok(kib.trim_end_matches("kB").trim().parse::<f64>()? / 1024.0)).sum()
}

fn count(node: &Node, directory: &str) -> Result<f64> {
    Ok(fs::read_dir(format!("/proc/{}/{directory}", node.pid()))?.count() as f64)
}

fn files_mib(directory: &Path, is_wanted: impl Fn(&Path) -> bool) -> Result<f64> {
    // The node may delete a file while this runs.
    let files = fs::read_dir(directory)?.flatten().filter(|file| is_wanted(&file.path()));
    Ok(files.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum::<u64>() as f64 / MIB)
}
