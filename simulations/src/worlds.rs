//! The registry of worlds that a seed can run in. To add one, add a line to [`WORLDS`].

use crate::{cluster, consensus, node, workloads};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// A deterministic simulation, in which the seed determines everything that happens.
pub struct World {
    pub name: &'static str,
    /// Runs a seed, and prints every step if `trace` is true.
    pub run: fn(seed: u64, trace: bool) -> Result<RunSummary, String>,
    /// Returns the whole configuration that a seed expands to, as text.
    pub explain: fn(seed: u64) -> String,
    /// The number of seeds that take about a minute on one slow core. 0 leaves the world out of `--slice`.
    pub slice: u64,
}

/// The summary of a run that passed.
pub struct RunSummary {
    /// How often each kind of event happened in the run.
    pub covered: Coverage,
    pub trace_hash: u64,
    /// The virtual time that the run took.
    pub virtual_ms: u64,
}

/// How often each kind of event happened, by name. Zeros are shown because they reveal what was not covered.
#[derive(Default)]
pub struct Coverage(BTreeMap<String, u64>);

impl Coverage {
    /// Adds the counts of another run.
    pub fn merge(&mut self, other: Coverage) {
        for (name, times) in other.0 {
            *self.0.entry(name).or_default() += times;
        }
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each: Vec<String> = self.0.iter().map(|(name, times)| format!("{name} {times}")).collect();
        f.write_str(&each.join(", "))
    }
}

/// All worlds. The first is the default.
pub static WORLDS: &[World] = &[
    World { name: "consensus", run: run_consensus, explain: explain_consensus, slice: 800 },
    World { name: "node", run: run_node, explain: explain_node, slice: 120 },
    World { name: "cluster", run: run_cluster, explain: explain_cluster, slice: 200 },
    World { name: "services", run: run_services, explain: explain_cluster, slice: 30 },
    World { name: "apps", run: run_apps, explain: explain_cluster, slice: 40 },
    World { name: "actors", run: run_actors, explain: explain_cluster, slice: 10 },
    World { name: "workflows", run: run_workflows, explain: explain_cluster, slice: 10 },
    World { name: "regroup", run: run_regroup, explain: explain_regroup, slice: 20 },
    World { name: "storm", run: run_storm, explain: explain_storm, slice: 0 },
];

impl RunSummary {
    fn new(counts: &impl Serialize, trace_hash: u64, virtual_ms: u64) -> Result<RunSummary, String> {
        let counts = serde_json::to_value(counts).and_then(serde_json::from_value);
        let covered = Coverage(counts.map_err(|error| format!("the counts are not a map of numbers: {error}"))?);
        Ok(RunSummary { covered, trace_hash, virtual_ms })
    }
}

fn new_trace(trace: bool) -> consensus::Trace {
    if trace { consensus::Trace::echoed() } else { consensus::Trace::default() }
}

fn run_consensus(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let report = consensus::run(consensus::Plan::of(seed), new_trace(trace))?;
    RunSummary::new(&report, report.trace_hash, report.virtual_ms)
}

fn explain_consensus(seed: u64) -> String {
    format!("{:?}", consensus::Plan::of(seed))
}

fn run_node(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let report = node::run(node::Plan::of(seed), new_trace(trace))?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn explain_node(seed: u64) -> String {
    format!("{:?}", node::Plan::of(seed))
}

fn run_cluster(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let report = cluster::run(cluster::Plan::of(seed), new_trace(trace))?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn explain_cluster(seed: u64) -> String {
    format!("{:?}", cluster::Plan::of(seed))
}

fn run_services(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let report =
        cluster::run_with(cluster::Plan::of(seed), new_trace(trace), &workloads::services(), &workloads::all())?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn run_apps(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let (services, work) = workloads::apps();
    let report = cluster::run_with(cluster::Plan::of(seed), new_trace(trace), &services, &work)?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn run_actors(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let (services, work) = workloads::actors();
    let report = cluster::run_with(cluster::Plan::of(seed), new_trace(trace), &services, &work)?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn run_workflows(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let (services, work) = workloads::workflows();
    let report = cluster::run_with(cluster::Plan::of(seed), new_trace(trace), &services, &work)?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn run_regroup(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let (services, work) = workloads::of_any_world(seed);
    let report = cluster::run_with(cluster::Plan::regrouping(seed), new_trace(trace), &services, &work)?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn explain_regroup(seed: u64) -> String {
    format!("{:?}", cluster::Plan::regrouping(seed))
}

fn run_storm(seed: u64, trace: bool) -> Result<RunSummary, String> {
    let (plan, work) = workloads::storm(seed);
    let report = cluster::run_with(plan, new_trace(trace), &workloads::services(), &work)?;
    RunSummary::new(&report.counts, report.trace_hash, report.virtual_ms)
}

fn explain_storm(seed: u64) -> String {
    format!("{:?}", workloads::storm(seed))
}
