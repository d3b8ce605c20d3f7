//! Measures how the rate of durable writes changes as one parameter grows. All other settings are those of the case
//! `w1` with 64 writers.
//!
//! The values are measured one after another, so a change in the machine's speed distorts the results. All nodes share
//! the same cores and disk, so adding nodes shows the cost of replication, not the benefit of more machines.

use crate::cases::SET;
use crate::load::{Load, Round, VALUE_BYTES, Work};
use crate::report::{Figure, figure, median, rounded};
use crate::stores::{Commons, Store, binary};
use crate::{Bench, compare};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::path::Path;

/// Prints a table, and returns its rows.
pub async fn run(bench: &Bench) -> Result<Vec<Value>> {
    println!("\n| parameter | value | writes/s | p99 ms | CPU µs per write |\n|---|--:|--:|--:|--:|");
    let (args, mut points) = (&bench.args, Vec::new());
    let usual = Load { work: SET, workers: 64, length: args.round, rate: args.rate };
    for &workers in args.writers.as_deref().unwrap_or(&[1, 4, 16, 64, 256, 1024]) {
        let store = start(bench, 1, args.groups).await?;
        points.push(point(bench, "writers", workers as u64, &store, Load { workers, ..usual }).await?);
    }
    points.extend(against_keys(bench, usual).await?);
    for bytes in [128, 1 << 10, 16 << 10] {
        let (store, work) = (start(bench, 1, args.groups).await?, Work::Set { keys: 10_000, bytes });
        points.push(point(bench, "value bytes", bytes as u64, &store, Load { work, ..usual }).await?);
    }
    for groups in [1_u16, 16, 64, 256] {
        points.push(point(bench, "groups", groups.into(), &start(bench, 1, Some(groups)).await?, usual).await?);
    }
    for nodes in [1_usize, 3, 5] {
        points.push(point(bench, "nodes", nodes as u64, &start(bench, nodes, args.groups).await?, usual).await?);
    }
    Ok(points)
}

/// Measures the CPU time of a write with ten times as many keys, ten times as many writers, and ten times the value
/// size. Each variant has its own preloaded node, and the nodes are measured in alternation.
pub async fn tenfold(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let keys = (bench.args.keys / 100).max(1000);
    let points =
        [(keys, 64, VALUE_BYTES), (10 * keys, 64, VALUE_BYTES), (keys, 640, VALUE_BYTES), (keys, 64, 10 * VALUE_BYTES)];
    let mut sides = Vec::new();
    for (keys, workers, bytes) in points {
        let store = Store::Rpc(Commons::start(bench, binary, 1).await?);
        store.fill(keys, bytes).await?;
        let load = Load { work: Work::Set { keys, bytes }, workers, length: bench.args.round, rate: None };
        sides.push((store, load, Vec::new()));
    }
    for _ in 0..bench.args.rounds {
        for (store, load, costs) in &mut sides {
            costs.push(compare::round(bench, store, *load).await?.store.as_secs_f64() * 1e6);
        }
    }
    let costs: Vec<_> = sides.into_iter().map(|(.., costs)| median(costs)).collect();
    let figures = points.iter().zip(&costs).map(|((keys, workers, bytes), cost)| {
        let point = format!("{keys} keys, {workers} writers and {bytes} bytes");
        figure("tenfold", format!("µs of CPU time per write with {point} ({:.2} ×)", cost / costs[0]), *cost)
    });
    Ok(figures.collect())
}

async fn start(bench: &Bench, nodes: usize, groups: Option<u16>) -> Result<Store> {
    Commons::start_with(bench, &binary()?, nodes, groups, "").await.map(Store::Rpc)
}

/// Measures the curve over the number of keys, on one node that is filled with more keys before each point.
async fn against_keys(bench: &Bench, usual: Load) -> Result<Vec<Value>> {
    let (store, mut filled, mut points) = (start(bench, 1, bench.args.groups).await?, 0_u64, Vec::new());
    while filled < bench.args.keys {
        let keys = filled.saturating_mul(10).clamp(1000, bench.args.keys);
        if let Store::Rpc(ours) = &store {
            ours.fill(filled..keys).await?;
        }
        filled = keys;
        let work = Work::Set { keys, bytes: VALUE_BYTES };
        points.push(point(bench, "keys", keys, &store, Load { work, ..usual }).await?);
    }
    Ok(points)
}

async fn point(bench: &Bench, against: &str, at: u64, store: &Store, load: Load) -> Result<Value> {
    let mut rounds = Vec::new();
    // Use half the rounds of a comparison. There are many points, and an outlier stands out from its neighbours.
    for _ in 0..bench.args.rounds.div_ceil(2) {
        rounds.push(compare::round(bench, store, load).await.with_context(|| format!("{at} {against}"))?);
    }
    let middle = |of: fn(&Round) -> f64| rounded(median(rounds.iter().map(of).collect()));
    let rate = middle(|round| round.commands_per_second);
    let p99 = middle(|round| round.p99.as_secs_f64() * 1e3);
    let cpu = middle(|round| round.store.as_secs_f64() * 1e6);
    println!("| {against} | {at} | {rate:.0} | {p99:.1} | {cpu:.1} |");
    Ok(json!({"against": against, "at": at, "ours": rate, "p99_ms": p99, "store_cpu_us_a_command": cpu}))
}
