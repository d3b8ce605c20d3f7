//! Measures write gaps: for each group that a fault hit, the time from the fault to the first acknowledged write.

use crate::http::Http;
use crate::wait;
use anyhow::{Result, bail};
use serde_json::json;
use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// The interval between write attempts. An attempt does not wait for the previous one.
const WRITE_INTERVAL: Duration = Duration::from_millis(50);
/// The time limit for a successful write. A group whose majority is alive elects a leader much sooner.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// Writes repeatedly to one key in each of the given groups, until a write to that group succeeds.
pub struct Probe {
    tasks: JoinSet<Result<Duration>>,
}

impl Probe {
    /// `listeners` belong to nodes that the fault did not affect, and `groups` is the number of groups.
    pub fn start(hit: &[u64], groups: u16, listeners: &[Http], since: Instant) -> Probe {
        let mut tasks = JoinSet::new();
        // The meta group has no keys.
        for group in hit.iter().copied().filter(|group| *group > 0) {
            tasks.spawn(time_to_first_write(group, key_of(group, groups), listeners.to_vec(), since));
        }
        Probe { tasks }
    }

    /// Waits until every probed group has acknowledged a write, and returns the gaps.
    pub async fn gaps(mut self) -> Result<Vec<Duration>> {
        let mut gaps = vec![];
        while let Some(gap) = self.tasks.join_next().await {
            gaps.push(gap??);
        }
        Ok(gaps)
    }
}

async fn time_to_first_write(group: u64, key: String, listeners: Vec<Http>, since: Instant) -> Result<Duration> {
    let mut tries = JoinSet::new();
    for turn in 0.. {
        if since.elapsed() > RECOVERY_TIMEOUT {
            bail!("no write to group {group} was answered for {RECOVERY_TIMEOUT:?}, though a majority of nodes is up");
        }
        let (listener, body) =
            (listeners[turn % listeners.len()].clone(), json!({"key": key, "value": turn.to_string()}));
        tries.spawn(async move { listener.call("/v1/cache/Set", &body).await.is_ok_and(|reply| reply.code == 200) });
        let pause = wait::pass(WRITE_INTERVAL);
        tokio::pin!(pause);
        loop {
            tokio::select! {
                biased;
                Some(done) = tries.join_next() => if done? { return Ok(since.elapsed()) },
                () = &mut pause => break,
            }
        }
    }
    unreachable!("the loop has no upper bound")
}

/// Returns a `cache` key that the group owns. As in the real topology, each group has an equal share of the slots.
fn key_of(group: u64, groups: u16) -> String {
    let owner = |key: &str| {
        let slot = u64::from(wire::slot::slot("local", "cache", key));
        1 + slot * u64::from(groups) / u64::from(wire::slot::SLOTS)
    };
    let mut keys = (0..).map(|n| format!("probe-{n}"));
    keys.find(|key| owner(key) == group).expect("every group owns slots")
}

/// All gaps of a run, by kind of fault.
#[derive(Debug, Default)]
pub struct Gaps(BTreeMap<String, Vec<Duration>>);

impl Gaps {
    pub fn add(&mut self, kind: &str, gaps: Vec<Duration>) {
        self.0.entry(kind.into()).or_default().extend(gaps);
    }

    fn percentile(sorted: &[Duration], percent: usize) -> Duration {
        sorted[(sorted.len() * percent).div_ceil(100).clamp(1, sorted.len()) - 1]
    }
}

impl fmt::Display for Gaps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (kind, gaps) in self.0.iter().filter(|(_, gaps)| !gaps.is_empty()) {
            let mut sorted = gaps.clone();
            sorted.sort_unstable();
            let ms = |percent| Gaps::percentile(&sorted, percent).as_millis();
            let (n, p50, p99, most) = (sorted.len(), ms(50), ms(99), ms(100));
            writeln!(f, "gaps after {kind:<22} {n:>5} groups: p50 {p50} ms, p99 {p99} ms, longest {most} ms")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_shows_the_percentiles_of_the_measured_gaps() {
        let mut gaps = Gaps::default();
        gaps.add("a kill", (1..=200).rev().map(Duration::from_millis).collect());
        gaps.add("nothing", vec![]);
        let summary = gaps.to_string();
        assert!(summary.starts_with("gaps after a kill"), "{summary}");
        assert!(summary.ends_with("200 groups: p50 100 ms, p99 198 ms, longest 200 ms\n"), "{summary}");
    }

    #[test]
    fn each_group_has_a_key_of_its_own() {
        let keys: std::collections::BTreeSet<String> = (1..=16).map(|group| key_of(group, 16)).collect();
        assert_eq!(keys.len(), 16);
    }
}
