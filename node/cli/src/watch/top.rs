//! `commons top` shows the load of the cluster. It computes rates from two readings of every node's counters.

use super::duration;
use crate::operate::ask;
use client::Client;
use node_command::failure::Failure;
use node_command::output::{Format, show};
use node_command::table::table;
use node_server::telemetry::api::{EndpointLoad, NodeLoad, TopRequest, TopResponse};
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::time::Duration;
use tokio::time::interval;

/// This many endpoints and a few nodes fit in a terminal of 24 lines.
const ENDPOINTS_SHOWN: usize = 15;
const CLEAR_SCREEN: &str = "\x1b[H\x1b[J";

#[derive(clap::Args)]
pub struct Top {
    /// The time between updates
    #[arg(long, value_name = "SECONDS", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=3600))]
    interval: u64,
    /// Print once and exit, which is the default if the output is not a terminal
    #[arg(long)]
    once: bool,
}

#[derive(Debug, Default, Serialize)]
struct Rates {
    nodes: Vec<NodeRates>,
    /// The busiest first.
    endpoints: Vec<EndpointRates>,
    unreachable: Vec<u64>,
}

#[derive(Debug, Serialize)]
struct NodeRates {
    node: u64,
    calls_per_second: f64,
    cpu_percent: f64,
    memory_bytes: u64,
    fsyncs_per_second: f64,
    fsync_mean_us: u64,
    waiting: u64,
}

#[derive(Debug, Default, Serialize)]
struct EndpointRates {
    endpoint: String,
    calls_per_second: f64,
    refused_per_second: f64,
    failed_per_second: f64,
    mean_us: f64,
}

pub async fn run(client: &Client, top: Top, format: Format) -> Result<(), Failure> {
    let is_live = !top.once && format == Format::Table && std::io::stdout().is_terminal();
    let (mut before, mut looks) = (ask(client, &TopRequest {}).await?, interval(Duration::from_secs(top.interval)));
    loop {
        looks.reset();
        looks.tick().await;
        let now = ask(client, &TopRequest {}).await?;
        if !is_live {
            return show(format, &rates(&before, &now), text);
        }
        show(format, &rates(&before, &now), |rates| format!("{CLEAR_SCREEN}{}\n\nPress Ctrl-C to quit.", text(rates)))?;
        before = now;
    }
}

fn rates(before: &TopResponse, now: &TopResponse) -> Rates {
    let mut rates = Rates { unreachable: now.unreachable.clone(), ..Rates::default() };
    let (mut endpoints, at_start) = (BTreeMap::<&str, EndpointRates>::new(), NodeLoad::default());
    for node in &now.nodes {
        // The counters of a new or restarted node started at zero.
        let earlier = before.nodes.iter().find(|old| old.node == node.node && old.uptime_ms < node.uptime_ms);
        let earlier = earlier.unwrap_or(&at_start);
        let seconds = (node.uptime_ms - earlier.uptime_ms).max(1) as f64 / 1000.0;
        let grown = |count: fn(&NodeLoad) -> u64| count(node).saturating_sub(count(earlier));
        for load in &node.endpoints {
            let old = earlier.endpoints.iter().find(|old| old.endpoint == load.endpoint);
            endpoints.entry(&load.endpoint).or_default().add(old, load, seconds);
        }
        rates.nodes.push(NodeRates {
            node: node.node,
            calls_per_second: grown(|node| node.endpoints.iter().map(|load| load.calls).sum()) as f64 / seconds,
            cpu_percent: grown(|node| node.cpu_ms) as f64 / 10.0 / seconds,
            memory_bytes: node.memory_bytes,
            fsyncs_per_second: grown(|node| node.fsyncs) as f64 / seconds,
            fsync_mean_us: grown(|node| node.fsync_us) / grown(|node| node.fsyncs).max(1),
            waiting: node.waiting,
        });
    }
    rates.endpoints = endpoints.into_values().filter(|one| one.calls_per_second > 0.0).collect();
    rates.endpoints.sort_by(|a, b| b.calls_per_second.total_cmp(&a.calls_per_second));
    rates
}

impl EndpointRates {
    /// Adds what one node did within `seconds`.
    fn add(&mut self, before: Option<&EndpointLoad>, now: &EndpointLoad, seconds: f64) {
        let rate =
            |count: fn(&EndpointLoad) -> u64| count(now).saturating_sub(before.map_or(0, count)) as f64 / seconds;
        let busy_us = self.mean_us * self.calls_per_second + rate(|load| load.duration_us);
        self.endpoint = now.endpoint.clone();
        self.calls_per_second += rate(|load| load.calls);
        self.refused_per_second += rate(|load| load.refused);
        self.failed_per_second += rate(|load| load.failed);
        if self.calls_per_second > 0.0 {
            self.mean_us = busy_us / self.calls_per_second;
        }
    }
}

fn text(rates: &Rates) -> String {
    let rate = |rate: f64| format!("{rate:.1}");
    let nodes = rates.nodes.iter().map(|one| {
        let (cpu, memory) = (format!("{:.0} %", one.cpu_percent), format!("{} MiB", one.memory_bytes >> 20));
        let (fsyncs, fsync) = (rate(one.fsyncs_per_second), duration(one.fsync_mean_us));
        vec![format!("n{}", one.node), rate(one.calls_per_second), cpu, memory, fsyncs, fsync, one.waiting.to_string()]
    });
    let silent = rates.unreachable.iter().map(|node| vec![format!("n{node}"), "no answer".into()]);
    let nodes = table(&["node", "calls/s", "cpu", "memory", "fsyncs/s", "fsync", "queued"], nodes.chain(silent));
    if rates.endpoints.is_empty() {
        return format!("{nodes}\n\nno calls in this interval");
    }
    let endpoints = rates.endpoints.iter().take(ENDPOINTS_SHOWN).map(|one| {
        let (refused, failed) = (rate(one.refused_per_second), rate(one.failed_per_second));
        vec![one.endpoint.clone(), rate(one.calls_per_second), refused, failed, duration(one.mean_us as u64)]
    });
    format!("{nodes}\n\n{}", table(&["endpoint", "calls/s", "refused/s", "failed/s", "mean"], endpoints))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_summed_over_nodes_and_a_restarted_node_is_counted_from_zero() {
        let node = |node, uptime_ms, calls, each_us: u64| {
            let load =
                EndpointLoad { endpoint: "a.B".into(), calls, duration_us: calls * each_us, ..Default::default() };
            NodeLoad { node, uptime_ms, endpoints: vec![load], ..Default::default() }
        };
        let reading = |nodes: [NodeLoad; 2]| TopResponse { nodes: nodes.into(), unreachable: vec![] };
        let before = reading([node(1, 9000, 100, 100), node(2, 9000, 700, 500)]);
        let rates = rates(&before, &reading([node(1, 11_000, 160, 100), node(2, 500, 5, 500)]));
        assert_eq!(rates.nodes.iter().map(|one| one.calls_per_second).collect::<Vec<_>>(), [30.0, 10.0]);
        assert_eq!((rates.endpoints[0].calls_per_second, rates.endpoints[0].mean_us), (40.0, 200.0));
    }
}
